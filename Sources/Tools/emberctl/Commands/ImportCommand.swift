import APIDocuments
import ArgumentParser
import Glibc

struct ImportCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import", abstract: "Takes over the keys of a running Redis or Valkey.",
        discussion: """
            It copies the keys, and then follows their changes. Write to the source only, until \
            the cut-over. That holds the source's writers back for ten minutes, in which you send \
            the clients to this cluster.
            """)

    @Argument(
        help: "The address of a primary or of any node of a cluster; with --sentinel, a name.")
    var source: String?

    @Option(help: ArgumentHelp("An RDB file in the data directory of the node.", valueName: "name"))
    var file: String?

    @Option(help: "An ACL user of the source.") var username: String?

    @Option(
        help: ArgumentHelp("Has the source's password; - is standard input.", valueName: "file"),
        completion: .file())
    var passwordFile: String?

    @Flag(help: "The source speaks TLS.") var tls = false

    @Option(help: ArgumentHelp("A sentinel of the primary; can be repeated.", valueName: "address"))
    var sentinel: [String] = []

    @Option(help: ArgumentHelp("An ACL user of the sentinels.", valueName: "username"))
    var sentinelUsername: String?

    @Option(
        help: ArgumentHelp("Has the sentinels' password.", valueName: "file"), completion: .file())
    var sentinelPasswordFile: String?

    @Flag(name: .customLong("sentinel-tls"), help: "The sentinels speak TLS.")
    var sentinelTLS = false

    @Flag(help: "This cluster may have keys already.") var merge = false
    @Flag(help: "An empty cache may evict some of the keys.") var allowEviction = false
    @Flag(help: "Leaves out what this cluster does not store.") var partial = false
    @Flag(help: "Cuts over as soon as the keys are copied.") var cutover = false

    @OptionGroup var change: ChangeOptions
    @OptionGroup var follow: FollowOptions
    @OptionGroup var options: GlobalOptions

    func validate() throws {
        guard (source == nil) != (file == nil) else {
            throw ValidationError("Name either a source or a --file.")
        }
        guard sentinel.isEmpty || source != nil else {
            throw ValidationError("--sentinel needs the name of the primary, and no --file.")
        }
        if sentinel.isEmpty, sentinelUsername != nil || sentinelPasswordFile != nil || sentinelTLS {
            throw ValidationError("Name the sentinels with --sentinel.")
        }
        guard passwordFile != "-" || sentinelPasswordFile != "-" else {
            throw ValidationError("Only one password can come from standard input.")
        }
        guard !cutover || (file == nil && !follow.noWait) else {
            throw ValidationError("--cutover goes neither with --file nor with --no-wait.")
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
            let steps = plan.plan.map { $0.line(in: topology) }
            return cutover ? steps + [OperationDocument.importCutOverStep] : steps
        }
        return keyImport
    }

    private func asksForCutOver(_ operation: OperationDocument) throws -> Bool {
        guard !change.yes, isatty(STDIN_FILENO) == 1 else { return false }
        Terminal.note(
            "The keys are copied, and import \(operation.id) follows their changes. Next:")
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
        "copied \(Format.count(keys_copied, "key"))"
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
        if operation.request?.import?.sentinel != nil {
            return lines + [
                "Send the clients to this cluster within ten minutes.",
                "Then stop the sentinels, and after them the source.",
            ]
        }
        guard operation.request?.import?.source != nil else { return lines }
        return lines + ["Send the clients to this cluster within ten minutes, and stop the source."]
    }
}
