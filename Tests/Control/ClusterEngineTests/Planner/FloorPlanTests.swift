import EmberCluster
import Testing

@testable import ClusterEngine

/// The planner reshapes clusters whose shards have floors (see "The floor of copies" in
/// EmberCluster/DESIGN.md).
@Suite struct FloorPlanTests {
    private func cluster(_ shards: String, spares: String = "", shardCount: Int) -> PlannedCluster {
        let spec = ClusterSpec(shardCount: shardCount, replicasPerShard: 2)
        var cluster = PlannedCluster(shards, spares: spares, spec)
        cluster.useFloors()
        return cluster
    }

    @Test(arguments: [("a b c", "", 1), ("abc", "abc", 2), ("abc abc", "", 1)])
    func `shards merge, grow and shrink, and end with a floor of two`(
        shards: String, spares: String, count: Int
    ) {
        var cluster = cluster(shards, spares: spares, shardCount: count)
        cluster.run()
        let serving = cluster.state.shards.filter { cluster.state.holdsKeys($0.id) }
        #expect(serving.map(\.floor) == Array(repeating: .two, count: count), "\(cluster.history)")
        #expect(serving.allSatisfy { $0.inSync.count == 3 })
    }
}
