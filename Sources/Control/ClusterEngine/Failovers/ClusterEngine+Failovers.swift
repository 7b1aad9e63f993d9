// How a shard gets another primary (see "Leases" in ClusterEngine/DESIGN.md and
// "Replicas and failover" in ShardReplication/DESIGN.md). The leader decides with
// ``FailoverController``. Every member reports how far its data goes, and pauses until the log has
// decided: that is the work of ``FailoverParticipant``.

@_spi(Mutants) package import EmberCluster
import GossipProtocol
import RaftConsensus
package import WireCodec

extension ClusterEngine {
    // MARK: Leader

    /// Checks every shard that has replicas.
    mutating func decideFailovers(at now: Instant) {
        guard raft.isLeader, raft.leadsWithFullKnowledge else { return }
        let shards = state.shards
        controllers.failovers.forget { shards[$0]?.replicas.isEmpty ?? true }
        controllers.pendingInSyncSets = controllers.pendingInSyncSets.filter {
            $0.value > applied.rawValue
        }
        controllers.cutOffRetries = controllers.cutOffRetries.filter { $0.value > now }
        controllers.barrier.advance(committed: raft.commitIndex, at: now)
        for job in state.jobs where !job.status.isEnded { endIfDone(job, at: now) }
        let jobs = openFailovers
        for shard in shards { decideFailover(of: shard, requestedBy: jobs[shard.id], at: now) }
    }

    private mutating func decideFailover(of shard: Shard, requestedBy job: Job?, at now: Instant) {
        guard !shard.replicas.isEmpty else { return }
        let leaseEnd = granter.latestEnd(of: shard.id)
        if leaseEnd > now { clock.wake(by: leaseEnd.advanced(by: .milliseconds(1))) }
        var view = FailoverController.View(
            shard: shard, leaseEnd: leaseEnd, hasEnded: hasEnded(shard.primary),
            job: job, ready: readySuccessors(of: shard),
            isAppended: calls.isFailingOver(shard.id), isSynchronous: isSynchronous(shard),
            fork: state.failovers[shard.primarySince]?.fork, wallClock: clock.wallTime(at: now))
        if !view.hasEnded, leaseEnd < now {
            view.isExcused = !confirmExpiry(of: shard, leaseEnd, at: now)
        }
        view.isPrimaryMissed =
            takeMissedPrimary(of: shard, at: now) || takeCutOffPrimary(of: shard, at: now)
        // This reads all records of failovers, so skip it for a shard whose primary serves.
        if controllers.failovers.mayReplacePrimary(in: view, at: now) {
            view.restraint = state.restraint(on: shard.id, at: view.wallClock)
        }
        view.stallAllowance = state.settings.stallAllowance
        view.isSyncOrdered = state.settings.durability == .sync
        view.requiresReplicas = state.requiresReplica(shard)
        view.isInSyncSetPending = controllers.pendingInSyncSets[shard.id] ?? 0 > applied.rawValue
        view.nodes = state.nodes
        view.endedAt = view.hasEnded ? gossip.report(of: shard.primary)?.since : nil
        if controllers.failovers.isDeciding(shard.id, since: shard.primarySince) {
            view.state = state
            view.alive = shard.replicas.filter { process(of: $0) != nil }
            let members = [shard.primary] + shard.replicas
            view.loadAdvancedAt = evidence.lastLoadAdvance(of: members)
            view.restartWait = members.compactMap { evidence.restartWaits[$0] }.max() ?? .zero
        }
        view.missingSince = missingSince(of: shard)
        view.closing = evidence.closings[shard.id]
        view.lastJoining = state.archivesStreams ? evidence.joinings[shard.id] : nil
        view.streamEnd = evidence.streamEnd(of: shard)
        if let trail = trail(of: shard) {
            // The lag limit applies only to asynchronous replication. With `sync` durability, any
            // in-sync replica may be promoted.
            if !isSynchronous(shard) {
                view.leastOffset = trail.offset(before: state.settings.lagMax)
            }
            view.trail = trail
        }
        for step in controllers.failovers.nextSteps(for: view, at: now) { take(step, at: now) }
        if let skip = controllers.failovers.skip(in: view, at: now) {
            record(skip, in: view, at: now)
        }
    }

