// `/v1/migrations` and drains: start, watch and steer the operations that move slots with their
// keys.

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
        let goal = MigrationRequest.Goal.move(
            slots, from: order.source_shard_id?.id, to: order.target_shard_id.id)
        return try await submit(migration(to: goal, order.options, in: request), by: request)
    }

    /// Adds `If-Match` and the options to the goal of a migration or a rebalance.
    func migration(
        to goal: MigrationRequest.Goal, _ options: MigrationOptionsDocument?,
        in request: HTTPRequest
    ) throws(Problem) -> JobRequest {
        var migration = MigrationRequest(goal)
        migration.condition = try condition(in: request, of: .topology)
        migration.options = try options?.change(at: "/options")
        return .migration(migration)
    }

    /// Has other nodes serve what this one serves.
    func drainNode(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let node = try identifier(NodeID.self, in: request)
        return try await submit(.drain(node), by: request)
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
        return try await control(.steer(change), by: request)
    }

    func controlMigration(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        _ = try request.query()
        let order: MigrationControl
        switch MigrationAction(rawValue: request.parameter("action")) {
        case .pause: order = .steer(MigrationOptionsChange(isPaused: true))
        case .resume: order = .steer(MigrationOptionsChange(isPaused: false))
        case .cutover: order = .steer(MigrationOptionsChange(cutOver: .automatic))
        case .cancel: order = .cancel
        case nil:
            let actions = MigrationAction.allCases.map(\.rawValue).joined(separator: ", ")
            throw missing("A migration has no such action; there is \(actions).")
        }
        return try await control(order, by: request)
    }

    private func control(
        _ order: MigrationControl, by request: HTTPRequest
    ) async throws(Problem) -> HTTPResponse {
        let id = try jobID(in: request)
        guard try await result(of: await service.controlMigration(id, order)) else {
            throw noMigration(id)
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
        guard case .migration(let plan) = job.kind else { throw noMigration(id) }
        return (job, plan)
    }

    private func noMigration(_ id: JobID) -> Problem {
        missing("Operation \(id) moves no slots; see /v1/operations/\(id).")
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
