// Messages that arrive over the bus are sorted by kind here, and their senders are checked.

@_spi(Mutants) import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// - Parameter relay: The member that has passed the message on; nil if it came directly.
    mutating func dispatch(
        _ message: BusMessage, from peer: PeerIdentity, through relay: NodeAddress? = nil,
        at now: Instant
    ) {
        guard peer.cluster == local.cluster else {
            return dispatchForeign(message, from: peer, at: now)
        }
        if peer.timeline.id != state.timeline.id {
            guard admitOtherTimeline(message, from: peer, at: now) else { return }
        } else if peer.timeline.number > 0, state.nodes[peer.node] != nil {
            local.survivor.heard(peer.node)
        }
        var removal = state.tombstones[peer.node]?.revision
        if Mutant.tombstoneIgnored.isPlanted { removal = nil }
        if let removal, state.nodes[peer.node] == nil, !message.isOfMember(laterThan: removal) {
            if state.tombstones[peer.node]?.mayReturn == true {
                return dispatchOfRejoining(message, from: peer, at: now)
            }
            if Mutant.tombstoneNotSent.isPlanted { return }
            // Notify the sender that it was removed. If a new member has taken over its address,
            // the notice may reach that member instead. Cap the revision at that member's admission
            // (its Raft id), so that it ignores the notice.
            let successor = state.holder(of: peer.address, but: peer.node)
            let revision = min(removal, successor?.raftID ?? removal)
            return outbox.send(.removed(revision), to: peer.address)
        }
        // While a cluster forms, a node polls every address in the list of founders, including its
        // own, to find out which entry it is. So these messages may come from itself.
        if message.isOfForming { return dispatchForeign(message, from: peer, at: now) }
        // The sender of `findClone` may run on a copied disk, so its address is not recorded.
        if isSilent || peer.node == local.id || message.seeksClone {
            return dispatchOfClones(message, from: peer, at: now)
        }
        followAddress(of: peer, at: now)
        acquaint(with: peer, at: now)
        if message.isOfMember, isOutdated(peer) || hasDied(peer) { return }
        if evidence.requestOrder.isOvertaken(message, from: peer, isRelayed: relay != nil) {
            return
        }
        holder.lapse.heardAt = now
        noteRoute(of: message, from: peer, through: relay, at: now)
        evidence.restartWaits.heard(peer, among: state.nodes)
        switch message {
        case .hello: break
        case .raft(let from, let to, let body):
            addresses.heard(from, at: peer.address)
            guard to == local.raftID, !local.awaitsReadmission, !isFenced,
                isReadable(body, from: peer)
            else { return }
            if isForcedSoleVoter, body.isOfLeader { return secondLeaderFound(peer, at: now) }
            if body.asksForVote, follower.voteVeto.deniesVote(to: peer.node, at: now) { return }
            if case .append(let request) = body.body {
                noteCommitted(through: request.commit)
            }
            raft.receive(body, from: from, at: now)
        case .gossipSync(let sync): gossip.receive(sync, at: now)
        case .request(let id, let request):
            requested(request, as: id, by: peer, at: now)
        case .reply(let id, let reply): replied(reply, to: id, by: peer, at: now)
        case .streamPing(let sequence):
            outbox.send(.streamPong(sequence), to: peer.address, through: relay)
        case .streamPong(let sequence):
            gossip.streamPingAnswered(by: peer.node, sequence: sequence, at: now)
            reviewPingAnswered(sequence, by: peer.node, through: relay, at: now)
        case .removed(let revision): removalHeard(at: revision)
        case .relay(let inner, let address): self.relay(inner, from: peer, to: address, at: now)
        case .relayed(let inner, let origin): relayed(inner, from: origin, by: peer, at: now)
        }
    }

    private mutating func replied(
        _ reply: BusReply, to id: UInt64, by peer: PeerIdentity, at now: Instant
    ) {
        switch reply {
        case .leased(let standing, let length):
            leaseGranted(request: id, for: length, at: now)
            standingHeard(standing, from: peer, at: now)
        case .standing(let standing):
            gathered(.level(peer), to: id, from: peer.node, at: now)
            standingHeard(standing, from: peer, at: now)
        case .topology(let reply):
            topologyCame(reply, to: id, from: peer, at: now)
        case .clone(let answer):
            cloneAnswered(answer, to: id, from: peer, at: now)
        case .quiesced(let member):
            memberQuiesced(member, to: id, of: peer.node, peer.boot, at: now)
        case .queried(let answer):
            gathered(.primary(answer), to: id, from: peer.node, at: now)
        case .introduced(let introduction):
            introduced(introduction, answering: id, at: now)
        case .caughtUp: gathered(.confirmation, to: id, from: peer.node, at: now)
        case .forwarded(let reply):
            endForward(id, of: peer, with: .success(.forwarded(.answered(reply))))
        case .refused(let error):
            endForward(id, of: peer, with: .failure(error))
            answered(id, with: .refused(error), at: now)
        case .report(let report): reportCame(report, to: id, from: peer, at: now)
        case .superseded(let later):
            if local.boot.isOutdated(by: later) { superseded(by: later, at: now) }
        default: answered(id, with: reply, at: now)
        }
    }

    private mutating func requested(
        _ request: BusRequest, as id: UInt64, by peer: PeerIdentity, at now: Instant
    ) {
        let origin = PendingCall.Origin.peer(request: id, peer)
        switch request {
        case .introduce(let introduction):
            introductionAsked(introduction, request: id, from: peer, at: now)
        case .propose(let command): self.request(.change(command), for: origin, at: now)
        case .readIndex: self.request(.read, for: origin, at: now)
        case .lease(let lease): leaseAsked(lease, as: id, by: peer, at: now)
        case .join(let admission, _):
            // The sender is a member already. It repeats its request because the answer got lost.
            self.request(.admission(admission.by(peer)), for: origin, at: now)
        case .standing: standingAsked(as: id, by: peer, at: now)
        case .topology(let request): topologyAsked(request, id: id, by: peer, at: now)
        case .findClone, .formation: break
        case .report: reportAsked(as: id, by: peer, at: now)
        case .health(let report): healthReported(report, by: peer, at: now)
        case .pendingImpairments(let impairments):
            impairmentsAnnounced(impairments, by: peer, at: now)
        case .loading(let byteCount): loadReported(byteCount, by: peer, at: now)
        case .transfer(let node): transfer(to: node, for: origin, at: now)
        case .quiesce(let quiesce, let term):
            if !knowsLeader(after: term, at: now) {
                quiesceRequested(quiesce, as: id, by: peer, at: now)
            }
        case .resume(let shard, let term):
            if !knowsLeader(after: term, at: now) { resumeAsked(shard, at: now) }
        case .catchUp(let index): catchUpAsked(to: LogIndex(index), as: id, by: peer, at: now)
        case .forward(let request): forwardAsked(request, as: id, by: peer)
        case .query(let question):
            askOwnData(question, for: .peer(request: id, peer.address))
        }
    }

    /// Handles a message from a node of another cluster. Only messages about forming, joining and
    /// node reports are accepted.
    private mutating func dispatchForeign(
        _ message: BusMessage, from peer: PeerIdentity, at now: Instant
    ) {
        if peer.cluster == state.seal?.target { joiner.heard(peer.address) }
        switch message {
        case .request(let id, .introduce(let introduction)):
            introductionAsked(introduction, request: id, from: peer, at: now)
        case .request(let id, .join(let admission, let cluster)):
            admissionAsked(admission, into: cluster, request: id, from: peer, at: now)
        case .reply(let id, .introduced(let introduction)):
            introduced(introduction, answering: id, at: now)
        case .request(let id, .report): reportAsked(as: id, by: peer, at: now)
        case .reply(let id, .report(let report)): reportCame(report, to: id, from: peer, at: now)
        case .request(let id, .formation(let status, let cluster)):
            formationAsked(status, joining: cluster, as: id, by: peer, at: now)
        case .reply(let id, .formation(let status, let enrollment)):
            formationAnswered(status, enrollment, to: id, by: peer, at: now)
        case .reply(_, .joined(let acceptance)): joinAccepted(acceptance, from: peer, at: now)
        case .reply(_, .withdrawn(let nonce)): joinWithdrawn(with: nonce, from: peer, at: now)
        case .reply(let id, .refused(let error)):
            refusedByOtherCluster(error, id: id, from: peer, at: now)
        case .hello, .raft, .gossipSync, .request, .reply, .removed, .streamPing, .streamPong,
            .relay, .relayed:
            break
        }
    }
}

