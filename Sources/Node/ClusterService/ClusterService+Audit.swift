// The audit says who has changed what, and who was refused (see "Access" in
// ClusterService/DESIGN.md). A change that is an entry of the log carries its record. All other
// records wait in the node's buffer for an entry of their own, so every node has the same audit.

package import ClusterEngine
package import EmberCluster

extension ClusterService {
    /// The records that the log has kept, in no order.
    package func auditRecords(in view: ClusterView) -> [AuditRecord] {
        view.state.audit.changes.elements + view.state.audit.refusals.elements
    }

    /// Records that a client was refused access. It does not wait, and any thread may call it.
    ///
    /// - Parameter cause: Such as "wrong password". It must not contain a secret.
    package func recordRefusal(of caller: Caller, because cause: String) {
        audit.add(record(.refusal, of: caller, ChangeSummary("", of: "", cause)))
    }

    /// Records a change of the caller that is no entry of the log. It does not wait.
    package func recordChange(_ summary: ChangeSummary) {
        if !caller.isNode { audit.add(record(.change, of: caller, summary)) }
    }

    /// Records that the caller has removed all keys of this node's shard. It does not wait. A flush
    /// of no keys has no record, so repeats do not displace the one that mattered.
    ///
    /// - Parameter markTime: Of the stream's mark before the flush. The record has this time, so a
    ///   restore to it gives the keys that the flush has removed.
    package func recordFlush(of keyCount: Int, in database: Database? = nil, at markTime: Int64?) {
        let view = view
        guard keyCount > 0, !caller.isNode, let shard = view.state.nodes[view.selfID]?.shard else {
            return
        }
        var detail = "shard=\(shard.short) keys=\(keyCount)"
        if let database { detail += " database=\(database)" }
        let summary = ChangeSummary("flush_keys", of: "shard:\(shard)", detail)
        var record = record(.change, of: caller, summary, at: markTime)
        record.flush = KeyFlush(of: shard, at: record.time, keyCount: keyCount, in: database)
        audit.add(record)
    }

    func record(
        _ kind: AuditRecord.Kind, of caller: Caller, _ summary: ChangeSummary, at time: Int64? = nil
    ) -> AuditRecord {
        AuditRecord(
            kind, at: time ?? wallMilliseconds(), on: view.selfID, user: caller.principal.name,
            address: caller.address, action: caller.action, reason: caller.reason ?? "",
            subject: summary.subject,
            detail: [summary.name, summary.detail].filter { !$0.isEmpty }.joined(separator: " "))
    }

    /// Commits the buffered records until the task is cancelled.
    ///
    /// Anybody can cause refusals. So after a batch of them a node waits one second for each member
    /// of the cluster: all nodes together add one entry a second, on average.
    package func flushAudit() async {
        var refusalsDue = Instant.zero
        for await _ in audit.additions.stream { await drainAudit(refusalsDue: &refusalsDue) }
    }

    /// Commits batches until the buffer is empty. The pause after each bounds the entries that
    /// clients without a role can cause.
    ///
    /// - Parameter refusalsDue: When the next batch of refusals may be committed.
    /// - Returns: False if the task is cancelled or the node stops first.
    @discardableResult
    package func drainAudit(refusalsDue: inout Instant) async -> Bool {
        var batch: [AuditRecord] = []
        while !batch.isEmpty || !audit.isEmpty {
            guard !Task.isCancelled, !published.isClosed else { return false }
            if batch.isEmpty { batch = audit.take(.change) }
            if batch.isEmpty, refusalsDue <= now() { batch = audit.take(.refusal) }
            if let kind = batch.first?.kind, await flush(batch) {
                batch = []
                if kind == .refusal { refusalsDue = deadline(.seconds(view.state.nodes.count)) }
            }
            await control.sleep(for: .milliseconds(100))
        }
        return true
    }

    /// - Returns: Whether the log has the records.
    private func flush(_ batch: [AuditRecord]) async -> Bool {
        let view = view
        guard view.isStable, view.leader != nil else { return false }
        return (try? await commit(.audit(batch))) != nil
    }
}
