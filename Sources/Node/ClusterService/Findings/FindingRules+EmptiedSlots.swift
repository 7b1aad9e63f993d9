// Findings about lost keys in a cluster that otherwise appears healthy. This happens when an
// operator gives the slots of a lost shard to another shard, when a primary comes back without its
// data, and when a restore has not finished.

import EmberCluster

extension FindingRules {
    var slotsEmptied: [Finding] {
        guard state.archive.isOn || state.hasCopyElsewhere else { return [] }
        return state.unrestoredLosses(at: wallTime).filter { !$0.slots.isEmpty }.map { loss in
            Finding(
                .slotsEmptied, of: loss.subject, since: loss.time,
                "slots \(loss.slots) were reassigned to another shard without their keys",
                remedy: """
                    to recover the keys, restore these slots to the last restorable time before \
                    they were reassigned, with on_conflict (--on-conflict) set to keep; to accept \
                    the loss, dismiss this finding
                    """,
                recovery: .showArchive)
        }
    }

    var restoreUnfinished: [Finding] {
        var reported: [Job] = []
        // If the same restore has failed several times, report only the newest attempt.
        for job in state.unfinishedRestores where !reported.contains(where: { $0.covers(job) }) {
            // Skip a restore that belongs to the recovery of a lost shard. Its slots stay closed to
            // clients, which is a separate finding.
            if job.isStepOfRecovery { continue }
            reported.append(job)
        }
        return reported.compactMap { job in
            guard let end = job.endedAt, wallTime - end < Self.lossMemory else { return nil }
            let noun = job.importRequest?.upload?.isOfBackup == false ? "import" : "restore"
            let advice = state.adviceToFinish(job)
            return Finding(
                .restoreUnfinished, of: "operation:\(job.id)", since: end,
                "the \(noun) \(job.id) has not finished, so keys may be missing",
                remedy: "\(advice), or dismiss this finding to accept the loss",
                recovery: .showOperation(job.id))
        }
    }

    /// Findings for shards that have restarted without their keys. Only the latest loss of each
    /// shard counts, so that a node which keeps restarting makes one finding.
    var shardsRestartedEmpty: [Finding] {
        let latest = Dictionary(state.emptyRestarts.map { ($0.shard, $0.id) }) { max($0, $1) }
        return state.emptyRestarts.filter { restart in
            latest[restart.shard] == restart.id && isReported(lossAt: restart.time)
                && !restart.slots.subtracting(state.slotsRestored(afterLossAt: restart.time))
                    .isEmpty
        }.map(finding)
    }

    private func finding(about restart: EmptyRestart) -> Finding {
        let lost =
            state.hasDatabases
            ? "any keys that it had" : "any keys that were in its \(restart.slots.count) slots"
        var recovery =
            state.archive.isOn
            ? """
            restore the shard from the last backup or restorable time before the restart, with \
            on_conflict set to keep
            """
            : "restore a backup"
        if let holder = state.shards[restart.shard]?.replicas.first(where: state.holdsLostKeys) {
            recovery = "promote \(name(holder)), which still has them (see node_impaired)"
        }
        return Finding(
            .shardRestartedEmpty, of: "restart:\(restart.id)", since: restart.time,
            "shard \(restart.shard.short) has restarted empty, and has lost \(lost)",
            remedy: """
                to recover the keys, \(recovery); to accept the loss, dismiss this finding
                """,
            recovery: state.archive.isOn ? .showArchive : .showTopology)
    }
}
