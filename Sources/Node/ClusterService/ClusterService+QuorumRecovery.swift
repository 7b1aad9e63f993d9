// Coordinates the recovery of a lost quorum (see "Recovering a lost quorum is a request" in
// ClusterEngine/DESIGN.md). The rules of safety are those of the survivors
// (`ClusterEngine+Recovery`) and of `QuorumRecoveryPlan`. The coordinator keeps no state, so any
// survivor can take over when the request is sent again.

import ClusterEngine
import EmberCluster
import Synchronization

extension QuorumRecoveryRequest: ServedJob {
    var cancellingRole: AccessRole { .admin }
}

extension ClusterService {
    /// How long to wait for a surviving node that does not answer. Such a node is briefly silent
    /// while it switches to the recovered Raft log, or reopens its connections.
    private static let silenceTimeout = Duration.seconds(3)
    /// The time limit of a recovery. It allows for the survivors to forget the last leader, and for
    /// several attempts.
    private static let recoveryTimeout = ClusterEngine.leaderSilence + .seconds(10)
    /// How long to wait for the surviving nodes to store their promise to follow this attempt, and
    /// again for the Raft snapshot with the recovered state to reach this node.
    private static let stepTimeout = Duration.seconds(3)

    func recoverQuorum(
        _ request: QuorumRecoveryRequest, createdBy author: String, idempotencyKey key: String?
    ) throws(ClusterError) -> PlannedChange<Job> {
        try authorize(request.requiredRole)
        let known = localReading.view.state
        if let unknown = request.lostNodes.first(where: { known.nodes[$0] == nil }) {
            throw .unknownNode(unknown)
        }
        return PlannedChange { view throws(ClusterError) in
            Self.plan(request, await surveyMembers(in: view.state), in: view.state)
        } commit: { () throws(ClusterError) in
            try await recover(
                request,
                as: makeJob(.quorumRecovery(request), createdBy: author, idempotencyKey: key))
        }
    }

    /// Carries out one step of a quorum recovery on this node, as a survivor.
    func take(_ step: RecoveryStep) async throws(ClusterError) -> SurvivorReport {
        guard case .survivor(let report) = try await control.call(.recover(step)) else {
            throw .internal("unexpected response to a step of a recovery; please report this bug")
        }
        return report
    }

    // MARK: The real request

    private func recover(_ request: QuorumRecoveryRequest, as job: Job) async throws(ClusterError)
        -> Job
    {
        let end = deadline(Self.recoveryTimeout)
        var silenceEnd = deadline(Self.silenceTimeout)
        while true {
            let state = localReading.view.state
            if let created = state.jobs[job.id] {
                context?.hasCommitted.withLock { $0 = true }
                return created
            }
            guard !published.isClosed else { throw Self.recoveryIsUnfinished }
            let reports = await surveyMembers(in: state)
            guard localReading.view.state.timeline == state.timeline else { continue }
            switch QuorumRecoveryPlan(for: request, in: state, reports: reports) {
            case .done(let earlier): return earlier
            case .refuse(let blockers):
                let mayPass = blockers.allSatisfy {
                    [.nodeNotNamed, .noCandidate].contains($0.code)
                }
                let isUnfinished = reports.values.contains { $0.promise != nil }
                guard mayPass, now() < silenceEnd else {
                    throw .blocked(isUnfinished ? blockers.map(\.ofUnfinishedRecovery) : blockers)
                }
            case .waitForLeaderSilence:
                guard now() < end else { throw Self.leaderIsHeard(in: state) }
            case .recover:
                guard now() < end else { throw Self.recoveryIsUnfinished }
                await attempt(request, as: job, after: reports, in: state)
                silenceEnd = deadline(Self.silenceTimeout)
            }
            // Wait a random time, so that two coordinators whose attempts collided do not collide
            // again.
            await control.sleep(for: .milliseconds(20 + control.randomNumber() % 200))
        }
    }

    /// Makes one attempt at the recovery. It returns no result, because the next survey shows
    /// whether the attempt has succeeded.
    private func attempt(
        _ request: QuorumRecoveryRequest, as job: Job, after survey: [NodeID: SurvivorReport],
        in state: ClusterState
    ) async {
        let survivors = survey.keys.sorted()
        let attempt = Timeline(
            after: state.timeline, replacing: survivors.compactMap { survey[$0]?.promise },
            id: control.randomNumber())
        // The Raft logs may have grown since the survey. So choose the node to recover from by the
        // newer reports that the survivors send with their promise to follow this attempt.
        guard let promises = await collectPromises(for: attempt, of: survivors),
            case .recover(let chosen) = QuorumRecoveryPlan(
                for: request, in: state, reports: promises)
        else { return }
        let command = ClusterCommand.createJob(job)
        let origin = ChangeOrigin(
            record(.change, of: caller, ChangeSummary(command, in: state.id)), key: context?.key,
            condition: nil)
        _ = await ask(.force(attempt, .requested(origin, command)), of: [chosen])
        _ = await published.view(by: deadline(Self.stepTimeout)) {
            $0.state.jobs[job.id] != nil || $0.state.timeline != state.timeline
        }
    }