    /// Whether an expired lease may now lead to a failover. The lease may have expired because this
    /// leader or the disks stalled, and not because of the primary. The primary then gets a little
    /// more time to renew it (see "Timeouts follow the machines" in ClusterEngine/DESIGN.md).
    ///
    /// - Returns: Whether the extra time is over.
    private mutating func confirmExpiry(
        of shard: Shard, _ leaseEnd: Instant, at now: Instant
    ) -> Bool {
        if Mutant.ownStallBlamesPrimary.isPlanted { return true }
        // A leader that cannot propose is handing leadership over. The next run tries again.
        if controllers.barrier.isNeeded(after: leaseEnd), let entry = try? raft.proposeBarrier() {
            controllers.barrier.proposed(entry.index, at: now)
        }
        let stalls = holder.delays.history
        let lost = stalls.stalledTime(since: granter.lastRequest(for: shard.id))
        let isConfirmed =
            stalls.runningTime(since: leaseEnd, at: now) >= min(lost, healthLimits.interval)
            && controllers.barrier.isPassed(after: leaseEnd)
        if !isConfirmed { clock.wake(by: now.advanced(by: EngineClock.busyInterval)) }
        return isConfirmed
    }

    private mutating func record(
        _ skip: FailoverController.Skip, in view: FailoverController.View, at now: Instant
    ) {
        let shard = view.shard
        let forecast = FailoverForecast(
            of: shard, among: presentReplicas(of: shard), in: state)
        let skipped = SkippedFailover(
            shard: shard.id, primary: shard.primary, primarySince: shard.primarySince,
            reason: skip.reason, cause: skip.cause,
            candidates: skip.rejected ?? forecast.candidates,
            at: view.wallClock)
        if !state.hasRecorded(skipped) { proposeInternally(.automate(.skip(skipped)), at: now) }
    }

    /// Whether the present primary acknowledges writes with `sync` durability. The setting alone
    /// does not prove that, because the primary may not have applied it yet.
    private func isSynchronous(_ shard: Shard) -> Bool {
        guard state.settings.durability == .sync else { return false }
        if state.hasConfirmedSync(in: shard.id) { return true }
        guard let report = granter.report(of: shard.id) else { return true }
        return report.applied >= state.settings.revision
    }

    /// Returns since when the shard's primary has not been alive according to gossip. Nil unless
    /// replication is asynchronous and some replica is alive.
    private func missingSince(of shard: Shard) -> Instant? {
        guard state.settings.durability == .async, process(of: shard.primary) == nil,
            shard.replicas.contains(where: { process(of: $0) != nil })
        else { return nil }
        return gossip.report(of: shard.primary)?.since
    }

    /// The offsets that the present primary has reported; nil if this leader has not heard from it.
    private func trail(of shard: Shard) -> StreamTrail? {
        guard let report = granter.report(of: shard.id),
            report.key.primarySince == shard.primarySince
        else { return nil }
        return report.trail
    }

    /// For each shard, the first running job that requests its failover. A job whose failover is in
    /// the log counts as finished, even if its end is not recorded yet.
    private var openFailovers: [ShardID: Job] {
        var jobs: [ShardID: Job] = [:]
        for job in state.jobs where !job.status.isEnded {
            guard case .failover(let request) = job.kind, jobs[request.shard] == nil,
                !state.failovers.contains(where: { $0.account.job == job.id })
            else { continue }
            jobs[request.shard] = job
        }
        return jobs
    }

    /// The replicas that could take over now, according to the log and gossip.
    func readySuccessors(of shard: Shard) -> [NodeID] {
        shard.inSync.filter { $0.node != shard.primary && process(of: $0.node) == $0.boot }
            .map(\.node)
    }

