/// Request: the keys of a Redis or Valkey server, of an RDB file, or of an upload. One is named.
public struct ImportRequestDocument: Codable, Hashable, Sendable {
    /// `host:port` of a primary, or of any node of a cluster.
    public var source: String?
    /// The sentinels that name the primary.
    public var sentinel: ImportSentinelDocument?
    /// Name of an RDB file in the data directory of the node that gets the request.
    public var file: String?
    /// RDB files that the client sends afterwards.
    public var upload: UploadDocument?
    /// An ACL user of the source. It needs `password`.
    public var username: String?
    /// Stays in memory only. It crosses the bus, which is encrypted only with a cluster secret.
    public var password: String?
    /// The cluster may have keys already.
    public var merge: Bool?
    /// Leaves out what this cluster does not store.
    public var partial: Bool?
    /// The source speaks TLS. Its certificate must be for the host in `source`.
    public var tls: Bool?
    /// A cache that has no other keys may evict some of those that come.
    public var allow_eviction: Bool?
    /// For a dry run: it is planned as if this change had been made.
    public var settings: ClusterConfigChangeDocument?

    /// The body of `POST /v1/imports`.
    public init(
        source: String? = nil, file: String? = nil, upload: UploadDocument? = nil,
        username: String? = nil, password: String? = nil, merge: Bool? = nil, partial: Bool? = nil,
        tls: Bool? = nil
    ) {
        self.source = source
        self.file = file
        self.upload = upload
        self.username = username
        self.password = password
        self.merge = merge
        self.partial = partial
        self.tls = tls
    }
}

/// The sentinels that watch the source of an import.
public struct ImportSentinelDocument: Codable, Hashable, Sendable {
    /// `host:port` of 1 to 16 sentinels.
    public var addresses: [String]
    /// Under which they watch the primary.
    public var name: String
    /// An ACL user of the sentinels. It needs `password`.
    public var username: String?
    /// Of the sentinels. It is kept like that of the source.
    public var password: String?
    /// The sentinels speak TLS.
    public var tls: Bool?

    /// The field `sentinel` of `POST /v1/imports`.
    public init(
        addresses: [String], name: String, username: String? = nil, password: String? = nil,
        tls: Bool? = nil
    ) {
        self.addresses = addresses
        self.name = name
        self.username = username
        self.password = password
        self.tls = tls
    }
}

/// RDB files that a client sends one after the other, with `PUT /v1/imports/{id}/data`.
public struct UploadDocument: Codable, Hashable, Sendable {
    /// 1 to 128 printable ASCII characters. Equal uploads must have the same bytes.
    public var name: String
    /// Of all files together.
    public var byte_count: Int
    /// Of all files together, with the keys that have expired and those of other slots.
    public var key_count: Int
    /// Only the keys of these slots are taken. Left out: all slots.
    public var slots: [SlotRangeInput]?
    /// For each of the 16,384 slots, the memory that its keys need. Left out: equal shares of
    /// `byte_count`.
    public var slot_byte_counts: [UInt64]?
    /// The part of `slot_byte_counts` that keys without an expiry time need. Left out: all of it.
    public var slot_persistent_byte_counts: [UInt64]?
    /// The backup that the files belong to. Left out: the upload ends no finding `slots_emptied`.
    public var origin: UploadOriginDocument?
    /// A key that the cluster has already stays as it is. Left out: it is overwritten.
    public var keep_existing: Bool?

    /// Bytes in the body of one request.
    public static let pieceByteLimit = 2 << 20

    /// The field `upload` of `POST /v1/imports`.
    public init(
        name: String, byte_count: Int, key_count: Int, slots: [SlotRangeInput]? = nil,
        slot_byte_counts: [UInt64]? = nil
    ) {
        self.name = name
        self.byte_count = byte_count
        self.key_count = key_count
        self.slots = slots
        self.slot_byte_counts = slot_byte_counts
    }
}

/// The backup that the files of an upload belong to.
public struct UploadOriginDocument: Codable, Hashable, Sendable {
    /// The cluster whose keys the backup has.
    public var cluster_id: String
    /// When the backup was finished, in RFC 3339.
    public var finished_at: String
    /// The slots of which the files have all keys. It is empty if the client has filtered the keys.
    public var complete_slots: [SlotRangeInput]

    /// The field `upload.origin` of `POST /v1/imports`.
    public init(cluster_id: String, finished_at: String, complete_slots: [SlotRangeInput]) {
        self.cluster_id = cluster_id
        self.finished_at = finished_at
        self.complete_slots = complete_slots
    }
}

/// Request: the users and tokens of a backup, for a cluster that is formed.
public struct UserRestoreRequestDocument: Codable, Hashable, Sendable {
    /// As `GET /v1/raft/snapshot` has returned it.
    public var snapshot: SnapshotDocument
    /// The cluster of the snapshot refused clients without credentials, so this one must too.
    public var was_closed: Bool?

    /// The body of `POST /v1/cluster/restore_users`.
    public init(snapshot: SnapshotDocument, was_closed: Bool? = nil) {
        self.snapshot = snapshot
        self.was_closed = was_closed
    }
}

/// How far an import is.
public struct ImportDocument: Codable, Hashable, Sendable {
    /// The node that runs it.
    public var node_id: String
    /// Base URL of that node's API, which knows all fields.
    @Nullable public var node_url: String?
    /// Keys that this cluster has taken.
    public var keys_copied: Int
    /// Null on other nodes than the one that runs the import, as are the fields below.
    @Nullable public var keys_total: Int?
    /// Share of the copy that is done, from 0 to 100.
    @Nullable public var percent: Double?
    /// Read from the source so far.
    @Nullable public var bytes_copied: Int?
    /// On average while keys are copied.
    @Nullable public var keys_per_second: Int?
    /// Estimated time until all keys are copied.
    @Nullable public var eta_ms: Int64?
    /// Keys that were read or have changed, and that this cluster does not have yet.
    @Nullable public var keys_behind: Int?
    /// Things that this cluster does not store. Only the plan of an import names keys.
    @Nullable public var left_out: [String]?
    /// Of an upload: the keys that had expired, and were not written.
    public var keys_expired: Int?
    /// Of a running upload: the byte that the node wants next.
    public var next_offset: Int?

    package init(
        node_id: String,
        node_url: String?, keys_copied: Int, keys_total: Int? = nil, percent: Double? = nil,
        bytes_copied: Int? = nil, keys_per_second: Int? = nil, eta_ms: Int64? = nil,
        keys_behind: Int? = nil, left_out: [String]? = nil
    ) {
        self.node_id = node_id
        self.node_url = node_url
        self.keys_copied = keys_copied
        self.keys_total = keys_total
        self.percent = percent
        self.bytes_copied = bytes_copied
        self.keys_per_second = keys_per_second
        self.eta_ms = eta_ms
        self.keys_behind = keys_behind
        self.left_out = left_out
    }
}

extension ImportDocument: OperationDetails {
    package var picture: [String] {
        var lines = percent.map { [Self.bar($0)] } ?? []
        lines.append(
            "\(keys_copied) keys" + (keys_per_second.map { ", \($0) keys/s" } ?? "")
                + (keys_behind.map { ", \($0) behind the source" } ?? ""))
        return lines + (left_out ?? []).map { "left out: \($0)" }
    }
}
