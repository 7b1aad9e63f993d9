// One bucket of an `ElementTable` is one block of memory:
//
//      0  count       UInt32
//      4  byte count  UInt32   of the whole block
//      8  directory   2 bytes for each element: its tag, and the size of its record
//         records     in the same order
//
// A tag is the top byte of the name's hash. A record is the length of the name in one byte, the
// name and the value. An element that does not fit into 255 bytes is an `ElementBlob`. Its record
// is the byte 255 and a reference.

/// A name with its value, in the memory of the collection that holds them.
typealias ElementPair = (name: UnsafeRawBufferPointer, value: UnsafeRawBufferPointer)

/// A reference to one block, which is never empty. The page that holds it frees it.
struct ElementBucket {
    private static let headerBytes = 8

    /// Where an element is in its bucket.
    struct Position {
        let index: Int
        let record: ElementRecord
    }

    private var base: UnsafeMutableRawPointer

    /// Allocates a block. The caller fills the directory and the records.
    private init(count: Int, recordBytes: Int) {
        let byteCount = Self.headerBytes &+ 2 &* count &+ recordBytes
        base = allocateBlock(byteCount: byteCount)
        base.storeBytes(of: UInt32(count), as: UInt32.self)
        base.storeBytes(of: UInt32(byteCount), toByteOffset: 4, as: UInt32.self)
    }

    var count: Int { Int(base.load(as: UInt32.self)) }
    /// Size of the block without its blobs, with what an allocator adds to it.
    var byteCount: Int { allocationSize(for: usedBytes) }

    private var usedBytes: Int { Int(base.load(fromByteOffset: 4, as: UInt32.self)) }
    private var directory: UnsafeMutableRawPointer { base + Self.headerBytes }
    private var records: UnsafeMutableRawPointer { directory + 2 &* count }
    private var recordBytes: Int { usedBytes &- Self.headerBytes &- 2 &* count }

    private func tag(at index: Int) -> UInt8 {
        directory.load(fromByteOffset: 2 &* index, as: UInt8.self)
    }

    private func size(at index: Int) -> Int {
        Int(directory.load(fromByteOffset: 2 &* index &+ 1, as: UInt8.self))
    }

    private func describe(_ index: Int, tag: UInt8, size: Int) {
        directory.storeBytes(of: tag, toByteOffset: 2 &* index, as: UInt8.self)
        directory.storeBytes(of: UInt8(size), toByteOffset: 2 &* index &+ 1, as: UInt8.self)
    }

    // MARK: Reading

    /// Asks for as many bytes as a usual bucket has. Reading its size would wait for memory.
    @inline(__always)
    func prefetch() { prefetchBytes(at: base, count: 256) }

    @inline(__always)
    func find(_ name: UnsafeRawBufferPointer, tag wanted: UInt8) -> Position? {
        prefetch()
        var start = records
        for index in 0..<count {
            let record = ElementRecord(start: start, size: size(at: index))
            if tag(at: index) == wanted, record.pair.name.hasSameBytes(as: name) {
                return Position(index: index, record: record)
            }
            start += record.size
        }
        return nil
    }

    func position(at index: Int) -> Position {
        var start = records
        for earlier in 0..<index { start += size(at: earlier) }
        return Position(index: index, record: ElementRecord(start: start, size: size(at: index)))
    }

    @inline(__always)
    func forEach(_ body: (Position) -> Void) {
        var start = records
        for index in 0..<count {
            let record = ElementRecord(start: start, size: size(at: index))
            body(Position(index: index, record: record))
            start += record.size
        }
    }

    // MARK: Copying and freeing

    /// A block of its own, which shares the blobs.
    func copy() -> ElementBucket {
        let copy = ElementBucket(count: count, recordBytes: recordBytes)
        copy.base.copyMemory(from: base, byteCount: usedBytes)
        forEach { _ = $0.record.blob?.retain() }
        return copy
    }

