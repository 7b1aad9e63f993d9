// A file in the format of Redis' snapshots (RDB). Every server since Redis 7.0 loads version 10.
//
//     "REDIS0010"
//     FA name value            a fact about the writer; there may be any number of them
//     FE 00                    the keys of database 0 follow
//     [FC time] type key value once for each key; the time is its expiry in Unix milliseconds
//     FF checksum              CRC-64 of everything before it
//
// Numbers are little-endian. Names, keys and strings are written as `RDBString` does it.

package import EmberCluster

/// Composes an RDB file, piece by piece.
package struct RDBFile: Sendable {
    private var checksum = CRC64()
    /// The bytes that were composed since the last ``take()``.
    private var bytes: [UInt8]

    /// Begins the file.
    ///
    /// - Parameter now: Unix seconds.
    package init(now: Int64) {
        let version = String(ValuePayload.version)
        bytes = Array("REDIS".utf8) + Array(repeating: UInt8(ascii: "0"), count: 4 - version.count)
        bytes += version.utf8
        for (name, value) in [("redis-bits", "64"), ("ctime", "\(now)")] {
            bytes.append(0xFA)
            append(name)
            append(value)
        }
        bytes += [0xFE, 0]
    }

    private mutating func append(_ text: String) {
        Array(text.utf8).withUnsafeBytes { RDBString.append($0, to: &bytes) }
    }

    /// Size of the piece that ``take()`` would return now.
    package var pendingByteCount: Int { bytes.count }

    /// - Parameter expiry: In Unix milliseconds.
    fileprivate mutating func add(_ entry: Entry, expiry: Int64?) {
        guard let codec = entry.type.codec else {
            preconditionFailure("a stored value is a \(entry.type)")
        }
        if let expiry {
            bytes.append(0xFC)
            withUnsafeBytes(of: expiry.littleEndian) { bytes += $0 }
        }
        bytes.append(codec.written.rawValue)
        RDBString.append(entry.key, to: &bytes)
        codec.encode(entry.value, &bytes)
    }

    /// Returns the next piece of the file.
    package mutating func take() -> [UInt8] {
        defer { bytes = [] }
        bytes.withUnsafeBytes { checksum.update(with: $0) }
        return bytes
    }

    /// Returns the last piece of the file.
    package mutating func finish() -> [UInt8] {
        bytes.append(0xFF)
        let piece = take()
        return withUnsafeBytes(of: checksum.value.littleEndian) { piece + $0 }
    }
}

extension EmbeddedKeyspace {
    /// Adds the keys of the slot if it is served here.
    ///
    /// Clients of its partition wait meanwhile. So keys that belong together (`{tag}`) are of one
    /// moment, and no key is in the file twice, which Redis would refuse to load.
    package func copyKeys(of slot: HashSlot, to file: inout RDBFile) {
        withPartition(of: slot) { partition in
            let place = layout.place(of: slot)
            guard partition.keeping.isServed(place) else { return }
            partition.contents.tables[place].forEach { entry in
                file.add(entry, expiry: partition.contents.expiries.when(entry))
            }
        }
    }
}
