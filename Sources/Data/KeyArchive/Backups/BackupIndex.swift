package import EmberCluster
import WireCodec

/// The object that completes a backup. It lists the parts, and is written when all of them are
/// durable.
package struct BackupIndex: Hashable, Sendable {
    package let id: JobID
    package let cluster: ClusterID
    package let state: SavedState
    /// When the backup started and finished, in Unix milliseconds.
    package var startedAt: Int64 = 0
    package var finishedAt: Int64 = 0
    /// The objects with the keys. Each slot is in one part. A slot that was in a manual migration
    /// is in two (from its source and its target), and a slot without an owner is in none.
    package var parts: [BackupPart] = []

    package init(_ id: JobID, of cluster: ClusterID, state: SavedState) {
        self.id = id
        self.cluster = cluster
        self.state = state
    }

    package var keyspace: KeyspaceKind { parts.first?.keyspace ?? .slots }
    /// The slots that the backup contains.
    package var slots: SlotSet { parts.reduce(SlotSet()) { $0.union($1.slots) } }
    /// The number of keys. A key that was backed up from both the source and the target of a
    /// migration counts twice.
    package var keyCount: Int { parts.reduce(0) { min($0 + $1.keyCount, ArchiveCounts.limit) } }
    package var byteCount: Int { parts.reduce(0) { min($0 + $1.byteCount, ArchiveCounts.limit) } }
}

/// The users, tokens, functions and settings of a cluster at one moment.
package struct SavedState: Hashable, Sendable {
    /// A ``ClusterState`` in its wire form, as `GET /v1/raft/snapshot` has it.
    package let bytes: [UInt8]
    /// Whether clients without credentials were refused. A bootstrap token does that without a user
    /// in the state.
    package let wasClosed: Bool

    package init(bytes: [UInt8], wasClosed: Bool) {
        self.bytes = bytes
        self.wasClosed = wasClosed
    }

    /// Whether a client without credentials was refused, or was limited by the rules or the role of
    /// the user `default`.
    ///
    /// - Throws: As ``decoded()`` does.
    package func wasProtected() throws(ArchiveError) -> Bool {
        guard !wasClosed else { return true }
        return try decoded().access.users[User.defaultName].map { $0.role != .admin } ?? false
    }

    /// - Throws: ``ArchiveError/refused(_:)`` if this version does not know its format.
    package func decoded() throws(ArchiveError) -> ClusterState {
        do { return try ClusterState(wireBytes: bytes) } catch {
            throw .refused(
                "this release cannot read the saved users and settings (\(error)); restore the "
                    + "backup with the version that wrote it")
        }
    }
}
