// The keys of a shard as an RDB file. They do not fit through the bus, so a node that does not have
// them redirects the client.

import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem

extension ControlHandlers {
    func getShardRDB(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let query = try request.query("slots", "open_revision")
        let slots = try query.slots("slots")
        let open = try query.integer("open_revision", in: UInt64.min...UInt64.max)
        guard open == nil || slots?.count == 1 else {
            throw Problem(
                parameter: "open_revision",
                "is only valid if the parameter 'slots' contains exactly one slot")
        }
        let id = try shardID(in: request)
        let view = localReading.view
        let node = try value(of: service.exporter(of: id, isOpen: open != nil, in: view))
        guard node.id == view.selfID else {
            // The client would send its credentials in clear, if it followed at all.
            guard node.tls != nil || !request.isTLS else {
                throw Problem(
                    needing: node.id,
                    "has no HTTPS port to redirect to; enable TLS on that node")
            }
            let ranges = slots.map {
                "?slots=" + $0.ranges.map(\.description).joined(separator: ",")
            }
            let rest = (ranges ?? "") + (open.map { "&open_revision=\($0)" } ?? "")
            let location = "\(node.baseURL(forTLS: request.isTLS))/v1/shards/\(id)/rdb" + rest
            return HTTPResponse(status: 307, headers: [("Location", location)])
        }
        let acting = service.acting(for: try caller(of: request))
        let export = try await result(
            of: await acting.exportKeys(of: id, slots: slots, openRevision: open))
        return Self.response(sending: export, of: id, by: service)
    }

    private static func response(
        sending export: KeyExport, of shard: ShardID, by service: ClusterService
    ) -> HTTPResponse {
        let body = HTTPStreamBody { stream in
            let isWhole = await export.run(
                readState: { try? await service.linearizableView().state },
                send: { await stream.write(ByteBlock($0)) })
            if !isWhole { stream.abort() }
        }
        let headers = [
            ("Content-Disposition", "attachment; filename=\"shard-\(shard).rdb\""),
            ("Cache-Control", "no-store"), ("X-Accel-Buffering", "no"),
        ]
        return .streaming(body, contentType: "application/octet-stream", headers: headers)
    }
}
