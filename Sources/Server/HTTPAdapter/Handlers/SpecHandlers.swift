// `/v1/cluster/spec` and `/v1/cluster/plan`: the shape that the cluster should have, and the steps
// that lead there.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem

extension ControlHandlers {
    func getSpec(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        _ = try request.query("consistency")
        return try spec(reading)
    }

    func setSpec(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        let wanted = try request.json(SpecChangeDocument.self).edit()(nil)
        return try await service.changeSpec { _ in wanted }.replying { try spec(localReading) }
    }

    func updateSpec(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        let edit = try request.json(SpecChangeDocument.self, nullable: "/shards").edit()
        return try await service.changeSpec(edit).replying { try spec(localReading) }
    }

    func deleteSpec(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        return try await service.deleteSpec().replying { hadSpec in
            guard hadSpec else { throw noSpec }
            return try changeResult()
        }
    }

    /// It does not see `wait`; see ``LongPolls/waitingForShape(_:)``.
    func getSpecPlan(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        _ = try request.query()
        // The plan names hot keys only to an admin.
        let service = service.acting(for: try caller(of: request))
        guard let found = try await result(of: await service.specPlan()) else { throw noSpec }
        return try reply(
            SpecPlanDocument(found.plan, OperatorHold.all(in: found.view)),
            from: Reading(view: found.view, consistency: .linearizable),
            headers: [(HTTPResponse.convergedHeader, "\(found.plan.isConverged)")])
    }

    func applySpecPlan(_ request: HTTPRequest) async throws -> Change {
        let revision = try await service.planningView().state.automation.specRevision
        return try await submit(.plan(PlanRequest(specRevision: revision)), by: request)
    }

    private var noSpec: Problem {
        missing(
            "The cluster has no spec; create one with 'emberctl spec set' (PUT /v1/cluster/spec).")
    }

    private func spec(_ reading: Reading) throws(Problem) -> HTTPResponse {
        let automation = reading.view.state.automation
        guard let spec = automation.spec else { throw noSpec }
        return try reply(SpecDocument(spec), from: reading, taggedBy: automation.specRevision)
    }
}

extension HTTPResponse {
    fileprivate static let convergedHeader = "X-Converged"

    /// Whether this is a plan with a difference. It need not be parsed for that.
    var isUnconverged: Bool { headers.contains { $0 == (Self.convergedHeader, "false") } }
}

extension SpecChangeDocument {
    /// Sets the named fields in a spec, or in the defaults. The service checks the counts.
    fileprivate func edit() throws(Problem) -> ClusterService.SpecEdit {
        var assignments: [(inout ClusterSpec) -> Void] = []
        func set<Value>(_ field: WritableKeyPath<ClusterSpec, Value>, _ value: Value?) {
            if let value { assignments.append { $0[keyPath: field] = value } }
        }
        set(\.shardCount, shards)
        set(\.replicasPerShard, replicas_per_shard)
        set(\.failureDomain, try failure_domain?.choice(\.name, at: "/failure_domain"))
        let zones = try preferred_zones?.map { name throws(Problem) in
            try name.zone(at: "/preferred_zones")
        }
        set(\.preferredZones, zones)
        set(
            \.repairWait,
            try repair_wait_ms?.duration(in: ClusterSpec.repairWaitRange, at: "/repair_wait_ms")
        )
        set(\.holdTime, try hold_ms?.duration(in: ClusterSpec.holdTimeRange, at: "/hold_ms"))
        set(\.measure, try balance?.measure?.choice(\.name, at: "/balance/measure"))
        set(\.thresholdPercent, balance?.threshold_percent)
        set(
            \.loadWindow,
            try balance?.window_ms?.duration(
                in: ClusterSpec.loadWindowRange, at: "/balance/window_ms"))
        set(\.shapeMode, try modes?.shape?.choice(\.name, at: "/modes/shape"))
        set(\.primariesMode, try modes?.primaries?.choice(\.name, at: "/modes/primaries"))
        set(\.loadMode, try modes?.load?.choice(\.name, at: "/modes/load"))
        return { [assignments] present throws(ClusterError) in
            let defaults = replicas_per_shard.map { ClusterSpec(replicasPerShard: $0) }
            guard var spec = present ?? defaults else {
                throw .invalidArgument(
                    pointer: "/replicas_per_shard", message: "is required for a new spec")
            }
            for assign in assignments { assign(&spec) }
            return spec
        }
    }
}

