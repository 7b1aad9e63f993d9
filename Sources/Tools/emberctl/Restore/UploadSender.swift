import APIDocuments
import Glibc
import KeyArchive

/// RDB files, as the one run of bytes that an import takes.
protocol Upload {
    /// What messages call the work, such as "restore".
    static var noun: String { get }
    /// The label of the progress bar, such as "restoring".
    static var activity: String { get }
    var document: UploadDocument { get }

    /// The body of the request that sends the piece at this offset.
    func piece(at start: Int) throws -> [UInt8]
}

/// Starts the import of an upload, and sends the pieces that it asks for until it has ended.
///
/// The node says which byte it wants next. So this also goes on with the import of an interrupted
/// run, and begins again when the cluster has lost keys in a failover.
struct UploadSender {
    /// How often a new import is started because the last one was interrupted.
    private static let startLimit = 3
    /// The nodes end an import that stalls for a minute, unless they have no leader.
    private static let stallLimit = Duration.seconds(150)
    /// The cluster notices a dead node much sooner than this.
    private static let silenceLimit = Duration.seconds(45)
    private static let pollInterval = Duration.milliseconds(50)

    let upload: any Upload
    let start: APIRequest
    let client: APIClient

    private var noun: String { type(of: upload).noun }
    private var unfinishedHint: String { "the \(noun) is unfinished; run the same command again" }

    /// Returns the last import when it has ended, in whatever state.
    func send() throws -> OperationDocument {
        var operation = try attempt()
        for _ in 1..<Self.startLimit where operation.error?.retryable == true {
            Terminal.note("The import was interrupted. Restarting the \(noun).")
            operation = try attempt()
        }
        return operation
    }

    private func attempt() throws -> OperationDocument {
        let response = try client.send(start)
        let operation: OperationDocument = try response.decode()
        do {
            return try Interrupt.catching { try feed(operation, at: response.endpoint) }
        } catch var error as CommandError {
            if error.status == .interrupted {
                Terminal.note(
                    """
                    The \(noun) is unfinished. The cluster waits one minute for the upload to \
                    resume.
                    """)
                Terminal.note("  Finish it:  run the same command again, now or later")
                Terminal.note("  Cancel it:  emberctl operation cancel \(operation.id)")
            } else {
                error.hint = unfinishedHint
            }
            throw error
        } catch let error as ArchiveError {
            throw CommandError("\(error)", hint: unfinishedHint)
        }
    }

    private func feed(_ first: OperationDocument, at endpoint: Endpoint) throws -> OperationDocument
    {
        var operation = first
        var receiver = try Receiver(of: operation, behind: endpoint, client: client)
        var progress = UploadProgress(of: upload)
        while operation.isRunning {
            progress.show(operation)
            guard progress.stallTime < Self.stallLimit else {
                throw CommandError(
                    "the import is not making progress", details: operation.blockers.map(\.message),
                    status: .unavailable)
            }
            if let offset = operation.import?.next_offset, offset < upload.document.byte_count,
                let next = try receiver.send(upload.piece(at: offset), at: offset)
            {
                operation = next
            } else {
                try Interrupt.sleep(Self.pollInterval)
                operation = try read(operation.id)
            }
        }
        // The node lives and has waited in vain, so a new import would fare no better.
        if operation.error != nil, let failure = receiver.failure,
            receiver.failingTime > Self.silenceLimit
        {
            throw failure
        }
        return operation
    }

    /// A node that has just taken the place of another one may not know the operation yet.
    private func read(_ id: String) throws -> OperationDocument {
        do {
            return try client.get("/v1/operations/\(id)")
        } catch let error as CommandError where error.code == .notFound {
            return try client.get("/v1/operations/\(id)", query: ["consistency": "linearizable"])
        }
    }
}

/// The node that runs the import. The operator's endpoint is tried first: it is usually that node,
/// and the node's own address may be out of reach, as behind a tunnel.
private struct Receiver {
    private let path: String
    private let credentials: Credentials
    private var endpoints: [Endpoint]
    private var client: APIClient?
    /// Why the last piece did not arrive; nil if it did.
    private(set) var failure: CommandError?
    private var deliveredAt = ContinuousClock.now

    var failingTime: Duration { deliveredAt.duration(to: .now) }

    init(of operation: OperationDocument, behind endpoint: Endpoint, client: APIClient) throws {
        let node = try client.topology().node(withID: operation.import?.node_id ?? "")
        path = "/v1/imports/\(operation.id)/data"
        credentials = client.credentials
        endpoints = [endpoint] + (node.map { [client.endpoint(of: $0)] } ?? [])
    }

    /// Returns the operation, or nil if the piece has not arrived.
    mutating func send(_ piece: [UInt8], at offset: Int) throws -> OperationDocument? {
        var request = APIRequest("PUT", path, query: ["offset": "\(offset)"])
        request.upload = piece
        let client =
            client
            ?? APIClient(endpoints: [endpoints[0]], credentials: credentials, retryTimeout: .zero)
        self.client = client
        failure = nil
        do {
            let response = try client.send(request)
            deliveredAt = .now
            return try response.decode()
        } catch let error as CommandError {
            if error.code == .operationEnded { return nil }
            guard error.code == .wrongNode || error.status == .unavailable else { throw error }
            // Behind a load balancer, a new connection may lead to the right node.
            self.client = nil
            failure = error
            endpoints.append(endpoints.removeFirst())
            return nil
        }
    }
}

/// Shows how far an upload is: as a bar, or as a line now and then for a log.
private struct UploadProgress {
    private let total: Int
    private let label: String
    private var bar = ProgressBar()
    private var offset = 0
    private var keyCount = 0
    private var changedAt = ContinuousClock.now
    private var notedAt = ContinuousClock.now

    init(of upload: any Upload) {
        total = upload.document.byte_count
        label = type(of: upload).activity
    }

    var stallTime: Duration { changedAt.duration(to: .now) }

    mutating func show(_ operation: OperationDocument) {
        if let report = operation.import, let next = report.next_offset {
            if next < offset {
                Terminal.note(
                    "The cluster may have lost some uploaded keys. Sending all keys again.")
                bar = ProgressBar()
            }
            if (next, report.keys_copied) != (offset, keyCount) { changedAt = .now }
            offset = next
            keyCount = report.keys_copied
        }
        let progress = OperationProgress(
            label: label, fraction: operation.progress.fraction,
            details: [Format.count(keyCount, "key")]
                + operation.blockers.prefix(1).map { "waiting: \($0.message)" })
        if offset < total, stallTime < .seconds(2) {
            bar.show(label, bytes: offset, of: total)
        } else {
            bar.show(progress.label, fraction: progress.fraction, details: progress.details)
        }
        guard !Terminal.isInteractive(STDERR_FILENO), notedAt.duration(to: .now) >= .seconds(10)
        else { return }
        notedAt = .now
        Terminal.note("\(progress.summary)")
    }
}
