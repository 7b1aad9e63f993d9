import EmberCluster
import Testing

/// How the log learns that a shard has lost all its keys.
@Suite struct KeyOriginTests {
    private var journal = Journal(members: 1)

    private var shard: Shard { journal.state.shards[journal.state.nodes[node(1)]!.shard]! }

    private mutating func assignAllSlots() {
        journal.expectChange(.assignSlots([SlotAssignment(shard: shard.id, slots: .all)]))
    }

    private func report(origin: Revision, hasKeys: Bool, since: Revision? = nil) -> ClusterCommand {
        let report = KeyOriginReport(
            of: shard.id, primarySince: since ?? shard.primarySince, origin: origin,
            hasKeys: hasKeys, at: 7)
        return .automate(.reportKeys(report))
    }

    @Test mutating func `a newer origin is a loss, and the older one undoes it`() {
        assignAllSlots()
        let revision = journal.state.revision
        #expect(journal.apply(report(origin: 1, hasKeys: true)) == .changed)
        #expect(journal.state.revision == revision)
        journal.expect(.unchanged, of: report(origin: 1, hasKeys: false))
        #expect(journal.apply(report(origin: 5, hasKeys: false)) == .changed)
        #expect(journal.state.revision > revision)
        let loss = EmptyRestart(id: 5, shard: shard.id, slots: .all, at: 7)
        #expect(Array(journal.state.emptyRestarts) == [loss])
        journal.expect(.unchanged, of: report(origin: 5, hasKeys: false))
        // The shard has had no keys since its last loss.
        journal.expect(.unchanged, of: report(origin: 6, hasKeys: false))
        #expect(journal.apply(report(origin: 1, hasKeys: true)) == .changed)
        #expect(journal.state.emptyRestarts.isEmpty)
    }

    @Test mutating func `a shard without slots loses nothing`() {
        #expect(journal.apply(report(origin: 1, hasKeys: true)) == .changed)
        #expect(journal.apply(report(origin: 5, hasKeys: false)) == .changed)
        #expect(journal.state.emptyRestarts.isEmpty)
    }

    @Test mutating func `the report of a former primary is ignored`() {
        assignAllSlots()
        let other = shard.primarySince + 1
        journal.expect(.unchanged, of: report(origin: 1, hasKeys: true, since: other))
    }
}
