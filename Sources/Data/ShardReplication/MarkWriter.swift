// Writes timestamps, called marks, into a primary's stream (see "The archive" in
// KeyArchive/DESIGN.md). The mark before a `FLUSHALL` is written by the thread that executes the
// command instead; see StreamMarks.swift.

@_spi(Mutants) package import EmberCluster
package import Keyspace

/// What a member of a shard needs to know while the cluster copies all writes to the archive.
package struct StreamAssignment: Hashable, Sendable {
    /// The end of the shard's stream in the archive; nil if the archive has none of it.
    package let archived: HistoryPosition?
    /// How often new writes are uploaded to the archive; see ``ClusterSettings/archiveInterval``.
    package let segmentInterval: Duration

    package init(
        archived: HistoryPosition?,
        segmentInterval: Duration = ClusterSettings.defaultArchiveInterval
    ) {
        self.archived = archived
        self.segmentInterval = segmentInterval
    }
}

/// Writes timestamps, called marks, into a primary's replication stream for point-in-time recovery.
/// It also tracks which marks are safe to archive.
///
/// Owner: the data thread.
package final class MarkWriter<Partitions: PartitionAccess, Log: BacklogAccess> {
    /// The result of writing a timestamp mark after keys that have arrived from another shard.
    package enum Arrival: Hashable, Sendable {
        /// The mark is written, with this time; nil while the stream has no marks.
        case marked(Int64?)
        /// The mark cannot be written yet. Try again at ``deadline(at:)``.
        case postponed
    }

    /// The timestamp marks that this process has written since it last became the primary.
    private struct Progress {
        let first: StreamCut
        var newest: (cut: StreamCut, at: Instant)
        var acknowledged: StreamCut?
        /// The timestamp marks that are not acknowledged yet, oldest first. Each is on the disk
        /// once `journaled` bytes of the journal are.
        var waiting: [(cut: StreamCut, journaled: UInt64)] = []
    }

    /// The longest time between two timestamp marks while there are writes. It is the precision of
    /// point-in-time recovery.
    private static var intervalMax: Duration { .milliseconds(100) }
    private static var idleInterval: Duration { .seconds(1) }
    /// The minimum time between two marks for arriving keys while marks are ahead of the clock.
    /// Each mark is one millisecond later than the last, so at this rate the clock catches up.
    private static var arrivalInterval: Duration { .milliseconds(2) }
    /// The maximum number of unacknowledged marks to track. Beyond it, a new one replaces the
    /// newest.
    private static var waitingLimit: Int { 64 }

    /// Returns the published topology, and whether this node holds its lease now.
    package var routing: () -> (owned: OwnedSlots, holdsLease: Bool)? = { nil }
    private let store: ReplicatedStore<Partitions, Log>
    private let wallClock: () -> Int64
    private var assignment: StreamAssignment?
    private var progress: Progress?
    private var pauses: [(token: UInt64, end: Instant)] = []
    private var nextArrival = Instant.zero

    /// - Parameter wallClock: In Unix milliseconds.
    package init(_ store: ReplicatedStore<Partitions, Log>, wallClock: @escaping () -> Int64) {
        self.store = store
        self.wallClock = wallClock
    }

    /// Whether this node writes timestamp marks while it is the primary. That needs a disk, because
    /// the archiver reads the stream from there.
    package var isOn: Bool { assignment != nil && store.disk != nil }

    /// Whether writes are paused because a restore point is being created.
    package var isPaused: Bool {
        if Mutant.writesAwaitArchive.isPlanted, let archived = assignment?.archived {
            return !pauses.isEmpty || store.offset > archived.offset + 2_000
        }
        return !pauses.isEmpty
    }

    // MARK: The log

    /// Starts, updates or stops the writing of timestamp marks for the archive.
    ///
    /// - Parameter assignment: Nil unless the cluster archives its writes.
    package func follow(_ assignment: StreamAssignment?) {
        self.assignment = assignment
        if !isOn {
            progress = nil
            pauses = []
        }
        publish()
    }

    /// Updates the backlog: whether timestamp marks are on, and from which offset the append-only
    /// log must be kept for the archive. That is where the archive ends or, if earlier, where its
    /// data diverges from this node's after a failover.
    private func publish() {
        let keptFrom = assignment.map { assignment -> UInt64 in
            guard let archived = assignment.archived else { return 0 }
            if Mutant.appendOnlyLogNotKept.isPlanted { return store.offset }
            return min(archived.offset, store.histories?.commonEnd(with: archived.history) ?? 0)
        }
        store.log.withBacklog { [isOn] in
            $0.marks.isOn = isOn
            $0.marks.keptFrom = keptFrom ?? .max
        }
    }

    // MARK: Time

    /// The time between two timestamp marks while there are writes. It is at most the archive's
    /// upload interval, because each uploaded segment must end with a mark.
    private var interval: Duration {
        min(Self.intervalMax, assignment?.segmentInterval ?? Self.intervalMax)
    }

    /// Writes a timestamp mark into the replication stream if one is due. Also resumes writes if
    /// their pause for a restore point has timed out. Call this after each event on the data
    /// thread.
    ///
    /// - Parameter isLeading: Whether this node is a primary, and no failover has paused it.
    package func advance(isLeading: Bool, at now: Instant) {
        guard isOn else { return }
        publish()
        if progress?.first.history != store.histories?.current { progress = nil }
        pauses.removeAll { $0.end <= now || !isLeading }
        guard isLeading, let owned = writableTopology(), isDue(at: now, owned) else { return }
        write(.periodic, at: now)
    }

    /// When a primary has to call ``advance(isLeading:at:)`` again. A timer is needed because
    /// writes do not wake the data thread.
    package func deadline(at now: Instant) -> Instant {
        let nextMark = (progress?.newest.at ?? now).advanced(by: interval)
        return (pauses.map(\.end) + [nextArrival, nextMark]).filter { $0 > now }
            .reduce(now.advanced(by: interval), min)
    }

    /// Returns the slots that this node owns, or nil if it may not write a timestamp mark now.
    private func writableTopology() -> OwnedSlots? {
        guard isOn, !store.areKeysBusy, store.disk?.admission.isStalled == false,
            let (owned, holdsLease) = routing(), holdsLease
        else { return nil }
        return owned
    }

    private func isDue(at now: Instant, _ owned: OwnedSlots) -> Bool {
        guard let (cut, time) = progress?.newest else { return true }
        let hasWrites = store.offset != cut.offset
        // On a full disk, skip the periodic timestamps of an idle shard. Deletions are still
        // accepted there, and they do get a timestamp.
        guard hasWrites || store.hasRoom else { return false }
        return owned.revision != cut.mark.revision
            || time.duration(to: now) >= (hasWrites ? interval : Self.idleInterval)
    }

    @discardableResult
    private func write(
        _ kind: TimeMark.Kind, notBefore floor: Int64 = .min, at now: Instant
    ) -> StreamCut? {
        guard let history = store.histories?.current else { return nil }
        if progress?.first.history != history { progress = nil }
        var refused: UInt64?
        // Retry if an I/O thread has applied a later topology to the keyspace meanwhile.
        while let owned = routing()?.owned, owned.number != refused {
            refused = owned.number
            let written = store.keyspace.withMarkLock(
                following: owned, checksEmptiness: progress == nil, at: now
            ) { isEmpty in
                let kind = isEmpty ? .empty : kind
                let time = max(floor, wallClock())
                return store.log.withBacklog { [revision = owned.revision] backlog in
                    let mark = backlog.mark(kind, at: time, revision: revision)
                    let cut = StreamCut(at: mark, offset: backlog.end, in: history)
                    return (cut: cut, journaled: backlog.journal?.byteCount ?? 0)
                }
            }
            guard let written else { continue }
            var next = progress ?? Progress(first: written.cut, newest: (written.cut, now))
            next.newest = (written.cut, now)
            next.waiting = next.waiting.prefix(Self.waitingLimit - 1) + [written]
            progress = next
            return written.cut
        }
        return nil
    }

    // MARK: The archiver

    /// Returns the part of the stream that may be archived: from this primary's first timestamp
    /// mark to its last one that is acknowledged and on its disk.
    ///
    /// - Parameter offset: Replies that depend on the stream up to here may leave.
    package func range(releasedThrough offset: UInt64) -> (first: StreamCut, last: StreamCut)? {
        guard var next = progress, next.first.history == store.histories?.current else {
            return nil
        }
        let kept = store.kept
        let done = next.waiting.prefix { $0.cut.offset <= offset && $0.journaled <= kept }
        next.acknowledged = done.last?.cut ?? next.acknowledged
        next.waiting.removeFirst(done.count)
        progress = next
        return next.acknowledged.map { (next.first, $0) }
    }

    // MARK: Restore points

    /// Makes writes wait for a restore point, until ``markPoint(_:at:)`` or the time `end`.
    ///
    /// - Returns: False if no mark can be written now. Writes are then not paused.
    package func pause(_ token: UInt64, until end: Instant) -> Bool {
        guard writableTopology() != nil else { return false }
        pauses.append((token, end))
        return true
    }

    /// Writes the timestamp mark of a restore point, and resumes writes. Returns nil if the pause
    /// has already ended, or if no mark can be written now.
    package func markPoint(_ token: UInt64, at now: Instant) -> StreamCut? {
        let hasLasted = pauses.contains { $0.token == token && $0.end > now }
        pauses.removeAll { $0.token == token }
        return hasLasted && writableTopology() != nil ? write(.point, at: now) : nil
    }

    // MARK: Open slots

    /// Writes a timestamp mark after keys that have arrived from another shard. That shard passes
    /// the mark's time to ``markDeparture(after:at:)`` before it removes the keys.
    package func markArrival(at now: Instant) -> Arrival {
        guard isOn else { return .marked(nil) }
        if let (cut, time) = progress?.newest {
            if cut.offset == store.offset { return .marked(cut.mark.time) }
            let next = time.advanced(by: Self.arrivalInterval)
            if wallClock() <= cut.mark.time, now < next {
                nextArrival = next
                return .postponed
            }
        }
        return write(.point, at: now).map { .marked($0.mark.time) } ?? .postponed
    }

    /// Writes a timestamp mark no earlier than `time`, when the other shard had the moved keys.
    /// Call this before removing the keys here. The removal then counts as later than their
    /// arrival, even after a failover, so a restore to any time finds the keys in one of the two
    /// shards. If this node's clock is too far behind for that, the archive gets a gap instead.
    package func markDeparture(after time: Int64?, at now: Instant) {
        guard isOn, let time, store.log.withBacklog({ $0.marks.last?.time }) ?? .min < time else {
            return
        }
        write(.point, notBefore: time, at: now)
    }
}
