// `--force-new-configuration` makes one survivor of a lost majority the only voter. If the others
// are not lost, or one of them is forced too, two nodes lead one cluster, each with a log of its
// own. The same happens if both sides of a partition recover their quorum by a request. Only an
// operator can say which log counts.
//
//   1) As long as a forced node is the only voter, it asks all others who leads. If it finds
//      another leader before it leads itself, the process ends.
//   2) If the two leaders reach each other later, the forced node reports that, and neither leads
//      nor follows anybody until the other leader is gone. It serves its own slots and changes no
//      primaries. It reveals its leadership only to the other leader.
//   3) It sends its log to nobody while any node names another leader.

import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// Advice to an operator: how one of two leaders becomes the only one.
    package static let secondLeaderRemedy = """
        choose the leader to keep, then stop the other leader and the nodes that follow it, remove \
        log-* from their data directories, and restart them; they rejoin with the keys on their \
        disks
        """

    /// Whether this node is the only voter because of `--force-new-configuration`.
    var isForcedSoleVoter: Bool {
        splitBrain.isForced && !local.awaitsReadmission && !raft.configuration.isJoint
            && raft.configuration.voters == [local.raftID]
    }

    /// Delays the first election of a node started with `--force-new-configuration`, so that it has
    /// time to find out whether the cluster has another leader.
    mutating func delayElection(at now: Instant) {
        guard isForcedSoleVoter, (recovery.remembered ?? state).nodes.count > 1 else { return }
        raft.putOffElection(until: now.advanced(by: LeaderPoll.timeout))
    }

    mutating func secondLeaderFound(_ peer: PeerIdentity, at now: Instant) {
        guard splitBrain.found(peer, at: now) else { return }
        outbox.invalidateView()
        let isTooLate = isForcedSoleVoter && !recovery.isComplete
        outbox.log(isTooLate ? .otherLeaderWasFirst(peer.node) : .secondLeaderFound(peer.node))
    }

    mutating func watchSecondLeaders(at now: Instant) {
        splitBrain.refresh(isSoleVoter: isForcedSoleVoter, at: now) { leader in
            guard let report = gossip.report(of: leader.node) else { return false }
            return report.boot == leader.boot && report.health.isPresent
        }
    }

    /// Whether this node may send Raft messages and log entries to the other node. The entries of a
    /// forced node could overwrite what a majority has committed on the other side of a partition.
    func maySendRaft(to node: NodeID?, at now: Instant) -> Bool {
        !isForcedSoleVoter || node.map { splitBrain.isFree($0, at: now) } ?? false
    }
}

extension RaftMessage {
    /// Whether only a leader sends this.
    var isOfLeader: Bool {
        switch body {
        case .append, .snapshot, .timeoutNow: true
        case .preVote, .preVoteReply, .vote, .voteReply, .appendReply, .snapshotReply: false
        }
    }
}
