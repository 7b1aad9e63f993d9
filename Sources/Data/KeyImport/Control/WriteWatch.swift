import EmberCluster

/// Knows since when this cluster may have taken no writes. Its clients may then have gone back to
/// the target of an export (see "An export stops when clients may have gone back" in
/// KeyImport/DESIGN.md).
///
/// Only positive evidence counts, dated by the start of the request that has brought it. So a
/// process that was frozen or cut off comes to the same result as one that has seen the outage.
struct WriteWatch {
    /// What has not been confirmed for ``limit``.
    enum Lapse: Equatable, CustomStringConvertible {
        case quorum
        case shard(ShardID)

        var description: String {
            switch self {
            case .quorum: "its node could not reach a quorum for six seconds"
            case .shard(let id): "shard \(id.short) took no writes or was silent for six seconds"
            }
        }
    }

    /// Longer than an ordinary failover, and shorter than it takes to switch an application.
    static let limit = Duration.seconds(6)

    private var quorumAt: Instant
    /// For each shard with slots, when it was last known to take writes.
    private var writableAt: [ShardID: Instant] = [:]

    /// - Parameter start: When the permission to overwrite the target was given, at the earliest.
    init(of state: ClusterState, since start: Instant) {
        quorumAt = start
        followSlots(in: state, at: start)
    }

    /// Watches the shards that have slots. One that has just got its first slots begins now.
    mutating func followSlots(in state: ClusterState, at now: Instant) {
        let former = exchange(&writableAt, with: [:])
        for run in state.slots.runs { writableAt[run.shard] = former[run.shard] ?? now }
    }

    mutating func noteQuorum(at time: Instant) { quorumAt = max(quorumAt, time) }

    /// The shard's primary has served a request from that time. That does not count while the log
    /// says that the shard refuses writes.
    mutating func noteService(of id: ShardID, at time: Instant, in state: ClusterState) {
        guard let known = writableAt[id], let shard = state.shards[id],
            !state.hasWriteOutage(shard)
        else { return }
        writableAt[id] = max(known, time)
    }

    /// Nil while the export may write.
    func lapse(at now: Instant) -> Lapse? {
        if quorumAt.duration(to: now) >= Self.limit { return .quorum }
        let lapsed = writableAt.lazy.filter { $0.value.duration(to: now) >= Self.limit }
        return lapsed.map(\.key).min().map(Lapse.shard)
    }
}
