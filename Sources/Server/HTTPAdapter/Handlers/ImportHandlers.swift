// Imports: the cluster copies the keys of a Redis server or an RDB file, and follows a server until
// the cut-over.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem
import KeyImport

extension ControlHandlers {
    func startImport(_ request: HTTPRequest) async throws -> Change {
        try await submit(.keyImport(request.json(ImportRequestDocument.self).checked), by: request)
    }

    func uploadImportData(_ request: HTTPRequest) async throws -> Change {
        let query = try request.query("offset")
        guard let offset = try query.integer("offset", in: 0...ImportUpload.countLimit) else {
            throw Problem(parameter: "offset", "is required")
        }
        let id = try jobID(in: request)
        return try await service.upload(request.body, at: offset, to: id).replying { job in
            let view = service.view
            guard let node = job.importer, node != view.selfID else { return try operation(job) }
            let url = view.state.nodes[node].map { " at \($0.baseURL)" } ?? ""
            throw Problem(
                .wrongNode, "This import runs on another node. Send the data to node \(node)\(url)."
            ).at(view)
        }
    }
}

extension ImportRequestDocument {
    init(_ request: ImportRequest) {
        self.init(
            merge: request.merges, partial: request.isPartial, tls: request.usesTLS ? true : nil)
        switch request.source {
        case .server: source = request.source.description
        case .file(let name): file = name
        case .sentinels(let sentinels):
            sentinel = ImportSentinelDocument(
                addresses: sentinels.addresses.map { NodeAddress.authority($0.host, $0.port) },
                name: sentinels.name, tls: sentinels.usesTLS ? true : nil)
        case .upload(let uploaded):
            upload = UploadDocument(
                name: uploaded.name, byte_count: uploaded.byteCount, key_count: uploaded.keyCount,
                slots: uploaded.slots == .all
                    ? nil : uploaded.slots.ranges.map { SlotRangeInput($0) })
            upload?.keep_existing = uploaded.keepsExisting ? true : nil
            if request.closesSlots || !request.merges { upload?.close_slots = request.closesSlots }
            upload?.origin = uploaded.origin.map(UploadOriginDocument.init)
        }
    }

    fileprivate var checked: ImportSubmission {
        get throws(Problem) {
            let origin = try origin()
            var credentials = ImportCredentials(
                source: try SourceCredentials(username, password, at: ""),
                sentinels: try SourceCredentials(
                    sentinel?.username, sentinel?.password, at: "/sentinel"))
            credentials.feed = try requestedFeed(of: origin)
            var request = ImportSubmission(
                from: origin, credentials, merges: merge ?? false,
                isPartial: partial ?? false, usesTLS: tls ?? false)
            request.slotByteCounts = try SlotWeights(
                upload?.slot_byte_counts, at: "/upload/slot_byte_counts")
            request.slotPersistentByteCounts = try SlotWeights(
                upload?.slot_persistent_byte_counts, at: "/upload/slot_persistent_byte_counts")
            request.allowsEviction = allow_eviction ?? false
            request.closesSlots = upload?.close_slots
            request.sampleKeys = try upload?.sampleKeys() ?? []
            request.settings = try settings?.change
            return request
        }
    }

    private func requestedFeed(of origin: ImportRequest.Source) throws(Problem) -> ChangeFeedKind? {
        guard let feed else { return nil }
        guard origin.isServer else {
            throw Problem(fault: "is only valid for an import from a server", at: "/feed")
        }
        let kinds: [ChangeFeedKind] = [.tracking, .replication]
        guard let kind = kinds.first(where: { $0.name == feed }) else {
            throw Problem(fault: "must be 'tracking' or 'replication'", at: "/feed")
        }
        return kind
    }