    /// Asks the surviving nodes to promise that they follow this recovery attempt, and returns
    /// their reports. Returns nil unless every survivor has written the promise to its disk.
    private func collectPromises(for attempt: Timeline, of survivors: [NodeID]) async
        -> [NodeID: SurvivorReport]?
    {
        let end = deadline(Self.stepTimeout)
        repeat {
            let reports = await ask(.promise(attempt), of: survivors)
            guard reports.count == survivors.count,
                reports.values.allSatisfy({ $0.promise == attempt })
            else { return nil }
            if reports.values.allSatisfy(\.isPromiseDurable) { return reports }
            await control.sleep(for: .milliseconds(20))
        } while now() < end
        return nil
    }

    private func surveyMembers(in state: ClusterState) async -> [NodeID: SurvivorReport] {
        await ask(.survey, of: state.nodes.map(\.id))
    }

    private func ask(_ step: RecoveryStep, of nodes: [NodeID]) async -> [NodeID: SurvivorReport] {
        await survey(.recovery(step), of: nodes, in: nil).compactMapValues {
            if case .recovery(let report) = $0 { report } else { nil }
        }
    }

    private static let recoveryIsUnfinished = ClusterError.notReady(
        """
        the survivors have not finished the recovery in time, and do not vote or serve until they \
        have; check their logs and disks, and send the request again
        """)

    private static func leaderIsHeard(in state: ClusterState) -> ClusterError {
        .blocked(
            by: .hasQuorum, of: "cluster:\(state.id)",
            message: """
                a survivor still hears of a leader, so some nodes that are named as lost are \
                running; repair the network, or stop them
                """)
    }

    // MARK: The dry run

    private static func plan(
        _ request: QuorumRecoveryRequest, _ reports: [NodeID: SurvivorReport],
        in state: ClusterState
    ) -> ChangePlan {
        var plan = ChangePlan(revision: state.revision)
        switch QuorumRecoveryPlan(for: request, in: state, reports: reports) {
        case .done: break
        case .refuse(let blockers): plan.blockers = blockers.map { .blocked([$0]) }
        case .waitForLeaderSilence(let chosen):
            plan.addRecovery(by: chosen, among: reports, in: state)
            plan.warnings.append(.risk(leaderWasHeard))
        case .recover(let chosen):
            plan.addRecovery(by: chosen, among: reports, in: state)
        }
        return plan
    }

    private static let leaderWasHeard = """
        a survivor has just heard of a leader; the recovery waits a few seconds, and is refused if \
        that leader is still heard
        """
}

extension Blocker {
    fileprivate var ofUnfinishedRecovery: Blocker {
        let warning = "some survivors neither vote nor serve until this request has succeeded"
        return Blocker(code: code, subject: subject, message: "\(message); \(warning)")
    }
}

extension ChangePlan {
    fileprivate mutating func addRecovery(
        by chosen: NodeID, among reports: [NodeID: SurvivorReport], in state: ClusterState
    ) {
        steps.append(.change(ChangeSummary("recover_quorum", of: "node:\(chosen)")))
        if state.nodes.contains(where: { reports[$0.id] == nil }) {
            warnings.append(
                .risk(
                    """
                    changes and writes that only the lost nodes have are given up; if one of those \
                    nodes is still running, a shard can have two primaries until it is reachable
                    """))
        }
        for shard in state.shards where state.holdsKeys(shard.id) {
            let survivors = ([shard.primary] + shard.replicas).filter { reports[$0] != nil }
            let copies = survivors.filter { node in
                node == shard.primary
                    || shard.inSync.contains { $0.node == node && $0.boot == reports[node]?.boot }
            }
            if reports[shard.primary] == nil, !copies.isEmpty { steps.append(.failOver(shard.id)) }
            if let risk = state.risk(to: shard, keeping: survivors, inSync: copies) {
                warnings.append(.risk("shard \(shard.id.short) \(risk)"))
            }
        }
    }
}

extension ClusterState {
    /// What a shard still needs from the operator after the recovery, as a clause.
    fileprivate func risk(to shard: Shard, keeping survivors: [NodeID], inSync copies: [NodeID])
        -> String?
    {
        if survivors.isEmpty {
            return """
                has no surviving node, so its \(slots.count(of: shard.id)) slots stay \
                unavailable; run 'emberctl recover shard \(shard.id.short)' afterwards
                """
        }
        if copies.isEmpty {
            return """
                has only replicas that lag or have restarted; if it stays unavailable, run \
                'emberctl failover \(shard.id.short) --mode unsafe' afterwards
                """
        }
        if shard.floor.needsReplica, shard.inSync.count(where: { survivors.contains($0.node) }) < 2
        {
            return "accepts writes on only one node until a replica is in sync again"
        }
        guard requiresReplica(shard), survivors.count == 1 else { return nil }
        return "refuses writes until it has a replica again"
    }
}
