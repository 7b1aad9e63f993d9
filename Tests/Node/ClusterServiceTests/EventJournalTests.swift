import ClusterEngine
@testable import ClusterService
import EmberCluster
import GossipProtocol
import Testing

@Suite struct EventJournalTests {
    private func changes(_ change: (inout ViewDraft) -> Void) -> [ClusterEvent.Change] {
        var draft = ViewDraft.three
        change(&draft)
        return ClusterEvent.Change.all(from: ViewDraft.three.view, to: draft.view)
    }

    @Test func `a change of the topology is reported in the order in which it can be followed`() {
        #expect(changes { _ in } == [])
        let admission = NodeAdmission(
            id: node(4), address: address(4), slots: SlotSet(), nonce: 1)
        let added = changes {
            $0.apply(.addNode(admission))
            $0.apply(.unassignSlots(slots(0, 9), from: shard(1)))
            $0.apply(.unassignSlots(slots(16_380, 16_383), from: shard(3)))
        }
        #expect(
            added == [
                .nodeAdded(node(4), at: address(4)),
                .slotsChanged(slots(0, 9), from: shard(1), to: nil),
                .slotsChanged(slots(16_380, 16_383), from: shard(3), to: nil),
            ])
    }

    @Test func `leaders, health and jobs are reported`() {
        let seen = changes {
            $0.leader = nil
            $0.health[2] = .suspect
            $0.apply(
                .createJob(
                    Job(
                        id: JobID(high: 0x7000, low: 1 << 63),
                        kind: .join(JoinTarget(host: "h", respPort: 1, busPort: 2)), createdAt: 0,
                        createdBy: "test")))
        }
        #expect(
            seen == [
                .leaderChanged(from: node(1), to: nil),
                .healthChanged(node(2), from: .alive, to: .suspect),
                .jobChanged(JobID(high: 0x7000, low: 1 << 63), from: nil, to: .running),
            ])
    }

    /// Publishes views in which one node dies and comes back in turn: one event each.
    private func flap(_ published: PublishedState, _ count: Int) {
        for number in 1...count {
            var draft = ViewDraft.three
            if !number.isMultiple(of: 2) { draft.health[2] = .dead }
            published.publish(draft.view, at: .zero)
        }
    }

    @Test func `old events are forgotten, and a reader finds out`() {
        let published = PublishedState(view: ViewDraft.three.view)
        flap(published, 3)
        #expect(published.events.last == 0, "nobody keeps events yet")
        published.events.begin(with: ViewDraft.three.view) { 7 }
        flap(published, 2 * EventJournal.limit)
        let last = published.events.last
        #expect(last == UInt64(2 * EventJournal.limit))
        #expect(published.events.events(after: 0)?.count == 2 * EventJournal.limit)
        flap(published, 1)
        #expect(published.events.events(after: 0) == nil)
        #expect(published.events.events(after: last)?.map(\.number) == [last + 1])
        #expect(published.events.events(after: last)?.first?.time == 7)
        let kept = published.events.events(after: last + 1 - UInt64(EventJournal.limit))
        #expect(kept?.count == EventJournal.limit)
        #expect(published.events.events(after: last + 1) == [])
        #expect(published.events.events(after: last + 2) == nil)
    }

    @Test func `a reader waits for the next event, until it is cancelled or the node stops`()
        async
    {
        let published = PublishedState(view: ViewDraft.three.view)
        published.events.begin(with: ViewDraft.three.view) { 0 }
        async let next = published.events.waitForEvent(after: 0)
        flap(published, 1)
        #expect(await next)
        let cancelled = Task { await published.events.waitForEvent(after: 1) }
        cancelled.cancel()
        #expect(await !cancelled.value)
        async let closed = published.events.waitForEvent(after: 1)
        published.close()
        #expect(await !closed)
    }
}
