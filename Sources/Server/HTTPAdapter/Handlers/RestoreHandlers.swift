// `/v1/restores`: keys from the archive. Backups and verifications have the same member `archive`
// in their operations.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem
import KeyArchive

extension ControlHandlers {
    func startRestore(_ request: HTTPRequest) async throws -> Change {
        let restore = try request.json(RestoreRequestDocument.self).checked()
        return try await namingNearestTimes(to: restore) {
            try await submit(.keyRestore(restore), by: request)
        }
    }

    func verifyArchive(_ request: HTTPRequest) async throws -> Change {
        let body = try request.json(VerificationRequestDocument.self)
        guard (body.at == nil) != (body.point == nil) else {
            throw Problem(fault: "must contain exactly one of the fields 'at' and 'point'", at: "")
        }
        let keys = try RestoreRequestDocument(
            at: body.at, point: body.point, cluster_id: body.cluster_id
        ).checked()
        return try await namingNearestTimes(to: keys) {
            let verification = try await service.verification(at: keys.moment, in: keys.cluster)
            return try await submit(.archive(verification), by: request)
        }
    }

    /// Adds the nearest restorable times to the refusal of a time outside the window.
    private func namingNearestTimes(
        to request: KeyRestoreRequest, _ start: () async throws -> Change
    ) async throws -> Change {
        do { return try await start() } catch let error as ClusterError {
            guard case .invalidArgument("/at", _) = error, case .time(let time) = request.moment,
                let window = try? await service.catalog(of: service.source(of: request))?.window
            else { throw error }
            let before = window.last { $0.end < time }?.end
            let after = window.first { $0.start > time }?.start
            let times = [before, after].compactMap { $0.map(RFC3339.string) }
            guard !times.isEmpty else { throw error }
            let nearest = times.count == 1 ? "time is" : "times are"
            throw ClusterError.invalidArgument(
                pointer: "/at",
                message: "is not in the restorable window; the nearest restorable \(nearest) "
                    + times.joined(separator: " and "))
        }
    }
}

extension RestoreRequestDocument {
    fileprivate func checked() throws(Problem) -> KeyRestoreRequest {
        var request = KeyRestoreRequest(
            of: try moment(), in: try ClusterID(ifGiven: cluster_id, at: "/cluster_id"))
        request.isClusterRecovery = recover_cluster ?? false
        request.timeText = { RFC3339.string(milliseconds: $0) }
        request.policy.pattern = try KeyPattern(text: pattern, encoding: pattern_encoding).bytes
        request.policy.keys = try exactKeys()
        request.policy.database = try database.flatMap { number throws(Problem) in
            Database(try number.limited(to: 0...1_023, at: "/database"))
        }
        request.policy.onConflict =
            try on_conflict?.choice(\RestoreRequest.Conflict.name, at: "/on_conflict") ?? .refuse
        request.policy.revivesCredentials = revive_credentials ?? false
        request.policy.allowsEviction = allow_eviction ?? false
        request.policy.closesSlots = close_slots
        guard slots?.isEmpty != true else {
            throw Problem(fault: "must contain at least one slot", at: "/slots")
        }
        request.policy.slots = slots.map { SlotSet($0.map(\.range)) } ?? .all
        request.policy.added = try Self.parts(with, at: "/with")
        request.policy.skipped = try Self.parts(skip, at: "/skip")
        return request
    }

    private static func parts(
        _ names: [String]?, at pointer: String
    ) throws(Problem) -> [RestoredPart] {
        try (names ?? []).enumerated().map { position, name throws(Problem) in
            try name.choice(\RestoredPart.rawValue, at: "\(pointer)/\(position)")
        }
    }

    private func moment() throws(Problem) -> RestoreMoment {
        switch (backup_id, at, point) {
        case (let text?, nil, nil):
            guard let id = JobID(text) else {
                throw Problem(fault: "must be a UUID", at: "/backup_id")
            }
            return .backup(id)
        case (nil, "latest"?, nil): return .latest
        case (nil, "latest-per-shard"?, nil): return .latestPerShard
        case (nil, let text?, nil):
            return .time(
                try text.time(at: "/at", expected: "latest, latest-per-shard, or a timestamp"))
        case (nil, nil, let name?): return .point(name)
        case (nil, nil, nil) where recover_cluster == true: return .newest
        default:
            throw Problem(
                fault: "must contain exactly one of the fields 'backup_id', 'at' and 'point'",
                at: "")
        }
    }

