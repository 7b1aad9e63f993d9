// Questions between nodes, in the form that 0.6.0 has given them: a request with a name and text
// parameters, and a JSON document as its reply. The names must stay the same in later releases.

import APIDocuments
import ArchiveReplay
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import JSONCoding
import Keyspace

struct JSONQuestionCodec: QuestionCodec {
    private enum Name: String {
        case reportUsage, reportMemory, reportHotKeys, reportKeys, reportImport, reportBoot
        case reportArchive
        case reportStreamEnd = "reportPlace"
    }

    private struct KeyReport: Codable {
        let keys: [KeyDocument]
        let cursor: String?
        let visits: Int
        let bytes: Int
    }

    private struct PositionReport: Codable {
        let history_id: String
        let offset: UInt64
    }

    private struct BootReport: Codable {
        /// In decimal. JSON has no numbers of 64 bits.
        let boot: String
    }

    private struct ImportReport: Codable {
        let progress: ImportDocument?
        let blockers: [BlockerDocument]
    }

    private struct ArchiveReport: Codable {
        /// The bytes of an `ArchiveAnswer`, in base64.
        let answer: String
    }

    // MARK: Questions

    func request(for question: NodeQuestion, to node: NodeID) -> ForwardedRequest {
        func field(_ name: String, _ value: Any) -> ForwardedField {
            ForwardedField(name, "\(value)".utf8)
        }
        var query: [ForwardedField] = []
        if case .hotKeys(let window, let database) = question {
            query = [field("window", "\(window.wholeMilliseconds)ms")]
            if let database { query.append(field("database", database)) }
        } else if case .keys(let filter, let cursor, let budget) = question {
            query = [
                field("cursor", cursor.text), field("visits", budget.visits),
                field("page_size", budget.keys), field("bytes", budget.bytes),
            ]
            if let pattern = filter.pattern { query.append(ForwardedField("pattern", pattern)) }
            if let type = filter.type { query.append(field("type", type.name.description)) }
            if let database = filter.database { query.append(field("database", database)) }
        } else if case .archive(let question) = question {
            // A restore names a mark of each shard, which may be more than one field takes.
            let bytes = question.bytes
            let limit = ForwardedRequest.textByteLimit
            query = stride(from: 0, to: bytes.count, by: limit).map {
                ForwardedField("question", bytes[$0...].prefix(limit))
            }
        }
        let (name, parameters): (Name, [ForwardedField]) =
            switch question {
            case .usage: (.reportUsage, [])
            case .memory: (.reportMemory, [])
            case .boot: (.reportBoot, [])
            case .hotKeys: (.reportHotKeys, [])
            case .keys: (.reportKeys, [])
            case .streamEnd(let shard): (.reportStreamEnd, [field("id", shard.description)])
            case .importStatus(let job): (.reportImport, [field("id", job.description)])
            case .archive: (.reportArchive, [])
            }
        return ForwardedRequest(
            to: node, operation: name.rawValue, parameters: parameters, query: query,
            headers: [field("X-Request-Id", name.rawValue)])
    }

    func question(in forwarded: ForwardedRequest) -> NodeQuestion? {
        guard let name = Name(rawValue: forwarded.operation) else { return nil }
        let request = HTTPRequest(forwarded, method: .get)
        return switch name {
        case .reportUsage: .usage
        case .reportMemory: .memory
        case .reportBoot: .boot
        case .reportHotKeys: try? measurement(in: request)
        case .reportKeys: try? scan(in: request)
        case .reportStreamEnd: ShardID(request.parameter("id")).map { .streamEnd($0) }
        case .reportImport: JobID(request.parameter("id")).map { .importStatus($0) }
        case .reportArchive:
            ArchiveQuestion(bytes: forwarded.query.flatMap(\.value)).map { .archive($0) }
        }
    }

    private func measurement(in request: HTTPRequest) throws(Problem) -> NodeQuestion {
        let query = QueryParameters(request.queryItems)
        return .hotKeys(window: try query.window, database: try database(in: query))
    }

    /// The node that asks has checked it against the settings.
    private func database(in query: QueryParameters) throws(Problem) -> Database? {
        try query.databaseNumber.flatMap { Database($0) }
    }

    private func scan(in request: HTTPRequest) throws(Problem) -> NodeQuestion {
        let query = QueryParameters(request.queryItems)
        let budget = KeyScan.Budget(
            visits: try query.integer("visits", in: 1...ControlHandlers.visitLimit) ?? 1,
            keys: try request.pageSize,
            bytes: try query.integer("bytes", in: 1...ControlHandlers.pageByteLimit) ?? 1)
        let cursor = try ScanCursor(query.bytes("cursor") ?? [], at: "cursor")
        return .keys(try KeyFilter(query, in: database(in: query)), from: cursor, budget)
    }

    // MARK: Answers

    func reply(
        _ result: Result<NodeAnswer, ClusterError>, to question: NodeQuestion, in view: ClusterView
    ) -> ForwardedReply {
        do throws(Problem) {
            let answer = try result.mapError { Problem($0) }.get()
            guard let document = document(of: answer, to: question, in: view),
                let body = try? JSONWriter.write(document)
            else { throw Problem(.internalError, "The answer has no JSON form.") }
            return try ForwardedReply(
                limiting: HTTPResponse(status: 200, contentType: "application/json", body: body))
        } catch {
            return ForwardedReply(error.response(.forwarded))
        }
    }

