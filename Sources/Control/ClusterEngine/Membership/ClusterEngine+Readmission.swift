// A node may have forgotten what it promised as a voter, because its disk is older than its last
// process. It might vote twice, or vouch for entries that it no longer has.
//
//   1) Others detect it. They have seen a later boot of the node; or the leader sees that the node
//      refuses entries that it had acknowledged. This happens when the disk is a copy that was
//      made during the node's last life.
//   2) The others do not listen to it as a member of the Raft group, and tell it so.
//   3) The node first records on its disk that its log cannot be trusted. So no restart makes it a
//      member again by what it learns from then on.
//   4) It takes no part in the group, and asks to be readmitted: the same node, as a fresh member.

@_spi(Mutants) import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

/// Under way while this node is not what its disk says.
struct Readmission: Sendable {
    /// Recognises the entry that readmits this node.
    let nonce: UInt64
    /// The latest life that others have seen.
    var lastBoot: Boot
    /// The process that the log named during the last search; nil if there was no search.
    var searchedBoot: Boot?
}

extension ClusterEngine {
    /// Others have seen a later life of this node than its disk remembers.
    mutating func superseded(by later: Boot, at now: Instant) {
        if readmission == nil {
            note(.bootSuperseded(by: later))
            actions.append(.distrustLog)
            // The other process may be the right one. Search for it first, so that the two do not
            // replace each other for ever.
            clones.begin(isSilent: false, at: now)
        }
        var readmission = self.readmission ?? Readmission(nonce: random.next(), lastBoot: later)
        readmission.lastBoot = max(readmission.lastBoot, later)
        self.readmission = readmission
        raft.abstain(at: now)
        isViewStale = true
        nextHousekeeping = now
    }

    /// The identity says that this node has joined a cluster, and there is no trace of a log.
    /// Either the node never had one, because it died as it joined; or it had one, and has voted
    /// and vouched for entries. A fresh member of the group is right in both cases. A founder whose
    /// log is lost is no founder any more: its followers have what is left of the cluster.
    mutating func missingLog(at now: Instant) {
        note(.logMissing)
        if Mutant.lostLogTrusted.isPlanted { return }
        actions.append(.distrustLog)
        raft.abstain(at: now)
        readmission = Readmission(nonce: random.next(), lastBoot: boot)
    }

    /// A founder without its log knows nobody. It can ask the first node that speaks to it.
    mutating func acquaint(with peer: PeerIdentity, at now: Instant) {
        guard readmission != nil, state.nodes.isEmpty, addresses.acquaintances.isEmpty else {
            return
        }
        addresses.acquaint(with: peer.address)
        nextHousekeeping = now
    }

    /// Whether the process that speaks is, or has the disk of, an earlier life; it is told so.
    mutating func isOutdated(_ peer: PeerIdentity) -> Bool {
        guard let known = newestBoot(of: peer.node), peer.boot.isOutdated(by: known) else {
            return false
        }
        emit(.reply(id: 0, .superseded(by: known)), to: peer.address)
        if lastOutdated?.node != peer.node || lastOutdated?.boot != peer.boot {
            lastOutdated = peer
            note(.outdatedPeer(peer.node, boot: peer.boot, known: known))
        }
        return true
    }

    /// The member has lost entries that it had acknowledged, whatever its boot epoch says. It is
    /// told as if a later boot had been seen.
    mutating func reportForgetful(_ member: RaftID) {
        guard let node = addresses.node(of: member), let address = address(of: member)
        else { return }
        let latest = max(newestBoot(of: node) ?? .none, addresses.newestBoot(of: member))
        emit(.reply(id: 0, .superseded(by: latest.next(nonce: 0))), to: address)
    }

    /// Another process of this node says that it is alive only when the log names it. So the search
    /// is repeated when the log has admitted one since.
    private mutating func repeatSearchIfDue(at now: Instant) {
        guard readmission != nil else { return }
        let named = state.processes[identity.node]?.boot
        if clones.search != nil {
            readmission?.searchedBoot = named
        } else if let searched = readmission?.searchedBoot, searched != named {
            clones.begin(isSilent: false, at: now)
        }
    }

    mutating func requestReadmission(at now: Instant) {
        repeatSearchIfDue(at: now)
        guard let readmission, clones.search == nil, state.nodes[identity.node] != nil,
            !calls.hasEngineChange
        else { return }
        proposeInternally(.readmitNode(identity.node, nonce: readmission.nonce), at: now)
    }

    /// Adopts the Raft id that the log has given to this node. The node has asked to be readmitted,
    /// or an older request of its join was applied after the newer one.
    ///
    /// - Parameter wasMember: Whether the node had its present Raft id before the last entry.
    mutating func adoptMembership(wasMember: Bool) {
        guard let node = state.nodes[identity.node], node.raftID != identity.raftID.rawValue,
            readmission.map({ $0.nonce == node.joinNonce }) ?? wasMember
        else { return }
        adopt(
            NodeIdentity(
                node: identity.node, cluster: identity.cluster, raftID: RaftID(node.raftID),
                generation: identity.generation + 1,
                contact: leader.flatMap { address(of: $0) } ?? anybody()),
            // This boot is later than any that other members know.
            as: readmission?.lastBoot.next(nonce: boot.nonce))
    }
}
