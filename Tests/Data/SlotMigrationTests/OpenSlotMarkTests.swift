import EmberCluster
import ShardReplication
import Testing

@testable import Keyspace
@testable import SlotMigration

/// A restore cuts each stream at its last mark up to a time. No two such cuts may miss a key that
/// has moved (see "The archive" in KeyArchive/DESIGN.md).
@Suite struct OpenSlotMarkTests {
    private struct Unit {
        let mark: TimeMark?
        let text: String
    }

    private func marked(clocks: [Int64]) -> OpenSlotPair {
        let pair = OpenSlotPair(clocks: clocks)
        for (mover, marks) in zip(pair.world.movers, pair.marks) {
            let keyspace = mover.store.keyspace
            // The backlog keeps the stream only for replicas.
            if let history = mover.store.position?.history {
                mover.store.lead(history, isFollowed: true)
            }
            marks.routing = {
                keyspace.partitions.withPartition(0) { $0.keeping.topology?.owned }
                    .map { ($0, true) }
            }
            marks.follow(StreamAssignment(archived: nil))
            marks.advance(isLeading: true, at: pair.now)
        }
        return pair
    }

    private func units(at node: Int, of pair: OpenSlotPair) -> [Unit] {
        var units: [Unit] = []
        let slice = pair.world.movers[node].store.log.withBacklog { $0.read(from: $0.start) }
        slice?.withUnsafeBytes { bytes in
            EffectHead.forEachUnit(in: bytes) { head, body in
                let mark = head.kind == .mark ? TimeMark(body: body) : nil
                units.append(Unit(mark: mark, text: String(decoding: body, as: UTF8.self)))
            }
        }
        return units
    }

    /// Checks the last arrival of a key against its last removal at the other node.
    private func expectCovered(_ key: String, from: Int, to: Int, of pair: OpenSlotPair) throws {
        let sender = units(at: from, of: pair)
        let receiver = units(at: to, of: pair)
        let removal = try #require(
            sender.lastIndex { $0.text.contains("DEL") && $0.text.contains(key) })
        let arrival = try #require(
            receiver.lastIndex { !$0.text.contains("DEL") && $0.text.contains(key) })
        let behindArrival = try #require(receiver[arrival...].compactMap(\.mark).first)
        let beforeRemoval = try #require(sender[..<removal].compactMap(\.mark).last)
        #expect(behindArrival.kind == .point && behindArrival.time <= beforeRemoval.time)
    }

    @Test(arguments: [[1_000, 9_000], [9_000, 1_000]] as [[Int64]])
    func `a key leaves behind a mark that is as late as its arrival`(clocks: [Int64]) throws {
        let pair = marked(clocks: clocks)
        pair.migrate("{a}1")
        pair.pass(milliseconds: 300)
        try #require(pair.keyCounts == [1, 1])
        try expectCovered("{a}1", from: 0, to: 1, of: pair)
        pair.cancel()
        pair.pass(milliseconds: 500)
        try #require(pair.keyCounts == [2, 0])
        try expectCovered("{a}1", from: 1, to: 0, of: pair)
    }

    @Test func `marks for arrivals do not outrun the clock`() {
        let pair = marked(clocks: [1_000, 1_000])
        pair.migrate("{a}1")
        pair.secure(pair.target)
        #expect(pair.keyCounts == [2, 1])
        let next = pair.marks[1].deadline(at: pair.now)
        #expect(pair.now.duration(to: next) == .milliseconds(2))
        pair.target.advance(at: next)
        pair.secure(pair.target)
        #expect(pair.keyCounts == [1, 1])
    }

    @Test func `no key leaves during the pause for a restore point`() {
        let pair = marked(clocks: [1_000, 1_000])
        #expect(pair.marks[0].pause(7, until: .distantFuture))
        pair.migrate("{a}1")
        pair.pass(milliseconds: 300)
        #expect(pair.keyCounts == [2, 1])
        #expect(pair.marks[0].markPoint(7, at: pair.now)?.mark.kind == .point)
        pair.source.advance(at: pair.now)
        #expect(pair.keyCounts == [1, 1])
    }

    @Test func `a store that expects keys is not empty`() {
        let world = MoveWorld(seed: 1)
        let keyspace = world.movers[1].store.keyspace
        func isEmpty() -> Bool? {
            keyspace.partitions.withPartition(0) { $0.keeping.topology?.owned }.flatMap { owned in
                keyspace.withMarkLock(following: owned, checksEmptiness: true, at: world.now) { $0 }
            }
        }
        #expect(isEmpty() == true)
        #expect(keyspace.beginArrival(in: SlotSet(keySlot("a"))))
        #expect(isEmpty() == false)
    }

    @Test func `a migration passes marks over, wherever the stream is cut`() {
        // The last bytes of this mark would read as a command.
        let time = Int64(littleEndianBytes: Array("FLUSHALL".utf8))
        let unit = TimeMark(.periodic, at: time, revision: 0x0A0D).unit
        for cut in unit.indices {
            var filter = EffectFilter(for: .all)
            var output: [UInt8] = []
            for part in [unit[..<cut], unit[cut...]] {
                part.withUnsafeBytes { filter.pass($0, into: &output) }
            }
            #expect(output.isEmpty && !filter.isVoid)
        }
    }
}
