import ArchiveReplay
import ClusterEngine
import EmberCluster
import KeyArchive
import RDBFormat
import Synchronization

/// Answers the questions about the archive that other nodes, or this node itself, send to this
/// node.
struct ArchiveResponder {
    let service: ClusterService

    /// The longest that a primary pauses writes while a restore point is created. Writes then
    /// resume even if the node that creates the restore point has failed.
    static let pauseLimit = Duration.milliseconds(500)

    func answer(_ question: ArchiveQuestion) async -> ArchiveAnswer {
        if question == .run { return reportRun() }
        if case .find(let keys) = question { return await find(keys) }
        do throws(ArchiveError) {
            let archive = try service.requireArchive()
            switch question {
            case .run: return reportRun()
            case .find(let keys): return await find(keys)
            case .catchUp:
                archive.state.withLock { $0.isAskedToCatchUp = true }
                return .done
            case .probe(let name):
                guard name.hasPrefix(ArchiveNames(of: service.view.state.id).folder),
                    !name.contains(".")
                else {
                    throw .refused(
                        """
                        cannot test access to the archive: the test object is outside this \
                        cluster's folder
                        """)
                }
                try await archive.location.readProbe(name)
                return .done
            case .damage:
                let maintainer = ArchiveMaintainer(service: service, archive: archive)
                return maintainer.reportUnrecordedDamage()
            case .outage:
                archive.state.withLock { [time = service.now()] in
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

    /// Answers ``ArchiveQuestion/run``: reports the segments that this primary has uploaded, or why
    /// it cannot upload any.
    private func reportRun() -> ArchiveAnswer {
        guard let archive = service.archive else {
            return .run(nil, trouble: "the node was started without --archive-url")
        }
        guard archive.stream.hasAppendOnlyLog else {
            let trouble = """
                continuous archiving requires persistence, which is disabled on this node; start \
                the node with --persistence, or set continuous_archive to false
                """
            return .run(nil, trouble: trouble)
        }
        return archive.state.withLock { .run($0.run, trouble: $0.trouble) }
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
        let view = service.view
        let end = service.deadline(ArchiveQuestion.previewTime)
        var counted = SlotSet()
        var counts = ArchiveCounts()
        var replaced: [[UInt8]] = []
        do throws(ArchiveError) {
            let reader = try await service.reader(of: request.reading, for: request, in: archive)
            reader.checkpoint = { () throws(ArchiveError) in
                if end <= service.now() { throw .interrupted("timed out reading the archive") }
            }
            let slots = view.state.slots(servedBy: view.selfID).intersection(request.slots)
            try await reader.read(slots, matching: request.pattern) { batch in
                let found = await count(batch, replacing: request.onConflict == .replace)
                counts.add(found.counts)
                replaced = Self.examples(of: replaced + found.replaced)
                counted = counted.union(batch.finished)
                return true
            }
        } catch {
            await service.notifyScrubber(of: error)
            guard case .interrupted = error else { return .failed(error.clusterError) }
        }
        return .counts(counted, counts, replaced: replaced)
    }

    private func find(_ wanted: [SampleKey]) async -> ArchiveAnswer {
        let existing = await service.keys.perform { [keys = service.keys] in
            wanted.filter { keys.describe($0.name, in: $0.database) != nil }.map(\.name)
        }
        return .counts(SlotSet(), ArchiveCounts(), replaced: Self.examples(of: existing))
    }

    /// The first names, each cut as a sample of a key job is.
    static func examples(of names: [[UInt8]]) -> [[UInt8]] {
        names.prefix(KeyJobResult.sampleLimit).map {
            Array($0.prefix(KeyJobResult.sampleByteLimit + 1))
        }
    }

    private func count(
        _ batch: KeyBatch, replacing: Bool
    ) async -> (counts: ArchiveCounts, replaced: [[UInt8]]) {
        let time = service.wallMilliseconds()
        let alive = batch.keys.filter {
            !$0.isContinuation && ($0.expiry == 0 || $0.expiry >= time)
        }
        let names = await service.keys.perform { [keys = service.keys] in
            alive.filter { keys.describe($0.name, in: $0.database) != nil }.map(\.name)
        }
        let existing = names.count
        var counts = ArchiveCounts()
        counts.keyCount = batch.keyCount
        counts.byteCount = batch.byteCount
        counts.expiredCount = batch.keyCount - alive.count
        counts.createdCount = alive.count - existing
        if replacing { counts.replacedCount = existing } else { counts.keptCount = existing }
        return (counts, replacing ? Self.examples(of: names) : [])
    }
}
