import EmberCluster
import TestKit
@testable import Keyspace
import Testing

/// The storage of lists. `DifferentialTests` compares their commands with Redis.
@Suite struct ListTests {
    private func makeList(size: Int = -2) -> ChunkedList {
        var limits = EncodingLimits()
        limits.listSize = size
        return ChunkedList(ListLimits(limits), packed: UnsafeRawBufferPointer(start: nil, count: 0))
    }

    private func items(
        of list: ChunkedList, _ range: Range<Int>? = nil, from end: ListEnd = .head
    ) -> [[UInt8]] {
        var items: [[UInt8]] = []
        list.forEach(range ?? 0..<list.count, from: end) { item in
            items.append(Array(item))
            return true
        }
        return items
    }

    /// Makes one random change to both.
    private func change(
        _ list: inout ChunkedList, _ model: inout [[UInt8]], _ random: inout SplitMix64
    ) {
        let length = [0, 1, 16, 127, 128, 700, 700, 2_100, 5_000][random.below(9)]
        let item = [UInt8](repeating: UInt8(random.below(3)), count: length)
        let end: ListEnd = random.below(2) == 0 ? .head : .tail
        switch model.isEmpty ? 0 : random.below(12) {
        case 0...4:
            item.withUnsafeBytes { list.push($0, at: end) }
            model.insert(item, at: end == .head ? 0 : model.count)
        case 5...7:
            #expect(Array(list.item(at: end)) == (end == .head ? model.first : model.last))
            let count = random.below(10) == 0 ? random.below(min(model.count, 12) + 1) : 1
            list.remove(count, at: end)
            if end == .head { model.removeFirst(count) } else { model.removeLast(count) }
        case 8...10:
            let index = random.below(model.count + 1)
            let range = index..<min(model.count, index + random.below(2))
            item.withUnsafeBytes { list.replace(range, with: $0) }
            model.replaceSubrange(range, with: [item])
        default:
            let all = model.indices.filter { model[$0] == item }
            let found = end == .head ? all.prefix(2) : all.suffix(2)
            item.withUnsafeBytes { list.remove(found.count, copiesOf: $0, from: end) }
            for index in found.reversed() { model.remove(at: index) }
        }
    }

    @Test(arguments: [1, 4, -1, -2])
    func `a list equals an array, and its copies stay as they were`(size: Int) {
        var random = SplitMix64(seed: 29)
        var list = makeList(size: size)
        var model: [[UInt8]] = []
        var copy = (list, model)
        for step in 0..<1_200 {
            change(&list, &model, &random)
            guard step % 40 == 0 else { continue }
            let start = random.below(model.count + 1)
            let range = start..<start + random.below(model.count - start + 1)
            #expect(items(of: list) == model, "step \(step)")
            #expect(items(of: list, range, from: .tail) == model[range].reversed(), "step \(step)")
            #expect(items(of: copy.0) == copy.1, "step \(step)")
            copy = (list, model)
        }
    }

    @Test(arguments: [ListEnd.head, .tail])
    func `an item of 16 bytes takes less than 18, and pops give the memory back`(end: ListEnd) {
        var list = makeList()
        [UInt8](repeating: 7, count: 16).withUnsafeBytes { item in
            for _ in 0..<30_000 { list.push(item, at: end) }
        }
        #expect(list.byteCount < 18 * list.count)
        list.remove(list.count - 10, at: .head)
        #expect(list.byteCount < 1_500)
    }

    @Test func `insertions at one place fill their chunks`() {
        var list = makeList()
        [UInt8](repeating: 1, count: 9_000).withUnsafeBytes { list.push($0, at: .tail) }
        [UInt8](repeating: 7, count: 16).withUnsafeBytes { item in
            for _ in 0..<1_000 { list.replace(list.count - 1..<list.count - 1, with: item) }
        }
        #expect(list.byteCount < 9_000 + 30 * 1_000)
    }

    @Test func `a rotation of one item keeps the expiry time`() {
        let store = StoreHarness()
        _ = store.send("RPUSH", "k", "a")
        _ = store.send("EXPIRE", "k", "9")
        #expect(store.send("LMOVE", "k", "k", "LEFT", "RIGHT") == "$1\r\na\r\n")
        #expect(store.send("TTL", "k") == ":9\r\n")
    }

    @Test func `the extreme numbers overflow nothing`() {
        let store = StoreHarness()
        let least = "\(-Int64.max)"
        _ = store.send("RPUSH", "k", "a", "b", "a")
        #expect(store.send("LPOS", "k", "a", "RANK", least) == "$-1\r\n")
        #expect(store.send("LMPOP", "\(Int64.max)", "k", "LEFT") == "-ERR syntax error\r\n")
        #expect(store.send("LREM", "k", least, "a") == ":2\r\n")
    }
}
