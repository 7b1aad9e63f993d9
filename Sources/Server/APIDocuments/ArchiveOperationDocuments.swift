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
    /// The keys at this time, in RFC 3339; `latest` is the end of the window, and
    /// `latest-per-shard` takes each shard as far as its own data goes.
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
    /// Lets an empty cache evict the keys that do not fit. By default that blocks the restore.
    public var allow_eviction: Bool?
    /// Only the keys of these slots. By default all.
    public var slots: [SlotRangeInput]?
    /// Each a ``Part`` that is restored. By default all are if the whole of another cluster is
    /// restored into an empty one, and none otherwise.
    public var with: [String]?
    /// Each a ``Part`` that is left out, whatever the default is.
    public var skip: [String]?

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

/// The body of `POST /v1/archive/verify`. It has exactly one of `at` and `point`.
public struct VerificationRequestDocument: Codable, Hashable, Sendable {
    /// As in ``KeyRestoreRequestDocument/at``.
    public var at: String?
    /// The name of a restore point.
    public var point: String?
    /// The cluster that has written the archive. By default this one.
    public var cluster_id: String?

    /// Nil stands for the default.
    public init(at: String? = nil, point: String? = nil, cluster_id: String? = nil) {
        self.at = at
        self.point = point
        self.cluster_id = cluster_id
    }
}

/// The time of the keys that one shard of the archive brings to a restore.
public struct RestoredShardDocument: Codable, Hashable, Sendable {
    /// In the cluster that has written the archive.
    public var shard_id: String
    /// The slots that it had then.
    public var slots: [SlotRangeDocument]
    /// In RFC 3339.
    public var at: String

    package init(shard_id: String, slots: [SlotRangeDocument], at: String) {
        self.shard_id = shard_id
        self.slots = slots
        self.at = at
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
    /// Each a ``KeyRestoreRequestDocument/Part`` that is restored. Missing if there is none.
    public var with: [String]?
    /// For `latest-per-shard`: the time of each shard, the oldest first.
    public var shards: [RestoredShardDocument]?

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
    /// The moment that is restored or replayed.
    public var at: String?
    /// For a backup: a ``BackupDocument/Origin``.
    public var origin: String?
    /// For a restore that has one. Only admins see it.
    public var pattern: String?
    /// For a restore: a ``KeyRestoreRequestDocument/Conflict``.
    public var on_conflict: String?
    /// Slots that the present phase has not finished. It can rise after a failover.
    public var slots_left: Int
    /// For a restore of only some slots: their number.
    public var slot_count: Int?
    /// Keys that were saved or verified. For a restore, those that match its pattern.
    public var keys = 0
    /// For a backup, as the location stores it. Otherwise of the names and values of the keys.
    public var byte_count = 0
    /// Restored keys that the cluster did not have. A restore that has failed or was cancelled may
    /// have written more keys than it has counted.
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
    package var percent: Double {
        let total = max(slot_count ?? 16_384, 1)
        return Double((total - slots_left) * 1_000 / total) / 10
    }

    package var picture: [String] {
        let changes =
            ": \(keys_created) created, \(keys_replaced) replaced, \(keys_kept) kept, "
            + "\(keys_expired) expired"
        return [Self.bar(percent), "\(keys) keys" + (on_conflict == nil ? "" : changes)]
    }
}
