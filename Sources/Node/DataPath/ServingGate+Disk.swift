// Which writes the key disk has room for (see "What is on disk" in KeyStorage/DESIGN.md).

import EmberCluster
package import Keyspace
import RESPCodec

/// How many bytes a write adds to the disk, and what kind of write it is.
package struct WriteSize {
    var byteCount: Int
    var use: DiskUse

    package init(byteCount: Int, _ use: DiskUse) {
        self.byteCount = byteCount
        self.use = use
    }

    /// Measures a command. A compressed value counts with its uncompressed size, because the next
    /// rewrite of the append-only log stores it that way.
    init(_ id: CommandID, _ frame: CommandFrame) {
        self.init(byteCount: frame.byteCount + frame.uncompressedByteCount, id.diskUse)
    }
}

/// Whether the disk has room for a write.
enum WriteRoom: Hashable, Sendable {
    case enough
    /// The write waits, because a rewrite of the log is about to free space.
    case afterRewrite
    /// The write is refused.
    case exhausted
}

extension ServingGate {
    /// On a full disk, how many bytes the deletions of one command or transaction may add to the
    /// append-only log. That is enough for some thousand keys.
    private static let deletionByteLimit = 256 << 10

    func room(for write: WriteSize) -> WriteRoom {
        if write.use == .deletes, disk.admitsDeletions { return .enough }
        if write.byteCount < byteLimit(for: write.use) { return .enough }
        return disk.isRewriting ? .afterRewrite : .exhausted
    }

    /// Returns how many bytes an admitted command may add to the disk. It is 0 without a lease,
    /// because some reads, such as `PFCOUNT`, would otherwise store something.
    package func diskByteLimit(for id: CommandID) -> Int {
        mayServe ? byteLimit(for: id.diskUse) : 0
    }

    private func byteLimit(for use: DiskUse) -> Int {
        guard use != .grows else { return writeByteLimit }
        let least = use == .deletes && disk.admitsDeletions ? Self.deletionByteLimit : 0
        return max(writeByteLimit, disk.consumerByteLimit, least)
    }
}
