// A `FLUSHALL` or `FLUSHDB` reaches the log as a record of the audit. A cluster with an archive
// also remembers the latest flushes, and reports them until somebody has dealt with them.

/// The removal of all keys from one shard, or from one of its databases.
package struct KeyFlush: Hashable, Sendable {
    package let shard: ShardID
    /// When the flush happened, in Unix milliseconds. If the primary writes timestamps into its
    /// replication stream, this is the timestamp just before the flush.
    package let time: Int64
    package let keyCount: Int
    /// The flushed database; nil if all keys of the shard were removed.
    package let database: Database?
    /// Whether the flush is published as an event. A node announces only a few flushes a minute,
    /// because a client that flushes in a loop would push all other events out of the history.
    package var isAnnounced = true

    package init(of shard: ShardID, at time: Int64, keyCount: Int, in database: Database? = nil) {
        self.shard = shard
        self.time = time
        self.keyCount = keyCount
        self.database = database
    }
}

/// A group of `FLUSHALL` or `FLUSHDB` commands that reached different shards at about the same
/// time. One restore undoes them together.
package struct FlushRound: Identifiable, Hashable, Sendable {
    /// The id of the round's first record in the audit.
    package let id: UInt64
    /// Whether writes were archived at that time. Otherwise only a backup has the keys.
    package let isArchived: Bool
    /// The flushes of the round: at most one for each shard, and all of the same database.
    package var flushes: [KeyFlush]
    package var isUndone = false

    /// The longest time between two flushes of one round, in milliseconds. A client flushes the
    /// shards one after the other, so their times differ.
    package static let spread: Int64 = 5_000
    /// How long a flush is reported as a finding, in milliseconds. The alert `KeysFlushed` lasts
    /// equally long.
    package static let lifetime: Int64 = 86_400_000
    /// The maximum number of rounds kept. Each round is a finding, so more would bury the other
    /// findings.
    package static let countLimit = 8

    package init(_ id: UInt64, isArchived: Bool, _ flushes: [KeyFlush]) {
        self.id = id
        self.isArchived = isArchived
        self.flushes = flushes
    }

    /// The time of the round's earliest flush. A restore to this time undoes the round.
    package var time: Int64 { flushes.lazy.map(\.time).min() ?? 0 }
    package var keyCount: Int { flushes.reduce(0) { min($0 + $1.keyCount, ArchiveCounts.limit) } }
    package var database: Database? { flushes.first?.database }
    /// The subject of its finding.
    package var subject: String { "flush:\(id)" }

    /// Whether the round is too old to report at `now`, in Unix milliseconds.
    package func isExpired(at now: Int64) -> Bool { now &- time >= Self.lifetime }

    fileprivate func admits(_ flush: KeyFlush) -> Bool {
        flush.database == database && flushes.count < ClusterState.nodeLimit
            && flushes.allSatisfy {
                $0.shard != flush.shard && ($0.time &- flush.time).magnitude <= Self.spread
            }
    }
}

/// A summary of the flushes that were neither undone nor dismissed, and that exceeded
/// ``FlushRound/countLimit``.
package struct FurtherFlushes: Hashable, Sendable {
    /// The id of the first round that was added.
    package let id: UInt64
    package var roundCount = 1
    package var keyCount: Int
    /// From the earliest round to the latest, in Unix milliseconds.
    package var times: ClosedRange<Int64>

    package init(_ id: UInt64, keyCount: Int, times: ClosedRange<Int64>) {
        self.id = id
        self.keyCount = keyCount
        self.times = times
    }

    /// The subject of their finding.
    package var subject: String { "flushes:\(id)" }

    /// Whether even the latest round is too old to report at `now`, in Unix milliseconds.
    package func isExpired(at now: Int64) -> Bool { now &- times.upperBound >= FlushRound.lifetime }

    fileprivate mutating func add(_ round: FlushRound) {
        roundCount = min(roundCount + 1, ArchiveCounts.limit)
        keyCount = min(keyCount + round.keyCount, ArchiveCounts.limit)
        times = min(times.lowerBound, round.time)...max(times.upperBound, round.time)
    }
}

extension ArchiveState {
    /// The rounds that were neither undone nor dismissed, however old they are.
    package var unresolvedFlushes: [FlushRound] { flushes.filter(isUnresolved) }

