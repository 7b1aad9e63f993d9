import APIDocuments
import ArgumentParser
import Glibc

/// The options of every command that starts an operation.
struct FollowOptions: ParsableArguments {
    @Flag(help: "Returns once the operation has started, without waiting for it to finish.")
    var noWait = false

    @Option(
        help: ArgumentHelp(
            "Stops waiting after this duration. The operation keeps running.",
            valueName: "duration"))
    var timeout: TimeSpan?
}

/// Follows an operation and shows its progress. The operation is in the cluster's log, so it goes
/// on whatever happens to this program or to the node that it asks.
struct OperationFollower {
    let client: APIClient
    let output: OutputFormat
    var timeout: Duration?
    /// Whether following ends when only the cut-over is missing.
    var stopsAtCutOver = true
    /// Following also ends in this phase, in which the operation waits for this program.
    var finalPhase: String?

    /// Returns the operation when it has ended, in whatever state, or waits for its cut-over.
    ///
    /// - Throws: After Ctrl-C, at the timeout, or without a node: with the way back as its hint.
    func follow(_ operation: OperationDocument) throws -> OperationDocument {
        do {
            return try Interrupt.catching { try poll(operation) }
        } catch var error as CommandError {
            let wayBack = "follow it with 'emberctl operation wait \(operation.id)'"
            guard error.status == .interrupted else {
                error.hint = "the \(operation.noun) is still running; \(wayBack)"
                throw error
            }
            Terminal.note("The \(operation.noun) is still running in the cluster.")
            Terminal.note("  Follow it:  emberctl operation wait \(operation.id)")
            Terminal.note("  Cancel it:  emberctl operation cancel \(operation.id)")
            throw error
        }
    }

    private var roleOfNewNode: StyledText {
        if let spec = try? client.spec(), spec.document.modes?.shape != "off" {
            return "The node is a spare. 'emberctl spec plan' shows the autopilot's next steps."
        }
        let cluster = try? client.get("/v1/cluster", as: ClusterDocument.self)
        return cluster?.hasOneShard == true
            ? "The node is a spare. 'emberctl node replicate' makes it a replica."
            : "'emberctl rebalance' gives the new shard its share of the slots."
    }

    /// Prints the operation as the result of the command, and throws if it has not succeeded.
    func report(_ operation: OperationDocument) throws {
        let hasFailed = !operation.isRunning && operation.state != "succeeded"
        try output.print(operation) {
            guard !hasFailed, !operation.isHalted else { return [] }
            return operation.outcome(
                in: operation.failover == nil ? nil : try? client.topology(),
                role: operation.kind == OperationKind.join.rawValue ? roleOfNewNode : nil)
        }
        guard !operation.isHalted else {
            throw CommandError(
                "the export is halted", details: operation.blockers.map(\.message),
                hint: operation.adviceWhileHalted)
        }
        guard hasFailed else { return }
        let detail = operation.error?.detail ?? ""
        throw CommandError(
            operation.state == "cancelled"
                ? "the \(operation.noun) was cancelled"
                : "the \(operation.noun) has failed: \(detail)",
            // The error of a failed operation already says what its blockers say.
            details: operation.error == nil ? operation.blockers.map(\.message) : [],
            hint: operation.adviceOnClosedSlots.map { "the slots stay closed to writes; \($0)" }
                ?? operation.adviceOnCancelledRestore
                ?? operation.blockers.lazy.compactMap(\.hint).first
                ?? "'emberctl operation show \(operation.id)' shows the details")
    }

    /// Follows an operation whose cut-over was asked for, and prints its result. An import or an
    /// export that abandons its cut-over goes back to following, or to copying.
    func finishCutOver(_ operation: OperationDocument) throws {
        var follower = self
        if operation.details is any CopyDetails { follower.finalPhase = "copying" }
        let last = try follower.follow(operation)
        guard last.isRunning, !last.isHalted else { return try report(last) }
        let option = last.needsStoppedWriters ? " --writers-stopped" : ""
        throw CommandError(
            "the cut-over was aborted",
            details: last.blockers.map(\.message),
            hint: "try again with 'emberctl operation cutover \(last.id)\(option)'")
    }

    private func poll(_ first: OperationDocument) throws -> OperationDocument {
        let start = ContinuousClock.now
        let bar = ProgressBar()
        defer { bar.clear() }
        var operation = first
        var shown: OperationProgress?
        var lastNote = ""
        var lastNoteTime = start
        while operation.isRunning, !(stopsAtCutOver && operation.awaitsCutOver),
            operation.phase != finalPhase, !operation.isHalted
        {
            if let timeout, ContinuousClock.now - start >= timeout {
                throw CommandError(
                    "the \(operation.noun) did not finish within \(Format.duration(timeout))",
                    status: .timedOut)
            }
            let progress = operation.progress(after: shown)
            shown = progress
            bar.show(progress.label, fraction: progress.fraction, details: progress.details)
            // A log gets a line now and then, in place of the bar.
            if !Terminal.isInteractive(STDERR_FILENO), progress.summary != lastNote,
                ContinuousClock.now - lastNoteTime >= .seconds(10)
            {
                lastNote = progress.summary
                lastNoteTime = .now
                Terminal.note("progress: \(lastNote)")
            }
            // A node that lags would show a cut-over as not asked for, which means abandoned.
            let latest = try read(operation.id)
            if !latest.awaitsCutOver || latest.revision >= first.revision { operation = latest }
        }
        return operation
    }

    /// Waits a moment for the end. A node that has just taken over may not know the operation yet.
    private func read(_ id: String) throws -> OperationDocument {
        var query = ["wait": "200ms"]
        while true {
            do {
                return try client.get("/v1/operations/\(id)", query: query)
            } catch let error as CommandError {
                if let ended = error.problem?.operation { return ended }
                guard error.code == .notFound, query["consistency"] == nil else { throw error }
                query["consistency"] = "linearizable"
            }
        }
    }
}

extension Change {
    /// Applies a change that starts an operation, follows that, and prints its result.
    func start(
        with client: APIClient, _ options: ChangeOptions, _ follow: FollowOptions,
        output: OutputFormat
    ) throws {
        guard let response = try apply(with: client, options, output: output) else { return }
        let operation: OperationDocument = try response.decode()
        let follower = OperationFollower(
            client: client, output: output, timeout: follow.timeout?.duration)
        try follower.report(follow.noWait ? operation : follower.follow(operation))
    }
}
