import APIDocuments
import ArgumentParser

struct ClientsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "clients",
        abstract: "(beta) Lists and closes the connections of Redis clients.",
        discussion: """
            Covers all nodes, also those that are busy with a slow command or refuse new \
            connections. Requires the operator role.
            """,
        subcommands: [List.self, Close.self], defaultSubcommand: List.self)

    /// A connection must match all of them.
    struct Filters: ParsableArguments {
        @Option(help: ArgumentHelp("Only on this node, by its ID or address.", valueName: "node"))
        var node: String?
        @Option(help: ArgumentHelp("Only the connection from this address.", valueName: "ip:port"))
        var address: String?
        @Option(help: ArgumentHelp("Only connections from this host.", valueName: "ip"))
        var host: String?
        @Option(help: "Only connections with this name. '' selects those without a name.")
        var name: String?
        @Option(help: "Only connections of this user.") var user: String?
        @Option(
            help: ArgumentHelp(
                """
                Only connections that have sent no command for this long. Subscribers and blocked \
                clients are never idle.
                """, valueName: "duration"))
        var idle: TimeSpan?

        func document(_ client: APIClient) throws -> CloseClientsRequestDocument {
            CloseClientsRequestDocument(
                node_id: try node.map { try client.node(named: $0).id }, address: address,
                host: host, name: name, user: user, min_idle_ms: idle?.duration.milliseconds)
        }
    }

    struct List: ParsableCommand {
        enum Order: String, CaseIterable, ExpressibleByArgument {
            case commands, bytes, time, connections, idle, age
        }

        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "(beta) Lists the busiest connections, or groups of connections.",
            discussion: """
                Rates are averages over about ten seconds. TIME is the execution time, where 100% \
                keeps one thread busy. A group also has the load of connections that have closed, \
                so use --group to find a client that connects for each request.
                """)

        @Option(help: "The sort order. 'connections' sorts groups by their size.")
        var sort = Order.commands
        @Option(
            help: ArgumentHelp(
                "Groups by host, name or user, or by several, separated by commas.",
                valueName: "fields"),
            completion: .list(["host", "name", "user", "host,name,user"]))
        var group: String?
        @Option(help: ArgumentHelp("The number of rows to show, up to 200.", valueName: "number"))
        var top = 20
        @OptionGroup var filters: Filters
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let filter = try filters.document(client)
            let query = [
                "order_by": sort.rawValue, "top_count": "\(top)",
                "group_by": group ?? (sort == .connections ? "host,name,user" : nil),
                "node_id": filter.node_id, "address": filter.address, "host": filter.host,
                "name": filter.name, "user": filter.user,
                "min_idle_ms": filter.min_idle_ms.map { "\($0)" },
            ]
            let request = APIRequest("GET", "/v1/clients", query: query.compactMapValues(\.self))
            let clients: ClientsDocument = try client.send(request).decode()
            let topology = try client.topology()
            try options.output.print(clients) {
                let table = clients.table(in: topology)
                let total: StyledText =
                    "Total: \(Format.count(clients.connection_count, "open connection"))."
                return table.isEmpty ? ["No connection matches."] : table + ["", total]
            }
            topology.warn(ofUnreported: clients.unreported_node_ids)
        }
    }

    struct Close: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "close",
            abstract: "(beta) Closes the connections that match all given options.",
            discussion: """
                Clients can connect again. To keep a client out, disable its user with 'emberctl \
                user update NAME --disable'.
                """)

        @Option(
            help: ArgumentHelp(
                "Only the connection with this ID. Requires --node.", valueName: "number"))
        var id: Int?
        @OptionGroup var filters: Filters
        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func validate() throws {
            guard id == nil || filters.node != nil else {
                throw ValidationError(
                    "--id requires --node, because each node numbers its own connections")
            }
            let texts = [filters.address, filters.host, filters.name, filters.user]
            guard
                id != nil || filters.idle != nil || texts.contains(where: { $0?.isEmpty == false })
            else {
                throw ValidationError(
                    """
                    select the connections to close with --id, --address, --host, --user, --idle \
                    or a --name that is not empty
                    """)
            }
        }

        func run() throws {
            let client = try options.client()
            var body = try filters.document(client)
            body.id = id
            var closing = Change(try APIRequest("POST", "/v1/clients/close", json: body))
            closing.describe = Self.lines
            closing.whenEmpty = "Nothing to do: no connection matches."
            // Connections are no part of the cluster's state. A condition or a key would only make
            // the request depend on a leader.
            closing.bind = { _, _ in }
            closing.request.needsKey = false
            guard let reply = try closing.apply(with: client, change, output: options.output)
            else { return }
            let result: ClosedClientsDocument = try reply.decode()
            try options.output.print(result) {
                let closed = Format.count(result.closed_count, "connection")
                let pending = Format.count(result.pending_count)
                let rest: StyledText = "\(pending) more will close when a slow command has ended."
                return ["Closed \(closed)."] + (result.pending_count > 0 ? [rest] : [])
            }
            guard !result.unreported_node_ids.isEmpty else { return }
            let names = try client.topology().names(ofNodes: result.unreported_node_ids)
            Terminal.note(
                """
                \("warning:", .yellow) connections may still be open on these nodes, which did not \
                respond: \(names)
                """)
        }

        private static func lines(of plan: DryRunDocument, in topology: TopologyDocument)
            -> [StyledText]
        {
            guard let found = plan.clients else { return plan.steps.map { $0.line(in: topology) } }
            var lines: [StyledText] = [
                "close \(Format.count(found.connection_count, "connection")):"
            ]
            for line in found.table(in: topology) { lines.append("  \(line)") }
            if !found.unreported_node_ids.isEmpty {
                let names = topology.names(ofNodes: found.unreported_node_ids)
                lines.append("try to close matching connections on \(names), which did not respond")
            }
            return lines
        }
    }
}

