// The questions of one node to the others about the archive: for a restore point, and for dry runs.

import ArchiveReplay
import ClusterEngine
import EmberCluster
import KeyArchive
import RDBFormat
import Synchronization

extension ClusterService {
    /// The longest that a restore point pauses writes, which matters if a node fails in the middle.
    private static let pauseLimit = Duration.milliseconds(500)
    /// How often a restore point is attempted. An attempt fails if slots change owners during the
    /// pause, or a primary is late.
    private static let pauseAttemptLimit = 5

    func answer(_ question: ArchiveQuestion) async -> ArchiveAnswer {
        if question == .run { return reportRun() }
        do throws(ArchiveError) {
            let archive = try requireArchive()
            switch question {
            case .run: return reportRun()
            case .catchUp:
                archive.state.withLock { $0.isAskedToCatchUp = true }
                return .done
            case .probe(let name):
                guard name.hasPrefix(ArchiveNames(of: view.state.id).folder), !name.contains(".")
                else {
                    throw .refused(
                        """
                        cannot test access to the archive: the test object is outside this \
                        cluster's folder
                        """)
                }
                try await archive.location.readProbe(name)
                return .done
            case .damage: return reportUnrecordedDamage(in: archive)
            case .outage:
                archive.state.withLock { [time = now()] in
                    $0.maintenance.noteReportedOutage(
                        at: time, interval: archive.settings.scrubInterval)
                }
                return .done
            case .suspect(let name):
                archive.state.withLock { $0.maintenance.suspect(name) }
                return .done
            case .pause(let token):
                guard await archive.stream.pauseWrites(token, for: Self.pauseLimit) else {
                    throw .interrupted("the node cannot record a restore point at the moment")
                }
                return .done
            case .mark(let token):
                guard let cut = await archive.stream.markPoint(token) else {
                    throw .interrupted(
                        """
                        the brief pause of client writes timed out before the restore point was \
                        recorded
                        """)
                }
                return .cut(cut)
            case .preview(let request):
                return await withTaskExecutorPreference(archive.executor) {
                    await previewHere(request, in: archive)
                }
            }
        } catch {
            return .failed(error.clusterError)
        }
    }

    // MARK: Restore points

    /// Marks one consistent moment in the streams of all shards. First all primaries pause writes,
    /// and then each writes a mark and resumes. So no write before a mark can depend on a write
    /// after another shard's mark.
    ///
    /// - Throws: ``ClusterError/notReady(_:)``, which names a primary that does not take part.
    func cutAllStreams() async throws(ClusterError) -> [StreamCut] {
        var blocker = "slot ownership keeps changing"
        for _ in 0..<Self.pauseAttemptLimit {
            let view = try await linearizableView()
            let state = view.state
            let shards = state.tenures(of: .all).flatMap(\.shards)
            let primaries = state.shards.filter { shards.contains($0.id) }.map(\.primary)
            let token = control.randomNumber()
            let paused = await survey(.archive(.pause(token)), of: primaries, in: view, width: .max)
            let marks = await survey(.archive(.mark(token)), of: primaries, in: view, width: .max)
            let cuts = primaries.compactMap { node -> StreamCut? in
                if case .archive(.done)? = paused[node], case .archive(.cut(let cut))? = marks[node]
                {
                    return cut.mark.revision >= state.revision ? cut : nil
                }
                blocker = """
                    the primary \(state.address(of: node) ?? node.short) did not confirm the \
                    restore point
                    """
                return nil
            }
            let after = try await linearizableView().state
            if cuts.count == primaries.count, after.generations == state.generations,
                after.openSlots == state.openSlots
            {
                return cuts
            }
            await control.sleep(for: Self.pauseLimit)
        }
        throw .notReady("the restore point was not created, because \(blocker)")
    }

    // MARK: Dry runs

