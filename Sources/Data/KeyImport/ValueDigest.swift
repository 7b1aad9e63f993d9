import EmberCluster
import RDBFormat

extension ImportedKey {
    /// Expiry times may differ by so many milliseconds, because each server has its own clock.
    private static let clockTolerance: Int64 = 2_000

    /// Whether clients see the same on both servers, however each has encoded the value.
    ///
    /// A key or a field that is about to expire counts as gone. The times at which consumers of a
    /// stream were last active do not count.
    func matches(_ other: ImportedKey, at unixMilliseconds: Int64) -> Bool {
        let horizon = unixMilliseconds + Self.clockTolerance
        let isTimeEqual =
            (expiry == 0) == (other.expiry == 0)
            && abs(expiry - other.expiry) <= Self.clockTolerance
        if isTimeEqual, payload == other.payload { return true }
        do throws(ValuePayloadError) {
            let own = try digest(after: horizon)
            return try own == other.digest(after: horizon) && (own == nil || isTimeEqual)
        } catch {
            return false
        }
    }

    /// Nil if nothing of the key is left after that time.
    private func digest(after horizon: Int64) throws(ValuePayloadError) -> ValueDigest? {
        guard let payload, expiry == 0 || expiry > horizon else { return nil }
        return try payload.withUnsafeBufferPointer { bytes throws(ValuePayloadError) in
            try ValuePayload.read(UnsafeRawBufferPointer(bytes)) {
                type, reader throws(ValuePayloadError) in
                try ValueDigest(type, &reader, after: horizon)
            }
        }
    }
}

/// A checksum of a value that does not depend on its encoding, or on the order of a hash table.
private struct ValueDigest: Equatable {
    /// The checksum of strings and numbers in a row.
    private struct Row {
        var value: UInt64 = 0

        mutating func add(_ number: UInt64) {
            var mixer = SplitMix64(seed: value ^ number)
            value = mixer.next()
        }

        mutating func add(_ bytes: UnsafeRawBufferPointer) {
            add(UInt64(bytes.count))
            add(CRC64(of: bytes).value)
        }

        mutating func add(_ bytes: [UInt8]) { bytes.withUnsafeBytes { add($0) } }

        mutating func add(id: StreamDecoder.ID) {
            add(UInt64(id >> 64))
            add(UInt64(truncatingIfNeeded: id))
        }
    }

    private let kind: RDBType.Kind
    private var rowCount: UInt64 = 0
    private var sum: UInt64 = 0

    /// Nil for a hash whose fields have all expired by the horizon.
    init?(
        _ type: RDBType, _ reader: inout RDBReader, after horizon: Int64
    ) throws(ValuePayloadError) {
        kind = type.kind
        switch kind {
        case .string:
            let bytes = try Self.withoutCachedCount(reader.encodedString().array())
            addRow { $0.add(bytes) }
        case .stream: try addStream(type, &reader)
        default:
            try ElementDecoder.read(type, &reader) { element in
                if element.expiry ?? .max > horizon { add(element) }
            }
        }
        if rowCount == 0 { return nil }
    }

    /// `PFCOUNT` stores its result in bytes 8 to 15 of a HyperLogLog. It is a read, so clients can
    /// send it during a comparison.
    private static func withoutCachedCount(_ bytes: [UInt8]) -> [UInt8] {
        guard bytes.count >= 16, bytes.starts(with: "HYLL".utf8) else { return bytes }
        var bytes = bytes
        bytes.replaceSubrange(8..<16, with: [UInt8](repeating: 0, count: 8))
        return bytes
    }

    /// The order of the rows does not count.
    private mutating func addRow(_ fill: (inout Row) -> Void) {
        var row = Row()
        fill(&row)
        sum &+= row.value
        rowCount += 1
    }

    private mutating func add(_ element: Element) {
        let position = kind == .list ? rowCount : 0
        addRow { row in
            row.add(position)
            row.add(element.name)
            row.add(element.value)
            // Some encodings drop the sign of a zero.
            row.add((element.score + 0).bitPattern)
            row.add(UInt64(truncatingIfNeeded: element.expiry ?? 0))
        }
    }

    private mutating func addStream(
        _ type: RDBType, _ reader: inout RDBReader
    ) throws(ValuePayloadError) {
        var sharedNames: [[UInt8]] = []
        func copies(of strings: [RDBString]) throws(ValuePayloadError) -> [[UInt8]] {
            try strings.map { string throws(ValuePayloadError) in try string.array() }
        }
        try StreamDecoder.read(type, &reader) { part throws(ValuePayloadError) in
            switch part {
            case .node(_, let names): sharedNames = try copies(of: names)
            case .entry(let id, let strings, let hasNames):
                var words = try copies(of: strings)
                if !hasNames { words = zip(sharedNames, words).flatMap { [$0, $1] } }
                addRow { row in
                    row.add(id: id)
                    for word in words { row.add(word) }
                }
            case .counters(let lastID, _, _): addRow { $0.add(id: lastID) }
            case .group(let group): add(group)
            case .endOfNode: break
            }
        }
    }

    /// A consumer counts only as the owner of pending entries. Servers do not replicate every
    /// consumer that has read nothing, and this cluster adds one for the entries of `XNACK`.
    private mutating func add(_ group: StreamDecoder.Group) {
        addRow { row in
            row.add(group.name)
            row.add(id: group.lastDeliveredID)
            for entry in group.pending {
                row.add(id: entry.id)
                row.add(UInt64(truncatingIfNeeded: entry.deliveryCount))
                row.add(entry.owner)
            }
        }
    }
}