extension TopologyDocument {
    fileprivate func names(ofNodes ids: [String]) -> String {
        ids.map(name(ofNode:)).sorted().joined(separator: ", ")
    }
}

extension ClientsDocument {
    /// Of the groups or of the connections. Empty if there are none.
    func table(in topology: TopologyDocument) -> [StyledText] {
        if let first = groups.first { return groupTable(like: first) }
        guard !connections.isEmpty else { return [] }
        let numbers = ClientUsageDocument.titles + ["IDLE", "AGE"]
        var table = Table(
            ["NODE", "ID", "ADDRESS", "NAME", "USER"] + numbers + ["LAST COMMAND"],
            rightAligned: Set(numbers + ["ID"]))
        for client in connections {
            let who = [
                topology.name(ofNode: client.node_id), "\(client.id)", client.address,
                client.name.isEmpty ? "-" : client.name, client.user,
            ]
            let times = [client.usage.idle_ms, client.usage.age_ms].map {
                Format.duration(.milliseconds($0))
            }
            table.add(plain: who + client.usage.cells + times + [client.last_command])
        }
        return table.lines
    }

    private func groupTable(like first: ClientGroupDocument) -> [StyledText] {
        let fields = zip(["HOST", "NAME", "USER"], [first.host, first.name, first.user])
            .compactMap { title, value in value.map { _ in title } }
        let numbers = ["OPEN", "IDLE", "CLOSED/S"] + ClientUsageDocument.titles + ["OLDEST"]
        var table = Table(fields + numbers, rightAligned: Set(numbers))
        for group in groups {
            let who = [group.host, group.name, group.user].compactMap { $0 == "" ? "-" : $0 }
            let counts = [
                Format.count(group.connection_count), Format.count(group.idle_count),
                Format.rate(group.disconnects_per_second),
            ]
            let age = Format.duration(.milliseconds(group.usage.age_ms))
            table.add(
                plain: who + counts + group.usage.cells + [group.connection_count > 0 ? age : "-"])
        }
        return table.lines
    }
}

extension ClientUsageDocument {
    fileprivate static let titles = ["COMMANDS/S", "IN/S", "OUT/S", "TIME"]

    fileprivate var cells: [String] {
        let bytes = [received_bytes_per_second, sent_bytes_per_second].map {
            Format.bytes(Int(exactly: $0.rounded()) ?? .max)
        }
        // A group can keep several threads busy, so this may exceed 100%.
        let percent = "\(Format.rate(time_share * 100))%"
        return [Format.rate(commands_per_second)] + bytes + [percent]
    }
}
