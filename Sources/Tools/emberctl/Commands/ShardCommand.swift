import APIDocuments
import ArgumentParser

struct ShardCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "shard", abstract: "(beta) Shows, verifies and removes shards.",
        discussion: "Specify a shard by its ID, an ID prefix, or one of its nodes.",
        subcommands: [Show.self, Candidates.self, Verify.self, Remove.self])

    struct Show: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "show",
            abstract:
                "(beta) Shows the guarantee and replication lag of a shard, as seen by its primary."
        )

        @Argument(help: "The shard, or one of its nodes.") var shard: String
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let shard = try client.shard(named: self.shard).shard
            let state: ShardReplicationDocument = try client.get(
                "/v1/shards/\(shard.id)/replication")
            try options.output.print(state) {
                let topology = try client.topology()
                var table = Table(
                    ["REPLICA", "LINK", "IN SYNC", "PERSISTENCE", "BEHIND"],
                    rightAligned: ["BEHIND"])
                for replica in state.replicas {
                    table.add(plain: [
                        topology.name(ofNode: replica.node_id), replica.link,
                        shard.in_sync_replica_ids.contains(replica.node_id) ? "yes" : "no",
                        replica.persistence ?? "unknown",
                        replica.lag_bytes.map { Format.bytes($0) } ?? "-",
                    ])
                }
                let limit = Format.bytes(state.backlog_limit_bytes)
                let served: (name: String, value: StyledText) =
                    try client.hasDatabases()
                    ? ("Databases", shard.slot_count > 0 ? "all" : "none")
                    : ("Slots", "\(Format.slots(shard.slots, limit: 6))")
                return Table.fields([
                    ("Id", "\(shard.id)"), served,
                    ("Primary", "\(topology.name(ofNode: state.primary_id))"),
                    ("Persistence", "\(state.persistence ?? "unknown")"),
                    ("Guarantee", "\(state.guarantee ?? "unknown")"),
                    ("Floor", "\(Self.floor(of: shard, in: topology))"),
                    ("Backlog", "\(Format.bytes(state.backlog_bytes)) of \(limit)"),
                ]) + (state.replicas.isEmpty ? [] : [""] + table.lines)
            }
        }

        /// The number of copies that a write needs, and the replicas that writes lack.
        private static func floor(of shard: ShardDocument, in topology: TopologyDocument) -> String
        {
            guard let floor = shard.copy_floor else { return "-" }
            let text = floor == 1 ? "1 copy" : "\(floor) copies"
            guard let absent = shard.absent_replica_ids else { return text }
            let names = absent.map(topology.name(ofNode:)).joined(separator: ", ")
            return "\(text); writes are refused until a replica is in sync (absent: \(names))"
        }
    }

    struct Candidates: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "candidates",
            abstract: "(beta) Shows which replicas could take over a shard, or why they cannot.")

        @Argument(help: "The shard, or one of its nodes.") var shard: String
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let id = try client.shard(named: shard).shard.id
            let preview: FailoverPreviewDocument = try client.get(
                "/v1/shards/\(id)/failover_preview")
            try options.output.print(preview) {
                let topology = try client.topology()
                var table = Table(["REPLICA", "VERDICT", "PROMOTION", "ZONE"])
                for candidate in preview.candidates {
                    table.add(plain: [
                        topology.name(ofNode: candidate.node_id), Format.words(candidate.verdict),
                        candidate.promotion_rule, candidate.zone.isEmpty ? "-" : candidate.zone,
                    ])
                }
                let successor = preview.target_node_id.map(topology.name(ofNode:))
                let blocker = preview.skip_reason.map { " (\(Format.words($0)))" } ?? ""
                let verdict: StyledText = "Successor: \(successor ?? "none")\(blocker)"
                return (preview.candidates.isEmpty ? [] : table.lines + [""]) + [verdict]
            }
        }
    }

    struct Verify: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "verify",
            abstract:
                "(beta) Compares the replicas with their primary, and exits with 1 if one differs.",
            discussion:
                "Compares keys, values and expiry times while the shard keeps serving clients.")

        @Argument(help: "The shard, or one of its nodes.") var shard: String

        @Option(help: ArgumentHelp("The maximum time to wait.", valueName: "duration"))
        var timeout = TimeSpan(.seconds(600))

        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let id = try client.shard(named: shard).shard.id
            var request = APIRequest("POST", "/v1/shards/\(id)/verify")
            request.needsKey = false
            request.timeout = timeout.duration
            let result: ShardComparisonDocument = try client.send(request).decode()
            try options.output.print(result) {
                let topology = try client.topology()
                let noun = try !result.is_equal && client.hasDatabases() ? "databases" : "slots"
                let lines = result.replicas.map { replica -> StyledText in
                    let name = topology.name(ofNode: replica.node_id)
                    if let failure = replica.failure {
                        return "\(name) was not compared: \(failure)"
                    }
                    let slots = Format.slots(replica.different_slots)
                    return replica.different_slots.isEmpty
                        ? "\(name) has the same \(Format.count(result.key_count, "key"))."
                        : "\(name) \("differs", .red) in the \(noun) \(slots)."
                }
                return lines.isEmpty ? ["The shard has no replicas."] : lines
            }
            guard result.is_equal else { throw CommandError(.failure) }
        }
    }

    struct Remove: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "remove",
            abstract: "(beta) Moves the slots of a shard to the others, and removes its nodes.",
            discussion: "If the spec sets a shard count, the count is reduced by one.")

        @Argument(help: "The shard, or one of its nodes.") var shard: String

        @OptionGroup var steps: ProcedureOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let shard = try client.shard(named: self.shard).shard
            let members = try (shard.replica_ids + [shard.primary_id]).map(client.node(named:))
            var procedure = Procedure(client, steps, output: options.output)
            if shard.slot_count > 0 { try addEmptying(of: shard, members, to: &procedure) }
            procedure.addRemoval(of: members)
            try procedure.run(saying: "Shard \(Format.id(shard.id)) is removed. Stop its nodes.")
        }

        private func addEmptying(
            of shard: ShardDocument, _ members: [NodeDocument], to procedure: inout Procedure
        ) throws {
            let topology = try procedure.client.topology()
            let remaining = topology.shards.count { $0.slot_count > 0 } - 1
            guard remaining > 0 else {
                throw CommandError(
                    "cannot remove the shard: no other shard has slots")
            }
            let spec = try procedure.client.spec()
            guard let spec, let count = spec.document.shards else {
                return try addMove(of: shard, in: topology, to: &procedure)
            }
            guard count == remaining || count == remaining + 1 else {
                throw CommandError(
                    "the number of shards is \(remaining + 1), but the spec requires \(count)",
                    hint: """
                        wait until the cluster has converged; 'emberctl spec plan' shows the \
                        progress
                        """)
            }
            let lowered = SpecChangeDocument(shards: remaining)
            var update = try APIRequest("PATCH", SpecCommand.path, json: lowered)
            update.headers["If-Match"] = spec.tag
            // A refusal must come before the first change.
            let plan = try procedure.check(update)
            let changes = plan.specChanges
            guard spec.document.shapesByItself else {
                try addMove(of: shard, in: topology, to: &procedure)
                return procedure.add(changes) { [update] in try $0.send(update) }
            }
            let marks: [StyledText] = members.map { "mark \($0.address) as leaving" }
            procedure.add(marks + changes) { [update] procedure in
                try procedure.withAutopilotPaused {
                    for member in members { try procedure.markAsLeaving(member) }
                    try procedure.send(update)
                }
            }
            procedure.add(["wait until the autopilot has moved the slots"] + plan.warningLines) {
                try $0.waitForRelease(of: members)
            }
        }

        /// Shards without slots get none.
        private func addMove(
            of shard: ShardDocument, in topology: TopologyDocument, to procedure: inout Procedure
        ) throws {
            let owners = Set(topology.shards.filter { $0.slot_count > 0 }.map(\.id))
            let empty = Set(topology.nodes.map(\.shard_id)).subtracting(owners).sorted()
            let body = RebalanceRequestDocument(excluded_shard_ids: [shard.id] + empty)
            let request = try APIRequest("POST", "/v1/rebalances", json: body)
            let plan = try procedure.check(request)
            let moves = MovePlan(client: procedure.client).lines(of: plan, in: topology)
            procedure.add(moves + plan.warningLines) { try $0.complete(request) }
        }
    }
}
