import EmberCluster

/// A large list: a deque of chunks. A push or a pop at either end takes constant time, and an index
/// is found by a binary search over the chunks.
///
/// A copy shares all chunks, and takes O(chunks) when one side is changed first.
///
/// The ring is no `Deque`, which hides its block: ``byteCount`` counts that, and the defragmenter
/// moves it.
struct ChunkedList {
    private(set) var count = 0
    private let limits: ListLimits
    /// A ring whose size is a power of two. No chunk in it is empty.
    private var ring: [ListChunk?] = [nil]
    private var first = 0
    private var chunkCount = 0
    private var chunksByteCount = 0
    /// The sizes of the last items of the last chunk, as far as they are known. Items can only be
    /// read forwards, so the first pop at the tail scans the chunk for all later ones.
    private var tailSizes: [UInt32] = []

    init(_ limits: ListLimits, packed: UnsafeRawBufferPointer) {
        self.limits = limits
        guard !packed.isEmpty else { return }
        pushChunk(ListChunk(packed: packed, count: ItemRun(packed).count), at: .tail)
    }

    var byteCount: Int {
        chunksByteCount + ring.count * MemoryLayout<ListChunk?>.stride + tailSizes.capacity * 4
    }

    // MARK: Reading

    /// Calls `body` with the items at these indices, beginning at one end, while it returns true.
    @inline(__always)
    func forEach(_ range: Range<Int>, from end: ListEnd, _ body: (UnsafeRawBufferPointer) -> Bool) {
        guard !range.isEmpty else { return }
        var index = chunkIndex(of: end == .head ? range.lowerBound : range.upperBound - 1)
        while index >= 0, index < chunkCount {
            let indices = indices(ofChunk: index)
            let part = range.clamped(to: indices)
            let local = part.lowerBound - indices.lowerBound..<part.upperBound - indices.lowerBound
            guard !part.isEmpty,
                ring[slot(index)]!.withItems({ $0.forEach(local, from: end, body) })
            else { return }
            index += end == .head ? 1 : -1
        }
    }

    /// The item at one end of a list that is not empty. It is valid until the next change.
    @inline(__always)
    mutating func item(at end: ListEnd) -> UnsafeRawBufferPointer {
        let bytes = ring[slot(at: end)]!.items.bytes
        let start = end == .head ? 0 : bytes.count - tailSize(of: 1)
        var pack = Pack(UnsafeRawBufferPointer(rebasing: bytes[start...]))
        return pack.next()
    }

    /// The size of the chunk at one end of a list that is not empty.
    @inline(__always)
    func chunkByteCount(at end: ListEnd) -> Int { ring[slot(at: end)]!.used }

    // MARK: The ends

    @inline(__always)
    mutating func push(_ item: UnsafeRawBufferPointer, at end: ListEnd) {
        let size = Pack.byteCount(of: item.count)
        if chunkCount == 0 || ring[slot(at: end)]!.count >= limits.chunkItemCount
            || !ring[slot(at: end)]!.hasRoom(for: size, at: end)
        {
            makeRoom(for: size, at: end)
        }
        ring[slot(at: end)]!.push(item, at: end)
        count += 1
        if end == .tail, !tailSizes.isEmpty { tailSizes.append(UInt32(size)) }
    }

    /// Removes so many items at one end. The list must have them.
    mutating func remove(_ removed: Int, at end: ListEnd) {
        var rest = removed
        while rest > 0, ring[slot(at: end)]!.count <= rest { rest -= popChunk(at: end).count }
        guard rest > 0 else { return }
        let slot = slot(at: end)
        let size =
            end == .head ? ring[slot]!.items.byteRange(of: 0..<rest).count : tailSize(of: rest)
        ring[slot]!.drop(rest, size: size, at: end)
        count -= rest
        if end == .tail { tailSizes.removeLast(rest) }
        guard chunkCount == 1 else { return }
        tailSizes.removeFirst(max(0, tailSizes.count - count))
        let used = ring[slot]!.used
        if ring[slot]!.capacity > 4 * used + 256 { reallocate(slot, before: used, behind: used) }
    }

