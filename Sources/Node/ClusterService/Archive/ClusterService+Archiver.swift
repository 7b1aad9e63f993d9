// A primary's loop over its `StreamArchiver` (see "The archive" in KeyArchive/DESIGN.md).

import ArchiveReplay
import ClusterEngine
import EmberCluster
import KeyArchive
import Synchronization

extension ClusterService {
    /// The location is confirmed again after this many intervals, because its directory may have
    /// been unmounted.
    private static let confirmationDistance = 10

    func archiveStream() async {
        guard let archive else { return }
        let archiver = StreamArchiver(
            of: archive.stream, to: archive.location, archive.settings.archiver)
        var confirmedUntil = Instant.zero
        var pace = SegmentPace()
        while isRunning {
            let view = view
            let start = now()
            var pause = archive.settings.interval
            var hasMore = false
            var trouble: String?
            if let shard = view.ledShard, view.state.archivesStreams {
                do throws(ArchiveError) {
                    if confirmedUntil <= now() {
                        try await confirmLocation(of: view.state)
                        confirmedUntil = deadline(
                            archive.settings.interval * Self.confirmationDistance)
                    }
                    let isAsked = archive.state.withLock {
                        exchange(&$0.isAskedToCatchUp, with: false)
                    }
                    let period = pace.period(of: shard, in: view.state, isAsked: isAsked, at: start)
                    hasMore = try await archiver.step(
                        of: shard, in: view.state, drawing: control.randomNumber(), oncePer: period)
                    // A short interval does not make the retries after an error any faster.
                    pause = min(pause, view.state.settings.archiveInterval)
                } catch {
                    if case .interrupted = error {} else { trouble = "\(error)" }
                }
            } else {
                archiver.stop()
            }
            archive.state.withLock { [run = archiver.run, trouble] in
                $0.run = run
                $0.trouble = trouble
            }
            let next = start.advanced(by: pause)
            if !hasMore, now() < next { await control.sleep(for: now().duration(to: next)) }
        }
    }

    /// This node's answer to ``ArchiveQuestion/run``.
    func reportRun() -> ArchiveAnswer {
        guard let archive else {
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
}

extension ClusterView {
    /// The shard whose primary this node is; nil while it replays its log.
    var ledShard: ShardID? {
        guard remembered == nil, isStable, let shard = selfNode?.shard else { return nil }
        return state.shards[shard]?.primary == selfID ? shard : nil
    }
}
