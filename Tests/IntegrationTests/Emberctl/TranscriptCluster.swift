import Foundation
import TestKit

/// The nodes that transcripts run against.
final class TranscriptCluster {
    private static let sparePortCount = 8

    private let nodes: [TestNode]
    private let basePort: Int
    private var nodeIDs: [String] = []
    private var variables: [String: String] = [:]
    /// Its files go when it does.
    private var ca: CertificateAuthority?

    /// Blank nodes in the zones a, b and c, in turn.
    init(count: Int, isSecured: Bool = false, in folder: String) throws {
        let base = try Ports.base(for: count + Self.sparePortCount)
        var options: [String] = []
        if isSecured {
            let ca = try CertificateAuthority()
            let pair = try ca.issue("node")
            for name in ["secret", "token"] {
                try String(repeating: name, count: 8)
                    .write(toFile: "\(folder)/\(name)", atomically: false, encoding: .utf8)
                chmod("\(folder)/\(name)", 0o600)
            }
            options += [
                "--cluster-secret-file", folder + "/secret", "--bootstrap-token-file",
                folder + "/token", "--tls-cert-file", pair.certificate, "--tls-key-file", pair.key,
            ]
            variables = ["EMBER_CA_FILE": ca.file, "EMBER_TOKEN_FILE": folder + "/token"]
            let user = try ca.issue("alice")
            variables["CERT"] = user.certificate
            variables["KEY"] = user.key
            self.ca = ca
            options += ["--tls-ca-cert-file", ca.file, "--tls-auth-clients", "optional"]
            options += ["--tls-auth-clients-user", "CN"]
        }
        basePort = base
        nodes = (0..<count).map { [options] index in
            let zone = ["--zone", ["a", "b", "c"][index % 3]]
            return TestNode(port: base + index, in: folder, options: zone + options)
        }
    }

    func start() async throws {
        for node in nodes { try node.launch() }
        for (index, node) in nodes.enumerated() {
            try await emberctl("wait", at: node)
            let list = try await emberctl("node", "list", "--output", "json", at: node)
            guard let id = try JSON(Data(list.utf8))[0]["id"].string else {
                throw TestFailure("the node has no id: \(list)")
            }
            nodeIDs.append(id)
            variables["N\(index + 1)"] = node.client.address
            variables["PORT\(index + 1)"] = "\(node.client.port)"
            variables["API\(index + 1)"] = "127.0.0.1:\(node.client.httpPort)"
            variables["PID\(index + 1)"] = node.pid.map { "\($0)" }
        }
        variables["EMBER_ENDPOINTS"] = variables["API1"]
        variables["SPARE"] = "\(basePort + nodes.count)"
    }

    /// Makes shards of two.
    func form() async throws {
        let clients = nodes.map(\.client)
        let manifest = Cluster.manifest(clients, replicas: 1)
        let reply = try await clients[0].send("POST", "/v1/cluster/bootstrap?wait=60s", manifest)
        guard reply.status == 200 else { throw TestFailure(reply.text) }
        try await emberctl("wait", "--healthy", at: nodes[0])
    }

    func destroy() {
        for node in nodes { node.destroy() }
    }

    /// - Returns: The normalised output, and the first line of each request that emberctl has sent.
    func play(_ transcript: Transcript) async throws -> (output: String, requests: [String]) {
        let scratch = try TemporaryDirectory()
        defer { withExtendedLifetime(scratch) {} }
        try scratch.write([], to: "requests")
        let source = Repository.root + "/Tests/IntegrationTests/Fixtures/intercept.c"
        let built = try await run(["clang", "-shared", "-fPIC", "-o", scratch("lib.so"), source])
        guard built.succeeded else { throw TestFailure("clang: \(built)") }

        let programs = URL(fileURLWithPath: try Environment.node).deletingLastPathComponent().path
        let tools = Repository.root + "/Tests/Tools/bin"
        let home = scratch("home")
        try FileManager.default.createDirectory(atPath: home, withIntermediateDirectories: false)
        var environment = variables
        environment["PATH"] = "\(tools):\(programs):\(Environment.forChildren["PATH"] ?? "/bin")"
        environment["HOME"] = home
        environment["REPOSITORY"] = Repository.root
        environment["PROGRAMS"] = programs
        environment["INTERCEPT_LIBRARY"] = scratch("lib.so")
        environment["REQUEST_LOG"] = scratch("requests")
        for name in ["XDG_CONFIG_HOME", "XDG_STATE_HOME", "NO_COLOR"] { environment[name] = "" }
        let output = try await run(
            ["bash", "-c", transcript.script], in: home, environment: environment)

        let normalizer = Normalizer(
            basePort: basePort, portCount: nodes.count + Self.sparePortCount, nodeIDs: nodeIDs,
            folder: URL(fileURLWithPath: home).standardized.path)
        let requests = String(decoding: try scratch.bytes(of: "requests"), as: UTF8.self)
        return (normalizer.normalize(output.text), requests.components(separatedBy: "\r\n"))
    }

    /// Runs a command with the credentials of the cluster, and returns its output.
    @discardableResult
    private func emberctl(_ arguments: String..., at node: TestNode) async throws -> String {
        let endpoint = ["--endpoints", "127.0.0.1:\(node.client.httpPort)"]
        let command = [Tool.built("emberctl")] + arguments + endpoint
        let output = try await run(command, environment: variables)
        guard output.succeeded else { throw TestFailure("\(command): \(output)") }
        return output.text
    }
}
