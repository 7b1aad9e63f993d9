// One scan of the whole cluster. The node that the client has called asks the primaries in turn.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import JSONCoding
import Keyspace

extension ControlHandlers {
    /// The name under which nodes offer ``reportKeys(_:)`` to each other.
    private static let keyReport = "reportKeys"
    /// A page visits so many keys at most, which takes a node some tens of milliseconds.
    private static let visitLimit = 100_000
    /// Bytes of the names in a page. JSON can take six times as many, and must cross the bus.
    private static let pageByteLimit = 256 << 10

    func offerKeyReport() {
        forwarder.offer(Self.keyReport) { request in
            .later { () async throws(Problem) in try await reportKeys(request) }
        }
    }

    func listKeys(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let filter = try KeyFilter(request.listQuery("pattern", "type"))
        let budget = KeyScan.Budget(
            visits: Self.visitLimit, keys: try request.pageSize, bytes: Self.pageByteLimit)
        let view = service.view
        if let refusal = view.refusalOfKeys { throw problem(refusal) }
        let cursor = try request.pageStart.map { key throws(Problem) in
            try ScanCursor(key, in: view.state.id)
        }
        let page: KeyPage<KeyDocument>
        do throws(ClusterError) {
            page = try await service.scanKeys(filter, from: cursor, budget: budget) {
                node, cursor, budget throws(ClusterError) in
                try await fetchKeys(of: node, filter, from: cursor, budget: budget)
            }
        } catch {
            throw problem(error)
        }
        let document = KeyListDocument(
            keys: page.keys, next_slot: page.cursor?.slot.index,
            next_page_token: page.cursor.map { request.pageToken($0.pageKey(in: view.state.id)) })
        return try reply(document, from: localReading)
    }

    // MARK: Between nodes

    private struct KeyReport: Codable {
        let keys: [KeyDocument]
        let cursor: String?
        let visits: Int
        let bytes: Int
    }

    private func fetchKeys(
        of node: NodeID, _ filter: KeyFilter, from cursor: ScanCursor, budget: KeyScan.Budget
    ) async throws(ClusterError) -> KeyPage<KeyDocument>? {
        guard node != service.view.selfID else {
            return try await service.scanHere(filter, from: cursor, budget: budget) {
                KeyDocument($0)
            }
        }
        var query = [
            "cursor": Array(cursor.text.utf8), "visits": Array("\(budget.visits)".utf8),
            "page_size": Array("\(budget.keys)".utf8), "bytes": Array("\(budget.bytes)".utf8),
        ]
        query["pattern"] = filter.pattern
        query["type"] = filter.type.map { Array($0.name.description.utf8) }
        let response = await forwarder.ask(node, Self.keyReport, query, within: .seconds(2))
        // This node has checked all other parameters.
        guard response?.status != 400 else { throw .slowPattern }
        guard let report = response?.document(KeyReport.self) else { return nil }
        let next = report.cursor.flatMap { try? ScanCursor(Array($0.utf8), at: "cursor") }
        guard (next == nil) == (report.cursor == nil) else { return nil }
        let rest = KeyScan.Budget(
            visits: report.visits, keys: budget.keys - report.keys.count, bytes: report.bytes)
        return KeyPage(keys: report.keys, cursor: next, budget: rest)
    }

    private func reportKeys(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let query = QueryParameters(request.queryItems)
        let filter = try KeyFilter(query)
        let cursor = try ScanCursor(query.bytes("cursor") ?? [], at: "cursor")
        let budget = KeyScan.Budget(
            visits: try query.integer("visits", in: 1...Self.visitLimit) ?? 1,
            keys: try request.pageSize,
            bytes: try query.integer("bytes", in: 1...Self.pageByteLimit) ?? 1)
        let page: KeyPage<KeyDocument> = try await result(
            of: await service.scanHere(filter, from: cursor, budget: budget) { KeyDocument($0) })
        let report = KeyReport(
            keys: page.keys, cursor: page.cursor?.text, visits: page.budget.visits,
            bytes: page.budget.bytes)
        return try reply(report, from: localReading)
    }
}

extension KeyFilter {
    /// A request to another node must have room for the pattern.
    private static let queryPatternByteLimit = 4 << 10

    fileprivate init(_ query: QueryParameters) throws(Problem) {
        let pattern = query.bytes("pattern")
        guard pattern?.count ?? 0 <= Self.queryPatternByteLimit else {
            throw Problem(
                parameter: "pattern", "must have at most \(Self.queryPatternByteLimit) bytes")
        }
        let name = query.bytes("type")
        let type = ValueType.allCases.first {
            name?.elementsEqual($0.name.description.utf8) == true
        }
        guard name == nil || type != nil else {
            let names = ValueType.allCases.map(\.name.description).joined(separator: ", ")
            throw Problem(parameter: "type", "must be one of \(names)")
        }
        self.init(pattern: pattern, type: type)
    }
}

extension ScanCursor {
    /// The cursor's text with the cluster's id behind the hash tag, where a cursor ignores it.
    fileprivate func pageKey(in cluster: ClusterID) -> PageKey {
        PageKey(text.split(separator: "}").joined(separator: "}\(cluster.short)"))
    }

    /// A token of 0.6.0 names no cluster.
    fileprivate init(_ key: PageKey, in cluster: ClusterID) throws(Problem) {
        try self.init(key.bytes, at: "page_token")
        guard key.bytes == pageKey(in: cluster).bytes || key.bytes == PageKey(text).bytes else {
            throw Problem(
                parameter: "page_token", "is of another cluster; ask a node of that cluster")
        }
    }

    fileprivate init(_ text: [UInt8], at parameter: String) throws(Problem) {
        guard let cursor = text.withUnsafeBytes({ ScanCursor(text: $0) }) else {
            throw Problem(parameter: parameter, "must be a next_page_token of this list")
        }
        self = cursor
    }
}

extension KeyDocument {
    /// A page must fit into a reply of another node, whatever its last key is.
    private static let nameByteLimit = 4 << 10

    fileprivate init(_ key: ScannedKey) {
        self.init(
            name: KeyNameDocument(key.name, limit: Self.nameByteLimit), slot: key.slot.index,
            type: key.type.name.description, length: key.length, memory_bytes: key.memoryBytes,
            ttl_ms: key.timeToLive)
    }
}

extension KeyNameDocument {
    /// Cuts the name after `limit` bytes.
    init(_ name: some Collection<UInt8>, limit: Int = .max) {
        self.init(Array(name.prefix(limit)), isTruncated: name.count > limit)
    }

    init(_ bytes: [UInt8], isTruncated: Bool) {
        // A cut may have split the last character, which has up to four bytes.
        let texts = (0...(isTruncated ? 3 : 0)).lazy.compactMap {
            String(validating: bytes.dropLast($0), as: UTF8.self)
        }
        // NUL is valid UTF-8, but no string of C and few JSON parsers survive it.
        let text = bytes.contains(0) ? nil : texts.first
        self.init(
            key: text ?? Base64.string(bytes),
            encoding: (text == nil ? SlotKeyDocument.Encoding.base64 : .text).rawValue,
            is_truncated: isTruncated)
    }
}
