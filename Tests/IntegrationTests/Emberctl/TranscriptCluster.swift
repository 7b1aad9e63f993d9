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
    private var authority: CertificateAuthority?

    /// Blank nodes in the zones a, b and c, in turn.
    init(count: Int, options: [String] = [], isSecured: Bool = false, in folder: String) throws {
        let base = try Ports.base(for: count + Self.sparePortCount)
        var options = options
        if isSecured {
            let authority = try CertificateAuthority()
            let pair = try authority.issue("node")
            for name in ["secret", "token"] {
                try String(repeating: name, count: 8)
                    .write(toFile: "\(folder)/\(name)", atomically: false, encoding: .utf8)
                chmod("\(folder)/\(name)", 0o600)
            }
            options += [
                "--cluster-secret-file", folder + "/secret", "--bootstrap-token-file",
                folder + "/token", "--tls-cert-file", pair.certificate, "--tls-key-file", pair.key,
            ]
            variables = ["EMBER_CA_FILE": authority.file, "EMBER_TOKEN_FILE": folder + "/token"]
            let user = try authority.issue("alice")
            variables["CERT"] = user.certificate
            variables["KEY"] = user.key
            self.authority = authority
            options += ["--tls-ca-cert-file", authority.file, "--tls-auth-clients", "optional"]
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
            nodeIDs.append(try await eventually("a node answers") { try await id(of: node) })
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
        let manifest = Cluster.manifest(clients).dropLast() + #","replicas_per_shard":1}"#
        let reply = try await clients[0].send(
            "POST", "/v1/cluster/bootstrap?wait=60s", String(manifest))
        guard reply.status == 200 else { throw TestFailure(reply.text) }
        try await Cluster.waitUntilHealthy(clients)
    }

    func destroy() {
        for node in nodes { node.destroy() }
    }

    /// The normalised output of each command.
    func outputs(of transcript: Transcript) async throws -> [[String]] {
        try await withFolder { folder in
            let programs = URL(fileURLWithPath: try Environment.node).deletingLastPathComponent()
            let tools = Repository.root + "/Tests/Tools/bin"
            var environment = variables
            environment["PATH"] =
                "\(programs.path):\(tools):\(Environment.forChildren["PATH"] ?? "/bin")"
            environment["HOME"] = folder
            environment["REPOSITORY"] = Repository.root
            for name in ["XDG_CONFIG_HOME", "XDG_STATE_HOME", "NO_COLOR"] { environment[name] = "" }
            let output = try await run(
                ["bash", "-c", transcript.script], in: folder, environment: environment,
                within: .seconds(240))
            let normalizer = Normalizer(
                basePort: basePort, portCount: nodes.count + Self.sparePortCount,
                nodeIDs: nodeIDs, folder: URL(fileURLWithPath: folder).standardized.path)
            return Transcript.outputs(in: normalizer.normalize(output.text))
        }
    }

    /// Nil until the node leads itself.
    private func id(of node: TestNode) async throws -> String? {
        let target = "/v1/cluster?consistency=linearizable"
        guard let authority else { return try await node.client.get(target).json["node_id"].string }
        let output = try await run([
            "curl", "--silent", "--noproxy", "*", "--cacert", authority.file, "--oauth2-bearer",
            String(repeating: "token", count: 8),
            "https://127.0.0.1:\(node.client.httpPort)\(target)",
        ])
        return try JSON(Data(output.text.utf8))["node_id"].string
    }
}
