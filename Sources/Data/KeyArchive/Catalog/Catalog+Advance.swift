// The leader builds each manifest (a version of the catalog) from the last one, the Raft log, and
// the runs of segments that primaries report. A base is a backup on which writes can be replayed.

@_spi(Mutants) package import EmberCluster

extension Catalog {
    /// Updates the catalog to its next version, which will be stored as the next manifest.
    ///
    /// - Parameters:
    ///   - state: The cluster state. Read it after the runs were reported, so that it has every job
    ///     and every change of owners that the runs reflect.
    ///   - runs: The runs that the primaries have reported, at most one for each shard.
    package mutating func advance(to state: ClusterState, with runs: [StreamRun]) {
        number += 1
        keyspace = state.settings.keyspace
        noteBackups(in: state)
        noteDamage(foundBy: state)
        for pending in state.archive.pending where pending.index > appliedIndex {
            take(pending, in: state)
            appliedIndex = pending.index
        }
        followShards(of: state)
        for run in runs where streams[run.history.shard]?.isLive == true {
            let isCurrent = state.shards[run.history.shard]?.primarySince == run.history.since
            if isCurrent, run.last.revision <= state.revision { list(run, in: state) }
        }
        if !state.hasRunningMigration { quietManifest = number }
        let answering = runs.map(\.history.shard)
        giveUpFormerOwners(in: state, answering: answering)
        dropHopelessBases(in: state, answering: answering)
        coverBases()
        extendWindow(in: state)
    }

    /// Continues from a manifest that the location has but the log has not recorded. Its streams
    /// are closed, and its restore window is kept.
    ///
    /// - Parameters:
    ///   - manifest: The number of the log's last manifest, so that numbers never go back.
    ///   - now: In Unix milliseconds.
    package mutating func adopt(after manifest: UInt64, at now: Int64) {
        dropFuture(at: now)
        retentionTime = min(retentionTime, now)
        isSpanOpen = false
        number = max(number, manifest)
        appliedIndex = 0
        closingManifest = number + 1
        running = []
        streams.updateAll { $0.isOpen = false }
    }

    /// Drops the end of the window if it was recorded by clocks that were far ahead and have been
    /// set back since. The leader and all primaries must show the setback, so that one wrong clock
    /// among several loses no restorable times.
    private mutating func dropFuture(at now: Int64) {
        guard let last = recordedWindow.last, TimeMark.isSetback(from: last.end, to: now),
            let end = setback(after: last)
        else { return }
        dropTimes(from: end)
    }

    private mutating func dropTimes(from end: Int64) {
        spans.removeAll { $0.start >= end }
        for index in spans.indices { spans[index].end = min(spans[index].end, end - 1) }
        points.removeAll { $0.time >= end }
        states.removeAll { $0.time >= end }
    }

    /// Adds a backup to the catalog, once its index has been written to the archive.
    package mutating func add(_ index: BackupIndex, of job: ArchiveJob) {
        var backup = ListedBackup(index)
        backup.manifest = job.record.manifest
        backup.origin = job.request.backup?.origin ?? .request
        if let anchor = running.first(where: { $0.id == index.id })?.anchor, anchor >= epoch,
            !backup.isPartial, index.parts.allSatisfy({ $0.offset > 0 }),
            streams.contains(where: \.isLive)
        {
            var ends: [HistoryPosition] = []
            for part in index.parts.sorted(by: { $0.offset > $1.offset })
            where !ends.contains(where: { $0.history == part.history }) {
                ends.append(HistoryPosition(history: part.history, offset: part.offset))
            }
            backup.base = ListedBackup.Base(anchor: anchor, epoch: epoch, ends: ends)
        }
        backups.append(backup)
        coverBases()
    }

    /// Lists a backup that the location has, and this manifest does not know.
    ///
    /// - Parameter index: The backup's index; nil if it cannot be read.
    mutating func relist(_ id: JobID, after manifest: UInt64, _ index: BackupIndex?) {
        var backup = index.map(ListedBackup.init) ?? ListedBackup(id)
        backup.manifest = manifest
        backup.hasFailedJob = index == nil
        backups.insert(backup, at: backups.firstIndex { $0.manifest > manifest } ?? backups.count)
    }

    /// Notes that every byte of a backup was read.
    package mutating func noteVerified(_ id: JobID, at time: Int64) {
        for index in backups.indices where backups[index].id == id {
            backups[index].verifiedAt = time
            backups[index].hasFailedJob = false
        }
    }