    private func origin() throws(Problem) -> ImportRequest.Source {
        switch (source, sentinel, file, upload) {
        case (let source?, nil, nil, nil):
            let address = try ImportSentinels.Address(source, at: "/source")
            return .server(host: address.host, port: address.port)
        case (nil, let sentinel?, nil, nil): return .sentinels(try sentinel.checked)
        case (nil, nil, let file?, nil):
            // The operation shows the name to viewers, and a URL may contain a password.
            guard file.utf8.count <= 255, !file.utf8.contains(where: "/@".utf8.contains) else {
                throw Problem(
                    fault: "must be a file name of at most 255 bytes, without / or @",
                    at: "/file")
            }
            guard tls != true else {
                throw Problem(
                    fault:
                        "is only valid for an import from a server, not from a file", at: "/tls")
            }
            return .file(file)
        case (nil, nil, nil, let upload?):
            guard tls != true else {
                throw Problem(fault: "cannot be combined with upload", at: "/tls")
            }
            return .upload(try upload.checked)
        default:
            throw Problem(
                fault: """
                    must contain exactly one of the fields 'source', 'sentinel', 'file' and \
                    'upload'
                    """,
                at: "")
        }
    }
}

extension SourceCredentials {
    /// Nil without a password.
    ///
    /// - Parameter location: Of the object that has both fields.
    init?(_ username: String?, _ password: String?, at location: String) throws(Problem) {
        guard let password else {
            guard username == nil else {
                throw Problem(fault: "requires a password", at: location + "/username")
            }
            return nil
        }
        for (text, field) in [(username ?? "", "/username"), (password, "/password")]
        where text.unicodeScalars.count > 1_024 {
            throw Problem(fault: "must be at most 1024 characters long", at: location + field)
        }
        self.init(username: username, password: password)
    }
}

extension ImportSentinels.Address {
    init(_ text: String, at location: String) throws(Problem) {
        guard let (host, port) = text.hostAndPort else {
            throw Problem(
                fault: "must be host:port, as in 127.0.0.1:6379 or [::1]:6379", at: location)
        }
        guard let host = NodeAddress.host(host), let port = UInt16(exactly: port), port > 0
        else { throw Problem(fault: "must contain a valid host and port", at: location) }
        self.init(host: host, port: port)
    }
}

extension ImportSentinelDocument {
    fileprivate var checked: ImportSentinels {
        get throws(Problem) {
            guard (1...ImportSentinels.nameByteLimit).contains(name.utf8.count),
                name.utf8.allSatisfy({ (0x21...0x7E).contains($0) })
            else {
                let limit = ImportSentinels.nameByteLimit
                let fault = "must be 1 to \(limit) printable characters without spaces"
                throw Problem(fault: fault, at: "/sentinel/name")
            }
            guard (1...ImportSentinels.addressLimit).contains(addresses.count) else {
                let fault = "must list 1 to \(ImportSentinels.addressLimit) sentinels"
                throw Problem(fault: fault, at: "/sentinel/addresses")
            }
            var checked: [ImportSentinels.Address] = []
            for (index, text) in addresses.enumerated() {
                checked.append(try .init(text, at: "/sentinel/addresses/\(index)"))
            }
            return ImportSentinels(name: name, addresses: checked, usesTLS: tls ?? false)
        }
    }
}

extension UploadDocument {
    fileprivate var checked: ImportUpload {
        get throws(Problem) {
            guard (1...ImportUpload.nameByteLimit).contains(name.utf8.count),
                name.utf8.allSatisfy({ (0x20...0x7E).contains($0) })
            else {
                let fault = "must be 1 to \(ImportUpload.nameByteLimit) printable characters"
                throw Problem(fault: fault, at: "/upload/name")
            }
            guard slots?.isEmpty != true else {
                throw Problem(fault: "must contain at least one slot", at: "/upload/slots")
            }
            let limit = ImportUpload.countLimit
            return ImportUpload(
                name: name,
                byteCount: try byte_count.limited(to: 1...limit, at: "/upload/byte_count"),
                keyCount: try key_count.limited(to: 0...limit, at: "/upload/key_count"),
                slots: slots.map { SlotSet($0.map(\.range)) } ?? .all,
                keepsExisting: keep_existing ?? false, origin: try origin?.checked)
        }
    }
}

extension UploadOriginDocument {
    fileprivate init(_ origin: ImportUpload.Origin) {
        self.init(
            cluster_id: "\(origin.cluster)", ended_at: RFC3339.string(milliseconds: origin.time),
            complete_slots: origin.completeSlots.ranges.map { SlotRangeInput($0) })
    }

    fileprivate var checked: ImportUpload.Origin {
        get throws(Problem) {
            guard let cluster = ClusterID(hex: cluster_id) else {
                throw Problem(fault: "must be a cluster ID", at: "/upload/origin/cluster_id")
            }
            let time = try ended_at.time(at: "/upload/origin/ended_at")
            return ImportUpload.Origin(
                cluster: cluster, time: time, completeSlots: SlotSet(complete_slots.map(\.range)))
        }
    }
}

