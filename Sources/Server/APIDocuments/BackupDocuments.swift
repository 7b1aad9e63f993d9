/// The body of `POST /v1/backups`. It may be left out.
public struct BackupRequestDocument: Codable, Hashable, Sendable {
    /// Whether slots without an owner are left out. By default the request is refused for them.
    public var allow_unassigned: Bool?

    /// Nil stands for the default.
    public init(allow_unassigned: Bool? = nil) { self.allow_unassigned = allow_unassigned }
}

/// A complete backup in the archive.
public struct BackupDocument: Codable, Hashable, Sendable {
    /// The reason for a backup, which decides how long it is kept.
    public enum Origin: String, Sendable, CaseIterable {
        case request, schedule, archive
    }

    /// Also the id of the operation that has made it.
    public var id: String
    /// The cluster that has written it.
    public var cluster_id: String
    /// `databases` if that cluster has this keyspace. Missing for `slots`.
    public var keyspace: String?
    /// An ``Origin``.
    public var origin: String
    /// The name of its schedule. Missing for other origins.
    public var schedule: String?
    /// It has all writes that were acknowledged before this time.
    public var started_at: String
    /// The time at which the archive listed it.
    public var finished_at: String
    /// Since ``started_at``.
    public var age_ms: Int64
    /// A key in both halves of an open slot counts twice.
    public var key_count: Int
    /// As the location stores it.
    public var byte_count: Int
    /// The end of its last successful verification. Missing without one.
    public var verified_at: String?
    /// Whether archived writes can be replayed over it.
    public var is_base: Bool
    /// Whether it lacks slots that had no owner.
    public var is_partial = false
    /// Whether a verification or a restore could not read it, and no verification has succeeded
    /// since.
    public var is_damaged = false
    /// Its folder below the location.
    public var path: String

    package init(
        id: String, cluster_id: String, origin: String, started_at: String, finished_at: String,
        age_ms: Int64, key_count: Int, byte_count: Int, is_base: Bool, path: String
    ) {
        self.id = id
        self.cluster_id = cluster_id
        self.origin = origin
        self.started_at = started_at
        self.finished_at = finished_at
        self.age_ms = age_ms
        self.key_count = key_count
        self.byte_count = byte_count
        self.is_base = is_base
        self.path = path
    }
}

/// A page of backups, the newest first.
public struct BackupListDocument: Codable, Hashable, Sendable {
    /// At most `page_size`.
    public var backups: [BackupDocument]
    /// Null on the last page.
    @Nullable public var next_page_token: String?

    package init(backups: [BackupDocument], next_page_token: String?) {
        self.backups = backups
        self.next_page_token = next_page_token
    }
}

/// The body of `PUT /v1/backup_schedules/{name}`.
public struct BackupScheduleRequestDocument: Codable, Hashable, Sendable {
    /// If it is given, the name in the path.
    public var name: String?
    /// Five fields as in `crontab(5)`, in UTC; or `@hourly`, `@daily`, `@weekly`, `@monthly`.
    public var cron: String
    /// So many of its newest backups stay, however old they are. By default 7.
    public var keep_count: Int?
    /// Older backups than those stay for so long. By default 0.
    public var keep_ms: Int64?
    /// Ignored, so that the reply of a `GET` is a valid body.
    public var next_at: String?

    /// Nil stands for the default.
    public init(cron: String, keep_count: Int? = nil, keep_ms: Int64? = nil) {
        self.cron = cron
        self.keep_count = keep_count
        self.keep_ms = keep_ms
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

    package init(name: String, cron: String, keep_count: Int, keep_ms: Int64, next_at: String?) {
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
    /// Null on the last page.
    @Nullable public var next_page_token: String?

    package init(backup_schedules: [BackupScheduleDocument], next_page_token: String?) {
        self.backup_schedules = backup_schedules
        self.next_page_token = next_page_token
    }
}
