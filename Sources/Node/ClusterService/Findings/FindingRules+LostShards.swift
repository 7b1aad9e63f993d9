// What findings say about shards whose nodes are all down, and about their recovery.

import ClusterEngine
import EmberCluster
import GossipProtocol

extension FindingRules {
    /// Returns the advice on how to recover a lost shard, for the end of a remedy. Without an
    /// archive, no ready-made recovery command is offered, because it needs a backup directory that
    /// only the operator knows.
    func recovery(ofLost shard: ShardID) -> (remedy: String, commands: Finding.Commands) {
        let command = "emberctl recover shard \(shard.short)"
        guard !state.archive.isOn else {
            return (
                "if the shard is permanently lost, run '\(command)'", .only(.recoverShard(shard))
            )
        }
        let remedy = """
            if the shard is permanently lost, run '\(command)' with --from-backup DIRECTORY, or \
            with --empty
            """
        return (remedy, .only(.listNodes))
    }

    /// The finding for slots that a recovery has closed, if it needs the operator. Otherwise nil.
    func unfinishedRecovery(closing closure: SlotClosure) -> Finding? {
        let closer = state.jobs[closure.id]
        guard closer?.status != .running || closer?.recoveryRequest?.source == .upload,
            let part = state.jobs.flatMap({ $0.recoveryRequest?.parts ?? [] }).last(where: {
                !state.unrecoveredSlots(of: $0.shard).intersection(closure.slots).isEmpty
            }), let job = state.lastRecovery(of: part.shard)
        else { return nil }
        let isOfArchive = job.recoveryRequest?.source == .archive
        let command = "emberctl recover shard \(part.shard.short)"
        return Finding(
            .slotsClosed, of: "operation:\(closure.id)", since: job.createdAt,
            """
            the recovery of shard \(part.shard.short) has not finished, and keeps \
            \(state.name(of: closure.slots)) closed to clients
            """,
            remedy: isOfArchive
                ? "fix the error of operation \(job.id), and run '\(command)' again"
                : "run '\(command) --from-backup DIRECTORY', unless that command is still running",
            .only(
                isOfArchive
                    ? .recoverShard(part.shard)
                    : .showOperation(job.id)))
    }

    /// The finding for unassigned slots that a running recovery is about to assign; nil if others
    /// are unassigned too.
    func fencedSlots(_ free: SlotSet) -> Finding? {
        let recoveries = state.shardRecoveries
        let others = recoveries.reduce(free) {
            $0.subtracting($1.recoveryRequest?.movingSlots ?? $0)
        }
        guard others.isEmpty, let job = recoveries.last else { return nil }
        let advice = recoveries.compactMap(cancellation).last
        return Finding(
            .slotsUnassigned, of: cluster, since: job.createdAt,
            "\(free.count) slots have no owner",
            remedy: advice?.remedy
                ?? "wait until operation \(job.id) has recovered these slots of a lost shard",
            .only(advice?.command ?? .showOperation(job.id)))
    }

    /// Returns the advice to cancel a shard recovery, if one of the lost nodes is back and its
    /// slots have not been reassigned yet.
    func cancellation(of job: Job) -> (remedy: String, command: Remedy)? {
        let nodes = job.recoveryRequest?.parts.filter { !state.heldSlots(of: $0.shard).isEmpty }
            .flatMap(\.nodes)
        guard job.phase == .fencing,
            let node = nodes?.first(where: { view.health(of: $0).isPresent })
        else { return nil }
        let remedy = """
            the lost node \(node.short) is back; unless it has lost its data, cancel operation \
            \(job.id), so that its shard keeps all its keys
            """
        return (remedy, .cancelOperation(job.id))
    }

}
