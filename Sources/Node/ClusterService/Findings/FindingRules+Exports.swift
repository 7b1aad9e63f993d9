// An export is the way back to another server. These findings say that this way is gone, or is no
// longer current.

import ClusterEngine
package import EmberCluster

extension ClusterState {
    /// One export runs at a time, so the latest has the highest revision.
    package var latestExport: Job? {
        jobs.filter { $0.exportRequest != nil }.max { $0.revision < $1.revision }
    }

    /// The latest export if it has failed, until an admin dismisses its finding, for a day at most.
    ///
    /// - Parameter now: In milliseconds since 1970.
    package func failedExport(at now: Int64) -> Job? {
        guard let job = latestExport, case .failed = job.status,
            let end = job.endedAt, end > now - FindingRules.lossMemory,
            !archive.dismissed.contains("operation:\(job.id)")
        else { return nil }
        return job
    }
}

extension FindingRules {
    /// The name of the failure that a node reports while its export has stalled.
    static let exportCheck = "export"

    var exportFailed: [Finding] {
        guard let job = state.failedExport(at: wallTime), let target = job.exportRequest?.target
        else { return [] }
        let loss = lossOfKeys.map { ", and \($0.evidence)" }
        let advice =
            loss == nil
            ? "see the operation's error"
            : "do not overwrite the target, because it may have the only copy of the lost keys"
        return [
            Finding(
                .exportFailed, of: "operation:\(job.id)", since: job.endedAt ?? job.createdAt,
                "export \(job.id) has failed, so \(target) is no longer kept current\(loss ?? "")",
                remedy: "\(advice); dismiss this finding if you do not need a current copy",
                recovery: .showOperation(job.id))
        ]
    }

    var exportHalted: [Finding] {
        guard let job = state.runningExport, job.isHalted, let target = job.exportRequest?.target
        else { return [] }
        let cancel = Remedy.cancelOperation(job.id)
        let otherwise =
            lossOfKeys.map { "do not resume it, because \($0.evidence)" }
            ?? "otherwise run 'emberctl operation resume \(job.id) --override loses_keys'"
        return [
            Finding(
                .exportHalted, of: "operation:\(job.id)",
                "export \(job.id) has stopped writing to \(target), and waits for an operator",
                remedy: "cancel the export if clients have written to the target; \(otherwise)",
                .alternatives([.showOperation(job.id), cancel]))
        ]
    }

    func exportStalled(at node: NodeID, _ failure: NodeReport.Failure, _ since: Int64) -> Finding? {
        guard let job = state.runningExport, !job.isHalted, let request = job.exportRequest,
            request.node == node
        else { return nil }
        return Finding(
            .exportStalled, of: "operation:\(job.id)", since: since,
            "export \(job.id) does not keep \(request.target) current: \(failure.message)",
            remedy: "remove the cause, or cancel the export if you no longer need it",
            .only(.showOperation(job.id)))
    }

    /// A finding that says that slots have lost all their keys. While there is one, the target of
    /// an export may have the only copy of these keys.
    var lossOfKeys: Finding? {
        (findings(.shardRestartedEmpty) + findings(.slotsEmptied)).first
    }

    /// Whether a loss of keys at this time is still reported. It outlasts the usual day while the
    /// latest export is older and has failed or still runs, because the finding guards its target.
    func isReported(lossAt time: Int64) -> Bool {
        guard time <= wallTime - Self.lossMemory else { return true }
        guard let export = state.latestExport, export.createdAt <= time else { return false }
        return export.status != .succeeded && export.status != .cancelled
    }

    /// Findings for lost shards whose keys an operator has given up, if another server may still
    /// have these keys.
    var shardsRecoveredEmpty: [Finding] {
        guard state.hasCopyElsewhere else { return [] }
        return state.jobs.compactMap { job -> Finding? in
            guard let request = job.recoveryRequest, request.source == .empty,
                job.status == .succeeded, isReported(lossAt: job.createdAt),
                !request.slots.subtracting(state.slotsRestored(afterLossAt: job.createdAt)).isEmpty
            else { return nil }
            return Finding(
                .slotsEmptied, of: "operation:\(job.id)", since: job.createdAt,
                "slots \(request.slots) were recovered without their keys",
                remedy: """
                    the other server of an earlier import or export may still have the keys; \
                    recover them, or dismiss this finding to accept the loss
                    """,
                recovery: .showOperation(job.id))
        }
    }
}
