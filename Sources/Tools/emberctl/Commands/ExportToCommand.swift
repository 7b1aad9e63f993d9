import APIDocuments
import ArgumentParser

struct ExportToCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "export-to",
        abstract:
            "(beta) Copies the keys to Redis, Valkey or another cluster, and keeps them current.",
        discussion: """
            The export makes the target equal to this cluster, so a target that has keys requires \
            --override loses_keys. Nobody else may write to the target until the cut-over. The \
            cut-over closes this cluster to writes, and it stays closed until you run 'emberctl \
            slots open'. If the cluster takes no writes for six seconds, the export halts until \
            you resume or cancel it.
            """)

    @Argument(
        help: "The server to export to: the address of its primary, or of any node of a cluster.")
    var target: String

    @Option(help: "The ACL user name for authenticating to the target.")
    var username: String?

    @Option(
        help: ArgumentHelp(
            "The file with the target's password, or - for standard input.", valueName: "file"),
        completion: .file())
    var passwordFile: String?

    @Flag(help: "Connects to the target over TLS.") var tls = false

    @OptionGroup var copy: CopyOptions
    @OptionGroup var change: ChangeOptions
    @OptionGroup var follow: FollowOptions
    @OptionGroup var options: GlobalOptions

    func validate() throws { try copy.validate(with: follow) }

    func run() throws {
        let client = try options.client()
        let body = ExportRequestDocument(
            target: target, username: username, password: try passwordFile.map(Secret.password),
            tls: tls ? true : nil)
        var export = Change(try APIRequest("POST", "/v1/exports", json: body))
        // The dry run visits the target's keys for up to 20 seconds.
        export.request.timeout = .seconds(60)
        export.describe = { plan, topology in
            let steps = plan.steps.map { $0.line(in: topology) } + (plan.export?.lines ?? [])
            let cutover = CopyCutover(
                isOfExport: true, areWritersStopped: false, verifies: copy.verify)
            return copy.cutover ? steps + [cutover.step] : steps
        }
        guard let reply = try export.apply(with: client, change, output: options.output) else {
            return
        }
        try copy.guide(reply.decode(), with: client, change, follow, output: options.output)
    }
}

extension OperationDocument {
    /// Whether it is an export that has stopped writing, and waits for an operator.
    var isHalted: Bool { isRunning && export != nil && phase == "halted" }

    /// The choice that a halted export leaves to the operator.
    var adviceWhileHalted: String {
        """
        if clients have written to the target, run 'emberctl operation cancel \(id)'; otherwise \
        'emberctl operation resume \(id)' shows what resuming would overwrite
        """
    }

    /// The change that resumes a halted export. Its plan is that of a new export.
    var resumptionOfExport: Change {
        var change = Change(action("resume"))
        // The dry run visits the target's keys for up to 20 seconds.
        change.request.timeout = .seconds(60)
        change.describe = { plan, topology in
            plan.steps.map { $0.line(in: topology) } + (plan.export?.lines ?? [])
        }
        // The plan is about the target, so no revision of the cluster describes it.
        change.bind = { _, _ in }
        change.whenEmpty = "The export is not halted."
        return change
    }
}

extension ExportPreviewDocument {
    /// What happens to the target's keys, as steps of the plan.
    fileprivate var lines: [StyledText] {
        func keys(_ count: Int) -> String {
            "\(is_estimate ? "about " : "")\(Format.count(count, "key")) of the target"
        }
        let libraries = libraries_replaced == 1 ? "library" : "libraries"
        let steps: [(count: Int, line: StyledText)] = [
            (keys_deleted, "\("delete", .red) \(keys(keys_deleted)) that this cluster lacks"),
            (keys_replaced, "replace \(keys(keys_replaced))"),
            (keys_kept, "keep \(keys(keys_kept)) whose type this cluster cannot store"),
            (
                libraries_replaced,
                "replace \(Format.count(libraries_replaced)) function \(libraries) of the target"
            ),
        ]
        return steps.filter { $0.count > 0 }.map(\.line)
    }
}
