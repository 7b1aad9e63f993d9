import ClusterEngine
@testable import ClusterService
import EmberCluster
import GossipProtocol
import RaftConsensus
import TestKit
import Testing

@Suite struct EventJournalTests {
    private var draft = ViewDraft.three
    private let published: PublishedState

    init() {
        draft.history = EventHistory(of: draft.state, at: draft.position)
        published = PublishedState(view: draft.view)
        published.keepEvents { 7 }
    }

    private var journal: EventJournal { published.events }

    /// Publishes one view, and returns its events.
    @discardableResult
    private mutating func publish(_ change: (inout ViewDraft) -> Void) -> [ClusterEvent]? {
        let number = journal.end.number
        change(&draft)
        published.publish(draft.view, at: .zero)
        return journal.events(after: number)
    }

    /// One node dies and comes back in turn: one event each.
    private mutating func flap(_ count: Int) {
        for _ in 0..<count { publish { $0.health[2] = $0.health[2] == nil ? .dead : nil } }
    }

    @Test mutating func `changes of the topology are reported in the order of the log`() {
        #expect(publish { _ in } == [])
        let admission = NodeAdmission(
            id: node(4), address: address(4), slots: SlotSet(), nonce: 1)
        let added = publish {
            $0.apply(.addNode(admission))
            $0.apply(.unassignSlots(slots(0, 9).union(slots(16_380, 16_383)), from: nil))
        }
        #expect(
            added?.map(\.change) == [
                .nodeAdded(node(4), at: address(4)),
                .slotsChanged(slots(0, 9), from: shard(1), to: nil),
                .slotsChanged(slots(16_380, 16_383), from: shard(3), to: nil),
            ])
        #expect(added?.map(\.position.remaining) == [0, 1, 0])
    }

    @Test mutating func `jobs, leaders and health are reported`() {
        let id = JobID(high: 0x7000, low: 1 << 63)
        let target = JoinTarget(host: "h", respPort: 1, busPort: 2)
        let seen = publish {
            $0.leader = nil
            $0.health[2] = .suspect
            $0.apply(.createJob(Job(id: id, kind: .join(target), createdAt: 0, createdBy: "test")))
        }
        #expect(
            seen?.map(\.change) == [
                .jobChanged(id, from: nil, to: .running), .leaderChanged(from: node(1), to: nil),
                .healthChanged(node(2), from: .alive, to: .suspect),
            ])
        #expect(seen?.map(\.isOfLog) == [true, false, false])
    }

    @Test mutating func `a spec is reported when it comes, changes and goes`() {
        let first = draft.applied + 1
        let seen = publish { draft in
            for count in [1, 2, 2] {
                draft.apply(.automate(.specify(ClusterSpec(replicasPerShard: count))))
            }
            draft.apply(.automate(.specify(nil)))
        }
        #expect(
            seen?.map(\.change) == [
                .specChanged(from: nil, to: first), .specChanged(from: first, to: first + 1),
                .specChanged(from: first + 1, to: nil),
            ])
    }

    @Test mutating func `a host label and the mark of leaving are reported`() {
        var description = NodeDescription()
        description.host = "metal-1"
        description.isLeaving = true
        let seen = publish {
            $0.apply(.describeNode(node(2), description))
            $0.apply(.updateNode(node(3), address(9)))
        }
        #expect(
            seen?.map(\.change) == [
                .hostChanged(node(2), from: address(2).host, to: "metal-1"),
                .leavingChanged(node(2), isLeaving: true),
                .addressChanged(node(3), from: address(3), to: address(9)),
            ])
    }

    @Test mutating func `a replica that becomes a spare changes its shard, and no primary`() throws
    {
        publish {
            $0.apply(
                .addNode(
                    NodeAdmission(id: node(4), address: address(4), slots: SlotSet(), nonce: 1)))
            $0.apply(.replicate(node(4), shard(1), expecting: nil))
        }
        let remaining = try #require(draft.state.shards[shard(1)]).inSync
        let change = MemberChange(.release, node(4), shard: shard(1), remaining: remaining)
        let job = Job(
            id: JobID(high: 0x7000, low: 1 << 63), kind: .membership(change), createdAt: 0,
            createdBy: Job.Creator.autopilot.text)
        let seen = publish { $0.apply(.createJob(job)) }
        let own = try #require(draft.state.nodes[node(4)]).shard
        #expect(
            seen?.map(\.change) == [
                .shardChanged(node(4), from: shard(1), to: own),
                .jobChanged(job.id, from: nil, to: .succeeded),
            ])
    }

    @Test mutating func `old events are forgotten, and a reader finds out`() throws {
        let start = journal.end
        let position = try #require(start.position)
        flap(2 * EventHistory.limit)
        #expect(journal.events(after: start.number)?.count == 2 * EventHistory.limit)
        #expect(journal.number(at: position) == start.number)
        flap(1)
        let last = journal.end.number
        #expect(journal.events(after: start.number) == nil)
        #expect(journal.number(at: position) == nil)
        #expect(journal.events(after: last - 1)?.map(\.time) == [7])
        #expect(journal.events(after: last - UInt64(EventHistory.limit)) != nil)
        #expect(journal.events(after: last) == [])
        #expect(journal.events(after: last + 1) == nil)
    }

    @Test mutating func `a batch with more events than are kept is a gap`() {
        let events = publish { draft in
            for number in 0...UInt64(EventHistory.limit) {
                let id = JobID(high: 0x7000, low: 1 << 63 | number)
                let kind = Job.Kind.join(JoinTarget(host: "h", respPort: 1, busPort: 2))
                // Only the history sees the job, so that the state stays small.
                var state = draft.state
                var history = draft.history
                draft.applied += 1
                _ = state.apply(
                    .createJob(Job(id: id, kind: kind, createdAt: 0, createdBy: "test")),
                    at: draft.applied)
                history?.record(state, at: draft.position, time: 0)
                draft.applied += 1
                _ = state.apply(.endJob(id, .succeeded, at: 1), at: draft.applied)
                history?.record(state, at: draft.position, time: 0)
                draft.history = history
            }
        }
        #expect(events == nil)
    }

    @Test mutating func `a position of another log cannot be resumed`() throws {
        let own = try #require(publish { $0.apply(.unassignSlots(slots(0, 9), from: nil)) }?.first)
            .position
        #expect(journal.number(at: own) == journal.end.number)
        let otherTerm = LogPosition(index: own.entry.index, term: Term(2))
        #expect(journal.number(at: EventPosition(in: own.cluster, otherTerm)) == nil)
        #expect(journal.number(at: EventPosition(in: seal.target, own.entry)) == nil)
    }

    @Test func `a node that lags catches up before it resumes`() async throws {
        let control = ScriptedControl(draft)
        let service = ClusterService(control)
        service.keepEvents()
        control.lag { ahead in
            ahead.apply(.unassignSlots(slots(0, 9), from: nil))
            ahead.apply(.unassignSlots(slots(10, 19), from: nil))
        }
        func position(_ ahead: UInt64) -> EventPosition {
            let index = LogIndex(draft.applied + ahead)
            return EventPosition(in: draft.state.id, LogPosition(index: index, term: Term(1)))
        }
        let number = try #require(await service.eventNumber(resumingAt: position(1)))
        #expect(
            service.events.events(after: number)?.map(\.change) == [
                .slotsChanged(slots(10, 19), from: shard(1), to: nil)
            ])
        #expect(await service.eventNumber(resumingAt: position(3)) == nil)
    }

    @Test mutating func `a reader waits for new content, until it is cancelled or the node stops`()
        async
    {
        let content = published.content
        let first = content.generation
        publish { $0.quorumDeadline = .distantFuture }
        #expect(content.generation == first)
        async let next = content.wait(after: first)
        flap(1)
        #expect(await next)
        let cancelled = Task { await content.wait(after: first + 1) }
        cancelled.cancel()
        #expect(await !cancelled.value)
        async let closed = content.wait(after: first + 1)
        published.close()
        #expect(await !closed)
    }
}
