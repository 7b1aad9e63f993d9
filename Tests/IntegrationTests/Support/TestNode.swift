import Foundation
import Glibc
import TestKit

/// The addresses of a node; a value, so that a task of its own may ask it.
struct NodeClient: Sendable {
    let port: Int
    var httpPort: Int { port + 1_000 }
    var url: String { "http://127.0.0.1:\(httpPort)" }
    var address: String { "127.0.0.1:\(port)" }

    func get(_ target: String, _ fields: [String: String] = [:]) async throws -> Loopback.Reply {
        try await Loopback.http("GET", target, port: httpPort, fields: fields)
    }

    func send(
        _ method: String, _ target: String, _ body: String? = nil, _ fields: [String: String] = [:]
    ) async throws -> Loopback.Reply {
        try await Loopback.http(method, target, port: httpPort, body: body, fields: fields)
    }

    /// The items of all pages of a list.
    func all(_ name: String, of path: String) async throws -> [JSON] {
        var items: [JSON] = []
        var token = ""
        let start = path + (path.contains("?") ? "&" : "?")
        for _ in 0..<100 {
            let page = try await get("\(start)page_size=1000&page_token=\(token)").json
            items += page[name].list
            guard let next = page["next_page_token"].string else { break }
            token = next
        }
        return items
    }

    /// What `redis-cli` prints.
    func redis(_ arguments: String...) async throws -> String {
        try await run(["redis-cli", "-p", "\(port)"] + arguments).line
    }

    /// As `redis(_:)`, following redirections.
    func redisCluster(_ arguments: String...) async throws -> String {
        try await run(["redis-cli", "-c", "-p", "\(port)"] + arguments).line
    }

    var id: String {
        get async throws {
            let id = try await get("/v1/cluster").json["node_id"].string
            guard let id else { throw TestFailure("no node_id") }
            return id
        }
    }
}

/// An `ember-node` process, with a data directory and ports that outlive it.
final class TestNode {
    let client: NodeClient
    let data: String
    let log: String
    private let options: [String]
    private var process: ChildProcess?

    convenience init(port: Int, in folder: String, options: [String] = []) {
        self.init(port: port, data: "\(folder)/node-\(port)", options: options)
    }

    init(port: Int, data: String, options: [String] = []) {
        client = NodeClient(port: port)
        self.data = data
        log = data + ".log"
        self.options = options
    }

    /// Starts the process; `start` waits until it serves, too.
    func launch(with extra: [String] = []) throws {
        precondition(process?.poll() != nil || process == nil, "node \(client.port) runs already")
        let descriptor = open(log, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o644)
        let output = FileHandle(fileDescriptor: descriptor, closeOnDealloc: true)
        let command = try [Environment.node, "--data-dir", data, "--port", "\(client.port)"]
        process = try ChildProcess(
            command + options + extra, in: "/", output: output, errors: output)
    }

    func start(with extra: [String] = []) async throws {
        try launch(with: extra)
        try await eventually(
            "node \(client.port) answers",
            holds: {
                if let ending = process?.poll() {
                    throw TestFailure("it \(ending): \(logText)")
                }
                return try await client.get("/livez").status == 200
            })
    }

    /// Sends SIGKILL and waits until the process has ended.
    func kill() async throws {
        process?.send(SIGKILL)
        _ = try await process?.waitForEnd(within: testTimeout)
    }

    var pid: pid_t? { process?.pid }

    func send(_ signal: Int32) { process?.send(signal) }

    /// Sends SIGSTOP, and returns when all threads have stopped, which takes a moment.
    func suspend() async throws {
        let tasks = "/proc/\(process?.pid ?? 0)/task"
        send(SIGSTOP)
        try await eventually("node \(client.port) has stopped") {
            try FileManager.default.contentsOfDirectory(atPath: tasks).compactMap { pid_t($0) }
                .allSatisfy(Stalls.isStopped)
        }
    }

    /// The processes that the node has started, also those that have ended and are not removed.
    var children: [pid_t] {
        let tasks = "/proc/\(process?.pid ?? 0)/task"
        return ((try? FileManager.default.contentsOfDirectory(atPath: tasks)) ?? [])
            .compactMap { try? String(contentsOfFile: "\(tasks)/\($0)/children", encoding: .utf8) }
            .flatMap { $0.split(separator: " ") }.compactMap { pid_t($0) }
    }

    func beginStop() { process?.send(SIGTERM) }

    /// SIGTERM, and how it ended.
    func terminate() async throws -> Ending? {
        process?.send(SIGTERM)
        return try await waitForEnd()
    }

    func waitForEnd() async throws -> Ending? { try await process?.waitForEnd(within: testTimeout) }

    /// Nil while it runs.
    var ending: Ending? { process?.poll() }

    func destroy() {
        process?.destroy()
    }

    var logText: String { (try? String(contentsOfFile: log, encoding: .utf8)) ?? "" }

    /// The functions in the backtrace of a crash. The log has only their offsets, which are of no
    /// use once the build is gone.
    func crashedFunctions() async -> String? {
        let offsets = logText.matches(of: /ember-node\+(0x[0-9a-f]+)/).map { String($0.1) }
        guard !offsets.isEmpty else { return nil }
        return try? await run(["addr2line", "-f", "-p", "-e", Environment.node] + offsets).line
    }
}

/// Kills the nodes so that none of them sees another one end. Otherwise those that are killed last
/// would have time for a failover.
func killAtOnce(_ nodes: some Collection<TestNode>) async throws {
    for node in nodes { node.send(SIGSTOP) }
    for node in nodes { try await node.kill() }
}

/// Nodes that lead themselves and know nothing of each other. They are gone afterwards, whatever
/// happens; when something is thrown their logs are printed first.
func withNodes<T>(
    _ count: Int, options: [String] = [], _ body: ([TestNode]) async throws -> T
) async throws -> T {
    try await withFolder { folder in
        let base = try Ports.base(for: count)
        let nodes = (base..<base + count).map {
            TestNode(port: $0, in: folder, options: options)
        }
        defer { nodes.forEach { $0.destroy() } }
        do {
            for node in nodes { try node.launch() }
            for node in nodes { try await Cluster.wait([node.client]) }
            return try await body(nodes)
        } catch {
            for node in nodes {
                let lines = node.logText.split(separator: "\n").suffix(60)
                print(
                    "--- log of node \(node.client.port)", lines.joined(separator: "\n"),
                    separator: "\n")
                if let functions = await node.crashedFunctions() { print(functions) }
            }
            throw error
        }
    }
}
