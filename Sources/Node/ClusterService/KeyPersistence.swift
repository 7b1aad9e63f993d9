package import EmberCluster

/// The keys of this node on its disk (see "What is on disk" in KeyStorage/DESIGN.md).
package protocol KeyPersistence: Sendable {
    /// Writes the changes of all executed commands to the files, without fsync, so that they
    /// survive a crash of the process. Call it before sending their replies. Any thread may call
    /// it.
    ///
    /// - Returns: Whether the changes were written. If not, no reply to a write may be sent.
    @discardableResult
    func commit() -> Bool

    var status: PersistenceStatus { get }

    /// The node's own option; nil if it follows the cluster. It does not wait for the disk.
    var fixedFlushing: PersistenceStatus.Flushing? { get }

    /// Requests a new base: a snapshot of all keys that replaces the older files. It begins within
    /// a second if the disk has room.
    ///
    /// - Throws: ``ClusterError/notReady(_:)`` while the keys are being read.
    func requestBase() throws(ClusterError)

    /// Whether the files have lost data through damage, and no other member has supplied the
    /// missing data yet. It does not wait for the disk.
    var isDamaged: Bool { get }

    /// The data that was set aside, by id.
    ///
    /// - Throws: ``ClusterError/internal(_:)`` if the directory cannot be read.
    func listSetAside() async throws(ClusterError) -> [SetAsideData]

    /// The set-aside data as of about a second ago. It does not wait for the disk.
    var knownSetAside: [SetAsideData] { get }

    /// Whether the last attempt to save orphaned keys to recovery files has failed. These are keys
    /// of slots that went to another shard without a migration. It does not wait for the disk.
    var hasUnsavedOrphans: Bool { get }

    /// Removes the files of one ``SetAsideData`` for good.
    ///
    /// - Returns: False if there is none with this id.
    func removeSetAside(_ id: String) async throws(ClusterError) -> Bool
}

extension KeyPersistence {
    package var fixedFlushing: PersistenceStatus.Flushing? { nil }

    /// How the node keeps its keys while the cluster's durability is `sync`.
    var syncPersistence: PersistenceMode { fixedFlushing == .everysec ? .everysec : .always }
}

/// Keys or writes that a node does not use any more, and that no other node is known to hold.
package struct SetAsideData: Hashable, Sendable {
    package let id: String
    /// `damaged`, `diverged` or `orphaned`.
    package let reason: String
    /// The paths of the files, relative to the data directory, in ascending order.
    package let files: [String]
    package let byteCount: Int

    package init(id: String, reason: String, files: [String], byteCount: Int) {
        self.id = id
        self.reason = reason
        self.files = files
        self.byteCount = byteCount
    }
}

package struct PersistenceStatus: Hashable, Sendable {
    /// When a write must be flushed to the disk. The names are those of Redis' `appendfsync`.
    package enum Flushing: String, CaseIterable, Sendable {
        /// Within about a second.
        case everysec
        /// Before its reply.
        case always

        /// Nil for a node without a disk.
        package init?(_ mode: PersistenceMode) {
            switch mode {
            case .off: return nil
            case .everysec: self = .everysec
            case .always: self = .always
            }
        }
    }

    /// The mode that is in force.
    package let flushing: Flushing
    /// Size of all files.
    package var byteCount = 0
    /// Whether a base is being written: a snapshot of all keys that replaces the older files.
    package var isBaseUnderWay = false
    package var baseTiming = RunTiming()
    /// Whether a new base (a snapshot of all keys) is needed, and the disk has no room for it.
    package var isBaseBlocked = false
    /// The size of the last complete base (a snapshot of all keys).
    package var baseByteCount = 0
    /// Bytes of executed writes that have not been written to the files yet.
    package var unwrittenByteCount: UInt64 = 0
    /// Why writes are refused; nil while the disk takes them.
    package var failure: String?
    /// Whether some data has been written to the files but not yet flushed with fsync.
    package var isFlushDue = false
    /// The bytes that were read at the start, and how long that took.
    package var recoveredByteCount = 0
    package var recoveryTime = Duration.zero

    package init(_ flushing: Flushing) { self.flushing = flushing }
}
