import ArchiveReplay
import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import KeyArchive
import Keyspace
import ShardReplication

/// Compares the archive with what the stores really held (see "The archive" in
/// KeyArchive/DESIGN.md). It reads the location every second, and at the end of the faults. The
/// manual says that "damage to one object deletes nothing else", so these audits put the damaged
/// objects back, and excuse nothing. The last audit leaves them damaged.
///
/// - A time of the window restores each slot as its owner had it at its mark. A slot that has left
///   is as it was last, and an open slot has both halves.
/// - That mark is the last one not after the time, in the history that served. Marks have the time
///   of their clock, follow each write soon, and stand before each flush.
/// - A key that was there all the time is in every backup and at every time.
/// - A backup has each slot once, as it was at its offset. No write before a restore point has
///   begun after a write behind it.
/// - The location has all that the last manifest lists, and no object changes.
/// - ``World/finishArchive()`` checks that the archive catches up.
/// - ``WindowChecker`` checks gaps and retention.
/// - The archive holds up no write.
///
/// Confined to the thread that runs the world.
final class ArchiveChecker: Checker, @unchecked Sendable {
    private struct Write {
        let position: HistoryPosition
        let begin: Int64
        let end: Int64
    }

    /// Marks follow writes within 100 ms, if the data thread runs. In nanoseconds.
    private static let markDelayLimit: Int64 = 500_000_000
    /// An append-only log measures its room every second. A pause of its process may come between.
    private static let releaseLimit: Int64 = 8_000_000_000

    /// A primary learns within this time that the archive is on again, or it has no lease.
    private static let resumptionLimit: Int64 = 2_000_000_000
    /// Between two writes of all clients, while only the location fails.
    private static let silenceLimit: Int64 = 2_000_000_000

    private var log = LogReplay()
    private var holders = History.watchedSlots.map { _ in [SlotHolders]() }
    private var writes: [Write] = []
    /// By the number of the node: when its first write without a mark could have got one.
    private var unmarkedSince: [Int: Int64] = [:]
    /// By the number of the node: since when its append-only log has had kept files, and no room.
    private var heldUpSince: [Int: Int64] = [:]
    /// The end of the last slow work of any thread.
    private var busyUntil: Int64 = 0
    private var nextAudit: Int64 = 0
    private var random: SplitMix64?
    private let comparison = KeyComparison()
    private var checkedBackups: Set<JobID> = []
    private var checkedPoints: Set<RestorePoint> = []
    /// As of the last ``checkObjects(of:at:)``.
    private var listed: ListedObjects?
    /// When the log last said that primaries write no marks.
    private var lastSuspension: Int64?
    private var isSuspended = false

    // MARK: The log

    func stepped(_ node: SimNode, in world: World) {
        guard world.storage.archive != nil, let process = node.process,
            process.summary.identity.cluster == world.cluster
        else { return }
        if let entries = log.advance(to: process), let state = log.state {
            for entry in entries { noteHolders(in: entry.after) }
            noteHolders(in: state)
            isSuspended = !state.archivesStreams
        }
        if isSuspended { lastSuspension = world.time }
        checkAdmission(at: node, process, in: world)
        checkSilence(at: process, in: world)
        for other in world.nodes where unmarkedSince[other.index] != nil {
            checkMarkDelay(at: other, in: world)
        }
        guard world.time >= nextAudit, !world.isWorkloadOver else { return }
        nextAudit = world.time + 1_000_000_000
        audit(count: 2, in: world)
    }

    private func noteHolders(in state: ClusterState) {
        for (index, slot) in state.settings.keyspace.watchedSlots.enumerated() {
            let shards = [state.slots.owner(of: slot), state.openSlots[slot]?.target]
                .compactMap(\.self)
            guard !shards.isEmpty, shards != holders[index].last?.shards else { continue }
            holders[index].append(SlotHolders(revision: state.revision, shards: shards))
        }
    }

    // MARK: Primaries

