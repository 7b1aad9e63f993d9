@_spi(Mutants) import EmberCluster
import WireCodec

/// An action that the leader takes during a failover.
enum FailoverStep: Equatable, Sendable {
    /// Pause the member's commands and replication, and ask for its replication offset.
    case quiesce(NodeID, QuiesceRequest)
    /// End the member's pause, because the attempt was given up.
    case resume(NodeID, ShardID)
    /// Inform the member that the log has decided. It resumes once it has applied the entry.
    case inform(NodeID)
    case append(Failover)
    case end(JobID, Job.Status)
}

/// Gives shards another primary (see "Leases" in ClusterEngine/DESIGN.md and
/// "Replicas and failover" in ShardReplication/DESIGN.md).
///
///     releasing → collecting   the primary was asked to stop, and has
///     releasing → fencing      it does not answer: wait for the end of its lease, unless graceful
///     fencing → collecting     it certainly serves nothing any more
///     collecting → appended    the members have reported how far their data goes
///
/// From the beginning of an attempt until its end, the leader renews no lease of the shard. The
/// controller keeps nothing that the log does not show: a new leader begins anew.
struct FailoverController: Sendable {
    private struct Return {
        /// The revision at which the returned node became the primary. The record is dropped when
        /// the shard gets another primary.
        let primarySince: Revision
        /// Whether the former process has certainly ended.
        let hasProof: Bool
        /// When the new process first asked for the shard's lease.
        let at: Instant
    }

    /// How long the leader waits for the members' reports before it decides without them.
    static let collectingTime = Duration.milliseconds(100)
    /// How long a primary may take to stop for a handover, and how long its replicas may take to
    /// catch up. Clients wait meanwhile.
    static let handoverTime = Duration.seconds(1)
    /// How long an operation waits for a replica that could take over. The primary serves
    /// meanwhile.
    static let readyWait = Duration.seconds(5)
    /// How long a handover waits after a replica has joined the in-sync set (see "The archive" in
    /// KeyArchive/DESIGN.md). After a full sync, the replica's append-only log does not reach back
    /// to the end of the archive, so the archive must first advance past the full sync. The primary
    /// serves meanwhile.
    static let archiveWait = Duration.seconds(3)
    private static let retryInterval = Duration.milliseconds(50)
    /// The time between two attempts, in which the old primary may renew its lease.
    private static let pause = Duration.milliseconds(300)

    /// How long to wait, after a whole shard has restarted, for members that may have more data.
    private let restartWait: Duration
    private var attempts = OrderedTable<FailoverAttempt>()
    /// Primaries that have come back as other processes and ask for their shards.
    private var returned: [ShardID: Return] = [:]
    /// Since when restarted members wait for others that may have more data. The revision is that
    /// of the last primary.
    private var waitStarts: [ShardID: (primarySince: Revision, at: Instant)] = [:]
    /// Operations that wait until a replica could take over.
    private var deferredJobs: [ShardID: (job: JobID, since: Instant)] = [:]
    /// Failed operations. The log may not have their end yet.
    private var failures: [ShardID: (job: JobID, reason: ClusterError)] = [:]
    /// The earliest time of each shard's next attempt.
    private var pauses: [ShardID: Instant] = [:]
    /// The starts of unplanned failovers whose attempts have found no successor so far.
    private var starts: [ShardID: FailoverAttempt.Start] = [:]
    private var skips = SkipWatch()
    /// The members that the last attempt has found unfit.
    private var rejected: [ShardID: [FailoverCandidate]] = [:]

    init(restartWait: Duration) { self.restartWait = restartWait }

    var isBusy: Bool { !attempts.isEmpty || !deferredJobs.isEmpty }

    /// Whether the shard's lease must not be renewed.
    ///
    /// - Parameter since: The `primarySince` of the primary that asks. It is compared because a new
    ///   primary may ask before the attempt that chose it has been cleaned up.
    func isDeciding(_ shard: ShardID, since: Revision) -> Bool {
        attempts[shard]?.primarySince == since
    }

    /// Whether an automatic failover may be due, so that ``View/restraint`` matters.
    func mayReplacePrimary(in view: View, at now: Instant) -> Bool {
        view.isPrimaryMissed || fence(in: view, at: now) != nil
    }

