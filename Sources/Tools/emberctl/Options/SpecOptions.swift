import APIDocuments
import ArgumentParser

/// One option for each field of a spec. The nodes know the limits and the defaults.
struct SpecOptions: ParsableArguments {
    /// A number, or `any`.
    struct ShardCount: ExpressibleByArgument {
        var count: Int?

        init?(argument: String) {
            count = Int(argument)
            if count == nil, argument != "any" { return nil }
        }
    }

    private static let modes = ["off", "advise", "auto"]

    @Option(
        help: ArgumentHelp(
            "The number of shards, or 'any' to accept the current number.", valueName: "count"))
    var shards: ShardCount?

    @Option(help: ArgumentHelp("The number of replicas per shard.", valueName: "count"))
    var replicasPerShard: Int?

    @Option(
        help: ArgumentHelp(
            "The failure domain to spread each shard's nodes across: zone or host.",
            valueName: "domain"),
        completion: .list(["zone", "host"]))
    var failureDomain: String?

    @Option(
        help: ArgumentHelp(
            "The preferred zones for primaries, separated by commas, or 'none'.",
            valueName: "zones"))
    var preferredZones: String?

    @Option(
        help: ArgumentHelp(
            "How long a node may be down before it is replaced.", valueName: "duration"))
    var repairWait: TimeSpan?

    @Option(
        help: ArgumentHelp(
            "How long the autopilot leaves manually moved primaries and slots in place.",
            valueName: "duration"))
    var hold: TimeSpan?

    @Option(
        help: ArgumentHelp("The load metric to balance: cpu or memory.", valueName: "measure"),
        completion: .list(["cpu", "memory"]))
    var balanceBy: String?

    @Option(
        help: ArgumentHelp(
            "Moves slots when a shard's load exceeds the mean by this percentage.",
            valueName: "percent"))
    var balanceThreshold: Int?

    @Option(
        help: ArgumentHelp(
            "How long the autopilot measures the load before it moves slots to balance it.",
            valueName: "duration"))
    var balanceWindow: TimeSpan?

    @Option(
        help: ArgumentHelp(
            """
            Whether the autopilot maintains the number of shards and replicas, and their spread \
            across zones or hosts: off, advise (only propose steps) or auto.
            """,
            valueName: "mode"), completion: .list(modes))
    var shape: String?

    @Option(
        help: ArgumentHelp(
            """
            Whether the autopilot chooses which nodes are primaries: off, advise (only propose \
            steps) or auto.
            """,
            valueName: "mode"),
        completion: .list(modes))
    var primaries: String?

    @Option(
        help: ArgumentHelp(
            """
            Whether the autopilot moves slots to balance the load: off, advise (only propose \
            steps) or auto.
            """,
            valueName: "mode"),
        completion: .list(modes))
    var load: String?

    /// The fields that are named.
    var document: SpecChangeDocument {
        func milliseconds(_ span: TimeSpan?) -> Int64? {
            span.map { Int64($0.duration.milliseconds) }
        }
        var spec = SpecChangeDocument(replicas_per_shard: replicasPerShard)
        if let shards { spec.shards = .some(shards.count) }
        spec.failure_domain = failureDomain
        if let preferredZones {
            // `spec show` prints this word for no zones.
            spec.preferred_zones = preferredZones == "none" ? [] : Context.split(preferredZones)
        }
        spec.repair_wait_ms = milliseconds(repairWait)
        spec.hold_ms = milliseconds(hold)
        spec.balance = SpecBalanceDocument(
            measure: balanceBy, threshold_percent: balanceThreshold,
            window_ms: milliseconds(balanceWindow))
        spec.modes = SpecModesDocument(shape: shape, primaries: primaries, load: load)
        return spec
    }
}
