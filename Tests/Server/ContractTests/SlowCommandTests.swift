import ClusterService
import EmberCluster
import Keyspace
import Testing

/// `/v1/slow_commands` and `/v1/keys/hot`, which merge what the nodes have measured.
@Suite(.serialized) struct SlowCommandTests {
    private func log(
        _ name: String, milliseconds: Int, at end: Int64, as kinds: [CommandLog.Kind],
        in api: RunningAPI
    ) {
        var command = LoggedCommand()
        command.name = name
        command.key = Array("private-key".utf8)
        command.slot = keySlot("private-key")
        command.words = [name, "private-key", "private-value"].map { Array($0.utf8) }
        command.duration = .milliseconds(milliseconds)
        command.endedAt = end
        api.cluster.published.commandLog.add(
            CommandLog.Entry(command, kinds: kinds, endedAt: Instant(nanoseconds: end)))
    }

    @Test(arguments: [
        ("", "set get keys hvals"), ("order_by=slowest", "keys hvals get set"),
        ("order_by=slowest&top_count=1", "keys"), ("kind=large_reply", "get hvals"),
        ("kind=large_request", "set"), ("node_id=self", "get hvals"),
        ("node_id=1000&kind=slow", "keys"),
    ])
    func `the logs of all nodes are merged, and each command appears once`(
        query: String, names: String
    ) async throws {
        try await RunningAPI.runPair { first, second in
            log("hvals", milliseconds: 20, at: 1_000, as: [.slow, .largeReply], in: second)
            log("keys", milliseconds: 90, at: 2_000, as: [.slow], in: first)
            log("get", milliseconds: 2, at: 3_000, as: [.largeReply], in: second)
            log("set", milliseconds: 1, at: 4_000, as: [.largeRequest], in: first)
            let reply = try await second.send(.get("/v1/slow_commands?\(query)")).json()
            let found = reply["commands"]?.array?.compactMap { $0["command"]?.string }
            #expect(found?.joined(separator: " ") == names)
        }
    }

    @Test func `a node that does not answer is named`() async throws {
        try await RunningAPI.runPair { _, second in
            func unreported() async throws -> [String]? {
                try await second.send(.get("/v1/slow_commands?node_id=1000"))
                    .json()["unreported_node_ids"]?.array?.compactMap(\.string)
            }
            let before = try await unreported()
            second.cluster.follow { $0.peer = nil }
            let after = try await unreported()
            #expect(before == [] && after == ["\(StubCluster.nodeIDs[0])"])
        }
    }

    @Test(arguments: [
        ("/v1/slow_commands", "private"), ("/v1/keys/hot?window=10ms&order_by=bytes", "{hello}"),
    ])
    func `an operator sees the slot, and only an admin the key`(path: String, key: String)
        async throws
    {
        try await RunningAPI.runPair { first, second in
            log("get", milliseconds: 20, at: 1_000, as: [.slow], in: first)
            for api in [first, second] { api.cluster.close() }
            for api in [first, second] {
                #expect(try await api.send(.get(path).with(token: "viewer")).status == 403)
                for role in ["operator", "admin"] {
                    let text = try await api.send(.get(path).with(token: role)).text
                    #expect(text.contains(/"slot":\d/), "\(text)")
                    #expect(text.contains(key) == (role == "admin"), "\(text)")
                }
            }
        }
    }
}
