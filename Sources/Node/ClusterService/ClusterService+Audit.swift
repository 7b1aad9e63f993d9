// The audit log records who has changed what, and who was refused (see "Access" in
// ClusterService/DESIGN.md). A change that is a Raft log entry carries its own audit record. All
// other records are buffered on the node and then committed in batches, so that every node has the
// same audit log.

package import ClusterEngine
package import EmberCluster

extension ClusterService {
    /// Returns the audit records in the replicated cluster state, in no particular order.
    package func auditRecords(in view: ClusterView) -> [AuditRecord] {
        view.state.audit.changes.elements + view.state.audit.refusals.elements
    }

    /// Records that a client was refused access. It does not wait, and any thread may call it.
    ///
    /// - Parameter cause: Such as "wrong password". It must not contain a secret.
    package func recordRefusal(of caller: Caller, because cause: String) {
        audit.add(record(.refusal, of: caller, ChangeSummary("", of: "", cause)))
    }

    /// Records a change by the caller that has no Raft log entry of its own. It does not wait.
    package func recordChange(_ summary: ChangeSummary) {
        if !caller.isNode { audit.add(record(.change, of: caller, summary)) }
    }

    /// Records that the caller has flushed all keys of this node's shard. It does not wait. A flush
    /// that removed no keys is not recorded, so that repeated flushes do not push out the one that
    /// mattered.
    ///
    /// - Parameter markTime: The time of the timestamp marker written to the replication stream
    ///   just before the flush. The record gets this time, so that a restore to it brings the
    ///   flushed keys back.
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
        let detail = [summary.name, summary.detail].filter { !$0.isEmpty }.joined(separator: " ")
        return AuditRecord(
            kind, at: time ?? wallMilliseconds(), on: view.selfID,
            user: caller.principal.name.escapingControls, address: caller.address,
            action: caller.action.escapingControls, reason: caller.reason?.escapingControls ?? "",
            subject: summary.subject.escapingControls, detail: detail.escapingControls)
    }
}
