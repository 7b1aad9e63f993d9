import EmberCluster
import Synchronization
import Testing

private struct Record: Identifiable, Hashable, Sendable {
    let id: Int
    var value: Int
}

private struct CountedRecord: Identifiable, Equatable, Sendable {
    static let comparisons = Atomic(0)

    let id: Int
    var value: Int

    static func == (left: Self, right: Self) -> Bool {
        comparisons.add(1, ordering: .relaxed)
        return left.id == right.id && left.value == right.value
    }
}

@Suite struct OrderedTableTests {
    /// Against a dictionary, walked in the order of its keys.
    @Test(arguments: 1...5 as ClosedRange<UInt64>)
    func `a table does what a dictionary does, in order`(seed: UInt64) {
        var draw = Draw(seed: seed)
        var table = OrderedTable<Record>()
        var model: [Int: Int] = [:]
        for step in 0..<400 {
            let id = draw.int(0...30)
            if draw.int(0...2) == 0 {
                table[id] = nil
                model[id] = nil
            } else {
                table[id] = Record(id: id, value: step)
                model[id] = step
            }
            #expect(
                table.elements
                    == model.keys.sorted().map { Record(id: $0, value: model[$0] ?? -1) },
                "seed \(seed), step \(step)")
            let probe = draw.int(-1...31)
            #expect(table[probe]?.value == model[probe], "seed \(seed), step \(step)")
        }
    }

    /// The table grows to many pages, and shrinks to none.
    @Test(arguments: 1...3 as ClosedRange<UInt64>)
    func `a large table and its changes agree with a dictionary`(seed: UInt64) {
        var draw = Draw(seed: seed)
        var table = OrderedTable<Record>()
        var model: [Int: Int] = [:]
        for round in 0..<120 {
            let earlier = table
            let before = model
            for _ in 0..<draw.int(0...1) * draw.int(0...40) + 1 {
                let id = draw.int(0...599)
                model[id] = draw.int(0...9) < (round < 80 ? 2 : 9) ? nil : draw.int(0...2)
                table[id] = model[id].map { Record(id: id, value: $0) }
            }
            if round >= 100 {
                table.removeAll { $0.id / 30 == round - 100 || round == 119 }
                model = model.filter { $0.key / 30 != round - 100 && round != 119 }
            }
            expect(table, equals: model, "seed \(seed), round \(round)")
            let ids = (0...599).filter { before[$0] != model[$0] }
            // A table that was built anew shares no page, and divides its elements differently.
            for earlier in [earlier, OrderedTable(earlier.reversed())] {
                let changes = table.changes(since: earlier)
                #expect(
                    changes.map(\.old)
                        == ids.map { id in before[id].map { Record(id: id, value: $0) } })
                #expect(
                    changes.map(\.new)
                        == ids.map { id in model[id].map { Record(id: id, value: $0) } })
                #expect(
                    changes.map(\.oldPosition) == ids.map { id in before.keys.count { $0 < id } })
                #expect((table == earlier) == ids.isEmpty)
            }
            #expect(earlier.map(\.value) == before.sorted { $0.key < $1.key }.map(\.value))
        }
        #expect(table.isEmpty)
    }

    private func expect(
        _ table: OrderedTable<Record>, equals model: [Int: Int], _ comment: Comment
    ) {
        let records = model.sorted { $0.key < $1.key }.map { Record(id: $0.key, value: $0.value) }
        #expect(table.elements == records, comment)
        #expect(table.first { $0.id > 400 } == records.first { $0.id > 400 }, comment)
        #expect(Array(IteratorSequence(table.makeIterator())) == records, comment)
        #expect(table.indices.map { table[$0] as Record } == records, comment)
        #expect((-1...600).allSatisfy { table[$0]?.value == model[$0] }, comment)
        #expect(Set([table, OrderedTable(records)]).count == 1, comment)
    }

    @Test func `finding one change reads a few of the records`() {
        var table = OrderedTable((0..<5_000).map { CountedRecord(id: $0, value: 0) })
        let earlier = table
        table.update(2_500) { $0.value = 1 }
        #expect(table.changes(since: earlier).map(\.oldPosition) == [2_500])
        #expect(CountedRecord.comparisons.load(ordering: .relaxed) <= 100)
    }

    @Test func `a table is made from records in any order, the last of an id standing`() {
        let records = [3, 1, 2].map { Record(id: $0, value: 0) } + [Record(id: 1, value: 9)]
        let table = OrderedTable(records)
        #expect(table.map(\.id) == [1, 2, 3])
        #expect(table[1]?.value == 9)
        #expect(table == OrderedTable(table.elements.reversed()))
        #expect(table != OrderedTable<Record>())
        #expect(table.count == 3)
        #expect(table[table.startIndex].id == 1)
    }

    @Test func `a record is changed in place through its id`() {
        var table = OrderedTable([Record(id: 1, value: 1), Record(id: 2, value: 2)])
        table[2]?.value += 40
        table[7]?.value += 40
        #expect(table.map(\.value) == [1, 42])
    }

    @Test func `records are changed and dropped where they stand`() {
        var table = OrderedTable((1...5).map { Record(id: $0, value: $0) })
        let old = table.update(2) { record in
            defer { record.value = 40 }
            return record.value
        }
        #expect(old == 2)
        #expect(table.update(7) { $0.value = 1 } == nil)
        table.updateAll { $0.value += 1 }
        table.removeAll { $0.value.isMultiple(of: 2) }
        #expect(table.map(\.id) == [2, 4])
        #expect(table.map(\.value) == [41, 5])
    }
}
