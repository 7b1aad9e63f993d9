import Synchronization

/// A total that one thread raises and any thread reads.
package final class Counter: Sendable {
    private let total = Atomic<UInt64>(0)

    package init() {}

    package var value: UInt64 { total.load(ordering: .relaxed) }

    package func add(_ count: UInt64 = 1) {
        total.wrappingAdd(count, ordering: .relaxed)
    }
}

/// Totals per system error.
package final class ErrorCounter: Sendable {
    private let totals = Mutex<[Int32: UInt64]>([:])

    package init() {}

    package func add(_ code: Int32) {
        totals.withLock { $0[code, default: 0] += 1 }
    }

    /// The totals by error name, in alphabetical order.
    package var values: [(name: String, total: UInt64)] {
        totals.withLock { $0 }.map { (errorName($0), $1) }.sorted { $0.0 < $1.0 }
    }
}

/// Totals of the bus traffic since the start.
package struct BusCounters: Sendable {
    package let messagesSent = Counter()
    package let messagesReceived = Counter()
    /// Requests of this node that went through another member.
    package let requestsRelayed = Counter()
    package let datagramsSent = Counter()
    /// Datagrams that the kernel refused to send.
    package let datagramsFailed = ErrorCounter()
    package let datagramsReceived = Counter()
    /// Frames and datagrams that could not be decoded, and streams whose sender did not identify
    /// itself.
    package let refused = Counter()
    /// Messages of kinds that only a later version knows.
    package let skipped = Counter()
    /// Connections with a peer that has another secret, or none.
    package let disbelieved = Counter()

    package init() {}
}
