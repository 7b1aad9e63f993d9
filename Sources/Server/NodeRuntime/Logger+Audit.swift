package import EmberCluster
package import Logging

extension Logger {
    /// Writes the line `audit` for a change, and `access refused` for a refusal.
    package func audit(_ record: AuditRecord) {
        let texts = [
            "user": record.user, "client": record.address, "action": record.action,
            "reason": record.reason, "subject": record.subject, "detail": record.detail,
            "via": record.node.short,
        ]
        var fields = texts.filter { !$0.value.isEmpty }.mapValues(MetadataValue.string)
        if record.revision > 0 { fields["revision"] = .number(record.revision) }
        notice(record.kind == .change ? "audit" : "access refused", metadata: fields)
    }
}
