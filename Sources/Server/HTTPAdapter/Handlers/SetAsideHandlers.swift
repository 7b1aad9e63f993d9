// `/v1/set_aside`: key files that this node no longer uses, and keeps because they may be the only
// copy. An operator inspects and deletes them.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer

extension ControlHandlers {
    func listSetAside(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let reason = try request.listQuery("reason").text("reason")
        let found = try await result(of: await service.persistence?.listSetAside() ?? [])
        let reading = localReading
        let page = try request.page(of: found.filter { reason.admits($0.reason) }) {
            PageKey($0.id)
        }
        let items = page.items.map {
            SetAsideDocument(
                id: $0.id, reason: $0.reason, files: $0.files, byte_count: $0.byteCount)
        }
        return try reply(
            SetAsideListDocument(
                node_id: reading.view.selfID.description, set_aside: items,
                next_page_token: page.nextToken),
            from: reading)
    }

    func deleteSetAside(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        return try await service.removeSetAside(request.parameter("id")).replying { isRemoved in
            if isRemoved { return try changeResult() }
            throw Problem(
                .notFound,
                """
                This node has no set-aside files with this ID; 'emberctl set-aside list' (GET \
                /v1/set_aside) lists the IDs.
                """
            )
        }
    }
}
