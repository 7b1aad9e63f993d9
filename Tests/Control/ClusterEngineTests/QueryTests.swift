import ClusterEngine
import EmberCluster
import Testing

/// Questions that only primaries can answer, such as the weights of their slots.
@Suite struct QueryTests {
    private func weigh(_ cluster: VirtualCluster, at node: Int) throws -> SlotWeights {
        guard
            case .success(.primaries(.weights(let weights))) = cluster.answer(
                node, .query(.weights(.keys)))
        else { throw Surprise() }
        return weights
    }

    private struct Surprise: Error {}

    @Test func `every primary reports the weights of its slots`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 1)
        for node in 0..<3 {
            let weights = try weigh(cluster, at: node)
            #expect(weights.slots == .all)
            #expect(weights[HashSlot(16_383)!] == 16_383)
        }
    }

    @Test func `a dead primary is not waited for for ever`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 2)
        cluster.kill(2)
        let dead = try #require(cluster.state(0)?.nodes[cluster.id(2)]?.shard)
        let lost = try #require(cluster.state(0)?.slots.slots(of: dead))
        #expect(try weigh(cluster, at: 0).slots == SlotSet.all.subtracting(lost))
    }
}
