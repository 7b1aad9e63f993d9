// A spec, its plan and its steps, for people.

import APIDocuments
import EmberCluster

extension SpecDocument {
    /// Whether the autopilot keeps the counts, and refuses requests against them.
    var shapesByItself: Bool { modes?.shape == "auto" }

    /// By the names of their options. A field that is left to its default has no value.
    var fields: [(name: String, value: String?)] {
        func time(_ milliseconds: Int64?) -> String? {
            milliseconds.map { DurationText.string(.milliseconds($0)) }
        }
        let zones = preferred_zones.map { $0.isEmpty ? "none" : $0.joined(separator: ",") }
        return [
            ("shards", shards.map { "\($0)" } ?? "any"),
            ("replicas-per-shard", "\(replicas_per_shard)"),
            ("failure-domain", failure_domain), ("preferred-zones", zones),
            ("repair-wait", time(repair_wait_ms)), ("hold", time(hold_ms)),
            ("balance-by", balance?.measure),
            ("balance-threshold", balance?.threshold_percent.map { "\($0)%" }),
            ("balance-window", time(balance?.window_ms)),
            ("shape", modes?.shape), ("primaries", modes?.primaries), ("load", modes?.load),
        ]
    }
}

extension DryRunDocument {
    /// One line for each field of the spec that changes.
    var specChanges: [StyledText] { (changed_fields ?? []).map(\.line) }
}

extension FieldChangeDocument {
    /// With the name and the units of the field's option.
    var line: StyledText {
        guard let old_value else { return "set \(option) to \(shown(new_value))" }
        return "change \(option) from \(shown(old_value)) to \(shown(new_value))"
    }

    private var option: String {
        name.split { $0 == "." || $0 == "_" }.filter { !["modes", "ms", "percent"].contains($0) }
            .joined(separator: "-").replacing("balance-measure", with: "balance-by")
    }

    private func shown(_ value: String) -> String {
        if name.hasSuffix("_ms"), let time = Int64(value) {
            return DurationText.string(.milliseconds(time))
        }
        if name.hasSuffix("_percent") { return "\(value)%" }
        if name == "shards", value == "null" { return "any" }
        return value.isEmpty ? "none" : value
    }
}

extension SpecPlanDocument {
    static let converged: StyledText = "The cluster is \("converged", .green)."

    /// Why the cluster is not converged: first what needs an operator. A blocker to a goal
    /// that is met, as far as the nodes allow, is no such reason.
    var reasons: [String] {
        let goals = Set(differences.map(\.goal))
        return blockers.filter { $0.code != "waiting" && goals.contains($0.goal) }.map(\.message)
            + differences.map(\.message)
    }

    /// - Parameters:
    ///   - node: Names a node by its id.
    ///   - shard: Names a shard by its id.
    func lines(node: (String) -> String, shard: (String) -> String) -> [StyledText] {
        var lines = [is_converged ? Self.converged : "The cluster is \("not converged", .yellow)."]
        func add(_ title: String, _ rows: [(name: String, value: StyledText)]) {
            guard !rows.isEmpty else { return }
            lines.append(StyledText(title, .bold))
            for row in Table.fields(rows) { lines.append("  \(row)") }
        }
        add("Differences:", differences.map { ($0.goal, StyledText($0.message)) })
        add(
            "Steps:",
            steps.map { step in
                let text = stepText(
                    step.action, node: step.node_id.map(node), shard: step.shard_id.map(shard),
                    slotCount: step.slot_count)
                return (step.is_ready ? "ready" : "later", StyledText("\(text): \(step.reason)"))
            })
        add("Blockers:", blockers.map { ($0.code, StyledText($0.message)) })
        add(
            "Manually placed primaries and slots, which the autopilot will not move for now:",
            operator_holds.map { hold in
                let slots = "\(hold.slot_count ?? 0) slots"
                let subject = hold.shard_id.map { "the primary of \(shard($0))" } ?? slots
                return ("until \(hold.expires_at)", StyledText(subject))
            })
        return lines
    }
}

extension MembershipDocument {
    /// Leaves out the shard's primary, which may have changed since the operation.
    func text(in topology: TopologyDocument) -> String {
        stepText(
            action, node: topology.name(ofNode: node_id), shard: "shard \(Format.id(shard_id))")
    }
}

/// A step as an instruction. An action of a later version is shown by its name.
private func stepText(
    _ action: String, node: String?, shard: String?, slotCount: Int? = nil
) -> String {
    let name = node ?? "a node"
    return switch SpecStepDocument.Action(rawValue: action) {
    case .addReplica?: "make \(name) a replica of \(shard ?? "a shard")"
    case .releaseReplica?: "make \(name) a spare"
    case .removeNode?: "remove \(name) from the cluster"
    case .handOver?: "hand \(shard ?? "a shard") over to \(name)"
    case .moveSlots?: "move \(Format.count(slotCount ?? 0, "slot")) to \(shard ?? "several shards")"
    case nil: Format.words(action)
    }
}