    /// The processes of the replicas that are alive.
    private func presentReplicas(of shard: Shard) -> [NodeID: Boot] {
        Dictionary(
            uniqueKeysWithValues: shard.replicas.compactMap { node in
                process(of: node).map { (node, $0) }
            })
    }

    /// The running process of the node; nil while the node is not alive.
    func process(of node: NodeID) -> Boot? {
        if node == local.id { return local.boot }
        return gossip.report(of: node).flatMap { $0.health == .alive ? $0.boot : nil }
    }

    /// The primary of the shard has come back as another process, which asks for the lease.
    mutating func primaryReturned(to shard: Shard, hasProof: Bool, at now: Instant) {
        guard raft.leadsWithFullKnowledge else { return }
        controllers.failovers.returned(to: shard, hasProof: hasProof, at: now)
        decideFailover(of: shard, requestedBy: openFailovers[shard.id], at: now)
    }

    private mutating func endIfDone(_ job: Job, at now: Instant) {
        guard case .failover(let request) = job.kind else { return }
        let status: Job.Status
        if let record = state.failovers.first(where: { $0.account.job == job.id }) {
            let reason =
                "the primary restarted with the most recent data, so it remains the primary"
            // An unsafe failover asks for an end to the wait, whichever member has the most data.
            let isKept =
                record.primary == record.formerPrimary && request.successor == nil
                && request.mode != .unsafe
            status = isKept ? .failed(.notReady(reason)) : .succeeded
        } else if let shard = state.shards[request.shard] {
            if shard.primary == request.successor {
                status = .succeeded
            } else if let mismatch = request.mismatch(with: shard) {
                status = .failed(mismatch)
            } else {
                guard shard.replicas.isEmpty else { return }
                status = .failed(.notReady("the shard has no replica"))
            }
        } else {
            status = .failed(.unknownShard(request.shard))
        }
        take(.end(job.id, status), at: now)
    }

    private mutating func take(_ step: FailoverStep, at now: Instant) {
        switch step {
        case .quiesce(let node, let request):
            let id = local.nextRequestID()
            controllers.failovers.asked(request.shard, under: id)
            if node == local.id {
                quiesceRequested(request, as: id, by: nil, at: now)
            } else {
                outbox.ask(.quiesce(request, raft.term), as: id, to: state.nodes[node]?.address)
            }
        case .resume(let node, let shard):
            if node == local.id {
                resumeAsked(shard, at: now)
            } else if let address = state.nodes[node]?.address {
                outbox.ask(.resume(shard, raft.term), as: local.nextRequestID(), to: address)
            }
        case .inform(let node): inform(node, at: now)
        case .append(let failover): proposeInternally(.failOver(failover), at: now)
        case .end(let job, let status):
            let isProposed = calls.isEnding(job)
            if !isProposed {
                proposeInternally(.endJob(job, status, at: clock.wallTime(at: now)), at: now)
            }
        }
    }

    /// Sends a node the applied index, so that it fetches the new entries without delay. Only
    /// members of the Raft group learn of commits at once by themselves.
    mutating func inform(_ node: NodeID, at now: Instant) {
        guard node != local.id, let address = state.nodes[node]?.address else { return }
        outbox.send(.reply(id: local.nextRequestID(), .standing(standing(at: now))), to: address)
    }

    /// A member reports how many bytes of its key files it has read since it started.
    mutating func loadReported(_ byteCount: UInt64, by peer: PeerIdentity, at now: Instant) {
        if Mutant.loadingPrimaryGivenUp.isPlanted { return }
        guard state.nodes[peer.node] != nil else { return }
        evidence.loaded(byteCount, by: peer.node, peer.boot, at: now)
    }

