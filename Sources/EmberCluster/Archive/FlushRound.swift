// A `FLUSHALL` or `FLUSHDB` reaches the log as a record of the audit. A cluster with an archive
// also remembers the latest flushes, and reports them until somebody has dealt with them.

/// The removal of all keys from one shard, or from one of its databases.
package struct KeyFlush: Hashable, Sendable {
    package let shard: ShardID
    /// In Unix milliseconds. If the stream has marks, this is the mark before the flush.
    package let time: Int64
    package let keyCount: Int
    /// Nil for all keys of the shard.
    package let database: Database?
    /// Whether it is an event. A node announces only a few flushes a minute, because a client that
    /// flushes in a loop would push all other events out of the history.
    package var isAnnounced = true

    package init(of shard: ShardID, at time: Int64, keyCount: Int, in database: Database? = nil) {
        self.shard = shard
        self.time = time
        self.keyCount = keyCount
        self.database = database
    }
}

/// Flushes of different shards that one restore undoes together.
package struct FlushRound: Identifiable, Hashable, Sendable {
    /// The id of the round's first record in the audit.
    package let id: UInt64
    /// Whether writes were archived at that time. Otherwise only a backup has the keys.
    package let isArchived: Bool
    /// At most one for each shard, and all of the same database.
    package var flushes: [KeyFlush]
    package var isUndone = false

    /// A client flushes the shards one after the other, within so many milliseconds.
    package static let spread: Int64 = 5_000
    /// A round is reported for so many milliseconds. The alert `KeysFlushed` has the same time.
    package static let lifetime: Int64 = 86_400_000
    /// Each round is a finding, so more of them would bury the other findings.
    package static let countLimit = 8

    package init(_ id: UInt64, isArchived: Bool, _ flushes: [KeyFlush]) {
        self.id = id
        self.isArchived = isArchived
        self.flushes = flushes
    }

    /// Of its earliest flush. A restore to this time undoes the round.
    package var time: Int64 { flushes.lazy.map(\.time).min() ?? 0 }
    package var keyCount: Int { flushes.reduce(0) { min($0 + $1.keyCount, ArchiveCounts.limit) } }
    package var database: Database? { flushes.first?.database }
    /// The subject of its finding.
    package var subject: String { "flush:\(id)" }

    /// - Parameter now: In Unix milliseconds.
    package func isExpired(at now: Int64) -> Bool { now &- time >= Self.lifetime }

    fileprivate func admits(_ flush: KeyFlush) -> Bool {
        flush.database == database && flushes.count < ClusterState.nodeLimit
            && flushes.allSatisfy {
                $0.shard != flush.shard && ($0.time &- flush.time).magnitude <= Self.spread
            }
    }

    /// Makes this a round of all databases, if another database is flushed soon after its own.
    ///
    /// A script that empties each of 16 databases would otherwise push half of its flushes out of
    /// the findings.
    ///
    /// - Returns: Whether the round stands for the flush now.
    fileprivate mutating func widen(by flush: KeyFlush) -> Bool {
        guard flush.database != nil, flush.database != database,
            flushes.map(\.shard) == [flush.shard], (0...Self.spread).contains(flush.time &- time)
        else { return false }
        let total = min(keyCount + flush.keyCount, ArchiveCounts.limit)
        flushes = [KeyFlush(of: flush.shard, at: time, keyCount: total)]
        return true
    }
}

extension ArchiveState {
    /// The rounds that were neither undone nor dismissed, however old they are.
    package var unresolvedFlushes: [FlushRound] { flushes.filter(isUnresolved) }

    /// Whether a restore has undone the flush that follows this mark. Only the latest are known.
    package func hasUndoneFlush(of shard: ShardID, at time: Int64) -> Bool {
        flushes.contains {
            $0.isUndone && $0.flushes.contains { $0.shard == shard && $0.time == time }
        }
    }

    /// - Parameter restore: Has succeeded.
    mutating func noteUndoneFlushes(by restore: RestoreOrder) {
        for index in flushes.indices where flushes[index].flushes.allSatisfy(restore.undoes) {
            flushes[index].isUndone = true
        }
    }

    private func isUnresolved(_ round: FlushRound) -> Bool {
        !round.isUndone && !dismissed.contains(round.subject)
    }

    /// The records of different shards arrive in any order. A flush joins the last round that began
    /// before it, or else the first one that began after it.
    fileprivate mutating func add(_ flush: KeyFlush, as id: UInt64, isArchived: Bool) {
        // A restore cuts each shard at its first flush since the round began, not at a later one.
        let previous =
            flushes.flatMap(\.flushes)
            .filter { $0.shard == flush.shard && $0.time < flush.time }.map(\.time).max() ?? .min
        let near = flushes.indices.filter {
            flushes[$0].admits(flush) && isUnresolved(flushes[$0]) && previous < flushes[$0].time
        }
        if let index = near.last(where: { flushes[$0].time <= flush.time }) ?? near.first {
            return flushes[index].flushes.append(flush)
        }
        if flushes.count >= FlushRound.countLimit {
            let ended = flushes.firstIndex { !isUnresolved($0) || $0.isExpired(at: flush.time) }
            if ended == nil, flushes[flushes.count - 1].widen(by: flush) { return }
            // If a client flushes in a loop, its first flush has removed the valuable keys.
            let smallest = flushes.indices.min { flushes[$0].keyCount < flushes[$1].keyCount }
            if let index = ended ?? smallest { flushes.remove(at: index) }
        }
        flushes.append(FlushRound(id, isArchived: isArchived, [flush]))
    }
}

extension RestoreOrder {
    /// Whether it takes all the keys that the flush has removed, as they were just before.
    fileprivate func undoes(_ flush: KeyFlush) -> Bool {
        let takesAllKeys =
            pattern == nil && slots == .all && (database == nil || database == flush.database)
        return takesAllKeys
            && reading.cuts.contains { $0.shard == flush.shard && $0.mark.time == flush.time }
    }
}

extension AuditLog {
    /// The changes of the last entry that had any, oldest first.
    package var latestChanges: [AuditRecord] {
        let revision = changes.last?.revision
        return changes.elements.reversed().prefix { $0.revision == revision }.reversed()
    }
}

extension ClusterState {
    /// Adds a node's records to the audit, and remembers the flushes among them.
    mutating func addToAudit(_ batch: [AuditRecord], _ index: Revision) -> ApplyOutcome {
        let firstID = audit.nextID
        let outcome = audit.apply(batch, index)
        guard archive.isOn, outcome == .changed else { return outcome }
        let isArchived = archivesStreams
        // A full audit may have dropped some of these records at once.
        for (id, record) in zip(firstID..., batch) {
            if let flush = record.flush { archive.add(flush, as: id, isArchived: isArchived) }
        }
        return outcome
    }
}
