import APIDocuments

/// The processes of a local cluster, with their parts as a node that runs sees them.
struct DevStatus: Encodable {
    struct Node: Encodable {
        var number: Int
        var address: String
        var api: String
        /// Null if the node does not run.
        @Nullable var pid: Int32?
        /// These three are left out if no node answers.
        var id: String?
        var role: String?
        var slots: [SlotRangeDocument]?
    }

    var directory: String
    var nodes: [Node]
    /// Whether the keyspace is `databases`.
    var hasDatabases: Bool

    private enum CodingKeys: String, CodingKey { case directory, nodes }

    var lines: [StyledText] {
        let title = hasDatabases ? "DATABASES" : "SLOTS"
        var table = Table(["NODE", "ADDRESS", "API", "PROCESS", "ROLE", title])
        for node in nodes {
            let slots = node.slots ?? []
            table.add([
                "\(node.number)", "\(node.address)", "\(node.api)",
                node.pid == nil ? "\("stopped", .red)" : "\("running", .green)",
                "\(node.role ?? "-")", "\(Format.share(slots, hasDatabases: hasDatabases))",
            ])
        }
        return table.lines + ["", "Data and logs are in \(directory)."]
    }
}

extension DevStatus {
    init(of cluster: DevCluster) {
        let processes = DevNode.processes()
        let running = cluster.nodes.filter { processes[$0.dataDirectory] != nil }
        let topology = running.isEmpty ? nil : Self.topology(of: cluster, from: running)
        directory = cluster.directory
        hasDatabases = cluster.shape.keyspace == .databases
        nodes = cluster.nodes.map { node in
            let member = topology?.nodes.first { $0.address == node.address }
            return Node(
                number: node.number, address: node.address, api: cluster.url(of: node),
                pid: processes[node.dataDirectory], id: member?.id, role: member?.role,
                slots: member.map { topology?.shard(withID: $0.shard_id)?.slots ?? [] })
        }
    }

    /// Prints a warning and returns nil if the request fails.
    private static func topology(of cluster: DevCluster, from nodes: [DevNode]) -> TopologyDocument?
    {
        let reads = OptionalReads()
        defer { reads.report() }
        return reads.fetch("the roles and slots") {
            try cluster.context(for: nodes).client(retryTimeout: .seconds(6))
                .get("/v1/topology", as: TopologyDocument.self)
        }
    }
}
