package import EmberCluster
package import KeyBackup

/// Writes the streams of one ``BackupPlan/Fetch`` as parts of a backup. Ordinary slots make one
/// part. An open slot makes two halves, one from its source and one from its target. After an error
/// of the store, the folder may have leftover parts that the backup does not list.
package final class FetchWriter {
    private let fetch: BackupPlan.Fetch
    private let folder: BackupFolder
    private let location: ArchiveLocation
    private let id: UInt64
    /// The part from the source shard of a slot in a manual migration. It becomes valid only once
    /// the part from the target shard is written too.
    private var sourceHalf: BackupPart?
    /// The writer for the stream that is being received.
    package private(set) var stream: PartWriter
    /// The parts of the confirmed slots. Empty before the last stream has ended.
    package private(set) var parts: [BackupPart] = []

    /// - Parameter id: A random number that names the part.
    package init(
        _ fetch: BackupPlan.Fetch, of keyspace: KeyspaceKind = .slots, id: UInt64,
        to folder: BackupFolder, in location: ArchiveLocation
    ) {
        self.fetch = fetch
        self.folder = folder
        self.location = location
        self.id = id
        var first = fetch.part(id, fetch.openRevision == nil ? .whole : .source)
        first.keyspace = keyspace
        stream = PartWriter(first, of: fetch.slots, to: folder, in: location)
    }

    /// Ends the present stream, whether it is whole or not.
    ///
    /// - Returns: Whether the stream of the next source must follow.
    package func endStream() async throws(ArchiveError) -> Bool {
        guard let part = try await stream.finish() else {
            if let sourceHalf { try await location.store.remove([folder.part(sourceHalf.id)]) }
            return false
        }
        guard part.half == .source else {
            parts = [sourceHalf, part].compactMap(\.self)
            return false
        }
        sourceHalf = part
        stream = PartWriter(fetch.part(~id, .target), of: fetch.slots, to: folder, in: location)
        return true
    }
}

extension BackupPlan.Fetch {
    fileprivate func part(_ id: UInt64, _ half: BackupPart.Half) -> BackupPart {
        let shard = sources[half == .target ? 1 : 0].shard
        var part = BackupPart(id, in: History(shard: shard, since: 0, boot: .none))
        part.half = half
        part.revision = openRevision ?? 0
        return part
    }
}
