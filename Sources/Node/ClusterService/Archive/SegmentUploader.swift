import ArchiveReplay
import ClusterEngine
import EmberCluster
import KeyArchive
import Synchronization

/// A primary's loop over its `StreamArchiver`, which uploads the shard's stream in segments (see
/// "The archive" in KeyArchive/DESIGN.md).
struct SegmentUploader {
    let service: ClusterService
    let archive: NodeArchive

    /// How often the primary rechecks that its archive has the leader's last manifest, as a
    /// multiple of ``ArchiveSettings/interval``. The directory may have been unmounted.
    private static let confirmationDistance = 10

    func run() async {
        let archiver = StreamArchiver(
            of: archive.stream, to: archive.location, archive.settings.archiver)
        var confirmedUntil = Instant.zero
        var pace = SegmentPace()
        while service.isRunning {
            let view = service.view
            let start = service.now()
            var pause = archive.settings.interval
            var hasMore = false
            var trouble: String?
            if let shard = view.ledShard, view.state.archivesStreams {
                do throws(ArchiveError) {
                    if confirmedUntil <= service.now() {
                        try await archive.confirmLocation(of: view.state)
                        confirmedUntil = service.deadline(
                            archive.settings.interval * Self.confirmationDistance)
                    }
                    let isAsked = archive.state.withLock {
                        exchange(&$0.isAskedToCatchUp, with: false)
                    }
                    let period = pace.period(of: shard, in: view.state, isAsked: isAsked, at: start)
                    hasMore = try await archiver.step(
                        of: shard, in: view.state, drawing: service.control.randomNumber(),
                        oncePer: period)
                    // Shorten the pause to `archive_interval_ms` only after a success, so that a
                    // low setting does not speed up the retries after an error.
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
            if !hasMore, service.now() < next {
                await service.control.sleep(for: service.now().duration(to: next))
            }
        }
    }
}

extension ClusterView {
    /// The shard whose primary this node is; nil while it replays its log.
    var ledShard: ShardID? {
        guard remembered == nil, isStable, let shard = selfNode?.shard else { return nil }
        return state.shards[shard]?.primary == selfID ? shard : nil
    }
}
