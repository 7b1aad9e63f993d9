// The log's part of the archive (see "The archive" in KeyArchive/DESIGN.md). The manifests in the
// archive's storage location list what can be restored. The log decides which leader writes the
// next manifest, and keeps the requests that this manifest must include.

/// The archive, as the log knows it.
package struct ArchiveState: Hashable, Sendable {
    /// The random ids of the leaders that have claimed the archive, oldest first. Only the last one
    /// writes manifests. An earlier one may have written the manifest after
    /// ``ArchiveSummary/manifest`` without recording it in the log. Empty while the archive is off.
    package var writers: [UInt64] = []
    /// Whether an operator wants the next writer to go on with whatever the location has.
    package var adoptsLocation = false
    package var summary = ArchiveSummary()
    /// Why archiving has stopped; nil while it works.
    package var trouble: ArchiveTrouble?
    /// The requests that no recorded manifest includes yet, oldest first.
    package var pending: [PendingRequest] = []
    package var schedules: OrderedTable<BackupSchedule> = OrderedTable()
    /// The latest rounds of `FLUSHALL` or `FLUSHDB`, in order of arrival; at most
    /// ``FlushRound/countLimit``.
    package var flushes: [FlushRound] = []
    /// A summary of the unresolved rounds that did not fit into ``flushes``; nil if there are none.
    package var furtherFlushes: FurtherFlushes?
    /// The subjects of the findings about lost keys that an admin has dismissed. Oldest first.
    package var dismissed: [String] = []

    /// The maximum length of ``writers``: this many leaders in a row may fail to record a manifest.
    package static let writerLimit = 16
    /// The maximum length of ``pending``, which grows in every snapshot while the location is
    /// unavailable. Beyond this limit, requests are dropped and the archive has a gap.
    package static let pendingLimit = 4_096
    /// The maximum length of ``dismissed``. It exceeds the number of findings that can be dismissed
    /// at one time.
    package static let dismissedLimit = EmptyRestart.countLimit + 64
    /// The maximum length in bytes of the name of a restore point or a schedule.
    package static let nameByteLimit = 64

    package init() {}

    /// Whether the archive is on, that is, whether a leader with an archive location has claimed
    /// it.
    package var isOn: Bool { !writers.isEmpty }

    /// Whether a node has been unable to use the location for some seconds, as when it is full.
    package var isUnavailable: Bool { trouble?.kind == .unavailable }

    /// Makes room in ``pending`` by dropping requests. Requests that remove backups stay, because
    /// the objects of those backups may already be deleted.
    mutating func dropRequests() {
        pending = Array(pending.filter(\.request.freesObjects).prefix(Self.pendingLimit / 2))
    }

    /// Whether the text has 1 to 64 letters, digits, dots, dashes and underscores.
    package static func isName(_ text: String) -> Bool {
        (1...nameByteLimit).contains(text.utf8.count) && text != "." && text != ".."
            && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || ".-_".contains($0)) }
    }
}

/// The facts of the last recorded manifest that every node needs.
package struct ArchiveSummary: Hashable, Sendable {
    /// The end of a shard's stream in the archive. Members keep their append-only log from here on.
    package struct Position: Identifiable, Hashable, Sendable {
        package let history: History
        package let offset: UInt64
        /// Names the run of segments that ends here.
        package let run: UInt64

        package init(in history: History, offset: UInt64, run: UInt64) {
            self.history = history
            self.offset = offset
            self.run = run
        }

        package var id: ShardID { history.shard }
    }

    /// The number of the manifest; 0 before the first one.
    package var manifest: UInt64 = 0
    /// The entry of ``ArchiveState/writers`` that wrote the manifest.
    package var writer: UInt64 = 0
    /// The manifest that has closed all streams. Runs that began before it are not listed.
    package var closingManifest: UInt64 = 0
    package var positions: OrderedTable<Position> = OrderedTable()
    /// The latest gapless range of times that can be restored, in Unix milliseconds.
    package var window: ClosedRange<Int64>?
    /// When the last backup began that is neither partial nor damaged, in Unix milliseconds.
    package var lastBackupAt: Int64?
    package var backupCount = 0
    /// The total stored size in bytes of all objects that the manifest lists.
    package var byteCount = 0
    /// A clause about the object that was last found to be missing or unreadable. Nil if there is
    /// none, or if a backup on request or by a schedule has followed.
    package var damage: String?
    /// A clause that says why the leader keeps failing to check, merge or delete objects.
    package var maintenanceError: String?

    /// The maximum length in bytes of ``damage`` and ``maintenanceError``. The name of an object
    /// alone can have 230 bytes.
    package static let textByteLimit = 2_048

    package init() {}

    /// Copies the fields that describe what can be restored from the other summary.
    package mutating func revise(to other: ArchiveSummary) {
        window = other.window
        lastBackupAt = other.lastBackupAt
        backupCount = other.backupCount
        byteCount = other.byteCount
        damage = other.damage
    }

    /// Cuts a clause, which may quote a server, to at most ``textByteLimit`` bytes.
    package static func shortened(_ clause: String) -> String {
        String(clause.unicodeScalars.prefix(textByteLimit / 4))
    }
}

