// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// The state of a cluster's archive, and the time ranges that can be restored from it.
public struct ArchiveDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `archive`.
    public private(set) var object: String? = "archive"
    /// The cluster that wrote this data.
    public var cluster_id: String
    /// The `--archive-url` of the responding node. Omitted if it has none.
    public var location: String?
    /// The health of the archive. `off`: no archive location is configured. `degraded`: an object
    /// is damaged, recent writes cannot be restored, or objects cannot be checked, merged or
    /// deleted. `unavailable`: a node cannot access the archive. `diverged`: the archive's contents
    /// differ from the cluster's records, and archiving has stopped until you call `POST
    /// /v1/archive/reset`.
    public var state: String
    /// An explanation of the state, unless the state is `ok`.
    public var message: String?
    /// Whether writes are archived between backups. For another cluster's archive, this shows
    /// whether any time range can be restored.
    public var is_continuous: Bool
    /// The time ranges that can be restored, oldest first. While the archive is unreadable, only
    /// the latest range is listed.
    public var windows: [TimeSpanDocument]
    /// The time ranges between `windows`, which cannot be restored.
    public var gaps: [TimeSpanDocument]
    /// The restorable moments just before each `FLUSHALL` or `FLUSHDB`, oldest first. After many
    /// flushes in a row, only the latest are listed.
    public var flushes: [FlushDocument]
    /// When the newest backup started. Omitted if there are no backups.
    public var last_backup_at: String?
    /// The number of backups.
    public var backup_count: Int
    /// The storage used by all backups and archived writes.
    public var byte_count: Int
    /// The IDs of all clusters that have written to this archive location.
    public var cluster_ids: [String]

    package init(
        cluster_id: String,
        location: String? = nil,
        state: String,
        message: String? = nil,
        is_continuous: Bool,
        windows: [TimeSpanDocument] = [],
        gaps: [TimeSpanDocument] = [],
        flushes: [FlushDocument] = [],
        last_backup_at: String? = nil,
        backup_count: Int = 0,
        byte_count: Int = 0,
        cluster_ids: [String] = []
    ) {
        self.cluster_id = cluster_id
        self.location = location
        self.state = state
        self.message = message
        self.is_continuous = is_continuous
        self.windows = windows
        self.gaps = gaps
        self.flushes = flushes
        self.last_backup_at = last_backup_at
        self.backup_count = backup_count
        self.byte_count = byte_count
        self.cluster_ids = cluster_ids
    }
}

/// A backup in the archive, or one that was requested and is not complete. Only a backup in the
/// state `succeeded` can be restored.
public struct BackupDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `backup`.
    public private(set) var object: String? = "backup"
    /// The backup's ID, which is also the ID of the operation that created it.
    public var id: String
    /// The state of an operation. Every state except `running` is final.
    public var state: String
    /// The cluster that wrote this data.
    public var cluster_id: String
    /// `databases` if the source cluster uses that keyspace. Omitted for `slots`.
    public var keyspace: String?
    /// Why the backup was made, which determines how long it is kept. A `request` backup is kept
    /// until you delete it. A `schedule` backup follows the schedule's retention. An `archive`
    /// backup is kept while point-in-time recovery needs it.
    public var origin: String
    /// The schedule that created the backup, if any.
    public var schedule: String?
    /// When the backup started. It contains all writes acknowledged before this time.
    public var started_at: String
    /// When the backup was recorded in the archive, or when it failed or was cancelled. Omitted
    /// while it is running.
    public var ended_at: String?
    /// The time since `started_at`.
    public var age_ms: Int64
    /// The number of keys. A key that was on both shards of a `CLUSTER SETSLOT` migration counts
    /// twice.
    public var key_count: Int
    /// The storage that the backup uses in the archive.
    public var byte_count: Int
    /// When the backup's own cluster last verified it successfully. Omitted if it was never
    /// verified.
    public var verified_at: String?
    /// Beta. Whether the backup can be a starting point for point-in-time recovery.
    public var is_base: Bool
    /// Whether the backup skipped unassigned slots.
    public var is_partial: Bool
    /// True if a verification or restore could not read the backup, and no verification has
    /// succeeded since. Point-in-time recovery then starts from an earlier backup, if there is one.
    public var is_damaged: Bool
    /// Beta. The backup's directory, relative to the archive location. Omitted unless the backup
    /// has succeeded.
    public var path: String?
    /// The operation that makes the backup, with its `blockers` or its `error`. Omitted once the
    /// backup has succeeded.
    public var operation: OperationDocument?

    package init(
        id: String,
        state: String,
        cluster_id: String,
        keyspace: String? = nil,
        origin: String,
        schedule: String? = nil,
        started_at: String,
        ended_at: String? = nil,
        age_ms: Int64,
        key_count: Int,
        byte_count: Int,
        verified_at: String? = nil,
        is_base: Bool,
        is_partial: Bool = false,
        is_damaged: Bool = false,
        path: String? = nil,
        operation: OperationDocument? = nil
    ) {
        self.id = id
        self.state = state
        self.cluster_id = cluster_id
        self.keyspace = keyspace
        self.origin = origin
        self.schedule = schedule
        self.started_at = started_at
        self.ended_at = ended_at
        self.age_ms = age_ms
        self.key_count = key_count
        self.byte_count = byte_count
        self.verified_at = verified_at
        self.is_base = is_base
        self.is_partial = is_partial
        self.is_damaged = is_damaged
        self.path = path
        self.operation = operation
    }
}

