import APIDocuments
import EmberCluster
import HostSystem
import JSONCoding

/// Describes a backup as RDB files. An export writes it last, as `manifest.json`.
struct BackupManifest: Codable, Hashable, Sendable {
    /// One RDB file. It has all keys of its slots, and no others.
    struct File: Codable, Hashable, Sendable {
        /// `shard-ID.rdb`, in the directory of the manifest.
        var name: String
        /// The shard that had the slots when they were read.
        var shard_id: String
        /// Ascending. The keys in the file may have another order.
        var slots: [SlotRangeDocument]
        /// Keys that have expired since count too.
        var key_count: Int
        /// The size of the file.
        var byte_count: Int
        /// The CRC-64 at the end of the file, as 16 hexadecimal digits.
        var crc64: String
    }

    static let fileName = "manifest.json"

    /// `databases`; missing for `slots`.
    var keyspace: String?
    var cluster_id: String
    /// The revision of the topology when the backup began.
    var revision: UInt64
    /// RFC 3339, by the clock of the machine that has made the backup.
    var started_at: String
    var ended_at: String
    /// Of all files.
    var key_count: Int
    var byte_count: Int
    /// By name. Each slot is in one file, or in `unassigned_slots`.
    var files: [File]
    /// The slots that no shard owned. They have no keys.
    var unassigned_slots: [SlotRangeDocument]
    /// As `GET /v1/cluster/config` has returned them.
    var settings: ClusterConfigDocument
    /// The names of the users in `snapshot`.
    var users: [String]
    /// Whether clients without credentials were refused. A bootstrap token does that without a user
    /// in `snapshot`.
    var was_closed: Bool
    /// As `GET /v1/raft/snapshot` has returned it: the layout, the function libraries, and the
    /// users and tokens with their hashes.
    var snapshot: SnapshotDocument
}

extension BackupManifest {
    var keyspaceKind: KeyspaceKind {
        get { keyspace == "databases" ? .databases : .slots }
        set { keyspace = newValue == .databases ? "databases" : nil }
    }

    /// The bytes of the file.
    func encoded() throws -> [UInt8] {
        Array((JSONText.indented(try JSONWriter.write(self).array) + "\n").utf8)
    }

    static func fileName(of shard: ShardID) -> String { "shard-\(shard).rdb" }

    static func isShardFile(_ name: String) -> Bool {
        ShardID(hex: name.dropFirst(6).dropLast(4)).map(fileName(of:)) == name
    }
}

extension SlotSet {
    /// Leaves out ranges that are not valid.
    init(documents: [SlotRangeDocument]) {
        self.init(documents.compactMap { SlotRange(start: $0.start, end: $0.end) })
    }

    var documents: [SlotRangeDocument] { ranges.map(SlotRangeDocument.init) }
}
