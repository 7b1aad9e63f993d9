/// A shard whose primary is alive and does not do its work. The leader notices that and reports it
/// to all nodes through the log.
public struct Outage: Identifiable, Hashable, Sendable {
    /// What clients of the shard experience.
    public enum Kind: UInt8, Hashable, Sendable, CaseIterable {
        /// The primary has no lease, or its threads or its disk hang. It serves no command.
        case unserved = 0
        /// The disk of the primary is full, so clients can only read.
        case diskFull = 1
        /// The keys fill the memory of the primary, so it refuses writes that need more.
        case memoryFull = 2

        /// Why writes are refused while reads still work; nil if clients cannot even read.
        package var writeRefusal: WriteRefusal? {
            switch self {
            case .unserved: nil
            case .diskFull: .diskFull
            case .memoryFull: .memoryFull
            }
        }
    }

    /// The shard. It has at most one outage.
    public let id: ShardID
    /// The revision at which the affected node became the primary. The outage does not carry over
    /// to its successor.
    public let primarySince: Revision
    /// What clients experience. A later report may replace it.
    public let kind: Kind
    /// When the leader noticed the outage, in milliseconds since 1970 on its wall clock.
    public let noticedAt: Int64

    /// Creates an entry for ``AutomationChange/report(_:)``.
    public init(of shard: ShardID, primarySince: Revision, _ kind: Kind, noticedAt: Int64) {
        id = shard
        self.primarySince = primarySince
        self.kind = kind
        self.noticedAt = noticedAt
    }
}

/// Why clients can only read the slots of a shard.
package enum WriteRefusal: Hashable, Sendable {
    /// No replica is in sync, and the cluster's settings require one: `-NOREPLICAS`.
    case noReplica
    /// The disk of the primary is full: `-MISCONF`.
    case diskFull
    /// The keys fill `maxmemory` of the primary, and none can be evicted: `-OOM`.
    case memoryFull
}

extension ClusterState {
    /// The outage of the shard's present primary.
    public func outage(of shard: Shard) -> Outage? {
        outages[shard.id].flatMap { $0.primarySince == shard.primarySince ? $0 : nil }
    }

    /// Whether writes to the shard get `-NOREPLICAS`.
    package func lacksReplicas(_ shard: Shard) -> Bool {
        shard.floor == .unmet || settings.requiresReplicas && !shard.hasOtherInSync
    }

    /// Why clients can only read from the shard; nil if nothing refuses just its writes.
    package func writeRefusal(of shard: Shard) -> WriteRefusal? {
        if lacksReplicas(shard) { return .noReplica }
        return outage(of: shard)?.kind.writeRefusal
    }
}

extension WriteRefusal {
    /// One clause, with the error that clients get.
    package var reason: String {
        switch self {
        case .noReplica: "no replica is in sync (-NOREPLICAS)"
        case .diskFull: "the disk of the primary is full (-MISCONF)"
        case .memoryFull: "the primary has reached maxmemory (-OOM)"
        }
    }
}
