// The keys of the whole cluster: a scan, and the hottest ones.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import JSONCoding
import Keyspace

extension ControlHandlers {
    func listKeys(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let query = try request.listQuery("pattern", "type", "database")
        let view = service.view
        let filter = try KeyFilter(query, in: query.database(in: view.state))
        let budget = KeyScan.Budget(
            visits: KeyPage.visitLimit, keys: try request.pageSize, bytes: KeyPage.byteLimit)
        if let refusal = view.refusalOfKeys { throw problem(refusal) }
        let cursor = try request.pageStart.map { key throws(Problem) in
            try ScanCursor(key, in: view.state.id)
        }
        if let cursor, let database = filter.database, cursor.slot != database.slot {
            throw Problem(
                parameter: "page_token",
                """
                was issued for database \(cursor.slot); request that database, or omit page_token \
                to start a new listing
                """)
        }
        let page = try await result(
            of: await service.scanKeys(filter, from: cursor, budget: budget))
        let document = KeyListDocument(
            keys: page.keys.map(KeyDocument.init), next_slot: page.cursor?.slot.index,
            next_page_token: page.cursor.map { request.pageToken($0.pageKey(in: view.state.id)) })
        return try reply(document, from: localReading)
    }

    func getHotKeys(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        if let refusal = service.view.refusalOfKeys { throw problem(refusal) }
        let query = try request.query("window", "top_count", "database", "order_by")
        let order = try query.choice("order_by", of: HotKeyOrder.self) ?? .requests
        let window = try query.window
        let count = try query.integer("top_count", in: 1...KeyRates.keyLimit) ?? 20
        let reading = localReading
        let database = try query.database(in: reading.view.state)
        let service = service.acting(for: try caller(of: request))
        let (rates, unreported) = await service.hotKeys(
            of: database, by: order, for: window, count: count, in: reading.view)
        var document = HotKeysDocument(
            rates, window: window, unreported: unreported, showsNames: service.mayReadKeys)
        document.database = database?.index
        return try reply(document, from: reading)
    }
}

extension QueryParameters {
    /// How long the nodes sample their keys.
    var window: Duration {
        get throws(Problem) {
            try duration("window", in: KeyRates.windowRange) ?? .seconds(2)
        }
    }

    var databaseNumber: Int? {
        get throws(Problem) { try integer("database", in: 0...HashSlot.count - 1) }
    }

    /// The one that `?database=` names, by default 0. Nil in the keyspace `slots`.
    func database(in state: ClusterState) throws(Problem) -> Database? {
        let number = try databaseNumber
        do throws(ClusterError) { return try state.settings.database(numbered: number) } catch {
            throw Problem(error)
        }
    }
}

extension KeyFilter {
    init(_ query: QueryParameters, in database: Database?) throws(Problem) {
        let pattern = query.bytes("pattern")
        guard pattern?.count ?? 0 <= KeyPage.patternByteLimit else {
            throw Problem(
                parameter: "pattern", "must be at most \(KeyPage.patternByteLimit) bytes long")
        }
        let name = query.bytes("type")
        let type = ValueType.allCases.first {
            name?.elementsEqual($0.name.description.utf8) == true
        }
        guard name == nil || type != nil else {
            let names = ValueType.allCases.map(\.name.description).joined(separator: ", ")
            throw Problem(parameter: "type", "must be one of \(names)")
        }
        self.init(pattern: pattern, type: type, in: database)
    }
}

extension ScanCursor {
    /// The cursor's text with the cluster's id behind the hash tag, where a cursor ignores it.
    fileprivate func pageKey(in cluster: ClusterID) -> PageKey {
        PageKey(text.split(separator: "}").joined(separator: "}\(cluster.short)"))
    }

    fileprivate init(_ key: PageKey, in cluster: ClusterID) throws(Problem) {
        try self.init(key.bytes, at: "page_token")
        guard key.bytes == pageKey(in: cluster).bytes else {
            throw Problem(
                parameter: "page_token",
                "was issued by another cluster; send the request to a node of that cluster")
        }
    }

    init(_ text: [UInt8], at parameter: String) throws(Problem) {
        guard let cursor = text.withUnsafeBytes({ ScanCursor(text: $0) }) else {
            throw Problem(parameter: parameter, "must be the next_page_token of a previous page")
        }
        self = cursor
    }
}

extension KeyDocument {
    init(_ key: ListedKey) {
        self.init(
            name: KeyNameDocument(key.name), slot: key.slot.index, type: key.value.type,
            length: key.value.length, memory_bytes: key.value.memoryBytes, ttl_ms: key.timeToLive)
    }
}

extension HotKeysDocument {
    init(_ rates: KeyRates, window: Duration, unreported: [NodeID], showsNames: Bool) {
        let keys = rates.keys.map {
            HotKeyDocument(
                name: showsNames ? KeyNameDocument($0.name) : nil, slot: $0.slot.index,
                reads_per_second: $0.reads,
                writes_per_second: $0.writes, bytes_per_second: $0.bytes,
                node_ids: $0.nodes.map(\.description))
        }
        self.init(
            window_ms: Int(window.wholeMilliseconds), commands_per_second: rates.commands,
            bytes_per_second: rates.bytes,
            keys: keys, unreported_node_ids: unreported.map(\.description))
    }
}

extension KeyNameDocument {
    /// Cuts the name after `limit` bytes.
    init(_ name: some Collection<UInt8>, limit: Int = .max) {
        self.init(KeyName(name, limit: limit))
    }

    init(_ name: KeyName) {
        // NUL is valid UTF-8, but no string of C and few JSON parsers survive it.
        let text = name.bytes.contains(0) ? nil : String(validating: name.bytes, as: UTF8.self)
        self.init(
            key: text ?? Base64.string(name.bytes),
            encoding: (text == nil ? SlotKeyDocument.Encoding.base64 : .text).rawValue,
            is_truncated: name.isTruncated)
    }
}
