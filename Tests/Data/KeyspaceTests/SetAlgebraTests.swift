import EmberCluster
import Testing

@testable import Keyspace

/// Unions, intersections and differences in each encoding, beside those of the standard library.
@Suite struct SetAlgebraTests {
    private static let operations = ["UNION", "INTER", "DIFF"]
    /// Of three inputs: packed ones, tables, and both.
    private static let sizes = [[5, 9, 3], [400, 300, 20], [700, 30, 600], [20, 700, 0]]

    private func combine(_ sets: [Set<String>], _ operation: String) -> Set<String> {
        sets.dropFirst().reduce(sets[0]) {
            switch operation {
            case "UNION": $0.union($1)
            case "INTER": $0.intersection($1)
            default: $0.subtracting($1)
            }
        }
    }

    private func numbers(_ sizes: [Int], _ random: inout SplitMix64) -> [[Int]] {
        let span = sizes.max()!
        return sizes.map { Array((-span..<span / 2).shuffled(using: &random).prefix($0)) }
    }

    @Test(arguments: sizes, [1, 1 << 10, 1 << 40, 0])
    func `sets of integers of any width, and of strings`(sizes: [Int], factor: Int) {
        var random = SplitMix64(seed: UInt64(sizes[0]))
        var store = StoreHarness()
        store.usesOneSlot = true
        let sets = numbers(sizes, &random).map {
            $0.map { factor == 0 ? "m\($0)" : "\($0 * factor)" }
        }
        for (key, members) in sets.enumerated() where !members.isEmpty {
            _ = store.send(["SADD", "\(key)"] + members)
        }
        for operation in Self.operations {
            for order in [[0, 1], [0, 1, 2], [1, 0, 1]] {
                let keys = order.map { "\($0)" }
                let expected = combine(order.map { Set(sets[$0]) }, operation).sorted()
                #expect(bulks(store.send(["S\(operation)"] + keys)).sorted() == expected)
                #expect(store.send(["S\(operation)STORE", "d"] + keys) == ":\(expected.count)\r\n")
                #expect(bulks(store.send("SMEMBERS", "d")).sorted() == expected)
                if operation == "INTER" {
                    let count = store.send(["SINTERCARD", "\(keys.count)"] + keys)
                    #expect(count == ":\(expected.count)\r\n")
                }
                guard let member = expected.last else { continue }
                #expect(store.send("SISMEMBER", "d", member) == ":1\r\n")
                let packed = factor == 0 ? "listpack" : "intset"
                let encoding = expected.count > (factor == 0 ? 128 : 512) ? "hashtable" : packed
                #expect(bulks(store.send("OBJECT", "ENCODING", "d")) == [encoding])
            }
        }
        store.checkInvariants()
    }

    /// The second input is a set of integers, whose members have the score 1.
    @Test(arguments: sizes)
    func `sorted sets`(sizes: [Int]) {
        var random = SplitMix64(seed: UInt64(sizes[0]))
        var store = StoreHarness()
        store.usesOneSlot = true
        let inputs = numbers(sizes, &random).enumerated().map { key, numbers in
            Dictionary(uniqueKeysWithValues: numbers.map { ("\($0)", key == 1 ? 1 : $0 % 7 + key) })
        }
        _ = store.send(["SADD", "1"] + inputs[1].keys.sorted())
        for key in [0, 2] where !inputs[key].isEmpty {
            let members = inputs[key].sorted { $0.key < $1.key }
            _ = store.send(["ZADD", "\(key)"] + members.flatMap { ["\($0.value)", $0.key] })
        }
        for operation in Self.operations {
            let names = combine(inputs.map { Set($0.keys) }, operation)
            let members = names.map { name in (inputs.reduce(0) { $0 + ($1[name] ?? 0) }, name) }
            let expected = members.sorted { $0 < $1 }.flatMap { [$0.1, "\($0.0)"] }
            #expect(
                bulks(store.send("Z\(operation)", "3", "0", "1", "2", "WITHSCORES")) == expected)
            _ = store.send("Z\(operation)STORE", "d", "3", "0", "1", "2")
            _ = store.send("ZRANGESTORE", "e", "d", "0", "-1")
            for key in ["d", "e"] where !names.isEmpty {
                #expect(bulks(store.send("ZRANGE", key, "0", "-1", "WITHSCORES")) == expected)
                let last = expected[expected.count - 2]
                #expect(store.send("ZRANK", key, last) == ":\(names.count - 1)\r\n")
                #expect(store.send(["ZREM", key] + names.sorted()) == ":\(names.count)\r\n")
            }
        }
        store.checkInvariants()
    }

    /// Names of 1,100 bytes have a leaf each, so 65 of them need a second level of branches.
    @Test(arguments: [
        (0, 4), (1, 4), (1_000, 4), (64, 1_100), (65, 1_100), (4_097, 1_100), (3, 5_000),
    ])
    func `a tree that is loaded in order is valid and can change`(count: Int, nameBytes: Int) {
        [UInt8](repeating: 7, count: nameBytes).withUnsafeBytes { name in
            let members = (0..<count).map { ScoredMember(name, score: Double($0)) }
            var tree = ScoreTree(ordered: members)
            tree.checkInvariants()
            #expect(tree.count == count)
            #expect(members.indices.allSatisfy { tree.rank(of: .before(members[$0])) == $0 })
            if let last = members.last { tree.remove(last) }
            tree.insert(ScoredMember(name, score: -1))
            tree.checkInvariants()
            #expect(tree.lowestScore == -1)
        }
    }

    @Test(arguments: [0, 8, 9, 513, 3_000])
    func `a table that begins in its final size is as large as one that grew`(count: Int) {
        let seed = HashSeed(low: 1, high: 2)
        var grown = ElementTable(seed: seed)
        var sized = ElementTable(seed: seed, expectedCount: count)
        for number in 0..<count {
            withUnsafeBytes(of: number) { name in
                grown.insert(name)
                sized.insert(name)
            }
        }
        sized.checkInvariants()
        #expect(sized.count == count)
        #expect(sized.byteCount == grown.byteCount)
    }
}