    /// A member reports that its data is paused.
    ///
    /// - Parameter id: The id of the request that the member answers.
    mutating func memberQuiesced(
        _ quiesced: QuiescedMember, to id: UInt64, of node: NodeID, _ boot: Boot, at now: Instant
    ) {
        guard raft.isLeader, raft.leadsWithFullKnowledge,
            controllers.failovers.isAnswer(to: id, in: quiesced.request.shard)
        else { return }
        let process = NodeProcess(id: node, boot: boot, place: quiesced.place)
        controllers.failovers.quiesced(
            FailoverPlan.Answer(process: process, report: quiesced.report), of: quiesced.request,
            at: now)
        guard let shard = state.shards[quiesced.request.shard] else { return }
        decideFailover(of: shard, requestedBy: openFailovers[shard.id], at: now)
    }

    // MARK: Members

    /// Says how many bytes of its key files this process has read so far.
    package mutating func keys(haveLoaded byteCount: UInt64) {
        dataPath.keys(haveLoaded: byteCount)
    }

    /// Tells the leader how far this node has loaded its keys, so that a failover waits for it.
    mutating func reportLoad(at now: Instant) {
        guard let byteCount = dataPath.takeLoadReport(at: now), state.featureLevel >= .eighth,
            let leader
        else { return }
        if raft.isLeader { return loadReported(byteCount, by: peerIdentity, at: now) }
        outbox.ask(.loading(byteCount: byteCount), as: 0, to: address(of: leader))
    }

    /// Handles the leader's request, during a failover, that this node pause its commands and
    /// replication and report its replication offset.
    mutating func quiesceRequested(
        _ request: QuiesceRequest, as id: UInt64, by peer: PeerIdentity?, at now: Instant
    ) {
        // Ignore the request until this node has applied the same primary as the leader, because it
        // may not know its own role before.
        guard let shard = state.nodes[local.id].flatMap({ state.shards[$0.shard] }),
            shard.id == request.shard, shard.primarySince == request.primarySince
        else { return }
        let question = FailoverParticipant.Question(request: request, id: id, asker: peer)
        if participant.repeated(question) { return answerQuiesced(at: now) }
        let pause = DataPauseID(rawValue: local.nextRequestID())
        participant.beginPause(for: question, as: pause, at: now)
        outbox.add(.quiesce(request, as: pause))
        clock.wake(by: participant.deadline)
    }

    /// The data of this node is paused, as ``EngineAction/quiesce(_:as:)`` has asked.
    package mutating func quiesced(_ id: DataPauseID, _ report: StreamReport, at now: Instant) {
        guard !local.isAdopting, participant.quiesced(id, report) else { return }
        // No thread executes anything for clients now, so the lease can be given back.
        if leaseKey != nil, report.isComplete { holder.release() }
        answerQuiesced(at: now)
        clock.markDirty(at: now)
    }

    private mutating func answerQuiesced(at now: Instant) {
        guard let (report, question) = participant.answer else { return }
        let quiesced = QuiescedMember(request: question.request, place: local.place, report: report)
        if let asker = question.asker {
            outbox.reply(.quiesced(quiesced), as: question.id, to: asker)
        } else {
            memberQuiesced(quiesced, to: question.id, of: local.id, local.boot, at: now)
        }
    }

    mutating func resumeAsked(_ shard: ShardID, at now: Instant) {
        if participant.isPaused(for: shard) { resumeData(at: now) }
    }

    /// Ends the pause of this node's data if the log has decided the shard's next primary.
    mutating func endDecidedPause(at now: Instant) {
        guard participant.isDecided(in: state.shards) else { return }
        resumeData(at: now)
        participant.primaryFound(at: now)
    }

    /// Resumes client commands and replication after a failover pause, in whatever role this node
    /// has now.
    mutating func resumeData(at now: Instant) {
        participant.resume(isPrimary: leaseKey != nil, at: now)
        holder.forgetOldLease(at: now)
        outbox.add(.resume)
        renewLeaseSoon(at: now)
    }
}

extension Job.Kind {
    func isFailover(of shard: ShardID) -> Bool {
        if case .failover(let request) = self { request.shard == shard } else { false }
    }
}
