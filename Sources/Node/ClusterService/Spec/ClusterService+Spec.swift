// What clients do with the spec (see "Planner and impact" in ClusterEngine/DESIGN.md): replace it,
// read its plan, and apply that plan.

import ClusterEngine
package import EmberCluster

extension ClusterService {
    /// How often a request checks whether a new plan is available, while it waits for one.
    private static let planPollInterval = Duration.milliseconds(25)

    /// Replaces the spec. A dry run also shows the steps that the planner would take, and their
    /// risk. With the override `loses_keys`, the steps of this spec may evict keys.
    ///
    /// - Throws: ``ClusterError/invalidArgument(pointer:message:)`` for a field out of its range.
    package func setSpec(_ spec: ClusterSpec) throws(ClusterError) -> PlannedChange<Void> {
        if let refusal = spec.refusal { throw refusal }
        return PlannedChange { view throws(ClusterError) in
            try await plan(specifying: spec, in: view)
        } commit: { () throws(ClusterError) in
            try await commit(reviewedEntry(specifying: spec, in: viewToPlanOn()))
        }
    }

    /// Checks the risks of the new spec, and returns the Raft log entry that stores it. Only a
    /// change of the shard count can be blocked, so other changes skip the check.
    private func reviewedEntry(
        specifying spec: ClusterSpec, in view: ClusterView
    ) async throws(ClusterError) -> ClusterCommand {
        if spec.shardCount != view.state.automation.spec?.shardCount {
            try await review(
                { view throws(ClusterError) in try await plan(specifying: spec, in: view) },
                in: view)
        }
        return .automate(.specify(withAcceptedRisk(spec, in: view.state)))
    }

    /// Returns the spec with `acceptsKeyLoss` set if the client has overridden the risk of losing
    /// keys. The override applies only to this spec, and sending the same spec again without the
    /// override does not revoke it.
    private func withAcceptedRisk(_ spec: ClusterSpec, in state: ClusterState) -> ClusterSpec {
        var spec = spec
        spec.acceptsKeyLoss = true
        if spec == state.automation.spec { return spec }
        spec.acceptsKeyLoss = context?.overrides.contains(.losesKeys) == true
        return spec
    }

    private func plan(
        specifying requested: ClusterSpec, in view: ClusterView
    ) async throws(ClusterError) -> ChangePlan {
        let spec = withAcceptedRisk(requested, in: view.state)
        let entry = ClusterCommand.automate(.specify(spec))
        var change = try ChangePlan(entry: entry, in: view)
        if spec.replicasPerShard == 0, spec.shapeMode != .off, view.state.settings.requiresReplicas
        {
            change.warnings.append(.keepsOneReplica)
        }
        let isResizing = spec.shardCount != view.state.automation.spec?.shardCount
        // If the entry changes floors, the planner's steps must be judged with the new ones.
        let after = view.applying(entry).flatMap { $0.state.shards == view.state.shards ? nil : $0 }
        let plan = await plan(for: spec, in: after ?? view)
        if after != nil {
            // A higher floor is no lasting risk for a shard that is about to get its replica.
            let spared = spec.replicasPerShard >= 2 ? plan.growingShards : []
            let shards = Set(view.state.shards.map(\.id)).subtracting(spared)
            let risks = Impact.risks(of: .apply(entry), on: shards, in: view)
            change.warnings += risks.map { .risk($0.message) }
        }
        change.add(plan, in: after ?? view, isResizing: isResizing)
        return change
    }

    /// Deletes the spec, so that operators manage the shape of the cluster by hand. The result is
    /// false if there is no spec.
    package func deleteSpec() async throws(ClusterError) -> PlannedChange<Bool> {
        guard try await viewToPlanOn().state.automation.spec != nil else {
            return .unchanged(false)
        }
        return entry(.automate(.specify(nil))).then { _ in true }
    }