    /// The bytes of the last items. The last chunk must have so many.
    @inline(__always)
    private mutating func tailSize(of itemCount: Int) -> Int {
        if tailSizes.count < itemCount { scanTail() }
        return tailSizes.suffix(itemCount).reduce(0) { $0 &+ Int($1) }
    }

    private mutating func scanTail() {
        tailSizes.removeAll(keepingCapacity: true)
        var pack = Pack(ring[slot(at: .tail)]!.items.bytes)
        while !pack.isAtEnd { tailSizes.append(UInt32(Pack.byteCount(of: pack.next().count))) }
    }

    /// Gives the outermost chunk a larger buffer, or begins another chunk.
    private mutating func makeRoom(for size: Int, at end: ListEnd) {
        let limit = limits.chunkByteCount
        if chunkCount > 0 {
            let slot = slot(at: end)
            let used = ring[slot]!.used
            let capacity = ring[slot]!.capacity
            // A chunk that is nearly full is not moved, or it would be moved for every item.
            if used + size <= limit - limit / 8, ring[slot]!.count < limits.chunkItemCount {
                let spare = min((used + size) / 2 + 32, limit - used - size)
                // Only the sole chunk grows at both ends.
                let other = chunkCount == 1 ? spare / 2 : 0
                let own = size + spare - other
                return end == .head
                    ? reallocate(slot, before: own, behind: other)
                    : reallocate(slot, before: other, behind: own)
            }
            if capacity - used > capacity / 16, used <= limit {
                reallocate(slot, before: 0, behind: 0)
            }
        }
        let capacity = max(size, min(limit, chunksByteCount / 4))
        pushChunk(ListChunk(capacity: capacity, growingTo: end), at: end)
    }

    private mutating func reallocate(_ slot: Int, before: Int, behind: Int) {
        chunksByteCount -= ring[slot]!.byteCount
        ring[slot]!.reallocate(before: before, behind: behind)
        chunksByteCount += ring[slot]!.byteCount
    }

    // MARK: The middle

    /// Puts an item in the place of the one in `range`, or inserts it where an empty range begins.
    mutating func replace(_ range: Range<Int>, with item: UnsafeRawBufferPointer) {
        guard range.lowerBound < count else { return push(item, at: .tail) }
        let index = chunkIndex(of: range.lowerBound)
        let slot = slot(index)
        let start = range.lowerBound - indices(ofChunk: index).lowerBound
        let local = start..<start + range.count
        let bytes = ring[slot]!.items.byteRange(of: local)
        let used = ring[slot]!.used - bytes.count + Pack.byteCount(of: item.count)
        if !range.isEmpty, used <= limits.chunkByteCount {
            chunksByteCount -= ring[slot]!.byteCount
            ring[slot]!.replace(bytes, with: item)
            chunksByteCount += ring[slot]!.byteCount
            if index == chunkCount - 1 { tailSizes.removeAll(keepingCapacity: true) }
            return
        }
        let end: ListEnd = index < chunkCount / 2 ? .head : .tail
        var taken = (0...(end == .head ? index : chunkCount - 1 - index)).map { _ in
            popChunk(at: end)
        }
        let pieces = pieces(of: taken.removeLast(), replacing: local, with: item)
        restore(taken + (end == .head ? pieces : pieces.reversed()), at: end)
    }

    /// A change turns one chunk into these, in the order of the list.
    private func pieces(
        of chunk: ListChunk, replacing range: Range<Int>, with item: UnsafeRawBufferPointer
    ) -> [ListChunk] {
        let limit = limits.chunkByteCount
        if item.count > limit / 2 || chunk.count == 1 {
            let before = 0..<range.lowerBound
            let behind = range.upperBound..<chunk.count
            return [chunk.slice(before), ListChunk(item), chunk.slice(behind)]
        }
        var chunk = chunk
        chunk.replace(chunk.withItems { $0.byteRange(of: range) }, with: item)
        if chunk.used <= limit, chunk.count <= limits.chunkItemCount { return [chunk] }
        return [chunk.slice(0..<chunk.count / 2), chunk.slice(chunk.count / 2..<chunk.count)]
    }

