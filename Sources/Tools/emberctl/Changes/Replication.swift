import APIDocuments

/// Makes nodes replicas of one primary. That is no operation, so its end is read from the shard.
struct Replication {
    let client: APIClient
    let primary: NodeDocument
    private let follow: FollowOptions
    private let output: OutputFormat

    /// - Parameter name: A shard, or any of its nodes.
    init(
        of name: String, _ client: APIClient, _ follow: FollowOptions, _ output: OutputFormat
    ) throws {
        self.client = client
        self.follow = follow
        self.output = output
        primary = try client.node(named: client.shard(named: name).shard.primary_id)
    }

    func request(for node: NodeDocument) throws -> APIRequest {
        let body = ReplicationRequestDocument(primary_id: primary.id)
        return try APIRequest("PUT", "/v1/nodes/\(node.id)/replication", json: body)
    }

    /// Plans, asks, and waits for the copy.
    func attach(_ node: NodeDocument, _ options: ChangeOptions) throws {
        // Somebody who repeats the command after Ctrl-C wants to see the rest of the copy.
        if node.shard_id == primary.shard_id, node.role == "replica", !options.dryRun {
            return try finish(node)
        }
        var change = Change(try request(for: node))
        change.describe = { _, topology in
            let step: StyledText = "make \(node.address) a replica of \(primary.address)"
            guard node.role == "replica" else { return [step] }
            return [
                step,
                "the node leaves \(topology.name(ofShard: node.shard_id)) and discards its keys",
            ]
        }
        guard let response = try change.apply(with: client, options, output: output) else { return }
        try finish(response.decode())
    }

    /// Waits until the new replica is in sync, and prints it.
    func finish(_ node: NodeDocument) throws {
        if !follow.noWait {
            do {
                try Interrupt.catching {
                    try Self.waitUntilInSync(
                        node, in: primary.shard_id, client, timeout: follow.timeout?.duration)
                }
            } catch let error as CommandError where error.status == .interrupted {
                Terminal.note(
                    "The sync continues in the background. Check it with 'emberctl status'.")
                throw error
            }
        }
        let state = follow.noWait ? "is syncing" : "is in sync"
        try output.print(node) {
            ["\(node.address) is a replica of \(primary.address), and \(state)."]
        }
    }

    /// Shows the progress of the copy meanwhile.
    static func waitUntilInSync(
        _ node: NodeDocument, in shardID: String, _ client: APIClient, timeout: Duration?
    ) throws {
        let start = ContinuousClock.now
        let bar = ProgressBar()
        defer { bar.clear() }
        let path = "/v1/shards/\(shardID)"
        while true {
            let shard: ShardDocument = try client.get(path, query: ["consistency": "linearizable"])
            if shard.in_sync_replica_ids.contains(node.id) || shard.primary_id == node.id { return }
            guard shard.replica_ids.contains(node.id) else {
                throw CommandError("\(node.address) left the shard before it was in sync")
            }
            if let timeout, ContinuousClock.now - start >= timeout {
                throw CommandError(
                    "\(node.address) is not in sync after \(Format.duration(timeout))",
                    hint: "the sync continues; check it with 'emberctl status'", status: .timedOut)
            }
            // The statistics are beta, and only the progress bar needs them.
            let nodes = try? client.list(
                "/v1/nodes/stats", \NodeStatisticsListDocument.nodes, query: ["shard_id": shard.id])
            func bytes(of id: String) -> Int? {
                nodes?.first { $0.node_id == id }?.usage?.memory_bytes
            }
            if let copied = bytes(of: node.id) {
                bar.show("copying", bytes: copied, of: bytes(of: shard.primary_id))
            } else {
                bar.show("waiting", fraction: nil, details: ["\(node.address) is not responding"])
            }
            try Interrupt.sleep(.milliseconds(100))
        }
    }
}