    fileprivate init(_ request: RestoreRequest, for reader: OperationReader) {
        let reading = request.reading
        let taken = request.parts.map(\.rawValue)
        self.init(on_conflict: request.onConflict.name, with: taken.isEmpty ? nil : taken)
        if reading.cuts.isEmpty {
            backup_id = "\(reading.backup)"
        } else {
            at =
                request.isPerShard ? "latest-per-shard" : RFC3339.string(milliseconds: reading.time)
        }
        if reading.cluster != reader.view.state.id { cluster_id = "\(reading.cluster)" }
        let shown = request.pattern.map { reader.mayReadKeys ? KeyPattern($0) : .redacted }
        pattern = shown?.text
        pattern_encoding = shown?.encoding
        database = request.database?.index
        if request.allowsEviction { allow_eviction = true }
        if request.closesSlots || request.onConflict == .refuse {
            close_slots = request.closesSlots
        }
        if request.revivesCredentials { revive_credentials = true }
        if request.isClusterRecovery { recover_cluster = true }
        if let selection = request.keys {
            show(selection, mayReadKeys: reader.mayReadKeys)
        } else if request.slots != .all {
            slots = request.slots.ranges.map { SlotRangeInput($0) }
        }
    }
}

extension RestoreRequest.Conflict {
    fileprivate var name: String {
        let conflict: RestoreRequestDocument.Conflict =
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
            at: RFC3339.string(milliseconds: preview.request.reading.time),
            backup_id: "\(preview.request.reading.backup)", is_complete: preview.isComplete,
            slots_counted: preview.slots.count)
        source_cluster_id = "\(preview.request.reading.cluster)"
        if !preview.request.parts.isEmpty { with = preview.request.parts.map(\.rawValue) }
        if preview.request.isPerShard {
            shards = preview.shards.map {
                RestoredShardDocument(
                    shard_id: "\($0.shard)", slots: $0.slots.ranges.map(SlotRangeDocument.init),
                    at: RFC3339.string(milliseconds: $0.time))
            }
        }
        guard preview.isComplete else { return }
        let counts = preview.counts
        key_count = counts.keyCount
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
        // A primary reports its counts about once a second, and not at all once the job has ended.
        guard !record.isWriting || !job.status.isEnded || job.status == .succeeded else { return }
        let counts = record.counts
        key_count = counts.keyCount
        byte_count = counts.byteCount
        keys_created = counts.createdCount
        keys_replaced = counts.replacedCount
        keys_kept = counts.keptCount
        keys_expired = counts.expiredCount
    }
}

extension ArchiveRequest: DocumentedJob {
    func kindName(of job: Job) -> OperationKind {
        switch action {
        case .backup: .backup
        case .verify: .verification
        case .restore: .restore
        }
    }

    func describe(_ job: Job, in document: inout OperationDocument, for reader: OperationReader) {
        let state = reader.view.state
        var details = ArchiveOperationDocument(
            state.jobRecords.archiveJobs[job.id] ?? ArchiveJobRecord(of: job.id), of: job,
            backup: reading?.backup ?? job.id, in: state)
        details.source_cluster_id = reading.map { "\($0.cluster)" }
        switch action {
        case .backup(let backup):
            details.origin = backup.origin.name
            document.request?.backup = BackupRequestDocument(
                allow_unassigned: backup.allowsUnassigned ? true : nil)
            if backup.origin != .request { document.request = nil }
        case .verify(let reading):
            document.subject = "backup:\(reading.backup)"
            if verifiedBackup == nil { details.at = RFC3339.string(milliseconds: reading.time) }
        case .restore(let restore):
            let request = RestoreRequestDocument(restore, for: reader)
            document.request?.restore = request
            details.at = RFC3339.string(milliseconds: restore.reading.time)
            if slots != .all { details.slot_count = slots.count }
            details.pattern = request.pattern
            details.on_conflict = request.on_conflict
            if !restore.disabledUsers.isEmpty { details.disabled_users = restore.disabledUsers }
        }
        document.archive = details
    }
}
