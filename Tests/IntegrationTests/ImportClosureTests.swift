import TestKit
import Testing

/// An import into an empty cluster keeps clients' writes out, and flushes nothing.
extension RealProcesses.Import {
    @Test(arguments: [false, true])
    func `clients cannot write until the cutover, unless the import merges`(merges: Bool)
        async throws
    {
        let redis = try RedisServer(isCluster: false)
        let source = Int(redis.port)
        try await fill(through: [source], count: 100)
        try await withNodes(1) { nodes in
            let client = nodes[0].client
            try await Cluster.bootstrap([client])
            let id = try await begin(
                #"{"source":"127.0.0.1:\#(source)","merge":\#(merges)}"#, client)
            try await wait(for: "following", id, client)
            try await eventually(
                "clients can read", holds: { try await client.redis("get", "key:1") == "1" })
            let refusal = "TRYAGAIN The slot is closed to writes by operation \(id)"
            let reply = try await client.redis("set", "early", "1")
            #expect(reply.hasPrefix(merges ? "OK" : refusal), "\(reply)")

            try await cutOver(id, client)
            try await eventually(
                "clients can write", holds: { try await client.redis("set", "late", "1") == "OK" })
            #expect(try await client.redis("dbsize") == (merges ? "102" : "101"))
        }
    }

    @Test func `an import that starts over raises no finding about a flush`() async throws {
        let redis = try RedisServer(isCluster: false)
        let source = Int(redis.port)
        try await fill(through: [source], count: 200)
        try await withFolder { archive in
            try await withNodes(1, options: ["--archive-url", archive]) { nodes in
                let client = nodes[0].client
                try await Cluster.bootstrap([client])
                try await eventually("the archive has a window") {
                    try await !client.get("/v1/archive").json["windows"].list.isEmpty
                }
                let id = try await begin(#"{"source":"127.0.0.1:\#(source)"}"#, client)
                try await wait(for: "following", id, client)
                let script =
                    "redis.call('flushall') for i = 1, 150 do redis.call('set', 'new:' .. i, i) end"
                _ = try await run(["redis-cli", "-p", "\(source)", "eval", script, "0"])
                try await waitForCopies(2, of: source)
                try await wait(for: "following", id, client)
                try await cutOver(id, client)
                try await expectSameKeys(in: [source], and: [client])

                // A client's flush is reported, so an earlier one would have been reported by then.
                try await eventually(
                    "the slots open", holds: { try await client.redis("flushall") == "OK" })
                let findings = try await eventually("the flush is reported") { () -> [JSON]? in
                    let found = try await client.get("/v1/cluster/findings?code=keys_flushed")
                    return found.text.contains("150 keys") ? try found.json["findings"].list : nil
                }
                #expect(findings.count == 1, "\(findings)")
            }
        }
    }
}
