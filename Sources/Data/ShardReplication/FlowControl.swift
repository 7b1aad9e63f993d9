// Back pressure on the writers of a primary. A burst that is faster than a link would push unsent
// effects out of the backlog, and the link's receiver would need a whole new copy. So writers wait
// while too much is unsent, for as long as the receiver keeps up.

@_spi(Mutants) package import EmberCluster

/// Computes when writers must wait for slow replicas or migration targets, so that unsent writes
/// are not pushed out of the backlog. Owner: the data thread.
package struct FlowControl: Sendable {
    /// A link that reads the stream: to a replica, or to the target of a migration.
    package struct Reader: Sendable {
        /// The link has sent the stream up to here.
        let sent: UInt64
        /// Whether the link carries a copy of the store, too.
        let isCopying: Bool
        /// Whether replies to clients wait for this replica's acknowledgements. If so, writers are
        /// throttled for it however far it lags.
        let isAwaited: Bool

        package init(sent: UInt64, isCopying: Bool = false, isAwaited: Bool = false) {
            self.sent = sent
            self.isCopying = isCopying
            self.isAwaited = isAwaited
        }
    }

    /// The limits for the backlog and for writers, as offsets of the stream; `max` means no limit.
    package struct Limits: Hashable, Sendable {
        /// The backlog keeps the stream from here on, however large its units are.
        package var retainedFrom = UInt64.max
        /// Writers wait while the stream has reached this offset.
        package var writeLimit = UInt64.max

        /// Nobody waits, and the backlog keeps only its usual size.
        package init() {}

        /// Returns the stricter value of each limit.
        package func combined(with other: Limits) -> Limits {
            var limits = self
            limits.retainedFrom = min(retainedFrom, other.retainedFrom)
            limits.writeLimit = min(writeLimit, other.writeLimit)
            return limits
        }
    }

    /// Writers stop waiting for a reader whose oldest unsent write is older than this. Lower: a
    /// short stall costs a replica a full copy. Higher: a stopped replica holds writers up for
    /// longer.
    package static let delayLimit = Duration.seconds(2)
    private static let sampleInterval = Duration.milliseconds(100)

    /// Writers wait while a reader has so many bytes unsent: half of the backlog.
    package let windowByteCount: UInt64
    private var clock = OffsetClock()
    private var nextSample = Instant.zero

    package init(backlogByteLimit: Int) { windowByteCount = UInt64(max(1, backlogByteLimit / 2)) }

    /// Notes that the stream has stood at this offset until now. Otherwise the first write after a
    /// rest of the links would seem as old as the rest.
    package mutating func noteRest(at offset: UInt64, until now: Instant) {
        clock.note(offset, at: now)
    }

    /// Returns the current limits. Call this whenever a reader has sent more, and ten times a
    /// second while there is a reader that does not rest.
    ///
    /// - Parameters:
    ///   - end: The end of the stream.
    ///   - delayLimit: The lag beyond which writers stop waiting for a reader that is not awaited.
    package mutating func limits(
        for readers: [Reader], end: UInt64, delayLimit: Duration = delayLimit, at now: Instant
    ) -> Limits {
        var limits = Limits()
        guard !readers.isEmpty else {
            clock = OffsetClock()
            nextSample = .zero
            return limits
        }
        if now >= nextSample {
            clock.note(end, at: now)
            nextSample = now.advanced(by: Self.sampleInterval)
        }
        for reader in readers {
            let lag = clock.lag(of: reader.sent, at: now)
            guard reader.isAwaited || lag <= delayLimit else { continue }
            // The next part of a full copy is sent only after all earlier writes. So allow fewer
            // unsent bytes during a copy, to keep writers from starving it. That would not help a
            // stalled copy, which keeps the normal limit.
            let isShort = reader.isCopying && lag <= Self.sampleInterval * 3
            let window = isShort ? max(1, windowByteCount / 16) : windowByteCount
            limits.retainedFrom = min(limits.retainedFrom, reader.sent)
            limits.writeLimit = min(limits.writeLimit, reader.sent + window)
        }
        if Mutant.writersNeverWait.isPlanted { limits.writeLimit = .max }
        if Mutant.unsentEffectsDropped.isPlanted { limits = Limits() }
        return limits
    }
}
