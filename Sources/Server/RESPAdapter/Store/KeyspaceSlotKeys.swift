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
    private let timers = DispatchQueue(label: "keys.timers")
    private let stall = Stall()

    /// Whether a read has waited too long and is still waiting.
    private final class Stall: Sendable {
        let isOngoing = Atomic(false)
    }

    /// A caller waits this often for 100 ms. It counts its waits and not the time, so that a
    /// stall of the whole machine does not look like a long command.
    private static let waitLimit = 10

    /// - Parameter published: Defines which keys are served.
    package init(_ keyspace: NodeKeyspace, following published: PublishedState) {
        self.keyspace = keyspace
        self.published = published
    }

    package func load(of slot: HashSlot) -> SlotLoad { keyspace.load(of: slot) }

    package func statistics(of slots: SlotSet) -> [SlotStatistics] {
        keyspace.statistics(of: slots)
    }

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

    package func perform<Value: Sendable>(
        within timeout: Duration, isShort: Bool, _ body: @escaping @Sendable () -> Value
    ) async -> Value? {
        await withCheckedContinuation { continuation in
            let waiting = Mutex<CheckedContinuation<Value?, Never>?>(continuation)
            let resume: @Sendable (Value?) -> Void = { value in
                waiting.withLock { $0.take() }?.resume(returning: value)
            }
            (isShort ? reads : work).async { resume(body()) }
            timers.asyncAfter(deadline: .now() + timeout / .seconds(1)) { resume(nil) }
        }
    }

    /// A script or a long command can begin at any moment, so the caller never locks a partition
    /// by itself. Only the first caller waits for a long command, because callers share a thread.
    package func unlessStalled<Value: Sendable>(_ read: @escaping @Sendable () -> Value) -> Value? {
        let scripts = published.serving.scripts.slow
        guard !scripts.isStalling(at: NodeClock.now()), !stall.isOngoing.load(ordering: .relaxed)
        else { return nil }
        let result = Mutex<Value?>(nil)
        let item = DispatchWorkItem {
            let value = read()
            result.withLock { $0 = value }
        }
        reads.async(execute: item)
        defer { item.cancel() }
        for _ in 0..<Self.waitLimit {
            if item.wait(timeout: .now() + .milliseconds(100)) == .success {
                return result.withLock { $0 }
            }
            if scripts.oldest != nil { return nil }
        }
        stall.isOngoing.store(true, ordering: .relaxed)
        reads.async { [stall] in stall.isOngoing.store(false, ordering: .relaxed) }
        return nil
    }
}
