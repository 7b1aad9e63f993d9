// A client names a goal. The moves that reach it are worked out here, on the latest state.

import ClusterEngine
package import EmberCluster

/// A migration or a rebalance that a client asks for.
package struct MigrationRequest: Sendable {
    package var goal: MigrationGoal
    /// What differs from the default options.
    package var options: MigrationOptionsChange?

    package init(_ goal: MigrationGoal) { self.goal = goal }

    /// All slots that the request may move.
    fileprivate var slots: SlotSet {
        switch goal {
        case .move(let slots, _, _): slots
        case .balance: .all
        case .reviewed(let slots, _): slots.values.reduce(SlotSet()) { $0.union($1) }
        }
    }
}

extension ClusterService {
    /// Starts the migration that reaches the goal, or returns the job of an earlier request with
    /// the same key.
    ///
    /// - Throws: ``ClusterError/idempotencyKeyReused(_:)`` when that job is of another request,
    ///   ``ClusterError/preconditionFailed(expected:actual:)``, and what
    ///   ``startMigration(_:for:createdBy:idempotencyKey:expecting:)`` throws.
    package func migrate(
        _ request: MigrationRequest, createdBy author: String, idempotencyKey key: String? = nil
    ) async throws(ClusterError) -> PlannedChange<Job> {
        let view = try await viewToPlanOn()
        // A cluster with numbered databases has only one shard. Refuse here, because the Raft log
        // rejects only actual moves, and a rebalance may plan none.
        guard !view.state.hasDatabases else { throw .oneShard }
        // For a retry, return the earlier job. A new plan would differ from it, because it would
        // lack the slots that have moved already.
        if let earlier = try view.state.migration(repeating: key, of: request.slots), !isDryRun {
            return .unchanged(earlier)
        }
        let (moves, warnings) = try await moves(for: request, in: view)
        return reviewed(in: view) { view throws(ClusterError) in
            var plan = try await planMigration(moves, idempotencyKey: key, in: view)
            plan.warnings += warnings
            return plan
        } commit: { () throws(ClusterError) in
            try await startMigration(
                moves, for: .migration(request.goal), createdBy: author, idempotencyKey: key,
                expecting: condition(of: request))
        }
    }

    /// Changes how an operation moves its slots, and returns it.
    ///
    /// - Throws: ``ClusterError/unknownJob(_:)``, ``ClusterError/jobEnded(_:)``, and
    ///   ``ClusterError/unsupported(_:)`` if it moves no slots.
    package func controlMigration(
        _ id: JobID, _ change: MigrationOptionsChange
    ) async throws(ClusterError) -> PlannedChange<Job> {
        guard let found = try await stableState().operation(id) else {
            throw .unknownJob(id.description)
        }
        guard let update = found.kind.served.update(for: change) else {
            throw .unsupported(
                """
                operation \(id) does not move slots, and the requested action applies only to \
                slot migrations
                """)
        }
        return entry(.updateJob(id, update), about: id)
    }

    /// The precondition for moves that the client has reviewed: the topology must still have the
    /// revision of their dry run.
    private func condition(of request: MigrationRequest) -> Precondition? {
        guard case .reviewed(_, let revision) = request.goal else { return nil }
        return Precondition(cluster: view.state.id, subject: .topology, revisions: [revision])
    }

    private func moves(
        for request: MigrationRequest, in view: ClusterView
    ) async throws(ClusterError) -> (plan: MigrationPlan, warnings: [ChangePlan.Warning]) {
        if let condition = condition(of: request), let refusal = view.state.refusal(of: condition) {
            throw refusal
        }
        var plan: MigrationPlan
        var warnings: [ChangePlan.Warning] = []
        switch request.goal {
        case .move(let slots, let source, let target):
            plan = try MigrationPlan(bringing: slots, from: source, to: target, in: view.state)
        case .balance(let weights, let measure, let excluded, let tolerance):
            var load: SlotWeights?
            if let measure { load = try await weighSlots(measure) }
            plan = try Self.balance(
                by: weights, of: load, excluding: excluded, tolerance: tolerance, in: view)
            let untouched = view.shardsLeftOut(ofRebalanceBy: weights)
            warnings += view.warnings(leavingOut: untouched)
            guard let measure, let load else { break }
            warnings += view.state.projected(after: plan).overloads(
                by: load, weights: weights, leaving: excluded.union(untouched), tolerance: tolerance
            ).map { .uneven($0.clause(of: measure)) }
        case .reviewed(let slots, _): plan = try MigrationPlan(giving: slots, in: view.state)
        }
        if let change = request.options { plan.options = change.changed(plan.options) }
        return (plan, warnings)
    }
}

extension ClusterView {
    /// Says why a rebalance leaves these shards out.
    fileprivate func warnings(leavingOut shards: Set<ShardID>) -> [ChangePlan.Warning] {
        let spares = shards.subtracting(absentShards).filter { id in
            state.shards[id].map { state.formation.newcomers[$0.primary] == nil } ?? false
        }
        let reasons = [
            (
                shards.subtracting(spares),
                "the primary is down, or has not been assigned its role yet"
            ),
            (
                spares,
                """
                a spare node receives slots only if you give it a weight in the rebalance, or \
                increase the number of shards in the spec
                """
            ),
        ]
        return reasons.filter { !$0.0.isEmpty }.map { shards, reason in
            .uneven("the plan leaves out \(shards.sorted().names): \(reason)")
        }
    }
}

extension Overload {
    fileprivate func clause(of measure: SlotMeasure) -> String {
        let excess = """
            shard \(shard.short) will still have \(percentOfShare)% of its target share of the \
            \(measure)
            """
        guard let slot else { return "\(excess), because none of its slots fits on another shard" }
        return """
            \(excess): slot \(slot.id) alone accounts for \(slot.percentOfAll)% of the cluster \
            total and cannot be split; use different hash tags for its keys
            """
    }
}

extension ClusterState {
    /// The migration that an earlier request with the same key has started.
    ///
    /// - Throws: ``ClusterError/idempotencyKeyReused(_:)`` when it moves other slots than these.
    fileprivate func migration(
        repeating key: String?, of slots: SlotSet
    ) throws(ClusterError) -> Job? {
        guard let key, let job = jobs.first(where: { $0.idempotencyKey == key }) else { return nil }
        guard case .migration(let plan) = job.kind, plan.slots.subtracting(slots).isEmpty else {
            throw .idempotencyKeyReused(key)
        }
        return job
    }
}
