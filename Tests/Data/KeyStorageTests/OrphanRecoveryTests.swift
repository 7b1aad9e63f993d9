import EmberCluster
import KeyStorage
import Keyspace
import ShardReplication
import Testing

@testable import Simulator

/// The log has orphaned keys until they are set aside (see "What is on disk" in
/// KeyStorage/DESIGN.md).
@Suite struct OrphanRecoveryTests {
    private static let slot = keySlot("t0")

    /// The slot has changed its owner at this revision, without a migration.
    private func topology(
        at revision: Revision, owning slots: SlotSet, cluster: UInt64 = 1, memberSince: Revision = 1
    ) -> OwnedSlots {
        let generations = SlotGenerations(
            owners: SlotMap(), former: [],
            runs: [(range: SlotRange(Self.slot), generation: revision)])
        return OwnedSlots(
            number: revision, cluster: ClusterID(high: cluster, middle: 1, low: 1),
            revision: revision, memberSince: memberSince, slots: slots, generations: generations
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

    /// A removed node founds its next cluster. A node that joins one may have unassigned slots.
    @Test(arguments: [false, true], [false, true])
    func `orphaned keys survive a crash just after a change of cluster`(
        hasJoined: Bool, getsSlot: Bool
    ) throws {
        let first = try KeptStore(SimVolume())
        first.lead(since: 1)
        first.store.keyspace.follow(topology(at: 1, owning: SlotSet(Self.slot)), at: .zero)
        try first.fill(20)
        let expected = first.digest
        let since = hasJoined ? 3 : ClusterState.founderRaftID
        first.store.keyspace.follow(topology(at: 2, owning: SlotSet()), at: .zero)
        first.store.keyspace.follow(
            topology(at: 3, owning: SlotSet(), cluster: 2, memberSince: since), at: .zero)
        try first.commit()
        #expect(first.setAside.isEmpty)

        let second = try KeptStore(first.volume)
        #expect(second.store.keyspace.generation(of: Self.slot) == 0)
        let slots = getsSlot ? SlotSet(Self.slot) : SlotSet()
        second.store.keyspace.follow(
            topology(at: 4, owning: slots, cluster: 2, memberSince: since), at: .zero)
        second.lead(since: 4)
        _ = second.store.keyspace.dropOutdated(since: .zero, count: 100)
        try second.flush()
        #expect(second.store.keyspace.storedKeyCount() == 0)
        #expect(try second.restoringSetAside().digest == expected)
    }
}
