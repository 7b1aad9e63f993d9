import EmberCluster
import TestKit
import Testing

@testable import Keyspace

/// The tree beside a sorted array.
private struct TreeModel {
    struct Member: Comparable {
        let score: Double
        let name: [UInt8]

        static func < (left: Self, right: Self) -> Bool {
            left.score != right.score
                ? left.score < right.score : left.name.lexicographicallyPrecedes(right.name)
        }

        func borrowed<Result>(_ body: (ScoredMember) -> Result) -> Result {
            name.withUnsafeBytes { body(ScoredMember($0, score: score)) }
        }
    }

    var tree = ScoreTree()
    var members: [Member] = []

    mutating func insert(_ member: Member) {
        var low = 0
        var high = members.count
        while low < high {
            let middle = (low + high) / 2
            if members[middle] < member { low = middle + 1 } else { high = middle }
        }
        #expect(member.borrowed { tree.rank(of: .before($0)) } == low)
        members.insert(member, at: low)
        member.borrowed { tree.insert($0) }
    }

    mutating func removeMember(at rank: Int) {
        members.remove(at: rank).borrowed { tree.remove($0) }
    }

    mutating func remove(_ ranks: Range<Int>) {
        members.removeSubrange(ranks)
        tree.remove(ranks)
    }

    func isEqual(in ranks: Range<Int>, reversed: Bool = false) -> Bool {
        var found: [Member] = []
        _ = tree.visit(ranks, reversed: reversed) { member in
            found.append(Member(score: member.score, name: Array(member.name)))
            return true
        }
        return tree.count == members.count
            && (reversed ? found.reversed() : found) == Array(members[ranks])
    }
}

@Suite struct ScoreTreeTests {
    private func name(_ number: Int, padding: Int) -> [UInt8] {
        Array("\(number):".utf8) + [UInt8](repeating: 0x78, count: padding)
    }

    @Test(arguments: [1, 7, 1 << 50])
    func `the tree and its snapshots agree with a sorted array`(scoreCount: Int) {
        var random = SplitMix64(seed: UInt64(scoreCount))
        var model = TreeModel()
        var snapshots: [TreeModel] = []
        var height = 0
        for step in 0..<2_400 {
            let start = random.below(max(model.members.count, 1))
            let ranks = start..<min(start + random.below(30), model.members.count)
            if random.below(10) < (step < 1_400 ? 9 : 3) || model.members.isEmpty {
                let score = Double(random.below(scoreCount) >> random.below(40)) / 2
                let padding = [0, 58, 300, 700, 1_200, 2_500][random.below(6)]
                model.insert(.init(score: score, name: name(step, padding: padding)))
            } else if random.below(20) > 0 {
                model.removeMember(at: start)
            } else {
                #expect(model.isEqual(in: ranks, reversed: step % 2 == 0), "step \(step)")
                model.remove(ranks)
            }
            guard step % 300 == 0 else { continue }
            height = max(height, model.tree.checkInvariants().count)
            snapshots.append(model)
        }
        #expect(height >= 3)
        for var snapshot in snapshots + [model] {
            #expect(snapshot.isEqual(in: snapshot.members.indices))
            let count = snapshot.members.count
            snapshot.remove(count / 8..<count - count / 8)
            snapshot.tree.checkInvariants()
            #expect(snapshot.isEqual(in: snapshot.members.indices, reversed: true))
        }
    }

    @Test func `a tree of four levels shrinks to two`() {
        var model = TreeModel()
        for number in 0..<2_200 {
            model.insert(.init(score: Double(number), name: name(number, padding: 1_100)))
        }
        #expect(model.tree.checkInvariants().count == 4)
        #expect(model.isEqual(in: 1_000..<1_100, reversed: true))
        model.remove(5..<2_195)
        #expect(model.isEqual(in: 0..<10))
        model.remove(0..<9)
        #expect(model.tree.checkInvariants() == [1, 1])
    }

    @Test(arguments: [1.0, -1.0])
    func `ordered inserts fill the leaves, and removals merge them`(direction: Double) {
        var tree = ScoreTree()
        // Each record has 100 bytes, so a leaf takes 20.
        [UInt8](repeating: 0, count: 93).withUnsafeBytes { name in
            let members = (0..<1_000).map { ScoredMember(name, score: Double($0) * direction) }
            for member in members { tree.insert(member) }
            #expect(tree.checkInvariants()[0] == 50)
            for index in members.indices where index % 10 != 0 { tree.remove(members[index]) }
            #expect(tree.checkInvariants()[0] <= 12)
        }
    }

    @Test func `a write beside a large member does not copy it`() {
        var model = TreeModel()
        func address() -> UnsafeRawPointer? {
            var found: UnsafeRawPointer?
            _ = model.tree.visit(0..<model.tree.count, reversed: false) { member in
                found = member.name.baseAddress
                return member.score != 1
            }
            return found
        }
        model.insert(.init(score: 1, name: name(1, padding: 100_000)))
        let snapshot = model
        let before = address()
        for number in [0, 2] { model.insert(.init(score: Double(number), name: [])) }
        model.removeMember(at: 2)
        #expect(address() == before)
        #expect(snapshot.isEqual(in: 0..<1))
    }
}
