// The view that the service layer reads.

import EmberCluster
import GossipProtocol
import RaftConsensus

extension ClusterEngine {
    /// Makes a new view for the caller to publish. ``isViewStale`` says when the next one is
    /// needed.
    package mutating func makeView() -> ClusterView {
        outbox.viewWasMade()
        var view = ClusterView(
            selfID: local.id, selfAddress: local.address, boot: local.boot, state: state,
            topologyHash: stateMachine.topologyHint.hash,
            members: gossip.reports,
            raft: raftView, gossip: gossip.counters, localHealthScore: gossip.healthScore,
            remembered: recovery.remembered)
        view.condition = condition
        if let preview = follower.preview.state, preview.revision > state.revision {
            view.preview = preview
        }
        view.wallMilliseconds = clock.lastWallTime
        view.contactDeadline = guide.contact.deadline
        if showsApplied { stateMachine.viewWasMade() }
        view.history = stateMachine.history
        return view
    }

    private var raftView: RaftView {
        let configuration = raft.configuration
        let status = raft.status
        let members = configuration.members.map { id in
            let peer = status.peers.first { $0.id == id }
            return RaftView.Member(
                id: id, isVoter: configuration.isVoter(id), match: peer?.match,
                lastContact: peer?.lastContact)
        }
        return RaftView(
            selfID: local.raftID, role: role, term: raft.term,
            leader: knownLeader,
            commit: raft.commitIndex, applied: applied, lastIndex: raft.lastIndex,
            snapshotIndex: raft.snapshotPoint.index, isJoint: configuration.isJoint,
            members: members, quorumDeadline: status.quorumContact.map(quorumDeadline),
            voterStatus: voterStatus)
    }

    /// The instant by which the leader steps down unless a quorum answers again: two election
    /// timeouts after the quorum's last answers. One interval of the engine's idle timer is added,
    /// because the published view may lag behind newer answers by that much.
    private func quorumDeadline(after contact: Instant) -> Instant {
        // The only voter needs no answer.
        contact == .distantFuture
            ? contact
            : contact.advanced(
                by: raft.effectiveElectionTimeout * 2 + EngineClock.idleInterval.upperBound)
    }

    private var role: RaftView.Role {
        if raft.isLeader { return .leader }
        if !raft.configuration.contains(local.raftID) { return .observer }
        if !raft.configuration.isVoter(local.raftID) { return .learner }
        return raft.leader == nil ? .candidate : .follower
    }
}
