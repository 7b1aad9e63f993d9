// The keys and the load of slots. Both come from this node's store, not from the log.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import JSONCoding

extension ControlHandlers {
    /// Keys in a reply when nobody asks for more or fewer.
    private static let keyLimit = 100
    /// The store is locked while keys are copied, and keys can be long.
    private static let keyLimitMax = 1_000

    func listSlotKeys(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let query = try request.query("limit")
        let limit = try query.integer("limit", in: 1...Self.keyLimitMax) ?? Self.keyLimit
        let slot = try slot(in: request)
        let reading = localReading
        switch try value(of: service.listKeys(of: slot, limit: limit, in: reading.view)) {
        case .here(let found):
            let document = SlotKeyListDocument(
                slot: slot.index, node_id: reading.view.selfID.description, key_count: found.count,
                keys: found.keys.map(SlotKeyDocument.init),
                is_complete: found.keys.count >= found.count)
            return try reply(document, from: reading)
        case .elsewhere(let primary):
            throw Problem(
                referringTo: primary, "The keys of slot \(slot) are on node \(primary.id)",
                "it serves slot \(slot)"
            ).at(reading.view)
        }
    }

    /// Slots in a reply when nobody asks for more or fewer.
    private static let statisticsLimit = 100

    func listSlotStatistics(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        let query = try request.query("order_by", "limit")
        let order = try query.choice("order_by", of: SlotOrder.self) ?? .keyCount
        let limit = try query.integer("limit", in: 1...HashSlot.count) ?? Self.statisticsLimit
        let reading = localReading
        let list = service.slotStatistics(in: reading.view).inOrder(of: order)
        let document = SlotStatisticsListDocument(
            node_id: reading.view.selfID.description,
            slots: list.prefix(limit).map(SlotStatisticsDocument.init))
        return try reply(document, from: reading)
    }
}

extension [SlotStatistics] {
    fileprivate func inOrder(of order: SlotOrder) -> [SlotStatistics] {
        switch order {
        case .slot: self
        case .keyCount: ordered(by: .keyCount)
        case .keyCountAscending: ordered(by: .keyCount, ascending: true)
        case .memoryBytes: ordered(by: .memoryBytes)
        case .receivedBytes: ordered(by: .receivedBytes)
        case .sentBytes: ordered(by: .sentBytes)
        case .bytesPerSecond: ordered(by: .bytesPerSecond)
        }
    }
}

extension SlotStatisticsDocument {
    fileprivate init(_ statistics: SlotStatistics) {
        let load = statistics.load
        self.init(
            slot: statistics.slot.index, key_count: load.keyCount, memory_bytes: load.memoryBytes,
            received_bytes: load.receivedBytes, sent_bytes: load.sentBytes,
            bytes_per_second: load.bytesPerSecond)
    }
}

extension SlotKeyDocument {
    fileprivate init(_ bytes: [UInt8]) {
        // NUL is valid UTF-8, but no string of C and few JSON parsers survive it.
        if let text = String(validating: bytes, as: UTF8.self), !bytes.contains(0) {
            self.init(key: text, encoding: Encoding.text.rawValue)
        } else {
            self.init(key: Base64.string(bytes), encoding: Encoding.base64.rawValue)
        }
    }
}
