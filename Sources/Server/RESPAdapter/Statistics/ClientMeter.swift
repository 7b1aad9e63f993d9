// The load of one connection, since it was opened and in the last seconds.
//
// No timer samples the connections: there may be 10,000, and most are idle. Time is cut into
// periods of 2^32 ns, or 4.3 s. A connection adds to its totals, and at its first work in a new
// period it notes what the last period has added. A reader adds up the present period and the two
// before it, which span 8.6 to 12.9 s.

import EmberCluster
import Synchronization

/// An amount of work for clients.
struct ClientLoad: Equatable {
    var commands = 0
    var inputBytes = 0
    var outputBytes = 0
    /// Execution time.
    var nanoseconds = 0
    var disconnects = 0

    mutating func add(_ other: ClientLoad, times factor: Int = 1) {
        commands &+= other.commands &* factor
        inputBytes &+= other.inputBytes &* factor
        outputBytes &+= other.outputBytes &* factor
        nanoseconds &+= other.nanoseconds &* factor
        disconnects &+= other.disconnects &* factor
    }
}

/// The load of three periods in a row.
struct RecentLoad {
    /// The number of the latest one.
    private(set) var period: Int64 = 0
    private var latest = ClientLoad()
    private var previous = ClientLoad()
    private var oldest = ClientLoad()

    static func period(of time: Instant) -> Int64 { time.nanoseconds >> 32 }

    /// The time that ``sum(at:)`` covers.
    static func seconds(at now: Instant) -> Double {
        Double(now.nanoseconds - (period(of: now) - 2) << 32) / 1e9
    }

    /// The start of the period after the latest one.
    var end: Instant { Instant(nanoseconds: (period + 1) << 32) }

    /// Does nothing for an earlier time: the clocks of two threads are not read together.
    mutating func advance(to now: Instant) { advance(to: Self.period(of: now)) }

    /// Adds to the latest period.
    mutating func add(_ load: ClientLoad) { latest.add(load) }

    mutating func add(_ other: RecentLoad) {
        var other = other
        other.advance(to: period)
        advance(to: other.period)
        latest.add(other.latest)
        previous.add(other.previous)
        oldest.add(other.oldest)
    }

    func sum(at now: Instant) -> ClientLoad {
        var recent = self
        recent.advance(to: now)
        var sum = recent.latest
        sum.add(recent.previous)
        sum.add(recent.oldest)
        return sum
    }

    private mutating func advance(to next: Int64) {
        guard next > period else { return }
        for _ in 0..<min(next - period, 3) {
            oldest = previous
            previous = latest
            latest = ClientLoad()
        }
        period = next
    }
}

/// Only the connection's I/O thread writes, so a plain load and store add to a counter. Any thread
/// reads.
struct ClientMeter: ~Copyable {
    /// Not private: Swift 6.3 then crashes in a debug build of the file that stores a meter.
    struct History {
        var recent = RecentLoad()
        /// The part of the totals that `recent` has got. The rest belongs to its latest period.
        var included = ClientLoad()

        mutating func include(_ totals: ClientLoad) {
            var added = totals
            added.add(included, times: -1)
            recent.add(added)
            included = totals
        }
    }

    private let commands = Atomic<Int>(0)
    private let inputBytes = Atomic<Int>(0)
    private let outputBytes = Atomic<Int>(0)
    private let nanoseconds = Atomic<Int>(0)
    /// In nanoseconds on the node's clock.
    private let periodEnd = Atomic<Int64>(0)
    private let history = Mutex(History())

    // MARK: The I/O thread

    /// What is added from now on counts for this time.
    @inline(__always)
    func advance(to now: Instant) {
        if now.nanoseconds >= periodEnd.load(ordering: .relaxed) { beginPeriod(at: now) }
    }

    @inline(__always)
    func addInput(_ byteCount: Int) { Self.add(byteCount, to: inputBytes) }

    @inline(__always)
    func addOutput(_ byteCount: Int) { Self.add(byteCount, to: outputBytes) }

    @inline(__always)
    func addCommands(_ count: Int, nanoseconds time: Int64) {
        Self.add(count, to: commands)
        Self.add(Int(truncatingIfNeeded: time), to: nanoseconds)
    }

    // MARK: Any thread

    var totals: ClientLoad {
        ClientLoad(
            commands: commands.load(ordering: .relaxed),
            inputBytes: inputBytes.load(ordering: .relaxed),
            outputBytes: outputBytes.load(ordering: .relaxed),
            nanoseconds: nanoseconds.load(ordering: .relaxed))
    }

    var recent: RecentLoad {
        history.withLock { history in
            history.include(totals)
            return history.recent
        }
    }

    // MARK: Steps

    @inline(never)
    private func beginPeriod(at now: Instant) {
        let end = history.withLock { history in
            history.include(totals)
            history.recent.advance(to: now)
            return history.recent.end
        }
        periodEnd.store(end.nanoseconds, ordering: .relaxed)
    }

    @inline(__always)
    private static func add(_ amount: Int, to counter: borrowing Atomic<Int>) {
        counter.store(counter.load(ordering: .relaxed) &+ amount, ordering: .relaxed)
    }
}
