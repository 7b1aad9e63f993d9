import ArchiveReplay
import ClusterEngine
import EmberCluster
import KeyArchive

/// The leader's loop over the recoveries of lost shards (see
/// "An operation can close slots to clients" in DataPath/DESIGN.md). Each step follows from the log
/// and the archive alone, so the next leader simply continues.
package struct ShardRecoveryRunner: Sendable {
    /// A blocker is replaced only after this many times ``ArchiveSettings/interval``, because the
    /// text of an error may differ with each attempt, and each report is a log entry.
    private static let blockerDelay = 30

    private let service: ClusterService
    /// When this node has last reported the blocker of each running recovery.
    private var blockedAt: [JobID: Instant] = [:]

    package init(_ service: ClusterService) { self.service = service.acting(for: .node) }

    /// Takes the steps of all recoveries while this node leads, until the task is cancelled or the
    /// node stops.
    package func run() async {
        var runner = self
        while service.isRunning {
            let view = await service.published.view(
                by: service.deadline(.seconds(60)), satisfying: \.leadsRecovery)
            guard view.leadsRecovery else { continue }
            runner.blockedAt = runner.blockedAt.filter {
                view.state.jobs[$0.key]?.status == .running
            }
            var pause = service.archiveSettings.interval / 20
            for job in view.state.shardRecoveries where service.isRunning {
                do throws(ClusterError) { try await runner.advance(job, in: view.state) } catch {
                    await runner.report(error, of: job)
                    pause = service.archiveSettings.interval
                }
            }
            await service.control.sleep(for: pause)
        }
    }

    private mutating func advance(_ job: Job, in state: ClusterState) async throws(ClusterError) {
        switch state.nextAction(ofRecovery: job, at: service.wallMilliseconds()) {
        case .wait: break
        case .changeMember(let change):
            let step = service.makeJob(
                .membership(change), createdBy: Job.Creator.shardRecovery(job.id).text)
            guard await attempt(.createJob(step), for: job) else { return }
        case .assign:
            // Check that the archive can restore the slots before reassigning them. Afterwards, the
            // keys on the lost nodes are outdated, even if those nodes come back.
            if let request = job.recoveryRequest, request.source == .archive {
                for part in request.parts { _ = try await acceptedReadings(of: part, in: state) }
            }
            try await service.commit(.steerShardRecovery(job.id, .assign))
        case .restore(let slots, let part):
            var part = part
            part.slots = slots
            guard let first = try await acceptedReadings(of: part, in: state).first else { return }
            var request = RestoreRequest(first.reading)
            request.slots = first.slots
            request.closesSlots = true
            request.onConflict = part.replacesKeys ? .replace : .keep
            let step = service.makeJob(job.kind, createdBy: "")
            let kind = ShardRecoveryStep.Kind.restore(request, as: step.id, at: step.createdAt)
            guard await attempt(.steerShardRecovery(job.id, kind), for: job) else { return }
        case .end(let status):
            try await service.commit(.endJob(job.id, status, at: service.wallMilliseconds()))
        }
        if !job.blockers.isEmpty { try await service.commit(.blockJob(job.id, [])) }
    }

    /// Commits a step of a recovery, and returns whether that has succeeded. A concurrent change
    /// may cause a refusal, which does not end the recovery, because the next round chooses its
    /// step anew. The refusal is the job's blocker until then.
    private mutating func attempt(_ command: ClusterCommand, for job: Job) async -> Bool {
        do throws(ClusterError) { try await service.commit(command) } catch {
            await block(job, by: error)
            await service.control.sleep(for: service.archiveSettings.interval / 4)
            return false
        }
        return true
    }

    /// Records the error of a step. A permanent error fails the job. After a temporary one, such as
    /// an unreadable archive, the job keeps waiting without a time limit.
    private mutating func report(_ error: ClusterError, of job: Job) async {
        // A failed commit can be ignored here, because the next round gets the same error and
        // reports it again.
        if !error.isRetryable {
            _ = try? await service.commit(
                .endJob(job.id, .failed(error), at: service.wallMilliseconds()))
        } else {
            await block(job, by: error)
        }
    }

    /// Shows why the job waits. A failed commit is repeated when a later round meets the error.
    private mutating func block(_ job: Job, by error: ClusterError) async {
        if let known = job.blockers.first {
            let age = blockedAt[job.id]?.duration(to: service.now())
            let delay = service.archiveSettings.interval * Self.blockerDelay
            guard known.reason != error, age ?? delay >= delay else { return }
        }
        blockedAt[job.id] = service.now()
        let blocker = JobBlocker(address: service.view.selfAddress.resp, reason: error)
        _ = try? await service.commit(.blockJob(job.id, [blocker]))
    }

    /// The points in time to which a lost shard's slots are restored. It throws if damage to the
    /// archive would lose writes. A request that has accepted such a loss has a fixed time, so any
    /// loss found here is one that the operator has not seen.
    private func acceptedReadings(
        of lost: ShardRecoveryRequest.Part, in state: ClusterState
    ) async throws(ClusterError) -> [SlotReading] {
        let (readings, loss) = try await service.readings(of: lost, in: state)
        guard let loss else { return readings }
        let message = """
            \(loss.cause), so shard \(lost.shard.short) would lose archived writes; repeat the \
            request to see the latest time that can be restored
            """
        throw .blocked(by: .losesKeys, of: "shard:\(lost.shard)", message: message)
    }
}

extension ClusterView {
    fileprivate var leadsRecovery: Bool { isLeading && !state.shardRecoveries.isEmpty }
}
