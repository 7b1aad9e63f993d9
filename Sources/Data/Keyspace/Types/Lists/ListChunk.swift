/// Consecutive items of a large list, in a buffer that may have room before and behind them.
///
/// Copies of a chunk share the buffer until one of them writes to it. Removing items at an end
/// writes nothing. A large item has a chunk of its own, so it is never copied.
struct ListChunk {
    private final class Buffer {
        let base: UnsafeMutableRawPointer
        let capacity: Int

        init(capacity: Int) {
            base = allocateBlock(byteCount: capacity)
            self.capacity = capacity
        }

        deinit { deallocateBlock(base) }
    }

    /// The index of the first item, plus a number that is the same for all chunks of the list.
    var position = 0
    private(set) var count = 0
    private var buffer: Buffer
    private var start: Int
    private var end: Int

    /// An empty chunk that grows towards one end.
    init(capacity: Int, growingTo side: ListEnd) {
        buffer = Buffer(capacity: capacity)
        start = side == .head ? capacity : 0
        end = start
    }

    init(_ item: UnsafeRawBufferPointer) {
        self.init(capacity: Pack.byteCount(of: item.count), growingTo: .tail)
        push(item, at: .tail)
    }

    /// Copies the bytes of `count` items.
    init(packed bytes: UnsafeRawBufferPointer, count: Int) {
        self.init(capacity: bytes.count, growingTo: .tail)
        append(bytes[...])
        self.count = count
    }

    var items: ItemRun { ItemRun(UnsafeRawBufferPointer(start: buffer.base + start, count: used)) }
    var used: Int { end &- start }
    var capacity: Int { buffer.capacity }
    /// With what the allocator adds to the buffer and its object.
    var byteCount: Int { capacity &+ 64 }

    /// Keeps the buffer alive while `body` runs.
    func withItems<Result>(_ body: (ItemRun) -> Result) -> Result {
        withExtendedLifetime(buffer) { body(items) }
    }

    // MARK: The ends

    /// Whether ``push(_:at:)`` may write so many bytes.
    @inline(__always)
    mutating func hasRoom(for size: Int, at side: ListEnd) -> Bool {
        (side == .head ? start : capacity &- end) >= size && isKnownUniquelyReferenced(&buffer)
    }

    @inline(__always)
    mutating func push(_ item: UnsafeRawBufferPointer, at side: ListEnd) {
        let size = Pack.byteCount(of: item.count)
        if side == .head {
            start &-= size
            position &-= 1
            Pack.write(item, to: buffer.base + start)
        } else {
            Pack.write(item, to: buffer.base + end)
            end &+= size
        }
        count &+= 1
    }

    /// - Parameter size: The bytes of these items.
    @inline(__always)
    mutating func drop(_ dropped: Int, size: Int, at side: ListEnd) {
        if side == .head {
            start &+= size
            position &+= dropped
        } else {
            end &-= size
        }
        count &-= dropped
    }

    /// Moves the items to a buffer of their own with so many free bytes at each end.
    mutating func reallocate(before: Int, behind: Int) {
        let old = self
        buffer = Buffer(capacity: before + used + behind)
        start = before
        end = before
        old.withItems { append($0.bytes[...]) }
    }

    /// Moves the buffer, unless another list shares it.
    mutating func relocate(by relocation: inout Relocation) {
        guard isKnownUniquelyReferenced(&buffer),
            relocation.selects(buffer.base, byteCount: capacity)
                || relocation.selects(object: buffer, byteCount: byteCount)
        else { return }
        reallocate(before: start, behind: capacity - end)
    }

    // MARK: The middle

    /// Puts one item in the place of these bytes, which are those of one item or of none.
    mutating func replace(_ range: Range<Int>, with item: UnsafeRawBufferPointer) {
        let size = Pack.byteCount(of: item.count)
        if size == range.count, isKnownUniquelyReferenced(&buffer) {
            Pack.write(item, to: buffer.base + start + range.lowerBound)
            return
        }
        let old = self
        buffer = Buffer(capacity: used - range.count + size)
        start = 0
        end = 0
        old.withItems { run in
            append(run.bytes[..<range.lowerBound])
            push(item, at: .tail)
            append(run.bytes[range.upperBound...])
        }
        if !range.isEmpty { count -= 1 }
    }

    /// A chunk of the items at these indices.
    func slice(_ range: Range<Int>) -> ListChunk {
        guard range.count < count else { return self }
        return withItems { run in
            let bytes = UnsafeRawBufferPointer(rebasing: run.bytes[run.byteRange(of: range)])
            return ListChunk(packed: bytes, count: range.count)
        }
    }

    private mutating func append(_ bytes: Slice<UnsafeRawBufferPointer>) {
        UnsafeMutableRawBufferPointer(start: buffer.base + end, count: capacity - end)
            .copyMemory(from: UnsafeRawBufferPointer(rebasing: bytes))
        end += bytes.count
    }
}