    func executed(
        _ commands: [[[UInt8]]], on database: Database?, _ reply: [UInt8], since begin: Int64,
        by node: SimNode, in world: World
    ) {
        guard world.storage.archive?.recorder.hasAppended(node) == true,
            let position = node.process?.replicator.store.position
        else { return }
        writes.append(Write(position: position, begin: begin, end: world.time))
        unmarkedSince[node.index] = unmarkedSince[node.index] ?? world.time
    }

    func ended(_ node: SimNode, in world: World) {
        unmarkedSince[node.index] = nil
        heldUpSince[node.index] = nil
    }

    /// The node has written a mark in this event.
    func marked(_ cut: StreamCut, by node: SimNode, in world: World) {
        world.trace(.replication, node, cut.offset) { cut.text }
        unmarkedSince[node.index] = nil
        // A mark of the kind `point` may carry the time of another primary.
        let clock = node.clock.wallMilliseconds(at: world.time)
        if cut.mark.kind != .point, cut.mark.time > clock + ArchivePlan.setback / 4 * 3 {
            world.fail(
                .wrongRestoreMark, "the \(cut.text) has not followed its clock back to \(clock)")
        }
        // Marks of one millisecond are spread over the next ones.
        let error = abs(cut.mark.time - world.wallMilliseconds)
        guard error > world.largestWallError + 50 else { return }
        world.fail(.wrongRestoreMark, "the \(cut.text) is written at \(world.wallMilliseconds)")
    }

    /// The node has removed all keys, or those of a database, in this event. The stream is recorded
    /// up to that unit.
    func flushed(_ stream: RecordedStream, at node: SimNode, in world: World) {
        guard let last = stream.marks.last, !world.isWorkloadOver,
            world.time > (lastSuspension ?? 0) + Self.resumptionLimit
        else { return }
        // Flushes share a mark until the clock has passed it.
        let isShared = last.cut.mark.time >= node.clock.wallMilliseconds(at: world.time)
        if last.cut.mark.kind == .flush, isShared || last.effectEnd == stream.effectEnd { return }
        world.fail(.wrongRestoreMark, "n\(node.index) removes all keys without a mark")
    }

    private func checkMarkDelay(at node: SimNode, in world: World) {
        guard var since = unmarkedSince[node.index], let process = node.process else { return }
        let mayMark =
            !node.isPaused && process.published.view.state.archivesStreams
            && process.replicator.assignment?.isPrimary == true && !process.replicator.isPaused
            && process.published.leaseDeadline > node.clock.now(at: world.time)
            && !process.published.effects.refusesWrites
        since = max(mayMark ? since : world.time, process.busyUntil, process.dataThread.lastTask)
        unmarkedSince[node.index] = process.replicator.assignment?.isPrimary == true ? since : nil
        guard world.time > since + Self.markDelayLimit else { return }
        world.fail(
            .wrongRestoreMark, "n\(node.index) has written no mark since \(seconds(since)) s")
    }

    /// Files that are kept for the archive give way before a write has to wait for room.
    private func checkAdmission(at node: SimNode, _ process: SimProcess, in world: World) {
        guard let disk = process.keyDisk else { return }
        let isHeldUp = disk.admission.requestByteLimit == 0 && disk.keptByteCount > 0
        let since = heldUpSince[node.index] ?? world.time
        heldUpSince[node.index] = isHeldUp ? since : nil
        guard isHeldUp, world.time > since + Self.releaseLimit else { return }
        world.fail(
            .archiveBlocksWrites,
            "n\(node.index) has kept files and no room since \(seconds(since)) s")
    }

    /// Clients go on while only the location fails. A slow command may hold all of them up.
    private func checkSilence(at process: SimProcess, in world: World) {
        guard let last = writes.last, !world.isWorkloadOver else { return }
        busyUntil = max(busyUntil, process.busyUntil, process.dataThread.busyUntil)
        guard world.time > max(last.end, busyUntil) + Self.silenceLimit,
            world.plan.failsOnlyInArchive
        else { return }
        world.fail(.archiveBlocksWrites, "no client has written since \(seconds(last.end)) s")
    }

