// How long leases last (see "Leases" in ClusterEngine/DESIGN.md and "Timeouts follow the machines"
// in ClusterEngine/DESIGN.md).
//
// The lease length is stored in the Raft log, and each grant states it. After the length is
// lowered, the log also keeps the former length until a leader has waited that long. So a new
// leader always knows how long the leases of its predecessors can last.

@_spi(Mutants) import EmberCluster
import RaftConsensus

extension ClusterEngine {
    /// The longest lease that this node grants or holds now.
    package var leaseLength: Duration {
        if Mutant.ownLeaseLengthCounts.isPlanted { return settings.leaseLength }
        return state.settings.effectiveLease ?? settings.leaseLength
    }

    /// The leader counts as missing when nothing has been heard of it for this long.
    var leaderTimeout: Duration { max(leaseLength, settings.leaseLengthMin) }

    /// The longest lease that a former leader may have granted.
    ///
    /// - Parameter entries: The unapplied entries of the log, which this leader will commit.
    func inheritedLeaseLength(after entries: some Sequence<RaftEntry<ClusterCommand>>) -> Duration {
        if Mutant.ownLeaseLengthCounts.isPlanted { return settings.leaseLength }
        var decided = state
        decided.apply(entries)
        if Mutant.formerLeaseForgotten.isPlanted { decided.settings.formerLease = nil }
        return decided.settings.longestLease ?? settings.leaseLength
    }

    /// Proposes a longer lease while the members' machines stall, and a shorter one afterwards.
    mutating func adaptLease(at now: Instant) {
        guard !calls.isAdaptingLease,
            let length = controllers.lease.nextLength(
                needed: controllers.health.neededLease, isForming: isFormingLargeCluster,
                state.settings, at: now)
        else { return }
        proposeInternally(.automate(.adaptLease(length)), at: now)
    }

    private var isFormingLargeCluster: Bool {
        guard state.slots.assignedCount == 0 || controllers.lease.isRaisedForForming else {
            return false
        }
        if state.awaitsFounders {
            return settings.forming.founders.count > ClusterState.smallClusterLimit
        }
        return controllers.jobs.runningIDs.contains { id in
            guard let job = state.jobs[id], case .bootstrap(let manifest) = job.kind else {
                return false
            }
            return !job.status.isEnded && manifest.nodes.count > ClusterState.smallClusterLimit
        }
    }

    /// After the lease length was lowered, proposes to forget the former, longer length once all
    /// leases of that length have expired.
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

    /// The conflict if the cluster's lease is too short for this node's election timeout; otherwise
    /// nil.
    var timingConflict: TimingConflict? {
        guard let length = state.settings.effectiveLease, length < settings.leaseLengthMin else {
            return nil
        }
        return .shortLease(
            length, electionTimeout: settings.raft.electionTimeout,
            minimum: settings.leaseLengthMin)
    }
}
