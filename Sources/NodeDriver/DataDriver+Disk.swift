// What the data thread asks of the key files: flushes for slots that arrive, and the copy of all
// keys that replaces older files.

import EmberCluster
import Keyspace
import ShardReplication
import SlotMigration

/// How far the device has the stream of the present primary.
struct FlushProgress {
    private(set) var offset: UInt64 = 0
    private(set) var isUnderWay = false
    /// Whether the flush that is under way was asked for in an earlier stream.
    private var isStale = false

    mutating func begin() { (isUnderWay, isStale) = (true, false) }

    mutating func end(at end: UInt64?) {
        isUnderWay = false
        if let end, !isStale { offset = max(offset, end) }
    }

    mutating func restart() { (offset, isStale) = (0, true) }
}

extension DataDriver {
    /// One step of a rewrite ends at either limit, after about a millisecond.
    private static var rewriteStepLimit: (parts: Int, bytes: UInt64) { (2_048, 512 << 10) }
    /// Clients of a partition wait while so much is copied.
    private static var rewritePartByteCount: Int { 64 << 10 }

    /// - Returns: Whether the event may have consequences for the links.
    func handle(_ event: KeyDiskEvent) -> Bool {
        switch event {
        case .keptMore: return replicator.primary != nil
        case .flushed(let offset):
            flush.end(at: offset)
            // A full disk is tried again with the next tick.
            return offset != nil
        case .rewriteDue:
            let isAdmitted = ports.disk?.admitsRewrite(of: store.keyspace.bytesUsed()) == true
            if isAdmitted, store.beginBase() { continueRewrite() }
        case .rewriteMayContinue: continueRewrite()
        }
        return false
    }

    /// Copies the next keys to the disk, between the effects of clients.
    private func continueRewrite() {
        let limit = Self.rewriteStepLimit
        let end = store.journaled + limit.bytes
        var goesOn = true
        for _ in 0..<limit.parts {
            goesOn = store.copyNext(byteLimit: min(chunkByteCount, Self.rewritePartByteCount))
            guard goesOn, store.journaled < end else { break }
        }
        ports.disk?.commit()
        if goesOn { ports.disk?.requestRewriteStep() }
    }

    /// The log gives slots to this shard when others could take over with their keys, and the disk
    /// has them.
    func secureArrivals(at now: Instant) {
        guard let offset = mover.awaitedOffset else { return }
        let disk = ports.disk
        if let disk, flush.offset < offset, !flush.isUnderWay {
            flush.begin()
            disk.requestFlush()
        }
        mover.secured(
            replicated: member.securedOffset, flushed: disk == nil ? .max : flush.offset, at: now)
    }
}
