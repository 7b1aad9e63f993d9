// Compares a real node with redis-server, over sockets. Tests/Clients/test_differential.py runs it.
//
//   ember-differential NODE REDIS_SERVER REQUESTS SEED [FAMILY…]

import CommandGrammar
import Foundation
import TestKit

@main struct DifferentialRun {
    static func main() {
        let arguments = CommandLine.arguments
        guard arguments.count >= 5, let count = Int(arguments[3]), let seed = UInt64(arguments[4])
        else {
            print("usage: ember-differential NODE REDIS_SERVER REQUESTS SEED [FAMILY…]")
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
            options: ["--enable-debug-command", "yes"], program: other, clock: clock)
        defer { redis.crash() }
        let node = try NodeProcess(program, clock: clock)
        defer { node.end() }
        let ours = try ServerConnection(port: node.port())
        let theirs = try ServerConnection(port: redis.port)
        try theirs.takeAllSlots { try clock.set(milliseconds: generator.now) }
        try ours.takeAllSlots {}
        // In the background, Redis 8 removes a field one millisecond before its commands do.
        _ = try theirs.replies(to: [Request(words: "DEBUG", "SET-ACTIVE-EXPIRE", "0")])
        var comparison = Comparison(ours, with: theirs, generator: generator, setClocks: clock.set)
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
    private let directory = FileManager.default.temporaryDirectory
        .appendingPathComponent("ember-differential-\(UUID().uuidString)")

    init(_ program: String, clock: FrozenClock) throws {
        process.executableURL = URL(fileURLWithPath: program)
        process.arguments = [
            "--data-dir", directory.path, "--port", "0", "--http-port", "0", "--bus-port", "0",
            "--persistence", "none", "--log-level", "error",
        ]
        process.environment = clock.environment
        try process.run()
    }

    /// Waits until the node listens.
    func port() throws -> UInt16 {
        for _ in 0..<1_000 where process.isRunning {
            if let data = try? Data(contentsOf: directory.appendingPathComponent("ports.json")),
                let port = try? JSONDecoder().decode(Ports.self, from: data).resp_port
            {
                return port
            }
            usleep(20_000)
        }
        throw CocoaError(.executableLoad)
    }

    func end() {
        if process.isRunning { kill(process.processIdentifier, SIGKILL) }
        process.waitUntilExit()
        try? FileManager.default.removeItem(at: directory)
    }

    private struct Ports: Decodable {
        let resp_port: UInt16
    }
}
