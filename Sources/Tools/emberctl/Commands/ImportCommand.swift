import APIDocuments
import ArgumentParser

struct ImportCommand: ParsableCommand {
    enum Feed: String, CaseIterable, ExpressibleByArgument { case tracking, replication }

    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "(beta) Imports the keys of a running Redis or Valkey, or of its RDB files.",
        discussion: """
            The import copies the keys, then replicates new writes. Until the cut-over, write only \
            to the source. The cut-over pauses writes on the source for ten minutes; switch your \
            clients to this cluster during that time. If the source cannot be paused, you stop \
            its writers before the cut-over.

            With --file, emberctl checks local RDB files and uploads them, and there is no \
            cut-over. Without --merge, the cluster refuses clients until the import has \
            succeeded. If the upload is interrupted, run the same command again.
            """)

    @Argument(
        help: """
            The Redis server to import from: the address of its primary, or of any node of a \
            Redis Cluster. With --sentinel, the master name.
            """)
    var source: String?

    @Option(
        name: .customLong("file"),
        help: ArgumentHelp(
            "A local RDB file to import. For a Redis Cluster, repeat it for each shard.",
            valueName: "file"), completion: .file(extensions: ["rdb"]))
    var files: [String] = []

    @Option(help: "The ACL user name for authenticating to the source server.")
    var username: String?

    @Option(
        help: ArgumentHelp(
            "The file with the source's password, or - for standard input.", valueName: "file"),
        completion: .file())
    var passwordFile: String?

    @Flag(help: "Connects to the source over TLS.") var tls = false

    @Option(
        help: ArgumentHelp(
            "The address of a sentinel that monitors the source. May be repeated.",
            valueName: "address"))
    var sentinel: [String] = []

    @Option(
        help: ArgumentHelp(
            "The ACL user name for authenticating to the sentinels.", valueName: "username"))
    var sentinelUsername: String?

    @Option(
        help: ArgumentHelp(
            "The file with the sentinels' password.", valueName: "file"), completion: .file())
    var sentinelPasswordFile: String?

    @Flag(name: .customLong("sentinel-tls"), help: "Connects to the sentinels over TLS.")
    var sentinelTLS = false

    @Option(
        help: """
            How to follow new writes. The default is tracking, because the source counts \
            replication as a replica. With --merge, the default is replication.
            """)
    var feed: Feed?

    @Flag(help: "Allows importing into a cluster that already contains keys.") var merge = false
    @Flag(help: "Allows an empty cluster with an eviction policy to evict keys that do not fit.")
    var allowEviction = false
    @Flag(help: "Skips unsupported data, and accepts files that are only part of the data.")
    var partial = false

    @Flag(
        help: """
            With --cutover: states that all clients that write to the source are stopped, so the \
            source is not paused.
            """)
    var writersStopped = false

    @OptionGroup var copy: CopyOptions
    @OptionGroup var change: ChangeOptions
    @OptionGroup var follow: FollowOptions
    @OptionGroup var options: GlobalOptions

    func validate() throws {
        guard (source == nil) != files.isEmpty else {
            throw ValidationError("Specify either a source or --file.")
        }
        guard sentinel.isEmpty || source != nil else {
            throw ValidationError(
                "--sentinel requires the name of the primary, and cannot be combined with --file.")
        }
        if sentinel.isEmpty, sentinelUsername != nil || sentinelPasswordFile != nil || sentinelTLS {
            throw ValidationError("The --sentinel-* options require --sentinel.")
        }
        guard passwordFile != "-" || sentinelPasswordFile != "-" else {
            throw ValidationError("Only one password can come from standard input.")
        }
        if !files.isEmpty { try validateFileOptions() }
        guard copy.cutover || !writersStopped else {
            throw ValidationError("--writers-stopped requires --cutover.")
        }
        try copy.validate(with: follow)
    }

    private func validateFileOptions() throws {
        guard feed == nil else { throw ValidationError("--feed cannot be combined with --file.") }
        guard !copy.cutover, !copy.verify else {
            throw ValidationError("--cutover and --verify cannot be combined with --file.")
        }
        guard username == nil, passwordFile == nil, !tls else {
            throw ValidationError(
                "--username, --password-file and --tls cannot be combined with --file.")
        }
        guard !follow.noWait, follow.timeout == nil else {
            throw ValidationError(
                "--no-wait and --timeout cannot be combined with --file, because emberctl must "
                    + "keep running to upload the files.")
        }
    }

    func run() throws {
        let client = try options.client()
        guard files.isEmpty else {
            let upload = FileImport(
                paths: files, merges: merge, isPartial: partial, allowsEviction: allowEviction)
            return try upload.run(with: client, change, output: options.output)
        }
        try client.topology()
        let reply = try plannedChange().apply(with: client, change, output: options.output)
        guard let operation = try reply?.decode(OperationDocument.self) else { return }
        try copy.guide(
            operation, writersStopped: writersStopped, with: client, change, follow,
            output: options.output)
    }

    private func plannedChange() throws -> Change {
        var body = ImportRequestDocument(
            source: source, username: username,
            password: try passwordFile.map(Secret.password), merge: merge, partial: partial,
            tls: tls ? true : nil)
        body.allow_eviction = allowEviction ? true : nil
        body.feed = feed?.rawValue
        if !sentinel.isEmpty, let name = body.source.take() {
            body.sentinel = ImportSentinelDocument(
                addresses: sentinel, name: name, username: sentinelUsername,
                password: try sentinelPasswordFile.map(Secret.password),
                tls: sentinelTLS ? true : nil)
        }
        var keyImport = Change(try APIRequest("POST", "/v1/imports", json: body))
        // The dry run scans each source for some seconds.
        keyImport.request.timeout = .seconds(60)
        keyImport.describe = { plan, topology in
            let steps = plan.steps.map { $0.line(in: topology) } + (plan.import?.lines ?? [])
            let cutover = CopyCutover(
                isOfExport: false,
                areWritersStopped: writersStopped || plan.import?.needsStoppedWriters == true,
                verifies: copy.verify || plan.import?.feed == "none")
            return copy.cutover ? steps + [cutover.step] : steps
        }
        keyImport.amend = { plan in
            guard copy.cutover, !writersStopped, plan.import?.needsStoppedWriters == true else {
                return
            }
            let message = """
                the import cannot pause this source; omit --cutover, or stop all clients that \
                write to the source and add --writers-stopped
                """
            plan.blockers.append(
                BlockerDocument(
                    code: BlockerCode.notReady.rawValue, subject: "cluster:-", message: message))
        }
        return keyImport
    }
}

extension ImportPreviewDocument {
    /// Without a feed, nothing would show a write that slips through a gap in the pause.
    var needsStoppedWriters: Bool { !is_pausable || feed == "none" }

    /// The method of the import, as steps of its plan.
    fileprivate var lines: [StyledText] {
        let following: StyledText =
            switch feed {
            case "replication": "follow new writes through the source's replication stream"
            case "tracking": "follow new writes with CLIENT TRACKING"
            case "none": "copy the keys only once; the source refuses PSYNC and CLIENT TRACKING"
            default: "follow new writes through \(Format.words(feed))"
            }
        guard needsStoppedWriters else { return [following] }
        let cause = is_pausable ? "" : "; it refuses CLIENT PAUSE"
        return [following, "wait until you have stopped all writers of the source\(cause)"]
    }
}