    /// Marks the backups that ended jobs could not read, and unmarks those that were verified.
    /// `state` may belong to another cluster than this catalog.
    package mutating func noteDamage(foundBy state: ClusterState) {
        for (job, request) in state.endedArchiveJobs where request.reading?.cluster == cluster {
            guard let index = backups.firstIndex(where: { $0.id == request.reading?.backup }) else {
                continue
            }
            if request.verifiedBackup != nil, job.status == .succeeded {
                backups[index].hasFailedJob = false
            } else if case .failed(let error) = job.status, isDamageOfBackup(error) {
                backups[index].hasFailedJob = true
            }
        }
    }

    /// Whether the error names an object of a backup, and not a segment or a manifest.
    package func isDamageOfBackup(_ error: ClusterError) -> Bool {
        if case .backup? = error.damagedObject.flatMap(names.kind) { true } else { false }
    }

    /// Whether this manifest differs from the other one in more than the passage of time.
    package func hasNews(since other: Catalog) -> Bool {
        // A longer window is news if it makes the last writes before an idle period restorable.
        if let end = other.spans.last?.end, spans.last?.end != end,
            streams.contains(where: { $0.head?.last.time ?? .min > end })
        {
            return true
        }
        return withoutTime != other.withoutTime
    }

    private var withoutTime: Catalog {
        var bare = self
        bare.number = 0
        bare.writer = 0
        bare.time = 0
        bare.quietManifest = 0
        bare.retentionTime = 0
        bare.streams.updateAll { stream in
            guard let last = stream.runs.indices.last else { return }
            stream.runs[last].run.knownEnd = 0
            stream.runs[last].run.knownTime = 0
        }
        // Ignore the growth of the window, unless its last range was empty until now.
        if let last = spans.last, last.start <= last.end { bare.spans[spans.count - 1].end = .max }
        return bare
    }

    // MARK: The log

    /// Notes the backups that have started, and splits each shard's current run of segments there,
    /// so that retention can drop the older segments once that backup is the oldest one needed.
    private mutating func noteBackups(in state: ClusterState) {
        let jobs = state.archiveJobs.filter { $0.request.backup != nil }.map(\.id)
        running.removeAll { !jobs.contains($0.id) }
        let new = jobs.filter { id in !running.contains { $0.id == id } }
        guard !new.isEmpty else { return }
        running += new.map { RunningBackup(id: $0, anchor: quietManifest) }
        streams.updateAll { [number] stream in
            guard stream.isOpen, let last = stream.runs.last else { return }
            if !last.segments.isEmpty { stream.runs.append(last.next) }
            stream.runs[stream.runs.count - 1].manifest = number
        }
    }

    private mutating func take(_ pending: PendingRequest, in state: ClusterState) {
        switch pending.request {
        case .tenures(let new): for tenure in new { list(tenure, at: pending.index, in: state) }
        case .restart(let all):
            noteGap()
            for tenure in all { list(tenure, at: pending.index, in: state) }
        case .createPoint(let point):
            points.removeAll { $0.id == point.id }
            points = points.suffix(Self.pointLimit - 1) + [point]
            backdateLastState(to: point)
        case .deletePoint, .deleteBackup, .expire: remove(by: pending.request)
        }
    }

    /// Makes a new restore point include the users, functions and settings that are listed already.
    /// They can have a later time than the point if their manifest was written while the point was
    /// being created, or if the leader's clock is ahead.
    private mutating func backdateLastState(to point: RestorePoint) {
        guard let last = states.indices.last, !isAmbiguous(point.time),
            state(at: point.time)?.revision != states[last].revision
        else { return }
        states[last].time = point.time
    }

    private mutating func list(_ tenure: Tenure, at index: Revision, in state: ClusterState) {
        let formerOwners = lastOwners(of: tenure.slots).filter { streams[$0]?.isLive == true }
        for shard in tenure.shards + formerOwners {
            if streams[shard] == nil { streams[shard] = ShardStream(shard) }
            streams.update(shard) { $0.slotsChangedIn = tenure.revision }
        }
        let awaitsKeys = state.wasRecovering(tenure.slots, at: index)
        // Interrupt the restorable window while a lost shard is recovered. Nothing else would if
        // the lost node has come back, because all shards then go on archiving.
        if awaitsKeys { isSpanOpen = false }
        tenures.append(
            ListedTenure(tenure: tenure, manifest: number, epoch: epoch, awaitsKeys: awaitsKeys))
    }

