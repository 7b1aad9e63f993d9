import APIDocuments
import EmberCluster
import HostSystem
import JSONCoding
import KeyArchive
import WireCodec

/// A backup in the format of the archive. Its RDB files are made from its parts as they are read.
struct PartsBackup: SavedBackup {
    let name: String
    let identity: String
    let manifest: BackupManifest
    private let folder: BackupFolder
    private let location: ArchiveLocation
    private let startedAt: Int64
    /// By the names of the files.
    private let parts: [String: [BackupPart]]

    /// Reads only the parts of open slots, to count each of their keys once.
    init(
        _ index: BackupIndex, of folder: BackupFolder, in location: ArchiveLocation,
        named name: String
    ) throws {
        let state = try index.state.decoded()
        var files: [BackupManifest.File] = []
        var parts: [String: [BackupPart]] = [:]
        for (shard, own) in index.partsByShard {
            let halves = RDBGenerator(
                own.filter { $0.half != .whole }, of: folder, in: location, at: 0)
            try blocking { while try await !halves.next().isEmpty {} }
            let file = BackupManifest.File(
                name: BackupManifest.fileName(of: shard), shard_id: shard.description,
                slots: own.reduce(SlotSet()) { $0.union($1.slots) }.documents,
                key_count: own.filter { $0.half == .whole }.reduce(halves.keyCount) {
                    $0 + $1.keyCount
                }, byte_count: own.reduce(0) { $0 + $1.byteCount }, crc64: "")
            files.append(file)
            parts[file.name] = own
        }
        var manifest = BackupManifest(
            cluster_id: index.cluster.description, revision: state.revision,
            started_at: RFC3339.string(milliseconds: index.startedAt),
            ended_at: RFC3339.string(milliseconds: index.finishedAt),
            key_count: files.reduce(0) { $0 + $1.key_count }, byte_count: index.byteCount,
            files: files, unassigned_slots: SlotSet.all.subtracting(index.slots).documents,
            settings: ClusterConfigDocument(state.settings, at: state.featureLevel),
            users: state.access.users.map(\.name), was_closed: index.state.wasClosed,
            snapshot: SnapshotDocument(of: state, bytes: index.state.bytes))
        manifest.keyspaceKind = index.keyspace
        self.manifest = manifest
        self.name = name
        self.folder = folder
        self.location = location
        self.parts = parts
        identity = index.id.description
        startedAt = index.startedAt
    }

    /// Finds a backup in the manifests of all clusters of a location.
    ///
    /// - Parameter name: Its id, or a unique beginning or end of that.
    static func find(_ name: String, in location: ArchiveLocation) throws -> PartsBackup {
        var found: [(backup: ListedBackup, catalog: Catalog)] = []
        // Another cluster may have another key.
        var failure: ArchiveError?
        for cluster in try blocking({ try await location.clusters() }) {
            do {
                guard let catalog = try blocking({ try await location.catalog(of: cluster) })
                else { continue }
                found += catalog.backups.filter { $0.id.description.isShortened(to: name) }
                    .map { ($0, catalog) }
            } catch let error as ArchiveError {
                failure = failure ?? error
            }
        }
        guard found.count == 1, let (backup, catalog) = found.first else {
            if let failure, found.isEmpty { throw failure }
            throw CommandError(
                found.isEmpty
                    ? "the archive location has no backup '\(name)'"
                    : "'\(name)' is ambiguous: it matches \(found.count) backups",
                hint: "'emberctl backup list' shows the IDs")
        }
        let index = try blocking { try await location.index(of: backup, in: catalog) }
        return try PartsBackup(
            index, of: catalog.folder(of: backup), in: location, named: backup.id.description)
    }

    func open(_ file: BackupManifest.File) -> Input {
        let generator = RDBGenerator(
            parts[file.name] ?? [], of: folder, in: location, at: startedAt)
        return { try blocking { try await generator.next() } }
    }
}

extension SnapshotDocument {
    /// - Parameter bytes: The state in its wire form.
    init(of state: ClusterState, bytes: [UInt8]) {
        self.init(
            cluster_id: state.id.description, revision: state.revision, byte_count: bytes.count,
            crc32c: checksum(of: bytes), state: Base64.string(bytes))
    }

    func saved(wasClosed: Bool) -> SavedState {
        SavedState(bytes: Base64.bytes(state) ?? [], wasClosed: wasClosed)
    }
}

private func checksum(of bytes: [UInt8]) -> String { crc32c(bytes).hexadecimal }
