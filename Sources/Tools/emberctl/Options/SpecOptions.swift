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
            "Shards with slots, or 'any' for as many as there are.", valueName: "count"))
    var shards: ShardCount?

    @Option(help: ArgumentHelp("Replicas of each shard.", valueName: "count"))
    var replicasPerShard: Int?

    @Option(
        help: ArgumentHelp(
            "What the members of a shard must not share: zone or host.", valueName: "domain"),
        completion: .list(["zone", "host"]))
    var failureDomain: String?

    @Option(
        help: ArgumentHelp(
            "Where primaries should be, separated by commas; 'none' for anywhere.",
            valueName: "zones"))
    var preferredZones: String?

    @Option(
        help: ArgumentHelp(
            "How long a node may be down before it is replaced.", valueName: "duration"))
    var repairWait: TimeSpan?

    @Option(
        help: ArgumentHelp(
            "How long primaries and slots stay where you move them.", valueName: "duration"))
    var hold: TimeSpan?

    @Option(
        help: ArgumentHelp("What counts as load: cpu or memory.", valueName: "measure"),
        completion: .list(["cpu", "memory"]))
    var balanceBy: String?

    @Option(
        help: ArgumentHelp(
            "Slots move when a shard's load is so far above the mean.", valueName: "percent"))
    var balanceThreshold: Int?

    @Option(
        help: ArgumentHelp(
            "How long the load is watched before a slot moves.", valueName: "duration"))
    var balanceWindow: TimeSpan?

    @Option(
        help: ArgumentHelp(
            "For copies, failure domains and the number of shards: off, advise or auto.",
            valueName: "mode"), completion: .list(modes))
    var shape: String?

    @Option(
        help: ArgumentHelp("For the places of primaries: off, advise or auto.", valueName: "mode"),
        completion: .list(modes))
    var primaries: String?

    @Option(
        help: ArgumentHelp("For the balance of the load: off, advise or auto.", valueName: "mode"),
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