    /// Moves the block and its blobs.
    mutating func relocate(by relocation: inout Relocation) {
        base = relocation.relocated(base, byteCount: usedBytes)
        forEach { $0.record.relocateBlob(by: &relocation) }
    }

    func free() {
        forEach { $0.record.blob?.release() }
        deallocateBlock(base)
    }

    // MARK: Changing
    //
    // Each of these functions frees the blocks that it is given, and returns what replaces them.

    /// Adds a record of this size. The caller fills it.
    static func appending(
        tag: UInt8, size: Int, to old: ElementBucket?
    ) -> (bucket: ElementBucket, record: ElementRecord) {
        let count = old?.count ?? 0
        let recordBytes = old?.recordBytes ?? 0
        let new = ElementBucket(count: count &+ 1, recordBytes: recordBytes &+ size)
        if let old { new.take(old, atIndex: 0, offset: 0) }
        new.describe(count, tag: tag, size: size)
        return (new, ElementRecord(start: new.records + recordBytes, size: size))
    }

    func removing(_ position: Position) -> ElementBucket? {
        defer { deallocateBlock(base) }
        let index = position.index
        let record = position.record
        record.blob?.release()
        guard count > 1 else { return nil }
        let new = ElementBucket(count: count &- 1, recordBytes: recordBytes &- record.size)
        let next = directory + 2 &* (index &+ 1)
        // The end of the directory and the first records are neighbours in both blocks.
        let between = record.start - next
        new.directory.copyMemory(from: directory, byteCount: 2 &* index)
        (new.directory + 2 &* index).copyMemory(from: next, byteCount: between)
        let end = record.start + record.size
        (new.directory + 2 &* index + between).copyMemory(
            from: end, byteCount: base + usedBytes - end)
        return new
    }

    static func merging(_ first: ElementBucket?, _ second: ElementBucket?) -> ElementBucket? {
        guard let first, let second else { return first ?? second }
        let index = first.count
        let offset = first.recordBytes
        let new = ElementBucket(
            count: index + second.count, recordBytes: offset + second.recordBytes)
        new.take(first, atIndex: 0, offset: 0)
        new.take(second, atIndex: index, offset: offset)
        return new
    }

    func splitting(
        by moves: (ElementRecord) -> Bool
    ) -> (kept: ElementBucket?, moved: ElementBucket?) {
        defer { deallocateBlock(base) }
        return withUnsafeTemporaryAllocation(of: Bool.self, capacity: count) { isMoved in
            forEach { isMoved.initializeElement(at: $0.index, to: moves($0.record)) }
            return (selecting { !isMoved[$0] }, selecting { isMoved[$0] })
        }
    }

    /// A new block with the elements at some indices. It takes over their blobs.
    @inline(__always)
    private func selecting(_ includes: (Int) -> Bool) -> ElementBucket? {
        var selected = 0
        var bytes = 0
        for index in 0..<count where includes(index) {
            selected &+= 1
            bytes &+= size(at: index)
        }
        guard selected > 0 else { return nil }
        let new = ElementBucket(count: selected, recordBytes: bytes)
        var index = 0
        var target = new.records
        forEach { old in
            guard includes(old.index) else { return }
            new.describe(index, tag: tag(at: old.index), size: old.record.size)
            target.copyMemory(from: old.record.start, byteCount: old.record.size)
            index &+= 1
            target += old.record.size
        }
        return new
    }

    /// Moves all elements of another block into this one, and frees that block.
    private func take(_ other: ElementBucket, atIndex index: Int, offset: Int) {
        (directory + 2 &* index).copyMemory(from: other.directory, byteCount: 2 &* other.count)
        (records + offset).copyMemory(from: other.records, byteCount: other.recordBytes)
        deallocateBlock(other.base)
    }
}

/// The bytes of one element in its bucket.
struct ElementRecord {
    private static let blobMark = UInt8.max

    let start: UnsafeMutableRawPointer
    let size: Int

