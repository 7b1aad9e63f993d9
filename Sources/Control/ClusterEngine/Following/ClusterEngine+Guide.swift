// How a node finds the leader if it gets no heartbeats from it.
//
// A member of the Raft group is *fed*: the leader's heartbeats reach it. Lease grants and gossip
// confirm the leader to the other nodes (`ClusterEngine+Sightings.swift`). A node without a
// confirmation asks the members that it knows. Each answer also carries the sender's applied index,
// so that the node keeps up with the log.

@_spi(Mutants) package import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// In a large cluster, a node outside the Raft group asks only so many members at a time. All
    /// nodes search together when the leader fails, and must leave the voters time for the
    /// election.
    private static let searchLimit = 3

    /// Whether this node is outside the Raft group.
    var isObserver: Bool { !raft.configuration.contains(local.raftID) }

    /// Whether the leader itself keeps this node up to date.
    func isFed(at now: Instant) -> Bool {
        guard !local.awaitsReadmission, !isFenced else { return false }
        if raft.isLeader { return true }
        guard let heard = raft.lastHeardLeader else { return false }
        return heard.advanced(by: settings.raft.electionTimeout) > now
    }

    /// The presumed leader: this node, the one that it follows, or the one that others follow.
    var leader: RaftID? {
        if let own = raft.leader, raft.term >= guide.hint?.term ?? .zero { return own }
        return guide.hint?.leader
    }

    var leaderAddress: NodeAddress? { leader.flatMap { address(of: $0) } }

    /// The term in which ``leader`` leads.
    var leaderTerm: Term {
        guard raft.leader == nil, let hint = guide.hint else {
            return max(raft.term, guide.hint?.term ?? .zero)
        }
        return hint.term
    }

    /// Whether the leader of `term` has been replaced. Its requests are ignored then: a leader that
    /// wakes from a freeze does not know yet that it was replaced, finds all leases expired, and
    /// would pause every shard.
    ///
    /// Only a recently confirmed term counts, because terms can go back when an operator forces a
    /// new quorum.
    func knowsLeader(after term: Term, at now: Instant) -> Bool {
        term < (isFed(at: now) ? raft.term : guide.hint?.term ?? .zero)
    }

    /// Whether nothing has been heard of a leader for so long that a lease would have run out.
    func isLost(at now: Instant) -> Bool {
        if isFed(at: now) { return false }
        if raft.configuration.isVoter(local.raftID), raft.leader != nil { return false }
        let confirmed = guide.hint?.confirmedAt ?? .zero
        return confirmed.advanced(by: hintLifetime) <= now
    }

    /// Whether nothing has been heard of a leader for this time, however long the lease is. An
    /// observer waits at least as long as a confirmation may take in a healthy cluster.
    func hasMissedLeader(for duration: Duration, at now: Instant) -> Bool {
        let heard = max(raft.lastHeardLeader ?? .zero, guide.hint?.confirmedAt ?? .zero)
        let least = isObserver ? confirmationTimeout + answerTimeout : .zero
        return heard.advanced(by: max(duration, least)) <= now
    }

    // MARK: Standing

    func standing(applied shown: LogIndex? = nil, at now: Instant) -> NodeStanding {
        var hint = stateMachine.topologyHint
        if Mutant.oldHashReported.isPlanted { hint.revision = state.revision }
        let leader = isFed(at: now) ? raft.leader : nil
        return NodeStanding(
            leader: isForcedSoleVoter ? local.raftID : leader, term: raft.term,
            applied: shown ?? applied, hint: hint)
    }

    mutating func standingAsked(as id: UInt64, by peer: PeerIdentity, at now: Instant) {
        guard splitBrain.mayAnswer(peer) else { return }
        // Report index zero to a peer that this node may not send entries to. Otherwise the peer
        // would ask for them in vain.
        let shown = maySendRaft(to: peer.node, at: now) ? applied : .zero
        outbox.reply(.standing(standing(applied: shown, at: now)), as: id, to: peer)
    }

    /// Handles another node's report of its leader, its term and its applied index.
    mutating func standingHeard(
        _ standing: NodeStanding, from peer: PeerIdentity, at now: Instant
    ) {
        let speaker = state.nodes[peer.node]?.raftID
        let isLeader = speaker != nil && speaker == standing.leader?.rawValue
        // An operator has forced this node to be the only voter, so any other leader means a split
        // brain.
        if isForcedSoleVoter {
            let namesOther = standing.leader != nil && standing.leader != local.raftID
            splitBrain.answered(by: peer.node, namingOtherLeader: namesOther, at: now)
            if isLeader { secondLeaderFound(peer, at: now) }
            return
        }
        noteCommitted(through: standing.applied)
        if let speaker, standing.leader == nil {
            guide.isolation.hasNoLeader(RaftID(speaker), at: now)
        }
        if isLeader { compareTopology(with: standing.hint, of: peer, at: now) }
        // A voter that gets heartbeats from the leader has no need to fetch entries. A learner goes
        // on, because it may just have been removed from the Raft group, and the leader announces a
        // failover only once.
        guard !isFed(at: now) || learnerFeedEnd != nil else { return }
        if !isFed(at: now), let leader = standing.leader {
            var hint = LeaderGuide.Hint(leader: leader, term: standing.term, confirmedAt: now)
            hint.committed = standing.applied
            if guide.confirm(hint) { leaderChanged(to: leader, in: standing.term, at: now) }
        }
        // To spare the leader, fetch the entries from other nodes first, unless clients wait.
        let isUrgent = areClientsWaiting
        let source = isLeader && !isUrgent ? nil : peer.address
        want(standing.applied, from: source, isUrgent: isUrgent, at: now)
    }

    /// Another node says that entries up to here are committed.
    mutating func noteCommitted(through index: LogIndex) {
        recovery.noteCommitted(through: index)
        guide.isolation.noteCommitted(through: index)
        guide.contact.noteCommitted(through: index)
    }

    /// Whether clients of this node wait for the log to decide the primary of its shard, or the
    /// owner of moving slots.
    private var areClientsWaiting: Bool {
        participant.isPaused || state.pausedSlots.contains { $0.move.source == leaseKey?.shard }
            || state.openSlots.contains { $0.involves(leaseKey?.shard) }
    }

    /// Another leader is known, or none.
    mutating func leaderChanged(to leader: RaftID?, in term: Term, at now: Instant) {
        outbox.log(.leaderChanged(leader.flatMap { addresses.node(of: $0) }, term: term.rawValue))
        outbox.invalidateView()
        calls.leaderChanged()
        transfers.leaderChanged()
        // The new leader can grant a lease, so do not wait for the next regular renewal.
        renewLeaseSoon(at: now)
    }

    // MARK: Seeking

    /// Without a leader this node asks the voters that its log names. A voter that has a leader
    /// names it, the leader itself learns where this node is, and a node that was removed while it
    /// was away learns that.
    mutating func seekLeader(at now: Instant) {
        guard isSeeking(at: now) || isForcedSoleVoter else { return askForConfirmation(at: now) }
        let isSparing = isObserver && state.isLarge
        let isSlow =
            raft.configuration.isVoter(local.raftID)
            || isSparing && leaseKey == nil && calls.isEmpty
        var interval = isSlow ? settings.searchInterval : settings.searchInterval / 3
        if repeatsSlowly { interval = settings.searchInterval * 3 }
        guard guide.isSearchDue(every: interval, at: now) else { return }
        let members = knownMembers()
        let limit = isSparing ? Self.searchLimit : .max
        for address in guide.seek(among: members, limit: limit, at: now) {
            outbox.ask(.standing, as: 0, to: address)
        }
    }

    /// Whether this node searches for the leader. No node of a quiet cluster does.
    package func isSeeking(at now: Instant) -> Bool {
        guard !isFed(at: now) else { return false }
        guard let hint = guide.hint else { return true }
        if let asked = holder.unansweredSince { return asked.advanced(by: answerTimeout) <= now }
        let timeout = isObserver ? confirmationTimeout + answerTimeout : .seconds(1)
        return hint.confirmedAt.advanced(by: timeout) <= now
    }

    /// How long the leader may take to answer. It may hold a grant back until its next heartbeat.
    var answerTimeout: Duration { settings.raft.heartbeatInterval * 5 / 2 }

    /// The voters, and one other node, in case this node has been away so long that no voter is
    /// left.
    private mutating func knownMembers() -> [NodeAddress] {
        if isForcedSoleVoter { return state.nodes.filter { $0.id != local.id }.map(\.address) }
        let configuration = raft.configuration
        var members = configuration.members
            .filter { $0 != local.raftID && configuration.isVoter($0) }
            .compactMap { address(of: $0) }
        // Each node begins at another voter, to spread the load.
        let start = Int(local.raftID.rawValue % UInt64(max(1, members.count)))
        members = Array(members[start...] + members[..<start])
        if let other = anybody() { members.append(other) }
        return members
    }

    /// Returns the address of a random other node that this one knows; nil if there is none.
    mutating func anybody() -> NodeAddress? {
        let others = state.nodes.count - (state.nodes[local.id] == nil ? 0 : 1)
        if others > 0 {
            let start = Int.random(in: 0..<state.nodes.count, using: &random)
            let pick = state.nodes[start]
            return pick.id == local.id
                ? state.nodes[(start + 1) % state.nodes.count].address : pick.address
        }
        return addresses.acquaintances.randomElement(using: &random) ?? local.identity.contact
    }
}
