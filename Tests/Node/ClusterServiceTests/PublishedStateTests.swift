import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import GossipProtocol
import RaftConsensus
import Synchronization
import Testing

@Suite struct PublishedStateTests {
    private let draft = ViewDraft.three

    private func later(_ draft: ViewDraft, by count: UInt64 = 1) -> ViewDraft {
        var draft = draft
        draft.applied += count
        return draft
    }

    /// Waits for a view in a task, which has its position in the queue when this returns.
    private func waiter(
        on published: PublishedState, by deadline: Instant = .distantFuture, applied: UInt64
    ) async -> Task<ClusterView, Never> {
        let isAsked = Latch()
        let task = Task {
            await published.view(by: deadline) { view in
                // Under the lock: what is published after this finds the waiter.
                isAsked.open()
                return view.raft.applied.rawValue >= applied
            }
        }
        await isAsked.opened()
        return task
    }

    @Test func `a view that satisfies already is had at once`() async {
        let published = PublishedState(view: draft.view)
        let view = await published.view(by: .zero) { _ in true }
        #expect(view.raft.applied.rawValue == draft.applied)
    }

    @Test func `a waiter gets the first view that satisfies, others wait on`() async {
        let published = PublishedState(view: draft.view)
        let first = await waiter(on: published, applied: draft.applied + 2)
        let second = await waiter(on: published, applied: draft.applied + 3)
        for count in 1...3 as ClosedRange<UInt64> {
            published.publish(later(draft, by: count).view, at: .zero)
        }
        #expect(await first.value.raft.applied.rawValue == draft.applied + 2)
        #expect(await second.value.raft.applied.rawValue == draft.applied + 3)
    }

    @Test func `a waiter whose time is over gets the view at hand`() async {
        let published = PublishedState(view: draft.view)
        let deadline = Instant(nanoseconds: 1_000)
        let task = await waiter(on: published, by: deadline, applied: .max)
        published.publish(later(draft, by: 1).view, at: Instant(nanoseconds: 999))
        published.publish(later(draft, by: 2).view, at: deadline)
        #expect(await task.value.raft.applied.rawValue == draft.applied + 2)
    }

    @Test func `a slot is held by one at a time, also under a new topology`() async {
        let published = PublishedState(view: draft.view)
        let generation = published.serving.routingGeneration
        #expect(await published.serving.hold(slot(7)))
        #expect(published.serving.routingGeneration > generation)
        #expect(published.routing.isHeld(slot(7)) && published.routing.hasPausedSlots)
        #expect(!published.routing.isOwnedHere(slot(7)) && published.routing.isOwnedHere(slot(8)))
        #expect(await !published.serving.hold(slot(7)))
        var changed = draft
        changed.apply(.unassignSlots(slots(8, 8), from: nil))
        published.publish(changed.view, at: .zero)
        #expect(published.routing.isHeld(slot(7)) && !published.routing.isOwnedHere(slot(8)))
        published.serving.release(slot(7))
        #expect(published.routing.isOwnedHere(slot(7)) && !published.routing.hasPausedSlots)
    }

    @Test func `the routing generation moves with the routing alone`() {
        let published = PublishedState(view: draft.view)
        let start = published.serving.routingGeneration
        #expect(start != 0)
        // Changes that do not affect routing: gossip, the position of the log, jobs.
        var changed = later(draft)
        changed.health[2] = .suspect
        changed.leader = nil
        let job = Job(
            id: JobID(high: 1, low: 1), kind: .bootstrap(BootstrapManifest(nodes: [])),
            createdAt: 0, createdBy: "test")
        #expect(changed.apply(.createJob(job)) == .job(job.id))
        let before = ObjectIdentifier(published.routing)
        published.publish(changed.view, at: .zero)
        #expect(published.serving.routingGeneration == start)
        #expect(ObjectIdentifier(published.routing) == before)
        #expect(published.view.state.jobs.count == 1)

        changed.apply(.unassignSlots(slots(0, 9), from: nil))
        published.publish(changed.view, at: .zero)
        #expect(published.serving.routingGeneration == start + 1)
        #expect(published.routing.route(slot(0)) == .unassigned)
        published.publish(changed.view, at: .zero)
        #expect(published.serving.routingGeneration == start + 1)
    }

    @Test func `a seal and another cluster are other routings, too`() {
        let alone = ViewDraft.one
        let published = PublishedState(view: alone.view)
        let start = published.serving.routingGeneration
        var sealed = alone
        sealed.apply(.seal(seal))
        published.publish(sealed.view, at: .zero)
        #expect(published.serving.routingGeneration == start + 1)
        #expect(published.routing.isSealed)
        var adopted = alone
        adopted.state = ClusterState(id: seal.target)
        published.publish(adopted.view, at: .zero)
        #expect(published.serving.routingGeneration == start + 2)
        #expect(!published.routing.isSealed)
        // The same revision, the same slots, another cluster.
        var again = adopted
        again.state = ClusterState(id: ClusterID(high: 0xE, middle: 0, low: 0))
        published.publish(again.view, at: .zero)
        #expect(published.serving.routingGeneration == start + 3)
    }

    /// After a wrong topology is corrected, clients must not be routed by the old one.
    @Test func `a topology that was repaired at its revision is another routing`() {
        var wrong = draft
        wrong.topologyHash = 1
        let published = PublishedState(view: wrong.view)
        let start = published.serving.routingGeneration
        published.publish(wrong.view, at: .zero)
        #expect(published.serving.routingGeneration == start)
        wrong.topologyHash = 2
        published.publish(wrong.view, at: .zero)
        #expect(published.serving.routingGeneration == start + 1)
    }

