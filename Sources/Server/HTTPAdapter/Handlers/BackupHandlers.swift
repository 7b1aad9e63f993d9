// The keys of a shard as an RDB file. They do not fit through the bus, so a node that does not have
// them redirects the client.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem
import JSONCoding

/// What a primary says to a replica that is about to send its keys.
private struct PlaceReport: Codable {
    let history_id: String
    let offset: UInt64
}

extension ControlHandlers {
    /// The name under which nodes offer ``reportPlace(_:)`` to each other.
    private static let placeReport = "reportPlace"

    func offerPlaceReport() {
        forwarder.offer(Self.placeReport) { request in
            .later { () async throws(Problem) in try await reportPlace(request) }
        }
    }

    func getShardRDB(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let query = try request.query("slots", "open_revision")
        let slots = try query.slots("slots")
        let open = try query.integer("open_revision", in: UInt64.min...UInt64.max)
        guard open == nil || slots?.count == 1 else {
            throw Problem(parameter: "open_revision", "needs slots with exactly one slot")
        }
        let (id, view) = (try shardID(in: request), localReading.view)
        let node = try value(of: service.exporter(of: id, isOpen: open != nil, in: view))
        guard node.id == view.selfID else {
            // The client would send its credentials in clear, if it followed at all.
            guard node.tls != nil || !request.isTLS else {
                throw Problem(needing: node.id, "has no port with TLS; give it one")
            }
            let ranges = slots.map {
                "?slots=" + $0.ranges.map(\.description).joined(separator: ",")
            }
            let rest = (ranges ?? "") + (open.map { "&open_revision=\($0)" } ?? "")
            let location = "\(node.baseURL(forTLS: request.isTLS))/v1/shards/\(id)/rdb" + rest
            return HTTPResponse(status: 307, headers: [("Location", location)])
        }
        let acting = service.acting(for: try caller(of: request))
        let export: KeyExport
        do throws(ClusterError) {
            export = try await acting.exportKeys(of: id, slots: slots, openRevision: open) {
                await place(of: id, at: $0)
            }
        } catch {
            throw problem(error)
        }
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

    private func reportPlace(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let id = try shardID(in: request)
        let place = try await result(of: await service.leasedPlace(of: id))
        return try reply(
            PlaceReport(history_id: place.historyID, offset: place.offset), from: localReading)
    }

    private func place(of shard: ShardID, at primary: NodeID) async -> ReplicationPlace? {
        guard let id = RequestID(Self.placeReport) else { return nil }
        let request = HTTPRequest(
            method: .get, path: "", parameters: ["id": shard.description], requestID: id)
        let response = try? await forwarder.forward(
            request, as: Self.placeReport, to: primary, within: .seconds(1))
        guard response?.status == 200, let body = response?.body?.array,
            let report = try? JSONReader.read(PlaceReport.self, from: body, unknownFields: .ignored)
        else { return nil }
        return ReplicationPlace(historyID: report.history_id, offset: report.offset)
    }
}
