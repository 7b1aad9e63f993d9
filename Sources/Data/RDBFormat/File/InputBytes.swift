/// Bytes that arrive in pieces, and are taken from the front.
package struct InputBytes: Sendable {
    @usableFromInline var bytes: [UInt8] = []
    @usableFromInline var start = 0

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
            bytes = Array(bytes[start...])
            start = 0
        }
    }

    /// The body gets everything that was not taken yet.
    @inlinable @inline(__always)
    package func read<Value, Failure>(
        _ body: (UnsafeRawBufferPointer) throws(Failure) -> Value
    ) throws(Failure) -> Value {
        try bytes.withUnsafeBufferPointer { all throws(Failure) in
            try body(UnsafeRawBufferPointer(UnsafeBufferPointer(rebasing: all[start...])))
        }
    }
}