/// A page of backups, newest first.
public struct BackupListDocument: Codable, Hashable, Sendable {
    /// The items on this page, up to `page_size`.
    public var backups: [BackupDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(backups: [BackupDocument], next_page_token: String? = nil) {
        self.backups = backups
        self.next_page_token = next_page_token
    }
}

/// The options of a backup.
public struct BackupRequestDocument: Codable, Hashable, Sendable {
    /// Skips unassigned slots. By default, the request is rejected if any slot is unassigned.
    public var allow_unassigned: Bool?

    /// Creates the document. The server validates the values.
    public init(allow_unassigned: Bool? = nil) {
        self.allow_unassigned = allow_unassigned
    }
}

/// The times at which the cluster starts backups, and how long it keeps them.
public struct BackupScheduleDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `backup_schedule`.
    public private(set) var object: String? = "backup_schedule"
    /// The schedule's name: 1 to 64 letters, digits, dots, dashes or underscores.
    public var name: String
    /// The cron expression, in UTC.
    public var cron: String
    /// How many of the schedule's newest backups are kept, regardless of age.
    public var keep_count: Int
    /// Backups beyond `keep_count` are kept until they reach this age.
    public var keep_ms: Int64
    /// When the next backup is due. The time is in the past if that backup has not been able to
    /// start.
    public var next_at: String?

    package init(
        name: String,
        cron: String,
        keep_count: Int,
        keep_ms: Int64,
        next_at: String? = nil
    ) {
        self.name = name
        self.cron = cron
        self.keep_count = keep_count
        self.keep_ms = keep_ms
        self.next_at = next_at
    }
}

/// A page of backup schedules, sorted by name.
public struct BackupScheduleListDocument: Codable, Hashable, Sendable {
    /// The items on this page, up to `page_size`.
    public var backup_schedules: [BackupScheduleDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(backup_schedules: [BackupScheduleDocument], next_page_token: String? = nil) {
        self.backup_schedules = backup_schedules
        self.next_page_token = next_page_token
    }
}

/// A backup schedule to create or replace. You can send back the reply of `GET` as the body.
public struct BackupScheduleRequestDocument: Codable, Hashable, Sendable {
    /// If present, this must match the name in the path.
    public var name: String?
    /// A five-field cron expression in UTC, as in `crontab(5)`. Names such as `JAN` and `MON-FRI`
    /// are stored as numbers. You can also use `@hourly`, `@daily`, `@weekly`, `@monthly` or
    /// `@yearly`.
    public var cron: String
    /// How many of the schedule's newest backups to keep, regardless of age. Defaults to 7.
    public var keep_count: Int?
    /// Backups beyond `keep_count` are kept until they reach this age. Defaults to 0.
    public var keep_ms: Int64?
    /// Ignored. It is accepted so that you can send back the reply of a `GET`.
    public var next_at: String?
    /// Ignored. It is accepted so that you can send back the reply of a `GET`.
    public var object: String?

    /// Creates the document. The server validates the values.
    public init(
        name: String? = nil,
        cron: String,
        keep_count: Int? = nil,
        keep_ms: Int64? = nil,
        next_at: String? = nil,
        object: String? = nil
    ) {
        self.name = name
        self.cron = cron
        self.keep_count = keep_count
        self.keep_ms = keep_ms
        self.next_at = next_at
        self.object = object
    }
}

/// The last moment before a `FLUSHALL` or `FLUSHDB` on a shard.
public struct FlushDocument: Codable, Hashable, Sendable {
    /// Restore to this time to recover the shard's flushed keys.
    public var occurred_at: String
    /// The shard that was flushed.
    public var shard_id: String
    /// Whether a restore has undone the flush. A cluster tracks this only for its own recent
    /// flushes.
    public var is_undone: Bool

