import EmberCluster
import KeyStorage
import Keyspace
import ShardReplication
import Testing

@testable import Simulator

/// The log has orphaned keys until they are set aside (DESIGN D15).
@Suite struct OrphanRecoveryTests {
    private static let slot = keySlot("t0")

    /// The slot has changed its owner at this revision, without a migration.
    private func topology(at revision: Revision, owning slots: SlotSet) -> OwnedSlots {
        let generations = SlotGenerations(
            owners: SlotMap(), former: [],
            runs: [(range: SlotRange(Self.slot), generation: revision)])
        return OwnedSlots(
            number: revision, cluster: ClusterID(high: 1, middle: 1, low: 1), revision: revision,
            memberSince: 1, slots: slots, generations: generations
        ) { _, _ in false }
    }

    @Test(arguments: [false, true])
    func `orphaned keys survive a stop with a full disk`(isRewritten: Bool) throws {
        let volume = SimVolume()
        volume.root.capacity = 16 << 20
        let first = try KeptStore(volume)
        first.lead(since: 1)
        first.store.keyspace.follow(topology(at: 1, owning: SlotSet(Self.slot)), at: .zero)
        try first.fill(20)
        let expected = first.digest
        let reassigned = topology(at: 2, owning: SlotSet())
        first.store.keyspace.follow(reassigned, at: .zero)
        #expect(!first.store.keyspace.beginArrival(in: SlotSet(Self.slot)))
        if isRewritten {
            #expect(first.store.beginBase())
            while first.store.copyNext(byteLimit: 10_000) {}
        }
        try first.commit()
        volume.root.foreignByteCount = 16 << 20
        #expect(first.flushForStop() == 0)
        #expect(first.setAside.isEmpty)

        volume.root.foreignByteCount = 0
        let second = try KeptStore(volume)
        second.lead(since: 2)
        second.store.keyspace.follow(reassigned, at: .zero)
        try second.flush()
        let restored = try second.restoringSetAside()
        #expect(restored.digest == expected)
    }
}
