import APIDocuments
import ClusterEngine
import EmberCluster
@testable import HTTPAdapter
import HTTPServer
import JSONCoding
import Testing

/// `GET /v1/events` over real sockets.
@Suite(.serialized) struct EventTests {
    /// What a client gets within `duration` while `change` happens.
    private func events(
        _ query: String = "", _ fields: [String: String] = [:],
        _ change: @escaping @Sendable (StubCluster) -> Void = { _ in }
    ) async throws -> [EventDocument] {
        var events: [EventDocument] = []
        try await RunningAPI.run { api in
            let fields = fields.merging(["Accept": "application/x-ndjson"]) { own, _ in own }
            change(api.cluster)
            let reply = try await api.send(.get("/v1/events?duration=50ms" + query, fields))
            #expect(reply.status == 200, "\(reply.text)")
            events = try reply.body.split(separator: UInt8(ascii: "\n")).map {
                try JSONReader.read(EventDocument.self, from: $0)
            }
        }
        return events
    }

    /// The id of the `number`th event of the stub, whose process has the nonce 0.
    private func after(_ number: Int) -> [String: String] {
        ["Last-Event-ID": "00000000-\(number)"]
    }

    @Sendable private static func assign(_ cluster: StubCluster) {
        cluster.apply(.assignSlots([StubCluster.assignment(0, 16_000, 16_099)]))
        cluster.apply(.assignSlots([StubCluster.assignment(1, 16_100, 16_199)]))
    }

    @Test func `a new client begins with the present`() async throws {
        let events = try await events("", [:], Self.assign)
        #expect(events.map(\.type) == ["stream_started"])
        #expect(events.first?.id == "00000000-2" && events.first?.revision == 8)
    }

    @Test func `a client that comes back gets what it has missed`() async throws {
        let events = try await events("", after(1), Self.assign)
        #expect(events.map(\.id) == ["00000000-2"])
        #expect(events.first?.type == "slots_changed")
        #expect(events.first?.new == StubCluster.shardIDs[1].description)
        #expect(events.first?.slots == [SlotRangeDocument(start: 16_100, end: 16_199)])
        #expect(events.first?.time == "2026-10-02T09:14:05.120Z")
    }

    @Test(arguments: ["00000000-3", "00000001-1", "x", "", "00000000-01"])
    func `events that cannot be found are a gap`(id: String) async throws {
        let events = try await events("", ["Last-Event-ID": id], Self.assign)
        #expect(events.map(\.type) == ["gap"])
        #expect(events.first?.id == "00000000-2")
    }

    @Test func `only the types that are asked for are sent`() async throws {
        let none = try await events("&types=health_changed,leader_changed", after(0), Self.assign)
        #expect(none == [])
        let both = try await events("&types=slots_changed", after(0), Self.assign)
        #expect(both.map(\.id) == ["00000000-1", "00000000-2"])
        try await RunningAPI.run { api in
            let refused = try await api.send(.get("/v1/events?types=slots_changed,x"))
            #expect(refused.status == 400)
        }
    }

    @Test func `changes arrive as they happen, as server-sent events`() async throws {
        try await RunningAPI.run { api in
            async let reply = api.send(.get("/v1/events?duration=2s&types=leader_changed"))
            while try await !api.send(.get("/metrics")).text.contains("ember_http_streams 1\n") {}
            api.cluster.publish { $0.with { $0.leader = nil } }
            let lines = try await reply.text.split(separator: "\n")
            #expect(try await reply.contentType == "text/event-stream")
            #expect(lines.contains("event: leader_changed"), "\(lines)")
            #expect(lines.contains("id: 00000000-1"), "\(lines)")
        }
    }

    @Test(
        arguments: [
            (nil, "text/event-stream"), ("*/*", "text/event-stream"),
            ("application/*", "application/x-ndjson"),
            ("text/event-stream;q=0.5, application/x-ndjson", "application/x-ndjson"),
            ("application/json, */*;q=0.1", "text/event-stream"), ("application/json", nil),
            ("*/*, text/event-stream;q=0", "application/x-ndjson"),
        ] as [(String?, String?)])
    func `Accept chooses the format`(accept: String?, type: String?) throws {
        let fields = accept.map { [(name: "accept", value: $0)] } ?? []
        let request = HTTPRequest(
            method: .get, path: "/", headers: HTTPRequest.Headers(fields),
            requestID: try #require(RequestID("r")))
        let offered = ["text/event-stream", "application/x-ndjson"]
        #expect(request.acceptedType(of: offered) == type)
    }
}
