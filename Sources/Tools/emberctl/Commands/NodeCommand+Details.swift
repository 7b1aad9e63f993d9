// The commands of `emberctl node` that are about one process.

import APIDocuments
import ArgumentParser

extension NodeCommand {
    struct Show: ParsableCommand {
        /// With `-o json` it is the output. A node that does not answer has only `node`.
        private struct Report: Encodable {
            var node: NodeDocument
            var version: VersionDocument?
            var health: HealthReportDocument?
        }

        static let configuration = CommandConfiguration(
            commandName: "show",
            abstract: "Shows a node's labels, version and failing health checks.")

        @Argument(help: "The node's ID or address.") var node: String
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let member = try client.node(named: node)
            let hasty = client.pinned(to: client.endpoint, retryTimeout: .zero)
            let reads = OptionalReads()
            defer { reads.report() }
            let path = "/v1/nodes/\(member.id)"
            let report = Report(
                node: member,
                version: reads.fetch("the node's version") { try hasty.get("\(path)/version") },
                health: reads.fetch("the node's checks") { try hasty.get("\(path)/health") })
            let isSpare = member.role == "spare"
            let role = isSpare ? "spare" : "\(member.role) of shard \(Format.id(member.shard_id))"
            var fields: [OperationText.Field] = [
                ("Id", "\(member.id)"), ("Address", "\(member.shownAddress)"),
                ("State", member.styledHealth), ("Release", "\(report.version?.version ?? "-")"),
                ("Role", "\(role)\(member.is_leaving == true ? ", leaving" : "")"),
                ("Zone", "\(member.zone.isEmpty ? "-" : member.zone)"),
                ("Host", "\(member.host_label ?? member.host)"),
                ("Promotion", "\(member.promotion_rule)"), ("Voting", "\(member.voting)"),
            ]
            if let address = member.client_address {
                fields.insert(("For clients", "\(address)"), at: 2)
            }
            for check in report.health?.checks ?? [] where !check.is_ok {
                fields.append((check.is_advisory ? "Notice" : "Not ready", "\(check.message)"))
            }
            try options.output.print(report) { Table.fields(fields) }
        }
    }

    struct Checks: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "checks",
            abstract: "(beta) Asks a node directly for all its readiness checks.",
            discussion: "Exits with 3 if the node is not ready for clients.")

        @Argument(help: "The node's ID or address.") var node: String
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let member = try client.node(named: node)
            let listed = try client.topology().nodes.first { $0.id == member.id }
            guard let endpoint = listed.map(client.endpoint(of:)) else {
                throw CommandError("\(member.address) is no longer a member of the cluster")
            }
            // A node that is not ready answers with 503, which the client would retry.
            let reply: APIResponse
            do {
                reply = try Transport().perform(
                    APIRequest("GET", "/readyz", query: ["verbose": "true"]), at: endpoint,
                    as: client.credentials, download: nil)
            } catch let error as TransportError {
                throw CommandError(
                    "cannot reach \(endpoint): \(error.reason)", hint: error.certificateHint,
                    status: .unavailable)
            }
            let report = try reply.decode(HealthReportDocument.self)
            var table = Table(["CHECK", "RESULT", "DETAILS"])
            for check in report.checks {
                let result = check.is_ok ? "ok" : check.is_advisory ? "notice" : "failed"
                table.add(plain: [check.name, result, check.message])
            }
            let verdict: StyledText =
                "\(member.address) is \(reply.isSuccess ? "ready" : "not ready")."
            try options.output.print(report) {
                (report.checks.isEmpty ? [] : table.lines + [""]) + [verdict]
            }
            if !reply.isSuccess { throw CommandError(.unhealthy) }
        }
    }

    struct Logs: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "logs",
            abstract: "(beta) Prints the recent log of a member. Requires the admin role.")

        @Argument(help: "The node's ID or address.") var node: String

        @Option(
            name: [.customShort("n"), .long],
            help: ArgumentHelp("How many lines to show.", valueName: "count"))
        var tail = 50

        @OptionGroup var options: GlobalOptions

        func validate() throws {
            guard tail > 0 else { throw ValidationError("--tail must be at least 1.") }
        }

        func run() throws {
            let client = try options.client()
            let path = "/v1/nodes/\(try client.node(named: node).id)/logs"
            let lines = Array(
                try client.list(path, \LogLineListDocument.lines, limit: tail).reversed())
            try options.output.print(lines) { lines.map { StyledText($0.text) } }
        }
    }

    struct CancelJoin: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "cancel-join",
            abstract: "(beta) Stops a node's attempts to join another cluster.",
            discussion:
                "The node is not a member yet, so pass its own HTTP address in --endpoints.")

        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let entry = try options.client()
            guard entry.endpoints.count == 1 else {
                throw CommandError("--endpoints must specify only the joining node", status: .usage)
            }
            var withdrawal = Change(APIRequest("DELETE", "/v1/cluster/join"))
            withdrawal.describe = { _, _ in ["cancel the join of \(entry.endpoint)"] }
            guard try withdrawal.apply(with: entry, change, output: options.output) != nil
            else { return }
            try options.output.print(entry.node(named: "self")) { ["The join is cancelled."] }
        }
    }
}
