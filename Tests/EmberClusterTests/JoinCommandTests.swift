import EmberCluster
import Testing

/// What the log decides about nodes that are admitted and have not arrived yet.
@Suite struct JoinCommandTests {
    private func arriving(slots: SlotSet = slots(5, 9), nonce: UInt64 = 3) -> Journal {
        var journal = Journal(nodes: 1)
        journal.expectChange(.admitNode(admission(2, slots: slots, nonce: nonce)))
        return journal
    }

    @Test func `an admitted node is listed with its slots, and arrives once`() {
        var journal = arriving()
        #expect(journal.state.slots(servedBy: node(2)) == slots(5, 9))
        #expect(journal.state.arrivals.map(\.id) == [node(2)])
        journal.expect(.unchanged, of: .admitNode(admission(2, slots: slots(5, 9), nonce: 3)))
        journal.expect(.unchanged, of: .arriveNode(node(2), nonce: 4))
        journal.expectChange(.arriveNode(node(2), nonce: 3))
        journal.expect(.unchanged, of: .arriveNode(node(2), nonce: 3))
        #expect(journal.state.arrivals.isEmpty)
    }

    @Test func `a node that withdraws its join leaves with the slots it brought`() {
        var journal = arriving()
        journal.expect(.unchanged, of: .cancelJoin(node(2), nonce: 4))
        journal.expectChange(.cancelJoin(node(2), nonce: 3))
        #expect(journal.state.nodes[node(2)] == nil)
        #expect(journal.state.slots.assignedCount == 0)
        #expect(ClusterInvariants.violations(of: journal.state) == [])
        // A late copy of the same request does not bring it back; a new join does.
        journal.expectRefusal(
            .joinRefused(.removed), of: .admitNode(admission(2, slots: slots(5, 9), nonce: 3)))
        journal.expectChange(.admitNode(admission(2, nonce: 4)))
    }

    @Test func `a member that has arrived is not taken back`() {
        var journal = arriving()
        journal.apply(.arriveNode(node(2), nonce: 3))
        journal.expect(.unchanged, of: .cancelJoin(node(2), nonce: 3))
        journal.expectRefusal(
            .joinRefused(.memberElsewhere(node(2), address: address(2).resp)),
            of: .admitNode(admission(2, nonce: 4)))
    }

    @Test func `a new join of a node that has not arrived takes the place of the old one`() {
        var journal = arriving()
        journal.expectChange(.admitNode(admission(2, nonce: 4)))
        #expect(journal.state.arrivals.map(\.nonce) == [4])
        #expect(journal.state.nodes[node(2)]?.joinNonce == 4)
        #expect(ClusterInvariants.violations(of: journal.state) == [])
    }

    @Test func `a node is removed before it has arrived, slots or not`() {
        var journal = arriving()
        journal.expectChange(.removeNode(node(2)))
        #expect(journal.state.arrivals.isEmpty)
        journal.expectRefusal(
            .joinRefused(.removed), of: .admitNode(admission(2, slots: slots(5, 9), nonce: 3)))
    }

    @Test func `one member stands at an address, unless the operator gives it to the newcomer`() {
        var journal = Journal(nodes: 2)
        _ = journal.assign(slots(0, 9), to: 2)
        let newcomer = NodeAdmission(
            id: node(3), address: address(2), slots: SlotSet(), nonce: 1)
        journal.expectRefusal(
            .joinRefused(.addressTaken(by: node(2), address: address(2).resp)),
            of: .admitNode(newcomer))
        let target = JoinTarget(
            host: address(2).host, respPort: address(2).respPort, busPort: address(2).busPort,
            takesOverAddress: true)
        journal.apply(
            .createJob(
                Job(
                    id: JobID(high: 1, low: 1), kind: .join(target), createdAt: 0,
                    createdBy: "test")))
        journal.expectChange(.admitNode(newcomer))
        #expect(journal.state.nodes[node(3)]?.address == address(2))
        // The address, and nothing else.
        #expect(journal.state.nodes[node(2)]?.address == NodeAddress.none)
        #expect(journal.state.slots(servedBy: node(2)) == slots(0, 9))
        #expect(journal.state.slots(servedBy: node(3)).isEmpty)
    }

    @Test func `a job's blockers are reported until it has ended`() {
        var journal = Journal(nodes: 1)
        let target = JoinTarget(host: "h", respPort: 1, busPort: 2)
        let id = JobID(high: 1, low: 1)
        journal.apply(
            .createJob(Job(id: id, kind: .join(target), createdAt: 0, createdBy: "test")))
        let blocker = JobBlocker(
            address: "h:1", reason: .notReached(bus: "h:2", .unknownHost))
        journal.expectChange(.blockJob(id, [blocker]))
        journal.expect(.unchanged, of: .blockJob(id, [blocker]))
        journal.expectChange(.endJob(id, .cancelled, at: 5))
        #expect(journal.state.jobs[id]?.blockers == [])
        journal.expect(.unchanged, of: .endJob(id, .succeeded, at: 6))
        journal.expect(.unchanged, of: .blockJob(id, [blocker]))
    }
}
