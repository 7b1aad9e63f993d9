import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem

extension ControlHandlers {
    func startMigration(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let order = try request.json(MigrationRequestDocument.self)
        guard !order.slots.isEmpty else {
            throw Problem(fault: "names at least one range", at: "/slots")
        }
        let slots = SlotSet(order.slots.map(\.range))
        return try await migrate(request, slots, order.options) { (view) throws(ClusterError) in
            try ClusterService.moves(
                of: slots, from: order.source_shard_id?.id,
                to: order.target_shard_id.id, in: view.state)
        }
    }

    /// - Parameter revision: The topology must be that of this revision.
    func migrate(
        _ request: HTTPRequest, _ slots: SlotSet, _ options: MigrationOptionsDocument?,
        basedOn revision: Revision? = nil,
        _ makePlan: (ClusterView) async throws(ClusterError) -> MigrationPlan
    ) async throws(Problem) -> HTTPResponse {
        let query = try request.query("dry_run", "wait")
        let wait = try wait(query)
        let key = request.headers["Idempotency-Key"]
        let basis = revision.map {
            Precondition(cluster: service.view.state.id, subject: .topology, revisions: [$0])
        }
        let tagged = try condition(in: request, of: .topology)
        let condition = basis ?? tagged
        let change = try options?.change(at: "/options")
        let isDryRun = try query.flag("dry_run")
        let reading = isDryRun ? try await planningBasis(condition) : try await planningReading()
        // A new plan would lack the slots that the earlier request has moved already.
        let earlier = try await asking { () throws(ClusterError) in
            try ClusterService.migration(repeating: key, of: slots, in: reading.view)
        }
        if let earlier, !isDryRun { return try await accepted(earlier, wait) }
        for condition in [basis, tagged].compactMap(\.self) {
            if let refusal = reading.view.state.refusal(of: condition) { throw problem(refusal) }
        }
        var plan: MigrationPlan
        do { plan = try await makePlan(reading.view) } catch { throw problem(error) }
        if let change { plan.options = change.changed(plan.options) }
        if isDryRun {
            let planned = try await asking { () throws(ClusterError) in
                try await service.planMigration(plan, idempotencyKey: key, in: reading.view)
            }
            return try reply(PlanDocument(planned), from: reading)
        }
        let job = try await asking { () throws(ClusterError) in
            try await service.startMigration(
                plan, createdBy: origin(of: request), idempotencyKey: key, expecting: condition)
        }
        return try await accepted(job, wait)
    }

    /// Has other nodes serve what this one serves.
    func drainNode(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let node = try identifier(NodeID.self, in: request)
        return try await start(
            by: request,
            plan: { view, key throws(ClusterError) in
                try await service.planDrain(of: node, idempotencyKey: key, in: view)
            },
            begin: { key throws(ClusterError) in
                try await service.startDrain(
                    of: node, createdBy: origin(of: request), idempotencyKey: key)
            })
    }

