import ClusterEngine
import EmberCluster
import GossipProtocol
import RaftConsensus
import TestKit

/// Builds a view for a test. Nodes, their shards and their Raft members are numbered from 1.
struct ViewDraft {
    var selfNumber = 1
    var state: ClusterState
    /// Nodes that are not alive.
    var health: [Int: MemberHealth] = [:]
    /// Nodes that have restarted.
    var restarted: Set<Int> = []
    var applied: UInt64
    var topologyHash: UInt64 = 0
    var leader: UInt64? = 1
    var raftRole = RaftView.Role.leader
    var quorumDeadline: Instant?
    var voters: [UInt64]
    var learners: [UInt64] = []
    var history: EventHistory?

    /// A cluster of `nodes`, all voters, over which the given number of slots is split evenly.
    init(nodes count: Int, slots slotCount: Int = HashSlot.count) {
        state = ClusterState(id: ClusterID(high: 0xC, middle: 0, low: 0))
        applied = 0
        voters = []
        apply(.form(founder: node(1), address: address(1)))
        for number in stride(from: 2, through: count, by: 1) {
            let admission = NodeAdmission(
                id: node(number), address: address(number), slots: SlotSet(), nonce: 1)
            apply(.addNode(admission))
        }
        voters = state.nodes.map(\.raftID)
        let cut = slots(0, slotCount - 1)
        apply(
            .assignSlots(
                BootstrapManifest.evenSplit(over: count).enumerated().map { position, range in
                    SlotAssignment(
                        shard: shard(position + 1), slots: SlotSet([range]).intersection(cut))
                }))
    }

    // Made once: an assignment visits every slot.
    static let one = ViewDraft(nodes: 1)
    static let two = ViewDraft(nodes: 2)
    static let three = ViewDraft(nodes: 3)
    /// Two nodes; the second half of the slots is free, but for the first eight of it.
    static let halfAssigned = ViewDraft(nodes: 2, slots: 8_200)

    /// Node 3 replicates node 1, and has not synchronised yet.
    static let replicated = {
        var draft = ViewDraft.three
        let freed = draft.state.slots(servedBy: node(3))
        draft.apply(.unassignSlots(freed, from: nil))
        draft.apply(.releaseSlots(shard(3), upTo: draft.applied))
        draft.apply(.assignSlots([SlotAssignment(shard: shard(1), slots: freed)]))
        draft.apply(.replicate(node(3), shard(1), expecting: nil))
        return draft
    }()

    /// The replica of node 1 has all its data.
    mutating func synchronize() {
        guard let record = state.shards[shard(1)] else { return }
        let members = record.inSync + [InSyncMember(node: node(3), boot: 1)]
        apply(.setInSync(record.id, primarySince: record.primarySince, members))
    }

    /// All slots of a running migration change hands, and the job ends.
    mutating func finish(_ job: Job) {
        guard case .migration(let plan) = job.kind, state.jobs[job.id]?.status == .running else {
            return
        }
        for move in plan.moves {
            let since = [move.source, move.target].compactMap { state.shards[$0]?.primarySince }
            apply(
                .pauseSlots(
                    SlotPause(
                        of: move, for: job.id, sourceSince: since[0], targetSince: since[1],
                        keyCount: 0)))
            apply(.moveSlots(applied))
        }
        apply(.endJob(job.id, .succeeded, at: 1))
    }

    @discardableResult
    mutating func apply(_ command: ClusterCommand) -> ApplyOutcome {
        applied += 1
        let entry = position
        defer { history?.record(state, at: entry, time: 7) }
        return state.apply(command, at: applied)
    }

    @discardableResult
    mutating func apply(_ step: SetupStep) -> ApplyOutcome {
        applied += 1
        let entry = position
        defer { history?.record(state, at: entry, time: 7) }
        return state.apply(step, at: applied)
    }

    var position: LogPosition { LogPosition(index: LogIndex(applied), term: Term(1)) }

    var view: ClusterView {
        let reports = state.nodes.filter { $0.id != node(selfNumber) }.map { record in
            MemberReport(
                id: record.id, health: health[Int(record.id.high)] ?? .alive,
                boot: restarted.contains(Int(record.id.high)) ? 2 : 1, since: .zero)
        }
        let members =
            voters.map {
                RaftView.Member(id: RaftID($0), isVoter: true, match: nil, lastContact: nil)
            }
            + learners.map {
                RaftView.Member(id: RaftID($0), isVoter: false, match: nil, lastContact: nil)
            }
        var view = ClusterView(
            selfID: node(selfNumber), selfAddress: address(selfNumber), boot: 1, state: state,
            topologyHash: topologyHash, members: OrderedTable(reports),
            raft: RaftView(
                selfID: RaftID(UInt64(selfNumber)), role: raftRole, term: Term(1),
                leader: leader.map { RaftID($0) }, commit: LogIndex(applied),
                applied: LogIndex(applied), lastIndex: LogIndex(applied), snapshotIndex: .zero,
                isJoint: false, members: members, quorumDeadline: quorumDeadline),
            gossip: GossipCounters(), localHealthScore: 0)
        view.history = history
        return view
    }
}

func node(_ number: Int) -> NodeID { NodeID(high: UInt64(number), middle: 0, low: 7) }

func shard(_ number: Int) -> ShardID { ShardID(ofFirstPrimary: node(number)) }

func address(_ number: Int) -> NodeAddress {
    NodeAddress(
        host: "10.0.0.\(number)", respPort: UInt16(7_000 + number),
        httpPort: UInt16(8_000 + number), busPort: UInt16(17_000 + number))
}

func slots(_ start: Int, _ end: Int) -> SlotSet { SlotSet([SlotRange(start: start, end: end)!]) }

func slot(_ number: Int) -> HashSlot { HashSlot(number)! }

let seal = ClusterSeal(
    target: ClusterID(high: 0xD, middle: 0, low: 0), contact: address(9), nonce: 77)
