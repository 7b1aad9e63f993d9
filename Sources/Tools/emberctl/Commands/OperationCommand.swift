import APIDocuments
import ArgumentParser

struct OperationCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "operation", abstract: "Shows and controls long-running operations.",
        discussion: "Specify an operation by its ID, or by a unique prefix or suffix of the ID.",
        subcommands: [
            List.self, Show.self, Wait.self, Pause.self, Resume.self, Update.self, Cutover.self,
            Cancel.self, Acknowledge.self,
        ])

    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "Lists operations, newest first.")

        @Option(
            help: "Filters by kind, such as migration.",
            completion: .list(OperationKind.allCases.map(\.rawValue)))
        var kind: String?

        @Option(
            help: "Filters by state: running, succeeded, failed or cancelled.",
            completion: .list(OperationState.allCases.map(\.rawValue)))
        var state: String?

        @Option(help: ArgumentHelp("The maximum number of rows to show.", valueName: "count"))
        var limit = 20

        @OptionGroup var options: GlobalOptions

        func validate() throws {
            guard limit > 0 else { throw ValidationError("--limit must be at least 1.") }
        }

        func run() throws {
            let client = try options.client()
            let operations = try client.list(
                "/v1/operations", \OperationListDocument.operations,
                query: ["kind": kind, "state": state].compactMapValues { $0 }, limit: limit)
            try options.output.print(operations) {
                guard !operations.isEmpty else { return ["No operations."] }
                let topology = try client.topology()
                var table = Table(
                    ["ID", "KIND", "STATE", "AGE", "TOOK", "DETAIL"], rightAligned: ["AGE", "TOOK"])
                for operation in operations {
                    let took = operation.ended_at.map {
                        Format.duration(from: operation.created_at, to: $0)
                    }
                    table.add([
                        StyledText(Format.operationID(operation.id)), StyledText(operation.title),
                        operation.styledState,
                        StyledText(Format.duration(from: operation.created_at)),
                        StyledText(took ?? "-"), StyledText(operation.detail(in: topology)),
                    ])
                }
                return table.lines
            }
        }
    }

    struct Show: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "show", abstract: "Shows one operation.")

        @Argument(help: "The operation ID.") var id: String
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let operation = try client.operation(named: id)
            try options.output.print(operation) { try operation.lines(in: client.topology()) }
        }
    }

    struct Wait: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "wait",
            abstract: "Waits for an operation to finish, and exits with 1 unless it succeeds.")

        @Argument(help: "The operation ID.") var id: String

        @Flag(help: "(beta) Also returns when the operation is ready for cut-over.")
        var ready = false

        @Option(help: ArgumentHelp("Stops waiting after this duration.", valueName: "duration"))
        var timeout: TimeSpan?

        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            try client.topology()
            let follower = OperationFollower(
                client: client, output: options.output, timeout: timeout?.duration,
                stopsAtCutOver: ready)
            try follower.report(follower.follow(client.operation(named: id)))
        }
    }

    /// The arguments of the commands that change an operation.
    struct Steering: ParsableArguments {
        @Argument(help: "The operation ID.") var id: String
        @OptionGroup var change: ChangeOptions

        /// Plans the step, asks, and returns the changed operation. Nil if nothing was sent.
        func apply(
            _ client: APIClient, _ output: OutputFormat,
            _ step: (OperationDocument) throws -> (request: APIRequest, text: StyledText)
        ) throws -> OperationDocument? {
            let (request, text) = try step(client.operation(named: id))
            var steering = Change(request)
            steering.describe = { _, _ in [text] }
            // An operation changes with each of its steps. The request holds whatever its progress.
            steering.bind = { _, _ in }
            return try steering.apply(with: client, change, output: output)?.decode()
        }
    }

    struct Pause: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "pause",
            abstract: "(beta) Pauses an operation that moves slots or scans keys.")

        @OptionGroup var steering: Steering
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let paused = try steering.apply(options.client(), options.output) {
                ($0.action("pause"), "pause \($0.noun) \($0.id)")
            }
            if let paused { try options.output.print(paused) { paused.outcome() } }
        }
    }

    struct Resume: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "resume",
            abstract: "(beta) Resumes a paused operation, or a halted export.",
            discussion: """
                A halted export makes its target equal to this cluster again, so it requires \
                --override loses_keys. The plan shows what it would delete and replace.
                """)

        @OptionGroup var steering: Steering
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let operation = try client.operation(named: steering.id)
            let resumed: OperationDocument?
            if operation.export != nil {
                resumed = try operation.resumptionOfExport
                    .apply(with: client, steering.change, output: options.output)?.decode()
            } else {
                resumed = try steering.apply(client, options.output) {
                    ($0.action("resume"), "resume \($0.noun) \($0.id)")
                }
            }
            if let resumed { try options.output.print(resumed) { resumed.outcome() } }
        }
    }

    struct Update: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "update",
            abstract: "(beta) Changes the rate or the priority of an operation.")

        @OptionGroup var steering: Steering
        @OptionGroup var move: MoveOptions

        @Option(
            help: ArgumentHelp(
                """
                The number of keys that each primary scans per second, for operations started \
                with 'emberctl keys'.
                """,
                valueName: "count"))
        var keysPerSecond: KeyRate?

        @OptionGroup var options: GlobalOptions

        func validate() throws {
            let movesSlots = move.document != MigrationOptionsDocument()
            guard movesSlots || keysPerSecond != nil else {
                throw ValidationError("Nothing to change. Specify an option such as --rate.")
            }
            guard !movesSlots || keysPerSecond == nil else {
                throw ValidationError(
                    """
                    --keys-per-second cannot be combined with slot migration options such as --rate.
                    """)
            }
        }

        func run() throws {
            let updated = try steering.apply(options.client(), options.output) {
                if let rate = keysPerSecond?.count {
                    let body = OperationChangeDocument(keys_per_second: rate)
                    let limit = rate == 0 ? "no limit" : "at most \(Format.count(rate)) keys/s"
                    return (
                        try APIRequest("PATCH", "/v1/operations/\($0.id)", json: body),
                        "update \($0.noun) \($0.id): \(limit)"
                    )
                }
                return (
                    try APIRequest("PATCH", "/v1/operations/\($0.id)", json: move.document),
                    "update \($0.noun) \($0.id): \(move.document.summary)"
                )
            }
            if let updated { try options.output.print(updated) { updated.outcome() } }
        }
    }

    struct Cutover: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "cutover",
            abstract: """
                (beta) Finishes an import, an export, or a slot migration started with \
                --manual-cutover.
                """)

        @OptionGroup var steering: Steering

        @Flag(
            help: """
                For an import: states that all clients that write to the source are stopped, so \
                the source is not paused.
                """)
        var writersStopped = false

        @Flag(help: "For an import or an export: compares all values while the writers wait.")
        var verify = false

        @OptionGroup var follow: FollowOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let operation = try steering.apply(client, options.output) { operation in
                let cutover = CopyCutover(
                    of: operation, areWritersStopped: writersStopped, verifies: verify)
                let step: StyledText =
                    operation.details is any CopyDetails
                    ? cutover.step
                    : "switch the slots of \(operation.noun) \(operation.id) to their new owners"
                return (try cutover.request(for: operation), step)
            }
            guard let operation else { return }
            let follower = OperationFollower(
                client: client, output: options.output, timeout: follow.timeout?.duration)
            try follow.noWait ? follower.report(operation) : follower.finishCutOver(operation)
        }
    }

    struct Cancel: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "cancel",
            abstract: "Cancels an operation. Completed work is not rolled back.")

        @OptionGroup var steering: Steering

        @Flag(
            help: """
                (beta) Cancels a manual slot migration even though its source or target primary \
                is down. The slot's keys on the failed node are lost.
                """)
        var unsafe = false

        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let operation = try steering.apply(client, options.output) { operation in
                var request = operation.action("cancel")
                // Cancelling an import takes over 20 seconds if its node is frozen.
                request.timeout = .seconds(30)
                guard self.unsafe else {
                    return (
                        request,
                        "cancel \(operation.noun) \(operation.id); completed work is not undone"
                    )
                }
                request.query["unsafe"] = "true"
                return (
                    request,
                    "cancel \(operation.noun) \(operation.id), accepting the loss of keys"
                )
            }
            guard let operation else { return }
            // An open slot brings its keys back first.
            let follower = OperationFollower(
                client: client, output: options.output, stopsAtCutOver: false)
            let ended = try follower.follow(operation)
            guard ended.state == "cancelled" else { return try follower.report(ended) }
            var lines: [StyledText] = ["The \(ended.noun) is cancelled."]
            for blocker in ended.blockers {
                lines.append("\("warning:", .yellow) \(blocker.message)")
            }
            if let advice = ended.adviceOnClosedSlots {
                lines.append("The slots stay closed to writes; \(advice).")
            }
            try options.output.print(ended) { lines }
        }
    }

    struct Acknowledge: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "acknowledge",
            abstract: """
                (beta) Acknowledges a failover, so that its shard can fail over automatically \
                again.
                """)

        @OptionGroup var steering: Steering
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let failover = try steering.apply(options.client(), options.output) {
                ($0.action("acknowledge", in: "failovers"), "acknowledge failover \($0.id)")
            }
            guard let failover else { return }
            try options.output.print(failover) { ["The failover is acknowledged."] }
        }
    }
}

extension OperationDocument {
    /// Such a request does the same however often it is sent. So it needs no idempotency key.
    func action(_ action: String, in collection: String = "operations") -> APIRequest {
        var request = APIRequest("POST", "/v1/\(collection)/\(id)/\(action)")
        request.needsKey = false
        return request
    }
}
