// A primary that restarts without its data looks like one that never had any, and no other node
// may be left that knows better. So the log remembers which shards have had keys.

/// A primary's report of whether it has keys, and since when its data exists. It lets the cluster
/// detect that a shard has restarted empty.
public struct KeyOriginReport: Hashable, Sendable {
    /// The shard of the primary.
    public let shard: ShardID
    /// The revision at which the reporting node became the primary. If the shard has another
    /// primary by now, the report is ignored.
    public let primarySince: Revision
    /// The revision at which a primary started this data set from an empty store; 0 if the data is
    /// older than the shard. Failovers and restarts that keep the data do not change it.
    public let origin: Revision
    /// Whether the store has keys now.
    public let hasKeys: Bool
    /// The time of the report, in milliseconds since 1970 on the primary's wall clock.
    public let time: Int64

    /// Creates the report for ``AutomationChange/reportKeys(_:)``.
    public init(
        of shard: ShardID, primarySince: Revision, origin: Revision, hasKeys: Bool, at time: Int64
    ) {
        self.shard = shard
        self.primarySince = primarySince
        self.origin = origin
        self.hasKeys = hasKeys
        self.time = time
    }
}

/// Records that a shard has had keys.
package struct KeyOrigin: Identifiable, Hashable, Sendable {
    package let id: ShardID
    /// The revision at which a primary started the shard's data set from an empty store.
    package let origin: Revision

    package init(of shard: ShardID, _ origin: Revision) {
        id = shard
        self.origin = origin
    }
}

/// Records that a shard which had keys got a primary without them.
package struct EmptyRestart: Identifiable, Hashable, Sendable {
    /// The revision at which the empty primary took over. It is also the id of the failover, if
    /// there was one.
    package let id: Revision
    package let shard: ShardID
    /// The slots that the shard had.
    package let slots: SlotSet
    /// When the primary reported it, in wall-clock milliseconds since 1970.
    package let time: Int64

    /// The number of records that the log keeps. All shards may restart at once.
    package static let countLimit = 256

    package init(id: Revision, shard: ShardID, slots: SlotSet, at time: Int64) {
        self.id = id
        self.shard = shard
        self.slots = slots
        self.time = time
    }
}

/// The shards that have had keys, and those that have lost them all.
package struct KeyOrigins: Hashable, Sendable {
    package var shards = OrderedTable<KeyOrigin>()
    package var emptyRestarts = OrderedTable<EmptyRestart>()

    package init() {}
}

extension ClusterState {
    /// The primaries that began without the keys of their shard, oldest first.
    package var emptyRestarts: OrderedTable<EmptyRestart> { automation.keyOrigins.emptyRestarts }

    /// Returns the records of which shards have had keys, as they would be after the report. A
    /// primary sends a report only if it changes them.
    package func keyOrigins(after report: KeyOriginReport) -> KeyOrigins {
        var origins = automation.keyOrigins
        guard shards[report.shard]?.primarySince == report.primarySince else { return origins }
        let known = origins.shards[report.shard]?.origin
        guard known != report.origin else { return origins }
        // A failover to a replica with the older data has brought the keys back.
        origins.emptyRestarts.removeAll { $0.shard == report.shard && $0.id > report.origin }
        let owned = slots.slots(of: report.shard)
        if let known, known < report.origin, !owned.isEmpty {
            origins.emptyRestarts.insert(
                EmptyRestart(id: report.origin, shard: report.shard, slots: owned, at: report.time),
                keepingLast: EmptyRestart.countLimit)
        }
        origins.shards[report.shard] =
            report.hasKeys ? KeyOrigin(of: report.shard, report.origin) : nil
        return origins
    }

    mutating func note(_ report: KeyOriginReport, _ index: Revision) -> ApplyOutcome {
        var origins = keyOrigins(after: report)
        guard origins != automation.keyOrigins else { return .unchanged }
        // Advance the revision only for a loss of keys, which every node must learn of. If a
        // shard's first key advanced it too, a client's write could make an operator's `If-Match`
        // fail.
        if origins.emptyRestarts != emptyRestarts { revision = index }
        origins.shards.removeAll { shards[$0.id] == nil }
        automation.keyOrigins = origins
        return .changed
    }
}
