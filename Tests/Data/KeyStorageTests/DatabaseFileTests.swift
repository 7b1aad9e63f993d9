import EmberCluster
import KeyStorage
import Keyspace
import ShardReplication
import Testing

@testable import Simulator

/// The append-only log of a cluster with databases (see "Databases" in Keyspace/DESIGN.md).
@Suite struct DatabaseFileTests {
    private let volume = SimVolume()

    /// A primary with two keys in database 0, whose hashes have other slots.
    private func start() throws -> KeptStore {
        let kept = try KeptStore(volume)
        kept.use(.databases)
        kept.lead(since: 1)
        #expect(kept.send("MSET", "a", "1", "b", "2") == "+OK\r\n")
        try kept.commit()
        return kept
    }

    private func writeBase(_ kept: KeptStore) throws {
        #expect(kept.store.beginBase())
        while kept.store.copyNext(byteLimit: 1) {}
        try kept.commit()
        try kept.flush()
    }

    /// The node is alone in another cluster, which has slots.
    private func leave(_ kept: KeptStore, revision: Revision, serving slots: SlotSet) {
        let owned = OwnedSlots(
            number: revision, cluster: ClusterID(high: 2, middle: 2, low: 2), revision: revision,
            memberSince: 1, slots: slots, generations: SlotGenerations())
        kept.store.keyspace.follow(owned, at: .zero)
        kept.database = nil
    }

    @Test func `a replica rewrites its log before it has a topology`() throws {
        _ = try start()
        let replica = try KeptStore(volume)
        replica.store.follow(primaryOf: KeptStore.shard)
        try writeBase(replica)
        let next = try KeptStore(volume)
        next.use(.databases)
        next.lead(since: 2)
        #expect(next.failure == nil && next.send("EXISTS", "a", "b") == ":2\r\n")
    }

    @Test func `a node that has left has the keys of its databases until it needs their slots`()
        throws
    {
        let kept = try start()
        leave(kept, revision: 2, serving: SlotSet())
        try writeBase(kept)
        let next = try KeptStore(volume)
        leave(next, revision: 2, serving: SlotSet())
        next.lead(since: 2)
        #expect(next.failure == nil && next.store.keyspace.storedKeyCount() == 2)

        leave(next, revision: 3, serving: .all)
        #expect(next.send("DBSIZE") == ":0\r\n")
        // The key is in slot 0.
        #expect(next.send("SET", "06S", "1") == "+OK\r\n" && keySlot("06S").index == 0)
        try writeBase(next)
        let last = try KeptStore(volume).store.keyspace
        #expect(last.storedKeyCount() == 1 && !last.hasKeys(outside: .slots))
    }

    @Test(arguments: KeyspaceKind.allCases)
    func `files of the other keyspace are refused`(keyspace: KeyspaceKind) throws {
        let first = try KeptStore(volume)
        first.use(keyspace == .slots ? .databases : .slots)
        first.lead(since: 1)
        try first.fill(1)
        let next = try KeptStore(volume)
        next.use(keyspace)
        next.lead(since: 2)
        #expect(next.failure?.contains("the cluster uses keyspace '\(keyspace)'") == true)
        #expect(next.send("GET", "{t0}0").hasPrefix("-LOADING"))
    }
}
