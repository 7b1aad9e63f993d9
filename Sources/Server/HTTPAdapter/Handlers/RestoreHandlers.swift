// `/v1/restores`: keys from the archive. Backups and verifications have the same member `archive`
// in their operations.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem

extension ControlHandlers {
    func startRestore(_ request: HTTPRequest) async throws -> Change {
        try await submit(
            .keyRestore(request.json(KeyRestoreRequestDocument.self).checked()), by: request)
    }
}

extension KeyRestoreRequestDocument {
    fileprivate func checked() throws(Problem) -> KeyRestoreRequest {
        var request = KeyRestoreRequest(
            of: try moment(), in: try ClusterID(ifGiven: cluster_id, at: "/cluster_id"))
        request.pattern = try KeyPattern(text: pattern, encoding: pattern_encoding).bytes
        request.database = try database.flatMap { number throws(Problem) in
            Database(try number.limited(to: 0...1_023, at: "/database"))
        }
        request.onConflict =
            try on_conflict?.choice(\RestoreOrder.Conflict.name, at: "/on_conflict") ?? .refuse
        for (position, part) in (with ?? []).enumerated() {
            switch try part.choice(\Part.rawValue, at: "/with/\(position)") {
            case .users: request.takesUsers = true
            case .functions: request.takesFunctions = true
            case .settings: request.takesSettings = true
            }
        }
        return request
    }

    private func moment() throws(Problem) -> RestoreMoment {
        switch (backup_id, at, point) {
        case (let text?, nil, nil):
            guard let id = JobID(text) else {
                throw Problem(fault: "must be a UUID", at: "/backup_id")
            }
            return .backup(id)
        case (nil, "latest"?, nil): return .latest
        case (nil, let text?, nil):
            guard let time = RFC3339.milliseconds(text) else {
                throw Problem(
                    fault: "must be 'latest', or a time as in 2026-10-02T09:14:05Z", at: "/at")
            }
            return .time(time)
        case (nil, nil, let name?): return .point(name)
        default: throw Problem(fault: "needs exactly one of backup_id, at and point", at: "")
        }
    }

    fileprivate init(_ order: RestoreOrder, for reader: OperationReader) {
        let reading = order.reading
        let parts: [(Part, Bool)] = [
            (.users, order.takesUsers), (.functions, order.takesFunctions),
            (.settings, order.takesSettings),
        ]
        let taken = parts.filter(\.1).map(\.0.rawValue)
        self.init(on_conflict: order.onConflict.name, with: taken.isEmpty ? nil : taken)
        if reading.cuts.isEmpty {
            backup_id = "\(reading.backup)"
        } else {
            at = RFC3339.string(milliseconds: reading.time)
        }
        if reading.cluster != reader.view.state.id { cluster_id = "\(reading.cluster)" }
        let shown = order.pattern.map { reader.role == .admin ? KeyPattern($0) : .redacted }
        pattern = shown?.text
        pattern_encoding = shown?.encoding
        database = order.database?.index
    }
}

extension RestoreOrder.Conflict {
    fileprivate var name: String {
        let conflict: KeyRestoreRequestDocument.Conflict =
            switch self {
            case .refuse: .refuse
            case .keep: .keep
            case .replace: .replace
            }
        return conflict.rawValue
    }
}

extension RestorePreviewDocument {
    init(_ preview: ChangePlan.RestorePreview) {
        self.init(
            at: RFC3339.string(milliseconds: preview.reading.time),
            backup_id: "\(preview.reading.backup)", is_complete: preview.slots == .all,
            slots_counted: preview.slots.count)
        let counts = preview.counts
        keys = counts.keyCount
        byte_count = counts.byteCount
        keys_created = counts.createdCount
        keys_replaced = counts.replacedCount
        keys_kept = counts.keptCount
        keys_expired = counts.expiredCount
    }
}

extension ArchiveOperationDocument {
    fileprivate init(_ record: ArchiveJobRecord, of job: Job, backup: JobID, in state: ClusterState)
    {
        let left = state.archiveJob(job.id)?.remaining ?? record.pending
        self.init(backup_id: "\(backup)", slots_left: job.status == .succeeded ? 0 : left.count)
        let counts = record.counts
        keys = counts.keyCount
        byte_count = counts.byteCount
        keys_created = counts.createdCount
        keys_replaced = counts.replacedCount
        keys_kept = counts.keptCount
        keys_expired = counts.expiredCount
    }
}

extension ArchiveOrder: DocumentedJob {
    func kindName(of job: Job) -> OperationKind {
        switch action {
        case .backup: .backup
        case .verify: .verification
        case .restore: .keyRestore
        }
    }

    func describe(_ job: Job, in document: inout OperationDocument, for reader: OperationReader) {
        let state = reader.view.state
        var details = ArchiveOperationDocument(
            state.jobRecords.archiveJobs[job.id] ?? ArchiveJobRecord(of: job.id), of: job,
            backup: reading?.backup ?? job.id, in: state)
        details.source_cluster_id = reading.map { "\($0.cluster)" }
        switch action {
        case .backup(let order):
            details.origin = order.origin.name
            document.request?.backup = BackupRequestDocument(
                allow_unassigned: order.allowsUnassigned ? true : nil)
            if order.origin != .request { document.request = nil }
        case .verify(let reading): document.subject = "backup:\(reading.backup)"
        case .restore(let order):
            let request = KeyRestoreRequestDocument(order, for: reader)
            document.request?.key_restore = request
            details.at = RFC3339.string(milliseconds: order.reading.time)
            details.pattern = request.pattern
            details.on_conflict = request.on_conflict
        }
        document.archive = details
    }
}
