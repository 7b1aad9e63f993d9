// A node may have forgotten what it promised as a voter, because its disk is older than its last
// process. It might vote twice, or confirm entries that it no longer has.
//
//   1) Others detect it. They have seen a later boot of the node; or the leader sees that the node
//      refuses entries that it had acknowledged. This happens when the disk is a copy that was
//      made during the node's last boot.
//   2) The others ignore its Raft messages, and reply that it has been superseded.
//   3) The node first records on its disk that its log cannot be trusted. So it cannot act as a
//      Raft member again after a restart, whatever entries it receives meanwhile.
//   4) It takes no part in the group, and asks to be readmitted: the same node, as a fresh member.

@_spi(Mutants) import EmberCluster
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// Handles the news that a later process of this node has run than its disk remembers. The disk
    /// is therefore outdated, so the node stops voting and asks to be readmitted.
    mutating func superseded(by later: Boot, at now: Instant) {
        if !local.awaitsReadmission {
            outbox.log(.bootSuperseded(by: later))
            outbox.add(.distrustLog)
            // The other process may be the right one. Search for it first, so that the two do not
            // replace each other for ever.
            clones.begin(isSilent: false, at: now)
        }
        local.beginReadmission(after: later, using: &random)
        raft.abstain(at: now)
        outbox.invalidateView()
        clock.wake(at: now)
    }

    /// Begins a readmission because the identity file says that this node has joined a cluster, but
    /// there is no log. Either the node never had a log, because it died while joining, or it has
    /// lost a log with which it voted and acknowledged entries. Returning as a fresh Raft member is
    /// safe in both cases. The first node of a cluster does the same if its log is lost, because
    /// its followers have what is left of the cluster.
    mutating func missingLog(at now: Instant) {
        outbox.log(.logMissing)
        if Mutant.lostLogTrusted.isPlanted { return }
        outbox.add(.distrustLog)
        raft.abstain(at: now)
        local.beginReadmission(after: local.boot, using: &random)
    }

    /// Remembers the first peer that contacts this node, if it knows no other. The first node of a
    /// cluster has no contact address, so it knows nobody after losing its log.
    mutating func acquaint(with peer: PeerIdentity, at now: Instant) {
        guard local.awaitsReadmission, state.nodes.isEmpty, addresses.acquaintances.isEmpty else {
            return
        }
        addresses.acquaint(with: peer.address)
        clock.wake(at: now)
    }

    /// Whether a later process of the sender's node is known, which means that the sender is an old
    /// process or runs on an old copy of the disk. If so, the sender is notified.
    mutating func isOutdated(_ peer: PeerIdentity) -> Bool {
        guard let known = newestBoot(of: peer.node), peer.boot.isOutdated(by: known) else {
            return false
        }
        outbox.reply(.superseded(by: known), as: 0, to: peer)
        if clones.refuse(outdated: peer) {
            outbox.log(.outdatedPeer(peer.node, boot: peer.boot, known: known))
        }
        return true
    }

    /// Notifies a member that it has lost log entries which it had acknowledged. It gets the same
    /// reply as a node that was started from an outdated disk, so that it asks to be readmitted.
    mutating func reportForgetful(_ member: RaftID) {
        guard let node = addresses.node(of: member), let address = address(of: member)
        else { return }
        let latest = max(newestBoot(of: node) ?? .none, addresses.newestBoot(of: member))
        outbox.send(.reply(id: 0, .superseded(by: latest.next(nonce: 0))), to: address)
    }

    /// Proposes that this node be added again as a fresh Raft member. It first checks that no other
    /// process has its node id, so that two processes do not keep replacing each other.
    mutating func requestReadmission(at now: Instant) {
        guard let nonce = local.readmission?.nonce else { return }
        if isRejoining { return requestRejoin(with: nonce, at: now) }
        clones.searchAgain(ifChanged: state.processes[local.id]?.boot, at: now)
        guard clones.search == nil, state.nodes[local.id] != nil, !calls.hasEngineChange
        else { return }
        proposeInternally(.readmitNode(local.id, nonce: nonce), at: now)
    }

    /// Adopts the Raft id that the log has given to this node. The node has asked to be readmitted,
    /// or an older request of its join was applied after the newer one.
    ///
    /// - Parameter wasMember: Whether the node had its present Raft id before the last entry.
    mutating func adoptMembership(wasMember: Bool) {
        guard let node = state.nodes[local.id], node.raftID != local.raftID.rawValue,
            local.readmission.map({ $0.nonce == node.joinNonce }) ?? wasMember
        else { return }
        adopt(
            NodeIdentity(
                node: local.id, cluster: local.cluster, raftID: RaftID(node.raftID),
                generation: local.identity.generation + 1,
                contact: leaderAddress ?? anybody()),
            // Choose a boot number above any that other members have seen, or they would reject
            // this process as outdated.
            as: local.readmission?.lastBoot.next(nonce: local.boot.nonce))
    }
}