    func finished(in world: World) {
        guard world.plan.archive != nil else { return }
        if comparison.counts.unknown * 2 >= comparison.counts.all {
            world.fail(
                .restoredKeysWrong, "too few restored slots could be compared: \(comparison.counts)"
            )
        }
        guard world.plan.clients.data > 0, world.plan.failsOnlyInArchive, writes.isEmpty else {
            return
        }
        world.fail(.archiveBlocksWrites, "no client has written anything")
    }

    // MARK: The location

    /// Calls `body` with the last manifest, in a copy of the location. The task takes no time.
    private func inspect(
        in world: World, isRepaired: Bool = true,
        _ body: @escaping @Sendable (Catalog, ArchiveLocation) async throws(ArchiveError) -> Void
    ) {
        guard let state = log.state, let location = world.copyOfLocation(isRepaired: isRepaired)
        else { return }
        world.spawn { [self] in
            do throws(ArchiveError) {
                guard let last = try await location.catalog(of: state.id) else { return }
                // The manual: "If the archive's storage is full, delete backups or shorten
                // `archive_window_ms`. Both work even while nothing can be written there."
                let catalog = last.applyingRemovals(of: state)
                if isRepaired { try await checkObjects(of: catalog, at: location) }
                try await body(catalog, location)
            } catch {
                if isRepaired, case .missing = error { world.fail(.archiveObjectLost, "\(error)") }
                world.fail(.restoredKeysWrong, "the archive cannot be read: \(error)")
            }
        }
    }

    func removedObjects(in world: World) { inspect(in: world) { _, _ in } }

    private func checkObjects(
        of catalog: Catalog, at location: ArchiveLocation
    ) async throws(ArchiveError) {
        let objects = try await ListedObjects(of: catalog, at: location)
        for object in objects.all {
            _ = try await location.store.read(object.name, from: 0, count: 1)
        }
        listed = objects
    }

    /// Nil before the first manifest. Do not call it from a task.
    func listedObjects(in world: World) -> ListedObjects? {
        inspect(in: world) { _, _ in }
        world.executor.drain()
        return listed
    }

    /// Those of the objects that are still there, and are of no use. Call it between two events.
    func garbage(among names: [String], in world: World) -> [String] {
        guard let objects = listedObjects(in: world) else { return names }
        let listed = Set(objects.all.map(\.name))
        let catalog = objects.catalog
        // A part that was written in vain goes with its backup. Some manifests stay for readers.
        let kept = catalog.backups.map { catalog.folder(of: $0).index.dropLast("backup".count) }
        let oldest = catalog.number - min(catalog.number, 3 * Catalog.keptManifestCount)
        var earlier = catalog
        earlier.number = oldest + Catalog.keptManifestCount
        guard let stored = world.storage.archive?.bucket.objects else { return [] }
        let lastSweep = stored.names.last { $0.hasPrefix(catalog.names.sweeps) }
        return names.filter { name in
            guard stored[name] != nil, name != lastSweep else { return false }
            guard
                [catalog.names.manifests, catalog.names.signposts].contains(where: name.hasPrefix)
            else { return !listed.contains(name) && !kept.contains(where: name.hasPrefix) }
            // The manual: with versioning, one that a former leader writes again may stay.
            return earlier.isGarbage(name) && !stored.hasMarker(name)
        }
    }

    /// Restores what the archive calls restorable from the location as it is, with all its damage.
    func auditRestorable(in world: World) {
        inspect(in: world, isRepaired: false) { [self] catalog, location throws(ArchiveError) in
            var random = SplitMix64(seed: drawSeed(in: world))
            try await makeAudit(of: catalog, at: location, in: world)?.checkRestorable(&random)
        }
    }

    /// Restores `latest` after the survivors of a lost quorum have taken the archive over.
    func auditLatest(in world: World) {
        inspect(in: world) { [self] catalog, location throws(ArchiveError) in
            guard let state = log.state, let end = catalog.window.last?.end,
                let reading = try await location.reading(at: end, in: catalog)
            else { return world.fail(.archiveNotTakenOver, "the archive has no latest time") }
            world.checker(ArchiveTakeoverChecker.self)?.check(latest: reading, in: state, world)
            var random = SplitMix64(seed: drawSeed(in: world))
            try await makeAudit(of: catalog, at: location, in: world)?.check(at: end, &random)
        }
    }

