import APIDocuments
import ArgumentParser

struct AuditCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "audit",
        abstract: "(beta) Shows the audit log of changes and refused requests.",
        discussion: "Records are listed oldest first. Requires the admin role.")

    @Option(help: "Filters by kind: change or refusal.", completion: .list(["change", "refusal"]))
    var kind: String?

    @Option(help: ArgumentHelp("Filters by user.", valueName: "name"))
    var user: String?

    @Option(
        help: ArgumentHelp(
            "Filters by action prefix, such as flush or 'DELETE /v1/nodes'.",
            valueName: "text"))
    var action: String?

    @Option(
        help: ArgumentHelp(
            "Filters by the affected resource, given as a prefix such as node: or user:app.",
            valueName: "text"))
    var subject: String?

    @Option(help: ArgumentHelp("Shows the records after this record ID.", valueName: "id"))
    var after: UInt64?

    @Option(
        name: [.customShort("n"), .long],
        help: ArgumentHelp(
            "The number of most recent records to show. (default: 50, or all with --after)",
            valueName: "count"))
    var limit: Int?

    @OptionGroup var options: GlobalOptions

    func validate() throws {
        if let limit, limit < 1 { throw ValidationError("--limit must be at least 1.") }
    }

    func run() throws {
        let filters = [
            "kind": kind, "user": user, "action": action, "subject": subject,
            "after_id": after.map { "\($0)" },
        ]
        let records = Array(
            try options.client().list(
                "/v1/audit", \AuditRecordListDocument.records,
                query: filters.compactMapValues { $0 }, limit: limit ?? (after == nil ? 50 : .max)
            ).reversed())
        try options.output.print(records) {
            var table = Table(["ID", "TIME", "USER", "CLIENT", "ACTION", "RESULT"])
            for record in records {
                table.add([
                    "\(record.id)", "\(record.occurred_at)",
                    "\(record.user.isEmpty ? "-" : record.user)", "\(record.client_address)",
                    "\(record.action)", record.result,
                ])
            }
            return records.isEmpty ? ["No matching records."] : table.lines
        }
    }
}

extension AuditRecordDocument {
    fileprivate var result: StyledText {
        guard Kind(rawValue: kind) == .refusal else {
            return "\(detail)\(reason.isEmpty ? "" : " (\(reason))", .dim)"
        }
        return "\(count > 1 ? "refused \(count) times:" : "refused:", .red) \(detail)"
    }
}
