// A node may have forgotten what it promised as a voter, because its disk is older than its last
// process. It might vote twice, or confirm entries that it no longer has.
//
//   1) Others detect it. They have seen a later boot of the node; or the leader sees that the node
//      refuses entries that it had acknowledged. This happens when the disk is a copy that was
//      made during the node's last boot.
//   2) The others do not listen to it as a member of the Raft group, and answer it so.
//   3) The node first records on its disk that its log cannot be trusted. So no restart makes it a
//      member again by what it learns from then on.
//   4) It takes no part in the group, and asks to be readmitted: the same node, as a fresh member.

@_spi(Mutants) import EmberCluster
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// Others have seen a later boot of this node than its disk remembers.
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

    /// The identity says that this node has joined a cluster, and there is no trace of a log.
    /// Either the node never had one, because it died as it joined; or it had one, and has voted
    /// and confirmed entries. A fresh member of the group is right in both cases. A founder whose
    /// log is lost is no founder any more: its followers have what is left of the cluster.
    mutating func missingLog(at now: Instant) {
        outbox.log(.logMissing)
        if Mutant.lostLogTrusted.isPlanted { return }
        outbox.add(.distrustLog)
        raft.abstain(at: now)
        local.beginReadmission(after: local.boot, using: &random)
    }

    /// A founder without its log knows nobody. It can ask the first node that speaks to it.
    mutating func acquaint(with peer: PeerIdentity, at now: Instant) {
        guard local.awaitsReadmission, state.nodes.isEmpty, addresses.acquaintances.isEmpty else {
            return
        }
        addresses.acquaint(with: peer.address)
        clock.wake(at: now)
    }

    /// Whether the process that speaks is, or has the disk of, an earlier boot. It gets a reply
    /// that says so.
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

    /// The member has lost entries that it had acknowledged, whatever its boot epoch says. It gets
    /// the same reply as if a later boot had been seen.
    mutating func reportForgetful(_ member: RaftID) {
        guard let node = addresses.node(of: member), let address = address(of: member)
        else { return }
        let latest = max(newestBoot(of: node) ?? .none, addresses.newestBoot(of: member))
        outbox.send(.reply(id: 0, .superseded(by: latest.next(nonce: 0))), to: address)
    }

    /// A search for clones comes first, so that two processes do not replace each other for ever.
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
            // Later than any boot that other members know.
            as: local.readmission?.lastBoot.next(nonce: local.boot.nonce))
    }
}
