// Idle links rest (see "Idle links rest" in ShardReplication/DESIGN.md). The primary announces in a
// heartbeat that the next one comes later. Each replica answers that heartbeat at once, and sends
// nothing of its own until the rest ends.
//
//     active → resting   at a tick, if no write is recent and all replicas have the whole stream
//     resting → active   at the next tick, which comes at once if anything happens

package import EmberCluster

/// What a primary knows about the time between its ticks.
struct TickHistory {
    var last = Instant.zero
    /// The end of the stream at the last tick, if that tick has begun a rest.
    var restOffset: UInt64?
    /// The end of the last write, and the tick that first saw it.
    var lastWrite: (end: UInt64, seenAt: Instant)?
}

extension Replicator {
    /// Whether this primary has told its replicas that the next heartbeat comes later.
    package var isResting: Bool { restOffset != nil }

    /// The end of the stream when that rest began.
    package var restOffset: UInt64? { ticks.restOffset }

    /// Whether this replica's primary has announced a rest.
    package var isPrimaryResting: Bool { primary?.isResting ?? false }

    /// Whether the links need no tick: each replica has the whole stream, and can rest.
    package var areLinksIdle: Bool {
        let end = store.offset
        return !isPaused && verification?.isDone != false && restOffset ?? end == end
            && !replicas.isEmpty
            && replicas.allSatisfy { $0.isComplete && $0.canRest && $0.acknowledged == end }
    }

    /// How much later than usual a heartbeat comes during a rest.
    package var restDelay: Duration { settings.restInterval - settings.heartbeatInterval }

    /// When ``tick(at:)`` is due, if it is not planned yet. A resting replica ticks whenever it
    /// gets a heartbeat, so its deadline is only reached if that is late.
    package func nextTick(after now: Instant) -> Instant {
        let usual = now.advanced(by: settings.heartbeatInterval)
        if isResting { return max(usual, ticks.last.advanced(by: settings.restInterval)) }
        guard isPrimaryResting, !isPaused, let heard = primary?.heard else { return usual }
        return max(usual, heard.advanced(by: settings.restInterval + settings.heartbeatInterval))
    }

    /// Begins a rest if the links are idle. Call this at the end of each tick.
    ///
    /// - Parameter isAllowed: Whether the owner has no work that needs ticks.
    package func restIfIdle(isAllowed: Bool, at now: Instant) {
        let end = store.log.effectsEnd
        if ticks.lastWrite?.end != end { ticks.lastWrite = (end, now) }
        guard isAllowed, let since = ticks.lastWrite?.seenAt,
            since.duration(to: now) >= settings.idleTime, areLinksIdle,
            replicas.allSatisfy({ !$0.owesAnswer && isRecent($0.heard, at: now) })
        else { return }
        // A write may have come since the check, so this is not the present end of the stream.
        ticks.restOffset = replicas[0].acknowledged
        withLinks { for index in $0.indices { $0[index].beginRest() } }
    }

    /// Ends a rest, and discounts the time in which this node has not expected to hear from its
    /// replicas: the rest, or a stall, for example of its machine or over a huge value. That time
    /// counts neither as their silence nor as their lag. Call this before checking either.
    package func excuseReplicas(at now: Instant) {
        let last = exchange(&ticks.last, with: now)
        let hasRested = ticks.restOffset.take() != nil
        let gap = last.duration(to: now) - settings.heartbeatInterval
        let hasStalled = gap > (hasRested ? settings.restInterval : settings.heartbeatInterval)
        guard hasStalled || hasRested && gap > .zero else { return }
        clock.skip(gap)
        for index in replicas.indices {
            let link = replicas[index]
            if hasStalled {
                // A replica that was silent before the stall may have stopped.
                guard isRecent(link.heard, at: last) else { continue }
                replicas[index].excuse(gap, end: store.offset, at: now)
            } else if !link.owesAnswer {
                replicas[index].excuse(gap, end: link.endWhenHeard, at: now)
            }
        }
    }

    /// Stops the process if a write would not end the rest.
    func checkRest() {
        guard let restOffset else { return }
        precondition(assignment?.isPrimary == true, "a node that is no primary has begun a rest")
        guard restOffset == store.offset, replicas.contains(where: \.isLent) else { return }
        let wakeOffset = store.log.withFeeds { $0.wakeOffset }
        precondition(wakeOffset == restOffset + 1, "a rest at \(restOffset) ends at \(wakeOffset)")
    }

    private func isRecent(_ heard: Instant, at time: Instant) -> Bool {
        heard.advanced(by: settings.heartbeatInterval * 3) >= time
    }
}
