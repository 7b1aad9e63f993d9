// A cluster of real nodes on loopback, for trying things out. Its directory has:
//
//   .local-cluster       "NODES PORT REPLICAS [databases] [secure]"; it marks the directory
//   .lock                held while a command starts or stops nodes
//   node-1               the data directory of the first node
//   node-1.log, .pid     its output, and its process for scripts
//   secret, token, node.crt, node.key     with --secure
//   archive              the location of the archive, with --archive

import Glibc

/// How many nodes a local cluster has, and how they are reached.
struct DevShape: Equatable {
    /// Enough to try anything out, and few enough for one machine.
    static let nodeLimit = 64

    var nodeCount: Int
    var replicas: Int
    /// The Redis port of the first node. The others follow.
    var basePort: Int
    var isSecure: Bool
    var keyspace = KeyspaceArgument.slots

    var shardCount: Int { keyspace == .databases ? 1 : nodeCount / (replicas + 1) }

    /// Throws a usage error if no cluster can have this shape.
    func check() throws {
        func require(_ value: Int, _ option: String, in range: ClosedRange<Int>) throws {
            guard !range.contains(value) else { return }
            throw CommandError(
                "\(option) must be from \(range.lowerBound) to \(range.upperBound), not \(value)",
                status: .usage)
        }
        try require(replicas, "--replicas", in: 0...Self.nodeLimit - 1)
        try require(nodeCount, "--nodes", in: 1...Self.nodeLimit)
        try require(basePort, "--base-port", in: 1...65_536 - DevNode.busOffset - nodeCount)
        guard keyspace == .slots else {
            return try require(replicas, "--replicas", in: 0...nodeCount - 1)
        }
        guard nodeCount.isMultiple(of: replicas + 1) else {
            throw CommandError(
                "\(nodeCount) nodes cannot be divided into shards of \(replicas + 1) nodes each",
                hint: "make --nodes a multiple of \(replicas + 1)", status: .usage)
        }
    }

    fileprivate var marker: String {
        "\(nodeCount) \(basePort) \(replicas)" + (keyspace == .slots ? "" : " databases")
            + (isSecure ? " secure\n" : "\n")
    }
}

extension DevShape {
    fileprivate init?(marker: String) {
        let words = marker.split(whereSeparator: \.isWhitespace)
        let numbers = words.compactMap { Int($0) }
        guard numbers.count == 3 else { return nil }
        self.init(
            nodeCount: numbers[0], replicas: numbers[2], basePort: numbers[1],
            isSecure: words.last == "secure",
            keyspace: words.contains("databases") ? .databases : .slots)
        guard (try? check()) != nil else { return nil }
    }
}

/// The directory of a local cluster.
struct DevCluster {
    private static let markerName = ".local-cluster"

    /// From the root, without symbolic links.
    let directory: String
    var shape: DevShape

    /// Nil if the directory has no local cluster.
    static func open(_ path: String) throws -> DevCluster? {
        guard let directory = Directory.resolved(path), exists(in: directory) else { return nil }
        let marker = "\(directory)/\(markerName)"
        guard let shape = DevShape(marker: try LocalFile.read(marker)) else {
            throw CommandError("\(marker) is damaged", hint: "remove \(directory) by hand")
        }
        return DevCluster(directory: directory, shape: shape)
    }

    static func exists(in directory: String) -> Bool {
        access("\(directory)/\(markerName)", F_OK) == 0
    }

    /// Makes the directory. It takes none with other files, because `down --clean` removes it.
    static func create(_ path: String, as shape: DevShape) throws -> DevCluster {
        try Directory.make(path, mode: 0o700)
        guard Directory.names(in: path).isEmpty else {
            throw CommandError(
                "\(path) is not empty, and contains no local cluster", hint: "choose another --dir",
                status: .usage)
        }
        let cluster = DevCluster(directory: Directory.resolved(path) ?? path, shape: shape)
        try cluster.save()
        return cluster
    }

