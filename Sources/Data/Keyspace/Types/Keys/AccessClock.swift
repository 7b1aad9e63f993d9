import RESPCodec

/// The time that entries keep of their last access: Unix seconds in 24 bits, as Redis' LRU clock.
/// It starts over every 194 days.
struct AccessClock {
    private static let mask: UInt32 = 0xFF_FFFF
    /// Longer idle times are accesses in the near future: the clocks of two threads differ a
    /// little, and the wall clock can step back.
    private static let idleLimit = mask - 3_600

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
}

extension EmbeddedKeyspace {
    /// To be called about once a second, so that keys from a primary get the time of their arrival.
    ///
    /// - Parameter now: In Unix milliseconds.
    package func tickAccessClock(at now: Int64) {
        forEachPartition { $0.clock.tick(at: now) }
    }
}

extension StorePartition {
    /// A subcommand of `OBJECT`. It answers null for a missing key, and is no access.
    mutating func inspect(
        _ call: KeyspaceCall, into reply: inout ReplyWriter,
        _ write: (Entry, AccessClock, inout ReplyWriter) -> Void
    ) {
        // As in Redis, a miss of this command is no event.
        let place = find(call.arguments[2], in: call.slot, now: call.time, isRead: true)
        countRead(at: place, of: nil)
        guard let entry = place.entry else { return reply.null() }
        write(entry, clock, &reply)
    }
}
