import APIDocuments
import ClusterEngine
import ClusterService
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

    @Test func `an automatic failover is announced under its id, also a skipped one`() async throws
    {
        let made = try await events("&types=operation_changed", after(6)) { Exchanges.failOver($0) }
        let skipped = try await events("&types=operation_changed", after(6)) { Exchanges.skip($0) }
        let found = (made + skipped).filter { $0.subject == "operation:\(Exchanges.failover)" }
        #expect(found.map(\.new) == ["succeeded", "failed"])
    }

    static let cluster = StubCluster.initialState.id

    /// The id of the last event of an entry of the stub's log.
    private func id(_ index: Int) -> String { "\(Self.cluster)-2-\(index)-0" }

    private func after(_ index: Int) -> [String: String] { ["Last-Event-ID": id(index)] }

    @Sendable private static func assign(_ cluster: StubCluster) {
        cluster.apply(.assignSlots([StubCluster.assignment(0, 16_000, 16_099)]))
        cluster.apply(.assignSlots([StubCluster.assignment(1, 16_100, 16_199)]))
    }

    @Test(arguments: [(1, [16_100]), (1_000, [16_000, 16_100])])
    func `a new client can ask for the latest events`(tail: Int, starts: [Int]) async throws {
        let found = try await events("&types=slots_changed&tail=\(tail)", [:], Self.assign)
        #expect(found.first?.type == "stream_started")
        #expect(found.dropFirst().map { $0.slots.first?.start ?? 0 } == starts)
    }

    @Test func `a new client begins with the present`() async throws {
        let events = try await events("", [:], Self.assign)
        #expect(events.map(\.type) == ["stream_started"])
        #expect(events.first?.id.hasPrefix(id(8)) == true && events.first?.revision == 8)
    }

    @Test func `a client that comes back gets what it has missed`() async throws {
        let events = try await events("", after(7), Self.assign)
        #expect(events.map(\.id) == [id(8)])
        #expect(events.first?.type == "slots_changed")
        #expect(events.first?.new == StubCluster.shardIDs[1].description)
        #expect(events.first?.slots == [SlotRangeDocument(start: 16_100, end: 16_199)])
        #expect(events.first?.occurred_at == "2026-10-02T09:14:05.120Z")
    }

    @Test(arguments: [
        "\(EventTests.cluster)-2-9-0", "\(EventTests.cluster)-2-5-0", "\(EventTests.cluster)-1-7-0",
        "\(EventTests.cluster)-0-0-0", "\(Exchanges.unknown)-2-7-0", "x", "", "00000000-1",
    ])
    func `events that cannot be found are a gap`(id: String) async throws {
        let events = try await events("", ["Last-Event-ID": id], Self.assign)
        #expect(events.map(\.type) == ["gap"])
        #expect(events.first?.id.hasPrefix(self.id(8)) == true)
    }

    @Test func `any id resumes at another node, and repeats no observation at its own`()
        async throws
    {
        try await RunningAPI.runPair { first, second in
            func read(_ api: RunningAPI, after id: String?) async throws -> [EventDocument] {
                var fields = ["Accept": "application/x-ndjson"]
                fields["Last-Event-ID"] = id
                return try await api.send(.get("/v1/events?duration=50ms", fields)).body
                    .split(separator: UInt8(ascii: "\n"))
                    .map { try JSONReader.read(EventDocument.self, from: $0) }
            }
            let start = try #require(try await read(first, after: nil).first?.id)
            first.cluster.publish { $0.losing(StubCluster.nodeIDs[2]) }
            Self.assign(first.cluster)
            Self.assign(second.cluster)
            let own = try await read(first, after: start)
            try #require(own.map(\.type) == ["health_changed", "slots_changed", "slots_changed"])
            #expect(try await read(second, after: start) == Array(own[1...]))
            for api in [first, second] {
                #expect(try await read(api, after: own[0].id) == Array(own[1...]))
                #expect(try await read(api, after: own[1].id) == [own[2]])
            }
        }
    }

    @Test func `only the types that are asked for are sent`() async throws {
        let none = try await events("&types=health_changed,leader_changed", after(6), Self.assign)
        #expect(none == [])
        let both = try await events("&types=slots_changed", after(6), Self.assign)
        #expect(both.map(\.id) == [id(7), id(8)])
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
            #expect(
                lines.contains("id: \(id(6))-\(api.cluster.published.view.boot.nonce)-2"),
                "\(lines)")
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
