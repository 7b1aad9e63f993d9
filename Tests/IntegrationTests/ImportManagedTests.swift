import TestKit
import Testing

/// Sources that refuse `PSYNC` and `CLIENT PAUSE`, as managed services do.
extension RealProcesses.Import {
    private static let writersStopped = #"{"writers_stopped":true}"#

    /// Runs the body while an import follows a source with 300 keys.
    ///
    /// - Parameter rules: Further ACL rules for the import's user.
    private func withManagedSource(
        _ rules: String = "", feed: String,
        _ body: (_ source: Int, _ id: String, NodeClient) async throws -> Void
    ) async throws {
        let redis = try RedisServer(isCluster: false)
        defer { withExtendedLifetime(redis) {} }
        let source = Int(redis.port)
        try await fill(through: [source], count: 300)
        let user = "acl setuser u on >pw ~* +@all -psync -sync -config -client|pause \(rules)"
        #expect(try await ask(source, user) == "OK")
        try await withNodes(1) { nodes in
            let client = nodes[0].client
            try await Cluster.bootstrap([client])
            let id = try await begin(
                #"{"source":"127.0.0.1:\#(source)","username":"u","password":"pw"}"#, client)
            try await wait(for: "following", id, client)
            let found = try await client.get("/v1/operations/\(id)").json["import"]
            #expect(found["feed"].string == feed)
            #expect(found["is_pausable"].bool == false)
            try await body(source, id, client)
        }
    }

    @Test func `an import by tracking follows changes, and its cutover compares all values`()
        async throws
    {
        try await withManagedSource(feed: "tracking") { source, id, client in
            for command in [
                "del key:1", "pexpire key:2 9000000", "xadd s 1-1 a b", "xgroup create s g 0",
                "set key:3 changed",
            ] {
                try await ask(source, command)
            }
            try await eventually(
                "the changes arrive", holds: { try await client.redis("get", "key:3") == "changed" }
            )
            #expect(try await client.redis("exists", "key:1") == "0")
            // Tracking does not report this command.
            try await ask(source, "xreadgroup group g reader streams s >")

            let refused = try await client.send("POST", "/v1/operations/\(id)/cutover")
            #expect(refused.status == 422 && refused.text.contains("writers_stopped"))
            let result = try await cutOver(id, client, #"{"writers_stopped":true,"verify":true}"#)
            #expect(result["import"]["comparison"]["keys"].int == 300, "\(result)")
            #expect(result["import"]["comparison"]["differences"].int == 0)
            #expect(try await client.redis("xpending", "s", "g").contains("reader"))
            #expect(try await ask(source, "del s") == "1")
            try await eventually(
                "the slots open", holds: { try await client.redis("del", "s") == "1" })
            try await expectSameKeys(in: [source], and: [client])
        }
    }

    @Test func `a cutover fails while a writer runs that should have stopped`() async throws {
        try await withManagedSource(feed: "tracking") { source, id, client in
            let writer = ClusterWriter(number: 0, through: [source])
            try await eventually("the writer runs", holds: { writer.keyCount > 0 })
            let failed = try await attemptCutover(id, client, Self.writersStopped)
            #expect(await writer.stop().errors == [])
            #expect(failed["phase"].string == "following", "\(failed)")
            #expect(
                "\(failed["blockers"])".contains("its writers should have stopped"), "\(failed)")

            try await cutOver(id, client, Self.writersStopped)
            try await expectSameKeys(in: [source], and: [client])
        }
    }

    @Test func `a source without a feed is copied once, and compared at the cutover`() async throws
    {
        try await withManagedSource("-client|tracking", feed: "none") { source, id, client in
            try await eventually(
                "all keys arrive", holds: { try await client.redis("dbsize") == "300" })
            for command in ["del key:1", "set key:2 changed", "persist key:3", "set new 1"] {
                try await ask(source, command)
            }
            let failed = try await attemptCutover(id, client, Self.writersStopped)
            #expect(failed["phase"].string == "following", "\(failed)")
            #expect(failed["import"]["comparison"]["differences"].int == 4, "\(failed)")

            let result = try await cutOver(id, client, Self.writersStopped)
            #expect(result["import"]["comparison"]["keys"].int == 300, "\(result)")
            #expect(result["import"]["comparison"]["differences"].int == 0)
            try await expectSameKeys(in: [source], and: [client])
        }
    }
}