extension SlotWeights {
    /// Nil if the request has left the numbers out.
    fileprivate init?(_ numbers: [UInt64]?, at location: String) throws(Problem) {
        guard let numbers else { return nil }
        guard numbers.count == HashSlot.count else {
            throw Problem(fault: "must contain 16384 numbers, one for each hash slot", at: location)
        }
        self.init()
        for slot in SlotSet.all.slots { self[slot] = numbers[slot.index] }
    }
}

extension BlockerDocument {
    init(_ blocker: ChangePlan.ImportBlocker) {
        var subject = "address:\(blocker.source)"
        if blocker.source.isServer { subject = blocker.source.subject }
        var override: String?
        let code: BlockerCode
        switch blocker.reason {
        case .notReached(let address, _), .tlsFailed(let address, _):
            code = .nodeUnreachable
            subject = "address:\(address)"
        case .noMemory(let shortage):
            code = .noMemory
            subject = "address:\(shortage.address)"
            if shortage.outcome == .evictsImported { override = "allow_eviction" }
        case .notEmpty:
            code = .holdsKeys
            subject = "cluster:-"
            override = "merge"
        case .leavesOut, .lacksDatabase:
            code = .unsupportedData
            override = "partial"
        case .rdb, .protocolBroken, .noFile, .refused, .interrupted, .busy, .emptied, .historyLost,
            .notTaken, .wrongKeyCount, .malformedValue, .unauthenticated:
            code = blocker.isOfExport ? .targetUnusable : .sourceUnreadable
        case .cannotHold: code = .unsupportedData
        case .targetPaused, .targetUnusable: code = .targetUnusable
        case .keysLost: code = .notReady
        case .targetNotEmpty:
            code = .losesKeys
            override = code.rawValue
        }
        self.init(
            code: code.rawValue, subject: subject, message: "\(blocker.reason)", override: override)
        if case .tlsFailed = blocker.reason { cause = Cause.tls.rawValue }
    }
}

extension ImportRequest.Source {
    var subject: String {
        switch self {
        case .server: "address:\(self)"
        case .sentinels: "sentinel:\(self)"
        case .file: "file:\(self)"
        case .upload: "upload:\(self)"
        }
    }
}

extension Job {
    /// The node that runs the import, or has run it last; nil for other jobs.
    ///
    /// The optimizer of Swift 6.3.1 crashes when it inlines this.
    @inline(never) var importer: NodeID? { importRequest?.node }
}

extension ImportPreviewDocument {
    init(_ abilities: SourceAbilities) {
        self.init(feed: abilities.feed.name, is_pausable: abilities.allowsPause)
    }
}

extension ChangeFeedKind {
    fileprivate var name: String {
        switch self {
        case .replication: "replication"
        case .tracking: "tracking"
        case .none: "none"
        }
    }
}

extension ImportRequest: DocumentedCopy {
    var stallCode: BlockerCode { .importStalled }
    var subject: String { source.subject }

    func kindName(of job: Job) -> OperationKind { .keyImport }

    func show(
        _ status: ImportStatus, of id: JobID, in document: inout OperationDocument,
        _ state: ClusterState
    ) {
        let record = state.copyRecord(of: id)
        var details = ImportDocument(
            node_id: node.description, node_url: state.nodes[node]?.baseURL,
            keys_copied: status.keysCopied,
            keys_total: status.keysTotal, percent: status.percent, bytes_copied: status.bytesCopied,
            keys_per_second: status.keysPerSecond, eta_ms: status.millisecondsLeft,
            keys_behind: status.keysBehind, left_out: status.leftOut)
        details.keys_expired = status.keysExpired
        details.next_offset = status.nextOffset
        details.feed = record.abilities?.feed.name
        details.is_pausable = record.abilities?.allowsPause
        details.writers_stopped = record.cutover.areWritersStopped ? true : nil
        details.is_closed_to_writes = state.closures[id]?.mode == .writes ? true : nil
        details.comparison = record.comparison.map(ValueComparisonDocument.init)
        document.import = details
        document.request?.import = ImportRequestDocument(self)
    }
}
