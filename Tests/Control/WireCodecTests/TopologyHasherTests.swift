import EmberCluster
import TestKit
import Testing
import WireCodec
import WireSpecimens

/// Gossip compares the hashes of different releases, so the hasher must give the value of the whole
/// encoding.
@Suite struct TopologyHasherTests {
    @Test func `states that have nothing in common get their hashes`() {
        var draw = Draw(seed: 1)
        var hasher = TopologyHasher()
        for _ in 0..<100 {
            let state = draw.state()
            #expect(hasher.hash(of: state) == state.topologyHash64)
        }
    }

    /// The tables pass 128 records, where their counts take a second byte.
    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func `the hash follows a growing cluster through batches of entries`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        var state = ClusterState(id: .random(using: &random))
        _ = state.apply(.form(founder: .random(using: &random), address: address(1)), at: 1)
        var hasher = TopologyHasher()
        for index in 2..<700 as Range<Revision> {
            _ = state.apply(command(for: state, at: index, using: &random), at: index)
            guard Int.random(in: 0..<4, using: &random) == 0 else { continue }
            #expect(hasher.hash(of: state) == state.topologyHash64, "seed \(seed), entry \(index)")
        }
        #expect(state.nodes.count > 128)
        #expect(!state.tombstones.isEmpty && state.slots.assignedCount > 0)
    }

    private func command(
        for state: ClusterState, at index: Revision, using random: inout SplitMix64
    ) -> ClusterCommand {
        let node = state.nodes[Int.random(in: state.nodes.indices, using: &random)]
        let shard = state.shards[Int.random(in: state.shards.indices, using: &random)].id
        let slots = SlotSet(HashSlot(Int.random(in: 0..<64, using: &random))!)
        if let arrival = state.arrivals.first {
            return .arriveNode(arrival.id, nonce: arrival.nonce)
        }
        switch Int.random(in: 0..<12, using: &random) {
        case 0: return .removeNode(node.id)
        case 1: return .labelNode(node.id, zone: String(repeating: "z", count: Int(index % 40)))
        case 2: return .replicate(node.id, shard, expecting: nil)
        case 3: return .assignSlots([SlotAssignment(shard: shard, slots: slots)])
        case 4: return .unassignSlots(slots, from: nil)
        default:
            var admission = NodeAdmission(
                id: .random(using: &random), address: address(index), slots: SlotSet(), nonce: index
            )
            admission.level = state.featureLevel.number
            return .admitNode(admission)
        }
    }

    private func address(_ number: UInt64) -> NodeAddress {
        NodeAddress(host: "host-\(number)", respPort: 1, httpPort: 2, busPort: 3)
    }
}
