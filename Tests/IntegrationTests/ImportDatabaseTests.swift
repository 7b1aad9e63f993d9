import TestKit
import Testing

extension RealProcesses.Import {
    @Test(arguments: ["tracking", "replication"])
    func `all databases of a Redis are taken over, through a handover`(feed: String) async throws {
        let redis = try RedisServer(
            isCluster: false, options: ["--databases", "32"])
        let source = Int(redis.port)
        func send(_ commands: String...) throws {
            let words = commands.map { $0.split(separator: " ").map { Array($0.utf8) } }
            let replies = String(decoding: try redis.replies(to: words), as: UTF8.self)
            #expect(!replies.contains("-ERR"), "\(replies)")
        }
        try send(
            "mset a 0 b 0", "select 1", "mset a 1 c 1", "setrange large 300000 x", "select 2",
            "mset a 2 d 2", "select 5", "set gone 5", "select 20", "set a 20")
        try await withDatabases { nodes in
            let client = nodes[2].client
            let body = #"{"source":"127.0.0.1:\#(source)","feed":"\#(feed)"}"#
            let plan = try await client.send("POST", "/v1/imports?dry_run", body).text
            #expect(plan.contains("emberctl config set databases=21"), "\(plan)")
            let raised = try await client.send("PATCH", "/v1/cluster/config", #"{"databases":21}"#)
            #expect(raised.status == 200, "\(raised.text)")
            let id = try await begin(body, client)
            try await wait(for: "following", id, client)
            try send(
                "select 1", "append large y", "move c 3", "copy large twin db 4", "swapdb 0 2",
                "multi", "set both 1", "select 3", "set both 3", "exec")
            let shard = try await client.get("/v1/shards").json["shards"][0]["id"].string ?? ""
            let handover = try await client.send(
                "POST", "/v1/failovers?wait=30s", #"{"shard_id":"\#(shard)"}"#)
            #expect(handover.status == 200, "\(handover.text)")
            try send("select 5", "flushdb", "set new 5", "select 1", "append large z")
            if feed == "tracking" {
                try await cutOverAfterRestart(id, client, nodes.map(\.client.port))
            } else {
                try await cutOver(id, client)
            }

            let primary = try await currentPrimary(among: nodes)
            try await expectSameDatabases(source, primary.client.port)
            let syncCount = feed == "replication" ? 1 : 0
            #expect(try await ask(source, "info stats").contains("sync_full:\(syncCount)"))

            _ = try await run(["redis-cli", "-p", "\(source)", "--rdb", "\(primary.data)/all.rdb"])
            #expect(try await primary.client.redis("flushall") == "OK")
            _ = try await begin(#"{"file":"all.rdb"}"#, primary.client, "?wait=30s")
            try await expectSameDatabases(source, primary.client.port)
        }
    }

    private func expectSameDatabases(_ source: Int, _ target: Int) async throws {
        let dump = """
            local all = {} for _, key in ipairs(redis.call('keys', '*')) do
            all[#all + 1] = key .. '=' .. redis.sha1hex(redis.call('get', key)) end
            table.sort(all) return all
            """
        for database in [0, 1, 2, 3, 4, 5, 20] {
            var texts: [String] = []
            for port in [source, target] {
                let words = ["-p", "\(port)", "-n", "\(database)", "eval_ro", dump, "0"]
                texts.append(try await run(["redis-cli"] + words).text)
            }
            #expect(texts[0] == texts[1], "database \(database)")
        }
    }

    /// Tracking does not say which database was flushed, so the copy starts over.
    private func cutOverAfterRestart(_ id: String, _ client: NodeClient, _ ports: [Int])
        async throws
    {
        try await eventually("the import has seen the flush") {
            var replies: [String] = []
            for port in ports { replies.append(try await ask(port, "-n 5 get new")) }
            return replies.contains("5")
        }
        try await eventually("the cutover succeeds") {
            try await wait(for: "following", id, client)
            return try await attemptCutover(id, client, nil)["state"].string == "succeeded"
        }
    }
}
