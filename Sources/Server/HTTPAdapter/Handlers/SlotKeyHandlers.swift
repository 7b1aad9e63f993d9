// The keys and the load of slots. Both come from the stores of nodes, not from the log.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer

extension ControlHandlers {
    func listSlotKeys(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let only = try request.listQuery("key").bytes("key")
        let limit = try request.pageSize
        let cursor = try request.pageStart?.number ?? 0
        let slot = try slot(in: request)
        let reading = localReading
        let found = try await result(
            of: await service.listKeys(
                of: slot, only: only, cursor: cursor, limit: limit, in: reading.view))
        let document = SlotKeyListDocument(
            slot: slot.index, node_id: reading.view.selfID.description, key_count: found.count,
            keys: found.keys.map { SlotKeyDocument($0.name, $0.value) },
            next_page_token: found.next == 0 ? nil : request.pageToken(PageKey(found.next)))
        return try reply(document, from: reading)
    }

    /// With `node_id` it runs at that node.
    func listSlotStatistics(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        let query = try request.listQuery("order_by", "node_id")
        let order = try query.choice("order_by", of: SlotOrder.self) ?? .keyCount
        // Bad parameters are refused before other nodes are asked.
        _ = (try request.pageSize, try request.pageStart)
        let reading = localReading
        let isOfNode = query.bytes("node_id") != nil
        let (slots, silent): ([SlotStatistics], [NodeID]) =
            if isOfNode {
                (try await result(of: await service.slotStatistics(in: reading.view)), [])
            } else {
                try await result(of: await service.slotStatisticsOfCluster())
            }
        let page = try request.page(of: slots) { $0.key(in: order) }
        let document = SlotStatisticsListDocument(
            node_id: isOfNode ? reading.view.selfID.description : nil,
            slots: page.items.map(SlotStatisticsDocument.init),
            unreported_node_ids: silent.map(\.description), next_page_token: page.nextToken)
        return try reply(document, from: reading)
    }

    /// It runs at the primary.
    func listDatabases(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        _ = try request.listQuery()
        let reading = localReading
        let databases = try await result(of: await service.databaseStatistics(in: reading.view))
        let page = try request.page(of: databases) { $0.key(in: .slot) }
        let document = DatabaseListDocument(
            node_id: reading.view.selfID.description,
            databases: page.items.map(DatabaseDocument.init), next_page_token: page.nextToken)
        return try reply(document, from: reading)
    }
}

extension SlotStatistics {
    /// The largest come first, and the lower slot of two equal ones.
    fileprivate func key(in order: SlotOrder) -> PageKey {
        let rank: UInt64 =
            switch order {
            case .slot: 0
            case .keyCount: ~load[.keyCount]
            case .keyCountAscending: load[.keyCount]
            case .memoryBytes: ~load[.memoryBytes]
            case .receivedBytes: ~load[.receivedBytes]
            case .sentBytes: ~load[.sentBytes]
            case .bytesPerSecond: ~load[.bytesPerSecond]
            }
        return PageKey(rank, UInt64(slot.index))
    }
}

extension SlotKeyDocument {
    fileprivate init(_ bytes: [UInt8], _ value: ValueDescription) {
        let name = KeyNameDocument(bytes)
        self.init(
            key: name.key, encoding: name.encoding, type: value.type, length: value.length,
            memory_bytes: value.memoryBytes)
    }
}
