// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// The times that can be restored from one cluster's archive.
public struct ArchiveDocument: Codable, Hashable, Sendable {
    /// The cluster that has written it.
    public var cluster_id: String
    /// The `--archive-url` of the answering node. Missing if it has none.
    public var location: String?
    /// `off`: the cluster has no location. `degraded`: an object is damaged, the window does not
    /// reach the present, or objects cannot be checked, merged or deleted. `unavailable`: a node
    /// cannot use it now. `diverged`: it has other manifests than the cluster knows, and nothing is
    /// archived until `POST /v1/archive/reset`.
    public var state: String
    /// The cause, unless the state is `ok`.
    public var message: String?
    /// Whether writes are archived between the backups. For another cluster, whether it has a
    /// window.
    public var is_continuous: Bool
    /// The times that can be restored, oldest first. Only the last one while the location cannot be
    /// read.
    public var windows: [TimeSpanDocument]
    /// The times between the windows.
    public var gaps: [TimeSpanDocument]
    /// The moments just before `FLUSHALL` and `FLUSHDB` within the windows, oldest first. Of many
    /// flushes in a row, only the latest are listed.
    public var flushes: [FlushDocument]
    /// The start of the newest backup. Missing without one.
    public var last_backup_at: String?
    /// The number of backups.
    public var backup_count: Int
    /// Of all backups and archived writes, as the location stores them.
    public var byte_count: Int
    /// All clusters that have written to the location.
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

/// A complete backup in the archive.
public struct BackupDocument: Codable, Hashable, Sendable {
    /// Also the id of the operation that has made it.
    public var id: String
    /// The cluster that has written it.
    public var cluster_id: String
    /// `databases` if its cluster has that keyspace. Missing for `slots`.
    public var keyspace: String?
    /// The reason for a backup. One of a `request` stays until it is removed, one of a `schedule`
    /// as that says, and one of the `archive` while the restorable window needs it.
    public var origin: String
    /// The name of its schedule. Missing for other origins.
    public var schedule: String?
    /// It has all writes that were acknowledged before this time.
    public var started_at: String
    /// The time at which the archive listed it.
    public var ended_at: String
    /// Since `started_at`.
    public var age_ms: Int64
    /// A key in both halves of an open slot counts twice.
    public var key_count: Int
    /// As the location stores it.
    public var byte_count: Int
    /// The end of its last successful verification by its own cluster. Missing without one.
    public var verified_at: String?
    /// Whether archived writes can be replayed over it.
    public var is_base: Bool
    /// Whether it lacks slots that had no owner.
    public var is_partial: Bool
    /// Whether a verification or a restore could not read it, and no verification has succeeded
    /// since. Moments are then replayed over an earlier backup, if there is one.
    public var is_damaged: Bool
    /// Its folder below the location.
    public var path: String

    package init(
        id: String,
        cluster_id: String,
        keyspace: String? = nil,
        origin: String,
        schedule: String? = nil,
        started_at: String,
        ended_at: String,
        age_ms: Int64,
        key_count: Int,
        byte_count: Int,
        verified_at: String? = nil,
        is_base: Bool,
        is_partial: Bool = false,
        is_damaged: Bool = false,
        path: String
    ) {
        self.id = id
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
    }
}

/// A page of backups, the newest first.
public struct BackupListDocument: Codable, Hashable, Sendable {
    /// At most `page_size`.
    public var backups: [BackupDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(backups: [BackupDocument], next_page_token: String? = nil) {
        self.backups = backups
        self.next_page_token = next_page_token
    }
}

/// The options of a backup.
public struct BackupRequestDocument: Codable, Hashable, Sendable {
    /// Whether slots without an owner are left out. Without it, the request is refused for them.
    public var allow_unassigned: Bool?

    /// Creates the document. The server validates the values.
    public init(allow_unassigned: Bool? = nil) {
        self.allow_unassigned = allow_unassigned
    }
}

/// The times at which the cluster starts backups, and how long it keeps them.
public struct BackupScheduleDocument: Codable, Hashable, Sendable {
    /// 1 to 64 letters, digits, dots, dashes and underscores.
    public var name: String
    /// As in the request.
    public var cron: String
    /// So many of its newest backups stay, however old they are.
    public var keep_count: Int
    /// Older backups than those stay for so long.
    public var keep_ms: Int64
    /// The time at which its next backup is due. It is in the past while that cannot start.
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

/// A page of schedules, by name.
public struct BackupScheduleListDocument: Codable, Hashable, Sendable {
    /// At most `page_size`.
    public var backup_schedules: [BackupScheduleDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(backup_schedules: [BackupScheduleDocument], next_page_token: String? = nil) {
        self.backup_schedules = backup_schedules
        self.next_page_token = next_page_token
    }
}

/// A schedule. The reply of a `GET` is a valid one.
public struct BackupScheduleRequestDocument: Codable, Hashable, Sendable {
    /// If it is given, the name in the path.
    public var name: String?
    /// Minute, hour, day of the month, month and day of the week, in UTC, as `crontab(5)` writes
    /// them with numbers; or `@hourly`, `@daily`, `@weekly` or `@monthly`.
    public var cron: String
    /// So many of its newest backups stay, however old they are. Without it, 7.
    public var keep_count: Int?
    /// Older backups than those stay for so long. Without it, 0.
    public var keep_ms: Int64?
    /// Ignored.
    public var next_at: String?

