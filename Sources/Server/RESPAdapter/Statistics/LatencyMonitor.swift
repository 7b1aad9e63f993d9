import HostSystem
import Synchronization

/// Records what has kept an I/O thread from its other clients, for `LATENCY`. Owner of the samples:
/// the mutex.
final class LatencyMonitor: Sendable {
    /// The names are those of Redis.
    enum Event: String, CaseIterable {
        case command
        /// A command with the flag `fast`.
        case fastCommand = "fast-command"
        case expireCycle = "expire-cycle"
        case evictionCycle = "eviction-cycle"
        /// Handing the writes of a turn to the kernel.
        case appendOnlyLogWrite = "aof-write"
    }

    /// The longest event of one second.
    struct Sample: Hashable {
        let unixSeconds: Int64
        var milliseconds: Int64
    }

    struct History {
        /// The oldest first; never empty.
        var samples: [Sample] = []
        /// Also of samples that are gone.
        var maxMilliseconds: Int64 = 0
    }

    /// For each event, as in Redis.
    private static let sampleLimit = 160

    private let events = Mutex<[Event: History]>([:])
    private let setting: Atomic<Int>

    /// - Parameter threshold: See ``milliseconds``.
    init(threshold: Int) { setting = Atomic(threshold) }

    /// Events that take so long are recorded; 0: none is.
    var milliseconds: Int {
        get { setting.load(ordering: .relaxed) }
        set { setting.store(newValue, ordering: .relaxed) }
    }

    /// The same in nanoseconds; `Int64.max` if nothing is recorded.
    var threshold: Int64 {
        let milliseconds = Int64(milliseconds)
        return milliseconds > 0 && milliseconds < .max / 1_000_000
            ? milliseconds &* 1_000_000 : .max
    }

    /// The events that have samples.
    var histories: [(event: Event, history: History)] {
        let known = events.withLock { $0 }
        return Event.allCases.compactMap { event in known[event].map { (event, $0) } }
    }

    /// Records the event if it took long enough.
    @inline(__always)
    func add(_ event: Event, nanoseconds: Int64) {
        guard nanoseconds >= threshold else { return }
        let now = NodeClock.wallMilliseconds() / 1_000
        add(Sample(unixSeconds: now, milliseconds: nanoseconds / 1_000_000), to: event)
    }

    func add(_ sample: Sample, to event: Event) {
        events.withLock { events in
            var history = events.removeValue(forKey: event) ?? History()
            var longest = sample
            if let last = history.samples.last, last.unixSeconds == sample.unixSeconds {
                longest.milliseconds = max(last.milliseconds, sample.milliseconds)
                history.samples.removeLast()
            }
            history.samples.append(longest)
            if history.samples.count > Self.sampleLimit { history.samples.removeFirst() }
            history.maxMilliseconds = max(history.maxMilliseconds, sample.milliseconds)
            events[event] = history
        }
    }

    /// - Returns: Whether the event had samples.
    func remove(_ event: Event) -> Bool { events.withLock { $0.removeValue(forKey: event) != nil } }
}
