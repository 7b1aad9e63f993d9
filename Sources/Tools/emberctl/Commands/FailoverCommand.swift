import APIDocuments
import ArgumentParser

struct FailoverCommand: ParsableCommand {
    enum Mode: String, ExpressibleByArgument, CaseIterable {
        case graceful
        case forced
        case unsafe
    }

    static let configuration = CommandConfiguration(
        commandName: "failover", abstract: "Makes a replica the primary of its shard.",
        discussion: """
            'graceful' asks the primary to hand over, and loses no writes. 'forced' promotes an \
            in-sync replica without contacting the primary. 'unsafe' promotes any replica, and \
            loses the writes that the replica has not received.
            """)

    @Argument(help: ArgumentHelp("The shard, or its primary.", valueName: "shard-or-node"))
    var subject: String

    @Option(
        help: ArgumentHelp(
            "The replica to promote; by default the best candidate.", valueName: "node"))
    var to: String?

    @Option(help: "The failover mode, which determines whether writes can be lost.")
    var mode = Mode.graceful

    @OptionGroup var change: ChangeOptions
    @OptionGroup var follow: FollowOptions
    @OptionGroup var options: GlobalOptions

    func run() throws {
        let client = try options.client()
        let (shard, node) = try client.shard(named: subject)
        // A script that runs twice must not swap the shard back.
        if let node, node.role == "replica", to == nil {
            throw CommandError(
                "\(node.address) is a replica",
                hint: "to promote it, run 'emberctl failover \(Format.id(shard.id)) --to "
                    + "\(node.address)'")
        }
        let successor = try self.successor(in: shard, client)
        let body = FailoverRequestDocument(
            shard_id: shard.id, mode: mode.rawValue, target_node_id: successor,
            expected_primary_id: shard.primary_id)
        var failover = Change(try APIRequest("POST", "/v1/failovers", json: body))
        failover.describe = { _, topology in
            let next = successor.map(topology.name(ofNode:)) ?? "the replica with the most data"
            return ["fail over \(topology.name(ofShard: shard.id)) to \(next), \(mode.rawValue)"]
        }
        try failover.start(with: client, change, follow, output: options.output)
    }

    /// A handover goes to the replica that the plan names. In the other modes the leader chooses,
    /// because only it learns which replica has the most data.
    private func successor(in shard: ShardDocument, _ client: APIClient) throws -> String? {
        if let to { return try client.node(named: to).id }
        guard mode == .graceful else { return nil }
        let path = "/v1/shards/\(shard.id)/failover_preview"
        // The preview is beta, and without it the leader chooses.
        return (try? client.get(path, as: FailoverPreviewDocument.self))?.target_node_id
    }
}

extension FailoverDocument: OperationText {
    func result(of operation: OperationDocument, in topology: TopologyDocument?) -> String? {
        primary_id.map { "\(topology?.name(ofNode: $0) ?? Format.id($0)) took over; \(loss)" }
    }

    private var loss: String {
        if is_restarted_empty == true { return "the shard restarted empty, and any keys were lost" }
        let amount = Format.bytes(lost_bytes)
        return switch LossAccuracy(rawValue: lost_bytes_accuracy) {
        case .exact?: lost_bytes == 0 ? "no write was lost" : "\(amount) of writes were lost"
        case _ where lost_bytes == 0: "it is unknown whether writes were lost"
        case .estimate?: "about \(amount) of writes may have been lost"
        default: "at least \(amount) of writes were lost"
        }
    }

    func fields(of operation: OperationDocument, in topology: TopologyDocument) -> [Field] {
        let steps = [
            ("detection", detection_ms), ("fencing", fencing_ms), ("choice", collecting_ms),
        ]
        .compactMap { (name: String, time: UInt64?) in
            time.map { "\(name) \(Format.duration(.milliseconds($0)))" }
        }
        var fields: [Field] = [
            ("Replaced", "\(topology.name(ofNode: former_primary_id))"),
            ("Cause", "\(Format.words(cause)), \(cause == "requested" ? mode : "automatic")"),
            ("Steps", "\(steps.joined(separator: ", "))"),
        ]
        if let skip_reason { fields.append(("Skipped", "\(Format.words(skip_reason))")) }
        return fields
    }

    func table(of operation: OperationDocument, in topology: TopologyDocument) -> Table? {
        var table = Table(["CANDIDATE", "VERDICT", "OFFSET"], rightAligned: ["OFFSET"])
        for candidate in candidates {
            table.add(plain: [
                topology.name(ofNode: candidate.node_id), Format.words(candidate.verdict),
                candidate.offset.map { Format.count($0) } ?? "-",
            ])
        }
        return table
    }
}
