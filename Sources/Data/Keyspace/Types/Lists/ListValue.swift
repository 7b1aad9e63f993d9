// A small list is an `ItemRun` in the bytes of its entry. A list that outgrows that form becomes a
// `ListObject`, and stays one.

import RDBFormat

final class ListObject: ValueObject {
    var list: ChunkedList

    init(_ list: ChunkedList) { self.list = list }

    override var type: ValueType { .list }
    override var count: Int { list.count }
    override var byteCount: Int { list.byteCount + 160 }
    override var encoding: StaticString { "quicklist" }

    override func copy() -> ValueObject { ListObject(list) }

    override func relocate(_ piece: Int, by relocation: inout Relocation) -> Bool {
        list.relocate(piece, by: &relocation)
    }

    override func snapshot(for output: ValueOutput) -> any ValueSnapshot {
        output.begin(.list, count: list.count)
        return ListSnapshot(list: list)
    }
}

private struct ListSnapshot: ValueSnapshot {
    var list: ChunkedList

    mutating func write(to output: ValueOutput) -> Bool {
        guard list.count > 0 else { return false }
        list.popChunk(at: .head).withItems { $0.write(to: output) }
        return list.count > 0
    }
}

extension ItemRun {
    fileprivate func write(to output: ValueOutput) {
        var pack = Pack(bytes)
        while !pack.isAtEnd { output.add(Element(pack.next())) }
    }
}

extension ValueCodec {
    static let list = ValueCodec(
        write: { packed, output in
            output.begin(.list, count: ItemRun(packed).count)
            ItemRun(packed).write(to: output)
        }, encoding: { _ in "listpack" }, decode: ListBuilder.decode)
}

/// Makes a list of items in their order.
struct ListBuilder: ValueBuilder {
    private let limits: ListLimits
    private var packed: [UInt8] = []
    private var count = 0
    private var list: ChunkedList?

    init(_ context: ValueContext) { limits = ListLimits(context.limits) }

    @discardableResult
    mutating func add(_ element: Element) -> Bool {
        count += 1
        if list == nil {
            let byteCount = packed.count + Pack.byteCount(of: element.name.count)
            guard !limits.allowsPacked(byteCount: byteCount, count: count) else {
                Pack.append(element.name, to: &packed)
                return true
            }
            list = packed.withUnsafeBytes { ChunkedList(limits, packed: $0) }
        }
        list?.push(element.name, at: .tail)
        return true
    }

    mutating func finish() -> StoredValue? {
        if let list = list.take() { return .object(ListObject(list)) }
        return count > 0 ? .packed(.list, packed) : nil
    }
}

/// Calls `body` with all items of a list, from its head to its tail.
func forEachItem(ofList entry: Entry, _ body: (UnsafeRawBufferPointer) -> Void) {
    entry.forEachItem(0..<entry.itemCount, from: .head) { item in
        body(item)
        return true
    }
}

// MARK: Both forms

extension Entry {
    /// The length of a list.
    var itemCount: Int { isObject ? object(as: ListObject.self).list.count : ItemRun(value).count }

    /// The item at this end has at most so many bytes.
    @inline(__always)
    func itemByteLimit(at end: ListEnd) -> Int {
        isObject ? object(as: ListObject.self).list.chunkByteCount(at: end) : valueCount
    }

    /// Calls `body` with the items at these indices, beginning at one end, while it returns true.
    @inline(__always)
    func forEachItem(
        _ range: Range<Int>, from end: ListEnd, _ body: (UnsafeRawBufferPointer) -> Bool
    ) {
        if isObject {
            object(as: ListObject.self).list.forEach(range, from: end, body)
        } else {
            ItemRun(value).forEach(range, from: end, body)
        }
    }
}

/// The caller counts these changes, and removes a list that has become empty.
extension PartitionView {
    /// The item must not lie in the list's own memory.
    @inline(__always)
    mutating func push(_ item: UnsafeRawBufferPointer, at end: ListEnd, ofList entry: inout Entry) {
        if !entry.isObject {
            let offset = end == .head ? 0 : entry.valueCount
            if replacePacked(offset..<offset, with: item, in: &entry) { return }
        }
        entry.object(as: ListObject.self).list.push(item, at: end)
    }

    /// Removes so many items at one end, and calls `body` with each before, the outermost first.
    @inline(__always)
    mutating func pop(
        _ count: Int, at end: ListEnd, ofList entry: inout Entry,
        _ body: (UnsafeRawBufferPointer) -> Void
    ) {
        if entry.isObject {
            let object = entry.object(as: ListObject.self)
            for _ in 0..<count {
                body(object.list.item(at: end))
                object.list.remove(1, at: end)
            }
            return
        }
        let run = ItemRun(entry.value)
        let start = end == .head ? 0 : run.count - count
        var size = 0
        run.forEach(start..<start + count, from: end) { item in
            body(item)
            size += Pack.byteCount(of: item.count)
            return true
        }
        let offset = end == .head ? 0 : run.bytes.count - size
        splice(&entry, offset..<offset + size, count: 0)
    }

    mutating func removeItems(_ count: Int, at end: ListEnd, ofList entry: inout Entry) {
        guard count > 0 else { return }
        guard entry.isObject else { return pop(count, at: end, ofList: &entry) { _ in } }
        entry.object(as: ListObject.self).list.remove(count, at: end)
    }

    /// Removes the copies of an item that are nearest to one end. The list must have so many.
    mutating func removeItems(
        _ count: Int, equalTo item: UnsafeRawBufferPointer, from end: ListEnd,
        ofList entry: inout Entry
    ) {
        if entry.isObject {
            entry.object(as: ListObject.self).list.remove(count, copiesOf: item, from: end)
        } else if let kept = ItemRun(entry.value).removing(item, limit: count, from: end)?.bytes {
            let target = splice(&entry, 0..<entry.valueCount, count: kept.count)
            UnsafeMutableRawBufferPointer(start: target, count: kept.count).copyBytes(from: kept)
        }
    }

    /// Puts an item in the place of the one in `range`, or inserts it where an empty range begins.
    mutating func replaceItems(
        _ range: Range<Int>, with item: UnsafeRawBufferPointer, ofList entry: inout Entry
    ) {
        if !entry.isObject {
            let bytes = ItemRun(entry.value).byteRange(of: range)
            if replacePacked(bytes, with: item, in: &entry) { return }
        }
        entry.object(as: ListObject.self).list.replace(range, with: item)
    }

    /// - Returns: False if the item does not fit. The list is an object then, with the same items.
    private mutating func replacePacked(
        _ bytes: Range<Int>, with item: UnsafeRawBufferPointer, in entry: inout Entry
    ) -> Bool {
        let limits = ListLimits(context.limits)
        let packed = entry.value
        let size = Pack.byteCount(of: item.count)
        let fits = limits.allowsPacked(
            byteCount: packed.count - bytes.count + size,
            count: ItemRun(packed).count + (bytes.isEmpty ? 1 : 0))
        if fits {
            Pack.write(item, to: splice(&entry, bytes, count: size))
        } else {
            convert(&entry, to: ListObject(ChunkedList(limits, packed: packed)))
        }
        return fits
    }
}
