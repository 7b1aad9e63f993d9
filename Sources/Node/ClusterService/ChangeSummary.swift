import EmberCluster

/// A change in a few words, for the audit and for plans. It never contains a secret.
package struct ChangeSummary: Hashable, Sendable {
    /// What is done, in snake case: `remove_node`.
    package let name: String
    /// The changed object: its kind, a colon and its id.
    package let subject: String
    /// The new values, if they are few.
    package let detail: String

    package init(_ name: String, of subject: String, _ detail: String = "") {
        self.name = name
        self.subject = subject
        self.detail = detail
    }
}

extension ChangeSummary {
    /// Summarizes a command. A command that has no case below is shown by its name, with the whole
    /// cluster as its subject.
    init(_ command: ClusterCommand, in cluster: ClusterID) {
        let name = command.name
        let whole = "cluster:\(cluster)"
        switch command.action {
        case .createJob(let job), .openSlot(let job):
            self.init(
                "start_operation", of: "operation:\(job.id)", list(job.kind.request.auditFields))
        case .endJob(let id, _, _), .advanceJob(let id, Job.Phase(.cancelling)):
            self.init("cancel_operation", of: "operation:\(id)")
        case .updateJob(let id, .copy(let update)) where update.auditFields != nil:
            self.init(name, of: "operation:\(id)", list(update.auditFields ?? []))
        case .updateJob(let id, let update):
            let fields = update.content.auditFields
            self =
                fields.map { Self("update_operation", of: "operation:\(id)", list($0)) }
                ?? Self(name, of: whole)
        case .removeNode(let id): self.init(name, of: "node:\(id)")
        case .describeNode(let id, let description):
            let fields = list(
                ("zone", description.zone), ("promotion_rule", description.promotion),
                ("host_label", description.host), ("is_leaving", description.isLeaving))
            self.init("update_node", of: "node:\(id)", fields)
        case .preferVoting(let id, let preference):
            self.init("set_voting", of: "node:\(id)", "\(preference)")
        case .replicate(let id, let shard, _): self.init(name, of: "node:\(id)", "shard:\(shard)")
        case .assignSlots(let assignments):
            let subject = assignments.count == 1 ? "shard:\(assignments[0].shard)" : whole
            self.init(name, of: subject, "\(assignments.reduce(SlotSet()) { $0.union($1.slots) })")
        case .unassignSlots(let slots, let shard):
            self.init(name, of: shard.map { "shard:\($0)" } ?? whole, "\(slots)")
        case .closeSlot(let closing): self.init(name, of: "slot:\(closing.slot)")
        case .changeClosure(let change):
            guard case .reopen(let slots, _) = change.step else {
                self.init(name, of: whole)
                return
            }
            self.init(name, of: whole, "\(slots)")
        case .bumpEpoch(let shard): self.init(name, of: "shard:\(shard)")
        case .configure(let change): self.init(name, of: whole, change.summary)
        case .automate(.specify(let spec?)): self.init(name, of: whole, spec.summary)
        case .raiseLevel(let level, _, _):
            self.init("set_feature_level", of: whole, "\(level.number)")
        case .changeFunctions(.load(let libraries, let policy)) where !libraries.isEmpty:
            let names = libraries.map(\.name).joined(separator: " ")
            let bytes = libraries.reduce(0) { $0 + $1.code.count }
            self.init(name, of: "library:\(names)", list(("policy", policy), ("bytes", bytes)))
        case .changeFunctions(.delete(let library)): self.init(name, of: "library:\(library)")
        case .changeAccess(.setUsers(let users)) where !users.isEmpty:
            self.init(name, of: "user:\(users[0].name)", users[0].summary)
        case .changeAccess(.deleteUsers(let names)):
            self.init(name, of: "user:\(names.joined(separator: " "))")
        case .changeAccess(.createToken(let token)):
            let fields = list(("user", token.user), ("role", token.role.name))
            self.init(name, of: "token:\(token.name)", fields)
        case .changeAccess(.deleteToken(let token, _)): self.init(name, of: "token:\(token)")
        case .changeArchive(let change): self.init(name, of: change.step, in: whole)
        default: self.init(name, of: whole)
        }
    }

    private init(_ name: String, of step: ArchiveChange.Step, in cluster: String) {
        switch step {
        case .request(.createPoint(let point)):
            self.init(name, of: "point:\(point.id)", list(("at_ms", point.time)))
        case .request(.deletePoint(let point)): self.init(name, of: "point:\(point)")
        case .request(.deleteBackup(let id)), .request(.expire(let id, _)):
            self.init(name, of: "backup:\(id)")
        case .setSchedule(let schedule):
            let fields = list(
                ("keep_count", schedule.keepCount),
                ("keep_ms", schedule.keepTime.wholeMilliseconds),
                ("cron", schedule.cron.debugDescription))
            self.init(name, of: "schedule:\(schedule.id)", fields)
        case .deleteSchedule(let schedule): self.init(name, of: "schedule:\(schedule)")
        case .dismiss(let subject): self.init(name, of: subject)
        case .recordEmptied(let loss): self.init(name, of: loss.subject, "\(loss.slots)")
        case .request(.tenures), .request(.restart), .claim, .record, .revise, .report, .reset:
            self.init(name, of: cluster)
        }
    }
}

extension User {
    fileprivate var summary: String {
        list(
            ("role", role?.name ?? "none"), ("is_enabled", isEnabled),
            ("needs_password", !needsNoPassword), ("passwords", passwordHashes.count))
    }
}

extension ClusterSpec {
    /// The spec as text for the audit log. That log truncates long texts, so the names are
    /// shortened and fields without a value are omitted.
    fileprivate var summary: String {
        fields.filter { !["", "null"].contains($0.value) }
            .map { "\($0.name.split(separator: ".").last ?? "")=\($0.value)" }
            .joined(separator: " ")
    }
}

extension SettingsChange {
    fileprivate var summary: String {
        let own = assignments.map { "\($0.name)=\($0.text(of: $1))" }
        let changed = parameters.map { "\($0)=\($1 ?? "null")" }.sorted()
        return (own + changed).joined(separator: " ")
    }
}

private func list(_ fields: (name: String, value: Any?)...) -> String { list(fields) }

/// `name=value` for the fields that have a value.
private func list(_ fields: AuditFields) -> String {
    fields.compactMap { name, value in value.map { "\(name)=\($0)" } }.joined(separator: " ")
}
