import EmberCluster
import WireCodec

/// One attempt of the leader to give a shard another primary. ``FailoverController`` moves it on.
struct FailoverAttempt: Identifiable, Sendable {
    enum Phase: Equatable {
        case releasing
        case fencing
        case collecting(FailoverAccount.Fence, since: Instant)
    }

    /// When the leader began to replace a primary.
    struct Start {
        let primarySince: Revision
        let at: Instant
        /// Wall-clock milliseconds since 1970.
        let wallClock: Int64
        var fencedAt: Instant?
    }

    let id: ShardID
    let primarySince: Revision
    let mode: FailoverAccount.Mode
    let cause: FailoverAccount.Cause
    let job: JobID?
    let named: NodeID?
    let since: Instant
    /// The start of the first attempt since the primary last served. The failover's record uses
    /// these times, so that it covers failed attempts too.
    var start: Start
    var phase: Phase
    var fencedAt: Instant?
    /// How long the leader itself was stalled during the present wait for members. Timeouts are
    /// extended by this time.
    var stalledTime = Duration.zero
    /// The end of the primary's stream, if it has reported it.
    var target: UInt64?
    var answers: [NodeID: FailoverPlan.Answer] = [:]
    var asked: [NodeID] = []
    var askedAt = Instant.zero
    /// The number of this attempt's first request to a member. Answers to lower numbers belong to
    /// earlier attempts and are outdated, because the members have resumed since.
    var firstRequest: UInt64?
    /// Whether the log entry that promotes the successor has been proposed.
    var isProposed = false
    /// Whether the primary is replaced even if it answers the leader, because others miss it.
    var isPrimaryMissed = false

    /// Whether the successor has everything that the primary had when it handed over.
    func reaches(_ successor: FailoverPlan.Answer) -> Bool {
        guard let target else { return true }
        return successor.report.position.map { $0.offset >= target } ?? false
    }

    /// Whether the members that have not answered are worth a longer wait.
    func mayGain(from missing: [NodeID], in view: FailoverController.View) -> Bool {
        // An unsafe failover can promote any replica, and a slow one may have the most data.
        if mode == .unsafe, named.map(missing.contains) ?? true { return true }
        let reports = view.ready.compactMap { answers[$0]?.report }.filter(\.isComplete)
        // A primary that has come back may have the only keys.
        if reports.isEmpty, missing.contains(view.shard.primary) { return true }
        // Without a usable successor so far, wait longer for any live member, even one that has
        // restarted or is not in sync. Late answers are discarded, so a member behind a slow link
        // would otherwise miss the short wait of every attempt.
        let needsSuccessor =
            mode != .unsafe && !hasReadySuccessor(in: view) && !hasIntactPrimary(in: view)
        let mayAnswer = missing.contains { $0 == view.shard.primary || view.alive.contains($0) }
        if needsSuccessor, mayAnswer { return true }
        guard missing.contains(where: view.ready.contains) else { return false }
        // A replica that does not answer is dropped from the in-sync set. Wait for it if the new
        // primary would otherwise have no replica in sync, and so refuse writes.
        let staying = view.shard.inSync.count { answers[$0.node]?.report.isComplete == true }
        if view.requiresReplicas, staying < 2 { return true }
        // A silent replica may still be executing acknowledged writes that the others lack (see
        // "Effects leave before replies" in ShardReplication/DESIGN.md).
        return !reports.contains {
            view.isSynchronous || view.streamEnd != nil && $0.position == view.streamEnd
        }
    }

    /// Whether a ready replica that may be promoted has reported complete and recent data.
    private func hasReadySuccessor(in view: FailoverController.View) -> Bool {
        view.ready.contains { node in
            guard named == nil || named == node else { return false }
            guard view.nodes[node]?.promotion != .mustNot else { return false }
            guard let report = answers[node]?.report, report.isComplete else { return false }
            return report.position?.offset ?? 0 >= view.leastOffset
        }
    }

    /// Whether the primary has come back with all its data, and needs no replica.
    private func hasIntactPrimary(in view: FailoverController.View) -> Bool {
        let shard = view.shard
        guard cause != .requested, !view.requiresReplicas,
            let report = answers[shard.primary]?.report, report.isComplete,
            report.keptBoot != .none, report.position?.history == primarySince
        else { return false }
        return shard.inSync.contains { $0.node == shard.primary && $0.boot <= report.keptBoot }
    }

    /// Estimates the downtime and the lost writes from the old primary's last reports. Nil without
    /// such reports, or if the successor has no complete copy of that primary's data.
    func estimate(
        for successor: FailoverPlan.Answer, in view: FailoverController.View
    ) -> FailoverEstimate? {
        guard let trail = view.trail, successor.report.isComplete,
            let position = successor.report.position, position.history == primarySince
        else { return nil }
        let end = min(start.fencedAt ?? start.at, view.leaseEnd)
        // If a death notice has arrived, the silence counts from that notice and not from the
        // primary's last report.
        let lastHeartbeat = max(
            trail.last, view.endedAt.flatMap { $0 <= start.at ? $0 : nil } ?? .zero)
        let loss = trail.expectedLoss(behind: position.offset, at: end)
        return FailoverEstimate(
            silenceMilliseconds: UInt64(
                max(0, lastHeartbeat.duration(to: start.at).wholeMilliseconds)),
            lostBytes: loss.map { min($0, UInt64(WireLimit.peerCounter)) },
            keptUntil: trail.lastTime(within: position.offset).map {
                start.wallClock - $0.duration(to: start.at).wholeMilliseconds
            })
    }

    func failover(
        to successor: FailoverPlan.Answer, by plan: FailoverPlan,
        behind fence: FailoverAccount.Fence, at now: Instant
    ) -> Failover {
        let fencedAt = start.fencedAt ?? start.at
        return Failover(
            shard: id, primarySince: primarySince, successor: successor.process,
            inSync: plan.inSync,
            account: FailoverAccount(
                mode: mode, cause: cause, fence: fence, job: job,
                candidates: plan.candidates + [plan.absentPrimary].compactMap(\.self),
                beganAt: start.wallClock,
                fencingMilliseconds: UInt64(
                    max(0, start.at.duration(to: fencedAt).wholeMilliseconds)),
                collectingMilliseconds: UInt64(
                    max(0, fencedAt.duration(to: now).wholeMilliseconds)),
                lostBytes: plan.lostBytes))
    }

    /// Stops the process if the attempt contradicts itself.
    func checkInvariants() {
        let isCollecting = if case .collecting = phase { true } else { false }
        precondition(
            isCollecting == (fencedAt != nil), "\(id) is \(phase), fenced at \(fencedAt as Any)")
        precondition(fencedAt ?? since >= since, "\(id) was fenced before the attempt")
        precondition(start.at <= since, "an attempt for \(id) began before the first one")
        precondition(!isProposed || isCollecting, "\(id) gets a successor while it is \(phase)")
        precondition((job != nil) == (cause == .requested), "the job does not fit \(cause)")
        precondition(mode == .forced || job != nil, "nobody has asked for the mode \(mode)")
        precondition(phase != .releasing || job != nil, "nobody has asked \(id) to hand over")
        precondition(phase != .fencing || mode != .graceful, "a handover goes on without a primary")
        precondition(target == nil || mode == .graceful, "replicas catch up in the mode \(mode)")
        precondition(answers.isEmpty || !asked.isEmpty, "members of \(id) answer no question")
    }
}
