package import EmberCluster
package import Keyspace
import Synchronization

/// The latest commands of this node that were slow or very large, as in Valkey's `COMMANDLOG`.
///
/// The I/O threads write the log, and a mutex protects its entries. No thread waits for anything
/// else while it holds that mutex, so the log can be read even while all I/O threads are stuck.
package final class CommandLog: Sendable {
    /// Each kind has its own threshold and its own list, so a flood of one does not hide another.
    package enum Kind: UInt8, CaseIterable, Sendable {
        case slow, largeRequest, largeReply
    }

    /// One logged command. It is a class, because one command can be in the lists of several kinds.
    package final class Entry: Sendable {
        package let command: LoggedCommand
        /// The thresholds that it has reached.
        package let kinds: [Kind]
        package let endedAt: Instant
        /// Whether the command was suspended and replied later. If so, its duration has not delayed
        /// other clients.
        package let hasWaited: Bool

        package init(
            _ command: LoggedCommand, kinds: [Kind], endedAt: Instant, hasWaited: Bool = false
        ) {
            self.command = command
            self.kinds = kinds
            self.endedAt = endedAt
            self.hasWaited = hasWaited
        }
    }

    private struct List {
        /// The oldest first.
        var entries: ArraySlice<Entry> = []
        var limit = 128
        var total = 0
    }

    private let lists = Mutex(Kind.allCases.map { _ in List() })
    // The defaults are those of Valkey.
    private let slowMicroseconds = Atomic(10_000)
    private let requestByteCount = Atomic(1 << 20)
    private let replyByteCount = Atomic(1 << 20)

    // MARK: Settings

    /// The duration in microseconds, or the size in bytes, from which a command is logged. A
    /// negative value turns logging off.
    package func threshold(of kind: Kind) -> Int {
        switch kind {
        case .slow: slowMicroseconds.load(ordering: .relaxed)
        case .largeRequest: requestByteCount.load(ordering: .relaxed)
        case .largeReply: replyByteCount.load(ordering: .relaxed)
        }
    }

    package func setThreshold(of kind: Kind, to value: Int) {
        switch kind {
        case .slow: slowMicroseconds.store(value, ordering: .relaxed)
        case .largeRequest: requestByteCount.store(value, ordering: .relaxed)
        case .largeReply: replyByteCount.store(value, ordering: .relaxed)
        }
    }

    /// The lowest thresholds, for a quick check: a command is not logged if its duration, request
    /// size and reply size are all below them.
    package var bounds: (nanoseconds: Int64, byteCount: UInt) {
        // A negative threshold becomes larger than every size and time.
        let microseconds = UInt(bitPattern: threshold(of: .slow))
        return (
            microseconds < Int64.max / 1_000 ? Int64(microseconds) &* 1_000 : .max,
            min(
                UInt(bitPattern: threshold(of: .largeRequest)),
                UInt(bitPattern: threshold(of: .largeReply)))
        )
    }

    /// The number of entries that are kept.
    package func limit(of kind: Kind) -> Int { withList(of: kind) { $0.limit } }

    package func setLimit(of kind: Kind, to limit: Int) {
        withList(of: kind) { list in
            list.limit = limit
            list.entries = Array(list.entries.suffix(limit))[...]
        }
    }

    // MARK: Writing

    /// The thresholds that such a command reaches.
    package func kinds(for duration: Duration, request: Int, reply: Int) -> [Kind] {
        Kind.allCases.filter { kind in
            let threshold = threshold(of: kind)
            return threshold >= 0
                && kind.measure(duration, request: request, reply: reply) >= threshold
        }
    }

    package func add(_ entry: Entry) {
        for kind in entry.kinds {
            withList(of: kind) { list in
                list.entries.append(entry)
                list.total += 1
                if list.entries.count > list.limit { list.entries.removeFirst() }
            }
        }
    }

    package func removeAll(of kind: Kind) { withList(of: kind) { $0.entries = [] } }

    // MARK: Reading

    package func count(of kind: Kind) -> Int { withList(of: kind) { $0.entries.count } }

    /// The number of entries ever added, including those that have been dropped.
    package func total(of kind: Kind) -> Int { withList(of: kind) { $0.total } }

    /// The latest `count` entries, newest first. Each kind numbers its entries from 0.
    package func latest(_ count: Int = .max, of kind: Kind) -> [(id: Int, entry: Entry)] {
        withList(of: kind) { list in
            zip((0..<list.total).reversed(), list.entries.suffix(count).reversed()).map { ($0, $1) }
        }
    }

    private func withList<Value: Sendable>(of kind: Kind, _ body: (inout List) -> Value) -> Value {
        lists.withLock { body(&$0[Int(kind.rawValue)]) }
    }
}

extension CommandLog.Kind {
    /// Returns the command's duration, request size or reply size, whichever this kind's threshold
    /// applies to.
    package func measure(of command: LoggedCommand) -> Int {
        measure(command.duration, request: command.requestByteCount, reply: command.replyByteCount)
    }

    fileprivate func measure(_ duration: Duration, request: Int, reply: Int) -> Int {
        switch self {
        case .slow: Int(duration.wholeNanoseconds / 1_000)
        case .largeRequest: request
        case .largeReply: reply
        }
    }
}