    @Test func `full coverage is asked for, or not`() {
        var draft = ViewDraft.three
        draft.health[2] = .left
        let published = PublishedState(view: draft.view)
        #expect(
            published.isOK(draft.view) && !published.serving.isHeldBack,
            "one shard is gone, two serve")
        published.requireFullCoverage(true)
        #expect(!published.isOK(draft.view) && published.serving.isHeldBack)
        draft.health = [:]
        published.publish(draft.view, at: .zero)
        #expect(published.isOK(draft.view) && !published.serving.isHeldBack)
        draft.apply(.unassignSlots(slots(7, 7), from: nil))
        published.publish(draft.view, at: .zero)
        #expect(!published.isOK(draft.view) && published.serving.isHeldBack)
        published.requireFullCoverage(false)
        #expect(published.isOK(draft.view) && !published.serving.isHeldBack)
        draft.leader = nil
        #expect(!published.isOK(draft.view))
    }

    @Test func `full coverage does not stop a node that knows no leader for a moment`() {
        var draft = ViewDraft.three
        draft.leader = nil
        let published = PublishedState(view: draft.view)
        published.requireFullCoverage(true)
        #expect(!published.serving.isHeldBack)
    }

    /// The view that is published at the same moment must not hold the node back for good.
    @Test func `who does not require full coverage any more is not held back`() async {
        var draft = draft
        draft.health[2] = .left
        let view = draft.view
        let published = PublishedState(view: view)
        var count = 0
        for _ in 0..<5_000 {
            published.requireFullCoverage(true)
            async let publishing: Void = published.publish(view, at: .zero)
            published.requireFullCoverage(false)
            await publishing
            count += published.serving.isHeldBack ? 1 : 0
        }
        #expect(count == 0)
    }

    @Test func `the death of a member changes the routing, and nothing for the store`() {
        let published = PublishedState(view: draft.view)
        let start = published.serving.routingGeneration
        let followed = published.routing.owned.number
        var changed = draft
        changed.health[2] = .dead
        published.publish(changed.view, at: .zero)
        #expect(published.serving.routingGeneration == start + 1)
        #expect(published.routing.owned.number == followed)
        changed.health[2] = .alive
        published.publish(changed.view, at: .zero)
        #expect(published.serving.routingGeneration == start + 2)
        #expect(published.routing.owned.number == followed)
        changed.apply(.unassignSlots(slots(0, 9), from: nil))
        published.publish(changed.view, at: .zero)
        #expect(published.routing.owned.number > followed)
    }

    @Test func `a lease is published beside the view`() {
        let published = PublishedState(view: draft.view)
        #expect(published.leaseDeadline == .zero)
        published.publishLease(until: Instant(nanoseconds: 77))
        #expect(published.leaseDeadline == Instant(nanoseconds: 77))
        #expect(published.serving.servingTerm.waitDeadline == Instant(nanoseconds: 77))
        published.publishLease(until: .zero, orWaitUntil: Instant(nanoseconds: 99))
        #expect(published.leaseDeadline == .zero)
        #expect(published.serving.servingTerm.waitDeadline == Instant(nanoseconds: 99))
    }

    /// One writer, four readers. A reader that has seen a view must find the routing that goes with
    /// it, or a slot that was just added would be refused to the very next command.
    @Test func `readers see views in order, and never a routing that is behind the view`() async {
        let base = draft
        let published = PublishedState(view: base.view)
        let isOver = Latch()
        await withTaskGroup(of: [String].self) { group in
            for _ in 0..<4 {
                group.addTask { await self.readingFaults(published, until: isOver) }
            }
            group.addTask {
                var draft = base
                for number in 0..<60 {
                    draft.apply(.updateNode(node(2), address(3 + number % 2)))
                    published.publish(draft.view, at: .zero)
                    await Task.yield()
                }
                isOver.open()
                return []
            }
            for await faults in group { #expect(faults == []) }
        }
        #expect(published.routing.owned.revision == published.view.state.revision)
    }

    private func readingFaults(_ published: PublishedState, until isOver: Latch) async -> [String] {
        var faults: [String] = []
        var lastRevision: Revision = 0
        var lastGeneration: UInt64 = 0
        var isLast = false
        while !isLast {
            isLast = isOver.isOpen
            let view = published.view.state.revision
            let generation = published.serving.routingGeneration
            let routing = published.routing.owned.revision
            if view < lastRevision { faults.append("a view went back to \(view)") }
            if generation < lastGeneration { faults.append("the generation went back") }
            if routing < view { faults.append("routing \(routing) behind view \(view)") }
            lastRevision = view
            lastGeneration = generation
            await Task.yield()
        }
        return faults
    }
}

/// A gate that opens once and then lets all waiters continue.
final class Latch: Sendable {
    private struct State {
        var isOpen = false
        var waiting: [CheckedContinuation<Void, Never>] = []
    }

    private let state = Mutex(State())

    var isOpen: Bool { state.withLock { $0.isOpen } }

    func open() {
        let waiting = state.withLock { state in
            defer { state = State(isOpen: true) }
            return state.waiting
        }
        for continuation in waiting { continuation.resume() }
    }

    func opened() async {
        await withCheckedContinuation { continuation in
            let isOpen = state.withLock { state in
                if !state.isOpen { state.waiting.append(continuation) }
                return state.isOpen
            }
            if isOpen { continuation.resume() }
        }
    }
}
