// The leader's own work: it keeps the right voters, frees slots that nobody serves any more, and
// drives jobs. Each round compares the committed state with what is wanted.

@_spi(Mutants) import EmberCluster
import RaftConsensus

extension ClusterEngine {
    mutating func runControllers(at now: Instant) {
        guard raft.isLeader, state.seal == nil, !state.nodes.isEmpty, splitBrain.secondLeader == nil
        else {
            controllers.failovers.stop()
            controllers.evictions = OrderedTable()
            return controllers.jobs.stop()
        }
        // Wait until all committed entries are applied: a job that an older state shows as running
        // may have ended since.
        guard raft.leadsWithFullKnowledge else { return }
        continueReviews(at: now)
        decideFailovers(at: now)
        keepVoters(at: now)
        let hasDiagnosed = diagnoseMembers(at: now)
        adaptLease(at: now)
        if hasDiagnosed || calls.hasEngineChange { return }
        resignIfImpaired(at: now)
        attendArrivals(at: now)
        if followRumors(at: now) || separateAddresses(at: now) || releaseQuarantine(at: now)
            || reportOutages(at: now) || assignNewcomers(at: now)
            || expireFormerLeases(at: now) || confirmClosures(at: now) || reopenUsedSlots(at: now)
        {
            return
        }
        driveJobs(at: now)
    }

    /// The latest revision that every I/O thread of the shard's primary has seen.
    private func seenRevision(of shard: ShardID) -> Revision {
        guard let report = granter.report(of: shard) else { return 0 }
        if Mutant.engineSpeaksForThreads.isPlanted { return report.applied }
        return report.seen
    }

    /// Confirms a closure (an operation's block on client access to some slots) in the log once no
    /// primary can serve those slots any more (see "An operation can close slots to clients" in
    /// DataPath/DESIGN.md).
    ///
    /// A primary that has not heard of a closure serves the slots until its lease ends. It gets no
    /// further lease, because closing has changed the revision of its shard. A former owner may
    /// serve them until their quarantine ends.
    private mutating func confirmClosures(at now: Instant) -> Bool {
        for closure in state.closures where !closure.isInForce {
            var mayBeServed =
                state.quarantine.contains { !$0.slots.intersection(closure.slots).isEmpty }
                || state.shardsServing(closure.slots).contains {
                    seenRevision(of: $0) < closure.revision && now <= granter.latestEnd(of: $0)
                }
            if Mutant.closureConfirmedEarly.isPlanted { mayBeServed = false }
            if mayBeServed { continue }
            let change = ClosureChange(.confirm(closure.id, revision: closure.revision))
            proposeInternally(.changeClosure(change), at: now)
            return true
        }
        return false
    }

    /// Opens the slots of a restore that has found keys of clients in them, and so has failed
    /// without writing. Returns whether it proposed a change.
    private mutating func reopenUsedSlots(at now: Instant) -> Bool {
        let used = state.closures.first { state.jobs[$0.id]?.hasFoundClientKeys == true }
        guard let used else { return false }
        let change = ClosureChange(.reopen(used.slots, seen: used.revision))
        proposeInternally(.changeClosure(change), at: now)
        return true
    }

    /// Makes slots that were taken from a shard assignable again, once its primary has seen the
    /// removal or its lease has expired. Returns whether it proposed a change.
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