    func listMigrations(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse
    {
        let query = try request.query("consistency", "state", "page_size", "page_token")
        let page = try page(query, kind: .migration, from: reading)
        let now = service.wallMilliseconds()
        let document = MigrationListDocument(
            migrations: page.jobs.compactMap {
                guard case .migration(let plan) = $0.kind else { return nil }
                return MigrationDocument($0, plan, in: reading.view, at: now)
            }, next_page_token: page.next)
        return try reply(document, from: reading)
    }

    /// JSON, or a few lines for people who ask for `text/plain`. The sources of a running migration
    /// are asked how far they are.
    func getMigration(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> Route.Answer {
        _ = try request.query("consistency")
        let id = try jobID(in: request)
        let document = try migration(id, reading)
        guard let job = reading.view.state.jobs[id], !job.status.isEnded,
            case .migration(let plan) = job.kind
        else {
            return .ready(try reply(document, or: document.picture, to: request, from: reading))
        }
        return .later { () async throws(Problem) in
            var document = document
            let statuses = await service.moveStatuses(of: id, plan)
            document.add(statuses, observedAt: service.wallMilliseconds())
            return try reply(document, or: document.picture, to: request, from: reading)
        }
    }

    func getMigrationSlots(_ request: HTTPRequest, _ reading: Reading) throws(Problem)
        -> HTTPResponse
    {
        _ = try request.query("consistency")
        let (job, plan) = try migrationJob(try jobID(in: request), reading)
        return try reply(
            MigrationSlotListDocument(of: job.id, plan, in: reading.view.state), from: reading)
    }

    /// Changes its rate, its priority, or when its slots change hands.
    func updateMigration(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        _ = try request.query()
        let change = try request.json(MigrationOptionsDocument.self).change(at: "")
        return try await steer(request, change)
    }

    func controlMigration(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        _ = try request.query()
        switch MigrationAction(rawValue: request.parameter("action")) {
        case .pause: return try await steer(request, MigrationOptionsChange(isPaused: true))
        case .resume: return try await steer(request, MigrationOptionsChange(isPaused: false))
        case .cutover: return try await steer(request, MigrationOptionsChange(cutOver: .automatic))
        case .cancel:
            let id = try jobID(in: request)
            _ = try migrationJob(id, try await planningReading())
            _ = try await asking { () throws(ClusterError) in
                try await service.cancelJob(id.description)
            }
            return try reply(try migration(id, localReading), from: localReading)
        case nil:
            let actions = MigrationAction.allCases.map(\.rawValue).joined(separator: ", ")
            throw missing("A migration has no such action; there is \(actions).")
        }
    }

    private func steer(
        _ request: HTTPRequest, _ change: MigrationOptionsChange
    ) async throws(Problem) -> HTTPResponse {
        let id = try jobID(in: request)
        _ = try migrationJob(id, try await planningReading())
        try await asking { () throws(ClusterError) in
            try await service.steerMigration(id, change)
        }
        return try reply(try migration(id, localReading), from: localReading)
    }

    private func migration(
        _ id: JobID, _ reading: Reading
    ) throws(Problem) -> MigrationDocument {
        let (job, plan) = try migrationJob(id, reading)
        return MigrationDocument(job, plan, in: reading.view, at: service.wallMilliseconds())
    }

    private func migrationJob(
        _ id: JobID, _ reading: Reading
    ) throws(Problem) -> (job: Job, plan: MigrationPlan) {
        guard let job = reading.view.state.jobs[id] else {
            throw problem(.unknownJob(id.description))
        }
        guard case .migration(let plan) = job.kind
        else { throw missing("Operation \(id) moves no slots; see /v1/operations/\(id).") }
        return (job, plan)
    }
}

extension MigrationOptionsDocument {
    fileprivate init(_ options: MigrationOptions) {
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
        guard bytes_per_second.map({ $0 <= MigrationOptions.rateLimitMax }) ?? true else {
            throw Problem(
                fault: "must be from 0 to \(MigrationOptions.rateLimitMax)",
                at: pointer + "/bytes_per_second")
        }
        let limit = MigrationOptions.priorityLimit
        guard priority.map({ (0...limit).contains($0) }) ?? true else {
            throw Problem(fault: "must be from 0 to \(limit)", at: pointer + "/priority")
        }
        return MigrationOptionsChange(
            rateLimit: bytes_per_second, priority: priority, cutOver: try cutOver(at: pointer))
    }

    private func cutOver(at pointer: String) throws(Problem) -> MigrationOptions.CutOver? {
        let kind = cutover.flatMap(CutOver.init)
        guard cutover == nil || kind != nil else {
            let names = CutOver.allCases.map(\.rawValue).joined(separator: ", ")
            throw Problem(fault: "must be one of \(names)", at: pointer + "/cutover")
        }
        guard let cutover_at else {
            switch kind {
            case nil: return nil
            case .automatic: return .automatic
            case .manual: return .manual
            case .scheduled: throw Problem(fault: "names the time", at: pointer + "/cutover_at")
            }
        }
        guard kind == nil || kind == .scheduled, let time = RFC3339.milliseconds(cutover_at) else {
            throw Problem(
                fault: "must be a time, as in 2026-10-02T09:14:05Z, and goes with no other cutover",
                at: pointer + "/cutover_at")
        }
        return .at(time)
    }
}

extension MigrationDocument {
    fileprivate init(_ job: Job, _ plan: MigrationPlan, in view: ClusterView, at now: Int64) {
        let state = view.state
        let options = state.options(of: job.id, plan)
        let progress = MigrationProgress(of: job, plan, in: state, at: now)
        let share =
            progress.slotCount == 0
            ? 1 : Double(progress.movedSlotCount) / Double(progress.slotCount)
        self.init(
            id: job.id.description, state: job.status.name.rawValue, phase: job.phase,
            paused: options.isPaused, options: MigrationOptionsDocument(options),
            queue_position: progress.queuePosition, slots_total: progress.slotCount,
            slots_moved: progress.movedSlotCount,
            keys_moved: progress.movedKeyCount, percent: (share * 1_000).rounded() / 10,
            keys_per_second: progress.keysPerSecond,
            eta_ms: progress.remainingTime?.wholeMilliseconds, trouble: view.trouble(of: job),
            moves: plan.moves.map { move in
                SlotMoveDocument(
                    source_shard_id: move.source.description,
                    target_shard_id: move.target.description,
                    remaining_slots: state.remaining(of: move).ranges.map(SlotRangeDocument.init))
            })
    }
}

extension MigrationDocument {
    /// For `watch curl -H "Accept: text/plain"`.
    fileprivate var picture: String {
        var lines = [
            "migration \(id): \(paused && state == "running" ? "paused" : state)",
            ProgressBar.text(percent),
            "\(slots_moved) of \(slots_total) slots, \(keys_moved) keys"
                + (keys_per_second.map { ", \($0) keys/s" } ?? ""),
        ]
        lines += moves.compactMap(\.picture)
        if let queue_position, queue_position > 0 {
            lines.append("migrations that go first: \(queue_position)")
        }
        if let trouble { lines.append("trouble: \(trouble)") }
        if phase == "ready" { lines.append("all keys are at the target; waits for its cut-over") }
        if let eta_ms { lines.append("about \((eta_ms + 999) / 1_000) s left") }
        return lines.map { $0 + "\n" }.joined()
    }
}
