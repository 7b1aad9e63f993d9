/// One end of a list.
enum ListEnd {
    /// `LEFT`
    case head
    /// `RIGHT`
    case tail
}

/// Items of a list that lie one after the other in the form of ``Pack``: a whole small list, or a
/// chunk of a large one. An item of less than 128 bytes takes one byte more.
struct ItemRun {
    let bytes: UnsafeRawBufferPointer

    init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    /// O(items).
    var count: Int { Pack(bytes).unreadCount }

    /// Where the items at these indices are.
    func byteRange(of items: Range<Int>) -> Range<Int> {
        var pack = Pack(bytes)
        for _ in 0..<items.lowerBound { _ = pack.next() }
        let start = pack.position
        for _ in items { _ = pack.next() }
        return start..<pack.position
    }

    /// Calls `body` with the items at these indices, beginning at one end, while it returns true.
    ///
    /// - Returns: False if `body` has.
    @inline(__always) @discardableResult
    func forEach(
        _ items: Range<Int>, from end: ListEnd, _ body: (UnsafeRawBufferPointer) -> Bool
    ) -> Bool {
        var pack = Pack(bytes)
        for _ in 0..<items.lowerBound { _ = pack.next() }
        guard end == .tail else { return items.allSatisfy { _ in body(pack.next()) } }
        return withUnsafeTemporaryAllocation(
            of: UnsafeRawBufferPointer.self, capacity: items.count
        ) { found in
            for index in 0..<items.count { found.initializeElement(at: index, to: pack.next()) }
            return (0..<items.count).reversed().allSatisfy { body(found[$0]) }
        }
    }

    /// The run without the `limit` copies of an item that are nearest to one end; nil if it has
    /// none.
    func removing(
        _ item: UnsafeRawBufferPointer, limit: Int, from end: ListEnd
    ) -> (bytes: [UInt8], removedCount: Int)? {
        var pack = Pack(bytes)
        var matches: [Range<Int>] = []
        while !pack.isAtEnd {
            let start = pack.position
            if pack.next().hasSameBytes(as: item) { matches.append(start..<pack.position) }
        }
        guard !matches.isEmpty else { return nil }
        var kept: [UInt8] = []
        var start = 0
        for match in end == .head ? matches.prefix(limit) : matches.suffix(limit) {
            kept += UnsafeRawBufferPointer(rebasing: bytes[start..<match.lowerBound])
            start = match.upperBound
        }
        kept += UnsafeRawBufferPointer(rebasing: bytes[start...])
        return (kept, min(limit, matches.count))
    }
}

/// The sizes that Redis' `list-max-listpack-size` allows.
struct ListLimits {
    /// A packed list is scanned for its length and its last item, so it must be short.
    private static let packedByteLimit = 1 << 10

    let chunkByteCount: Int
    let chunkItemCount: Int

    /// A positive setting is a number of items. -1 to -5 are 4 to 64 KiB.
    init(_ limits: EncodingLimits) {
        let size = limits.listSize
        chunkByteCount = size < 0 ? 4_096 << (-max(size, -5) - 1) : 8_192
        chunkItemCount = size < 0 ? .max : max(size, 1)
    }

    func allowsPacked(byteCount: Int, count: @autoclosure () -> Int) -> Bool {
        byteCount <= Self.packedByteLimit && (chunkItemCount == .max || count() <= chunkItemCount)
    }
}
