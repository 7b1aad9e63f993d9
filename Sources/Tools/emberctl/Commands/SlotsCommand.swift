import APIDocuments
import ArgumentParser
import EmberCluster

struct SlotsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "slots", abstract: "Shows slots, and moves them between shards.",
        subcommands: [List.self, Top.self, Move.self, Assign.self, Unassign.self, Open.self])

    struct Move: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "move",
            abstract: "Moves slots and their keys to another shard, without downtime.",
            discussion: "  emberctl slots move 0-999,5000 --to 10.0.0.2:6379 --rate 20mb")

        @Argument(help: "Slots and slot ranges, separated by commas.", transform: SlotSet.parse)
        var ranges: SlotSet

        @Option(help: ArgumentHelp("The target shard, or one of its nodes.", valueName: "node"))
        var to: String

        @OptionGroup var move: MoveOptions
        @OptionGroup var change: ChangeOptions
        @OptionGroup var follow: FollowOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let body = MigrationRequestDocument(
                slots: ranges.ranges.map { SlotRangeInput($0) },
                target_shard_id: try client.shard(named: to).shard.id, options: move.document)
            var migration = Change(try APIRequest("POST", "/v1/migrations", json: body))
            migration.describe = MovePlan(client: client).lines
            migration.whenEmpty = "Nothing to do: the target shard already owns these slots."
            try migration.start(with: client, change, follow, output: options.output)
        }
    }
}

struct RebalanceCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rebalance", abstract: "(beta) Spreads the slots evenly over the shards.",
        discussion:
            "The command shows the planned slot moves first, and then makes exactly those moves.")

    @Option(
        help: ArgumentHelp(
            "The metric to balance: slots, keys, memory or traffic.", valueName: "measure"),
        completion: .list(RebalanceStrategy.allCases.map(\.rawValue)))
    var by = RebalanceStrategy.slots.rawValue

    @Option(
        help: ArgumentHelp(
            "A shard's relative weight, 1 by default; 0 empties the shard. May be repeated.",
            valueName: "node=weight"))
    var weight: [String] = []

    @Option(
        help: ArgumentHelp(
            "Moves no slots if every shard is within this percentage of its target share.",
            valueName: "percent"))
    var threshold: Int?

    @OptionGroup var move: MoveOptions
    @OptionGroup var change: ChangeOptions
    @OptionGroup var follow: FollowOptions
    @OptionGroup var options: GlobalOptions

    func validate() throws {
        guard RebalanceStrategy(rawValue: by) != nil else {
            throw ValidationError("--by must be slots, keys, memory or traffic.")
        }
    }

    func run() throws {
        let client = try options.client()
        let weights = try weight.map { text in
            let parts = text.split(separator: "=")
            guard parts.count == 2, let number = Int(parts[1]) else {
                throw CommandError(
                    "invalid --weight '\(text)': expected NODE=NUMBER", status: .usage)
            }
            let shard = try client.shard(named: String(parts[0])).shard
            return ShardWeightDocument(shard_id: shard.id, weight: number)
        }
        let body = RebalanceRequestDocument(
            strategy: by, weights: weights.isEmpty ? nil : weights, threshold_percent: threshold,
            options: move.document)
        var rebalance = Change(try APIRequest("POST", "/v1/rebalances", json: body))
        rebalance.describe = MovePlan(client: client).lines
        rebalance.whenEmpty = "Nothing to do: the shards are balanced."
        rebalance.whenEmptyWithWarnings = "Nothing to do: no slot move would improve the balance."
        rebalance.bind = { request, plan in
            try request.setBody(
                RebalanceRequestDocument(
                    steps: plan.steps, based_on_revision: plan.based_on_revision,
                    options: move.document))
        }
        try rebalance.start(with: client, change, follow, output: options.output)
    }
}

/// How slots are moved.
struct MoveOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            """
            The maximum bytes per second that each shard sends, such as 20mb; 0 means unlimited. \
            As in Redis, 1k is 1,000 bytes and 1kb is 1,024.
            """,
            valueName: "bytes"), transform: ByteRate.parse)
    var rate: ByteRate?

    @Option(
        help: ArgumentHelp(
            "(beta) The priority, from 0 to 9. Higher priorities run first.", valueName: "number"))
    var priority: Int?

    @Flag(help: "(beta) Copies the keys, and then waits for 'emberctl operation cutover'.")
    var manualCutover = false

    var document: MigrationOptionsDocument {
        MigrationOptionsDocument(
            bytes_per_second: rate.map { UInt64($0.bytes) }, priority: priority,
            cutover: manualCutover ? "manual" : nil)
    }
}

extension SlotSet {
    /// Reads an argument such as `0-999,5000`.
    static func parse(_ text: String) throws -> SlotSet {
        let parts = text.split(separator: ",", omittingEmptySubsequences: false)
        let ranges = parts.compactMap { SlotRange($0) }
        guard ranges.count == parts.count else {
            throw ValidationError("expected slots from 0 to 16383, as in 0-999,5000")
        }
        return SlotSet(ranges)
    }
}
