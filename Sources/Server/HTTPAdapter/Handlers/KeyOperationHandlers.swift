// `/v1/key_operations`: count, analyze, delete or expire the keys that match a pattern. The
// operation has the counts. Only admins read its pattern and its result, which name keys.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer

extension ControlHandlers {
    func startKeyOperation(_ request: HTTPRequest) async throws -> Change {
        let body = try request.json(KeyOperationRequestDocument.self)
        var keyJob = try body.checked()
        keyJob.database = try service.view.state.settings.database(
            numbered: body.database, at: "/database")
        return try await submit(.keyJob(keyJob), by: request)
    }

    /// The part of `PATCH /v1/operations/{id}` that applies to key operations.
    func limitKeyOperation(to wanted: UInt64, by request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        let rate = try checkedRate(wanted)
        let id = try jobID(in: request)
        return try await service.limitKeyJob(id, to: rate).replying { try operation($0) }
    }

    func getKeyOperationResult(_ request: HTTPRequest, _ reading: Reading) throws(Problem)
        -> HTTPResponse
    {
        _ = try request.query("consistency")
        let job = try job(.keyOperation, in: request, reading)
        guard let record = reading.view.state.jobRecords.keyJobs[job.id], record.keepsNames else {
            throw missing(
                """
                The result is no longer available. Only the last \
                \(ClusterState.keyJobResultLimit) key operations keep their results; see \
                \(job.location) for the counts.
                """)
        }
        let progress = KeyOperationDocument(record, of: job, in: reading.view.state)
        let document = KeyOperationResultDocument(
            record.result, slotsDone: progress.slots_done, of: progress.slots_total,
            in: job.kind.keyJobRequest?.database)
        return try reply(document, from: reading, taggedBy: job.revision)
    }
}

private func checkedRate(_ rate: UInt64) throws(Problem) -> UInt64 {
    try rate.limited(to: 0...KeyJobRequest.rateLimitMax, at: "/keys_per_second")
}

// MARK: Requests

extension KeyOperationRequestDocument {
    fileprivate init(_ request: KeyJobRequest, showing pattern: KeyPattern) {
        self.init(action: request.action.name, pattern: pattern.text, type: request.type)
        pattern_encoding = pattern.encoding
        database = request.database?.index
        if request.changesKeys, request.matchesAnyName { all_keys = true }
        keys_per_second = request.rateLimit
        switch request.action {
        case .count, .delete: break
        case .analyze(let options):
            analysis = AnalysisOptionsDocument(
                top_count: options.topCount,
                delimiter: String(decoding: options.delimiter, as: UTF8.self), depth: options.depth)
        case .expire(let milliseconds, let rule):
            ttl_ms = milliseconds
            condition = rule.name
        }
    }

    fileprivate func checked() throws(Problem) -> KeyJobRequest {
        var request = KeyJobRequest(
            try checkedAction(),
            matching: try KeyPattern(text: pattern, encoding: pattern_encoding).bytes ?? [],
            type: type,
            rateLimit: try checkedRate(keys_per_second ?? KeyJobRequest.defaultRateLimit))
        if let type, !KeyJobRequest.types.contains(type) {
            let names = KeyJobRequest.types.joined(separator: ", ")
            throw Problem(fault: "must be one of \(names)", at: "/type")
        }
        if pattern == nil {
            guard !request.changesKeys else {
                throw Problem(fault: "is required to select the keys to \(action)", at: "/pattern")
            }
            request.pattern = Array("*".utf8)
        }
        guard !request.changesKeys || !request.matchesAnyName || all_keys == true else {
            throw Problem(
                fault: """
                    contains only wildcards, which can match every key; to confirm that you want \
                    to \(action) all matching keys, set all_keys to true (--all-keys)
                    """,
                at: "/pattern")
        }
        return request
    }

    private func checkedAction() throws(Problem) -> KeyJobRequest.Action {
        let kind = try action.choice(\Action.rawValue, at: "/action")
        // A `delete` with a time to live is a mistake that costs keys.
        if kind != .expire, ttl_ms != nil || condition != nil {
            throw Problem(
                fault:
                    "is only valid if the action is 'expire'",
                at: ttl_ms == nil ? "/condition" : "/ttl_ms")
        }
        if kind != .analyze, analysis != nil {
            throw Problem(fault: "is only valid if the action is 'analyze'", at: "/analysis")
        }
        switch kind {
        case .count: return .count
        case .delete: return .delete
        case .analyze:
            var options = AnalysisOptions()
            options.topCount = analysis?.top_count ?? options.topCount
            options.depth = analysis?.depth ?? options.depth
            if let delimiter = analysis?.delimiter { options.delimiter = Array(delimiter.utf8) }
            if let refusal = options.refusal { throw Problem(refusal) }
            return .analyze(options)
        case .expire:
            let time = try (ttl_ms ?? 0).limited(to: 1...KeyJobRequest.timeToLiveMax, at: "/ttl_ms")
            let rule = try condition?.choice(\KeyJobRequest.ExpiryCondition.name, at: "/condition")
            return .expire(milliseconds: time, rule ?? .ifSooner)
        }
    }
}

extension KeyJobRequest.ExpiryCondition {
    fileprivate var name: String {
        let condition: KeyOperationRequestDocument.Condition =
            switch self {
            case .ifSooner: .ifSooner
            case .ifNone: .ifNone
            case .always: .always
            }
        return condition.rawValue
    }
}

// MARK: Replies

extension KeyOperationResultDocument {
    init(_ result: KeyJobResult, slotsDone: Int, of slotCount: Int, in database: Database?) {
        self.init(
            is_complete: slotsDone >= slotCount, slots_done: slotsDone, slots_total: slotCount,
            keys_matched: result.matchedCount, memory_bytes: result.memoryBytes,
            samples: result.samples.map {
                KeyNameDocument($0, limit: KeyJobResult.sampleByteLimit)
            }, analysis: result.analysis.map { KeyAnalysisDocument($0) })
        guard let database else { return }
        self.database = database.index
        percent = result.percent(slotsDone: slotsDone, of: slotCount)
    }
}

extension KeyJobRequest: DocumentedJob {
    func kindName(of job: Job) -> OperationKind { .keyOperation }

    func describe(_ job: Job, in document: inout OperationDocument, for reader: OperationReader) {
        let state = reader.view.state
        document.request?.key_operation = KeyOperationRequestDocument(
            self, showing: reader.mayReadKeys ? KeyPattern(pattern) : .redacted)
        document.key_operation = state.jobRecords.keyJobs[job.id].map {
            KeyOperationDocument($0, of: job, in: state)
        }
    }
}
