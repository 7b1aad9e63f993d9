// The way of an import or an export from its start to its cut-over.

import APIDocuments
import ArgumentParser
import Glibc

/// The request for a cut-over, and its words for people.
struct CopyCutover {
    let isOfExport: Bool
    let areWritersStopped: Bool
    let verifies: Bool

    /// For an import or an export.
    var step: StyledText {
        let stop =
            switch (isOfExport, areWritersStopped) {
            case (true, _): "close this cluster to writes"
            case (false, true): "check that the source's writers have stopped"
            case (false, false): "pause writes on the source for ten minutes"
            }
        let last =
            verifies
            ? "copy the remaining changes, and compare all values"
            : "and copy the remaining changes"
        return "cut over: \(stop), \(last)"
    }

    func request(for operation: OperationDocument) throws -> APIRequest {
        var request = operation.action("cutover")
        try request.setBody(
            CutoverRequestDocument(writers_stopped: areWritersStopped, verify: verifies))
        return request
    }
}

extension CopyCutover {
    init(of operation: OperationDocument, areWritersStopped: Bool, verifies: Bool) {
        self.init(
            isOfExport: operation.export != nil, areWritersStopped: areWritersStopped,
            verifies: verifies || operation.import?.feed == "none")
    }
}

/// The options that `emberctl import` and `emberctl export-to` share.
struct CopyOptions: ParsableArguments {
    @Flag(help: "Finishes the operation (cuts over) as soon as the keys are copied.")
    var cutover = false

    @Flag(help: "Compares all values during the cut-over, while the writers wait.")
    var verify = false

    func validate(with follow: FollowOptions) throws {
        guard !follow.noWait || !(cutover || verify) else {
            throw ValidationError("--cutover and --verify cannot be combined with --no-wait.")
        }
    }

    /// Follows an operation that has started, cuts over if the operator wants that, and prints the
    /// result.
    func guide(
        _ started: OperationDocument, writersStopped: Bool = false, with client: APIClient,
        _ change: ChangeOptions, _ follow: FollowOptions, output: OutputFormat
    ) throws {
        let follower = OperationFollower(
            client: client, output: output, timeout: follow.timeout?.duration)
        guard !follow.noWait else { return try follower.report(started) }
        let operation = try follower.follow(started)
        guard operation.awaitsCutOver else { return try follower.report(operation) }
        // Only the operator can say that the writers have stopped: by the option, or when asked.
        let next = CopyCutover(
            of: operation,
            areWritersStopped: cutover ? writersStopped : operation.needsStoppedWriters,
            verifies: verify)
        guard try cutover || !change.yes && confirms(next, of: operation) else {
            try follower.report(operation)
            if verify { output.say("  To compare all values, add --verify to that command.") }
            return
        }
        var request = try next.request(for: operation)
        request.headers["X-Reason"] = change.reason
        try follower.finishCutOver(client.send(request).decode())
    }

    private func confirms(_ next: CopyCutover, of operation: OperationDocument) throws -> Bool {
        guard isatty(STDIN_FILENO) == 1 else { return false }
        let state = operation.followsWrites ? "is replicating new writes" : "waits"
        Terminal.note("The keys are copied, and \(operation.noun) \(operation.id) \(state). Next:")
        if next.areWritersStopped {
            Terminal.note("  stop all clients that write to the source; the import cannot do that")
        }
        Terminal.note("  \(next.step)")
        return try Terminal.ask(
            next.areWritersStopped
                ? "Have all writers stopped, and do you want to cut over now?" : "Cut over now?")
    }
}

extension OperationDocument {
    /// Whether it is an import whose cut-over requires `--writers-stopped`.
    var needsStoppedWriters: Bool {
        guard let feed = self.import?.feed, let allowsPause = self.import?.is_pausable else {
            return false
        }
        return ImportPreviewDocument(feed: feed, is_pausable: allowsPause).needsStoppedWriters
    }

    /// False for an import whose source does not say which keys change.
    var followsWrites: Bool { self.import?.feed != "none" }

    /// What to do when only the cut-over is missing.
    var adviceBeforeCutOver: [StyledText] {
        let state = followsWrites ? " and is replicating new writes" : ""
        let news: StyledText = "The \(noun) has copied the keys\(state)."
        let finish: StyledText = "  Finish it:  emberctl operation cutover \(id)"
        guard needsStoppedWriters else { return [news, finish] }
        return [
            news, "It cannot pause the source, so first stop all clients that write there.",
            "\(finish) --writers-stopped",
        ]
    }
}
