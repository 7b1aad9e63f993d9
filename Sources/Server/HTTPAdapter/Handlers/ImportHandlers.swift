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

    /// JSON, or a few lines for people who ask for `text/plain`.
    func getImport(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        _ = try request.query("consistency")
        let id = try jobID(in: request)
        guard let job = reading.view.state.jobs[id] else {
            throw problem(.unknownJob(id.description))
        }
        guard case .keyImport(let order) = job.kind else {
            throw missing("Operation \(id) imports no keys; see /v1/operations/\(id).")
        }
        let document = ImportDocument(
            job, order, service.imports.progress(of: id), in: reading.view)
        return try reply(document, or: document.picture, to: request, from: reading)
    }

    func cutOverImport(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let wait = try wait(try request.query("wait"))
        let id = try jobID(in: request).description
        return try accepted(await result(of: await service.cutOver(id, waiting: wait)))
    }
}

extension ImportRequestDocument {
    fileprivate var checked: ImportRequest {
        get throws(Problem) {
            ImportRequest(
                from: try origin(), try credentials, merges: merge ?? false,
                isPartial: partial ?? false)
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

extension ImportDocument {
    fileprivate init(
        _ job: Job, _ order: ImportOrder, _ progress: ImportProgress?, in view: ClusterView
    ) {
        let committed = view.state.migrations[job.id]?.movedKeyCount ?? 0
        let isRunning = !job.status.isEnded
        self.init(
            id: job.id.description, state: job.status.name.rawValue, phase: job.phase,
            source: "\(order.source)", node_id: order.node.description,
            node_url: view.state.nodes[order.node]?.baseURL,
            keys: isRunning ? progress?.keyCount ?? committed : committed,
            trouble: (isRunning ? progress?.trouble : nil) ?? view.trouble(of: job))
        guard let progress else { return }
        let elapsed = Double(max(1, progress.copyTime.wholeMilliseconds))
        let isCopying = isRunning && progress.phase == .copying
        keys_total = progress.totalKeyCount
        bytes = progress.byteCount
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

    /// For `watch curl -H "Accept: text/plain"`.
    fileprivate var picture: String {
        var lines = ["import \(id) from \(source): \(state), \(phase)"]
        if let percent { lines.append(ProgressBar.text(percent)) }
        lines.append(
            "\(keys) keys" + (keys_per_second.map { ", \($0) keys/s" } ?? "")
                + (keys_behind.map { ", \($0) behind the source" } ?? ""))
        if let eta_ms { lines.append("about \((eta_ms + 999) / 1_000) s left") }
        if let trouble { lines.append("trouble: \(trouble)") }
        lines += (left_out ?? []).map { "left out: \($0)" }
        if state == OperationState.running.rawValue, phase == "following" {
            lines.append("POST /v1/imports/\(id)/cutover takes the last changes and ends it")
        }
        return lines.map { $0 + "\n" }.joined()
    }
}