    package init(occurred_at: String, shard_id: String, is_undone: Bool = false) {
        self.occurred_at = occurred_at
        self.shard_id = shard_id
        self.is_undone = is_undone
    }
}

/// A named point in time that is consistent across all shards.
public struct RestorePointDocument: Codable, Hashable, Sendable {
    /// The type of this document. Always `restore_point`.
    public private(set) var object: String? = "restore_point"
    /// The name, which is unique within the cluster's archive.
    public var name: String
    /// The time of the restore point, by the primary whose clock was furthest behind.
    public var at: String
    /// The creator of the restore point, in the same format as an operation's `created_by`.
    public var created_by: String

    package init(name: String, at: String, created_by: String) {
        self.name = name
        self.at = at
        self.created_by = created_by
    }
}

/// A page of restore points, newest first.
public struct RestorePointListDocument: Codable, Hashable, Sendable {
    /// The items on this page, up to `page_size`.
    public var restore_points: [RestorePointDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(restore_points: [RestorePointDocument], next_page_token: String? = nil) {
        self.restore_points = restore_points
        self.next_page_token = next_page_token
    }
}

/// A request to create a restore point for the current moment.
public struct RestorePointRequestDocument: Codable, Hashable, Sendable {
    /// A name that no other restore point has.
    public var name: String

    /// Creates the document. The server validates the values.
    public init(name: String) {
        self.name = name
    }
}

/// A request to restore keys from the archive. Set exactly one of `backup_id`, `at` and `point`, or
/// at most one with `recover_cluster`. In the resulting operation, a restore point or `latest` is
/// replaced by its timestamp.
public struct RestoreRequestDocument: Codable, Hashable, Sendable {
    /// The backup to restore.
    public var backup_id: String?
    /// The point in time, as an RFC 3339 timestamp within one of the `windows` of `GET
    /// /v1/archive`. `latest` means the end of the last window. `latest-per-shard` uses each
    /// shard's newest archived data, even if the shards' times differ.
    public var at: String?
    /// The name of the restore point to use.
    public var point: String?
    /// The cluster whose archive to read. Defaults to this cluster.
    public var cluster_id: String?
    /// Beta. If users are restored, brings them and their tokens back exactly as they were,
    /// including any that were revoked since. By default, users that this cluster has stay as they
    /// are, the other users come back disabled, and no token is restored. `recover_cluster` does
    /// not need this for the latest time in the archive. Requires feature level 8.
    public var revive_credentials: Bool?
    /// Recovers a lost cluster into this new cluster. `cluster_id` then defaults to the only other
    /// cluster in the archive location, and the time to the newest data of each shard. Users,
    /// functions and settings are restored unless you skip them, and the slots stay closed to
    /// clients until the restore succeeds. Repeating the request returns the same operation if that
    /// is running or has succeeded, and otherwise resumes the recovery.
    public var recover_cluster: Bool?
    /// Restores only keys that match this glob pattern, as in `SCAN MATCH`, up to 1,024 bytes.
    /// Defaults to all keys. When reading the operation, users other than admins see `(redacted)`.
    public var pattern: String?
    /// The encoding of `pattern`. Use `base64` for a binary pattern.
    public var pattern_encoding: String?
    /// Beta. Restores only the keys with exactly these names, up to 32 KiB in total. In the
    /// keyspace `databases`, the names apply to every restored database. Cannot be combined with
    /// `pattern` or `slots`, and needs feature level 8. When reading the operation, users other
    /// than admins see `(redacted)`.
    public var keys: [String]?
    /// Beta. The encoding of all `keys`. Use `base64` for binary names.
    public var keys_encoding: String?
    /// The database to restore. If both the archive and this cluster use the keyspace `databases`,
    /// the default is all databases. If only the archive does, this is the database to read, and it
    /// is required. If only this cluster does, it is the database to write, and defaults to 0.
    /// Between two sharded clusters, it must be 0.
    public var database: Int?
    /// How to handle keys that already exist. `keep` leaves them unchanged, and `replace`
    /// overwrites them. `refuse` (the default) requires the restored slots to be empty, and closes
    /// them to clients unless `close_slots` is false. If a client writes a key before they are
    /// closed, the restore fails without writing, and opens them again. A restore never deletes
    /// keys that are not in the archive.
    public var on_conflict: String?
    /// Allows an empty cache to evict restored keys that exceed its `maxmemory`. By default, a lack
    /// of memory blocks the restore. Ignored if you set `slots`, or an `on_conflict` other than
    /// `refuse`.
    public var allow_eviction: Bool?
    /// Beta. Closes the restored slots, or the restored database, to clients until the restore has
    /// succeeded. If it fails or is cancelled, they stay closed. Defaults to true if `on_conflict`
    /// is `refuse`, and otherwise to false. Set it to take over slots that an earlier operation has
    /// left closed; only a restore with `refuse` that brings all keys of that operation from the
    /// same cluster does so by default.
    public var close_slots: Bool?
    /// Restores only keys in these slots, and only these slots must be empty. Both the archive and
    /// this cluster must use the keyspace `slots`. Defaults to all slots.
    public var slots: [SlotRangeInput]?
    /// The parts of the configuration to restore in addition to the keys. By default, all parts are
    /// restored when you restore another whole cluster into an empty cluster, and none otherwise.
    /// Restored items replace items with the same name before any key is written. The token of this
    /// request is never replaced.
    public var with: [String]?
    /// The parts of the configuration not to restore, even if they would be restored by default.
    public var skip: [String]?