    private func document(
        of answer: NodeAnswer, to question: NodeQuestion, in view: ClusterView
    ) -> (any Encodable)? {
        switch answer {
        case .usage(let usage): return NodeUsageDocument(usage)
        case .memory(let memory): return memory
        case .boot(let boot): return BootReport(boot: "\(boot.rawValue)")
        case .hotKeys(let rates):
            guard case .hotKeys(let window, _) = question else { return nil }
            return HotKeysDocument(rates, window: window, unreported: [])
        case .keys(let page):
            return KeyReport(
                keys: page.keys.map(KeyDocument.init), cursor: page.cursor?.text,
                visits: page.budget.visits, bytes: page.budget.bytes)
        case .streamEnd(let end):
            return PositionReport(history_id: end.historyID, offset: end.offset)
        case .archive(let answer): return ArchiveReport(answer: Base64.string(answer.bytes))
        case .importStatus(let status):
            guard case .importStatus(let id) = question,
                let order = view.state.jobs[id]?.importOrder
            else { return nil }
            return ImportReport(
                progress: ImportDocument(status, of: order, in: view),
                blockers: status.blockers(of: order))
        }
    }

    func answer(
        in reply: ForwardedReply, to question: NodeQuestion
    ) throws(ClusterError) -> NodeAnswer? {
        func read<Document: Decodable>(_ type: Document.Type) -> Document? {
            guard reply.status == 200 else { return nil }
            return try? JSONReader.read(
                type, from: reply.body, sizeLimit: reply.body.count, unknownFields: .ignored)
        }
        switch question {
        case .usage: return read(NodeUsageDocument.self).map { .usage(NodeUsage($0)) }
        case .memory: return read(NodeMemory.self).map { .memory($0) }
        case .boot:
            return read(BootReport.self).flatMap { UInt64($0.boot) }.map {
                .boot(Boot(rawValue: $0))
            }
        case .hotKeys: return read(HotKeysDocument.self).map { .hotKeys(KeyRates($0)) }
        case .keys(_, _, let budget):
            // This node has checked all other parameters.
            guard reply.status != 400 else { throw .slowPattern }
            return read(KeyReport.self).flatMap { page(in: $0, of: budget) }.map { .keys($0) }
        case .streamEnd:
            return read(PositionReport.self).map {
                .streamEnd(ReplicationPosition(historyID: $0.history_id, offset: $0.offset))
            }
        case .archive:
            let bytes = read(ArchiveReport.self).flatMap { Base64.bytes($0.answer) }
            return bytes.flatMap(ArchiveAnswer.init(bytes:)).map { .archive($0) }
        case .importStatus:
            guard let report = read(ImportReport.self), let progress = report.progress else {
                return nil
            }
            return .importStatus(ImportStatus(progress, trouble: report.blockers.first?.message))
        }
    }

    private func page(in report: KeyReport, of budget: KeyScan.Budget) -> KeyPage? {
        let next = report.cursor.flatMap { try? ScanCursor(Array($0.utf8), at: "cursor") }
        let keys = report.keys.compactMap { key -> ListedKey? in
            guard let name = KeyName(key.name), let slot = HashSlot(key.slot) else { return nil }
            let value = ValueDescription(
                type: key.type, length: key.length, memoryBytes: key.memory_bytes)
            return ListedKey(name, slot: slot, value, timeToLive: key.ttl_ms)
        }
        guard (next == nil) == (report.cursor == nil), keys.count == report.keys.count else {
            return nil
        }
        let rest = KeyScan.Budget(
            visits: report.visits, keys: budget.keys - keys.count, bytes: report.bytes)
        return KeyPage(keys: keys, cursor: next, budget: rest)
    }
}

// MARK: Documents, read back

extension KeyName {
    fileprivate init?(_ name: KeyNameDocument) {
        let isText = name.encoding == SlotKeyDocument.Encoding.text.rawValue
        guard let bytes = isText ? Array(name.key.utf8) : Base64.bytes(name.key) else { return nil }
        self.init(bytes, isTruncated: name.is_truncated)
    }
}

extension KeyRates {
    fileprivate init(_ document: HotKeysDocument) {
        let keys = document.keys.compactMap { key -> Key? in
            guard let name = KeyName(key.name), let slot = HashSlot(key.slot) else { return nil }
            return Key(name, slot: slot, reads: key.reads_per_second, writes: key.writes_per_second)
        }
        self.init(commands: document.commands_per_second, keys: keys)
    }
}

extension NodeUsage {
    fileprivate init(_ document: NodeUsageDocument) {
        self.init()
        memory.byteCount = document.memory_bytes
        memory.limit.byteCount = document.memory_limit_bytes ?? 0
        commandCount = document.commands_total
        errorCount = document.errors_total
        durationCounts = document.duration_counts
        clientCount = document.connected_clients
        keyCount = document.key_count
        replicas = document.replicas.compactMap(LinkedReplica.init)
    }
}

extension LinkedReplica {
    fileprivate init?(_ document: LinkedReplicaDocument) {
        guard let node = NodeID(document.node_id) else { return nil }
        self.init(node)
        lastEnd = document.last_end
        status = document.offset.map {
            ReplicationStatus.Replica(
                node: node, link: ReplicationStatus.Link(rawValue: document.link) ?? .connecting,
                offset: $0, lagBytes: document.lag_bytes ?? 0,
                lag: .milliseconds(document.lag_ms ?? 0),
                silence: .milliseconds(document.last_heard_age_ms ?? 0))
        }
    }
}

extension ImportStatus {
    fileprivate init(_ document: ImportDocument, trouble: String?) {
        self.init(keysCopied: document.keys_copied)
        keysTotal = document.keys_total
        keysBehind = document.keys_behind
        keysExpired = document.keys_expired
        keysPerSecond = document.keys_per_second
        bytesCopied = document.bytes_copied
        percent = document.percent
        millisecondsLeft = document.eta_ms
        nextOffset = document.next_offset
        leftOut = document.left_out
        self.trouble = trouble
    }
}
