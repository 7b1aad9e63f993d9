import APIDocuments
import Glibc

/// Brings a local cluster up. Each step first checks whether it has been done, so a second run
/// repairs what is missing and touches nothing else.
struct DevLauncher {
    /// For each step. Forming 64 nodes on a busy machine takes a fraction of it.
    private static let stepTimeout = Duration.seconds(120)

    private let cluster: DevCluster
    /// The durability that the user has asked for; nil for the nodes' default.
    private let durability: DurabilityArgument?
    /// The nodes that this run has started.
    private var children: [DevNode: pid_t] = [:]
    private var clients: [DevNode: APIClient] = [:]

    /// Returns when the cluster has settled, and all nodes find it healthy.
    static func bringUp(_ cluster: DevCluster, durability: DurabilityArgument?) throws {
        var launcher = DevLauncher(cluster: cluster, durability: durability)
        try launcher.startMissingNodes()
        for node in cluster.nodes { launcher.clients[node] = try cluster.client(of: node) }
        try launcher.form()
    }

    private mutating func startMissingNodes() throws {
        let running = DevNode.processes()
        let missing = cluster.nodes.filter { running[$0.dataDirectory] == nil }
        guard !missing.isEmpty else { return }
        let program = try DevNode.program()
        // A node that was just killed keeps its ports for a moment.
        let deadline = ContinuousClock.now + .seconds(1)
        while let busy = missing.lazy.compactMap(\.busyPort).first {
            guard ContinuousClock.now < deadline else {
                throw CommandError(
                    busy,
                    hint: """
                        find the process with 'ss -lntup' and stop it, or choose another --base-port
                        """)
            }
            try Interrupt.sleep(.milliseconds(20))
        }
        let options =
            cluster.nodeOptions + (durability.map { ["--durability", $0.rawValue] } ?? [])
        for node in missing {
            let sentinel = node.sentinelPort.map { ["--sentinel-port", "\($0)"] } ?? []
            children[node] = try node.start(program, options: options + sentinel)
            Terminal.note("Started node \(node.number) on \(node.address).")
        }
    }

    private func form() throws {
        // A node that was removed is a cluster of one. The largest cluster is ours.
        var entry = cluster.nodes[0]
        var summaries: [DevNode: ClusterDocument] = [:]
        for node in cluster.nodes {
            try wait("node \(node.number) has no leader") {
                summaries[node] = try client(node).get(
                    "/v1/cluster", query: ["consistency": "linearizable"])
                return nil
            }
            if summaries[node]?.node_count ?? 0 > summaries[entry]?.node_count ?? 0 { entry = node }
        }
        if let wanted = durability?.rawValue, let found = summaries[entry]?.durability,
            found != wanted
        {
            throw CommandError(
                "\(cluster.directory) contains a cluster with \(found) durability",
                hint: "omit --durability, and run 'emberctl config set durability=\(wanted)'")
        }
        if summaries[entry]?.slots_unassigned != 0 { try bootstrap(at: entry) }
        try wait("not all nodes have joined") { try completeMembership(by: client(entry)) }
        // A node may come back during a long migration or import, which need not end first.
        let check = ReadinessCheck(
            client: try client(entry), deadline: ContinuousClock.now + Self.stepTimeout,
            requiresHealth: true, allowsOperations: true)
        try wait("the cluster is not stable") { try check.blockers().first }
    }

    /// The same manifest gets the same operation, so the request is simply repeated.
    private func bootstrap(at node: DevNode) throws {
        Terminal.note("Forming the cluster.")
        let manifest = BootstrapRequestDocument(
            addresses: cluster.nodes.map(\.address),
            replicas_per_shard: cluster.shape.replicas, keyspace: cluster.shape.keyspace.member)
        let request = try APIRequest(
            "POST", "/v1/cluster/bootstrap", query: ["wait": "5s"], json: manifest)
        try wait("the cluster is not formed") {
            let operation: OperationDocument = try client(node).send(request).decode()
            return operation.state == "succeeded" ? nil : Format.words(operation.phase)
        }
    }

    /// Takes the next step for a node that is no member, or has no part while a shard lacks a
    /// replica. The autopilot places new replicas; where it does not, they go to the shards in
    /// turn.
    ///
    /// - Returns: The step; nil if none is left.
    private func completeMembership(by client: APIClient) throws -> String? {
        let topology: TopologyDocument = try client.get("/v1/topology")
        let spec = try client.spec()?.document
        func shard(of node: DevNode) -> ShardDocument? {
            topology.nodes.first { $0.address == node.address }
                .flatMap { topology.shard(withID: $0.shard_id) }
        }
        func lacksReplica(_ shard: ShardDocument) -> Bool {
            shard.slot_count > 0 && shard.replica_ids.count < cluster.shape.replicas
        }
        let nodes = cluster.nodes
        let shardCount = cluster.shape.shardCount
        for (index, node) in nodes.enumerated() {
            guard let member = topology.nodes.first(where: { $0.address == node.address }) else {
                if let spec, spec.replicas_per_shard < cluster.shape.replicas {
                    let change = SpecChangeDocument(replicas_per_shard: cluster.shape.replicas)
                    try client.send(APIRequest("PATCH", SpecCommand.path, json: change))
                }
                let addition = NodeAdditionRequestDocument(address: node.address)
                try client.send(
                    APIRequest("POST", "/v1/nodes", query: ["wait": "5s"], json: addition))
                return "node \(node.number) is joining"
            }
            let shards = [shard(of: nodes[index % shardCount])].compactMap { $0 } + topology.shards
            guard spec?.modes?.shape != "auto", member.role == "spare",
                let wanted = shards.first(where: lacksReplica)
            else { continue }
            let request = ReplicationRequestDocument(primary_id: wanted.primary_id)
            try client.send(
                APIRequest("PUT", "/v1/nodes/\(member.id)/replication", json: request))
            return "node \(node.number) is becoming a replica"
        }
        return nil
    }

    private func client(_ node: DevNode) throws -> APIClient {
        try clients[node] ?? cluster.client(of: node)
    }

    /// Repeats the step while it returns what is still missing, or fails in a way that can pass.
    private func wait(_ failure: String, for step: () throws -> String?) throws {
        let deadline = ContinuousClock.now + Self.stepTimeout
        while true {
            let lack: String
            do {
                guard let missing = try step() else { return Terminal.clearTransientLine() }
                lack = missing
            } catch let error as CommandError
                where error.status == .unavailable || error.problem?.retryable == true
            {
                lack = error.description
            }
            try checkChildren()
            guard ContinuousClock.now < deadline else {
                throw CommandError(
                    "\(failure) after \(Format.duration(Self.stepTimeout))", details: [lack],
                    hint: "the logs are in \(cluster.directory)", status: .timedOut)
            }
            Terminal.showTransientLine("Waiting: \(lack)")
            try Interrupt.sleep(.milliseconds(25))
        }
    }

    private func checkChildren() throws {
        for node in cluster.nodes {
            guard let pid = children[node], waitpid(pid, nil, WNOHANG) == pid else { continue }
            throw CommandError(
                "node \(node.number) exited during startup", details: node.lastLogLines,
                hint: "see the log in \(node.logFile)")
        }
    }
}
