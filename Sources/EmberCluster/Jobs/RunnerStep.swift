/// A step of an import, as build 5dd1be41 has logged it. It applies only if the process that
/// proposed it still ran the import.
///
/// Other earlier layouts are converted by their decoder. This one cannot be, because its effect
/// depends on the state: one member replays it while another starts from a later snapshot, and both
/// must reach the same state.
public struct RunnerStep: Hashable, Sendable {
    package enum Action: Hashable, Sendable {
        case advance(Job.Phase)
        /// Ends the job, at this time in milliseconds since 1970.
        case end(Job.Status, at: Int64)
        /// Hands the job to this process, because the runner has stopped.
        case move(to: NodeID, Boot)
    }

    package let runner: NodeID
    package let boot: Boot
    package let action: Action

    package init(_ action: Action, by runner: NodeID, boot: Boot) {
        self.runner = runner
        self.boot = boot
        self.action = action
    }
}

extension RunnerStep: JobUpdate {
    private static let resuming = Job.Phase(rawValue: "resuming")
    private static let resumingAfterCutover = Job.Phase(rawValue: "resuming after a cut-over")

    package var name: String { "advance_copy" }
    package var level: FeatureLevel { .seventh }
    package var requiredRole: AccessRole { .admin }
    package var auditFields: AuditFields? { nil }

    package func apply(
        to id: JobID, in state: inout ClusterState, at index: Revision
    ) -> ApplyOutcome {
        guard let job = state.jobs[id] else { return .refused(.unknownJob(id.description)) }
        guard let request = job.importRequest, !job.status.isEnded, request.node == runner,
            request.boot == boot
        else { return .unchanged }
        let isCancelling = job.copyPhase == .cancelling
        switch action {
        case .advance(let phase):
            return isCancelling ? .unchanged : state.set(\.phase, of: id, to: phase, index)
        case .end(let status, let time): return state.end(id, status, time, index)
        case .move(let node, let newBoot):
            guard state.nodes[node] != nil else { return .refused(.unknownNode(node)) }
            guard !isCancelling, job.copyPhase != .queued, node != runner || newBoot != boot else {
                return .unchanged
            }
            let moved = ImportRequest(
                from: request.source, by: node, boot: newBoot, merges: request.merges,
                isPartial: request.isPartial, usesTLS: request.usesTLS)
            let mayHavePaused =
                job.copyPhase == .cuttingOver || job.phase == Self.resumingAfterCutover
            state.jobs[id] = Job(
                id: id, kind: .keyImport(moved),
                phase: mayHavePaused ? Self.resumingAfterCutover : Self.resuming,
                createdAt: job.createdAt, createdBy: job.createdBy,
                idempotencyKey: job.idempotencyKey, revision: index)
            return .changed
        }
    }
}
