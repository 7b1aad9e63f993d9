@testable import Keyspace
import EmberCluster
import TestKit
import Testing

@Suite struct ElementTableTests {
    private typealias Model = [[UInt8]: [UInt8]]

    private func filled(_ count: Int) -> ElementTable {
        var table = ElementTable(seed: HashSeed(low: 1, high: 2))
        for number in 0..<count { table[name(number)] = [] }
        return table
    }

    private func name(_ number: Int) -> [UInt8] {
        Array("member:\(1_000_000_000 - 1 - number)".utf8)
    }

    @Test func `a table and its copies behave as dictionaries do`() {
        var generator = SplitMix64(seed: 1)
        var table = filled(0)
        var model = Model()
        var copies: [(ElementTable, Model)] = []
        // The table grows beyond one page, shrinks to almost nothing, and grows again.
        for step in 0..<12_000 {
            let number = generator.below(1_500)
            let key =
                number == 0
                ? [] : name(number) + (number % 50 == 0 ? Array(repeating: 0, count: 300) : [])
            let adds = generator.below(20) < (step / 4_000 == 1 ? 1 : 17)
            // Some values lie on both sides of the size at which an element becomes a blob.
            let size = generator.below(8) == 0 ? 235 + generator.below(8) : generator.below(9)
            let value = adds ? [UInt8](repeating: UInt8(step % 256), count: size) : nil
            #expect(table[key] == model[key], "step \(step)")
            table[key] = value
            model[key] = value
            if step % 1_000 == 500 { copies.append((table, model)) }
        }
        for (copy, expected) in copies + [(table, model)] {
            copy.checkInvariants()
            var drained = copy
            var found = Model()
            while drained.drain({ found[Array($0)] = Array($1) }) {}
            #expect(copy.count == expected.count)
            #expect(found == expected)
        }
    }

    @Test(arguments: [true, false])
    func `a scan meets all that stays while the table grows or shrinks`(grows: Bool) {
        var table = filled(grows ? 200 : 2_000)
        var cursor: UInt64 = 0
        var seen = Set<[UInt8]>()
        var next = 200
        repeat {
            cursor = table.scan(from: cursor) { name, _ in seen.insert(Array(name)) }
            for number in next..<min(next + 25, 2_000) { table[name(number)] = grows ? [] : nil }
            next = min(next + 25, 2_000)
        } while cursor != 0
        #expect(seen.isSuperset(of: (0..<200).map(name)))
    }

    @Test(arguments: [1, 9, 100, 777])
    func `a scan of a table that does not change meets each element once`(count: Int) {
        #expect(
            scanned(filled(count)).sorted { $0.lexicographicallyPrecedes($1) }
                == (0..<count).reversed().map(name))
    }

    @Test func `removing in the order of a scan leaves no huge bucket`() {
        var table = filled(6_000)
        var generator = SplitMix64(seed: 1)
        let names = scanned(table)
        for name in names.dropLast(150) { table[name] = nil }
        var cursor: UInt64 = 0
        repeat {
            var size = 0
            cursor = table.scan(from: cursor) { _, _ in size += 1 }
            #expect(size <= 64)
        } while cursor != 0
        #expect(names.suffix(150).contains(Array(table.random(using: &generator).name)))
        for name in names.suffix(150) { table[name] = nil }
        table.checkInvariants()
        #expect(table.byteCount < 300)
    }

    @Test func `random elements are nearly uniform`() {
        // Half of the buckets are split, so the others hold twice as many elements.
        let table = filled(96)
        var generator = SplitMix64(seed: 1)
        var counts: [UnsafeRawPointer?: Int] = [:]
        for _ in 0..<96 * 200 {
            counts[table.random(using: &generator).name.baseAddress, default: 0] += 1
        }
        #expect(counts.count == 96)
        #expect(counts.values.allSatisfy { (145...255).contains($0) })
    }

    @Test func `a member of 16 bytes takes less than 26`() {
        #expect(name(0).count == 16)
        #expect(filled(3_000).byteCount < 3_000 * 26)
    }

    private func scanned(_ table: ElementTable) -> [[UInt8]] {
        var cursor: UInt64 = 0
        var names: [[UInt8]] = []
        repeat {
            cursor = table.scan(from: cursor) { name, _ in names.append(Array(name)) }
        } while cursor != 0
        return names
    }
}

extension ElementTable {
    fileprivate subscript(name: [UInt8]) -> [UInt8]? {
        get { name.withUnsafeBytes { value(of: $0).map { Array($0) } } }
        set {
            name.withUnsafeBytes { name in
                guard let newValue else {
                    _ = remove(name)
                    return
                }
                newValue.withUnsafeBytes { _ = set(name, to: $0) }
            }
        }
    }
}
