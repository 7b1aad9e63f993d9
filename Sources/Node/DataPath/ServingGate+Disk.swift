// Which writes the key disk has room for (see "What is on disk" in KeyStorage/DESIGN.md).

import EmberCluster
package import Keyspace
import RESPCodec

/// What a write asks of the disk.
package struct WriteSize {
    var byteCount: Int
    var use: DiskUse

    package init(byteCount: Int, _ use: DiskUse) {
        self.byteCount = byteCount
        self.use = use
    }

    /// A compressed value counts with its full size, which it has in the next base.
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
    /// The bytes of effects that one unit of deletions may have on a full disk: some thousand keys.
    private static let deletionByteLimit = 256 << 10

    func room(for write: WriteSize) -> WriteRoom {
        if write.use == .deletes, disk.admitsDeletions { return .enough }
        if write.byteCount < byteLimit(for: write.use) { return .enough }
        return disk.isRewriting ? .afterRewrite : .exhausted
    }

    /// The ``KeyspaceCall/diskByteLimit`` for an admitted command. It is 0 without a lease, because
    /// some reads, such as `PFCOUNT`, would otherwise store something.
    package func diskByteLimit(for id: CommandID) -> Int {
        mayServe ? byteLimit(for: id.diskUse) : 0
    }

    private func byteLimit(for use: DiskUse) -> Int {
        guard use != .grows else { return writeByteLimit }
        let least = use == .deletes && disk.admitsDeletions ? Self.deletionByteLimit : 0
        return max(writeByteLimit, disk.consumerByteLimit, least)
    }
}