    /// Removes the copies of an item that are nearest to one end. The list must have so many.
    mutating func remove(_ removed: Int, copiesOf item: UnsafeRawBufferPointer, from end: ListEnd) {
        var taken: [ListChunk] = []
        var rest = removed
        while rest > 0 {
            var chunk = popChunk(at: end)
            if let kept = chunk.withItems({ $0.removing(item, limit: rest, from: end) }) {
                let count = chunk.count - kept.removedCount
                chunk = kept.bytes.withUnsafeBytes { ListChunk(packed: $0, count: count) }
                rest -= kept.removedCount
            }
            taken.append(chunk)
        }
        restore(taken, at: end)
    }

    /// Puts chunks back that were taken from one end, and merges small neighbours.
    ///
    /// - Parameter chunks: The outermost one first.
    private mutating func restore(_ chunks: [ListChunk], at end: ListEnd) {
        for chunk in chunks.reversed() where chunk.count > 0 {
            guard chunkCount > 0,
                ring[slot(at: end)]!.used + chunk.used <= limits.chunkByteCount / 2,
                ring[slot(at: end)]!.count + chunk.count <= limits.chunkItemCount
            else {
                pushChunk(chunk, at: end)
                continue
            }
            _ = chunk.withItems { run in
                run.forEach(0..<chunk.count, from: end == .head ? .tail : .head) { item in
                    push(item, at: end)
                    return true
                }
            }
        }
    }

    // MARK: The ring

    /// See ``ValueObject/relocate(_:by:)``. A piece is a chunk.
    mutating func relocate(_ piece: Int, by relocation: inout Relocation) -> Bool {
        guard piece < chunkCount else { return false }
        if piece == 0 { relocation.relocate(&ring) }
        ring[slot(piece)]!.relocate(by: &relocation)
        return piece + 1 < chunkCount
    }

    private func slot(_ index: Int) -> Int { (first &+ index) & (ring.count &- 1) }

    private func slot(at end: ListEnd) -> Int { end == .head ? first : slot(chunkCount &- 1) }

    /// The indices in the list of a chunk's items.
    private func indices(ofChunk index: Int) -> Range<Int> {
        let start = ring[slot(index)]!.position - ring[first]!.position
        return start..<start + ring[slot(index)]!.count
    }

    private func chunkIndex(of item: Int) -> Int {
        let position = ring[first]!.position + item
        return (1..<chunkCount).partitioningIndex { ring[slot($0)]!.position > position } - 1
    }

    private mutating func pushChunk(_ chunk: ListChunk, at end: ListEnd) {
        var chunk = chunk
        if chunkCount == ring.count { resizeRing(to: 2 * ring.count) }
        if let next = ring[slot(at: end)] {
            chunk.position = end == .head ? next.position - chunk.count : next.position + next.count
        }
        if end == .head { first = slot(-1) } else { tailSizes.removeAll(keepingCapacity: true) }
        chunkCount += 1
        count += chunk.count
        chunksByteCount += chunk.byteCount
        ring[slot(at: end)] = chunk
    }

    /// The list must not be empty.
    mutating func popChunk(at end: ListEnd) -> ListChunk {
        let chunk = ring[slot(at: end)].take()!
        if end == .head { first = slot(1) }
        chunkCount -= 1
        count -= chunk.count
        chunksByteCount -= chunk.byteCount
        if end == .tail || chunkCount == 0 { tailSizes.removeAll(keepingCapacity: true) }
        if ring.count > 4 * (chunkCount + 1) { resizeRing(to: ring.count / 2) }
        return chunk
    }

    private mutating func resizeRing(to size: Int) {
        var resized = [ListChunk?](repeating: nil, count: size)
        for index in 0..<chunkCount { resized[index] = ring[slot(index)].take() }
        ring = resized
        first = 0
    }
}
