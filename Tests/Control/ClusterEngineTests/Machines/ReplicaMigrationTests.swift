@testable import ClusterEngine
import EmberCluster
import Testing

/// Which replica goes to a shard that has lost its own, and when.
@Suite struct ReplicaMigrationTests {
    private static func node(_ number: Int) -> NodeID {
        NodeID(high: UInt64(number), middle: 0, low: 7)
    }

    /// The shard of this primary. Its replicas that could take over are given.
    private func view(
        _ primary: Int, _ ready: [Int] = [], hasSlots: Bool = true, isSteady: Bool = true,
        hasReplica: Bool? = nil
    ) -> ReplicaMigration.View {
        let replicas = ready.map(Self.node)
        return ReplicaMigration.View(
            shard: Shard(
                id: ShardID(high: UInt64(primary), middle: 9, low: 9), primary: Self.node(primary),
                replicas: replicas),
            hasSlots: hasSlots, isSteady: isSteady, hasReplica: hasReplica ?? !ready.isEmpty,
            ready: replicas)
    }

    private func nodes(
        zones: [Int: String] = [:], rules: [Int: PromotionRule] = [:]
    ) -> OrderedTable<ClusterNode> {
        OrderedTable(
            (1...9).map { number in
                var node = ClusterNode(
                    id: Self.node(number), address: .none,
                    shard: ShardID(high: 0, middle: 0, low: 0),
                    zone: zones[number] ?? "")
                node.promotion = rules[number] ?? .neutral
                return node
            })
    }

    /// The node that moves once the shards have been like this for long.
    private func mover(
        among views: [ReplicaMigration.View], keeping barrier: Int = 1,
        of nodes: OrderedTable<ClusterNode>? = nil
    ) -> NodeID? {
        var migration = ReplicaMigration(settings: EngineSettings())
        for second in 1...60 as ClosedRange<Int64> {
            let now = Instant(nanoseconds: second * 1_000_000_000)
            let move = migration.nextMove(
                among: views, keeping: barrier, of: nodes ?? self.nodes(), at: now)
            if let move { return move.node }
        }
        return nil
    }

    @Test func `the shard with the most replicas gives one away`() {
        #expect(mover(among: [view(1), view(2, [5, 6]), view(3, [7, 8, 9])]) == Self.node(7))
        #expect(mover(among: [view(1), view(2, [5])]) == nil)
        #expect(mover(among: [view(1), view(2, [5, 6])], keeping: 2) == nil)
    }

    @Test func `only a shard that serves slots and has no replica gets one`() {
        let rich = view(2, [5, 6])
        #expect(mover(among: [view(1, hasSlots: false), rich]) == nil)
        #expect(mover(among: [view(1, isSteady: false), rich]) == nil)
        #expect(mover(among: [view(1, hasReplica: true), rich]) == nil)
        #expect(mover(among: [view(1), view(2, [5, 6], isSteady: false)]) == nil)
    }

    @Test func `a replica from another zone is better, and one that may not lead is none`() {
        let views = [view(1), view(2, [5, 6])]
        let zones = [1: "a", 2: "b", 5: "a", 6: "b"]
        #expect(mover(among: views, of: nodes(zones: zones)) == Self.node(6))
        #expect(mover(among: views, of: nodes(rules: [5: .mustNot])) == Self.node(6))
        #expect(mover(among: views, of: nodes(rules: [5: .mustNot, 6: .mustNot])) == nil)
    }

    @Test func `a shard waits for its own replicas, and one replica moves at a time`() {
        let settings = EngineSettings()
        var migration = ReplicaMigration(settings: settings)
        let rich = view(3, [5, 6, 7, 8])
        var moves: [(second: Int64, target: ShardID)] = []
        for second in 1...60 as ClosedRange<Int64> {
            // The replica of the first shard is back for a moment.
            let views = [view(1, hasReplica: second == 10), view(2), rich]
            let move = migration.nextMove(
                among: views, keeping: 1, of: nodes(),
                at: Instant(nanoseconds: second * 1_000_000_000))
            if let move { moves.append((second, move.target)) }
        }
        #expect(moves.map(\.second) == [16, 31, 46])
        #expect(moves.first?.target == view(2).shard.id)
    }
}