    /// Returns the last recorded owners of these slots. A shard may appear several times.
    private func lastOwners(of slots: SlotSet) -> [ShardID] {
        var shards: [ShardID] = []
        var rest = slots
        for listed in tenures.reversed() where !rest.isEmpty {
            guard !rest.intersection(listed.tenure.slots).isEmpty else { continue }
            shards += listed.tenure.shards
            rest = rest.subtracting(listed.tenure.slots)
        }
        return shards
    }

    private mutating func followShards(of state: ClusterState) {
        let isOn = state.archivesStreams
        if !isOn, streams.contains(where: \.isLive) {
            noteGap()
            closingManifest = number
        }
        for shard in state.shards where streams[shard.id] == nil {
            streams[shard.id] = ShardStream(shard.id)
        }
        for var stream in streams.elements {
            stream.isLive = isOn && state.shards[stream.id] != nil
            if state.shards[stream.id] == nil {
                // A removed shard's unarchived writes leave a gap in the restorable window.
                if !stream.isCaughtUp { isSpanOpen = false }
                stream.slotsChangedIn = 0
            }
            stream.isOpen = stream.isOpen && stream.isLive
            let isUnused = stream.runs.isEmpty && state.shards[stream.id] == nil
            streams[stream.id] = isUnused ? nil : stream
        }
    }

    // MARK: Streams

    private mutating func list(_ run: StreamRun, in state: ClusterState) {
        guard var stream = streams[run.history.shard] else { return }
        if let head = stream.head, head.id == run.id {
            guard run.knownEnd >= head.knownEnd else { return }
            let last = stream.runs.count - 1
            stream.runs[last].run = run
            if run.segmentCount > head.segmentCount { stream.runs[last].manifest = number }
        } else {
            // Ignore a run of segments that does not follow the last listed one. Its primary
            // notices that, and begins another run.
            guard run.basis == stream.head?.id ?? 0, run.manifest >= closingManifest else { return }
            begin(run, in: &stream, state)
        }
        streams[stream.id] = stream
    }

    /// Lists a new run, and interrupts the window if the archive lacks writes before it.
    ///
    /// After a gap, later times need a new base. A spare shard is the exception: it has never had a
    /// slot, and its stream will have a whole copy of each slot that it gets. If the shard has
    /// restarted without keys, the old base still works, because the replay begins with an empty
    /// store there. But the last writes before that restart may be missing, so the span ends.
    private mutating func begin(
        _ run: StreamRun, in stream: inout ShardStream, _ state: ClusterState
    ) {
        var listed = ListedRun(run)
        listed.origin = stream.origin(of: run)
        if listed.origin != .continuation { stream.floor = run.start + TimeMark.byteCount }
        switch listed.origin {
        case .continuation: break
        case .gap:
            if Mutant.gapIgnored.isPlanted { break }
            let isSpare = stream.slotsChangedIn == 0 && !state.hasRunningMigration
            if !isSpare { noteGap() }
        case .empty:
            let isNeeded = neededStreams(in: state).map(\.id).contains(stream.id)
            if stream.isOpen, isNeeded { isSpanOpen = false }
        }
        listed.epoch = epoch
        listed.manifest = number
        stream.runs.append(listed)
        stream.isOpen = true
    }

    /// Records a gap in the archived writes. Backups still waiting for writes cannot become bases.
    private mutating func noteGap() {
        epoch = number
        isSpanOpen = false
        for index in backups.indices where backups[index].base?.startTime == nil {
            backups[index].base = nil
        }
    }

    // MARK: The window

    /// Enables point-in-time recovery from each backup whose concurrent writes are all archived.
    private mutating func coverBases() {
        for index in backups.indices {
            guard let base = backups[index].base, base.startTime == nil else { continue }
            let coverage = base.ends.map { streams[$0.history.shard]?.coverage(of: $0) ?? .lost }
            if coverage.contains(.lost) { backups[index].base = nil }
            guard coverage.allSatisfy({ $0 == .covered }) else { continue }
            // Take the latest time: a new primary's segments may end before its predecessor's.
            let runs = base.ends.flatMap { streams[$0.history.shard]?.runsSinceGap ?? [] }
            backups[index].base?.startTime = runs.map(\.run.knownTime).max()
            for end in base.ends {
                streams.update(end.history.shard) { stream in
                    let last = stream.runs.lastIndex { $0.run.history == end.history } ?? 0
                    // The offset means nothing if the shard has since restarted without keys.
                    guard !stream.runs[(last + 1)...].contains(where: { $0.origin == .empty })
                    else { return }
                    stream.floor = max(stream.floor, end.offset)
                }
            }
        }
    }

