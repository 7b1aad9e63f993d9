import EmberCluster
import RaftConsensus

/// Follows the writes of the log and of the keys, and decides when the disk hangs.
struct DiskWatch: Sendable {
    private var underWay: [(token: WriteToken, since: Instant)] = []
    /// Start time of the write of keys that is under way. Clients wait for it.
    private(set) var keysSince: Instant?
    private(set) var activity = KeyDiskActivity()
    /// Start time of the write that made the disk hang; nil while the disk does not hang.
    private var hangsSince: Instant?
    private var checkedAt = Instant.zero
    /// When this process last resumed from a pause. Writes may have ended during the pause without
    /// being reported yet, so the age of a write counts from this instant at the earliest.
    private var ranSince = Instant.zero
    /// Whether the disk has no room for the log.
    private(set) var isFull = false
    /// Whether the disk has no room for keys, so that writes are refused.
    private(set) var isFullForKeys = false
    /// Whether clients get no answers because a write of keys hangs.
    private(set) var holdsClients = false

    /// Start time of the oldest write that is under way.
    var writingSince: Instant? { [underWay.first?.since, keysSince].compactMap(\.self).min() }

    /// Like ``writingSince``, but it also counts an fsync that no client waits for.
    var pendingSince: Instant? {
        let never = Instant.distantFuture
        let oldest = min(
            underWay.first?.since ?? never, keysSince ?? never, activity.flushingSince ?? never)
        return oldest == never ? nil : oldest
    }
    /// Whether an fsync of the keys had been running for a second or more at the last check. By
    /// then, the next fsync is already due.
    var isFlushLate: Bool {
        activity.flushingSince.map { $0.duration(to: checkedAt) >= .seconds(1) } ?? false
    }
    /// Whether the disk was hanging at the last check.
    var isHanging: Bool { hangsSince != nil }

    mutating func began(_ token: WriteToken, at now: Instant) { underWay.append((token, now)) }

    mutating func finished(through token: WriteToken) {
        underWay.removeAll { $0.token <= token }
    }

    mutating func log(isFull: Bool) { self.isFull = isFull }

    mutating func keys(writingSince start: Instant?, isFull: Bool) {
        keysSince = start
        isFullForKeys = isFull
    }

    mutating func keys(_ activity: KeyDiskActivity) { self.activity = activity }

    /// The node begins a new log. Writes to the old log do not count any more.
    mutating func restart() { underWay = [] }

    /// - Returns: The event for the log, if the disk has begun or ceased to hang. A full disk has
    ///   an event of its own.
    mutating func check(timeout: Duration, at now: Instant) -> EngineEvent? {
        if checkedAt.duration(to: now) > DataPathMonitor.pauseMin { ranSince = now }
        checkedAt = now
        let isLate = { [ranSince] (start: Instant) in
            max(start, ranSince).duration(to: now) >= timeout
        }
        holdsClients = keysSince.map(isLate) ?? false
        if let since = writingSince, isLate(since) {
            if isHanging { return nil }
            hangsSince = since
            return isFull ? nil : .diskHangs(for: since.duration(to: now))
        }
        guard let since = hangsSince.take(), !isFull else { return nil }
        return .diskWritesAgain(after: since.duration(to: now))
    }
}
