import RESPCodec

/// Whole units of effects that are large, in memory of their own. The backlog and the journal keep
/// a reference instead of a copy each, so the effect of a large value is in memory only once.
///
/// `@unchecked`: the bytes never change.
package final class EffectBlock: @unchecked Sendable {
    /// Fewer bytes are copied. Lower: more allocations. Higher: more memory for copies.
    package static let byteCountMin = 1 << 20

    private let storage: ReplyWriter
    private let start: Int

    /// - Parameter start: Where the units begin in the writer.
    init(adopting storage: consuming ReplyWriter, from start: Int) {
        self.storage = storage
        self.start = start
    }

    package convenience init(copying units: UnsafeRawBufferPointer) {
        var storage = ReplyWriter(capacity: units.count)
        storage.raw(units)
        self.init(adopting: storage, from: 0)
    }

    /// Valid for as long as this object exists.
    package var bytes: UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(rebasing: storage.bytes[start...])
    }
}