    private mutating func extendWindow(in state: ClusterState) {
        // A shard was removed before its slots got a new owner. Its last writes will never arrive.
        guard holders(in: state).allSatisfy({ streams[$0]?.isLive == true }) else {
            isSpanOpen = false
            return
        }
        let needed = neededStreams(in: state)
        let times = needed.compactMap { $0.head?.knownTime }
        guard times.count == needed.count, let earliest = times.min(), let latest = times.max()
        else { return }
        if isSpanOpen, spans[spans.count - 1].startsFarAfter(latest) {
            // The window's last range starts in the future: a shard's clock was ahead, and the
            // shard lost its slots before it reported a corrected time. The base backup has that
            // wrong time too, so a new backup is needed.
            noteGap()
        } else if isSpanOpen {
            var end = earliest
            if Mutant.windowAhead.isPlanted { end = latest + 1_000 }
            spans[spans.count - 1].end = max(spans[spans.count - 1].end, end)
        } else if needed.allSatisfy(\.isCaughtUp) {
            // A restore to these times would lack the keys that are still being recovered.
            guard state.shardRecoveries.isEmpty, state.slotsInRecovery.isEmpty else { return }
            openSpan(reached: earliest...latest)
        }
    }

    /// Begins a new range (span) of the restorable window, if a base backup follows the last gap.
    ///
    /// The span starts at the time of the shard that is furthest ahead, because only then is every
    /// shard past whatever has ended the last span. It ends at the time of the shard that is
    /// furthest behind, so it may be empty until the next manifest.
    ///
    /// - Parameter reached: The times up to which the archive has the streams of those two shards.
    private mutating func openSpan(reached: ClosedRange<Int64>) {
        guard let baseStart = base(at: .max - 1, in: epoch)?.base?.startTime else { return }
        if hasLeapt(over: reached) { dropTimes(from: reached.lowerBound) }
        let afterLastSpan = spans.last.map { $0.end + 1 } ?? .min
        // Do not resume the window while a shard's clock is far behind the window's end.
        if TimeMark.isSetback(from: afterLastSpan, to: reached.lowerBound) { return }
        spans.removeAll { $0.end < $0.start }
        let start = max(baseStart, reached.upperBound, afterLastSpan)
        spans.append(RestorableSpan(start: start, end: reached.lowerBound, epoch: epoch))
        isSpanOpen = true
    }

    /// Whether the clocks once leapt forward over these times, and have been corrected since.
    ///
    /// The times then lie in a gap of the window, and the span after that gap is far in the future.
    /// If that span stayed, no new one could begin until the real time had passed it.
    private func hasLeapt(over times: ClosedRange<Int64>) -> Bool {
        let future = spans.dropFirst().first {
            TimeMark.isSetback(from: $0.start, to: times.upperBound)
        }
        guard let future, let past = spans.last(where: { $0.start < future.start }) else {
            return false
        }
        return past.end < times.lowerBound
    }

    /// Stops waiting for the streams of former owners that lag too far behind. A shard without
    /// slots may never archive its last writes. The new owners have those writes, so a gap is
    /// better than a window that stops growing.
    private mutating func giveUpFormerOwners(in state: ClusterState, answering: [ShardID]) {
        // How far a stream may lag behind the others, in milliseconds. A shard that answers gets
        // more time, because it may be working off a backlog.
        let silentLimit: Int64 = 5_000
        let slowLimit: Int64 = 120_000
        let holders = self.holders(in: state)
        let needed = neededStreams(in: state)
        let times = needed.filter { holders.contains($0.id) }.map { $0.head?.knownTime ?? 0 }
        guard let reached = times.min(), reached > 0 else { return }
        for stream in needed where !holders.contains(stream.id) {
            let limit = answering.contains(stream.id) ? slowLimit : silentLimit
            let known = stream.head?.knownTime ?? spans.last?.end ?? 0
            // Also stop waiting for a silent shard whose clock was far ahead, because the others
            // would take that long to pass its last timestamp.
            let isLostAhead =
                !answering.contains(stream.id) && TimeMark.isSetback(from: known, to: reached)
            guard reached - known > limit || isLostAhead else { continue }
            streams.update(stream.id) { $0.slotsChangedIn = 0 }
            isSpanOpen = false
        }
    }