    /// Writes an object, has all members read it, and removes it.
    ///
    /// - Returns: The members that cannot read it, with the reason. One that is down is left out.
    ///   Also the error of the removal, if that has failed.
    func probeLocation(
        in view: ClusterView
    ) async throws(ClusterError) -> (blockers: [JobBlocker], removalError: ArchiveError?) {
        let name = ArchiveNames(of: view.state.id).probe(
            control.randomNumber(), after: view.state.archive.summary.manifest)
        let location = try await withArchive { archive throws(ArchiveError) in
            try await archive.location.writeProbe(name)
            return archive.location
        }
        let answers = await survey(.archive(.probe(name)), of: view.state.nodes.map(\.id), in: view)
        let blockers = view.state.nodes.compactMap { node -> JobBlocker? in
            guard case .archive(.failed(let error))? = answers[node.id] else { return nil }
            return JobBlocker(address: node.address.resp, reason: error)
        }
        do { try await location.store.remove([name]) } catch { return (blockers, error) }
        return (blockers, nil)
    }

    /// Has each primary count what the restore would change, for ``ArchiveQuestion/previewTime``.
    ///
    /// - Returns: The counts of each shard that has answered, and the slots that they cover.
    /// - Throws: The first error of a primary, such as a damaged object.
    func preview(
        _ request: RestoreRequest, in view: ClusterView
    ) async throws(ClusterError) -> [(shard: ShardID, slots: SlotSet, counts: ArchiveCounts)] {
        let shards = view.state.owners(of: request.slots)
        let answers = await survey(
            .archive(.preview(request)), of: shards.map(\.primary), in: view, width: .max)
        var found: [(shard: ShardID, slots: SlotSet, counts: ArchiveCounts)] = []
        for shard in shards {
            switch answers[shard.primary] {
            case .archive(.counts(let slots, let counts))?: found.append((shard.id, slots, counts))
            case .archive(.failed(let error))?: throw error
            default: continue
            }
        }
        return found
    }

    /// The databases that may have keys at the moment to be restored, as far as a few seconds of
    /// reading the archive show.
    func usedDatabases(
        of reading: ArchiveReading
    ) async throws(ClusterError) -> (slots: SlotSet, isComplete: Bool) {
        let end = deadline(ArchiveQuestion.previewTime / 2)
        return try await withArchive { archive throws(ArchiveError) in
            let outcome = await withTaskExecutorPreference(archive.executor) {
                () -> Result<(slots: SlotSet, isComplete: Bool), ArchiveError> in
                do throws(ArchiveError) {
                    let reader = try await reader(of: reading, in: archive)
                    reader.checkpoint = { () throws(ArchiveError) in
                        if end <= now() { throw .interrupted("timed out reading the archive") }
                    }
                    return .success(try await reader.usedDatabases())
                } catch {
                    return .failure(error)
                }
            }
            return try outcome.get()
        }
    }

    private func previewHere(_ request: RestoreRequest, in archive: NodeArchive) async
        -> ArchiveAnswer
    {
        guard !archive.state.withLock({ exchange(&$0.isPreviewing, with: true) }) else {
            return .failed(
                .notReady(
                    "another restore dry run is still counting keys; retry when it has finished"))
        }
        defer { archive.state.withLock { $0.isPreviewing = false } }
        let view = view
        let end = deadline(ArchiveQuestion.previewTime)
        var counted = SlotSet()
        var counts = ArchiveCounts()
        do throws(ArchiveError) {
            let reader = try await reader(of: request.reading, for: request, in: archive)
            reader.checkpoint = { () throws(ArchiveError) in
                if end <= now() { throw .interrupted("timed out reading the archive") }
            }
            let slots = view.state.slots(servedBy: view.selfID).intersection(request.slots)
            try await reader.read(slots, matching: request.pattern) { batch in
                counts.add(await count(batch, replacing: request.onConflict == .replace))
                counted = counted.union(batch.finished)
                return true
            }
        } catch {
            await notifyScrubber(of: error)
            guard case .interrupted = error else { return .failed(error.clusterError) }
        }
        return .counts(counted, counts)
    }

    private func count(_ batch: KeyBatch, replacing: Bool) async -> ArchiveCounts {
        let time = wallMilliseconds()
        let alive = batch.keys.filter {
            !$0.isContinuation && ($0.expiry == 0 || $0.expiry >= time)
        }
        let existing = await keys.perform { [keys] in
            alive.count { keys.describe($0.name, in: $0.database) != nil }
        }
        var counts = ArchiveCounts()
        counts.keyCount = batch.keyCount
        counts.byteCount = batch.byteCount
        counts.expiredCount = batch.keyCount - alive.count
        counts.createdCount = alive.count - existing
        if replacing { counts.replacedCount = existing } else { counts.keptCount = existing }
        return counts
    }
}
