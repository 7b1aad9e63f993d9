import EmberCluster

/// Writes and reads the 24 bits that an entry has for its accesses, as Redis does.
///
/// They hold the Unix seconds of the last access, which start over every 194 days. Under an LFU
/// policy they hold its minute in 16 bits, and a logarithmic counter of accesses in the low 8.
struct AccessClock {
    private static let mask: UInt32 = 0xFF_FFFF
    /// Longer idle times are accesses in the near future: the clocks of two threads differ a
    /// little, and the wall clock can step back.
    private static let idleLimit = mask - 3_600

    /// The same for minutes.
    private static let idleMinuteLimit = 0xFFFF - 60
    /// The counter of a new key, so that it is not evicted before it can be read.
    private static let initialFrequency = 5

    var eviction = EvictionSettings() { didSet { countsFrequency = eviction.policy.isLFU } }
    private(set) var countsFrequency = false
    /// Effects have no time, so they get that of the last command or tick. 0 before the first one.
    private(set) var seconds: UInt32 = 0
    /// The first tick. It stands for the access of keys that were loaded before it.
    private var start: UInt32?

    /// - Parameter time: In Unix milliseconds.
    @inline(__always)
    mutating func set(to time: Int64) {
        seconds = UInt32(truncatingIfNeeded: UInt64(bitPattern: time) / 1_000)
    }

    mutating func tick(at time: Int64) {
        set(to: time)
        start = start ?? seconds
    }

    func idleSeconds(of entry: Entry) -> Int {
        let idle = (seconds &- (entry.clock == 0 ? start ?? seconds : entry.clock)) & Self.mask
        return idle > Self.idleLimit ? 0 : Int(idle)
    }

    func setIdleSeconds(of entry: Entry, to idle: Int64) {
        entry.clock = seconds &- UInt32(min(idle, Int64(Self.idleLimit)))
    }

    /// Marks a new key.
    @inline(__always)
    func stamp(_ entry: Entry) {
        guard countsFrequency else {
            entry.clock = seconds
            return
        }
        setFrequency(of: entry, to: Self.initialFrequency)
    }

    // MARK: Frequency

    func idleMinutes(of entry: Entry) -> Int {
        let idle = Int((seconds / 60 &- entry.clock &>> 8) & 0xFFFF)
        return idle > Self.idleMinuteLimit ? 0 : idle
    }

    /// The counter after its decay, from 0 to 255.
    func frequency(of entry: Entry) -> Int {
        let period = eviction.decayMinutes
        return max(0, Int(entry.clock & 0xFF) - (period == 0 ? 0 : idleMinutes(of: entry) / period))
    }

    func setFrequency(of entry: Entry, to frequency: Int) {
        entry.clock = (seconds / 60) &<< 8 | UInt32(frequency)
    }

    /// The higher the counter is, the less likely it grows.
    @inline(never)
    func countAccess(to entry: Entry, using generator: inout SplitMix64) {
        let old = frequency(of: entry)
        let odds = UInt64(max(0, old - Self.initialFrequency) * eviction.logFactor + 1)
        let grows = old < 255 && generator.next(upperBound: odds) == 0
        setFrequency(of: entry, to: grows ? old + 1 : old)
    }
}

extension EmbeddedKeyspace {
    /// To be called about once a second, so that keys from a primary get the time of their arrival.
    ///
    /// - Parameter now: In Unix milliseconds.
    package func tickAccessClock(at now: Int64) {
        forEachPartition { $0.clock.tick(at: now) }
    }
}
