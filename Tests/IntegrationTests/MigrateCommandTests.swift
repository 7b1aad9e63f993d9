import Foundation
import TestKit
import Synchronization
import Testing

extension RealProcesses {
    @Suite(.sharedCluster(shards: 1)) struct MigrateCommand {
        /// The lines that `redis-cli` prints.
        private func ask(_ port: Int, _ words: String...) async throws -> String {
            try await run(["redis-cli", "-p", "\(port)"] + words).line
        }

        @Test func `keys move to a redis-server and back`() async throws {
            let redis = try RedisServer(isCluster: false)
            let there = Int(redis.port)
            defer { withExtendedLifetime(redis) {} }
            let here = try await SharedCluster.emptied()[0].port
            func migrate(_ words: String...) async throws -> String {
                try await run(
                    ["redis-cli", "-p", "\(here)", "MIGRATE", "127.0.0.1", "\(there)"] + words
                ).line
            }
            #expect(try await migrate("nothing", "0", "30000") == "NOKEY")
            _ = try await ask(here, "SET", "{a}1", "one", "PX", "10000000")
            _ = try await ask(here, "SET", "{a}2", "two")
            #expect(
                try await migrate("", "0", "30000", "KEYS", "{a}1", "{a}2", "{a}3") == "OK")
            #expect(try await ask(here, "EXISTS", "{a}1", "{a}2") == "0")
            #expect(try await ask(there, "MGET", "{a}1", "{a}2") == "one\ntwo")
            let time = try #require(Int(try await ask(there, "PTTL", "{a}1")))
            #expect((1...10_000_000).contains(time))

            // Somebody else has the name there.
            _ = try await ask(here, "SET", "{a}2", "new")
            let refusal = try await migrate("{a}2", "0", "30000")
            #expect(refusal.hasPrefix("ERR Target instance replied with error: BUSYKEY"))
            #expect(try await migrate("{a}2", "0", "30000", "COPY", "REPLACE") == "OK")
            #expect(try await ask(here, "GET", "{a}2") == "new")
            #expect(try await ask(there, "GET", "{a}2") == "new")
            #expect(
                try await migrate("b", "0", "30000", "KEYS", "c").hasPrefix("ERR When using"))
            #expect(
                try await migrate("", "0", "30000", "KEYS", "b", "c").hasPrefix("CROSSSLOT"))

            let back = try await run(
                [
                    "redis-cli", "-p", "\(there)", "MIGRATE", "127.0.0.1", "\(here)", "{a}1",
                    "0", "30000",
                ])
            #expect(back.line == "OK")
            #expect(try await ask(here, "GET", "{a}1") == "one")
            #expect(try await ask(there, "EXISTS", "{a}1") == "0")
        }

        @Test func `a client that writes where the key is loses nothing`() async throws {
            let redis = try RedisServer(isCluster: false)
            let there = Int(redis.port)
            defer { withExtendedLifetime(redis) {} }
            let here = try await SharedCluster.emptied()[0].port
            #expect(try await ask(here, "SET", "k", "0") == "OK")
            let mover = KeyMover("k", between: here, and: there)
            let near = ClusterConnections([here])
            let far = ClusterConnections([there])
            /// The reply of the server that has the key. It may be on its way from one to the
            /// other between two questions.
            func reply(to words: String...) -> String? {
                for _ in 0..<10_000 {
                    for server in [far, near] {
                        let reply = server.ask(words, in: "k")
                        if reply != "$-1" { return reply }
                    }
                }
                return nil
            }
            var wrong: [String?] = []
            for number in 1...1_000_000 {
                guard wrong.isEmpty, number <= 1_000 || mover.moveCount <= 10 else { break }
                let replies = [
                    reply(to: "SET", "k", "\(number)", "XX"), reply(to: "GET", "k"),
                ]
                if replies != ["+OK", "\(number)"] { wrong = replies }
            }
            #expect(await mover.stop() > 10)
            #expect(wrong == [])
        }
    }
}

/// Has two servers send a key to each other until it is stopped.
private final class KeyMover: Sendable {
    private let count = Mutex(0)
    private let thread = RepeatingThread()

    init(_ key: String, between first: Int, and second: Int) {
        thread.start { [self] in
            let servers = [ClusterConnections([first]), ClusterConnections([second])]
            while !thread.isStopping {
                for (server, port) in zip(servers, [second, first]) {
                    let words = ["MIGRATE", "127.0.0.1", "\(port)", key, "0", "30000"]
                    if server.ask(words, in: key) == "+OK" { count.withLock { $0 += 1 } }
                }
            }
        }
    }

    var moveCount: Int { count.withLock { $0 } }

    /// - Returns: How often the key has moved.
    func stop() async -> Int {
        await thread.stop()
        return moveCount
    }
}
