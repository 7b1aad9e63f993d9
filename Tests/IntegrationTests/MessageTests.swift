import Foundation
import TestKit
import Testing

extension RealProcesses {
    /// Pub/Sub over sealed links.
    @Suite struct Messages {
        /// Runs the body while `redis-cli` subscribes. The body can read the lines that it prints.
        private func withSubscriber(
            _ command: [String], at client: NodeClient,
            _ body: (@escaping () throws -> [String]) async throws -> Void
        ) async throws {
            try await withFolder { folder in
                let path = folder + "/output"
                try Data().write(to: URL(fileURLWithPath: path))
                let output = try FileHandle(forWritingTo: URL(fileURLWithPath: path))
                let process = try ChildProcess(
                    ["redis-cli", "-p", "\(client.port)"] + command, in: folder, output: output,
                    errors: output)
                defer { process.destroy() }
                func lines() throws -> [String] {
                    try String(contentsOfFile: path, encoding: .utf8).split(separator: "\n")
                        .map { String($0) }
                }
                try await eventually("it has subscribed", holds: { try lines().count >= 3 })
                try await body(lines)
            }
        }

        private func sendMessages(between nodes: [TestNode]) async throws {
            let publisher = nodes[1].client
            try await withSubscriber(["psubscribe", "n*"], at: nodes[0].client) { lines in
                // A node that has just started gets the subscriptions a moment later.
                func arrives(_ text: String) async throws {
                    try await eventually("\(text) arrives") { () -> Bool? in
                        let reply = try await publisher.redis("publish", "news", text)
                        guard reply == "0" else { throw TestFailure(reply) }
                        return try lines().contains(text) ? true : nil
                    }
                }
                try await arrives("before")
                try await nodes[1].kill()
                try await nodes[1].start()
                try await Cluster.wait(nodes.map(\.client))
                try await arrives("after")
            }
        }

        @Test func `messages cross nodes, also after a restart, and a slot ends its channels`()
            async throws
        {
            try await withSecret(String(repeating: "s3cret-", count: 6)) { options, _ in
                try await withNodes(2, options: options) { nodes in
                    let owner = nodes[0].client
                    try await Cluster.bootstrap(nodes.map(\.client))
                    try await withSubscriber(["ssubscribe", "bar"], at: owner) { lines in
                        #expect(
                            try await nodes[1].client.redisCluster("spublish", "bar", "x") == "1")
                        _ = try await owner.send(
                            "DELETE", "/v1/slots/assignments?slots=5061&override=stops_writes")
                        try await eventually("it is notified", holds: { try lines().count == 9 })
                        #expect(
                            try lines()[3...] == [
                                "smessage", "bar", "x", "sunsubscribe", "bar", "0",
                            ])
                    }
                    try await sendMessages(between: nodes)
                }
            }
        }
    }
}
