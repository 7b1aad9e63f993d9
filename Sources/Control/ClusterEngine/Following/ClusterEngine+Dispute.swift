// Two nodes at the same revision must have the same topology. Gossip compares their hashes, and on
// a mismatch a node asks the leader for its hash; each lease grant carries that hash too. A node
// whose topology differs from the leader's is in a *dispute*: it serves nothing until it has
// replaced its state with the leader's.

package import EmberCluster
import GossipProtocol
package import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// Handles a report that another node has a different topology at the same revision. This node
    /// asks the leader, whose topology decides which one is right.
    mutating func topologyDiffers(from node: NodeID, _ hint: TopologyHint, at now: Instant) {
        outbox.log(.topologyDiffers(node, hint))
        follower.voteVeto.report(node, at: now)
        if !raft.isLeader { outbox.ask(.standing, as: 0, to: leaderAddress) }
    }

    /// Compares the leader's topology hash with this node's, and begins a dispute if they differ at
    /// the same revision.
    mutating func compareTopology(
        with hint: TopologyHint, of peer: PeerIdentity, at now: Instant
    ) {
        guard !raft.isLeader, hint.revision == stateMachine.topologyHint.revision,
            hint.hash != stateMachine.topologyHint.hash, follower.dispute == nil
        else { return }
        outbox.log(.topologyDiffers(peer.node, hint))
        follower.beginDispute(at: now)
        clock.wake(at: now)
    }

    /// Takes over the leader's state at an index, with the entries that were applied since then. If
    /// this node has not reached the index, the state is kept until it has.
    mutating func resolveDispute(
        with whole: ClusterState, at index: LogIndex, at now: Instant
    ) {
        guard index <= applied else { return follower.keepRemedy(whole, at: index) }
        guard let repaired = replay(on: whole, after: index) else { return }
        stateMachine.repair(with: repaired)
        shareMembership(at: now)
        disputeResolved()
        saveSnapshot()
    }

    /// Notes that this node's state no longer differs from the leader's, so that it may serve
    /// again.
    mutating func disputeResolved() {
        follower.endDispute()
        outbox.log(.topologyRepaired(revision: state.revision))
    }

    /// The state after all applied entries; nil when some of them are compacted.
    private func replay(on whole: ClusterState, after index: LogIndex) -> ClusterState? {
        var state = whole
        var position = index
        while position < applied {
            guard
                let entries = raft.appliedEntries(
                    after: position, byteLimit: .max, countLimit: .max),
                let last = entries.last
            else { return nil }
            state.apply(entries.prefix { $0.index <= applied })
            position = last.index
        }
        return state
    }

    /// Replaces this node's diverged state with the copy fetched from the leader, once this node
    /// has applied the log up to that copy's index.
    mutating func resolveDisputeIfDue(at now: Instant) {
        guard let remedy = follower.dispute?.remedy, remedy.index <= applied else { return }
        resolveDispute(with: remedy.state, at: remedy.index, at: now)
    }
}

extension ClusterState {
    /// Applies the commands among the entries, in order.
    package mutating func apply(_ entries: some Sequence<RaftEntry<ClusterCommand>>) {
        for entry in entries {
            guard case .command(let command) = entry.payload else { continue }
            _ = apply(command, at: entry.index.rawValue)
        }
    }
}

extension RaftMessage {
    /// Whether a candidate sends this.
    var asksForVote: Bool {
        switch body {
        case .preVote, .vote: true
        case .append, .appendReply, .preVoteReply, .voteReply: false
        case .snapshot, .snapshotReply, .timeoutNow: false
        }
    }
}
