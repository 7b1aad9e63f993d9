// Imports: the cluster copies the keys of a Redis server or an RDB file, and follows a server until
// the cut-over.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import KeyImport

extension ControlHandlers {
    func startImport(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        try await submit(.keyImport(request.json(ImportRequestDocument.self).checked), by: request)
    }

    func listImports(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        try list(.keyImport, request, reading)
    }

    func getImport(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> Route.Answer {
        try read(.keyImport, request, reading)
    }
}

extension ImportRequestDocument {
    init(_ order: ImportOrder) {
        self.init(merge: order.merges, partial: order.isPartial, tls: order.usesTLS ? true : nil)
        switch order.source {
        case .server: source = order.source.description
        case .file(let name): file = name
        }
    }

    fileprivate var checked: ImportRequest {
        get throws(Problem) {
            ImportRequest(
                from: try origin(), try credentials, merges: merge ?? false,
                isPartial: partial ?? false, usesTLS: tls ?? false)
        }
    }

    private func origin() throws(Problem) -> ImportOrder.Source {
        switch (source, file) {
        case (let source?, nil):
            let place = "/source"
            guard let (host, port) = NodeTargetDocument(address: source).parts else {
                throw Problem(
                    fault: "must be host:port, as in 127.0.0.1:6379 or [::1]:6379", at: place)
            }
            guard let host = NodeAddress.host(host), let port = UInt16(exactly: port), port > 0
            else { throw Problem(fault: "names no host and port", at: place) }
            return .server(host: host, port: port)
        case (nil, let file?):
            guard file.utf8.count <= 255 else {
                throw Problem(fault: "must be a file name of at most 255 bytes", at: "/file")
            }
            guard tls != true else { throw Problem(fault: "is only for a source", at: "/tls") }
            return .file(file)
        default: throw Problem(fault: "names a source or a file, and not both", at: "")
        }
    }

    private var credentials: SourceCredentials? {
        get throws(Problem) {
            guard let password else {
                guard username == nil else {
                    throw Problem(fault: "needs a password", at: "/username")
                }
                return nil
            }
            for (text, place) in [(username ?? "", "/username"), (password, "/password")]
            where text.unicodeScalars.count > 1_024 {
                throw Problem(fault: "must have at most 1024 characters", at: place)
            }
            return SourceCredentials(username: username, password: password)
        }
    }
}

extension BlockerDocument {
    init(_ blocker: ChangePlan.ImportBlocker) {
        var subject = "address:\(blocker.source)"
        var override: String?
        let code: BlockerCode
        switch blocker.reason {
        case .notReached(let address, _): (code, subject) = (.nodeUnreachable, "address:\(address)")
        case .noMemory(let address, _, _): (code, subject) = (.noMemory, "address:\(address)")
        case .notEmpty: (code, subject, override) = (.holdsKeys, "cluster:-", "merge")
        case .leavesOut: (code, override) = (.unsupportedData, "partial")
        case .notRDB, .unknownVersion, .damaged, .unknownRecord, .tooLarge, .wrongChecksum,
            .protocolBroken, .noFile, .refused, .interrupted, .busy, .emptied, .historyLost,
            .notTaken:
            code = .sourceUnreadable
        }
        self.init(
            code: code.rawValue, subject: subject, message: "\(blocker.reason)", override: override)
    }
}

extension ImportOrder.Source {
    var subject: String {
        if case .file = self { "file:\(self)" } else { "address:\(self)" }
    }
}

extension OperationDocument {
    /// - Parameter progress: Nil if the node that runs the import has not reported any.
    mutating func add(
        _ progress: ImportProgress?, of job: Job, _ order: ImportOrder, in view: ClusterView
    ) {
        self.`import` = ImportDocument(job, order, progress, in: view)
        guard !job.status.isEnded, let trouble = progress?.trouble else { return }
        blockers.append(
            BlockerDocument(
                code: BlockerCode.importStalled.rawValue, subject: subject, message: trouble))
    }
}

extension ImportDocument {
    fileprivate init(
        _ job: Job, _ order: ImportOrder, _ progress: ImportProgress?, in view: ClusterView
    ) {
        let committed = view.state.migrations[job.id]?.movedKeyCount ?? 0
        let isRunning = !job.status.isEnded
        self.init(
            node_id: order.node.description, node_url: view.state.nodes[order.node]?.baseURL,
            keys_copied: isRunning ? progress?.keyCount ?? committed : committed)
        guard let progress else { return }
        let elapsed = Double(max(1, progress.copyTime.wholeMilliseconds))
        let isCopying = isRunning && progress.phase == .copying
        keys_total = progress.totalKeyCount
        bytes_copied = progress.byteCount
        keys_behind = progress.waitingKeyCount
        left_out = progress.leftOut.map(\.description)
        keys_per_second = Int(Double(progress.copiedKeyCount) * 1_000 / elapsed)
        guard let total = progress.totalKeyCount, total > 0, progress.copiedKeyCount > 0 else {
            return
        }
        let share = isCopying ? min(1, Double(progress.copiedKeyCount) / Double(total)) : 1
        percent = (share * 1_000).rounded() / 10
        if isCopying { eta_ms = Int64(min(elapsed * (1 - share) / share, 1e15)) }
    }
}
