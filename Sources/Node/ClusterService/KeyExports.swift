import BackupExport
package import EmberCluster
package import Keyspace
import Synchronization

/// A position in the replication stream of a shard.
package struct ReplicationPosition: Hashable, Sendable {
    /// The id of the part of the stream that one primary wrote, like a replication ID in Redis.
    /// Offsets are comparable only under the same id.
    package let historyID: String
    package let offset: UInt64

    package init(historyID: String, offset: UInt64) {
        self.historyID = historyID
        self.offset = offset
    }
}

/// The store of a node, and the number of streams that read it for backups.
package final class KeyExports: Sendable {
    /// The maximum number of concurrent streams. Each takes up to 8 MiB of memory, and a part of a
    /// core.
    package static let streamLimit = 4

    let source: any RDBSource & Sendable
    private let streamCount = Mutex(0)

    package init(_ source: any RDBSource & Sendable) { self.source = source }

    /// - Returns: Nil if ``streamLimit`` streams are already open.
    func open(_ export: RDBExport, on keys: any SlotKeys) -> KeyExport? {
        let isAdmitted = streamCount.withLock { count in
            guard count < Self.streamLimit else { return false }
            count += 1
            return true
        }
        return isAdmitted ? KeyExport(export, in: self, on: keys) : nil
    }

    fileprivate func release() { streamCount.withLock { $0 -= 1 } }
}

/// One stream of keys. It counts against the limit until it has ended, or is dropped.
package final class KeyExport: Sendable {
    private let exports: KeyExports
    private let keys: any SlotKeys
    /// The export that is still to be sent; nil once the stream has been started.
    private let unstarted: Mutex<RDBExport?>

    fileprivate init(_ export: RDBExport, in exports: KeyExports, on keys: any SlotKeys) {
        self.exports = exports
        self.keys = keys
        unstarted = Mutex(export)
    }

    deinit { if unstarted.withLock({ $0 != nil }) { exports.release() } }

    /// Sends the stream, once.
    ///
    /// - Parameters:
    ///   - readState: Makes a linearizable read; nil if that fails.
    ///   - send: Waits while the client is behind. Returns false when nobody reads any more.
    /// - Returns: Whether the stream was sent completely.
    package func run(
        readState: () async -> ClusterState?, send: ([UInt8]) async -> Bool
    ) async -> Bool {
        guard let start = unstarted.withLock({ $0.take() }) else { return false }
        let export = Mutex(start)
        let source = exports.source
        var isWhole: Bool?
        while isWhole == nil {
            switch await keys.perform({ export.withLock { $0.next(from: source) } }) {
            case .send(let bytes): if await !send(bytes) { isWhole = false }
            case .confirm:
                let state = await readState()
                export.withLock { $0.confirm(with: state) }
            case .end(let result): isWhole = result
            }
        }
        await keys.perform { export.withLock { $0.close(source) } }
        exports.release()
        return isWhole == true
    }
}