    /// Creates the document. The server validates the values.
    public init(
        backup_id: String? = nil,
        at: String? = nil,
        point: String? = nil,
        cluster_id: String? = nil,
        revive_credentials: Bool? = nil,
        recover_cluster: Bool? = nil,
        pattern: String? = nil,
        pattern_encoding: String? = nil,
        keys: [String]? = nil,
        keys_encoding: String? = nil,
        database: Int? = nil,
        on_conflict: String? = nil,
        allow_eviction: Bool? = nil,
        close_slots: Bool? = nil,
        slots: [SlotRangeInput]? = nil,
        with: [String]? = nil,
        skip: [String]? = nil
    ) {
        self.backup_id = backup_id
        self.at = at
        self.point = point
        self.cluster_id = cluster_id
        self.revive_credentials = revive_credentials
        self.recover_cluster = recover_cluster
        self.pattern = pattern
        self.pattern_encoding = pattern_encoding
        self.keys = keys
        self.keys_encoding = keys_encoding
        self.database = database
        self.on_conflict = on_conflict
        self.allow_eviction = allow_eviction
        self.close_slots = close_slots
        self.slots = slots
        self.with = with
        self.skip = skip
    }
}

/// A request to recover shards whose nodes are all gone.
public struct ShardRecoveryRequestDocument: Codable, Hashable, Sendable {
    /// The lost shards.
    public var shard_ids: [String]
    /// Where the keys come from. The default is `archive`. With `upload`, the slots stay closed
    /// until you have restored them with `close_slots`, as `emberctl recover shard --from-backup`
    /// does. With `empty`, the slots open at once without their keys.
    public var source: String?
    /// The point in time to restore from the archive. By default, each shard is restored to its own
    /// last restorable time.
    public var at: String?
    /// The shards or spare nodes that get the slots. If there are as many targets as lost shards,
    /// each lost shard goes to the target at the same position. Otherwise the slots are spread over
    /// all targets. By default the cluster chooses a spare node, or else shards with free memory.
    public var target_shard_ids: [String]?

    /// Creates the document. The server validates the values.
    public init(
        shard_ids: [String],
        source: String? = nil,
        at: String? = nil,
        target_shard_ids: [String]? = nil
    ) {
        self.shard_ids = shard_ids
        self.source = source
        self.at = at
        self.target_shard_ids = target_shard_ids
    }
}

/// A time range. A restorable window includes both ends, and a gap includes neither.
public struct TimeSpanDocument: Codable, Hashable, Sendable {
    /// The start of the range. It is inclusive for a restorable window, and exclusive for a gap.
    public var start_at: String
    /// The end of the range. It is inclusive for a restorable window, and exclusive for a gap.
    public var end_at: String

    package init(start_at: String, end_at: String) {
        self.start_at = start_at
        self.end_at = end_at
    }
}

/// The point in time to verify. Set exactly one of `at` and `point`.
public struct VerificationRequestDocument: Codable, Hashable, Sendable {
    /// The point in time, as an RFC 3339 timestamp within one of the `windows` of `GET
    /// /v1/archive`. `latest` means the end of the last window. `latest-per-shard` uses each
    /// shard's newest archived data, even if the shards' times differ.
    public var at: String?
    /// The name of the restore point to use.
    public var point: String?
    /// The cluster whose archive to read. Defaults to this cluster.
    public var cluster_id: String?

    /// Creates the document. The server validates the values.
    public init(at: String? = nil, point: String? = nil, cluster_id: String? = nil) {
        self.at = at
        self.point = point
        self.cluster_id = cluster_id
    }
}
