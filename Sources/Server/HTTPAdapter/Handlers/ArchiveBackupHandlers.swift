// `/v1/backups` and `/v1/backup_schedules`: the backups that nodes write to the archive.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem
import KeyArchive

extension ControlHandlers {
    func startBackup(_ request: HTTPRequest) async throws -> Change {
        var backupRequest = BackupRequest()
        if !request.body.isEmpty {
            let body = try request.json(BackupRequestDocument.self)
            backupRequest.allowsUnassigned = body.allow_unassigned ?? false
        }
        return try await submit(.archive(ArchiveRequest(.backup(backupRequest))), by: request)
    }

    func listBackups(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let catalog = try await catalog(of: request.listQuery("cluster_id").cluster)
        let page = try request.page(of: catalog.backups, descending: true) {
            PageKey($0.id.high, $0.id.low)
        }
        let list = BackupListDocument(
            backups: page.items.map { document(of: $0, in: catalog) },
            next_page_token: page.nextToken)
        return try reply(list, from: localReading)
    }

    func getBackup(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let query = try request.query("cluster_id", "wait")
        let cluster = try query.cluster
        let wait = try wait(query)
        let id = try jobID(in: request)
        let state = service.view.state
        if let known = state.jobs[id], known.kindName == .backup, cluster.admits(state.id) {
            let job = try await result(of: await service.follow(known, for: wait))
            if job.status != .succeeded {
                let status = request.asksForOutcome ? try outcome(of: job, for: request) : 200
                return try reply(document(ofUnfinished: job), status: status, from: localReading)
            }
        }
        let catalog = try await catalog(of: cluster)
        guard let backup = catalog.backup(id) else { throw missingBackup(id) }
        return try reply(document(of: backup, in: catalog), from: localReading)
    }

    func deleteBackup(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        let id = try jobID(in: request)
        return try await service.deleteBackup(id).replying {
            if $0 { return try changeResult() }
            throw missingBackup(id)
        }
    }

    func verifyBackup(_ request: HTTPRequest) async throws -> Change {
        let query = try request.query("cluster_id", "wait")
        let cluster = try query.cluster
        let id = try jobID(in: request)
        let wait = try wait(query)
        guard let verification = try await service.verification(of: id, in: cluster) else {
            throw missingBackup(id)
        }
        return try await service.submit(
            .archive(verification), createdBy: origin(of: request), waiting: wait
        ).replying(accepted)
    }

    private func missingBackup(_ id: JobID) -> Problem {
        guard let job = service.view.state.jobs[id], job.kindName != .backup || !job.status.isEnded
        else {
            return missing(
                """
                Backup \(id) was not found in the archive; 'emberctl backup list' (GET \
                /v1/backups) lists the backups.
                """)
        }
        let state = job.kindName == .backup ? "is still running" : "is not a backup"
        return missing("Operation \(id) \(state); see \(job.location).")
    }

    private func document(of backup: ListedBackup, in catalog: Catalog) -> BackupDocument {
        let age = service.wallMilliseconds().subtractingReportingOverflow(backup.startedAt)
        var document = BackupDocument(
            id: "\(backup.id)", state: OperationState.succeeded.rawValue,
            cluster_id: "\(catalog.cluster)", origin: backup.origin.name,
            started_at: RFC3339.string(milliseconds: backup.startedAt),
            ended_at: RFC3339.string(milliseconds: backup.finishedAt),
            age_ms: max(0, age.partialValue), key_count: backup.keyCount,
            byte_count: backup.byteCount, is_base: backup.base != nil,
            path: catalog.folder(of: backup).path)
        if case .schedule(let name) = backup.origin { document.schedule = name }
        document.is_partial = backup.isPartial
        document.is_damaged = backup.isDamaged
        if catalog.keyspace != .slots { document.keyspace = "\(catalog.keyspace)" }
        document.verified_at = backup.verifiedAt.map(RFC3339.string)
        return document
    }

    /// A backup that is not in the archive, because it is still running or did not succeed.
    private func document(ofUnfinished job: Job) -> BackupDocument {
        let view = service.view
        let operation = document(of: job, in: view)
        return BackupDocument(
            id: operation.id, state: operation.state, cluster_id: "\(view.state.id)",
            origin: operation.archive?.origin ?? BackupOrigin.request.name,
            started_at: operation.created_at, ended_at: operation.ended_at,
            age_ms: max(0, service.wallMilliseconds() - job.createdAt),
            key_count: operation.archive?.key_count ?? 0,
            byte_count: operation.archive?.byte_count ?? 0, is_base: false, operation: operation)
    }

    // MARK: Schedules

    func listBackupSchedules(_ request: HTTPRequest, _ reading: Reading) throws(Problem)
        -> HTTPResponse
    {
        _ = try request.listQuery("consistency")
        let page = try request.page(of: reading.view.state.archive.schedules) { PageKey($0.id) }
        let document = BackupScheduleListDocument(
            backup_schedules: page.items.map(BackupScheduleDocument.init),
            next_page_token: page.nextToken)
        return try reply(document, from: reading)
    }

    func getBackupSchedule(_ request: HTTPRequest, _ reading: Reading) throws(Problem)
        -> HTTPResponse
    {
        _ = try request.query("consistency")
        return try schedule(named: request.parameter("name"), in: reading)
    }

    func setBackupSchedule(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        let body = try request.json(BackupScheduleRequestDocument.self)
        var schedule = BackupSchedule(
            try request.name(repeatedAs: body.name), cron: CronLine.normalized(body.cron),
            createdAt: service.wallMilliseconds())
        schedule.keepCount = body.keep_count ?? schedule.keepCount
        schedule.keepTime = body.keep_ms.map { .milliseconds($0) } ?? schedule.keepTime
        return try await service.setSchedule(schedule).replying { [name = schedule.id] isNew in
            try self.schedule(
                named: name, in: localReading, status: isNew ? 201 : 200,
                headers: [("Location", "/v1/backup_schedules/\(name)")])
        }
    }

    func deleteBackupSchedule(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        return try await service.deleteSchedule(named: request.parameter("name")).replying {
            if $0 { return try changeResult() }
            throw missingSchedule
        }
    }

    private func schedule(
        named name: String, in reading: Reading, status: Int = 200,
        headers: [(name: String, value: String)] = []
    ) throws(Problem) -> HTTPResponse {
        let state = reading.view.state
        guard let schedule = state.archive.schedules[name] else { throw missingSchedule }
        return try reply(
            BackupScheduleDocument(schedule), status: status, from: reading,
            taggedBy: state.revision, headers: headers)
    }

    private var missingSchedule: Problem {
        missing(
            """
            Backup schedule not found; 'emberctl backup schedule list' (GET /v1/backup_schedules) \
            lists the schedules.
            """)
    }
}

extension BackupOrigin {
    var name: String {
        let origin: BackupDocument.Origin =
            switch self {
            case .request: .request
            case .schedule: .schedule
            case .archive: .archive
            }
        return origin.rawValue
    }
}

extension BackupScheduleDocument {
    fileprivate init(_ schedule: BackupSchedule) {
        self.init(
            name: schedule.id, cron: schedule.cron, keep_count: schedule.keepCount,
            keep_ms: schedule.keepTime.wholeMilliseconds,
            next_at: schedule.dueAt.map(RFC3339.string))
    }
}
