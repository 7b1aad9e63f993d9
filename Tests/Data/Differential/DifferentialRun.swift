// Compares a real node with redis-server, over sockets.
// Tests/System/Clients/test_differential.py runs it.
//
//   ember-differential [--databases] NODE REDIS_SERVER REQUESTS SEED [FAMILY…]
//
// With `--databases` the node has that keyspace, and Redis is no cluster.

import CommandGrammar
import Foundation
import TestKit

@main struct DifferentialRun {
    private static let isCluster = !CommandLine.arguments.contains("--databases")

    static func main() {
        let arguments = CommandLine.arguments.filter { $0 != "--databases" }
        guard arguments.count >= 5, let count = Int(arguments[3]), let seed = UInt64(arguments[4])
        else {
            print(
                "usage: ember-differential [--databases] NODE REDIS_SERVER REQUESTS SEED [FAMILY…]")
            exit(2)
        }
        let names = arguments[5...]
        let families = (CommandFamily.all + [.largeValues]).filter {
            names.isEmpty || names.contains($0.name)
        }
        guard names.isEmpty || families.count == names.count else {
            print("the families are: \(CommandFamily.all.map(\.name).joined(separator: " "))")
            exit(2)
        }
        do {
            let generator = CommandGenerator(seed: seed, families: families)
            exit(try compare(arguments[1], with: arguments[2], generator, count: count) ? 0 : 1)
        } catch {
            print("seed \(seed): \(error)")
            exit(1)
        }
    }

    /// - Returns: Whether the servers have agreed.
    private static func compare(
        _ program: String, with other: String, _ generator: CommandGenerator, count: Int
    ) throws -> Bool {
        let clock = try FrozenClock(milliseconds: generator.now - 9_000)
        let redis = try RedisServer(
            isCluster: isCluster, options: ["--enable-debug-command", "yes"], program: other,
            clock: clock)
        defer { redis.crash() }
        let node = try NodeProcess(program, clock: clock)
        defer { node.end() }
        let ours = try ServerConnection(port: node.ports().resp_port)
        let theirs = try ServerConnection(port: redis.port)
        if isCluster {
            try theirs.takeAllSlots { try clock.set(milliseconds: generator.now) }
            try ours.takeAllSlots {}
        } else {
            try node.formDatabases()
            try ours.waitUntilServing()
            for server in [ours, theirs] {
                _ = try server.replies(to: [Request(words: "SELECT", "3")])
            }
        }
        // In the background, Redis 8 removes a field one millisecond before its commands do.
        _ = try theirs.replies(to: [Request(words: "DEBUG", "SET-ACTIVE-EXPIRE", "0")])
        var comparison = try Comparison(
            ours, with: theirs, generator: generator, setClocks: clock.set)
        var round = 0
        while comparison.requestCount < count, comparison.differences.count < 30 {
            let known = comparison.differences.count
            try comparison.runRound(round, batchCount: [10, 40, 200][round % 3])
            for difference in comparison.differences[known...] {
                print("round \(round): \(difference)")
            }
            round += 1
            if round % 100 == 0 { print("\(comparison.requestCount) requests so far") }
            fflush(nil)
        }
        print(
            "\(comparison.requestCount) requests, \(comparison.validCount) of them valid: "
                + "\(comparison.differences.count) differences; "
                + "\(comparison.undefinedCount) of \(round) rounds ended on undefined data")
        return comparison.differences.isEmpty
    }
}

/// A lone node on the loopback.
private struct NodeProcess {
    private let process = Process()
    private let emberctl: String
    private let directory = FileManager.default.temporaryDirectory
        .appendingPathComponent("ember-differential-\(UUID().uuidString)")

    init(_ program: String, clock: FrozenClock) throws {
        let url = URL(fileURLWithPath: program)
        emberctl = url.deletingLastPathComponent().appendingPathComponent("emberctl").path
        process.executableURL = url
        process.arguments = [
            "--data-dir", directory.path, "--port", "0", "--http-port", "0", "--bus-port", "0",
            "--persistence", "none", "--log-level", "error",
        ]
        process.environment = clock.environment
        try process.run()
    }

    /// Waits until the node listens.
    func ports() throws -> Ports {
        for _ in 0..<1_000 where process.isRunning {
            if let data = try? Data(contentsOf: directory.appendingPathComponent("ports.json")),
                let ports = try? JSONDecoder().decode(Ports.self, from: data)
            {
                return ports
            }
            usleep(20_000)
        }
        throw CocoaError(.executableLoad)
    }

    /// Forms a cluster of this node, with the keyspace `databases`.
    func formDatabases() throws {
        let ports = try ports()
        // A node listens before it has started, and answers 503 until then.
        let wait = try Tool([emberctl, "wait", "-e", "127.0.0.1:\(ports.http_port)"]).finish()
        guard wait.status == 0 else { throw TestFailure("the node does not start: \(wait.text)") }
        let node = "127.0.0.1:\(ports.resp_port)@\(ports.bus_port)"
        let (status, text) = try Tool([
            "curl", "--silent", "--fail-with-body", "--json",
            #"{"keyspace": "databases", "addresses": ["\#(node)"]}"#,
            "http://127.0.0.1:\(ports.http_port)/v1/cluster/bootstrap?wait=20s",
        ]).finish()
        guard status == 0 else { throw TestFailure("the node forms no cluster: \(text)") }
    }

    func end() {
        if process.isRunning { kill(process.processIdentifier, SIGKILL) }
        process.waitUntilExit()
        try? FileManager.default.removeItem(at: directory)
    }

    struct Ports: Decodable {
        let resp_port: UInt16
        let http_port: UInt16
        let bus_port: UInt16
    }
}
