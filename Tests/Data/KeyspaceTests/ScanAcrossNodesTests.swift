import EmberCluster
import RESPCodec
import Testing

@testable import Keyspace

/// Scans whose calls reach several stores that have the same data in different orders.
@Suite struct ScanAcrossNodesTests {
    enum Kind: CaseIterable {
        case slots, database, hash, set, sortedSet

        var scan: [String] {
            switch self {
            case .slots, .database: ["SCAN"]
            case .hash: ["HSCAN", "k"]
            case .set: ["SSCAN", "k"]
            case .sortedSet: ["ZSCAN", "k"]
            }
        }

        func write(_ name: String) -> [String] {
            switch self {
            case .slots, .database: ["SET", name, "1"]
            case .hash: ["HSET", "k", name, "1"]
            case .set: ["SADD", "k", name]
            case .sortedSet: ["ZADD", "k", "1", name]
            }
        }
    }

    private final class Node {
        var store: StoreHarness
        private let kind: Kind

        init(_ kind: Kind, seed: UInt64, as role: StoreRole = .primary) {
            self.kind = kind
            store = StoreHarness(seed: seed)
            if kind == .database { store.useDatabases() }
            fill()
            store.keyspace.take(role)
        }

        func fill() {
            for name in ScanAcrossNodesTests.names { _ = store.send(kind.write(name)) }
        }

        func page(at cursor: String) -> [String] {
            bulks(store.send(kind.scan + [cursor, "COUNT", "20"]))
        }
    }

    /// Three slots, so that most pages end within a table.
    private static let names = (0..<900).map { "{\($0 % 3)}name\($0)" }

    /// Of `SCAN` and `HSCAN` in release 0.8.0, and one that no node has returned.
    private static let oldCursors: [UInt64] = [5, 0x1_2345_0000_0005, .max]

    /// Scans to the end; the names that were returned.
    private func scan(from start: String = "0", node: (_ call: Int) -> Node) throws -> [String] {
        var found: [String] = []
        var cursor = start
        for call in 0..<2_000 {
            let page = node(call).page(at: cursor)
            cursor = try #require(page.first)
            #expect(try #require(UInt64(cursor)) < 1 << 53)
            found += page.filter { $0.hasPrefix("{") }
            if cursor == "0" { break }
        }
        #expect(cursor == "0", "the scan does not end")
        return found
    }

    @Test(arguments: Kind.allCases, [1, 7, 20])
    func `a scan misses nothing when another node takes over`(kind: Kind, calls: Int) throws {
        let old = Node(kind, seed: 1)
        for role in [StoreRole.primary, .replica] {
            let new = Node(kind, seed: 2, as: role)
            #expect(Set(try scan { $0 < calls ? old : new }) == Set(Self.names))
        }
    }

    @Test(arguments: Kind.allCases)
    func `a new primary goes on without an empty page`(kind: Kind) {
        let cursor = Node(kind, seed: 1).page(at: "0")[0]
        #expect(Node(kind, seed: 2).page(at: cursor).count > 1)
        #expect(Node(kind, seed: 2, as: .replica).page(at: cursor).count == 1)
    }

    @Test(arguments: [Kind.hash, .set, .sortedSet])
    func `a scan misses nothing when its node loads the value again`(kind: Kind) throws {
        let node = Node(kind, seed: 1)
        let found = try scan { call in
            guard call == 7 else { return node }
            node.store.keyspace.withPartition(of: keySlot(Array("k".utf8))) { $0.beginLoading() }
            node.store.keyspace.take(.primary)
            _ = node.store.send("DEL", "k")
            node.fill()
            return node
        }
        #expect(Set(found) == Set(Self.names))
    }

    @Test(arguments: Kind.allCases)
    func `a scan through a load balancer ends and misses nothing`(kind: Kind) throws {
        let nodes = [1, 2, 3].map { Node(kind, seed: $0, as: $0 == 3 ? .primary : .replica) }
        var generator = SplitMix64(seed: 1)
        let ofReplicas = try scan { nodes[$0 % 2] }
        let inTurn = try scan { nodes[$0 % 3] }
        let atRandom = try scan { _ in nodes[Int(generator.next() % 3)] }
        #expect(ofReplicas.sorted() == Self.names.sorted())
        #expect(Set(inTurn) == Set(Self.names))
        #expect(Set(atRandom) == Set(Self.names))
    }

    @Test(arguments: [Kind.database, .hash, .set, .sortedSet], oldCursors)
    func `a cursor of an older release begins the table again`(kind: Kind, cursor: UInt64) throws {
        let node = Node(kind, seed: 1)
        #expect(try scan(from: "\(cursor)") { _ in node }.sorted() == Self.names.sorted())
    }

    @Test func `a cursor of an older release keeps its slot`() throws {
        let node = Node(.slots, seed: 1)
        let rank = try #require(UInt64(node.page(at: "0")[0])) % 16_384
        let found = try scan(from: "\(5 << 14 | rank)") { _ in node }
        #expect(found.sorted() == Self.names.sorted())
    }

    @Test func `a page ends only at a position that fits the cursor`() {
        let table = CursorFormat(tableWith: .max, as: .primary)
        let slots = CursorFormat(slotsWith: .max, as: .primary)
        #expect(table.holds(0x3F_FFFF) && !table.holds(0x40_0000))
        #expect(slots.holds(0xFFFF) && !slots.holds(0x1_0000))
        var reply = ReplyWriter(capacity: 64)
        let position = slots.resume(slots.cursor(rank: 16_383, tableCursor: 0xFFFF), into: &reply)
        #expect(position?.rank == 16_383 && position?.tableCursor == 0xFFFF)
    }
}