    private func makeAudit(
        of catalog: Catalog, at location: ArchiveLocation, in world: World
    ) -> ArchiveAudit? {
        guard let recorder = world.storage.archive?.recorder else { return nil }
        return ArchiveAudit(
            catalog: catalog, location: location, recorder: recorder, holders: holders,
            skew: 2 * world.largestWallError, comparison: comparison, world: world)
    }

    /// Restores so many times of the window, and the backups and points that are new.
    func audit(count: Int, in world: World) {
        inspect(in: world) { [self] catalog, location throws(ArchiveError) in
            guard let audit = makeAudit(of: catalog, at: location, in: world) else { return }
            var random = SplitMix64(seed: drawSeed(in: world))
            checkWindow(of: catalog, in: world)
            for backup in catalog.backups where checkedBackups.insert(backup.id).inserted {
                try await audit.check(backup, &random)
            }
            if world.isWorkloadOver { checkedPoints = [] }
            for point in catalog.points {
                guard let reading = catalog.reading(of: point), checkedPoints.insert(point).inserted
                else { continue }
                checkOrder(at: point, in: world)
                try await audit.check(reading, &random)
            }
            for _ in 0..<count where !catalog.recordedWindow.isEmpty {
                try await audit.check(at: drawTime(in: catalog, audit.recorder, &random), &random)
            }
            guard world.isWorkloadOver, !catalog.flushes.isEmpty else { return }
            try await audit.check(flushAt: random.pick(catalog.flushes).time, &random)
        }
    }

    private func drawSeed(in world: World) -> UInt64 {
        var next = random ?? world.streams.stream("audits")
        defer { random = next }
        return next.next()
    }

    /// Most mistakes show at the ends of the window, and where owners or primaries change.
    private func drawTime(
        in catalog: Catalog, _ recorder: StreamRecorder, _ random: inout SplitMix64
    ) -> Int64 {
        let span = random.pick(catalog.recordedWindow)
        let changes = recorder.streams.flatMap { stream in
            let marks = stream.marks.map(\.cut.mark)
            return marks.indices.filter {
                $0 == 0 || marks[$0].kind != .periodic
                    || marks[$0].revision != marks[$0 - 1].revision
            }.map { marks[$0].time }
        }.filter { span.start < $0 && $0 <= span.end }
        switch random.below(8) {
        case 0: return span.start
        case 1, 2: return span.end
        case 3..<6 where !changes.isEmpty: return random.pick(changes) - random.pick([0, 0, 1])
        default: return span.start + Int64(random.below(Int(span.end - span.start) + 1))
        }
    }

    private func checkWindow(of catalog: Catalog, in world: World) {
        let now = world.wallMilliseconds + world.largestWallError + 50
        if let end = catalog.recordedWindow.last?.end, end > now {
            world.fail(.wrongRestoreMark, "the window ends at \(end), which is in the future")
        }
    }

    private func checkOrder(at point: RestorePoint, in world: World) {
        var lastBegin = Int64.min
        var firstEnd = Int64.max
        for write in writes {
            guard let cut = point.cuts.first(where: { $0.history == write.position.history }) else {
                continue
            }
            if write.position.offset <= cut.offset {
                lastBegin = max(lastBegin, write.begin)
            } else {
                firstEnd = min(firstEnd, write.end)
            }
        }
        guard lastBegin > firstEnd else { return }
        world.fail(
            .backupWrong,
            "\(point.id) has a write of \(seconds(lastBegin)) s, and lacks one of "
                + "\(seconds(firstEnd)) s")
    }
}

extension Plan {
    fileprivate var failsOnlyInArchive: Bool {
        schedule.faults.allSatisfy {
            switch $0.action {
            case .bucket, .object, .archive, .jump: true
            default: false
            }
        }
    }
}
