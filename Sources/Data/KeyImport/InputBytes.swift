/// Bytes that arrive in pieces, and are taken from the front.
package struct InputBytes: Sendable {
    private var bytes: [UInt8] = []
    private var start = 0

    package init(_ bytes: [UInt8] = []) { self.bytes = bytes }

    package var count: Int { bytes.count - start }

    package mutating func append(_ more: [UInt8]) {
        // Moving the rest costs less than what was taken since the last time.
        if start > bytes.count / 2 {
            bytes.removeFirst(start)
            start = 0
        }
        if bytes.isEmpty { bytes = more } else { bytes += more }
    }

    package mutating func remove(_ count: Int) {
        precondition(count <= self.count, "\(count) bytes of \(self.count)")
        start += count
        // The memory of a large value is not kept.
        if start > 16 << 20, start > bytes.count / 2 {
            (bytes, start) = (Array(bytes[start...]), 0)
        }
    }

    /// The body gets everything that was not taken yet.
    @inline(__always)
    package func read<Value>(
        _ body: (UnsafeRawBufferPointer) throws(ImportError) -> Value
    ) throws(ImportError) -> Value {
        try bytes.withUnsafeBufferPointer { all throws(ImportError) in
            try body(UnsafeRawBufferPointer(UnsafeBufferPointer(rebasing: all[start...])))
        }
    }

    /// Takes a line without its end; nil while its end is missing.
    mutating func line() throws(ImportError) -> String? {
        let line = try read { (rest) throws(ImportError) -> (String, Int)? in
            guard let end = rest.firstIndex(of: UInt8(ascii: "\n")) else {
                guard rest.count <= Self.lineByteLimit else { throw .protocolBroken }
                return nil
            }
            let text = rest[..<end].last == UInt8(ascii: "\r") ? rest[..<(end - 1)] : rest[..<end]
            return (String(decoding: text, as: UTF8.self), end + 1)
        }
        guard let (text, count) = line else { return nil }
        remove(count)
        return text
    }

    /// Lines hold numbers and errors.
    private static let lineByteLimit = 64 << 10
}
