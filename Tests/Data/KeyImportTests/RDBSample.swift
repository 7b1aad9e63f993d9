import Keyspace
import RDBFormat

/// Composes RDB files record by record, as any version may write them.
struct RDBSample {
    private(set) var bytes: [UInt8]

    init(_ header: String = "REDIS0011") {
        bytes = Array(header.utf8)
        add(0xFA, string("redis-ver") + string("7.4.0"))
        add(0xFE, [0])
    }

    /// Strings of up to 63 bytes.
    func string(_ text: String) -> [UInt8] { [UInt8(text.utf8.count)] + text.utf8 }

    mutating func add(_ code: UInt8, _ content: [UInt8]) { bytes += [code] + content }

    mutating func addKey(_ name: String, type: UInt8 = 0, _ value: [UInt8]) {
        add(type, string(name) + value)
    }

    /// Without a checksum, as if the writer made none.
    var file: [UInt8] { bytes + [0xFF] + Array(repeating: 0, count: 8) }
}

/// Reads a whole file that arrives in pieces of these sizes.
func items(in file: [UInt8], pieces: [Int]) throws -> [RDBStream.Item] {
    var stream = RDBStream()
    var input = InputBytes()
    var items: [RDBStream.Item] = []
    var start = 0
    for size in pieces + [file.count] {
        let end = min(file.count, start + size)
        input.append(Array(file[start..<end]))
        start = end
        while let item = try stream.next(from: &input) { items.append(item) }
    }
    return items
}

extension RDBStream.Item {
    var key: ImportedKey? { if case .key(let key) = self { key } else { nil } }
    var leftOut: LeftOut? { if case .leftOut(let thing) = self { thing } else { nil } }
}

extension ImportedKey {
    var text: String? {
        payload.flatMap { payload in
            payload.withUnsafeBytes { try? ValuePayload.value(in: $0) }
        }.map { String(decoding: $0.bytes, as: UTF8.self) }
    }
}
