import EmberCluster

extension FindingRules {
    /// The finding for slots that an operation has closed to clients. The operation itself may be
    /// so old that the cluster state no longer lists it.
    func slotsClosed(_ closure: SlotClosure) -> Finding {
        guard closure.mode == .all else { return writesClosed(closure) }
        let job = state.jobs[closure.id]
        let subject = "operation:\(closure.id)"
        let closed = "\(state.name(of: closure.slots)) closed to clients"
        let show = Remedy.showOperation(closure.id)
        if let job, job.status == .running {
            let advice = cancellation(of: job)
            return Finding(
                .slotsClosed, of: subject, since: job.createdAt,
                "operation \(closure.id) keeps \(closed)",
                remedy: advice?.remedy ?? "wait until the operation has finished",
                .only(advice?.command ?? show))
        }
        var restore = "restore their keys with 'emberctl restore --close-slots'"
        if let job, !job.isStepOfRecovery, job.restoreRequest != nil || job.importRequest != nil {
            restore = state.adviceToFinish(job)
        }
        return Finding(
            .slotsClosed, of: subject, since: job?.createdAt,
            "operation \(closure.id) has ended, and has left \(closed)",
            remedy: """
                \(restore); the slots open when it has succeeded; to accept that keys are missing, \
                run 'emberctl slots open'
                """,
            job == nil ? .empty : .only(show))
    }

    /// The finding for slots that an import or an export has closed to writes. Clients write to
    /// another server meanwhile, so it is never critical.
    private func writesClosed(_ closure: SlotClosure) -> Finding {
        let id = closure.id
        let job = state.jobs[id]
        let closed = "\(state.name(of: closure.slots)) closed to writes"
        func finding(_ severity: Finding.Severity, _ evidence: String, remedy: String) -> Finding {
            Finding(
                .slotsClosed, of: "operation:\(id)", since: job?.endedAt, evidence, remedy: remedy,
                job == nil ? .empty : .only(.showOperation(id))
            ).lowered(to: severity, if: true)
        }
        let open = "run 'emberctl slots open'"
        guard let job else {
            return finding(
                .warning, "an earlier import or export, operation \(id), has left \(closed)",
                remedy: "if clients should write to this cluster, check its keys, and \(open)")
        }
        if let target = job.exportRequest?.target {
            guard job.status.isEnded else {
                return finding(
                    .info, "the cutover of export \(id) keeps \(closed)",
                    remedy: "wait until the operation has finished")
            }
            return finding(
                .info, "export \(id) has succeeded, and has left \(closed), as intended",
                remedy: "switch the clients to \(target); to write to this cluster again, \(open)")
        }
        guard job.status.isEnded else {
            return finding(
                .info, "import \(id) keeps \(closed) until it has succeeded",
                remedy: "switch the clients to this cluster only after the import has succeeded")
        }
        let again =
            job.importRequest?.source.isServer == true ? "import again to continue, or " : ""
        return finding(
            .warning, "import \(id) has not succeeded, and has left \(closed)",
            remedy: "\(again)\(open) to use or delete the keys that were copied")
    }
}