extension BusMessage {
    /// Whether the sender became a member after `revision`. The state of a restarted node may not
    /// list this member yet, but the node needs its messages to learn the committed entries.
    fileprivate func isOfMember(laterThan revision: Revision) -> Bool {
        if case .raft(let sender, _, _) = self { sender.rawValue > revision } else { false }
    }

    fileprivate var isOfForming: Bool {
        switch self {
        case .request(_, .formation), .reply(_, .formation): true
        default: false
        }
    }

    var seeksClone: Bool {
        if case .request(_, .findClone) = self { true } else { false }
    }

    /// Whether a message of this kind usually needs no reaction, so that the caller may not have to
    /// call ``ClusterEngine/takeActions()`` after it.
    var isOftenIdle: Bool {
        switch self {
        case .raft(_, _, let message):
            if case .appendReply = message.body { true } else { false }
        case .request(_, .lease): true
        case .hello, .gossipSync, .request, .reply, .removed, .streamPing, .streamPong, .relay,
            .relayed:
            false
        }
    }

    /// Whether this message is accepted only from the node's current process, and not from an
    /// outdated or dead one.
    fileprivate var isOfMember: Bool {
        switch self {
        case .raft, .request(_, .lease), .request(_, .health), .streamPong: true
        case .hello, .gossipSync, .request, .reply, .removed, .streamPing, .relay, .relayed: false
        }
    }
}