/// The reason why archiving has stopped.
package struct ArchiveTrouble: Hashable, Sendable {
    /// The kind of problem. The raw values are in the log.
    package enum Kind: UInt8, Hashable, Sendable, CaseIterable {
        /// A node cannot use the location now, or has none.
        case unavailable
        /// The manifests in the location differ from those that the log has recorded. Only an
        /// operator can resolve this.
        case diverged
    }

    package let kind: Kind
    /// A clause of at most ``AuditRecord/textByteLimit`` bytes.
    package let message: String

    package init(_ kind: Kind, _ message: String) {
        self.kind = kind
        self.message = AuditRecord.truncated(message)
    }
}

/// A change to the archive's catalog that the log keeps until a manifest includes it.
package enum CatalogRequest: Hashable, Sendable {
    /// Slots have changed hands, or were opened or closed.
    case tenures([Tenure])
    /// The tenures of all slots. Earlier changes may be missing, so the archive has a gap.
    case restart([Tenure])
    case createPoint(RestorePoint)
    case deletePoint(String)
    case deleteBackup(JobID)
    /// Retention has expired the restorable times that begin with this backup, and also the backup
    /// itself unless `keepsBackup` is set. Usually only the next manifest records that. This
    /// request exists because no manifest can be written to a full location.
    case expire(JobID, keepsBackup: Bool)

    /// Whether objects may be deleted because of this request before a manifest includes it.
    var freesObjects: Bool {
        switch self {
        case .deleteBackup, .expire: true
        case .tenures, .restart, .createPoint, .deletePoint: false
        }
    }
}

/// A request with the index of its entry.
package struct PendingRequest: Hashable, Sendable {
    package let index: Revision
    package let request: CatalogRequest

    package init(_ request: CatalogRequest, at index: Revision) {
        self.index = index
        self.request = request
    }
}

/// A change of the archive's part of the log.
public struct ArchiveChange: Hashable, Sendable {
    package enum Step: Hashable, Sendable {
        /// A leader with a location becomes the writer. The first one turns the archive on.
        case claim(writer: UInt64)
        /// Records that the writer has stored this manifest, which includes the pending requests up
        /// to the index `through`.
        case record(ArchiveSummary, through: Revision, by: UInt64)
        /// Corrects the summary when the location accepts no new manifest and the last manifest is
        /// outdated, because objects were found damaged or backups were deleted.
        case revise(ArchiveSummary, by: UInt64)
        case report(ArchiveTrouble?)
        case request(CatalogRequest)
        case setSchedule(BackupSchedule)
        case deleteSchedule(String)
        /// Turns the archive off. The next leader with a location goes on with what it finds there.
        case reset
        /// Ends the finding about this subject.
        case dismiss(subject: String)
    }

    package let step: Step

    package init(_ step: Step) { self.step = step }

    /// The name of its entry in logs and metrics.
    var name: String {
        switch step {
        case .claim: "claim_archive"
        case .record: "record_manifest"
        case .revise: "revise_archive_summary"
        case .report: "report_archive"
        case .request(.tenures), .request(.restart): "record_tenures"
        case .request(.createPoint): "create_restore_point"
        case .request(.deletePoint): "delete_restore_point"
        case .request(.deleteBackup): "delete_backup"
        case .request(.expire): "expire_backup"
        case .setSchedule: "set_backup_schedule"
        case .deleteSchedule: "delete_backup_schedule"
        case .reset: "reset_archive"
        case .dismiss: "dismiss_finding"
        }
    }
}

extension ClusterCommand {
    /// The entry for one step of the archive.
    package static func archive(_ step: ArchiveChange.Step) -> Self {
        .changeArchive(ArchiveChange(step))
    }

    /// Whether this is a routine entry, which even a healthy cluster appends every second.
    package var isPeriodic: Bool {
        guard case .changeArchive(let change) = action, case .record = change.step else {
            return false
        }
        return true
    }
}
