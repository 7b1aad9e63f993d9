// Retention drops entries of the catalog, after which their objects can be deleted. It never breaks
// the restorable window: it first moves the window's start to a base (a backup on which writes can
// be replayed), and then drops what is older than that backup.

@_spi(Mutants) package import EmberCluster

extension Catalog {
    /// The number of recent manifests that are kept, for readers that have just listed them.
    package static let keptManifestCount: UInt64 = 32

    /// Advances the clock that retention uses, and returns its time. It follows the leader's clock
    /// at no more than twice the real speed, so that a clock which leaps ahead does not delete
    /// backups early.
    ///
    /// - Parameters:
    ///   - elapsed: The time since the last call, by a monotonic clock.
    ///   - now: In Unix milliseconds.
    package mutating func passTime(_ elapsed: Duration, to now: Int64) -> Int64 {
        // A clock that shows a year before 2020 has not been set.
        if retentionTime < 1_577_836_800_000 { retentionTime = now }
        retentionTime = max(retentionTime, min(now, retentionTime + 2 * elapsed.wholeMilliseconds))
        return min(retentionTime, now)
    }

    /// Drops the backups and segments that neither the window nor a schedule needs any more.
    ///
    /// - Parameter now: In Unix milliseconds.
    package mutating func prune(for state: ClusterState, at now: Int64) {
        pruneWindow(before: now - state.settings.archiveWindow.wholeMilliseconds)
        if Mutant.windowPrunedEarly.isPlanted { pruneWindow(before: now) }
        let newestBase = backups.last { $0.base != nil }?.id
        let expired = state.archive.schedules.flatMap { backups(expiredBy: $0, at: now) }
            .filter { $0 != newestBase && !needs($0) }
        let formerBases = backups.dropLast().filter { $0.origin == .archive && $0.base == nil }
        // Keep a backup whose job has not ended, because that job would list it again.
        let dropped = Set(expired + formerBases.map(\.id)).subtracting(running.map(\.id))
        backups.removeAll { dropped.contains($0.id) }
        pruneStreams()
    }

    /// Returns the log request that expires the next backup, or ends its use for point-in-time
    /// recovery; nil if retention has nothing to drop.
    ///
    /// - Parameter now: In Unix milliseconds.
    package func expiry(for state: ClusterState, at now: Int64) -> CatalogRequest? {
        let before = applyingRemovals(of: state)
        var after = before
        after.prune(for: state, at: now)
        guard before.violation == nil, after.violation == nil else { return nil }
        // Expire failed backups first, because their parts may be what has filled the location.
        for id in before.running.map(\.id) where backup(id) == nil && state.archiveJob(id) == nil {
            guard state.jobs[id]?.status != .succeeded else { continue }
            return .expire(id, keepsBackup: false)
        }
        for backup in before.backups {
            guard let kept = after.backup(backup.id) else {
                return .expire(backup.id, keepsBackup: false)
            }
            if backup.base != nil, kept.base == nil { return .expire(backup.id, keepsBackup: true) }
        }
        return nil
    }

    /// Returns this catalog without the backups and restore points that the Raft log has removed
    /// since it was written. No later manifest lists those.
    package func applyingRemovals(of state: ClusterState) -> Catalog {
        var catalog = self
        guard state.id == cluster else { return catalog }
        for pending in state.archive.pending where pending.index > appliedIndex {
            catalog.remove(by: pending.request)
        }
        return catalog
    }

    /// Carries out a request of the log, if it removes something.
    mutating func remove(by request: CatalogRequest) {
        switch request {
        case .tenures, .restart, .createPoint: return
        case .deletePoint(let name): return points.removeAll { $0.id == name }
        case .deleteBackup(let id): backups.removeAll { $0.id == id }
        case .expire(let id, keepsBackup: false):
            running.removeAll { $0.id == id }
            backups.removeAll { $0.id == id }
        case .expire(let id, keepsBackup: true):
            for index in backups.indices where backups[index].id == id { backups[index].base = nil }
        }
        fitWindowToBases()
        pruneStreams()
    }

    /// Drops the archived writes and slot ownership records that no finished, running or future
    /// backup needs for point-in-time recovery.
    private mutating func pruneStreams() {
        let anchors = backups.compactMap(\.base?.anchor) + running.map(\.anchor) + [quietManifest]
        var anchor = anchors.min() ?? 0
        if Mutant.retentionBreaksWindow.isPlanted { anchor = backups.last?.base?.anchor ?? anchor }
        pruneStreams(through: anchor)
    }

    /// The backups of a schedule that are too old, and are followed by enough undamaged ones.
    private func backups(expiredBy schedule: BackupSchedule, at now: Int64) -> [JobID] {
        let own = backups.filter { $0.origin == .schedule(schedule.id) }
        let kept = own.indices.filter { !own[$0].isDamaged }.suffix(schedule.keepCount)
        guard kept.count == schedule.keepCount, let firstKept = kept.first else { return [] }
        let horizon = now - schedule.keepTime.wholeMilliseconds
        return own[..<firstKept].filter { $0.startedAt < horizon }.map(\.id)
    }

