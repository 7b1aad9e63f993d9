// Two processes can have the same node identity when somebody copies a data directory or a machine.
// The lease prevents the second process from serving. This file prevents it from disturbing the
// first. A process whose data directory is at a new place searches for another process of its node
// before it sends anything else. It asks
//
//   - the address that the log lists for this node, if it is another one;
//   - the members of the Raft group. They ask the other process too, because the direct way may be
//     cut.
//
// If the other process answers, it is alive, and this process ends.
//
// A process searches in the same way before it requests readmission. Its node may have continued
// without it, because it was cut off or its disk is old. Without the search, two processes could
// replace each other for ever.

import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// Whether this process is still checking that no other process has its node id. It sends no
    /// other messages until then.
    package var isSilent: Bool { clones.isSilent }

    // MARK: Asking

    mutating func seekClone(at now: Instant) {
        guard let search = clones.search, search.nextRound <= now else { return }
        let members = raft.configuration.members.filter { $0 != local.raftID }
        // The address that the log lists for this node, if it is another one.
        let listed = address(of: local.raftID).flatMap { $0 == local.address ? nil : $0 }
        if members.isEmpty && listed == nil || isCloneSearchOver(at: now) {
            return endCloneSearch(at: now)
        }
        clones.beganRound(at: now)
        for target in members.compactMap({ address(of: $0) }) + [listed].compactMap({ $0 }) {
            outbox.ask(.findClone(of: local.id, local.boot), as: local.nextRequestID(), to: target)
        }
    }

    private func isCloneSearchOver(at now: Instant) -> Bool {
        let voters = raft.configuration.voters
        let needed = voters.count / 2 + (voters.contains(local.raftID) ? 0 : 1)
        return clones.isOver(needed: needed, leaseLength: hearingTime, at: now)
    }

    /// For how long after its last message a process counts as recently heard. The lease length
    /// comes from the log on disk, because this is needed at startup, before the log is applied.
    private var hearingTime: Duration {
        let length = recovery.remembered?.settings.effectiveLease ?? leaseLength
        return settings.drift.lengthened(length)
    }

    private mutating func endCloneSearch(at now: Instant) {
        if isSilent { outbox.add(.record(local.stored)) }
        clones.endSearch()
        clock.wake(at: now)
    }

    mutating func cloneAnswered(
        _ answer: CloneAnswer, to request: UInt64, from peer: PeerIdentity, at now: Instant
    ) {
        if let question = clones.question(request) {
            guard case .alive = answer else { return }
            clones.remove(question)
            return outbox.reply(.clone(answer), as: question.request, to: question.asker)
        }
        guard clones.isSearching else { return }
        let isFound = clones.answered(answer, by: peer.node, own: local.boot, at: now)
        if isFound, case .alive(let other, let address) = answer {
            outbox.log(.cloneFound(other, at: address))
        } else if answer == .unknown, isCloneSearchOver(at: now) {
            endCloneSearch(at: now)
        }
    }

    // MARK: Answering

    mutating func cloneSought(
        of node: NodeID, _ boot: Boot, request: UInt64, by peer: PeerIdentity, at now: Instant
    ) {
        if node == local.id {
            return answerClone(boot, request: request, from: peer)
        }
        // Ignore a question that another member has forwarded, so that it is not forwarded again.
        guard peer.node == node else { return }
        let report = gossip.report(of: node)
        var addresses = [state.nodes[node]?.address, report?.heardAddress].compactMap { $0 }
        addresses.removeAll { $0 == peer.address }
        if addresses.count == 2, addresses[0] == addresses[1] { addresses.removeLast() }
        let heard = report?.boot == boot ? nil : report?.lastHeardAt
        let isQuiet = heard.map { $0.advanced(by: hearingTime) <= now } ?? true
        let answer: CloneAnswer = !isQuiet ? .heard : addresses.isEmpty ? .unknown : .unsure
        outbox.reply(.clone(answer), as: request, to: peer)
        for address in addresses {
            let number = local.nextRequestID()
            clones.forwarded(CloneWatch.Question(number: number, request: request, asker: peer))
            outbox.ask(.findClone(of: node, boot), as: number, to: address)
        }
    }

    /// Another process with this node's identity, or a member on its behalf, asks whether this
    /// process is alive.
    private mutating func answerClone(
        _ boot: Boot, request: UInt64, from peer: PeerIdentity
    ) {
        guard boot != local.boot else { return }
        // The answer "alive" makes the asking process exit, so only the process that is registered
        // in the log may give it. Otherwise two duplicates could stop each other.
        guard clones.search == nil, !local.awaitsReadmission,
            state.processes[local.id]?.boot == local.boot
        else { return outbox.reply(.clone(.unsure), as: request, to: peer) }
        if peer.node == local.id, clones.refuse(boot) {
            outbox.log(.cloneRefused(boot, at: peer.address))
        }
        outbox.reply(.clone(.alive(local.boot, at: local.address)), as: request, to: peer)
    }

    /// Handles the messages that detect two processes with the same node id. All messages come here
    /// while this process does that check at startup, and only a notice of removal is handled
    /// besides.
    mutating func dispatchOfClones(
        _ message: BusMessage, from peer: PeerIdentity, at now: Instant
    ) {
        switch message {
        case .request(let id, .findClone(let node, let boot)):
            cloneSought(of: node, boot, request: id, by: peer, at: now)
        case .reply(let id, .clone(let answer)):
            cloneAnswered(answer, to: id, from: peer, at: now)
        case .removed(let revision) where peer.node != local.id:
            removalHeard(at: revision)
        case .hello, .raft, .gossipSync, .request, .reply, .removed, .streamPing, .streamPong,
            .relay, .relayed:
            break
        }
    }
}
