package import EmberCluster
package import KeyBackup

/// Writes the streams of one ``BackupPlan/Fetch`` as parts: one for closed slots, and two halves
/// for an open slot. After an error of the store, the folder may have parts that do not count.
package final class FetchWriter {
    private let fetch: BackupPlan.Fetch
    private let folder: BackupFolder
    private let location: ArchiveLocation
    private let id: UInt64
    /// It counts when the target's half has followed.
    private var sourceHalf: BackupPart?
    /// Takes the present stream.
    package private(set) var stream: PartWriter
    /// The parts of the confirmed slots. Empty before the last stream has ended.
    package private(set) var parts: [BackupPart] = []

    /// - Parameter id: Random.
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
