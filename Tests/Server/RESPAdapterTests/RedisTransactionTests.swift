import EmberCluster
import HostSystem
import TestKit
import Testing

/// The other side of the property is `redis-server --cluster-enabled yes`.
@Suite struct RedisTransactionTests {
    /// Two clients of each server, which say the same things in the same order.
    private struct Pair {
        let ours: [RESPClient]
        let theirs: [RESPClient]

        /// The replies of both servers to a request of one client.
        func ask(_ client: Int, _ words: [String]) async throws -> (ours: String, theirs: String) {
            try await ours[client].send(words: words)
            try await theirs[client].send(words: words)
            return (try await ours[client].reply(), try await theirs[client].reply())
        }
    }

    @Test func `random transactions are answered as by redis-server`() async throws {
        let redis = try RedisServer()
        try await serveAllSlots(redis)
        try await withNode { node, _ in
            for seed in 0..<40 {
                var random = SplitMix64(seed: UInt64(seed))
                let pair = Pair(
                    ours: [try await node.client(), try await node.client()],
                    theirs: [
                        try await .connect(port: redis.port), try await .connect(port: redis.port),
                    ])
                try await compare(pair, &random, seed: seed)
                for client in pair.ours + pair.theirs { try await client.close() }
            }
        }
    }

    private func compare(_ pair: Pair, _ random: inout SplitMix64, seed: Int) async throws {
        _ = try await pair.ask(0, ["FLUSHALL"])
        // The greeting names the server's own ids.
        if seed % 2 == 1 { _ = try await pair.ask(0, ["HELLO", "3"]) }
        var transcript: [String] = []
        for _ in 0..<80 {
            let client = Int.random(in: 0..<2, using: &random)
            let words = Self.request(&random)
            let (ours, theirs) = try await pair.ask(client, words)
            transcript.append("\(client): \(words.joined(separator: " "))")
            guard ours != theirs else { continue }
            let history = transcript.joined(separator: "\n")
            Issue.record("seed \(seed):\n\(history)\n\(ours)redis-server:\n\(theirs)")
            return
        }
    }

    /// Most are about transactions, and most keys are in one slot.
    private static func request(_ random: inout SplitMix64) -> [String] {
        let keys = ["{a}", "{a}", "{a}", "{a}1", "{a}1", "b"]
        let key = keys.randomElement(using: &random)!
        let other = keys.randomElement(using: &random)!
        let requests = [
            ["MULTI"], ["MULTI"], ["MULTI"], ["EXEC"], ["EXEC"], ["EXEC"], ["EXEC"], ["DISCARD"],
            ["WATCH", key], ["WATCH", key], ["WATCH", key, other], ["UNWATCH"],
            ["SET", key, "1"], ["SET", key, "text"], ["SET", key, "2", "NX"], ["GET", key],
            ["INCR", key], ["INCR", key], ["APPEND", key, "0"], ["DEL", key], ["DEL", key, other],
            ["GETDEL", key], ["MGET", key, other], ["EXPIRE", key, "1000"], ["PERSIST", key],
            ["EXPIRE", key, "-1"], ["STRLEN", key], ["EXISTS", key], ["DBSIZE"], ["PING"],
            ["ECHO", "text"], ["SELECT", "0"], ["SELECT", "1"], ["CLUSTER", "KEYSLOT", key],
            unusual.randomElement(using: &random)!,
        ]
        return requests.randomElement(using: &random)!
    }

    private static let unusual = [
        ["EXEC", "x"], ["MULTI", "x"], ["DISCARD", "x"], ["WATCH"], ["UNWATCH", "x"], ["FOO", "x"],
        ["SET", "{a}"], ["GET"], ["RESET"], ["FLUSHALL"], ["CLUSTER", "FOO"], ["CLUSTER"],
        ["WATCH", "a", "b"], ["MGET", "a", "b"], ["READONLY"], ["READWRITE"],
        ["CLIENT", "GETNAME"],
    ]

    private func serveAllSlots(_ redis: RedisServer) async throws {
        let client = try await RESPClient.connect(port: redis.port)
        try await client.expect("CLUSTER", "ADDSLOTSRANGE", "0", "16383", is: "+OK\r\n")
        try await eventually("redis-server serves") {
            try await client.ask("CLUSTER", "INFO").contains("cluster_state:ok")
        }
        try await client.close()
    }
}
