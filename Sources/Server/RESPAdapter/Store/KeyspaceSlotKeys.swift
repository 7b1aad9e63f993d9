import ClusterEngine
package import ClusterService
import DataPath
import Dispatch
package import EmberCluster
import HostSystem
import Keyspace
import Synchronization

/// The control plane's view of the embedded store.
package struct KeyspaceSlotKeys: SlotKeys {
    private let keyspace: NodeKeyspace
    private let published: PublishedState
    /// Each queue has a thread of its own while it has work. Short reads do not wait behind scans.
    private let work = DispatchQueue(label: "keys.work")
    private let reads = DispatchQueue(label: "keys.reads")

    /// - Parameter published: Defines which keys are served.
    package init(_ keyspace: NodeKeyspace, following published: PublishedState) {
        self.keyspace = keyspace
        self.published = published
    }

    package func load(of slot: HashSlot) -> SlotLoad { keyspace.load(of: slot) }

    package func keys(in slot: HashSlot, from cursor: UInt64, limit: Int) -> (
        keys: [[UInt8]], next: UInt64
    ) {
        keyspace.keys(in: slot, from: cursor, limit: limit, byteLimit: 1 << 20)
    }

    package func describe(_ key: [UInt8], in database: Database?) -> ValueDescription? {
        keyspace.describe(key, in: database, now: NodeClock.wallMilliseconds()).map {
            ValueDescription(type: "\($0.type.name)", length: $0.length, memoryBytes: $0.byteCount)
        }
    }

    package var totalKeyCount: Int {
        keyspace.follow(published.routing.owned, at: NodeClock.now())
        return keyspace.totalKeyCount()
    }

    package func perform<Value: Sendable>(_ body: @escaping @Sendable () -> Value) async -> Value {
        await withCheckedContinuation { continuation in
            work.async { continuation.resume(returning: body()) }
        }
    }

    package func read<Value: Sendable>(_ body: @escaping @Sendable () -> Value) async -> Value {
        await withCheckedContinuation { continuation in
            reads.async { continuation.resume(returning: body()) }
        }
    }

    /// A script can begin at any moment, so the caller never locks a partition by itself.
    package func unlessStalled<Value: Sendable>(_ read: @escaping @Sendable () -> Value) -> Value? {
        let scripts = published.serving.scripts.slow
        guard !scripts.isStalling(at: NodeClock.now()) else { return nil }
        let result = Mutex<Value?>(nil)
        let item = DispatchWorkItem {
            let value = read()
            result.withLock { $0 = value }
        }
        reads.async(execute: item)
        while item.wait(timeout: .now() + .milliseconds(100)) == .timedOut {
            guard scripts.oldest != nil else { continue }
            item.cancel()
            return nil
        }
        return result.withLock { $0 }
    }
}
