import APIDocuments
import ArgumentParser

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

    @Option(help: "Filters by code, such as node_down.") var code: String?

    @OptionGroup var options: GlobalOptions

    func run() throws {
        let findings = try options.client().list(
            "/v1/cluster/findings", \FindingListDocument.findings,
            query: ["severity": severity, "code": code].compactMapValues { $0 })
        try options.output.print(findings) {
            findings.isEmpty ? ["No findings."] : Array(findings.map(lines).joined(separator: [""]))
        }
    }

    private func lines(of finding: FindingDocument) -> [StyledText] {
        let age = Format.duration(from: finding.started_at)
        let commands: [StyledText] = (finding.emberctl_commands ?? finding.commands).map {
            "    \($0, .cyan)"
        }
        let separator: [StyledText] = finding.commands_kind == "alternatives" ? ["  or"] : []
        var lines: [StyledText] = [
            "\(finding.severity, finding.style)  \(finding.code, .bold), for \(age)",
            "  \(finding.evidence)",
        ]
        for fact in finding.facts ?? [] { lines.append("  - \(fact)") }
        lines.append("  To do: \(finding.remedy)")
        return lines + commands.map { [$0] }.joined(separator: separator)
    }
}
