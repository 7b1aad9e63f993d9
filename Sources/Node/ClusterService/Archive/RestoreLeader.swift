import ClusterEngine
import EmberCluster
import KeyArchive

/// The leader's part of restores from the archive (see "A restore into empty slots closes them" in
/// KeyArchive/DESIGN.md).
///
/// 1) Once the closure is in force, it checks that slots which must be empty have no keys.
/// 2) After the verification, it restores users, functions and settings, and lets the primaries
///    write the keys.
/// 3) When they are done, it ends the job.
struct RestoreLeader {
    private let service: ClusterService
    /// The running restores that have passed step 1. Another leader repeats that step.
    private var counted: Set<JobID> = []

    init(service: ClusterService) { self.service = service }

    mutating func advance(in view: ClusterView) async {
        counted = counted.filter { view.state.archiveJob($0) != nil }
        for job in view.state.archiveJobs where !view.state.isClosingSlots(job.id) {
            guard let request = job.request.restore else { continue }
            if job.record.isWriting {
                if job.remaining.isEmpty { try? await service.end(job, .succeeded) }
                continue
            }
            do throws(ClusterError) {
                if !counted.contains(job.id) {
                    guard try await findsNoClientKeys(beside: job) else { continue }
                    counted.insert(job.id)
                }
                guard job.remaining.isEmpty else { continue }
                try await service.takeOver(for: request, of: job.job)
                try? await service.commitForArchive(.steerArchiveJob(job.id, .beginWriting))
            } catch {
                if !error.isRetryable { try? await service.end(job, .failed(error)) }
                await service.control.sleep(for: service.archiveSettings.interval)
            }
        }
    }

    /// Fails the job if clients have keys in its slots.
    private func findsNoClientKeys(beside job: ArchiveJob) async throws(ClusterError) -> Bool {
        let count = try await service.clientKeyCount(beside: job.job)
        guard count > 0 else { return true }
        // This node's view may be old. If another leader has let the restore begin to write, the
        // keys are the restore's own, and a failure would open half-restored slots.
        let latest = try await service.linearizableView().state.archiveJob(job.id)
        if latest?.record.isWriting == false {
            try? await service.end(job, .failed(.clientKeys(count: count)))
        }
        return false
    }
}
