import TestKit
import Testing

extension RealProcesses {
    /// With the default settings, no acknowledged write is lost when a node dies.
    @Suite struct Durability {
        /// Writes one key after the other, and remembers the acknowledged ones.
        private actor Writer {
            private(set) var acknowledged: [Int] = []
            private var isDone = false

            func stop() { isDone = true }

            func run(_ clients: [NodeClient]) async {
                var number = 0
                var position = 0
                while !isDone {
                    number += 1
                    let reply = try? await Loopback.resp(
                        "SET {k}\(number) \(number)", port: clients[position].port)
                    if reply == "+OK" {
                        acknowledged.append(number)
                    } else if let reply, reply.hasPrefix("-MOVED") {
                        position = clients.firstIndex { reply.hasSuffix(":\($0.port)") } ?? 0
                    } else {
                        position = (position + 1) % clients.count
                    }
                }
            }
        }

        @Test func `no acknowledged write is lost, whoever is killed`() async throws {
            try await withShard { nodes in
                let clients = nodes.map(\.client)
                let writer = Writer()
                let writing = Task { await writer.run(clients) }
                // Without a replica in sync the primary refuses, so each write shows that there is
                // one again.
                func expectProgress(_ what: String) async throws {
                    let count = await writer.acknowledged.count
                    try await eventually(
                        "clients write \(what)",
                        holds: { await writer.acknowledged.count > count + 20 })
                }
                for victim in [2, 0, 1, 0] {
                    try await expectProgress("before node \(victim) dies")
                    try await nodes[victim].kill()
                    try await expectProgress("without node \(victim)")
                    try await nodes[victim].start()
                    try await Cluster.wait(clients)
                }
                await writer.stop()
                await writing.value
                let primary = try await currentPrimary(among: nodes).client
                let written = await writer.acknowledged.map(String.init)
                for start in stride(from: 0, to: written.count, by: 500) {
                    let part = written[start..<min(start + 500, written.count)]
                    let keys = part.map { "{k}\($0)" }
                    let command = ["redis-cli", "-c", "-p", "\(primary.port)", "MGET"] + keys
                    let found = try await run(command).text.split(separator: "\n").map(String.init)
                    #expect(found == Array(part))
                }
            }
        }
    }
}
