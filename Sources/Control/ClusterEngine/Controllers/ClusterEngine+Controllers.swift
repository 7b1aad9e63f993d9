// The leader's own work: it keeps the right voters, frees slots that nobody serves any more, and
// drives jobs. Each round compares the committed state with what is wanted.

@_spi(Mutants) import EmberCluster
import RaftConsensus

extension ClusterEngine {
    mutating func runControllers(at now: Instant) {
        guard raft.isLeader, state.seal == nil, !state.nodes.isEmpty, splitBrain.secondLeader == nil
        else {
            controllers.failovers.stop()
            return controllers.jobs.stop()
        }
        // A job that an older state shows under way may have ended since.
        guard raft.leadsWithFullKnowledge else { return }
        decideFailovers(at: now)
        keepVoters(at: now)
        let hasDiagnosed = diagnoseMembers(at: now)
        adaptLease(at: now)
        if hasDiagnosed || calls.hasEngineChange { return }
        resignIfImpaired(at: now)
        attendArrivals(at: now)
        if followRumors(at: now) || separateAddresses(at: now) || releaseQuarantine(at: now)
            || reportOutages(at: now) || assignNewcomers(at: now)
            || expireFormerLeases(at: now)
        {
            return
        }
        driveJobs(at: now)
    }

    /// The revision that no I/O thread of the shard's primary is behind.
    private func seenRevision(of shard: ShardID) -> Revision {
        guard let report = granter.report(of: shard) else { return 0 }
        if Mutant.engineSpeaksForThreads.isPlanted { return report.applied }
        return report.seen
    }

    /// Frees slots whose former owner has seen the removal, or can hold no lease.
    private mutating func releaseQuarantine(at now: Instant) -> Bool {
        for entry in state.quarantine {
            let release = entry.release(
                seen: seenRevision(of: entry.shard),
                leaseEnd: granter.latestEnd(of: entry.shard), at: now)
            guard let release else { continue }
            proposeInternally(release, at: now)
            return true
        }
        return false
    }
}
