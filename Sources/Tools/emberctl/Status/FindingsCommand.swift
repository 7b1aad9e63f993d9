import APIDocuments
import ArgumentParser
import EmberCluster
import JSONCoding

struct FindingsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "findings",
        abstract: "(beta) Lists detected problems, with advice on fixing them.",
        subcommands: [ListFindings.self, DismissFinding.self], defaultSubcommand: ListFindings.self)
}

struct DismissFinding: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dismiss",
        abstract: "(beta) Dismisses a finding about lost keys, to accept the loss.")

    @Argument(help: "The finding ID, from 'emberctl findings'.") var id: String
    @OptionGroup var change: ChangeOptions
    @OptionGroup var options: GlobalOptions

    func run() throws {
        let path = "/v1/cluster/findings/\(APIRequest.escape(id))"
        try Change(inArchive: APIRequest("DELETE", path), "dismiss the finding \(id)")
            .remove(
                ["id": id], saying: "Dismissed the finding.", with: options.client(), change,
                output: options.output)
    }
}

struct ListFindings: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "(beta) Lists the findings, most severe first.")

    @Option(
        help: ArgumentHelp("Filters by severity: critical, warning or info.", valueName: "level"),
        completion: .list(["critical", "warning", "info"]))
    var severity: String?

    @OptionGroup var options: GlobalOptions

    func run() throws {
        let findings = try options.client().list(
            "/v1/cluster/findings", \FindingListDocument.findings,
            query: ["severity": severity].compactMapValues { $0 })
        try options.output.print(findings) {
            findings.isEmpty ? ["No findings."] : Array(findings.map(lines).joined(separator: [""]))
        }
    }

    private func lines(of finding: FindingDocument) -> [StyledText] {
        let age = Format.duration(from: finding.started_at)
        let commands: [StyledText] = finding.commands.map {
            "    \(Remedy.command(for: $0), .cyan)"
        }
        let separator: [StyledText] = finding.commands_kind == "alternatives" ? ["  or"] : []
        return [
            "\(finding.severity, finding.style)  \(finding.code, .bold), for \(age)",
            "  \(finding.evidence)", "  To do: \(finding.remedy)",
        ] + Array(commands.map { [$0] }.joined(separator: separator))
    }
}

/// The nodes propose `curl` commands. These lack the user's credentials, and show no plan.
enum Remedy {
    /// Requests without an id or a body.
    private static let plainCommands = [
        "GET nodes": "node list", "GET cluster/spec": "spec show", "GET cluster/plan": "spec plan",
        "POST cluster/plan": "spec apply", "GET cluster/feature_level": "upgrade status",
        "DELETE cluster/pauses/failover": "pause end",
        "DELETE cluster/pauses/autopilot": "pause end autopilot", "GET backups": "backup list",
        "GET latency": "top",
    ]

    /// The `emberctl` command that does the same, or else the line as it is.
    static func command(for line: String) -> String {
        // curl -s [-X METHOD] 'URL' [--json 'BODY']
        let parts = line.split(separator: "'")
        guard line.hasPrefix("curl "), parts.count >= 2 else { return line }
        let method = parts[0].split(separator: " ").dropFirst(3).first ?? "GET"
        let path = parts[1].prefix { $0 != "?" }.split(separator: "/").dropFirst(3)
        if method == "DELETE", path.first == "set_aside", let entry = path.last,
            let node = parts[1].split(separator: "=").last
        {
            return "emberctl set-aside delete \(Format.id(String(node))) \(entry)"
        }
        let body = parts.count > 3 ? Array(parts[3].utf8) : []
        return arguments(String(method), path.map(String.init), body).map { "emberctl " + $0 }
            ?? line
    }

    private static func arguments(_ method: String, _ path: [String], _ body: [UInt8]) -> String? {
        func read<T: Decodable>(_ type: T.Type) -> T? { try? JSONReader.read(type, from: body) }
        func short(_ id: String) -> String { id.count == 40 ? Format.id(id) : id }
        let id = path.count > 1 ? short(path[1]) : ""
        switch (method, path.first ?? "", path.count > 2 ? path[2] : "") {
        case ("POST", "nodes", ""):
            return read(NodeAdditionRequestDocument.self).map { "node add \($0.address)" }
        case ("DELETE", "nodes", ""):
            return "node remove \(id)"
        case ("PUT", "nodes", "replication"):
            return read(ReplicationRequestDocument.self).map {
                "node replicate \(id) \(short($0.primary_id))"
            }
        case ("POST", "drains", ""):
            return read(DrainRequestDocument.self).map { "node drain \(short($0.node_id))" }
        case ("POST", "cluster", "") where id == "bootstrap":
            return read(BootstrapRequestDocument.self).map {
                "cluster create " + $0.addresses.joined(separator: " ")
            }
        case ("POST", "failovers", ""):
            return read(FailoverRequestDocument.self).map {
                "failover \(short($0.shard_id)) --mode \($0.mode ?? "graceful")"
                    + ($0.target_node_id.map { node in " --to \(short(node))" } ?? "")
            }
        case ("POST", "failovers", "acknowledge"):
            return "operation acknowledge \(id)"
        case ("GET", "shards", "failover_preview"):
            return "failover \(id) --mode forced --dry-run"
        case ("POST", "migrations", ""):
            return read(MigrationRequestDocument.self).map {
                let slots = $0.slots.map(\.range.description).joined(separator: ",")
                return "slots move \(slots) --to \(short($0.target_shard_id))"
            }
        case ("POST", "rebalances", ""):
            return read(RebalanceRequestDocument.self).map {
                "rebalance --by \($0.strategy ?? "slots")"
            }
        case ("GET", "operations", ""), ("POST", "operations", "cancel"):
            return "operation \(method == "GET" ? "show" : "cancel") \(id)"
        case ("DELETE", "cluster", let finding) where id == "findings":
            return "findings dismiss \(finding)"
        case ("POST", "restores", ""):
            guard let restore = read(RestoreRequestDocument.self), let time = restore.at else {
                return nil
            }
            let conflicts = restore.on_conflict.map { " --on-conflict \($0)" } ?? ""
            return "restore --at \(time)\(conflicts)"
                + (restore.database.map { " --database \($0)" } ?? "")
        case ("POST", "shard_recoveries", ""):
            return read(ShardRecoveryRequestDocument.self).map {
                "recover shard " + $0.shard_ids.map(short).joined(separator: " ")
            }
        case ("GET", "raft", ""):
            return "raft status"
        case ("GET", "shards", "replication"):
            return "shard show \(id)"
        case ("PATCH", "nodes", ""):
            return read(NodeChangeDocument.self)?.promotion_rule.map {
                "node set \(id) --promotion-rule \($0)"
            }
        case ("PUT", "slots", ""):
            return read(SlotAssignmentsDocument.self)?.assignments.first.map {
                let slots = $0.slots.map(\.range.description).joined(separator: ",")
                return "slots assign \(slots) --to \(short($0.shard_id))"
            }
        default:
            return plainCommands["\(method) \(path.joined(separator: "/"))"]
        }
    }
}
