import EmberCluster
import KeyImport
import TestKit
import Testing

/// Changes of this cluster after which an import must copy anew.
@Suite struct LossOfKeysTests {
    private let first = NodeID(high: 1, middle: 0, low: 0)
    private let second = NodeID(high: 2, middle: 0, low: 0)
    private let slot = SlotSet(HashSlot(7)!)
    private var state: ClusterState
    private var index: Revision = 2

    /// The first node has all slots.
    init() throws {
        state = try oneNode()
        let address = NodeAddress(host: "h", respPort: 4, httpPort: 5, busPort: 6)
        let admission = NodeAdmission(id: second, address: address, slots: SlotSet(), nonce: 1)
        index += 1
        _ = state.apply(.addNode(admission), at: index)
    }

    private mutating func apply(_ command: ClusterCommand) {
        index += 1
        let outcome = state.apply(command, at: index)
        if case .refused = outcome { Issue.record("\(command): \(outcome)") }
    }

    private mutating func reassign(to node: NodeID) {
        apply(.unassignSlots(slot, from: nil))
        apply(.releaseSlots(ShardID(ofFirstPrimary: first), upTo: index))
        apply(.assignSlots([SlotAssignment(shard: ShardID(ofFirstPrimary: node), slots: slot)]))
    }

    @Test mutating func `a slot that goes to another shard without a migration loses its keys`() {
        let before = state
        reassign(to: first)
        #expect(state.lossOfKeys(since: before) == nil)
        reassign(to: second)
        let loss = state.lossOfKeys(since: before)
        #expect(loss == "slot 7 was reassigned to another shard without its keys")
    }

    @Test mutating func `a migration keeps the keys`() {
        let before = state
        let move = SlotMove(
            slot, from: ShardID(ofFirstPrimary: first), to: ShardID(ofFirstPrimary: second))
        let job = Job(
            id: JobID(high: 1, low: 1), kind: .migration(MigrationPlan([move])), createdAt: 0,
            createdBy: "test")
        apply(.createJob(job))
        let since = [move.source, move.target].map { state.shards[$0]?.primarySince ?? 0 }
        apply(
            .pauseSlots(
                SlotPause(
                    of: move, for: job.id, sourceSince: since[0], targetSince: since[1], keyCount: 1
                )))
        apply(.moveSlots(index))
        #expect(state.slots.slots(of: move.target) == slot)
        #expect(state.lossOfKeys(since: before) == nil)
    }

    private func process(_ node: NodeID, _ boot: Boot) -> NodeProcess {
        NodeProcess(id: node, boot: boot, place: BootPlace(rawValue: 1))
    }

    private mutating func addReplica() {
        apply(.replicate(second, ShardID(ofFirstPrimary: first), expecting: nil))
    }

    private mutating func handOver(losing lostBytes: UInt64?) {
        let shard = ShardID(ofFirstPrimary: first)
        let account = FailoverAccount(
            mode: .graceful, cause: .requested, fence: .released, candidates: [], beganAt: 0,
            lostBytes: lostBytes)
        apply(
            .failOver(
                Failover(
                    shard: shard, primarySince: state.shards[shard]?.primarySince ?? 0,
                    successor: process(second, 1), inSync: [InSyncMember(node: second, boot: 1)],
                    account: account)))
    }

    @Test(arguments: [0, 100, nil] as [UInt64?])
    mutating func `a handover keeps the keys only if its record says so`(lostBytes: UInt64?) {
        addReplica()
        let before = state
        handOver(losing: lostBytes)
        #expect((state.lossOfKeys(since: before) == nil) == (lostBytes == 0))
    }

    @Test mutating func `a later handover does not hide a restart`() {
        apply(.admitProcess(process(first, 1), after: .none))
        let before = state
        apply(.admitProcess(process(first, 2), after: 1))
        addReplica()
        handOver(losing: 0)
        #expect(state.lossOfKeys(since: before) == "node \(first.short) has restarted")
    }
}