    /// This node does not lead, so it decides nothing.
    mutating func stop() { self = FailoverController(restartWait: restartWait) }

    func checkInvariants() { for attempt in attempts { attempt.checkInvariants() } }

    // MARK: Inputs

    /// Extends the timeouts after this process has stalled, because answers may be waiting in its
    /// sockets.
    mutating func stalled(for length: Duration) {
        for attempt in attempts { attempts[attempt.id]?.stalledTime += length }
    }

    /// Notes the number of a request that was sent to a member of the shard.
    mutating func asked(_ shard: ShardID, under number: UInt64) {
        attempts.update(shard) { $0.firstRequest = $0.firstRequest ?? number }
    }

    /// Whether the request with this number belongs to the present attempt.
    func isAnswer(to number: UInt64, in shard: ShardID) -> Bool {
        attempts[shard]?.firstRequest.map { $0 <= number } ?? false
    }

    /// A member reports that its data is paused.
    mutating func quiesced(
        _ answer: FailoverPlan.Answer, of request: QuiesceRequest, at now: Instant
    ) {
        attempts.update(request.shard) { attempt in
            guard attempt.primarySince == request.primarySince else { return }
            attempt.answers[answer.process.id] = answer
        }
    }

    /// Notes that a new process of the shard's primary, unknown to the log, asks for the lease.
    ///
    /// - Parameter hasProof: The process that the log names has certainly ended.
    mutating func returned(to shard: Shard, hasProof: Bool, at now: Instant) {
        let last = returned[shard.id].flatMap { $0.primarySince == shard.primarySince ? $0 : nil }
        returned[shard.id] = Return(
            primarySince: shard.primarySince, hasProof: hasProof, at: last?.at ?? now)
    }

    /// Advances the failover of one shard that has replicas, or begins one.
    mutating func nextSteps(for view: View, at now: Instant) -> [FailoverStep] {
        let id = view.shard.id
        if returned[id]?.primarySince != view.shard.primarySince { returned[id] = nil }
        if waitStarts[id]?.primarySince != view.shard.primarySince { waitStarts[id] = nil }
        let mayServe = returned[id] == nil && fence(in: view, at: now) == nil
        if mayServe || starts[id]?.primarySince != view.shard.primarySince { starts[id] = nil }
        if let attempt = attempts[id], attempt.primarySince != view.shard.primarySince {
            _ = end(attempt, at: now)
            return attempt.asked.map { .inform($0) }
        }
        if view.isAppended { return [] }
        // The log has refused the entry, so the reports of the members are outdated.
        if let attempt = attempts[id], attempt.isProposed { return end(attempt, at: now) }
        if attempts[id] == nil { begin(for: view, at: now) }
        guard var attempt = attempts[id] else { return endAgain(view) }
        if let job = attempt.job, view.job?.id != job { return end(attempt, at: now) }
        // Drop the answers of former members: a node that leaves the shard discards its data, even
        // if it comes back at once.
        let members = [view.shard.primary] + view.shard.replicas
        attempt.answers = attempt.answers.filter { members.contains($0.key) }
        let steps = advance(&attempt, in: view, at: now)
        if attempts[id] != nil { attempts[id] = attempt }
        return steps
    }

    /// Forgets the shards that are gone or have lost their replicas, because they cannot fail over.
    mutating func forget(where isGone: (ShardID) -> Bool) {
        attempts.removeAll { isGone($0.id) }
        returned = returned.filter { !isGone($0.key) }
        waitStarts = waitStarts.filter { !isGone($0.key) }
        pauses = pauses.filter { !isGone($0.key) }
        starts = starts.filter { !isGone($0.key) }
        failures = failures.filter { !isGone($0.key) }
        deferredJobs = deferredJobs.filter { !isGone($0.key) }
        rejected = rejected.filter { !isGone($0.key) }
        skips.forget(where: isGone)
    }

    // MARK: Skipping

    /// A failover that a shard needs and does not get.
    struct Skip {
        let reason: SkippedFailover.Reason
        let cause: FailoverAccount.Cause
        /// The members' verdicts in the last attempt; nil if it did not ask them.
        let rejected: [FailoverCandidate]?
    }

