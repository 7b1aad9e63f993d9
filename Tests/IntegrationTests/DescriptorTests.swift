import Foundation
import Glibc
import TestKit
import Testing

extension RealProcesses {
    /// More connections than a node may have descriptors.
    @Suite struct Descriptors {
        /// Begins connections and says nothing on them; those that the node cannot take wait in its
        /// backlog.
        private final class Crowd {
            private let sockets: [RawSocket]

            init(_ count: Int, on port: Int) {
                sockets = (0..<count).map { _ in RawSocket(connectingTo: port) }
            }
        }

        /// A node whose hard limit is `limit`.
        private func withNode(limit: Int, _ body: (NodeClient) async throws -> Void)
            async throws
        {
            try await withFolder { folder in
                let port = try Ports.base(for: 1)
                let command = try [
                    "sh", "-c", "ulimit -n \(limit); exec \"$0\" \"$@\"", Environment.node,
                    "--data-dir", folder + "/node", "--port", "\(port)",
                ]
                let null = try #require(FileHandle(forWritingAtPath: "/dev/null"))
                let process = try ChildProcess(command, in: "/", output: null, errors: null)
                defer { process.destroy() }
                let client = NodeClient(port: port)
                try await Cluster.wait([client])
                try await body(client)
            }
        }

        @Test func `clients beyond the descriptors are refused, and probes are answered`()
            async throws
        {
            try await withNode(limit: 256) { client in
                let shown = try await client.redis("config", "get", "maxclients")
                let limit = try #require(
                    Int(shown.split(whereSeparator: \.isWhitespace).last ?? ""))
                #expect(limit < 256)
                let crowd = Crowd(300, on: client.port)
                try await eventually("a client is refused") {
                    let reply = try await Loopback.resp("PING", port: client.port)
                    return reply == "-ERR max number of clients reached" ? reply : nil
                }
                #expect(try await client.get("/livez").status == 200)
                withExtendedLifetime(crowd) {}
            }
        }

        @Test func `with every descriptor taken a node answers probes, and recovers`()
            async throws
        {
            try await withNode(limit: 128) { client in
                do {
                    let crowds = [client.port + 10_000, client.port].map { Crowd(150, on: $0) }
                    let start = ContinuousClock.now
                    while ContinuousClock.now - start < .seconds(1) {
                        #expect(try await client.get("/livez").status == 200)
                        try await Task.sleep(for: .milliseconds(50))
                    }
                    withExtendedLifetime(crowds) {}
                }
                try await eventually(
                    "it serves again",
                    holds: { try await Loopback.resp("PING", port: client.port) == "+PONG" })
                #expect(try await client.redis("cluster", "addslotsrange", "0", "16383") == "OK")
                #expect(try await client.redis("set", "a", "1") == "OK")
            }
        }
    }
}
