// A node that the planner has removed because it was down for too long comes back as a spare (see
// "Planner and impact" in ClusterEngine/DESIGN.md). It never leaves its cluster, so it keeps the
// users and skips the join protocol. This works like a readmission (`ClusterEngine+Readmission`),
// but with a different log entry.
//
//   1) The members let it read the log, and ignore its other messages.
//   2) It applies its own removal, records that its log must not be trusted, and stops its gossip.
//   3) It proposes ``ClusterCommand/rejoinNode(_:_:nonce:)``, unless a member has its address.
//   4) It finds its nonce in the log, and adopts its new Raft id.
//
// After a crash it begins again with another nonce. If the log lists it by then, it searches for a
// clone, and is readmitted like any member.

import EmberCluster
import RaftConsensus
import WireCodec

extension ClusterEngine {
    // MARK: The members

    /// Handles a message of a node that the planner has removed.
    mutating func dispatchOfRejoining(
        _ message: BusMessage, from peer: PeerIdentity, at now: Instant
    ) {
        guard !isSilent, peer.node != local.id, case .request(let id, let request) = message else {
            return
        }
        switch request {
        case .standing: standingAsked(as: id, by: peer, at: now)
        case .topology(let request): topologyAsked(request, id: id, by: peer, at: now)
        // Answer "unsure", because another process with the sender's node id may have rejoined in a
        // log entry that is not applied here yet.
        case .findClone: outbox.reply(.clone(.unsure), as: id, to: peer)
        case .propose(let command):
            // Refuse any other proposal at once. The node makes one change at a time, so an
            // unanswered one would delay its rejoin.
            guard case .rejoinNode(let node, _, _) = command.action, node == peer.node else {
                return outbox.reply(.refused(.unknownNode(peer.node)), as: id, to: peer)
            }
            self.request(.change(command), for: .peer(request: id, peer), at: now)
        default: break
        }
    }

    // MARK: The node

    /// Whether the applied state says that the planner has removed this node and that it may
    /// return.
    var isRejoining: Bool {
        guard let tombstone = state.tombstones[local.id] else { return false }
        return tombstone.mayReturn && tombstone.revision > local.raftID.rawValue
    }

    /// Why this node is not yet a member again, as a clause; nil unless it is rejoining.
    var rejoiningBlocker: String? {
        guard isRejoining else { return nil }
        let text = "the cluster removed this node because it was down for too long"
        guard let holder = state.holder(of: local.address, but: local.id) else {
            return "\(text); it is rejoining as a spare"
        }
        return """
            \(text), and member \(holder.id.short) now uses its address; start this node at \
            another address, or remove that member
            """
    }

    /// Reacts when a change of the state begins or ends this node's rejoining.
    ///
    /// - Parameter wasRejoining: The value of ``isRejoining`` before the change.
    mutating func followRemoval(wasRejoining: Bool, at now: Instant) {
        guard !local.isAdopting, isRejoining != wasRejoining else { return }
        clock.wake(at: now)
        guard isRejoining else {
            if let final = state.tombstones[local.id] { return removalHeard(at: final.revision) }
            // Another process has rejoined with this node's id, so check whether that process is
            // still alive.
            if !isSilent { clones.begin(isSilent: false, at: now) }
            return
        }
        if let rejoiningBlocker { outbox.log(.notFormed(rejoiningBlocker)) }
        if !local.awaitsReadmission { outbox.add(.distrustLog) }
        local.beginReadmission(after: local.boot, using: &random)
        raft.abstain(at: now)
    }

    /// Proposes this node's return as a spare. There is no need to check first for another process
    /// with the same node id, because the log accepts only one such proposal.
    mutating func requestRejoin(with nonce: UInt64, at now: Instant) {
        if let text = rejoiningBlocker, founders.takeLogLine(text, at: now) {
            outbox.log(.notFormed(text))
        }
        guard state.holder(of: local.address, but: local.id) == nil, !calls.hasEngineChange else {
            return
        }
        proposeInternally(.rejoinNode(local.id, local.address, nonce: nonce), at: now)
    }
}
