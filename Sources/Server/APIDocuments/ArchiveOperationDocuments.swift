/// The body of `POST /v1/restores`. It has exactly one of `backup_id`, `at` and `point`.
public struct KeyRestoreRequestDocument: Codable, Hashable, Sendable {
    /// The treatment of a key that the cluster has already.
    public enum Conflict: String, Sendable, CaseIterable {
        /// The cluster must be empty.
        case refuse
        case keep
        case replace
    }

    /// Something that a restore brings beside the keys.
    public enum Part: String, Sendable, CaseIterable {
        case users, functions, settings
    }

    /// The keys of this backup.
    public var backup_id: String?
    /// The keys at this time, in RFC 3339; `latest` is the end of the window.
    public var at: String?
    /// The keys at the restore point of this name.
    public var point: String?
    /// The cluster that has written the archive. By default this one.
    public var cluster_id: String?
    /// A glob, as in `SCAN MATCH`. By default all keys.
    public var pattern: String?
    /// `base64` for a pattern that is no text.
    public var pattern_encoding: String?
    /// Only this database is restored, or all keys go into it. Across keyspaces it is 0 by default.
    public var database: Int?
    /// A ``Conflict``. By default `refuse`.
    public var on_conflict: String?
    /// Each a ``Part``. By default none.
    public var with: [String]?

    /// Nil stands for the default.
    public init(
        backup_id: String? = nil, at: String? = nil, point: String? = nil,
        cluster_id: String? = nil, pattern: String? = nil, on_conflict: String? = nil,
        with: [String]? = nil
    ) {
        self.backup_id = backup_id
        self.at = at
        self.point = point
        self.cluster_id = cluster_id
        self.pattern = pattern
        self.on_conflict = on_conflict
        self.with = with
    }
}

/// The keys that a restore would write, as its dry run has counted them.
public struct RestorePreviewDocument: Codable, Hashable, Sendable {
    /// The moment that is restored. For a backup alone, its start.
    public var at: String
    /// The backup that is read.
    public var backup_id: String
    /// Whether all slots were counted. Otherwise there are more keys.
    public var is_complete: Bool
    /// Slots whose keys are all counted.
    public var slots_counted: Int
    /// Keys that match the pattern.
    public var keys = 0
    /// Those that the cluster does not have.
    public var keys_created = 0
    /// Those that would overwrite a key of the cluster.
    public var keys_replaced = 0
    /// Those for which the cluster keeps its own key.
    public var keys_kept = 0
    /// Those whose time has passed since.
    public var keys_expired = 0
    /// Of the names and values of ``keys``.
    public var byte_count = 0

    package init(at: String, backup_id: String, is_complete: Bool, slots_counted: Int) {
        self.at = at
        self.backup_id = backup_id
        self.is_complete = is_complete
        self.slots_counted = slots_counted
    }
}

/// The progress of a backup, a verification or a restore.
public struct ArchiveOperationDocument: Codable, Hashable, Sendable {
    /// The backup that is written or read.
    public var backup_id: String
    /// The cluster that has written it. Missing for a backup.
    public var source_cluster_id: String?
    /// For a restore: its moment.
    public var at: String?
    /// For a backup: a ``BackupDocument/Origin``.
    public var origin: String?
    /// For a restore that has one. Only admins see it.
    public var pattern: String?
    /// For a restore: a ``KeyRestoreRequestDocument/Conflict``.
    public var on_conflict: String?
    /// Slots that the present phase has not finished. It can rise after a failover.
    public var slots_left: Int
    /// Keys that were saved or verified. For a restore, those that match its pattern.
    public var keys = 0
    /// For a backup, as the location stores it. Otherwise of the names and values of the keys.
    public var byte_count = 0
    /// Restored keys that the cluster did not have.
    public var keys_created = 0
    /// Restored keys that have overwritten a key of the cluster.
    public var keys_replaced = 0
    /// Keys for which the cluster has kept its own.
    public var keys_kept = 0
    /// Keys that were not restored, because their time had passed.
    public var keys_expired = 0

    package init(backup_id: String, slots_left: Int) {
        self.backup_id = backup_id
        self.slots_left = slots_left
    }
}

extension ArchiveOperationDocument: OperationDetails {
    /// Of the slots, in the present phase.
    package var percent: Double { Double((16_384 - slots_left) * 1_000 / 16_384) / 10 }

    package var picture: [String] {
        let changes =
            ": \(keys_created) created, \(keys_replaced) replaced, \(keys_kept) kept, "
            + "\(keys_expired) expired"
        return [Self.bar(percent), "\(keys) keys" + (on_conflict == nil ? "" : changes)]
    }
}
