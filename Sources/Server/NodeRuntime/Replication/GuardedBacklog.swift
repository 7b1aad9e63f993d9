package import DataPath
package import HostSystem
package import Keyspace
package import ShardReplication
import Synchronization

/// The backlog of a node. I/O threads write to it while they hold the lock of a partition, so
/// nothing is done here that takes long.
package final class GuardedBacklog: BacklogAccess {
    /// A `Mutex` of a closure itself would wrap it anew at each access, and calls would take longer
    /// and longer.
    private struct Waker {
        var wake: @Sendable () -> Void = {}
    }

    private let backlog: Mutex<Backlog>
    private let feeds = Mutex(ReplicaFeeds())
    private let waker = Mutex(Waker())
    private let effects: EffectProgress
    private let witnessed: Witness.Offset?
    private let journalByteCount = Atomic<UInt64>(0)

    /// `effects` and `witness` always know the end of the stream.
    package init(byteLimit: Int, effects: EffectProgress, witness: Witness? = nil) {
        witnessed = witness?.offset
        backlog = Mutex(Backlog(byteLimit: byteLimit))
        self.effects = effects
    }

    /// Calls `wake` when there are bytes that a link waits for.
    func onBytes(_ wake: @escaping @Sendable () -> Void) { waker.withLock { $0.wake = wake } }

    /// The end of the replication stream, in bytes.
    package var offset: UInt64 { backlog.withLock { $0.end } }

    package func append(_ unit: EffectUnit) -> UInt64 {
        let (isAwaited, end) = backlog.withLock { backlog in
            let isAwaited = backlog.append(unit)
            publish(&backlog)
            return (isAwaited, backlog.end)
        }
        if isAwaited { wakeReader() }
        return end
    }

    package func enter(_ cluster: EnteredCluster) { withBacklog { $0.enter(cluster) } }

    package func withBacklog<Result>(_ body: (inout Backlog) -> sending Result) -> sending Result {
        backlog.withLock { backlog in
            defer { publish(&backlog) }
            return body(&backlog)
        }
    }

    package func withFeeds<Result>(
        _ body: (inout ReplicaFeeds) -> sending Result
    ) -> sending Result {
        feeds.withLock { body(&$0) }
    }

    package func wakeReader() { waker.withLock { $0.wake }() }

    /// It changes nothing. Without `inout` each call would copy the whole backlog's fields.
    @inline(__always)
    private func publish(_ backlog: inout Backlog) {
        witnessed?.set(backlog.end)
        // No reply waits for a mark.
        effects.write(through: backlog.effectsEnd)
        guard let count = backlog.journal?.byteCount else { return }
        journalByteCount.store(count, ordering: .releasing)
    }

    // MARK: The disk

    /// Bytes that the journal has had so far. Whoever has executed a write sees its effects here.
    var journaled: UInt64 { journalByteCount.load(ordering: .acquiring) }
}
