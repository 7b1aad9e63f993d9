// The log's part of the archive (see "The archive" in KeyArchive/DESIGN.md). The manifests in the
// archive's storage location list what can be restored. The log decides which leader writes the
// next manifest, and keeps the requests that this manifest must include.

/// The part of the cluster's state that concerns the archive. A *manifest* is a file in the archive
/// that lists what can be restored.
package struct ArchiveState: Hashable, Sendable {
    /// Random ids of the leaders that have claimed the right to write the archive's manifest (its
    /// table of contents), oldest first. Only the last one may write. The others are kept because
    /// one of them may have stored a manifest without recording it in the log. Empty while the
    /// archive is off.
    package var writers: [UInt64] = []
    /// Whether an operator has reset the archive, so that the next leader accepts whatever the
    /// bucket or directory contains.
    package var adoptsLocation = false
    package var summary = ArchiveSummary()
    /// Why archiving has stopped; nil while it works.
    package var trouble: ArchiveTrouble?
    /// Changes that still have to be written to the archive's manifest, oldest first.
    package var pending: [PendingRequest] = []
    package var schedules: OrderedTable<BackupSchedule> = OrderedTable()
    /// The latest `FLUSHALL` or `FLUSHDB` commands, grouped across shards, in order of arrival; at
    /// most ``FlushRound/countLimit``.
    package var flushes: [FlushRound] = []
    /// A summary of the flushes that were neither undone nor dismissed, and did not fit into
    /// ``flushes``; nil if there are none.
    package var furtherFlushes: FurtherFlushes?
    /// The subjects of the findings about lost keys that an admin has dismissed. Oldest first.
    package var dismissed: [String] = []

    /// In ``writers``, this stands for all leaders of the side that a quorum recovery has
    /// abandoned. Their ids are unknown, because their claims may be among the lost entries.
    static let abandonedWriters = UInt64.max
    /// The maximum length of ``writers``: this many leaders in a row may fail to record a manifest.
    package static let writerLimit = 16
    /// The maximum length of ``pending``, which grows in every snapshot while the archive's storage
    /// is unavailable. Beyond this limit, requests are dropped and the archive has a gap.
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

    /// Whether the cluster has recovered its quorum, and has not recorded a manifest since.
    package var awaitsTakeover: Bool { writers.first == Self.abandonedWriters }

    /// Whether a node has been unable to use the archive's bucket or directory for some seconds,
    /// for example because it is full.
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

/// A summary of the archive's latest manifest (its table of contents), so that nodes need not read
/// the manifest itself.
package struct ArchiveSummary: Hashable, Sendable {
    /// How far a shard's replication stream has been archived. The shard's members keep their
    /// append-only log from this offset on.
    package struct Position: Identifiable, Hashable, Sendable {
        package let history: History
        package let offset: UInt64
        /// The id of the run that ends at this offset. A run is the sequence of archive files that
        /// one primary has written.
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
    /// The number of the last manifest that ended all archived streams. Later manifests ignore the
    /// runs (one primary's sequence of archive files) that began before it.
    package var closingManifest: UInt64 = 0
    package var positions: OrderedTable<Position> = OrderedTable()
    /// The latest gapless range of times that can be restored, in Unix milliseconds.
    package var window: ClosedRange<Int64>?
    /// When the last backup began that is neither partial nor damaged, in Unix milliseconds.
    package var lastBackupAt: Int64?
    package var backupCount = 0
    /// The total stored size in bytes of all objects that the manifest lists.
    package var byteCount = 0
    /// A description of the archive object that was last found missing or unreadable. Nil if there
    /// is none, or if a requested or scheduled backup has been made since.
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

    /// Cuts an error text to at most ``textByteLimit`` bytes. It may be long because it quotes the
    /// storage server.
    package static func shortened(_ clause: String) -> String {
        String(clause.unicodeScalars.prefix(textByteLimit / 4))
    }
}

/// The reason why archiving has stopped.
package struct ArchiveTrouble: Hashable, Sendable {
    /// The kind of problem. The raw values are in the log.
    package enum Kind: UInt8, Hashable, Sendable, CaseIterable {
        /// A node cannot reach or write the archive's bucket or directory, or has none configured.
        case unavailable
        /// The manifests in the location differ from those that the log has recorded. Only an
        /// operator can resolve this.
        case diverged
    }

    package let kind: Kind
    /// A description of the problem, of at most ``AuditRecord/textByteLimit`` bytes.
    package let message: String

    package init(_ kind: Kind, _ message: String) {
        self.kind = kind
        self.message = AuditRecord.truncated(message)
    }
}

/// A change to the archive's table of contents. It waits in the cluster's state until the leader
/// has written it to a manifest file.
package enum CatalogRequest: Hashable, Sendable {
    /// Records which shards now hold some slots, after their owners changed or a key-by-key
    /// migration began or ended.
    case tenures([Tenure])
    /// Records anew which shard holds each slot. Earlier changes of owners may be missing, so the
    /// restorable window has a gap here.
    case restart([Tenure])
    case createPoint(RestorePoint)
    case deletePoint(String)
    case deleteBackup(JobID)
    /// Gives up the restorable times that depend on this backup, and also the backup itself unless
    /// `keepsBackup` is set. Expiry is normally just written to the next manifest. It goes through
    /// the log when the archive's storage is too full to take a manifest.
    case expire(JobID, keepsBackup: Bool)

    /// Whether objects may be deleted because of this request before a manifest includes it.
    var freesObjects: Bool {
        switch self {
        case .deleteBackup, .expire: true
        case .tenures, .restart, .createPoint, .deletePoint: false
        }
    }
}

/// A catalog request that waits for a manifest, with the index of the log entry that made it.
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
        /// Makes the leader with this random id the only writer of the archive's manifests. The
        /// first claim turns the archive on.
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
        /// Turns the archive off. The next leader that has an archive configured turns it on again,
        /// and accepts whatever the bucket or directory contains.
        case reset
        /// Ends the finding about this subject.
        case dismiss(subject: String)
        /// Records which slots of a loss still await a restore.
        case recordEmptied(EmptiedSlots)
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
        case .recordEmptied: "record_emptied_slots"
        }
    }

    var level: FeatureLevel {
        if case .recordEmptied = step { .eighth } else { .seventh }
    }
}

extension ClusterCommand {
    /// Wraps a change of the archive's state in a log entry.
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
