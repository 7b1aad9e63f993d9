// `/v1/migrations`, `/v1/drains`: start, watch and steer the operations that move slots with
// their keys.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem

extension ControlHandlers {
    func startMigration(_ request: HTTPRequest) async throws -> Change {
        try await submit(migrationJob(in: request), by: request)
    }

    private func migrationJob(in request: HTTPRequest) throws(Problem) -> JobSubmission {
        let body = try request.json(MigrationRequestDocument.self)
        guard !body.slots.isEmpty else {
            throw Problem(fault: "must contain at least one slot range", at: "/slots")
        }
        let slots = SlotSet(body.slots.map(\.range))
        let goal = MigrationGoal.move(
            slots, from: try shardID(ifGiven: body.source_shard_id, at: "/source_shard_id"),
            to: try shardID(body.target_shard_id, at: "/target_shard_id"))
        return try migration(to: goal, body.options)
    }

    /// Adds the options to the goal of a migration or a rebalance.
    func migration(
        to goal: MigrationGoal, _ options: MigrationOptionsDocument?
    ) throws(Problem) -> JobSubmission {
        var migration = MigrationRequest(goal)
        migration.options = try options?.change(at: "/options")
        return .migration(migration)
    }

    /// Has other nodes serve what this one serves.
    func startDrain(_ request: HTTPRequest) async throws -> Change {
        let node = try request.json(DrainRequestDocument.self).node_id
        return try await submit(.drain(nodeID(node, at: "/node_id")), by: request)
    }

    func nodeToDrain(_ request: HTTPRequest) throws(Problem) -> Precondition.Subject {
        .node(try nodeID(request.json(DrainRequestDocument.self).node_id, at: "/node_id"))
    }

    func listOperationSlots(_ request: HTTPRequest, _ reading: Reading) throws(Problem)
        -> HTTPResponse
    {
        let query = try request.listQuery("consistency", "state")
        let slotState = try query.choice("state", of: MigrationSlotsDocument.State.self)?.rawValue
        let job = try job(nil, in: request, reading)
        let ranges = MigrationSlotsDocument.all(of: job, in: reading.view.state)
            .filter { slotState.admits($0.state) }
        let page = try request.page(of: ranges) { PageKey(UInt64($0.start)) }
        return try reply(
            MigrationSlotListDocument(ranges: page.items, next_page_token: page.nextToken),
            from: reading)
    }

    /// Changes its rate, its priority, or when its slots change hands.
    func updateOperation(_ request: HTTPRequest) async throws -> Change {
        let body = try request.json(OperationChangeDocument.self)
        let options = MigrationOptionsDocument(
            bytes_per_second: body.bytes_per_second, priority: body.priority,
            cutover: body.cutover, cutover_at: body.cutover_at)
        guard let rate = body.keys_per_second else {
            guard options != MigrationOptionsDocument() else {
                throw Problem(
                    fault: """
                        nothing to change; set keys_per_second for a key operation, or an option \
                        such as bytes_per_second for a slot migration
                        """,
                    at: "")
            }
            return try await steer(options.change(at: ""), by: request)
        }
        guard options == MigrationOptionsDocument() else {
            throw Problem(
                fault: """
                    applies only to key operations, and cannot be combined with slot migration \
                    options
                    """,
                at: "/keys_per_second")
        }
        return try await limitKeyOperation(to: rate, by: request)
    }

    func pauseOperation(_ request: HTTPRequest) async throws -> Change {
        try await steer(MigrationOptionsChange(isPaused: true), by: request)
    }

    func resumeOperation(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        let id = try jobID(in: request)
        guard service.view.state.jobs[id]?.exportRequest != nil else {
            return try await steer(MigrationOptionsChange(isPaused: false), by: request)
        }
        return try await service.resumeExport(id).replying { try operation($0) }
    }

    private func steer(
        _ change: MigrationOptionsChange, by request: HTTPRequest
    ) async throws -> Change {
        _ = try request.query()
        let id = try jobID(in: request)
        return try await service.controlMigration(id, change).replying { try operation($0) }
    }
}

extension MigrationOptionsDocument {
    init(_ options: MigrationOptions) {
        self.init(bytes_per_second: options.rateLimit, priority: options.priority)
        switch options.cutOver {
        case .automatic: cutover = CutOver.automatic.rawValue
        case .manual: cutover = CutOver.manual.rawValue
        case .at(let time):
            cutover = CutOver.scheduled.rawValue
            cutover_at = RFC3339.string(milliseconds: time)
        }
    }

