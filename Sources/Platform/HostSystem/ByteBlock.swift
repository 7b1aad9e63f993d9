internal import Glibc

/// Immutable bytes in one `malloc` block, shared by reference count.
///
/// It is the form in which a serialised body travels: jansson's output is adopted without a copy,
/// and libmicrohttpd sends straight out of it, as often as wanted and from any thread.
package final class ByteBlock: @unchecked Sendable {
    // `@unchecked`: no lock is needed, the bytes are never written after `init`.
    package let count: Int
    /// Valid for ``count`` bytes, as long as this object exists. Never null.
    package let start: UnsafeRawPointer
    private let isOwned: Bool

    /// Takes over `start`, which came from `malloc` and holds at least `count` bytes.
    package init(adopting start: UnsafeMutableRawPointer, count: Int) {
        self.start = UnsafeRawPointer(start)
        self.count = count
        isOwned = true
    }

    /// Bytes that are part of the program.
    package init(constant start: UnsafeRawPointer, count: Int) {
        self.start = start
        self.count = count
        isOwned = false
    }

    /// Copies the bytes.
    package init(_ bytes: some Collection<UInt8>) {
        let count = bytes.count
        // One byte at least: the address of an empty block must still be a real one.
        let block = UnsafeMutableRawBufferPointer(start: malloc(max(count, 1))!, count: count)
        block.copyBytes(from: bytes)
        self.start = UnsafeRawPointer(block.baseAddress!)
        self.count = count
        isOwned = true
    }

    deinit { if isOwned { free(UnsafeMutableRawPointer(mutating: start)) } }

    package func withUnsafeBytes<R>(_ body: (UnsafeRawBufferPointer) throws -> R) rethrows -> R {
        try body(UnsafeRawBufferPointer(start: start, count: count))
    }

    package var array: [UInt8] { withUnsafeBytes { Array($0) } }
}
