package import EmberCluster
import KeyBackup
package import Keyspace
import Synchronization

/// A place in the replication stream of a shard.
package struct ReplicationPlace: Hashable, Sendable {
    /// ``ReplicationStatus/historyID``.
    package let historyID: String
    package let offset: UInt64

    package init(historyID: String, offset: UInt64) {
        self.historyID = historyID
        self.offset = offset
    }
}

/// The store of a node, and the number of streams that read it for backups.
package final class KeyExports: Sendable {
    /// Each stream takes up to 8 MiB of memory, and a part of a core.
    package static let streamLimit = 4

    let source: any RDBSource & Sendable
    private let streamCount = Mutex(0)

    package init(_ source: any RDBSource & Sendable) { self.source = source }

    /// - Returns: Nil if there are as many streams as there may be.
    func open(_ export: RDBExport) -> KeyExport? {
        let isAdmitted = streamCount.withLock { count in
            guard count < Self.streamLimit else { return false }
            count += 1
            return true
        }
        return isAdmitted ? KeyExport(export, in: self) : nil
    }

    fileprivate func release() { streamCount.withLock { $0 -= 1 } }
}

/// One stream of keys. It counts against the limit until it has ended, or is dropped.
package final class KeyExport: Sendable {
    private let exports: KeyExports
    /// Nil when the stream has been started.
    private let unstarted: Mutex<RDBExport?>

    fileprivate init(_ export: RDBExport, in exports: KeyExports) {
        self.exports = exports
        unstarted = Mutex(export)
    }

    deinit { if unstarted.withLock({ $0 != nil }) { exports.release() } }

    /// Sends the stream, once.
    ///
    /// - Parameters:
    ///   - readState: Makes a linearizable read; nil if that fails.
    ///   - send: Waits while the client is behind. Returns false when nobody reads any more.
    /// - Returns: Whether the stream is whole.
    package func run(
        readState: () async -> ClusterState?, send: ([UInt8]) async -> Bool
    ) async -> Bool {
        guard var export = unstarted.withLock({ $0.take() }) else { return false }
        defer {
            export.close(exports.source)
            exports.release()
        }
        while true {
            switch export.next(from: exports.source) {
            case .send(let bytes): guard await send(bytes) else { return false }
            case .confirm: export.confirm(with: await readState())
            case .end(let isWhole): return isWhole
            }
        }
    }
}