    /// - Parameter pointer: Where the document is in the request.
    fileprivate func change(at pointer: String) throws(Problem) -> MigrationOptionsChange {
        MigrationOptionsChange(
            rateLimit: try bytes_per_second?.limited(
                to: 0...MigrationOptions.rateLimitMax, at: pointer + "/bytes_per_second"),
            priority: try priority?.limited(
                to: 0...MigrationOptions.priorityLimit, at: pointer + "/priority"),
            cutOver: try cutOver(at: pointer))
    }

    private func cutOver(at pointer: String) throws(Problem) -> MigrationOptions.CutOver? {
        let kind = try cutover?.choice(\CutOver.rawValue, at: pointer + "/cutover")
        guard let cutover_at else {
            switch kind {
            case nil: return nil
            case .automatic: return .automatic
            case .manual: return .manual
            case .scheduled:
                throw Problem(
                    fault:
                        "is required for a scheduled cutover", at: pointer + "/cutover_at")
            }
        }
        guard kind == nil || kind == .scheduled else {
            throw Problem(
                fault: "is only valid for a scheduled cutover", at: pointer + "/cutover_at")
        }
        return .at(try cutover_at.time(at: pointer + "/cutover_at"))
    }
}

extension MigrationDocument {
    init(_ job: Job, _ plan: MigrationPlan, in view: ClusterView, at now: Int64) {
        let state = view.state
        let options = state.options(of: job.id, plan)
        let progress = MigrationProgress(of: job, plan, in: state, at: now)
        let share =
            progress.slotCount == 0
            ? 1 : Double(progress.movedSlotCount) / Double(progress.slotCount)
        self.init(
            is_paused: options.isPaused, options: MigrationOptionsDocument(options),
            queue_position: progress.queuePosition, slots_total: progress.slotCount,
            slots_moved: progress.movedSlotCount,
            keys_moved: progress.movedKeyCount, percent: (share * 1_000).rounded() / 10,
            keys_per_second: progress.keysPerSecond,
            eta_ms: progress.remainingTime?.wholeMilliseconds,
            moves: plan.moves.map { move in
                SlotMoveDocument(
                    source_shard_id: move.source.description,
                    target_shard_id: move.target.description,
                    remaining_slots: state.unmovedSlots(of: move, in: job).ranges
                        .map(SlotRangeDocument.init))
            })
    }
}

extension MigrationPlan: DocumentedJob {
    func kindName(of job: Job) -> OperationKind {
        switch job.purpose {
        case .migration(.balance), .migration(.reviewed): .rebalance
        case .migration(.move), .drain, .step, nil: .migration
        }
    }

    func describe(_ job: Job, in document: inout OperationDocument, for reader: OperationReader) {
        document.migration = MigrationDocument(
            job, self, in: reader.view, at: reader.service.wallMilliseconds())
        let options = MigrationOptionsDocument(options)
        switch goal(of: job) {
        case .move(let slots, let source, let target):
            document.subject = "shard:\(target)"
            document.request?.migration = MigrationRequestDocument(
                slots: slots.ranges.map { SlotRangeInput($0) }, target_shard_id: target.description,
                source_shard_id: source?.description, options: options)
        case .balance(let weights, let measure, let excluded, let tolerance):
            document.request?.rebalance = RebalanceRequestDocument(
                strategy: RebalanceStrategy.allCases.first { $0.measure == measure }?.rawValue,
                excluded_shard_ids: excluded.sorted().map(\.description),
                weights: weights.sorted { $0.key < $1.key }.map {
                    ShardWeightDocument(shard_id: $0.key.description, weight: $0.value)
                }, threshold_percent: tolerance, options: options)
        case .reviewed(let slots, let revision):
            let steps = slots.sorted { $0.key < $1.key }.map {
                DryRunStepDocument(
                    action: DryRunStepDocument.Action.moveSlots.rawValue,
                    subject: "shard:\($0.key)",
                    slots: $0.value.ranges.map(SlotRangeDocument.init))
            }
            document.request?.rebalance = RebalanceRequestDocument(
                steps: steps, based_on_revision: revision, options: options)
        case nil: document.request = nil
        }
    }

    func hasRemoteProgress(_ job: Job, in view: ClusterView) -> Bool { !job.status.isEnded }

    func addRemoteProgress(
        of job: Job, to document: inout OperationDocument, for reader: OperationReader
    ) async {
        let statuses = await reader.service.moveStatuses(of: job.id, self)
        document.migration?.add(statuses, observedAt: reader.service.wallMilliseconds())
    }

    /// A job without a goal on record has an evident one if all its slots go to one shard.
    private func goal(of job: Job) -> MigrationGoal? {
        if case .migration(let goal) = job.purpose { return goal }
        guard Set(moves.map(\.target)).count == 1 else { return nil }
        return .move(slots, from: nil, to: moves[0].target)
    }
}
