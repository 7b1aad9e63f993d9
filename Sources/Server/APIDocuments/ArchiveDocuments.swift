/// The state of a cluster's archive.
public enum ArchiveStateName: String, Hashable, Sendable, CaseIterable {
    /// The cluster has no location.
    case off
    case ok
    /// The location is usable, but an object is damaged, the window does not reach the present, or
    /// objects cannot be checked, merged or deleted.
    case degraded
    /// A node cannot use the location now.
    case unavailable
    /// The location has other manifests than the cluster knows.
    case diverged
}

/// The reply of `GET /v1/archive`: the times that can be restored. All times are RFC 3339.
public struct ArchiveDocument: Codable, Hashable, Sendable {
    /// The cluster that has written it.
    public var cluster_id: String
    /// The `--archive-url` of the answering node. Missing if it has none.
    public var location: String?
    /// An ``ArchiveStateName``.
    public var state: String
    /// The cause, unless the state is `ok`.
    public var message: String?
    /// Whether writes are archived between the backups.
    public var is_continuous: Bool
    /// The times that can be restored, oldest first.
    public var windows: [TimeSpanDocument] = []
    /// The times between the windows.
    public var gaps: [TimeSpanDocument] = []
    /// The moments just before `FLUSHALL` and `FLUSHDB` within the windows, oldest first.
    public var flushes: [FlushDocument] = []
    /// The start of the newest backup. Missing without one.
    public var last_backup_at: String?
    /// The number of backups.
    public var backup_count = 0
    /// Of all backups and archived writes, as the location stores them.
    public var byte_count = 0
    /// All clusters that have written to the location.
    public var cluster_ids: [String] = []

    package init(cluster_id: String, state: String, is_continuous: Bool) {
        self.cluster_id = cluster_id
        self.state = state
        self.is_continuous = is_continuous
    }
}

/// The times from a start to an end.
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

/// The last moment before a shard removed all its keys.
public struct FlushDocument: Codable, Hashable, Sendable {
    /// A restore to this time has the shard's keys.
    public var at: String
    /// The shard that was flushed.
    public var shard_id: String
    /// Whether a restore has undone it. A cluster knows that only of its own latest flushes.
    public var is_undone = false

    package init(at: String, shard_id: String) {
        self.at = at
        self.shard_id = shard_id
    }
}

/// The archive in the summary of the cluster.
public struct ArchiveSummaryDocument: Codable, Hashable, Sendable {
    /// An ``ArchiveStateName`` other than `off`.
    public var state: String
    /// The start of the newest backup. Missing without one.
    public var last_backup_at: String?
    /// Of the latest window. Missing without one.
    public var window_start_at: String?
    /// Of the latest window. Missing without one.
    public var window_end_at: String?

    package init(state: String) { self.state = state }
}

/// The body of `POST /v1/restore_points`.
public struct RestorePointRequestDocument: Codable, Hashable, Sendable {
    /// 1 to 64 letters, digits, dots, dashes and underscores.
    public var name: String

    /// Creates the body.
    public init(name: String) { self.name = name }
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
    /// Null on the last page.
    @Nullable public var next_page_token: String?

    package init(restore_points: [RestorePointDocument], next_page_token: String?) {
        self.restore_points = restore_points
        self.next_page_token = next_page_token
    }
}