    /// The skipped failover to record, once the shard has been without a serving primary for a
    /// while.
    mutating func skip(in view: View, at now: Instant) -> Skip? {
        let id = view.shard.id
        let reason = hindrance(in: view, at: now)
        if reason == nil { rejected[id] = nil }
        guard skips.isDue(view.shard, reason, at: now), let reason else { return nil }
        let loss: FailoverAccount.Cause = view.hasEnded ? .processEnded : .leaseExpired
        return Skip(
            reason: reason, cause: returned[id] == nil ? loss : .restarted,
            rejected: reason == .noCandidate ? rejected[id] : nil)
    }

    /// Why the shard has no primary that serves; nil if it has one.
    private func hindrance(in view: View, at now: Instant) -> SkippedFailover.Reason? {
        guard !view.isAppended else { return nil }
        if returned[view.shard.id] != nil { return .noCandidate }
        guard !view.isExcused, let fence = fence(in: view, at: now) else { return nil }
        return view.restraint(behind: fence) ?? .noCandidate
    }

    // MARK: Beginning

    private mutating func begin(for view: View, at now: Instant) {
        let id = view.shard.id
        if let job = view.job, failures[id]?.job != job.id, case .failover(let request) = job.kind,
            request.mismatch(with: view.shard) == nil,
            isReady(request, of: job.id, in: view, at: now)
        {
            start(view, request.mode, .requested, job: job.id, named: request.successor, now)
        }
        guard attempts[id] == nil, pauses[id].map({ $0 <= now }) ?? true else { return }
        if returned[id] != nil {
            start(view, .forced, .restarted, now)
        } else if !view.isExcused, let fence = fence(in: view, at: now),
            view.shard.hasOtherInSync || view.missingSince != nil,
            view.restraint(behind: fence) == nil
        {
            start(view, .forced, .leaseExpired, now)
        } else if view.isPrimaryMissed, view.restraint == nil {
            // The attempt ends the renewals, and waits for the lease to expire.
            start(view, .forced, .leaseExpired, now)
            attempts[id]?.isPrimaryMissed = true
        }
    }

    /// Whether the requested failover may begin. It waits for a replica that could take over, so
    /// that clients are not paused in vain.
    private mutating func isReady(
        _ request: FailoverRequest, of job: JobID, in view: View, at now: Instant
    ) -> Bool {
        let id = view.shard.id
        let isReady = request.successor.map(view.ready.contains) ?? !view.ready.isEmpty
        let since = deferredJobs[id].flatMap { $0.job == job ? $0.since : nil } ?? now
        let archivedAt = view.lastJoining.map { min($0, since).advanced(by: Self.archiveWait) }
        let awaitsArchive = request.mode == .graceful && now < archivedAt ?? now
        guard request.mode != .unsafe, !isReady || awaitsArchive else {
            deferredJobs[id] = nil
            return true
        }
        deferredJobs[id] = (job, since)
        if since.advanced(by: Self.readyWait) <= now {
            let names = (request.successor.map { [$0] } ?? view.shard.replicas).map(\.short)
            let reason =
                """
                cannot fail over, because no replica is both in sync and responding (checked: \
                \(names.joined(separator: ", ")))
                """
            failures[id] = (job, .notReady(reason))
        }
        return false
    }

    private mutating func start(
        _ view: View, _ mode: FailoverAccount.Mode, _ cause: FailoverAccount.Cause,
        job: JobID? = nil, named: NodeID? = nil, _ now: Instant
    ) {
        precondition(attempts[view.shard.id] == nil, "two attempts for \(view.shard.id)")
        let start =
            (job == nil ? starts[view.shard.id] : nil)
            ?? FailoverAttempt.Start(
                primarySince: view.shard.primarySince, at: now, wallClock: view.wallClock)
        attempts[view.shard.id] = FailoverAttempt(
            id: view.shard.id, primarySince: view.shard.primarySince, mode: mode, cause: cause,
            job: job, named: named, since: now, start: start,
            phase: cause == .requested ? .releasing : .fencing)
    }

