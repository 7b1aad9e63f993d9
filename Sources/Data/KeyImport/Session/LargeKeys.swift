import EmberCluster
import RDBFormat

/// The keys that are too large to be read again for each change, and what this cluster has of them.
///
///     unknown ──read at a known offset──▶ copied ──▶ copied      a command is forwarded
///        ▲                                  │
///        └──────────────────────────────────┘                    anything else happens to the key
///
/// A source answers nobody while it dumps a value, so repeated reads are paced. Each key has a
/// pause between its reads. In an import, all keys of a source also share a budget of its time.
struct LargeKeys {
    /// The cluster has the value of one source, with the commands that were forwarded since.
    struct Copy: Hashable, Sendable {
        let source: Int
        /// The value was read somewhere between these offsets of the source's stream.
        let offsets: ClosedRange<Int64>
        /// Unix milliseconds; 0 for a key that does not expire.
        var expiry: Int64
        var hasExpiringFields: Bool
    }

    private struct Entry {
        /// Nil while the key must be read to know it.
        var copy: Copy?
        let byteCount: Int
        /// The key is not read before.
        let readableAt: Instant
        /// Nil if the next read needs no share of a budget, or has got it.
        var cost: Cost?
    }

    /// The time that a read has taken from a source, at most.
    private struct Cost {
        let source: Int
        let time: Duration
    }

    private struct Budget {
        /// When the reads so far are paid for.
        var paidAt = Instant.zero
        /// When the last large value arrived.
        var answeredAt = Instant.zero
    }

    /// A smaller value costs the source little more than the command that has changed it.
    private static let byteCountMin = 16 << 10
    /// One key is read at most at this rate.
    private static let bytesPerMillisecond = 8 << 10
    /// Repeated reads get one part in so many of a source's time.
    private static let timeShareDivisor = 15
    /// A source dumps no value more slowly. The rest of a longer wait was due to the network, or to
    /// other requests.
    private static let dumpedBytesPerMicrosecondMin = 16
    /// Reads may be so far ahead of the budget, because they are released only at each tick.
    private static let budgetLead = Duration.milliseconds(500)
    /// No more keys wait for the budget. Otherwise a copy would fall behind without end if clients
    /// rewrite many large values, and could never cut over.
    private static let waitingKeyLimit = 1_000

    private var entries: [KeyName: Entry] = [:]
    /// By source.
    private var budgets: [Int: Budget] = [:]
    /// Keys that wait for their next read.
    private var deferred: Set<KeyName> = []

    var isEmpty: Bool { entries.isEmpty }
    var backlog: Int { deferred.count }

    func contains(_ name: KeyName) -> Bool { !entries.isEmpty && entries[name] != nil }

    func copy(of name: KeyName) -> Copy? { entries[name]?.copy }

    /// The size of the value at its last read; nil for a key that is not large.
    func byteCount(of name: KeyName) -> Int? { entries.isEmpty ? nil : entries[name]?.byteCount }

    /// A value of a source is written to the cluster.
    ///
    /// - Parameters:
    ///   - offsets: Nil if they are not known.
    ///   - readAt: Nil for a key of a snapshot.
    ///   - askedAt: When the value was requested; nil if the source has no budget.
    mutating func note(
        _ key: ImportedKey, of source: Int, within offsets: ClosedRange<Int64>?, readAt: Instant?,
        askedAt: Instant? = nil
    ) {
        guard let byteCount = key.valueByteCount(ifAbove: Self.byteCountMin) else {
            if !entries.isEmpty { entries[key.fullName] = nil }
            return
        }
        let copy = offsets.map {
            Copy(
                source: source, offsets: $0, expiry: key.expiry,
                hasExpiringFields: key.hasExpiringFields)
        }
        var pause = Duration.milliseconds(byteCount / Self.bytesPerMillisecond)
        var cost: Cost?
        if let askedAt, let readAt {
            let time = measure(byteCount, of: source, askedAt: askedAt, readAt: readAt)
            pause = max(pause, time * Self.timeShareDivisor)
            cost = Cost(source: source, time: time)
        }
        entries[key.fullName] = Entry(
            copy: copy, byteCount: byteCount, readableAt: readAt?.advanced(by: pause) ?? .zero,
            cost: cost)
    }

    /// Requests are pipelined, so the wait for the previous large value does not count again.
    private mutating func measure(
        _ byteCount: Int, of source: Int, askedAt: Instant, readAt: Instant
    ) -> Duration {
        let start = max(askedAt, budgets[source]?.answeredAt ?? .zero)
        budgets[source, default: Budget()].answeredAt = readAt
        let limit = Duration.microseconds(byteCount / Self.dumpedBytesPerMicrosecondMin)
        return min(start.duration(to: readAt), limit)
    }

    /// The command is on its way to the cluster.
    mutating func note(_ command: ForwardedCommand) {
        for (name, copy) in command.keys { entries[name]?.copy = copy }
    }

    /// Whether none of the command's keys was given up or read anew since it was forwarded.
    func hasCopies(of command: ForwardedCommand) -> Bool {
        command.keys.allSatisfy { name, former in
            copy(of: name).map { $0.source == former.source && $0.offsets == former.offsets }
                == true
        }
    }

    /// The cluster may not have what the source has.
    mutating func forgetCopy(of name: KeyName) {
        if !entries.isEmpty { entries[name]?.copy = nil }
    }

    mutating func forgetCopies(in databases: [Database]) {
        let databases = Set<Database?>(databases)
        for name in entries.keys.filter({ databases.contains($0.database) }) {
            forgetCopy(of: name)
        }
    }

    /// The key's next read waits only for its own pause, and not for the reads of other keys.
    mutating func exemptFromBudget(_ name: KeyName) { entries[name]?.cost = nil }

    /// - Parameter now: The distant future turns the pacing off.
    /// - Returns: Whether the key must wait for its read. ``takeDue(at:)`` returns it later.
    mutating func defers(_ name: KeyName, at now: Instant) -> Bool {
        guard !entries.isEmpty, now < .distantFuture, let entry = entries[name],
            now < entry.readableAt || entry.cost != nil
        else { return false }
        deferred.insert(name)
        return true
    }

    /// The key whose pause has ended first gets the budget first, so that none starves.
    mutating func takeDue(at now: Instant) -> [KeyName] {
        let ready = deferred.map { (time: entries[$0]?.readableAt ?? .zero, name: $0) }
            .filter { $0.time <= now }.sorted { $0 < $1 }
        let excess = now < .distantFuture ? ready.count - Self.waitingKeyLimit : ready.count
        var due: [KeyName] = []
        for (position, key) in ready.enumerated() {
            guard position < excess || pay(for: key.name, at: now) else { continue }
            entries[key.name]?.cost = nil
            due.append(key.name)
        }
        deferred.subtract(due)
        return due
    }

    /// - Returns: False if the budget of the key's source is used up.
    private mutating func pay(for name: KeyName, at now: Instant) -> Bool {
        guard let cost = entries[name]?.cost else { return true }
        let start = max(now, budgets[cost.source]?.paidAt ?? .zero)
        guard now.duration(to: start) <= Self.budgetLead else { return false }
        let end = start.advanced(by: cost.time * Self.timeShareDivisor)
        budgets[cost.source, default: Budget()].paidAt = end
        return true
    }
}
