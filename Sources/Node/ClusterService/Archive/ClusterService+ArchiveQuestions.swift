// The questions of one node to the others about the archive: for a restore point, and for dry runs.
// `ArchiveResponder` answers them.

import ArchiveReplay
import ClusterEngine
import EmberCluster
import KeyArchive
import RDBFormat

/// What a restore would change in one shard.
struct ShardPreview {
    let shard: ShardID
    /// The slots that ``counts`` covers.
    let slots: SlotSet
    let counts: ArchiveCounts
    /// Examples of the keys that the restore would replace.
    let replaced: [[UInt8]]
}

extension ClusterService {
    /// How often a restore point is attempted. An attempt fails if slots change owners during the
    /// pause, or a primary is late.
    private static let pauseAttemptLimit = 5

    // MARK: Restore points

    /// Writes a marker into the replication stream of every shard, so that the markers form one
    /// consistent moment. First all primaries pause writes, and then each writes its marker and
    /// resumes. So no write before a marker can depend on a write after another shard's marker.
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
            await control.sleep(for: ArchiveResponder.pauseLimit)
        }
        throw .notReady("the restore point was not created, because \(blocker)")
    }

    // MARK: Dry runs

    /// Tests that all nodes use the same archive: writes an object, has each node read it, and
    /// removes it.
    ///
    /// - Returns: The members that cannot read it, with the reason. One that is down is left out.
    ///   Also the error of the removal, if that has failed.
    func probeLocation(
        in view: ClusterView
    ) async throws(ClusterError) -> (blockers: [JobBlocker], removalError: ArchiveError?) {
        let name = ArchiveNames(of: view.state.id).probe(
            control.randomNumber(), after: view.state.archive.summary.manifest)
        let location = try await withArchive { archive throws(ArchiveError) in
            try await archive.location.writing(at: view.state.featureLevel).writeProbe(name)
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

    /// Asks each primary to count the keys that the restore would change. Counting stops after
    /// ``ArchiveQuestion/previewTime``.
    ///
    /// - Returns: The counts of each shard that has answered.
    /// - Throws: The first error of a primary, such as a damaged object.
    func preview(
        _ request: RestoreRequest, in view: ClusterView
    ) async throws(ClusterError) -> [ShardPreview] {
        let shards = view.state.owners(of: request.slots)
        let answers = await survey(
            .archive(.preview(request)), of: shards.map(\.primary), in: view, width: .max)
        var found: [ShardPreview] = []
        for shard in shards {
            switch answers[shard.primary] {
            case .archive(.counts(let slots, let counts, let replaced))?:
                found.append(
                    ShardPreview(shard: shard.id, slots: slots, counts: counts, replaced: replaced))
            case .archive(.failed(let error))?: throw error
            default: continue
            }
        }
        return found
    }

    /// Examples of those among the keys that the cluster has. Primaries that do not answer are
    /// left out.
    func examples(among keys: [SampleKey], in view: ClusterView) async -> [[UInt8]] {
        var names: [[UInt8]] = []
        for shard in view.state.shards where names.count < KeyJobResult.sampleLimit {
            let own = keys.filter {
                view.state.slots.owner(of: keySlot($0.name, in: $0.database)) == shard.id
            }
            guard !own.isEmpty else { continue }
            let answers = await survey(.archive(.find(own)), of: [shard.primary], in: view)
            if case .archive(.counts(_, _, let found))? = answers[shard.primary] { names += found }
        }
        return ArchiveResponder.examples(of: names)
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
}
