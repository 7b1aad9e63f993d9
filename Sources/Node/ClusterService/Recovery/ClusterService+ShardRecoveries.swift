// The leader's loop over the recoveries of lost shards (see
// "An operation can close slots to clients" in DataPath/DESIGN.md). Each step follows from the log
// and the archive alone, so the next leader simply continues.

import ArchiveReplay
import ClusterEngine
import EmberCluster
import KeyArchive

extension ClusterService {
    /// Takes the steps of all recoveries while this node leads, until the task is cancelled or the
    /// node stops.
    package func runShardRecoveries() async {
        let service = acting(for: .node)
        while isRunning {
            let view = await published.view(by: deadline(.seconds(60)), satisfying: \.leadsRecovery)
            guard view.leadsRecovery else { continue }
            var pause = archiveSettings.interval / 20
            for job in view.state.shardRecoveries where isRunning {
                do throws(ClusterError) { try await service.advance(job, in: view.state) } catch {
                    await service.report(error, of: job)
                    pause = archiveSettings.interval
                }
            }
            await control.sleep(for: pause)
        }
    }

    private func advance(_ job: Job, in state: ClusterState) async throws(ClusterError) {
        switch state.nextAction(ofRecovery: job, at: wallMilliseconds()) {
        case .wait: return
        case .changeMember(let change):
            let step = makeJob(.membership(change), createdBy: Job.creator(forRecovery: job.id))
            guard await attempt(.createJob(step)) else { return }
        case .assign:
            // Check the archive first, because assigning the slots invalidates the lost shards' own
            // keys.
            if let request = job.recoveryRequest, request.source == .archive {
                for part in request.parts { _ = try await acceptedReadings(of: part, in: state) }
            }
            try await commit(.steerShardRecovery(job.id, .assign))
        case .restore(let slots, let part):
            var part = part
            part.slots = slots
            guard let first = try await acceptedReadings(of: part, in: state).first else { return }
            var request = RestoreRequest(first.reading)
            request.slots = first.slots
            request.closesSlots = true
            request.onConflict = part.replacesKeys ? .replace : .keep
            let step = makeJob(job.kind, createdBy: "")
            let kind = ShardRecoveryStep.Kind.restore(request, as: step.id, at: step.createdAt)
            guard await attempt(.steerShardRecovery(job.id, kind)) else { return }
        case .end(let status): try await commit(.endJob(job.id, status, at: wallMilliseconds()))
        }
        if !job.blockers.isEmpty { try await commit(.blockJob(job.id, [])) }
    }

    /// Commits a step that another change may have overtaken. A refusal does not end the job,
    /// because the next round chooses its step anew.
    private func attempt(_ command: ClusterCommand) async -> Bool {
        if (try? await commit(command)) != nil { return true }
        await control.sleep(for: archiveSettings.interval / 4)
        return false
    }

    /// Records the error of a step. A permanent error fails the job. After a temporary one, such as
    /// an unreadable archive, the job keeps waiting without a time limit.
    private func report(_ error: ClusterError, of job: Job) async {
        // If the log does not take the entry, the next round meets the same error.
        if !error.isRetryable {
            _ = try? await commit(.endJob(job.id, .failed(error), at: wallMilliseconds()))
        } else if case .notReady = error, job.blockers.isEmpty {
            let blocker = JobBlocker(address: view.selfAddress.resp, reason: error)
            _ = try? await commit(.blockJob(job.id, [blocker]))
        }
    }

    /// The points in time to which a lost shard's slots are restored. It throws if damage to the
    /// archive would lose writes. A request that has accepted such a loss has a fixed time, so any
    /// loss found here is one that the operator has not seen.
    private func acceptedReadings(
        of lost: ShardRecoveryRequest.Part, in state: ClusterState
    ) async throws(ClusterError) -> [SlotReading] {
        let (readings, loss) = try await readings(of: lost, in: state)
        guard let loss else { return readings }
        let message = """
            \(loss.cause), so shard \(lost.shard.short) would lose archived writes; repeat the \
            request to see the latest time that can be restored
            """
        throw .blocked(by: .losesKeys, of: "shard:\(lost.shard)", message: message)
    }

    /// The points in time to which a lost shard's slots are restored, and the writes that are lost
    /// through damage to the archive.
    ///
    /// - Throws: ``ClusterError/notReady(_:)`` while the archive cannot be read.
    func readings(
        of lost: ShardRecoveryRequest.Part, in state: ClusterState
    ) async throws(ClusterError) -> ([SlotReading], LossByDamage?) {
        guard !lost.slots.isEmpty else { return ([], nil) }
        let found = try await withArchive {
            archive throws(ArchiveError) -> ([SlotReading], LossByDamage?)? in
            // After the loss of a quorum, the log may not know the last manifests.
            guard var catalog = try await archive.location.catalog(of: state.id) else {
                guard state.archive.summary.manifest > 0 else { return nil }
                throw .unavailable("the archive location has no manifest of this cluster")
            }
            catalog.noteDamage(foundBy: state)
            catalog = catalog.applyingRemovals(of: state)
            let readings = try await archive.location.readings(of: lost, in: catalog, state)
            return readings.map { ($0, catalog.lossByDamage(of: lost, in: $0)) }
        }
        if let found { return found }
        guard lost.time == nil else {
            throw .invalidArgument(
                pointer: "/at",
                message: """
                    shard \(lost.shard.short) cannot be restored to this time; a dry run without a \
                    time shows the last time that can be restored
                    """)
        }
        throw .unsupported(
            "the archive has no backup of shard \(lost.shard.short); \(Self.otherSourcesAdvice)")
    }

    static let otherSourcesAdvice = """
        restore a backup directory instead (emberctl: --from-backup), or accept empty slots by \
        setting source to empty (emberctl: --empty)
        """
}

extension ClusterView {
    fileprivate var leadsRecovery: Bool { isLeading && !state.shardRecoveries.isEmpty }
}

extension ShardRecoveryRequest: ServedJob {
    var cancellingRole: AccessRole { .admin }

    func blockers(of job: Job, in view: ClusterView) -> [JobBlocker] {
        let state = view.state
        let restores = state.restores(of: job.id).filter { $0.status == .running }
        return job.blockers + restores.flatMap { view.blockers(of: $0) }
    }
}
