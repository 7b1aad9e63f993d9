import EmberCluster

/// The deadlines of a ``DataDriver``. They share the one timer of its ports.
struct DataTimers {
    enum Name: Int, CaseIterable {
        /// The heartbeats of the replication links.
        case tick
        /// A lost link may be opened again.
        case retry
        /// A replica without a link may have to leave the in-sync set.
        case absence
        case migrationTick
        /// A key job has its next turn.
        case keyJobs
        /// A time mark may be due, or the write pause for a restore point is over.
        case mark
        /// A restore has its next turn, or has waited long enough for the disk and the replicas.
        case restores
        /// A slow script may have released the keys.
        case keys
        /// The last bytes of a dead primary have had time to arrive.
        case drain
        /// A client has waited long enough for replicas.
        case wait
        /// Work is left that no event would trigger.
        case step
    }

    private var deadlines = Name.allCases.map { _ in Instant.distantFuture }
    /// The instant that the port's timer is set to.
    private var armed = Instant.distantFuture

    func isSet(_ name: Name) -> Bool { deadlines[name.rawValue] != .distantFuture }

    /// Sets a timer, unless it is already set to an earlier deadline.
    mutating func set(_ name: Name, to deadline: Instant) {
        deadlines[name.rawValue] = min(deadlines[name.rawValue], deadline)
    }

    mutating func cancel(_ name: Name) { deadlines[name.rawValue] = .distantFuture }

    /// The port's timer has fired. Returns the timers that are due, and cancels them.
    mutating func takeDue(at now: Instant) -> [Name] {
        armed = .distantFuture
        let due = Name.allCases.filter { deadlines[$0.rawValue] <= now }
        for name in due { cancel(name) }
        return due
    }

    /// The instant to set the port's timer to; nil if it fires early enough.
    mutating func arm() -> Instant? {
        guard let next = deadlines.min(), next < armed else { return nil }
        armed = next
        return next
    }
}
