// Gossip confirms the leader to the nodes outside the Raft group (see "A quiet node does a fixed
// amount of work" in ClusterEngine/DESIGN.md). Each ping and each answer says how long ago some
// node has heard the leader.

import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

extension ClusterEngine {
    /// The age of a sighting leaves out the time that its packets were under way. Without a limit
    /// on the hops, nodes that are cut off together could keep a sighting young for ever.
    private static let hopLimit: UInt8 = 6
    /// Each hop adds this to the age, so that an echo does not replace the sighting that it
    /// repeats.
    private static let hopTime = Duration.milliseconds(10)
    /// Sightings are nearly always younger than the lower bound at the default lease. The upper
    /// bound leaves a second for an answer before a replica can lose contact (``ContactWatch``).
    private static let confirmationTimeouts = Duration.milliseconds(1_500)...Duration.seconds(2)

    /// An observer asks the leader itself when its confirmation is this old.
    var confirmationTimeout: Duration {
        let bounds = Self.confirmationTimeouts
        return min(max(leaseLength, bounds.lowerBound), bounds.upperBound)
    }

    /// How long a confirmation names the leader. A sighting may already be a second old when the
    /// leader fails, and a node that relies on gossip must still outlast the election.
    var hintLifetime: Duration {
        guard isObserver, leaseKey == nil else { return leaderTimeout }
        return max(leaderTimeout, confirmationTimeout + .seconds(1))
    }

    // MARK: Sending

    /// The sighting for this node's next packet; nil if it has no recent one.
    func sighting(at now: Instant) -> LeaderSighting? {
        guard let hint = latestConfirmation(at: now), hint.hopCount < Self.hopLimit else {
            return nil
        }
        let age = max(.zero, hint.confirmedAt.duration(to: now))
        guard age < confirmationTimeout else { return nil }
        return LeaderSighting(
            leader: hint.leader.rawValue, term: hint.term.rawValue,
            committed: hint.committed.rawValue, timeline: sightedTimeline,
            ageMilliseconds: UInt16(age.wholeMilliseconds), hopCount: hint.hopCount + 1)
    }

    private func latestConfirmation(at now: Instant) -> LeaderGuide.Hint? {
        guard isFed(at: now) else { return guide.hint }
        // A leader that wakes from a freeze may have been replaced, so only its quorum counts. A
        // forced leader may be the second one, which nobody must follow.
        let heard = raft.isLeader ? raft.status.quorumContact : raft.lastHeardLeader
        guard let leader = raft.leader, let heard, !isForcedSoleVoter else { return nil }
        var hint = LeaderGuide.Hint(leader: leader, term: raft.term, confirmedAt: min(heard, now))
        // A member that is catching up must not confirm the leader to a node that lags too.
        hint.committed = raft.isLeader ? applied : max(applied, guide.contact.heardCommit)
        return hint
    }

    private var sightedTimeline: UInt32 { UInt32(truncatingIfNeeded: state.timeline.id) }

    // MARK: Receiving

    /// Takes the sighting as a confirmation of the leader, if this node has the entries that were
    /// committed by then. Otherwise it fetches them first. So a replica that gets datagrams, but no
    /// entries, loses contact.
    mutating func sightingHeard(_ sighting: LeaderSighting, from sender: NodeID, at now: Instant) {
        let age = Duration.milliseconds(sighting.ageMilliseconds) + Self.hopTime
        var hint = LeaderGuide.Hint(
            leader: RaftID(sighting.leader), term: Term(sighting.term),
            confirmedAt: now.advanced(by: .zero - age))
        hint.committed = LogIndex(sighting.committed)
        hint.hopCount = sighting.hopCount
        // After a freeze of this process, packets are much older than they say.
        guard isObserver, sighting.timeline == sightedTimeline, !isFenced, !local.awaitsReadmission,
            !outbox.routes.mayHaveOldMessages(at: now), gossip.health(of: sender) != nil
        else { return }
        // Sightings arrive in any order, so an older one must not lower what this node has to apply
        // before it regains contact.
        noteCommitted(through: max(hint.committed, guide.contact.heardCommit))
        guard hint.committed <= raft.commitIndex else {
            return wantGossiped(hint.committed, from: sender, at: now)
        }
        guard !isFed(at: now), hint.term >= raft.lastPosition.term, hint.leader != local.raftID,
            guide.hint != nil || age < leaderTimeout
        else { return }
        if guide.confirm(hint) { leaderChanged(to: hint.leader, in: hint.term, at: now) }
    }

    // MARK: Without sightings

    /// When this observer asks the leader, unless a confirmation comes first.
    func confirmationDeadline(at now: Instant) -> Instant? {
        guard isObserver, holder.unansweredSince == nil, !isFed(at: now) else { return nil }
        return guide.hint?.confirmedAt.advanced(by: confirmationTimeout)
    }

    /// Asks only the leader, because gossip has not confirmed it in time. Gossip may be too slow
    /// for that, datagrams may be blocked, or the other nodes may run a release without sightings.
    mutating func askForConfirmation(at now: Instant) {
        guard let due = confirmationDeadline(at: now), due <= now,
            guide.isSearchDue(every: answerTimeout, at: now), let leaderAddress
        else { return }
        for address in guide.seek(among: [leaderAddress], limit: 1, at: now) {
            outbox.ask(.standing, as: 0, to: address)
        }
    }
}
