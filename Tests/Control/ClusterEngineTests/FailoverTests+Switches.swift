import ClusterEngine
import EmberCluster
import Testing

extension FailoverTests {
    @Test(arguments: [false, true])
    func `a switch to sync rules out a loss only when the primary has confirmed it`(
        isConfirmed: Bool
    ) throws {
        let cluster = try replicated(seed: 13, durability: .async)
        cluster.expectChange(.configure(SettingsChange(\.durability, .sync)))
        cluster.run(for: .seconds(1))
        let state = try #require(cluster.state(0))
        let shard = try #require(state.nodes[cluster.node(0)].flatMap { state.shards[$0.shard] })
        let pending = try #require(state.pendingSwitch(of: shard.id))
        if isConfirmed {
            cluster.expectChange(
                .automate(.confirmSwitch(pending, primarySince: shard.primarySince)))
        }
        #expect(try lostBytes(in: cluster) == (isConfirmed ? 0 : nil))
    }
}
