import EmberCluster

/// The deadlines of a ``DataDriver``. They share a single real timer, which is set to the earliest.
struct DataTimers {
    enum Name: Int, CaseIterable {
        /// The heartbeats of the replication links.
        case tick
        /// A lost link may be opened again.
        case retry
        /// A replica without a link may have to leave the in-sync set.
        case absence
        case migrationTick
        /// A key job, such as a delete by pattern, may process its next batch of keys.
        case keyJobs
        /// A timestamp for the archive may be due in the replication stream, or the write pause for
        /// a restore point is over.
        case mark
        /// A restore may write its next batch of keys, or has timed out waiting for the disk and
        /// the replicas.
        case restores
        /// A slow script may have released the keys.
        case keys
        /// The last bytes of a dead primary have had time to arrive.
        case drain
        /// The timeout of a client's `WAIT` or `WAITAOF` has passed.
        case wait
        /// The driver has unfinished work, and no other event would make it continue.
        case step
    }

    private var deadlines = Name.allCases.map { _ in Instant.distantFuture }
    /// The instant that the single real timer is set to.
    private var armed = Instant.distantFuture

    func isSet(_ name: Name) -> Bool { deadlines[name.rawValue] != .distantFuture }

    /// Sets a timer, unless it is already set to an earlier deadline.
    mutating func set(_ name: Name, to deadline: Instant) {
        deadlines[name.rawValue] = min(deadlines[name.rawValue], deadline)
    }

    mutating func cancel(_ name: Name) { deadlines[name.rawValue] = .distantFuture }

    /// Cancels a timer that will be set to a later deadline. Unlike after ``cancel(_:)``, the real
    /// timer is set anew, so that the driver takes no step at the old deadline.
    mutating func postpone(_ name: Name) {
        cancel(name)
        armed = .distantFuture
    }

    /// Removes and returns the timers that are due. Call it when the real timer has fired.
    mutating func takeDue(at now: Instant) -> [Name] {
        armed = .distantFuture
        let due = Name.allCases.filter { deadlines[$0.rawValue] <= now }
        for name in due { cancel(name) }
        return due
    }

    /// Returns the instant that the real timer must be set to; nil if it is already set early
    /// enough.
    mutating func arm() -> Instant? {
        guard let next = deadlines.min(), next < armed else { return nil }
        armed = next
        return next
    }
}