    /// Returns the proof that the primary has stopped serving; nil while it may still serve.
    private func fence(in view: View, at now: Instant) -> FailoverAccount.Fence? {
        if view.hasEnded || returned[view.shard.id]?.hasProof == true { return .ended }
        if Mutant.fenceSkipped.isPlanted { return .expired }
        return view.leaseEnd < now ? .expired : nil
    }

    // MARK: Phases

    private mutating func advance(
        _ attempt: inout FailoverAttempt, in view: View, at now: Instant
    ) -> [FailoverStep] {
        switch attempt.phase {
        case .releasing: return release(&attempt, in: view, at: now)
        case .fencing:
            guard let fence = fence(in: view, at: now) else { return [] }
            return collect(&attempt, behind: fence, in: view, at: now)
        case .collecting(let fence, let since):
            return decide(&attempt, behind: fence, since: since, in: view, at: now)
        }
    }

    /// Waits until the primary has stopped and given its lease back.
    private mutating func release(
        _ attempt: inout FailoverAttempt, in view: View, at now: Instant
    ) -> [FailoverStep] {
        let primary = view.shard.primary
        let answer = attempt.answers[primary]
        let isGraceful = attempt.mode == .graceful
        // A restarted primary cannot hand over. It may lack acknowledged writes. Nor can it give
        // back the lease of its former process, which may still run if the new one is a clone.
        let boots = [answer?.process.boot, view.state?.processes[primary]?.boot].compactMap(\.self)
        let hasRestarted = returned[attempt.id] != nil || boots.first != boots.last
        if let report = answer?.report, report.isComplete, !hasRestarted {
            attempt.target = isGraceful ? report.position?.offset : nil
            if Mutant.handoverEarly.isPlanted { attempt.target = nil }
            return collect(&attempt, behind: .released, in: view, at: now)
        }
        let timeout = Self.handoverTime + view.stallAllowance
        let isLate = attempt.since.advanced(by: timeout + attempt.stalledTime) <= now
        let isFenced = fence(in: view, at: now) != nil
        if !isGraceful, isFenced || isLate {
            attempt.phase = .fencing
            return advance(&attempt, in: view, at: now)
        }
        guard isLate || isGraceful && (view.hasEnded || hasRestarted) else {
            return ask([primary], &attempt, at: now)
        }
        // If the primary certainly serves no more, let an automatic failover begin without delay.
        // Unlike the requested one, it may choose whichever replica has the most data.
        defer { if isFenced { pauses[attempt.id] = nil } }
        return give(
            up: attempt,
            .notReady(
                """
                the planned failover was abandoned, because the primary did not complete the \
                handover; check the primary, and try again
                """), at: now)
    }

    /// Begins to collect the replicas' offsets, now that the old primary certainly serves no more.
    /// The replicas stop applying its writes.
    private mutating func collect(
        _ attempt: inout FailoverAttempt, behind fence: FailoverAccount.Fence, in view: View,
        at now: Instant
    ) -> [FailoverStep] {
        attempt.fencedAt = now
        attempt.start.fencedAt = attempt.start.fencedAt ?? now
        attempt.phase = .collecting(fence, since: now)
        attempt.askedAt = .zero
        attempt.stalledTime = .zero
        return decide(&attempt, behind: fence, since: now, in: view, at: now)
    }