    /// Moves the start of the restorable window to the last base backup before `horizon`. Earlier
    /// backups are no longer used for point-in-time recovery, which frees their archived writes.
    /// Whether they stay as plain backups depends on their origin.
    private mutating func pruneWindow(before horizon: Int64) {
        let closed = spans.dropLast(isSpanOpen ? 1 : 0)
        spans.removeFirst(closed.prefix { $0.end < horizon }.count)
        if let first = spans.first,
            let start = base(at: min(horizon, first.end), in: first.epoch)?.base?.startTime
        {
            spans[0].start = max(first.start, start)
        }
        let oldest = spans.first.flatMap { base(at: $0.start, in: $0.epoch) }
        let firstNeeded = backups.firstIndex { $0.id == oldest?.id } ?? 0
        for index in backups.indices {
            guard let base = backups[index].base, base.startTime != nil else { continue }
            let hasTimes = base.epoch == epoch || spans.contains { $0.epoch == base.epoch }
            // Keep a backup that is listed earlier but restores a later time, which can happen when
            // backups run concurrently.
            let isLater = base.startTime ?? 0 > spans.first?.start ?? .max
            if !hasTimes || index < firstNeeded && !isLater { backups[index].base = nil }
        }
        let start = spans.first?.start ?? horizon
        points.removeAll { $0.time < start }
        states.removeFirst(states.lastIndex { $0.time <= start } ?? 0)
    }

    private mutating func pruneStreams(through anchor: UInt64) {
        var newestDropped = prunedManifest
        streams.updateAll { stream in
            let older = stream.runs.dropLast(stream.isOpen ? 1 : 0).prefix { $0.manifest <= anchor }
            newestDropped = max(newestDropped, older.last?.manifest ?? 0)
            stream.runs.removeFirst(older.count)
        }
        prunedManifest = newestDropped
        var superseded = SlotSet()
        for index in tenures.indices.reversed() where tenures[index].manifest <= anchor {
            let slots = tenures[index].tenure.slots
            tenures[index].tenure.slots = slots.subtracting(superseded)
            superseded = superseded.union(slots)
        }
        tenures.removeAll(where: \.tenure.slots.isEmpty)
    }

    /// Shrinks the restorable window after a backup was removed, to the times that still have a
    /// backup to replay writes on.
    private mutating func fitWindowToBases() {
        for index in spans.indices.reversed() {
            let span = spans[index]
            let starts = backups.compactMap(\.base).filter { $0.epoch == span.epoch }
            if let start = starts.compactMap(\.startTime).min() {
                spans[index].start = max(span.start, start)
            } else {
                if index == spans.count - 1 { isSpanOpen = false }
                spans.remove(at: index)
            }
        }
    }

    /// Whether the other catalog lists objects that this one does not.
    package func hasDropped(since other: Catalog) -> Bool {
        other.backups.contains { backup($0.id) == nil } || other.states.first != states.first
            || other.running.contains { backup($0.id) == nil && !running.contains($0) }
            || other.streams.contains { stream in
                let former = stream.runs.first
                let present = streams[stream.id]?.runs.first
                return former != nil
                    && (former?.run.id != present?.run.id || former?.start != present?.start)
            }
    }

    /// Whether neither this manifest nor any later one lists the object. So even a deposed leader
    /// may remove it. A name that this release does not know is never garbage.
    package func isGarbage(_ name: String) -> Bool {
        // An unlisted object is garbage only if it was begun before the previous manifest. This
        // manifest is sure to know of all such work, but not of later work.
        func isOld(_ manifest: UInt64) -> Bool { manifest < number - min(number, 1) }
        switch names.kind(of: name) {
        case nil: return false
        case .manifest(let former), .probe(let former):
            return former < number - min(number, Self.keptManifestCount)
        case .signpost(let signpost):
            return signpost.depth > 0
                && signpost.last < number - min(number, Self.keptManifestCount)
        case .state(let manifest, let id):
            return isOld(manifest) && !states.contains { $0.id == id }
        case .backup(let manifest, let id):
            return isOld(manifest) && backup(id) == nil && !running.contains { $0.id == id }
        case .segments(let shard, let manifest, let run, let numbers):
            guard let stream = streams[shard] else { return isOld(manifest) }
            if stream.runs.contains(where: { $0.run.id == run && $0.segments.overlaps(numbers) }) {
                return false
            }
            if Mutant.unlistedSegmentsSwept.isPlanted { return true }
            guard stream.isLive else { return isOld(manifest) }
            guard let head = stream.head else { return manifest < closingManifest }
            // Keep segments that a later manifest may still list: new segments of the shard's
            // current run, and runs that began after that one.
            return head.id == run
                ? numbers.upperBound <= head.segmentCount : manifest <= head.manifest
        }
    }
}
