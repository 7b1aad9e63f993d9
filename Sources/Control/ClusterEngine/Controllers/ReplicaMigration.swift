import EmberCluster

/// Gives a replica to shards that have lost all of theirs, from shards that can spare one. Redis
/// calls this replica migration. With a spec it does not run: the planner repairs shards.
///
/// A shard first waits for its own replicas, which may only be restarting. One replica moves at a
/// time, because each costs its new primary a copy of all keys.
struct ReplicaMigration: Sendable {
    /// A shard as the leader sees it.
    struct View: Sendable {
        let shard: Shard
        let hasSlots: Bool
        /// Whether the primary serves, and nobody is about to replace it.
        let isSteady: Bool
        /// Whether a replica is there, with whatever data.
        let hasReplica: Bool
        /// The replicas that could take over now.
        let ready: [NodeID]
    }

    /// The replica goes to the shard, if that still has this epoch.
    struct Move: Equatable, Sendable {
        let node: NodeID
        let target: ShardID
        let epoch: ShardEpoch
    }

    /// How often the leader checks the shards.
    private static let interval = Duration.seconds(1)

    private let delay: Duration
    private var nextCheck = Instant.zero
    private var nextMove = Instant.zero
    /// Since when these shards have had no replica, while another shard could spare one.
    private var orphans: [ShardID: Instant] = [:]

    init(settings: EngineSettings) { delay = settings.orphanDelay }

    mutating func isCheckDue(at now: Instant) -> Bool {
        guard nextCheck <= now else { return false }
        nextCheck = now.advanced(by: min(Self.interval, delay / 4))
        return true
    }

    /// The next move, if it is time for one.
    ///
    /// - Parameters:
    ///   - barrier: A shard keeps so many replicas that could take over.
    ///   - nodes: With their promotion rules and zones.
    mutating func nextMove(
        among views: [View], keeping barrier: Int, of nodes: OrderedTable<ClusterNode>,
        at now: Instant
    ) -> Move? {
        var table = SiteTable()
        let spares = views.filter { $0.isSteady && $0.ready.count > barrier }
            .flatMap { Self.spares(of: $0, in: nodes, &table) }
        let lonely = spares.isEmpty ? [] : views.filter(\.isOrphan)
        orphans = Dictionary(
            uniqueKeysWithValues: lonely.map { ($0.shard.id, orphans[$0.shard.id] ?? now) })
        guard nextMove <= now,
            let target = lonely.first(where: { view in
                orphans[view.shard.id].map { $0.advanced(by: delay) <= now } ?? false
            })?.shard
        else { return nil }
        let primary = nodes[target.primary].map { [table.site(of: $0)] } ?? []
        guard let spare = spares.min(by: { $0.rank(beside: primary) < $1.rank(beside: primary) })
        else { return nil }
        precondition(nodes[spare.node]?.shard != target.id, "\(target.id) has a replica already")
        nextMove = now.advanced(by: delay)
        return Move(node: spare.node, target: target.id, epoch: target.epoch)
    }

    /// A replica that its shard can do without.
    private struct Spare {
        let node: NodeID
        let site: Site
        /// Whether it shares its primary's failure domain. Then its shard loses no domain with it.
        let isNearPrimary: Bool
        /// Replicas of its shard that could take over.
        let readyCount: Int

        /// The lowest is the best for a shard with these members.
        func rank(beside members: [Site]) -> (Int, Int, Int, NodeID) {
            (site.overlap(with: members).domain, -readyCount, isNearPrimary ? 0 : 1, node)
        }
    }

    /// A replica that its operator does not want as a primary is of no use to a shard without one.
    private static func spares(
        of view: View, in nodes: OrderedTable<ClusterNode>, _ table: inout SiteTable
    ) -> [Spare] {
        let primary = nodes[view.shard.primary].map { table.site(of: $0) }
        return view.ready.compactMap { id in
            guard let node = nodes[id], node.promotion != .mustNot else { return nil }
            let site = table.site(of: node)
            return Spare(
                node: id, site: site, isNearPrimary: site.domain == primary?.domain,
                readyCount: view.ready.count)
        }
    }
}

extension ReplicaMigration.View {
    /// Whether the shard would be lost with its primary, and could use a replica.
    fileprivate var isOrphan: Bool { hasSlots && isSteady && !hasReplica }
}