    private mutating func decide(
        _ attempt: inout FailoverAttempt, behind fence: FailoverAccount.Fence, since: Instant,
        in view: View, at now: Instant
    ) -> [FailoverStep] {
        let shard = view.shard
        let hasReturned = returned[shard.id] != nil
        let mayGoOn =
            attempt.cause == .leaseExpired && !hasReturned && fence != .ended
            && !attempt.isPrimaryMissed
        if mayGoOn, attempt.answers[shard.primary] != nil {
            // The primary was only cut off for a while. Nothing is lost if it stays the primary.
            return end(attempt, at: now)
        }
        let members = (hasReturned ? [shard.primary] : []) + shard.replicas
        let missing = members.filter { attempt.answers[$0] == nil }
        // Clients wait during a handover, so only a possible successor gets time to catch up.
        let isCatchingUp = attempt.target != nil && shard.isInSync(anyOf: missing)
        let waitsLonger = isCatchingUp || attempt.mayGain(from: missing, in: view)
        let timeout = waitsLonger ? Self.handoverTime + view.stallAllowance : Self.collectingTime
        let isOver = since.advanced(by: timeout + attempt.stalledTime) <= now
        guard missing.isEmpty || isOver, !view.isInSyncSetPending else {
            // The primary may answer, but nobody waits for it.
            return ask(missing + (mayGoOn ? [shard.primary] : []), &attempt, at: now)
        }
        let waitingSince = returned[shard.id]?.at ?? waitStarts[shard.id]?.at
        let wait = max(restartWait, view.restartWait)
        // A member that is loading its keys has returned, so the wait begins anew as it advances.
        let waitStart = waitingSince.map { max($0, view.loadAdvancedAt ?? $0) }
        let isLate = waitStart.map { $0.advanced(by: wait) <= now } ?? false
        let plan = FailoverPlan(
            FailoverPlan.Situation(
                shard: shard, mode: attempt.mode, named: attempt.named, answers: attempt.answers,
                hasReturned: hasReturned, isLate: isLate, isSynchronous: view.isSynchronous,
                isSyncOrdered: view.isSyncOrdered,
                isSwitching: view.state?.pendingSwitch(of: shard.id) != nil,
                isRequested: attempt.cause == .requested, hasHandedOver: fence == .released,
                fork: view.fork, nodes: view.nodes,
                ranks: view.state?.successorRanks(in: shard) ?? [:],
                leastOffset: view.leastOffset,
                lastHeard: view.streamEnd ?? view.lastHeard, streamEnd: view.streamEnd,
                catchUp: view.state.flatMap {
                    let noticed = min(attempt.start.at, view.missingSince ?? now)
                    let silence = (view.trail?.last ?? noticed).duration(to: now)
                    return CatchUpRule(
                        for: shard.id, in: $0, silence: silence, closing: view.closing,
                        now: now, wallClock: view.wallClock)
                }))
        if !plan.awaited.isEmpty, waitStarts[shard.id] == nil {
            waitStarts[shard.id] = (shard.primarySince, now)
        }
        guard let successor = plan.successor, attempt.reaches(successor) else {
            rejected[shard.id] = plan.candidates
            return give(up: attempt, .notReady(plan.blocker), at: now)
        }
        precondition(members.contains(successor.process.id), "the successor is of another shard")
        precondition(plan.awaited.isEmpty, "a successor is chosen without \(plan.awaited)")
        precondition(
            plan.candidates.first?.node == successor.process.id, "the record names another fork")
        attempt.isProposed = true
        var failover = attempt.failover(to: successor, by: plan, behind: fence, at: now)
        if fence != .released { failover.estimate = attempt.estimate(for: successor, in: view) }
        return [.append(failover)]
    }

    private func ask(
        _ members: [NodeID], _ attempt: inout FailoverAttempt, at now: Instant
    ) -> [FailoverStep] {
        guard attempt.askedAt.advanced(by: Self.retryInterval) <= now else { return [] }
        attempt.askedAt = now
        attempt.asked += members.filter { !attempt.asked.contains($0) }
        let request = QuiesceRequest(
            shard: attempt.id, primarySince: attempt.primarySince, target: attempt.target)
        return members.map { .quiesce($0, request) }
    }

    // MARK: Ending

    private mutating func give(
        up attempt: FailoverAttempt, _ reason: ClusterError, at now: Instant
    ) -> [FailoverStep] {
        let steps = end(attempt, at: now)
        guard let job = attempt.job else { return steps }
        failures[attempt.id] = (job, reason)
        return steps + [.end(job, .failed(reason))]
    }

    /// Repeats the step that ends a failed job, because the first proposal may have been lost.
    private func endAgain(_ view: View) -> [FailoverStep] {
        guard let last = failures[view.shard.id], last.job == view.job?.id else { return [] }
        return [.end(last.job, .failed(last.reason))]
    }

    private mutating func end(_ attempt: FailoverAttempt, at now: Instant) -> [FailoverStep] {
        attempts[attempt.id] = nil
        if attempt.job == nil { starts[attempt.id] = attempt.start }
        pauses[attempt.id] = now.advanced(by: Self.pause)
        return attempt.asked.map { .resume($0, attempt.id) }
    }
}