    /// The latest flush that was neither undone nor dismissed, in Unix milliseconds.
    package var lastUnresolvedFlushTime: Int64? {
        (unresolvedFlushes.map(\.time) + [furtherFlushes?.times.upperBound].compactMap(\.self))
            .max()
    }

    /// Whether a restore has undone the shard's flush at `time`. Only the latest flushes are
    /// remembered.
    package func hasUndoneFlush(of shard: ShardID, at time: Int64) -> Bool {
        flushes.contains {
            $0.isUndone && $0.flushes.contains { $0.shard == shard && $0.time == time }
        }
    }

    /// Marks the rounds that this successful restore has undone.
    mutating func noteUndoneFlushes(by restore: RestoreRequest) {
        for index in flushes.indices where flushes[index].flushes.allSatisfy(restore.undoes) {
            flushes[index].isUndone = true
        }
    }

    private func isUnresolved(_ round: FlushRound) -> Bool {
        !round.isUndone && !dismissed.contains(round.subject)
    }

    /// Adds a flush to a matching round, or begins a new round. The records of different shards
    /// arrive in any order, so a flush joins the last round that began before it, or else the first
    /// round that began after it.
    fileprivate mutating func add(_ flush: KeyFlush, as id: UInt64, isArchived: Bool) {
        // A restore that undoes a round replays each shard only up to its first flush in that
        // round. So this flush can only join a round that began after the shard's previous flush.
        let previous =
            flushes.flatMap(\.flushes)
            .filter { $0.shard == flush.shard && $0.time < flush.time }.map(\.time).max() ?? .min
        let near = flushes.indices.filter {
            flushes[$0].admits(flush) && isUnresolved(flushes[$0]) && previous < flushes[$0].time
        }
        if let index = near.last(where: { flushes[$0].time <= flush.time }) ?? near.first {
            return flushes[index].flushes.append(flush)
        }
        if flushes.count >= FlushRound.countLimit { makeRoomForRound(at: flush.time) }
        flushes.append(FlushRound(id, isArchived: isArchived, [flush]))
    }

    /// Removes a round that has ended, or else adds the smallest one to ``furtherFlushes``. So if a
    /// client flushes in a loop, the first flush, which has removed the valuable keys, stays.
    private mutating func makeRoomForRound(at now: Int64) {
        if let ended = flushes.firstIndex(where: { !isUnresolved($0) || $0.isExpired(at: now) }) {
            flushes.remove(at: ended)
            return
        }
        let smallest = flushes.indices.min { flushes[$0].keyCount < flushes[$1].keyCount }
        let round = flushes.remove(at: smallest ?? 0)
        if furtherFlushes?.isExpired(at: now) == false {
            furtherFlushes?.add(round)
        } else {
            furtherFlushes = FurtherFlushes(
                round.id, keyCount: round.keyCount, times: round.time...round.time)
        }
    }
}

extension RestoreRequest {
    /// Whether the restore brings back all keys that the flush has removed, as they were just
    /// before the flush.
    fileprivate func undoes(_ flush: KeyFlush) -> Bool {
        let takesAllKeys =
            !isFiltered && slots == .all && (database == nil || database == flush.database)
        return takesAllKeys
            && reading.cuts.contains { $0.shard == flush.shard && $0.mark.time == flush.time }
    }
}

extension AuditLog {
    /// The audit records that the most recent audited change has added, oldest first.
    package var latestChanges: [AuditRecord] {
        let revision = changes.last?.revision
        return changes.reversed().prefix { $0.revision == revision }.reversed()
    }
}

extension ClusterState {
    /// Adds a node's records to the audit, and remembers the flushes among them.
    mutating func addToAudit(_ batch: [AuditRecord], _ index: Revision) -> ApplyOutcome {
        let firstID = audit.nextID
        let outcome = audit.apply(batch, index)
        guard archive.isOn, outcome == .changed else { return outcome }
        let isArchived = archivesStreams
        // Read the batch instead of the audit, because a full audit may already have dropped some
        // of these records.
        for (id, record) in zip(firstID..., batch) {
            if let flush = record.flush { archive.add(flush, as: id, isArchived: isArchived) }
        }
        return outcome
    }
}
