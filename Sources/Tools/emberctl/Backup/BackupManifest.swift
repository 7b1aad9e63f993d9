import APIDocuments
import EmberCluster
import HostSystem
import JSONCoding
import RDBFormat

/// The `manifest.json` of an export, and of a backup of 0.6.0. It is written last.
struct BackupManifest: Codable, Hashable, Sendable {
    /// One RDB file. It has all keys of its slots, and no others.
    struct File: Codable, Hashable, Sendable {
        /// `shard-ID.rdb`, in the directory of the manifest.
        var name: String
        /// The shard that had the slots when they were read.
        var shard_id: String
        /// The nodes that have sent the keys, if that is known.
        var node_ids: [String]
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
    /// Format 2 has ``keyspace``. The keyspace `slots` stays at 1, which 0.6.0 reads.
    static let currentFormat = 2
    private static let blankChecksum = UInt64.zero.hexadecimal

    /// The version of this document. A reader refuses a higher one.
    var format = 1
    /// `databases`; missing for `slots`.
    var keyspace: String?
    var cluster_id: String
    /// The revision of the topology when the backup began.
    var revision: UInt64
    /// RFC 3339, by the clock of the machine that has made the backup.
    var started_at: String
    var finished_at: String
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
    /// The CRC-64 of `manifest.json`, with these 16 digits as zeros.
    var manifest_crc64 = BackupManifest.blankChecksum
}

extension BackupManifest {
    private struct Version: Decodable {
        var format: Int
    }

    var keyspaceKind: KeyspaceKind {
        get { keyspace == "databases" ? .databases : .slots }
        set { (format, keyspace) = newValue == .databases ? (2, "databases") : (1, nil) }
    }

    /// The bytes of the file, with their checksum.
    func encoded() throws -> [UInt8] {
        var manifest = self
        func text() throws -> [UInt8] {
            Array((JSONText.indented(try JSONWriter.write(manifest).array) + "\n").utf8)
        }
        manifest.manifest_crc64 = Self.blankChecksum
        manifest.manifest_crc64 = try text().withUnsafeBytes { CRC64(of: $0) }.value.hexadecimal
        return try text()
    }

    /// - Throws: ``BackupFault`` unless the manifest is unchanged, and names each slot once.
    init(decoding bytes: [UInt8]) throws {
        func decode<T: Decodable>(_ type: T.Type) throws -> T {
            do {
                return try JSONReader.read(
                    type, from: bytes, sizeLimit: bytes.count, unknownFields: .ignored)
            } catch {
                throw BackupFault("\(Self.fileName) cannot be read: \(error)")
            }
        }
        let format = try decode(Version.self).format
        guard format <= Self.currentFormat else {
            throw BackupFault("\(Self.fileName) has format \(format), and needs a newer emberctl")
        }
        self = try decode(Self.self)
        let blank = bytes.replacing(
            Self.field(manifest_crc64), with: Self.field(Self.blankChecksum))
        guard blank.withUnsafeBytes({ CRC64(of: $0) }).value.hexadecimal == manifest_crc64 else {
            throw BackupFault("\(Self.fileName) has changed since it was written")
        }
        let parts = (files.map(\.slots) + [unassigned_slots]).map { SlotSet(documents: $0) }
        guard parts.reduce(0, { $0 + $1.count }) == HashSlot.count,
            parts.reduce(SlotSet(), { $0.union($1) }) == .all,
            files.allSatisfy({ Self.isShardFile($0.name) })
        else { throw BackupFault("\(Self.fileName) does not name one file for each slot") }
    }

    private static func field(_ checksum: String) -> [UInt8] {
        Array("\"manifest_crc64\": \"\(checksum)\"".utf8)
    }

    static func fileName(of shard: ShardID) -> String { "shard-\(shard).rdb" }

    static func isShardFile(_ name: String) -> Bool {
        ShardID(hex: name.dropFirst(6).dropLast(4)).map(fileName(of:)) == name
    }
}

/// One reason why a directory is no whole backup.
struct BackupFault: Error, CustomStringConvertible {
    let description: String

    init(_ description: String) { self.description = description }
}

extension SlotSet {
    /// Leaves out ranges that are not valid.
    init(documents: [SlotRangeDocument]) {
        self.init(documents.compactMap { SlotRange(start: $0.start, end: $0.end) })
    }

    var documents: [SlotRangeDocument] { ranges.map(SlotRangeDocument.init) }
}
