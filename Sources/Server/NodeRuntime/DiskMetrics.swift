import DurableLog
import EmberCluster
import KeyStorage
import ShardReplication
import Synchronization

/// The disk's values in `/metrics`: the durations of its writes, and its free space. Only the
/// disk's thread writes them.
package final class DiskMetrics: Sendable {
    package struct Metrics: Sendable {
        /// Bytes; nil when the file system does not report it.
        package fileprivate(set) var space: (available: Int, total: Int, reserve: Int)?
        /// One element more than `bounds`. The last one counts writes that took longer than all
        /// bounds.
        package fileprivate(set) var counts = [UInt64](repeating: 0, count: bounds.count + 1)
        /// The sum of all durations.
        package fileprivate(set) var seconds = 0.0
    }

    /// Upper bounds in seconds, from a fast device to one that hangs.
    package static let bounds = [0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.1, 0.5, 1, 5]

    private let state = Mutex(Metrics())

    package init() {}

    func add(_ duration: Duration) {
        let seconds = Double(duration.wholeNanoseconds) / 1e9
        let bucket = Self.bounds.firstIndex { seconds <= $0 } ?? Self.bounds.count
        state.withLock {
            $0.counts[bucket] += 1
            $0.seconds += seconds
        }
    }

    func set(_ space: DiskSpace?) {
        state.withLock { state in
            state.space = space.map { ($0.available, $0.total, $0.reserve) }
        }
    }

    /// The bytes of further keys that this node would accept as the target of a migration; nil if
    /// the free space is unknown.
    package func roomForKeys(beside keyByteCount: Int) -> Int? {
        guard let measured = metrics.space else { return nil }
        let space = DiskSpace(available: measured.available, total: measured.total)
        return ArrivalSpace(keyByteCount: keyByteCount).room(in: space.availableForKeys)
    }

    /// A consistent copy, for any thread.
    package var metrics: Metrics { state.withLock { $0 } }
}
