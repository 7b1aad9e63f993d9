// How long leases last (DESIGN D5).
//
// The log has the length, and each grant names it. After a lowering, the log also keeps the former
// length until a leader has waited that long. So every leader knows a bound for the leases of its
// predecessors.
//
// Below feature level 7 each node has a length of its own, and says it on its streams. A leader
// grants the shortest that it has heard of, and its successor waits for the longest. Their quorums
// share a voter, so that is safe unless this voter has lowered its length in between, or runs an
// older binary. The entry that raises the level has the longest length of all members.

@_spi(Mutants) import EmberCluster
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// The longest lease that this node grants or holds now.
    package var leaseLength: Duration {
        if Mutant.ownLeaseLengthCounts.isPlanted { return settings.leaseLength }
        return state.settings.leaseLength ?? timings.leaseLengths.lowerBound
    }

    /// The leader counts as missing after this time without a word of it.
    var leaderTimeout: Duration { max(leaseLength, settings.leaseLengthMin) }

    /// How long the lease may last that the peer gets for its request.
    ///
    /// - Parameter peer: Nil for this node.
    func leaseLength(for peer: PeerIdentity?, at now: Instant) -> Duration {
        // An older binary counts by a length that nobody else knows.
        guard let peer, peer.timing == nil, state.settings.leaseLength == nil else {
            return leaseLength
        }
        return timings.longestLease(at: now)
    }

    /// The longest lease that a former leader may have granted.
    ///
    /// - Parameter entries: Those of the log that are not applied. This leader will commit them.
    func inheritedLeaseLength(
        after entries: some Sequence<RaftEntry<ClusterCommand>>, at now: Instant
    ) -> Duration {
        if Mutant.ownLeaseLengthCounts.isPlanted { return settings.leaseLength }
        var decided = state
        decided.apply(entries)
        if Mutant.formerLeaseForgotten.isPlanted { decided.settings.formerLease = nil }
        return decided.settings.longestLease ?? timings.longestLease(at: now)
    }

    /// A member has spoken, and its stream has said its settings.
    mutating func noteTiming(of peer: PeerIdentity, at now: Instant) {
        if Mutant.peerLeaseLengthIgnored.isPlanted { return }
        timings.heard(peer, among: state.nodes, at: now)
        guard raft.isLeader, local.level ?? .oldest < .seventh else { return }
        granter.inherit(timings.longestLease(at: now))
    }

    /// Takes the former length out of the log when its leases have ended.
    ///
    /// - Returns: Whether a change was proposed.
    mutating func expireFormerLeases(at now: Instant) -> Bool {
        guard let former = state.settings.formerLease else { return false }
        var end = granter.end(of: former, at: now)
        if Mutant.formerLeaseExpiredEarly.isPlanted { end = .zero }
        guard end < now else { return false }
        proposeInternally(.expireLeases(before: former.revision), at: now)
        return true
    }

    /// Nil if this node's settings fit the cluster.
    var timingConflict: TimingConflict? {
        if let length = state.settings.leaseLength {
            guard length < settings.leaseLengthMin else { return nil }
            return .shortLease(length, electionTimeout: settings.raft.electionTimeout)
        }
        guard let node = leader.flatMap({ addresses.node(of: $0) }),
            let length = timings[node]?.leaseLength, length != settings.leaseLength
        else { return nil }
        return .otherLease(own: settings.leaseLength, ofLeader: length)
    }
}
