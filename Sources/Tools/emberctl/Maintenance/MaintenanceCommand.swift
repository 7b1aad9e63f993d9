import APIDocuments
import ArgumentParser
import Glibc

struct MaintenanceCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "maintenance",
        abstract: "Manages maintenance windows, in which nodes can be stopped safely.",
        discussion:
            "Specify a maintenance window by its ID, or by a unique prefix or suffix of the ID.",
        subcommands: [
            List.self, Check.self, Run.self, Start.self, Show.self, Renew.self, End.self,
        ],
        defaultSubcommand: List.self)

    /// The nodes that are to stop.
    struct Scope: ParsableArguments {
        @Argument(
            help: ArgumentHelp(
                "Node IDs or addresses, separated by commas.", valueName: "nodes"))
        var nodes: String?

        @Option(help: "Selects all nodes with this host label.") var host: String?
        @Option(help: "Selects all nodes in this zone.") var zone: String?

        func validate() throws {
            guard [nodes != nil, host != nil, zone != nil].count(where: { $0 }) == 1 else {
                throw ValidationError("Specify exactly one of a list of nodes, --host or --zone.")
            }
        }

        func document(_ client: APIClient) throws -> MaintenanceWindowRequestDocument {
            let ids = try nodes.map(Context.split)?.map { try client.node(named: $0).id }
            return MaintenanceWindowRequestDocument(
                node_ids: ids, host: host, zone: zone)
        }
    }

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "Lists the waiting and granted maintenance windows, newest first.")

        @Flag(help: "Also lists windows that have ended.") var all = false
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let maintenances = try client.maintenances(openOnly: !all)
            try options.output.print(maintenances) {
                guard !maintenances.isEmpty else { return ["No maintenance windows."] }
                let topology = try client.topology()
                var table = Table(["ID", "STATE", "AGE", "SCOPE", "OWNER"], rightAligned: ["AGE"])
                for item in maintenances {
                    table.add([
                        "\(item.shortID)", item.styledState,
                        "\(Format.duration(from: item.created_at))",
                        "\(item.scope.text(in: topology))", "\(item.owner)",
                    ])
                }
                return table.lines
            }
        }
    }

    struct Check: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "check",
            abstract: "Checks whether it is safe to stop nodes now, and exits with 1 if not.",
            discussion: """
                The result can change at any time. To make sure that the nodes stay safe to \
                stop, request a window with 'emberctl maintenance start'.
                """)

        @OptionGroup var scope: Scope
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let body = try scope.document(client)
            let plan = try client.dryRun(APIRequest("POST", WindowRequest.path, json: body))
            let isSafe = plan.steps.isEmpty && plan.blockers.isEmpty
            try options.output.print(plan) {
                let topology = try client.topology()
                let name = MaintenanceScopeDocument(body).text(in: topology)
                let verdict = isSafe ? StyledText("safe", .green) : StyledText("not safe", .red)
                var lines: [StyledText] = ["It is \(verdict) to stop \(name) now."]
                for blocker in plan.blockers { lines.append("  \(blocker.message)") }
                if !plan.steps.isEmpty {
                    lines.append(
                        "Before granting a maintenance window, the cluster would:")
                }
                for step in plan.steps { lines.append("  \(step.line(in: topology))") }
                return lines + plan.warningLines
            }
            guard isSafe else { throw CommandError(.failure) }
        }
    }

    struct Start: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "start",
            abstract: "Requests a maintenance window, and waits until its nodes can be stopped.",
            discussion:
                "The window ends when its nodes have restarted and are in sync, or after the --ttl."
        )

        @OptionGroup var scope: Scope

        @Option(
            help: """
                A name that identifies who requests the maintenance window. Repeating a request \
                with the same owner returns the same window.
                """)
        var owner: String?

        @Flag(help: "Keeps the window open after its nodes have restarted.") var keepOpen = false
        @Flag(help: "Returns immediately, even if the window is not granted yet.")
        var noWait = false

        @OptionGroup var holding: SessionOptions
        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            var body = try scope.document(client)
            body.owner = owner
            body.ttl_ms = Int64(holding.ttl.duration.milliseconds)
            body.end_on_restart = !keepOpen
            let request = WindowRequest(body: body, options: change)
            guard try request.review(with: client, output: options.output) else { return }
            var maintenance = try request.send(with: client)
            let id = maintenance.shortID
            if !noWait {
                let session = MaintenanceSession(client: client, options: holding)
                session.hold(maintenance)
                do {
                    maintenance = try Interrupt.catching { try session.waitForGrant() }
                } catch var error as CommandError where error.status != .failure {
                    error.hint = """
                        the request is still queued; withdraw it with 'emberctl maintenance end \
                        \(id)'
                        """
                    throw error
                }
            }
            try options.output.print(maintenance) { maintenance.outcome }
        }
    }

    struct Run: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "run",
            abstract: """
                (beta) Runs a command in a maintenance window, and waits until the nodes are back.
                """,
            discussion: """
                  emberctl maintenance run 10.0.0.2:6379 -- ssh 10.0.0.2 ./upgrade

                emberctl renews the window while the command runs, ends it when the nodes are in \
                sync, and exits with the code of the command.
                """)

        @OptionGroup var scope: Scope

        @Argument(parsing: .postTerminator, help: "The command and its arguments, after --.")
        var command: [String] = []

        @Option(help: "The window's owner; by default derived from the host name and process ID.")
        var owner: String?

        @Flag(
            help: """
                Waits until the nodes have actually restarted. Use this option if your command \
                returns before the nodes stop, as a reboot does.
                """)
        var expectRestart = false

        @OptionGroup var holding: SessionOptions
        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        /// Two runs with one owner would share a maintenance, and the first would end it.
        private static var uniqueOwner: String {
            var name = [UInt8](repeating: 0, count: 65)
            _ = name.withUnsafeMutableBytes {
                $0.bindMemory(to: CChar.self).baseAddress.map { gethostname($0, 64) }
            }
            return "\(String(decoding: name.prefix { $0 != 0 }, as: UTF8.self))/\(getpid())"
        }

        func validate() throws {
            guard !command.isEmpty else { throw ValidationError("Give the command after --.") }
        }

        func run() throws {
            let client = try options.client()
            var body = try scope.document(client)
            body.owner = owner ?? Self.uniqueOwner
            body.ttl_ms = Int64(holding.ttl.duration.milliseconds)
            // The command may restart a node more than once.
            body.end_on_restart = false
            let request = WindowRequest(body: body, options: change)
            guard try request.review(with: client, output: options.output) else { return }
            let session = MaintenanceSession(client: client, options: holding)
            var used: MaintenanceWindowDocument?
            var code: Int32 = 0
            do {
                try Interrupt.catching {
                    session.hold(try request.send(with: client))
                    let granted = try session.waitForGrant()
                    let boots = expectRestart ? try client.nodesThroughLeader() : []
                    options.output.say("Maintenance window \(granted.shortID) is granted.")
                    let codes = try session.run(1, limit: 1, under: granted) { _ in
                        let child = try ChildProcess(
                            command, variables: ["MAINTENANCE_ID": granted.id],
                            output: options.output)
                        used = granted
                        return child
                    }
                    code = codes[0] ?? 0
                    if code != 0 { Terminal.note("The command failed with exit code \(code).") }
                    // `ssh HOST reboot` often fails, because the reboot closes its connection.
                    if code != 0, expectRestart {
                        throw CommandError(
                            "the command failed, but may already have restarted the nodes"
                        )
                    }
                    try session.waitForNodes(of: granted, after: boots.boots(of: granted))
                    try session.end(granted)
                    let ended: MaintenanceWindowDocument = try client.get(granted.path)
                    try options.output.print(ended) {
                        ["The nodes are in sync, and the maintenance window has ended."]
                    }
                }
            } catch let error as CommandError {
                session.abandon(keeping: used)
                guard code != 0 else { throw error }
                error.report()
            }
            if code != 0 { Glibc.exit(code) }
        }
    }

    struct Show: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "show",
            abstract: "Shows a maintenance window and its blockers.")

        @Argument(help: "The maintenance window ID.") var id: String
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let maintenance = try client.maintenance(named: id)
            try options.output.print(maintenance) { try maintenance.lines(in: client.topology()) }
        }
    }

    struct Renew: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "renew",
            abstract: "Resets the TTL of a maintenance window, without asking for confirmation.")

        @Argument(help: "The maintenance window ID.") var id: String
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let maintenance = try client.maintenance(named: id)
            guard maintenance.isOpen else {
                throw CommandError(
                    "maintenance window \(maintenance.shortID) is not open (\(maintenance.state))",
                    hint: "request a new window with 'emberctl maintenance start'")
            }
            let renewed: MaintenanceWindowDocument = try client.send(maintenance.renewal).decode()
            try options.output.print(renewed) { renewed.outcome }
        }
    }

    struct End: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "end", abstract: "Ends a maintenance window.")

        @Argument(help: "The maintenance window ID.") var id: String
        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let maintenance = try client.maintenance(named: id)
            var end = Change(APIRequest("DELETE", maintenance.path))
            end.describe = { _, topology in
                ["end the maintenance window for \(maintenance.scope.text(in: topology))"]
            }
            end.whenEmpty = "Nothing to do: the maintenance window has already ended."
            // Its grant and its renewals change it. The request holds all the same.
            end.bind = { _, _ in }
            guard try end.apply(with: client, change, output: options.output) != nil else { return }
            let ended: MaintenanceWindowDocument = try client.get(maintenance.path)
            try options.output.print(ended) {
                ["The maintenance window has ended."]
            }
        }
    }
}

extension MaintenanceWindowDocument {
    fileprivate var outcome: [StyledText] {
        let state: StyledText = "Maintenance window \(shortID) is \(styledState)"
        guard isGranted else {
            return ["\(state). Do not stop its nodes."] + reasons.map { "  \($0)" }
        }
        return [
            "\(state) until \(expires_at ?? "-").",
            "  Renew it:  emberctl maintenance renew \(shortID)",
            "  End it:    emberctl maintenance end \(shortID)",
        ]
    }
}