extension Int64 {
    /// So many milliseconds, if they are in the range.
    fileprivate func duration(
        in range: ClosedRange<Int64>, at location: String
    ) throws(Problem) -> Duration {
        .milliseconds(try limited(to: range, at: location))
    }
}

// MARK: Plans

extension SpecPlanDocument {
    fileprivate init(_ plan: ClusterPlan, _ holds: [OperatorHold]) {
        self.init(
            is_converged: plan.isConverged,
            differences: plan.differences.map {
                SpecDifferenceDocument(goal: $0.goal.name, subject: $0.subject, message: $0.message)
            },
            steps: plan.steps.map(SpecStepDocument.init),
            blockers: plan.blockers.map {
                SpecBlockerDocument(
                    code: $0.code.rawValue, goal: $0.goal.name, subject: $0.subject,
                    message: $0.message)
            }, operator_holds: holds.map(SpecHoldDocument.init))
    }
}

extension SpecHoldDocument {
    fileprivate init(_ hold: OperatorHold) {
        self.init(
            operation_id: hold.job.description, expires_at: RFC3339.string(milliseconds: hold.end))
        switch hold.subject {
        case .primary(let shard): shard_id = shard.description
        case .slots(let slots): slot_count = slots.count
        }
    }
}

extension SpecStepDocument {
    fileprivate init(_ step: ClusterPlan.Step) {
        func document(_ action: Action, _ node: NodeID?, _ shard: ShardID?) -> SpecStepDocument {
            var document = SpecStepDocument(
                goal: step.goal.name, action: action.rawValue, reason: step.reason,
                is_ready: step.isReady)
            document.node_id = node?.description
            document.shard_id = shard?.description
            return document
        }
        switch step.job {
        case .membership(let change):
            self = document(Action(change.action), change.node, change.shard)
        case .failover(let request): self = document(.handOver, request.successor, request.shard)
        case .migration(let plan):
            let targets = Set(plan.moves.map(\.target))
            self = document(.moveSlots, nil, targets.count == 1 ? targets.first : nil)
            slot_count = plan.slots.count
        case .bootstrap, .join, .keyImport, .keyExport, .keyJob, .quorumRecovery, .plan,
            .maintenance, .archive, .shardRecovery:
            preconditionFailure("\(step.job) is no step of the planner")
        }
    }
}

extension DryRunStepDocument {
    /// A step of the planner in a dry run. A migration has one item for each of its moves.
    static func items(of step: ClusterPlan.Step) -> [DryRunStepDocument] {
        let whole = SpecStepDocument(step)
        func item(_ subject: String, _ slots: [SlotRange] = []) -> DryRunStepDocument {
            var item = DryRunStepDocument(
                action: whole.action, subject: subject, slots: slots.map(SlotRangeDocument.init))
            item.goal = whole.goal
            item.reason = whole.reason
            return item
        }
        if case .migration(let plan) = step.job {
            return plan.moves.map { item("shard:\($0.target)", $0.slots.ranges) }
        }
        var single = item(whole.node_id.map { "node:\($0)" } ?? "shard:\(whole.shard_id ?? "")")
        single.shard_id = whole.shard_id
        return [single]
    }
}

// MARK: Operations

extension MemberChange: DocumentedJob {
    func kindName(of job: Job) -> OperationKind { .membership }

    func describe(_ job: Job, in document: inout OperationDocument, for reader: OperationReader) {
        document.subject = "node:\(node)"
        document.request?.membership = MembershipDocument(self)
    }
}

extension PlanRequest: DocumentedJob {
    func kindName(of job: Job) -> OperationKind { .plan }

    func describe(_ job: Job, in document: inout OperationDocument, for reader: OperationReader) {
        document.request?.plan = PlanRequestDocument(self)
    }
}
