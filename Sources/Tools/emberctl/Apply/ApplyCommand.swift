import APIDocuments
import ArgumentParser
import EmberCluster

/// The options of `apply` and `diff`.
struct FileOptions: ParsableArguments {
    /// A list, because the parser would silently keep only the last of several values.
    @Option(
        name: [.short, .customLong("file")],
        help: ArgumentHelp("The YAML file, or - for standard input.", valueName: "file"),
        completion: .file(extensions: ["yaml", "yml"]))
    var files: [String]

    @Flag(
        help: """
            Deletes or resets all configuration that is not in the file. Existing passwords and \
            the user that you are authenticated as are kept.
            """)
    var prune = false

    static let noDrift: StyledText = "The cluster matches the file."

    var file: String { files[0] }

    func validate() throws {
        guard files.count == 1 else {
            throw ValidationError("--file can be used only once. Put all sections into one file.")
        }
    }
}

struct ApplyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "apply",
        abstract:
            "(beta) Applies the spec, settings, users, functions and schedules of a YAML file.",
        discussion: """
            Anything that the file omits is left unchanged. 'emberctl export' generates such a file.
            """
    )

    @OptionGroup var source: FileOptions
    @OptionGroup var change: ChangeOptions
    @OptionGroup var options: GlobalOptions

    /// The progress over all plans of one run.
    private struct Progress {
        /// The lines of each change that the operator has accepted.
        var confirmed: Set<[StyledText]> = []
        var document: DryRunDocument?
        /// The titles of the changes that were made.
        var made: [String] = []
        var pendingNodeIDs: Set<String> = []
    }

    func run() throws {
        let file = try ClusterFile(reading: source.file)
        var progress = Progress()
        do {
            try apply(file, with: options.client(), &progress)
        } catch var error as CommandError where !progress.made.isEmpty {
            error.details += progress.made.map { "already applied: \($0)" }
            error.hint = error.hint ?? "run the command again to apply the remaining changes"
            throw error
        }
        guard let document = progress.document else { return }
        try options.output.print(document) { ["Applied. \(FileOptions.noDrift)"] }
        warnOfPendingNodes(
            progress.pendingNodeIDs.sorted(),
            """
            The listed nodes use the old users and function libraries until they receive the \
            change.
            """)
    }

    /// Like ``Change/apply(with:_:output:)``, but with one question for several requests.
    private func apply(_ file: ClusterFile, with client: APIClient, _ progress: inout Progress)
        throws
    {
        for _ in 0..<Change.planLimit {
            let plan = try FilePlan(
                for: file, prunes: source.prune, overrides: change.overrides, with: client)
            let changes = Set(plan.steps.map(\.change.lines))
            let isConfirmed = changes.isSubset(of: progress.confirmed)
            if progress.document == nil || !isConfirmed || !plan.document.blockers.isEmpty {
                if progress.document != nil {
                    options.output.say("The cluster state changed, so the plan was updated.")
                }
                guard try review(plan) else { return }
                progress.confirmed = changes
                progress.document = plan.document
            }
            do {
                return try send(plan, with: client, &progress)
            } catch let error as CommandError
                where error.code == .preconditionFailed || error.code == .notFound
            {
                // Somebody else has changed the resource, or an attempt whose reply was lost.
            }
        }
        throw CommandError(
            "cannot apply the plan because the cluster state keeps changing",
            hint: "retry when the running operations have finished; see 'emberctl operation list'")
    }

    private func review(_ plan: FilePlan) throws -> Bool {
        var whole = Change(APIRequest("PUT", source.file))
        whole.whenEmpty = "Nothing to do. \(FileOptions.noDrift)"
        return try whole.review(plan.document, as: plan.lines, change, options.output)
    }

    private func send(_ plan: FilePlan, with client: APIClient, _ progress: inout Progress) throws {
        for step in plan.steps {
            var request = step.request
            request.headers["X-Reason"] = change.reason
            let reply = try Interrupt.catching { try client.send(request) }
            progress.made.append(step.change.title)
            // Only replies about users and libraries have this field.
            let result = try? reply.decode(ChangeResultDocument.self)
            progress.pendingNodeIDs.formUnion(result?.pending_node_ids ?? [])
        }
    }
}

struct DiffCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "diff", abstract: "(beta) Shows what 'apply' would change.",
        discussion: "Exits with 0 if the cluster matches the file, and with 8 if it does not.")

    @OptionGroup var source: FileOptions
    @OptionGroup var options: GlobalOptions

    func run() throws {
        let file = try ClusterFile(reading: source.file)
        let plan = try FilePlan(for: file, prunes: source.prune, with: options.client())
        try options.output.print(plan.document) {
            let blockers = plan.document.blockers.abridged(\.message).map { text -> StyledText in
                "\("blocked:", .red) \(text)"
            }
            return plan.lines + blockers + (plan.steps.isEmpty ? [FileOptions.noDrift] : [])
        }
        if !plan.steps.isEmpty { throw CommandError(.drift) }
    }
}

struct ExportCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "export",
        abstract: "(beta) Prints the spec, settings, users, functions and schedules for 'apply'.",
        discussion: """
            The output contains no passwords or tokens. To back up keys, see 'emberctl backup \
            create'.
            """
    )

    @OptionGroup var options: GlobalOptions

    func run() throws {
        let contents = try options.client().contents { _ in true }
        if options.output == .table {
            Terminal.write(contents.yaml)
        } else {
            try options.output.print(contents.root) { [] }
        }
        for (name, library) in contents.libraries.sorted(by: { $0.key < $1.key })
        where library.code?.utf8.count != library.byte_count {
            Terminal.note(
                """
                \("warning:", .yellow) the code of library \(name) is not UTF-8, so its invalid \
                bytes are replaced in the output
                """)
        }
    }
}