    /// Creates the document. The server validates the values.
    public init(
        name: String? = nil,
        cron: String,
        keep_count: Int? = nil,
        keep_ms: Int64? = nil,
        next_at: String? = nil
    ) {
        self.name = name
        self.cron = cron
        self.keep_count = keep_count
        self.keep_ms = keep_ms
        self.next_at = next_at
    }
}

/// The last moment before a shard removed all its keys.
public struct FlushDocument: Codable, Hashable, Sendable {
    /// A restore to this time has the shard's keys.
    public var occurred_at: String
    /// The shard that was flushed.
    public var shard_id: String
    /// Whether a restore has undone it. A cluster knows that only of its own latest flushes.
    public var is_undone: Bool

    package init(occurred_at: String, shard_id: String, is_undone: Bool = false) {
        self.occurred_at = occurred_at
        self.shard_id = shard_id
        self.is_undone = is_undone
    }
}

/// A name for one exact moment of the whole cluster.
public struct RestorePointDocument: Codable, Hashable, Sendable {
    /// Unique within its cluster's archive.
    public var name: String
    /// By the earliest clock of the primaries.
    public var at: String
    /// As in an operation.
    public var created_by: String

    package init(name: String, at: String, created_by: String) {
        self.name = name
        self.at = at
        self.created_by = created_by
    }
}

/// A page of restore points, the newest first.
public struct RestorePointListDocument: Codable, Hashable, Sendable {
    /// At most `page_size`.
    public var restore_points: [RestorePointDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(restore_points: [RestorePointDocument], next_page_token: String? = nil) {
        self.restore_points = restore_points
        self.next_page_token = next_page_token
    }
}

/// A name for the present moment.
public struct RestorePointRequestDocument: Codable, Hashable, Sendable {
    /// No other restore point may have it.
    public var name: String

    /// Creates the document. The server validates the values.
    public init(name: String) {
        self.name = name
    }
}

/// Keys from the archive. It has exactly one of `backup_id`, `at` and `point`. In an operation, a
/// restore point and `latest` stand as their time.
public struct RestoreRequestDocument: Codable, Hashable, Sendable {
    /// The keys of this backup.
    public var backup_id: String?
    /// The keys at this time, in RFC 3339, which must be in a window of `GET /v1/archive`. `latest`
    /// is the end of the last window. `latest-per-shard` takes each shard as far as its own data
    /// goes.
    public var at: String?
    /// The keys at the restore point of this name.
    public var point: String?
    /// The cluster that has written the archive. Without it, this one.
    public var cluster_id: String?
    /// A glob, as in `SCAN MATCH`, of at most 1,024 bytes. Without it, all keys. In an operation
    /// only an admin sees it, and others get `(redacted)`.
    public var pattern: String?
    /// `base64` for a pattern that is no text.
    public var pattern_encoding: String?
    /// If the archive and the cluster both have the keyspace `databases`, only this database is
    /// restored; without it, all. A sharded cluster gets the keys of this database, and the keys of
    /// a sharded cluster go into it; without it, that is database 0. Between two sharded clusters
    /// it can only be 0.
    public var database: Int?
    /// The treatment of a key that the cluster has already. `refuse`, the default: the cluster must
    /// be empty at the start, and keys that clients write meanwhile are kept. No restore removes
    /// keys that the archive does not have.
    public var on_conflict: String?
    /// Lets an empty cache evict the keys that do not fit below its `maxmemory`. Without it, that
    /// blocks the restore. It has no effect with `slots`, or with an `on_conflict` other than
    /// `refuse`.
    public var allow_eviction: Bool?
    /// Only the keys of these slots are restored, and only these slots must be empty. The archive
    /// and the cluster need the keyspace `slots`. Without it, all slots.
    public var slots: [SlotRangeInput]?
    /// The things of that moment that it brings beside the keys, whatever the default is. By
    /// default it brings all of them if the whole of another cluster is restored into an empty one,
    /// and none otherwise. They replace those of the same name, before the first key is written.
    /// The token of the request stays.
    public var with: [String]?
    /// The things that are left out, whatever the default is.
    public var skip: [String]?

    /// Creates the document. The server validates the values.
    public init(
        backup_id: String? = nil,
        at: String? = nil,
        point: String? = nil,
        cluster_id: String? = nil,
        pattern: String? = nil,
        pattern_encoding: String? = nil,
        database: Int? = nil,
        on_conflict: String? = nil,
        allow_eviction: Bool? = nil,
        slots: [SlotRangeInput]? = nil,
        with: [String]? = nil,
        skip: [String]? = nil
    ) {
        self.backup_id = backup_id
        self.at = at
        self.point = point
        self.cluster_id = cluster_id
        self.pattern = pattern
        self.pattern_encoding = pattern_encoding
        self.database = database
        self.on_conflict = on_conflict
        self.allow_eviction = allow_eviction
        self.slots = slots
        self.with = with
        self.skip = skip
    }
}

/// A window includes both ends, and a gap includes neither.
public struct TimeSpanDocument: Codable, Hashable, Sendable {
    /// A window includes it, and a gap does not.
    public var start_at: String
    /// A window includes it, and a gap does not.
    public var end_at: String

    package init(start_at: String, end_at: String) {
        self.start_at = start_at
        self.end_at = end_at
    }
}

/// A moment of the archive. It has exactly one of `at` and `point`.
public struct VerificationRequestDocument: Codable, Hashable, Sendable {
    /// The keys at this time, in RFC 3339, which must be in a window of `GET /v1/archive`. `latest`
    /// is the end of the last window. `latest-per-shard` takes each shard as far as its own data
    /// goes.
    public var at: String?
    /// The keys at the restore point of this name.
    public var point: String?
    /// The cluster that has written the archive. Without it, this one.
    public var cluster_id: String?

    /// Creates the document. The server validates the values.
    public init(at: String? = nil, point: String? = nil, cluster_id: String? = nil) {
        self.at = at
        self.point = point
        self.cluster_id = cluster_id
    }
}