    @inline(__always)
    static func isInline(_ element: ElementPair) -> Bool {
        element.name.count &+ element.value.count < Int(blobMark)
    }

    @inline(__always)
    static func size(of element: ElementPair) -> Int {
        1 &+ (isInline(element) ? element.name.count &+ element.value.count : 8)
    }

    @inline(__always)
    var blob: Unmanaged<ElementBlob>? {
        guard start.load(as: UInt8.self) == Self.blobMark else { return nil }
        return .fromOpaque(start.loadUnaligned(fromByteOffset: 1, as: UnsafeRawPointer.self))
    }

    var blobByteCount: Int { blob?.takeUnretainedValue().byteCount ?? 0 }

    @inline(__always)
    var pair: ElementPair {
        if let blob { return blob.takeUnretainedValue().pair }
        let nameCount = Int(start.load(as: UInt8.self))
        return (
            UnsafeRawBufferPointer(start: start + 1, count: nameCount),
            UnsafeRawBufferPointer(start: start + 1 + nameCount, count: size &- 1 &- nameCount)
        )
    }

    /// The record must have the size that ``size(of:)`` gives, and hold no blob.
    @inline(__always)
    func write(_ element: ElementPair, hash: UInt64) {
        guard Self.isInline(element) else {
            let blob = Unmanaged.passRetained(ElementBlob.make(element, hash: hash))
            start.storeBytes(of: Self.blobMark, as: UInt8.self)
            start.storeBytes(of: blob.toOpaque(), toByteOffset: 1, as: UnsafeMutableRawPointer.self)
            return
        }
        start.storeBytes(of: UInt8(truncatingIfNeeded: element.name.count), as: UInt8.self)
        copyPair(element, to: start + 1)
    }

    fileprivate func relocateBlob(by relocation: inout Relocation) {
        guard let blob, relocation.selects(blob.toOpaque(), byteCount: blobByteCount) else {
            return
        }
        write(pair, hash: blob.takeUnretainedValue().header.hash)
        blob.release()
    }
}

/// A large element. It never changes, so the copies of a table share it.
final class ElementBlob: ManagedBuffer<ElementBlob.Header, UInt8> {
    struct Header {
        /// The table splits a bucket without hashing a long name again.
        let hash: UInt64
        let nameCount: UInt32
        let valueCount: UInt32
    }

    static func make(_ element: ElementPair, hash: UInt64) -> ElementBlob {
        let (name, value) = element
        let blob = create(minimumCapacity: name.count + value.count) { _ in
            Header(hash: hash, nameCount: UInt32(name.count), valueCount: UInt32(value.count))
        }
        blob.withUnsafeMutablePointerToElements { copyPair(element, to: $0) }
        return unsafeDowncast(blob, to: ElementBlob.self)
    }

    var byteCount: Int { allocationSize(for: 32 + Int(header.nameCount) + Int(header.valueCount)) }

    var pair: ElementPair {
        withUnsafeMutablePointers { header, bytes in
            let nameCount = header.pointee.nameCount
            let valueCount = header.pointee.valueCount
            return (
                UnsafeRawBufferPointer(start: bytes, count: Int(nameCount)),
                UnsafeRawBufferPointer(start: bytes + Int(nameCount), count: Int(valueCount))
            )
        }
    }
}

@inline(__always)
private func copyPair(_ element: ElementPair, to target: UnsafeMutableRawPointer) {
    let (name, value) = element
    if let source = name.baseAddress { target.copyMemory(from: source, byteCount: name.count) }
    if let source = value.baseAddress {
        (target + name.count).copyMemory(from: source, byteCount: value.count)
    }
}

extension UnsafeRawBufferPointer {
    @inline(__always)
    func hasSameBytes(as other: UnsafeRawBufferPointer) -> Bool {
        guard count == other.count else { return false }
        guard let baseAddress else { return true }
        return equalBytes(baseAddress, other.baseAddress, count: count)
    }
}