    /// Returns the plan for the cluster's spec, or nil if there is no spec. The plan reflects every
    /// change that was committed before the call. Concurrent callers share one plan, so many
    /// callers cause little extra work.
    ///
    /// - Throws: What ``linearizableView()`` throws.
    package func specPlan() async throws(ClusterError) -> SpecReading? {
        guard try await linearizableView().state.automation.spec != nil else { return nil }
        let generation = published.content.generation
        while !Task.isCancelled, !published.isClosed {
            switch published.plans.request(generation, at: now()) {
            case .use(let reading): return await namingHotKeys(in: reading)
            case .wait: await control.sleep(for: Self.planPollInterval)
            case .plan: return await namingHotKeys(in: planForReaders())
            }
        }
        throw .notReady("the request was cancelled before the plan was ready")
    }

    private func planForReaders() async -> SpecReading? {
        let generation = published.content.generation
        let view = view
        var reading: SpecReading?
        if let spec = view.state.automation.spec {
            reading = SpecReading(plan: await plan(for: spec, in: view), view: view)
        }
        // Do not share the plan of a cancelled task, because it may lack answers of the nodes.
        published.plans.finish(Task.isCancelled ? nil : reading, of: generation, at: now())
        return reading
    }

    /// Extends the dry run of `change` with the steps that the planner would take once `command`
    /// has been applied.
    ///
    /// - Parameter input: The part of the state that matters to the planner. If the command leaves
    ///   it as it is, no steps are shown.
    func withPlannerSteps(
        _ change: PlannedChange<Void>, after command: ClusterCommand,
        input: @escaping (ClusterState) -> some Equatable
    ) -> PlannedChange<Void> {
        guard let own = change.plan else { return change }
        return PlannedChange { view throws(ClusterError) in
            var shown = try await own(view)
            if let after = view.applying(command), let spec = after.state.automation.spec,
                input(after.state) != input(view.state)
            {
                shown.add(await plan(for: spec, in: after), in: after)
            }
            return shown
        } commit: { () throws(ClusterError) in
            try await change.commit()
        }
    }

    /// Starts an operation during which the autopilot also takes the steps that it otherwise only
    /// advises. If such an operation is already running, it is returned instead.
    func applyPlan(
        _ request: PlanRequest, createdBy author: String, idempotencyKey key: String?
    ) -> PlannedChange<Job> {
        PlannedChange { view throws(ClusterError) in
            var change = try Self.plan(.plan(request), key, in: view)
            if let spec = view.state.automation.spec {
                change.add(await plan(for: spec, in: view), in: view)
            }
            return change
        } commit: { () throws(ClusterError) in
            try await start(.plan(request), createdBy: author, idempotencyKey: key)
        }
    }
}

extension ChangePlan {
    /// Adds the planner's steps and their risk. A blocker is only a warning, unless
    /// the change asks for a number of shards that cannot be reached without losing keys.
    fileprivate mutating func add(
        _ plan: ClusterPlan, in view: ClusterView, isResizing: Bool = false
    ) {
        steps += plan.steps.map(Step.planned)
        for blocker in plan.lastingBlockers {
            if isResizing, blocker.goal == .shards, blocker.risk?.isKeyLoss == true {
                add(Risk(code: .losesKeys, subject: blocker.subject, message: blocker.message))
            } else {
                warnings.append(.waits(blocker.message))
            }
        }
        let ofMembers = Impact.risks(of: .changeMembers(plan.reductions), in: view)
        warnings += (plan.acceptedRisks + ofMembers).map { .risk($0.message) }
    }
}

extension ClusterPlan {
    private var memberChanges: [MemberChange] {
        steps.compactMap { step -> MemberChange? in
            if case .membership(let change) = step.job { change } else { nil }
        }
    }

    /// The shards that get a member.
    fileprivate var growingShards: Set<ShardID> {
        Set(memberChanges.filter { $0.action == .add }.map(\.shard))
    }

    /// The steps that remove a member from a shard that has keys, without adding a replacement.
    fileprivate var reductions: [MemberChange] {
        let growing = growingShards
        return memberChanges.filter { !$0.remaining.isEmpty && !growing.contains($0.shard) }
    }
}
