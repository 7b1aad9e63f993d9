import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import RaftConsensus
import Testing

/// The verdicts of the gate, and the last check of a reply.
@Suite struct AdmissionTests {
    private let own = KeyRouting.slot(keySlot("bar"))
    private let foreign = KeyRouting.slot(keySlot("c"))

    private func verdict(
        _ request: ServingGate.Request, _ published: PublishedState
    ) -> String {
        switch ServingGate(published.serving, at: .zero).admit(request) {
        case .refuse(.moved(_, let target)): "moved to \(target)"
        case .refuse(let refusal): "\(refusal)"
        case .wait(let reason): "wait for \(reason)"
        case let verdict: "\(verdict)"
        }
    }

    @Test func `a primary without a lease waits for one, reads when told to, or refuses`() {
        let published = PublishedState(view: ClusterFixture().view)
        let read = ServingGate.Request(own)
        let write = ServingGate.Request(own, isWrite: true)
        published.publishLease(until: .distantFuture)
        #expect([read, write].map { verdict($0, published) } == ["serve", "serve"])
        #expect(verdict(.init(foreign), published) == "moved to 127.0.0.1:7002")
        #expect(verdict(.init(.crossSlot), published) == "crossSlot")
        published.serving.publishLease(until: .zero, orWaitUntil: .distantFuture)
        #expect(verdict(write, published) == "wait for service")
        #expect(verdict(.init(.anywhere), published) == "serveWithoutLease")
        published.publishLease(until: .zero)
        #expect([read, write].map { verdict($0, published) } == ["down", "down"])
        published.serving.allowsReadsWhenDown = true
        #expect([read, write].map { verdict($0, published) } == ["serveWithoutLease", "down"])
    }

    @Test func `a replica reads its copy after READONLY, also while a primary is chosen`() {
        var fixture = ClusterFixture()
        fixture.selfID = ClusterFixture.replica
        fixture.selfAddress = ClusterFixture.address(3)
        let published = PublishedState(view: fixture.view)
        let read = ServingGate.Request(own, readsCopies: true)
        let write = ServingGate.Request(own, isWrite: true, readsCopies: true)
        #expect(verdict(read, published) == "readCopy")
        #expect(verdict(write, published) == "moved to 127.0.0.1:7001")
        published.serving.publishLease(until: .zero, orWaitUntil: .distantFuture)
        #expect([read, write].map { verdict($0, published) } == ["readCopy", "wait for service"])
    }

    @Test(arguments: [KeyspaceKind.slots, .databases])
    func `a replica without contact refuses reads, unless it may read when down`(
        keyspace: KeyspaceKind
    ) {
        var fixture = ClusterFixture()
        fixture.selfID = ClusterFixture.replica
        fixture.selfAddress = ClusterFixture.address(3)
        fixture.keyspace = keyspace
        var view = fixture.view
        let published = PublishedState(view: view)
        let read = ServingGate.Request(own, readsCopies: keyspace == .slots)
        #expect(verdict(read, published) == "readCopy")
        view.contactDeadline = .zero
        published.publish(view, at: .zero)
        #expect(verdict(read, published) == "\(Refusal.cutOff(keyspace))")
        #expect(verdict(.init(.anywhere), published) == "serveWithoutLease")
        published.serving.allowsReadsWhenDown = true
        #expect(verdict(read, published) == "readCopy")
    }

    @Test func `exactly the owned slots that are not on hold are served at once`() {
        let fixture = ClusterFixture.alone(slots: [(0, 0), (63, 65), (16_383, 16_383)])
        let routing = PublishedState(view: fixture.view).serving.routing
        func served(by routing: RoutingSnapshot) -> [Int] {
            SlotSet.all.slots.filter(routing.isServedHere).map(\.index)
        }
        #expect(served(by: routing) == [0, 63, 64, 65, 16_383])
        let holding = routing.holding(SlotSet(HashSlot(64)!), claiming: SlotSet())
        #expect(served(by: holding) == [0, 63, 65, 16_383])
        #expect(served(by: holding.holding(SlotSet(), claiming: SlotSet())) == served(by: routing))
    }

    @Test func `a slot whose primary is gone is down, and not without an owner`() {
        let routing = RoutingSnapshot(
            state: ClusterFixture().state, selfID: ClusterFixture.first, member: .init(1),
            absent: [ClusterFixture.second])
        #expect(routing.route(keySlot("c")) == .primaryGone)
        // The address of the second primary is this node's now.
        var fixture = ClusterFixture()
        fixture.selfAddress = ClusterFixture.address(1)
        #expect(verdict(.init(foreign), PublishedState(view: fixture.view)) == "down")
        let empty = PublishedState(view: ClusterFixture.alone(slots: []).view)
        #expect(verdict(.init(foreign), empty) == "unassigned")
    }

    @Test func `a reply leaves within its lease, or within a later one of the same primary`() {
        var fixture = ClusterFixture.alone()
        let published = PublishedState(view: fixture.view)
        let end = Instant.zero.advanced(by: .seconds(1))
        published.publishLease(until: end)
        let lease = ServingGate(published.serving, at: .zero).replyLease
        func verdict(at now: Instant, isCommitted: Bool = true) -> UnsentReplies.Verdict {
            var unsent = UnsentReplies(lease: lease, acknowledgesWrite: true)
            return unsent.release(
                after: published.effects, isCommitted: isCommitted, clock: { now }
            ) {
                ServingGate(published.serving, at: now)
            }
        }
        #expect(verdict(at: .zero) == .send)
        #expect(verdict(at: .zero, isCommitted: false) == .close)
        #expect(verdict(at: end) == .close)
        published.publishLease(until: end, orWaitUntil: end.advanced(by: .seconds(10)))
        #expect(verdict(at: end) == .awaitLease)
        #expect(verdict(at: end.advanced(by: .seconds(10))) == .close)
        published.publishLease(until: .distantFuture)
        #expect(verdict(at: end) == .send)
        fixture.revision += 1
        fixture.primarySince = 41
        published.publish(fixture.view, at: end)
        #expect(verdict(at: end) == .close)
        published.publishLease(until: end, orWaitUntil: .distantFuture)
        #expect(verdict(at: end) == .close)
    }
}