    /// Gives up point-in-time recovery from a backup that still needs a lost shard's writes. It
    /// would wait for ever, and no other backup would start meanwhile.
    private mutating func dropHopelessBases(in state: ClusterState, answering: [ShardID]) {
        let expected = neededStreams(in: state).map(\.id) + answering
        for index in backups.indices {
            guard let base = backups[index].base, base.startTime == nil else { continue }
            let isHopeless = base.ends.contains {
                !expected.contains($0.history.shard)
                    && streams[$0.history.shard]?.coverage(of: $0) == .waiting
            }
            if isHopeless { backups[index].base = nil }
        }
    }

    /// The shards from which a restore of the present moment would take keys.
    ///
    /// The last owner of an unassigned slot is among them. Suppose that a shard dies while the
    /// location is away, and an operator unassigns its slots. The other shards then catch up. If
    /// only they counted, the window would grow over the outage, and a restore to a time in it
    /// would silently bring the dead shard's keys as they were before the outage.
    private func holders(in state: ClusterState) -> Set<ShardID> {
        var shards = Set(state.slots.runs.map(\.shard) + state.openSlots.map(\.target))
        if Mutant.lostShardForgotten.isPlanted { return shards }
        if !state.slots.isComplete { shards.formUnion(lastOwners(of: state.slots.unassigned)) }
        return shards
    }

    /// The shards that have keys, and those whose last writes the archive still lacks.
    private func neededStreams(in state: ClusterState) -> [ShardStream] {
        let holders = self.holders(in: state)
        return streams.filter { $0.isLive && (holders.contains($0.id) || !$0.isCaughtUp) }
    }

    /// Whether to start a new base backup for point-in-time recovery now. One is needed if there is
    /// none, an object was found damaged, or the last one is old or has many writes to replay.
    ///
    /// - Parameter interval: The age at which a base is replaced, in milliseconds.
    package func wantsBase(in state: ClusterState, interval: Int64, at now: Int64) -> Bool {
        guard state.archivesStreams, state.slots.isComplete, running.isEmpty,
            quietManifest >= epoch,
            neededStreams(in: state).allSatisfy({ $0.head != nil })
        else { return false }
        guard let last = backups.last(where: { $0.base?.epoch == epoch }), let base = last.base
        else { return true }
        let age = now - last.finishedAt
        if hasDamage(unrepairedBy: last), max(age, 0) >= min(repairDelay, interval / 24) {
            return true
        }
        let replayed = streams.flatMap(\.runs).filter { $0.manifest > base.anchor }
            .reduce(0) { min($0 + $1.byteCount, ArchiveCounts.limit) }
        let isOutdated = age >= interval || TimeMark.isSetback(from: last.finishedAt, to: now)
        let isReplayLong = replayed > max(4 * last.byteCount, 1 << 30)
        // With many writes to replay, back up early, but at most 24 times per interval.
        return isOutdated || (isReplayLong && age >= interval / 24)
    }
}

extension RestorableSpan {
    /// Whether the span is still empty, and its start is far ahead of the given time.
    fileprivate func startsFarAfter(_ time: Int64) -> Bool {
        end < start && TimeMark.isSetback(from: start, to: time)
    }
}

extension ShardStream {
    /// Returns whether a new run of segments continues this stream or follows a gap. Two causes of
    /// a gap are known only to the leader: a failover has lost writes that a base backup already
    /// has, or the new primary's clock is far behind the old one's.
    fileprivate func origin(of run: StreamRun) -> StreamRun.Origin {
        let forksTooEarly = run.origin == .continuation && run.fork < floor
        let isSetBack = TimeMark.isSetback(from: runs.last?.run.knownTime ?? 0, to: run.startTime)
        return forksTooEarly || isSetBack ? .gap : run.origin
    }
}

extension ClusterState {
    /// Whether a recovery still had to restore some of these slots after that entry.
    fileprivate func wasRecovering(_ slots: SlotSet, at index: Revision) -> Bool {
        jobs.contains { job in
            guard let request = job.recoveryRequest, request.source != .empty,
                request.parts.contains(where: { $0.revision < index })
            else { return false }
            let wasRunning = job.status == .running || index < job.revision
            let missing = wasRunning ? request.slots : closedSlots(of: job.id)
            return !missing.intersection(slots).isEmpty
        }
    }

    fileprivate var hasRunningMigration: Bool {
        jobs.contains { if case .migration = $0.kind { $0.status == .running } else { false } }
    }
}
