import APIDocuments
import ArgumentParser
import EmberCluster
import Glibc
import HostSystem

struct ImportCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import", abstract: "(beta) Imports the keys of a running Redis or Valkey.",
        discussion: """
            The import copies the keys, then replicates new writes. Until the cut-over, write only \
            to the source. The cut-over pauses writes on the source for ten minutes; switch your \
            clients to this cluster during that time.
            """)

    @Argument(
        help: """
            The Redis server to import from: the address of its primary, or of any node of a \
            Redis Cluster. With --sentinel, the master name.
            """)
    var source: String?

    @Option(
        help: ArgumentHelp(
            "The name of an RDB file to import from the node's data directory.", valueName: "name"))
    var file: String?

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

    @Flag(help: "Allows importing into a cluster that already contains keys.") var merge = false
    @Flag(help: "Allows an empty cluster with an eviction policy to evict keys that do not fit.")
    var allowEviction = false
    @Flag(help: "Skips data that this cluster does not support.") var partial = false
    @Flag(help: "Finishes the import (cuts over) as soon as the keys are copied.")
    var cutover = false

    @OptionGroup var change: ChangeOptions
    @OptionGroup var follow: FollowOptions
    @OptionGroup var options: GlobalOptions

    func validate() throws {
        guard (source == nil) != (file == nil) else {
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
        guard !cutover || (file == nil && !follow.noWait) else {
            throw ValidationError("--cutover cannot be combined with --file or --no-wait.")
        }
    }

    func run() throws {
        let client = try options.client()
        try client.topology()
        // Only one node has the file.
        let starter = file == nil ? client : client.pinned(to: client.endpoint)
        let reply = try plannedChange().apply(with: starter, change, output: options.output)
        guard var operation = try reply?.decode(OperationDocument.self) else { return }
        let follower = OperationFollower(
            client: client, output: options.output, timeout: follow.timeout?.duration)
        if !follow.noWait { operation = try follower.follow(operation) }
        if operation.awaitsCutOver, !follow.noWait, try cutover || asksForCutOver(operation) {
            var request = operation.action("cutover")
            request.headers["X-Reason"] = change.reason
            return try follower.finishCutOver(client.send(request).decode())
        }
        try follower.report(operation)
    }

    private func plannedChange() throws -> Change {
        var body = ImportRequestDocument(
            source: source, file: file, username: username,
            password: try passwordFile.map(TextFile.secret), merge: merge, partial: partial,
            tls: tls ? true : nil)
        body.allow_eviction = allowEviction ? true : nil
        if !sentinel.isEmpty, let name = body.source.take() {
            body.sentinel = ImportSentinelDocument(
                addresses: sentinel, name: name, username: sentinelUsername,
                password: try sentinelPasswordFile.map(TextFile.secret),
                tls: sentinelTLS ? true : nil)
        }
        var keyImport = Change(try APIRequest("POST", "/v1/imports", json: body))
        // The dry run scans each source for some seconds.
        keyImport.request.timeout = .seconds(60)
        keyImport.describe = { plan, topology in
            let steps = plan.steps.map { $0.line(in: topology) }
            return cutover ? steps + [OperationDocument.importCutOverStep] : steps
        }
        return keyImport
    }

    private func asksForCutOver(_ operation: OperationDocument) throws -> Bool {
        guard !change.yes, isatty(STDIN_FILENO) == 1 else { return false }
        Terminal.note(
            "The keys are copied, and import \(operation.id) is replicating new writes. Next:")
        Terminal.note("  \(OperationDocument.importCutOverStep)")
        return try Terminal.ask("Cut over now?")
    }
}

extension ImportDocument: OperationText {
    /// The keys of a restore come by an import of uploaded files.
    func title(of operation: OperationDocument) -> String? {
        operation.request?.import?.upload == nil ? nil : "import (restore)"
    }

    func result(of operation: OperationDocument, in topology: TopologyDocument?) -> String? {
        let hasSucceeded = operation.state == OperationState.succeeded.rawValue
        let keys = Format.count(keys_copied, "key")
        let request = operation.request?.import
        if request?.merge == true, request?.upload?.keep_existing == true {
            return hasSucceeded ? "created or kept \(keys)" : "created or kept at least \(keys)"
        }
        return hasSucceeded
            ? "copied \(keys)" : "made at least \(Format.count(keys_copied, "write"))"
    }

    func describe(_ operation: OperationDocument, in progress: inout OperationProgress) {
        progress.fraction = percent.map { $0 / 100 }
        progress.details = [Format.count(keys_copied, "key")]
        if let rate = keys_per_second { progress.details.append("\(Format.count(rate)) keys/s") }
        progress.add(eta: eta_ms)
    }

    func awaitsCutOver(_ operation: OperationDocument) -> Bool {
        operation.phase == "following" && operation.request?.import?.file == nil
    }

    func fields(of operation: OperationDocument, in topology: TopologyDocument) -> [Field] {
        (left_out ?? []).map { ("Left out", "\($0)") }
    }

    func advice(after operation: OperationDocument) -> [StyledText] {
        let lines: [StyledText] = (left_out ?? []).map { "  Left out: \($0)" }
        return lines + operation.adviceAfterCutOver(now: NodeClock.wallMilliseconds())
    }
}

extension OperationDocument {
    /// Tells the operator how long the source of a successful import stays paused. Returns no lines
    /// if the source was a file.
    ///
    /// Part of the pause may be over, because the result can be recorded or read much later.
    ///
    /// - Parameter now: In milliseconds since 1970.
    func adviceAfterCutOver(now: Int64) -> [StyledText] {
        guard let request = request?.import, request.source != nil || request.sentinel != nil,
            let end = ended_at.flatMap(RFC3339.milliseconds)
        else { return [] }
        let expiry = end + ImportRequest.pauseAfterSuccess.wholeMilliseconds
        let time = RFC3339.string(milliseconds: expiry)
        guard now < expiry else {
            return [
                "The write pause on the source \("expired", .yellow) at \(time).",
                "Any writes that the source has accepted since then are not in this cluster.",
                "If no client has switched yet, delete the imported keys and import again.",
            ]
        }
        let left = Format.duration(.milliseconds(expiry - now))
        let servers = request.sentinel == nil ? "the source" : "the sentinels and then the source"
        return [
            "The write pause on the source expires in \(left), at \(time).",
            "Before then, switch the clients to this cluster, and stop \(servers).",
        ]
    }
}
