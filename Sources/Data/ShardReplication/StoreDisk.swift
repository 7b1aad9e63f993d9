// The promises of a shard's member depend on its disk (see "Replicas and failover" in
// ShardReplication/DESIGN.md). After a restart it must have all that it has acknowledged, or know
// that something may be missing.

package import EmberCluster
package import Keyspace

/// The disk that keeps a store. The owner of the store implements it.
package protocol StoreDisk {
    /// How many bytes of the journal are as safe as the node's persistence setting promises:
    /// written to the kernel, or flushed.
    var kept: UInt64 { get }
    /// The writes that the disk has room for.
    var admission: DiskAdmission { get }
    /// Whether the append-only log should be rewritten. A stalled disk waits for that rewrite.
    var mayRewrite: Bool { get }
    /// Temporary disk storage for writes that queue up while a large slot is copied; nil to keep
    /// them in memory.
    var spillDisk: (any SpillDisk)? { get }
    /// Whether a copy of so many bytes fits beside all files that are there.
    func hasRoom(for byteCount: Int) -> Bool
    /// Keeps writes that the shard's primary lacks in files of their own.
    ///
    /// - Parameters:
    ///   - writes: A description of the writes for operators.
    ///   - commands: Commands that create the written keys where they are absent. May be empty.
    /// - Returns: Whether the files are durable.
    func setAside(writes: [UInt8], commands: [UInt8], as number: UInt64) -> Bool
    /// Removes an unfinished copy from the files, and reads them into the store again. That begins
    /// with ``ReplicatedStore/beginRecovery()``.
    func reload()
    /// Ends the process with this message for its operator.
    func fail(_ message: String)
}

/// What a recovered journal lacks.
package enum JournalLoss: Hashable, Sendable {
    case nothing
    /// Its end is torn, behind the last flush.
    case unflushed
    /// The journal seems complete, but its checkpoint is lost. So it may have been truncated
    /// between two records.
    case unknown
    /// Damage has cut it before the last flush.
    case flushed
    /// Damage has truncated the snapshot at its start, so it has the keys of the first slots only.
    case slots
}

/// The process that writes a journal. The next one learns from it whether records may be missing.
package struct JournalWriter: Hashable, Sendable {
    /// The last process of this node whose acknowledged writes are all in the store. It is
    /// ``Boot/none`` if writes of every process may be missing.
    package var boot = Boot.none
    /// Identifies the running kernel and the data directory, to detect a reboot or a copied
    /// directory.
    package var place: BootPlace
    /// Whether effects are flushed before they are acknowledged.
    package var flushesFirst: Bool

    package init(boot: Boot = .none, place: BootPlace, flushesFirst: Bool) {
        self.boot = boot
        self.place = place
        self.flushesFirst = flushesFirst
    }

    /// Says whether a later process can trust these files to have every acknowledged write. It can
    /// if writes were flushed before they were acknowledged, or if it runs in the same directory
    /// and the machine has not rebooted, so that the page cache has survived.
    ///
    /// - Returns: The ID of the process that wrote the files, or ``Boot/none`` if writes may be
    ///   missing.
    package func boot(keptAt place: BootPlace) -> Boot {
        flushesFirst || place == self.place && place != .unknown ? boot : .none
    }
}