    func save() throws { try LocalFile.replace(file(Self.markerName), with: shape.marker) }

    /// Keeps other commands away until this process ends.
    func lock() throws {
        let descriptor = Glibc.open(file(".lock"), O_WRONLY | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw LocalFile.error("write", file(".lock")) }
        guard lockf(descriptor, F_TLOCK, 0) == 0 else {
            throw CommandError(
                "another 'emberctl dev' is running in \(directory)",
                hint: "wait for that command to finish")
        }
    }

    /// Removes the cluster's files. The directory stays if the user has put others into it.
    ///
    /// - Returns: Whether the directory is gone.
    func remove() throws -> Bool {
        for node in nodes {
            for path in [node.dataDirectory, node.logFile, node.pidFile] {
                try Directory.remove(path)
            }
        }
        // The marker goes last, so that a second run finishes an interrupted one.
        let names = [
            "archive", "secret", "token", "node.crt", "node.key", ".lock", Self.markerName,
        ]
        for name in names { try Directory.remove(file(name)) }
        return rmdir(directory) == 0
    }

    /// Whether a node has ever run here.
    var hasData: Bool { Directory.names(in: directory).contains { $0.hasPrefix("node-") } }

    func file(_ name: String) -> String { "\(directory)/\(name)" }

    // MARK: Nodes

    var nodes: [DevNode] {
        (1...shape.nodeCount).map {
            let port = shape.basePort + $0 - 1
            return DevNode(
                number: $0, port: port, dataDirectory: file("node-\($0)"),
                sentinelPort: shape.keyspace == .slots ? nil : port + DevNode.sentinelOffset)
        }
    }

    /// The node with this number, Redis port or address.
    func node(named name: String) throws -> DevNode {
        let found =
            nodes.first { "\($0.number)" == name }
            ?? nodes.first { "\($0.port)" == name || $0.address == name }
        guard let found else {
            throw CommandError(
                "the local cluster has no node '\(name)'",
                hint: "specify a number from 1 to \(shape.nodeCount), or a Redis port",
                status: .usage)
        }
        return found
    }

    /// The nodes get it as their location if it exists.
    var archive: String { file("archive") }

    /// The options of every node, beside its directory and its port.
    var nodeOptions: [String] {
        let location = access(archive, F_OK) == 0 ? ["--archive-url", archive] : []
        guard shape.isSecure else { return location }
        return location + [
            "--cluster-secret-file", file("secret"), "--bootstrap-token-file", file("token"),
            "--tls-cert-file", file("node.crt"), "--tls-key-file", file("node.key"),
        ]
    }

    /// Makes the files of `nodeOptions` that are missing.
    func makeCredentials() throws {
        guard shape.isSecure else { return }
        for name in ["secret", "token"] where access(file(name), F_OK) != 0 {
            let parts = (0..<4).map { _ in String(UInt64.random(in: 0 ... .max), radix: 16) }
            let digits = parts.map { Format.padded($0, to: 16, with: "0") }.joined()
            try LocalFile.replace(file(name), with: digits + "\n")
        }
        guard access(file("node.crt"), F_OK) != 0 else { return }
        let pair = try LoopbackCertificate()
        try LocalFile.replace(file("node.key"), with: pair.key)
        try LocalFile.replace(file("node.crt"), with: pair.certificate)
    }

    // MARK: Clients

    /// How a client reaches these nodes.
    func context(for nodes: [DevNode]) -> Context {
        Context(
            endpoints: nodes.map { url(of: $0) }, token_file: shape.isSecure ? file("token") : nil,
            ca_file: shape.isSecure ? file("node.crt") : nil)
    }

    func url(of node: DevNode) -> String {
        "\(shape.isSecure ? "https" : "http")://127.0.0.1:\(node.port + DevNode.httpOffset)"
    }

    /// It talks to this node only, and repeats no request.
    func client(of node: DevNode) throws -> APIClient {
        try context(for: [node]).client(retryTimeout: .zero)
    }
}
