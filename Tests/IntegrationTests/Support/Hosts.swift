import Foundation
import Glibc
import TestKit

/// Hosts of their own on this machine: network namespaces whose links to one switch can be cut.
/// A test that uses them has the trait `.needsRootForNetworks`.
enum Hosts {
    /// Often not in the PATH of those who are not root.
    fileprivate static let ip = ["/usr/sbin/ip", "/sbin/ip", "/usr/bin/ip"].first(
        where: FileManager.default.isExecutableFile(atPath:))
}

/// Nodes at 10.99.1.1, 10.99.1.2, …, port 7501, each on a host of its own. Nothing is left
/// afterwards, whatever happens; when something is thrown the ends of the logs are printed.
func withHosts<T>(
    _ count: Int, options: [String] = [], _ body: ([HostedNode]) async throws -> T
) async throws -> T {
    try await withFolder { folder in
        let network = "ember-\(getpid())"
        let nodes = (1...count).map {
            HostedNode(number: $0, network: network, folder: folder, options: options)
        }
        func outcome() async throws -> T {
            try await shell(
                """
                ip netns add \(network); ip -n \(network) link add switch type bridge
                ip -n \(network) link set switch up
                """)
            for node in nodes { try await node.connect() }
            for node in nodes { try await node.start() }
            return try await body(nodes)
        }
        let result: Result<T, any Error>
        do { result = .success(try await outcome()) } catch { result = .failure(error) }
        for node in nodes {
            if case .failure = result { node.printLog() }
            node.destroy()
        }
        let names = nodes.map(\.host) + [network]
        _ = try? await shell(names.map { "ip netns del \($0)" }.joined(separator: "; "))
        return try result.get()
    }
}

/// Runs lines as root would type them.
@discardableResult
private func shell(_ lines: String) async throws -> Output {
    let output = try await run(
        ["bash", "-c", "PATH=$PATH:/usr/sbin:/sbin\n" + lines])
    guard output.succeeded else { throw TestFailure("\(lines): \(output)") }
    return output
}

/// An `ember-node` on a host of its own.
final class HostedNode {
    let number: Int
    /// The name of its namespace.
    let host: String
    var ip: String { "10.99.1.\(number)" }
    var address: String { "\(ip):7501" }
    private let network: String
    private let data: String
    private let options: [String]
    private var process: ChildProcess?

    fileprivate init(number: Int, network: String, folder: String, options: [String]) {
        self.number = number
        self.network = network
        self.options = options
        host = "\(network)-\(number)"
        data = "\(folder)/\(number)"
    }

    fileprivate func connect() async throws {
        try await shell(
            """
            ip netns add \(host) && ip -n \(host) link set lo up
            ip -n \(network) link add port\(number) type veth peer name eth0 netns \(host)
            ip -n \(network) link set port\(number) master switch up
            ip -n \(host) addr add \(ip)/24 dev eth0 && ip -n \(host) link set eth0 up
            """)
    }

    // MARK: The network

    /// Nothing gets out or in; the host itself sees its link up, as behind a switch that failed.
    func cutOff() async throws { try await shell("ip -n \(network) link set port\(number) down") }

    func heal() async throws { try await shell("ip -n \(network) link set port\(number) up") }

    /// The host's own link goes: whatever it sends fails at once.
    func setLink(isUp: Bool) async throws {
        try await shell("ip -n \(host) link set eth0 \(isUp ? "up" : "down")")
    }

    /// Whether datagrams of this host may leave; streams always may.
    func setDatagrams(areAllowed: Bool) async throws {
        let rule = areAllowed ? "del pref 10" : "add pref 10 ipproto udp to 10.99.1.0/24 prohibit"
        try await shell("ip -n \(host) rule \(rule)")
    }

    // MARK: The process

    /// Starts the node and waits until it answers.
    func start() async throws {
        let log = open(data + ".log", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0o644)
        let output = FileHandle(fileDescriptor: log, closeOnDealloc: true)
        let command = try [
            Environment.node, "--data-dir", data, "--port", "7501", "--bind", ip,
            "--insecure-bind", "yes",
        ]
        process = try ChildProcess(
            inside + command + options, in: "/", output: output, errors: output)
        try await eventually("node \(number) answers") {
            try await run(["curl", "-sf", "http://\(ip):8501/livez"]).succeeded
        }
    }

    /// Sends SIGKILL and waits until the process has ended.
    func kill() async throws {
        process?.send(SIGKILL)
        _ = try await process?.waitForEnd(within: testTimeout)
    }

    fileprivate func destroy() { process?.destroy() }

    var logText: String { (try? String(contentsOfFile: data + ".log", encoding: .utf8)) ?? "" }

    fileprivate func printLog() {
        let lines = logText.split(separator: "\n").suffix(60)
        print("--- log of node \(number)", lines.joined(separator: "\n"), separator: "\n")
    }

    // MARK: Its ports

    private var inside: [String] { [Hosts.ip ?? "ip", "netns", "exec", host] }

    /// Runs a program on this host.
    func run(_ command: [String], within limit: Duration = programTimeout) async throws -> Output {
        try await IntegrationTests.run(inside + command, within: limit)
    }

    /// Runs `emberctl wait --healthy` on this host.
    func waitForCluster() async throws {
        try await Cluster.wait(at: "http://\(ip):8501", ["--healthy"], under: inside)
    }

    /// What `redis-cli` prints.
    func redis(_ arguments: String...) async throws -> String {
        try await run(["redis-cli", "-h", ip, "-p", "7501"] + arguments).line
    }

    /// The document of a GET, whatever its status.
    func get(_ target: String) async throws -> JSON { try await send("GET", target) }

    func send(_ method: String, _ target: String, _ body: String? = nil) async throws -> JSON {
        var command = ["curl", "-sS", "-m", "40", "-X", method, "http://\(ip):8501\(target)"]
        if let body { command += ["-H", "Content-Type: application/json", "-d", body] }
        let output = try await run(command)
        guard output.succeeded else { throw TestFailure("\(output)") }
        return try JSON(Data(output.text.utf8))
    }
}
