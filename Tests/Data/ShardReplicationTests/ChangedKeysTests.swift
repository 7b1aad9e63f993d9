import CommandGrammar
import EmberCluster
import Keyspace
import NodeDriver
import RESPCodec
import Testing

@testable import ShardReplication

/// A client of `CHANGEDKEYS`.
private struct Follower {
    struct Changes {
        var names: Set<Key> = []
        var emptied = SlotSet()
        var isLost = false
        var replyCount = 0

        var texts: Set<String> { Set(names.map { String(decoding: $0.name, as: UTF8.self) }) }
    }

    var position = "-"
    var origin = ""

    /// Begins at the end of the node's stream.
    init(_ node: TestNode) throws { #expect(try drain(node).isLost) }

    /// Asks until no change follows.
    mutating func drain(
        _ node: TestNode, budget: ChangeReader.Budget = .init(), replyLimit: Int = 1_000_000
    ) throws -> Changes {
        var changes = Changes()
        while changes.replyCount < replyLimit {
            let reply = try #require(node.log.changedKeys(after: position, budget: budget))
            position = reply.position
            origin = reply.origin
            changes.replyCount += 1
            changes.emptied = changes.emptied.union(reply.emptied)
            for (database, names) in reply.names {
                changes.names.formUnion(names.map { Key(name: $0, database: database) })
            }
            changes.isLost = reply.state == .isLost
            if reply.state != .hasMore { break }
        }
        return changes
    }
}

private struct Key: Hashable {
    let name: [UInt8]
    let database: Database
}

extension TestNode {
    fileprivate var log: UnguardedBacklog { replicator.store.log }

    /// Skips a request that names no key.
    @discardableResult
    fileprivate func run(
        _ request: Request, in database: Database?, now: Int64,
        by execute: (KeyspaceCall, inout ReplyWriter) -> Void
    ) -> [UInt8] {
        var reply = ReplyWriter()
        withCommandFrame(request) { frame in
            let table = CommandTable.standard
            guard let id = table.resolve(frame, into: &reply), id.isExecutedByKeyspace,
                case .slot(let slot) = table.routing(of: frame, for: id, in: database)
            else { return }
            execute(KeyspaceCall(id, frame, slot: slot, in: database, now: now), &reply)
        }
        return Array(reply.bytes)
    }

    /// The replies to `DUMP` and `PEXPIRETIME` for each key of the grammar.
    fileprivate func values(in databases: [Database?], now: Int64) -> [Key: [[UInt8]]] {
        var values: [Key: [[UInt8]]] = [:]
        for database in databases {
            for name in keyspace.keys(in: database?.slot ?? keySlot("{t}"), limit: .max) {
                let replies = ["DUMP", "PEXPIRETIME"].map {
                    run([Array($0.utf8), name], in: database, now: now, by: keyspace.execute)
                }
                guard replies[1] != Array(":-2\r\n".utf8) else { continue }
                values[Key(name: name, database: database ?? .zero)] = replies
            }
        }
        return values
    }
}

/// The feed of an export (see "One copier, in both directions" in KeyImport/DESIGN.md).
@Suite struct ChangedKeysTests {
    private func shard(
        of count: Int = 1, _ keyspace: KeyspaceKind = .slots, backlog: Int = 32 << 20
    ) -> ShardWorld {
        let world = ShardWorld(nodes: count, backlog: backlog)
        world.keyspace = keyspace
        world.lead(0, since: 1)
        #expect(world.converge(0))
        return world
    }

    // MARK: Names

    @Test(arguments: KeyspaceKind.allCases, 1...4 as ClosedRange<UInt64>)
    func `every key that random commands change is named`(keyspace: KeyspaceKind, seed: UInt64)
        throws
    {
        let node = shard(keyspace).nodes[0]
        let databases = keyspace == .slots ? [nil] : [Database(0), Database(7)]
        var follower = try Follower(node)
        var generator = CommandGenerator(seed: seed)
        var before: [Key: [[UInt8]]] = [:]
        var changeCount = 0
        for round in 0..<2_500 {
            if round % 100 == 99 { generator.chooseRows() }
            generator.now += Int64(generator.below(200))
            let requests = runRandomUnit(on: node, in: databases, &generator)
            _ = node.keyspace.expireSome(now: generator.now, limit: .max)
            let after = node.values(in: databases, now: generator.now)
            let changes = try follower.drain(node, budget: .init(steps: 1 + generator.below(12)))
            let changed = Set(before.keys).union(after.keys).filter { before[$0] != after[$0] }
            try #require(!changes.isLost && changes.emptied.isEmpty, "\(requests)")
            try #require(changed.isSubset(of: changes.names), "round \(round): \(requests)")
            changeCount += changed.count
            before = after
        }
        #expect(changeCount > 500)
    }

    /// One command, or several in a unit that holds all slots.
    private func runRandomUnit(
        on node: TestNode, in databases: [Database?], _ generator: inout CommandGenerator
    ) -> [String] {
        let now = generator.now
        let steps = (0...generator.below(3)).map { _ in
            (request: generator.next(), database: databases[generator.below(databases.count)])
        }
        if let (request, database) = steps.first, steps.count == 1 {
            let reply = node.run(request, in: database, now: now, by: node.keyspace.execute)
            if request.name == "dump", reply.count > 12, let start = reply.firstIndex(of: 10) {
                generator.remember(payload: Array(reply[(start + 1)...].dropLast(2)))
            }
        } else {
            node.keyspace.withUnit(.allSlots) { unit in
                for step in steps {
                    node.run(step.request, in: step.database, now: now) {
                        unit.execute($0, into: &$1)
                    }
                }
            }
        }
        return steps.map(\.request.commandLine)
    }

    @Test(arguments: [
        ("MSET a 1 b 2 c 3", "a b c"), ("RENAME list to", "list to"), ("COPY list to", "to"),
        ("LMOVE list to LEFT RIGHT", "list to"), ("SMOVE set to 1", "set to"),
        ("SUNIONSTORE to set", "to"), ("ZUNIONSTORE to 1 set", "to"), ("BITOP NOT to text", "to"),
        ("SORT list STORE to LIMIT 0 1", "to"), ("DEL list set", "list set"),
        ("XGROUP CREATE to g $ MKSTREAM", "to"), ("LRANGE list 0 -1", ""),
    ])
    func `a command names the keys that it writes, and no other argument`(
        line: String, names: String
    ) throws {
        let node = shard(.databases).nodes[0]
        node.send("RPUSH", "list", "1", "2", in: .zero)
        node.send("SADD", "set", "1", "2", in: .zero)
        node.send("SET", "text", "1", in: .zero)
        var follower = try Follower(node)
        node.send(line.split(separator: " ").map(String.init), in: .zero)
        #expect(try follower.drain(node).texts == Set(names.split(separator: " ").map(String.init)))
    }

    @Test func `flushes and emptied slots are reported without names`() throws {
        let databases = shard(.databases).nodes[0]
        for number in [3, 5] { databases.send("SET", "key", "1", in: Database(number)) }
        var follower = try Follower(databases)
        databases.send("FLUSHDB", in: Database(3))
        #expect(try follower.drain(databases).emptied == SlotSet(HashSlot(3)!))
        databases.send("FLUSHALL", in: Database(3))
        #expect(try follower.drain(databases).emptied == .all)

        let slots = shard().nodes[0]
        slots.send("SET", "key", "1")
        follower = try Follower(slots)
        let unit = EffectHead.unit(emptying: HashSlot(9)!)
        _ = unit.withUnsafeBytes { bytes in slots.log.withBacklog { $0.append(bytes) } }
        _ = slots.log.withBacklog { $0.mark(.flush, at: 1, revision: 1) }
        #expect(try follower.drain(slots).emptied == SlotSet(HashSlot(9)!))
        slots.send("FLUSHDB")
        #expect(try follower.drain(slots).emptied == .all)
    }

    // MARK: Limits

    @Test func `a unit with many keys takes many replies, and a large value only one`() throws {
        let node = shard().nodes[0]
        var follower = try Follower(node)
        let names = (0..<200_000).map { "{t}\($0)" }
        node.send(["MSET"] + names.flatMap { [$0, "v"] })
        let changes = try follower.drain(node)
        #expect(changes.texts == Set(names))
        #expect(changes.replyCount == 1 + 2 * names.count / ChangeReader.Budget().steps)

        node.send("SET", "large", String(repeating: "v", count: 20 << 20))
        node.send("SET", "small", "v")
        #expect(try follower.drain(node, replyLimit: 1).texts == ["large", "small"])
    }

    @Test func `a reply with long names is short`() throws {
        let node = shard().nodes[0]
        var follower = try Follower(node)
        for number in 0..<9 {
            node.send("SET", "\(number)" + String(repeating: "k", count: 100 << 10), "v")
        }
        #expect(try follower.drain(node, replyLimit: 1).names.count == 3)
        #expect(try follower.drain(node).names.count == 6)
    }

    @Test func `a follower that is behind keeps no backlog, and learns that it has lost it`()
        throws
    {
        let node = shard(backlog: 1_000).nodes[0]
        var follower = try Follower(node)
        for _ in 0..<2_000 { node.send("SET", "key", String(repeating: "v", count: 1_000)) }
        #expect(node.log.withBacklog { $0.byteCount } < 1 << 20)
        #expect(try follower.drain(node).isLost)
        node.send("SET", "next", "v")
        #expect(try follower.drain(node).texts == ["next"])
    }

    @Test func `a forged position gets an answer, and a shifted one shows no value`() throws {
        let node = shard().nodes[0]
        let numbers = try Follower(node).position.split(separator: "-").map(String.init)
        for number in 0..<20 { node.send("HSET", "key\(number)", "field", "secret") }
        func changes(_ numbers: [String]) throws -> ChangedKeys {
            try #require(node.log.changedKeys(after: numbers.joined(separator: "-")))
        }
        for text in ["", "-", "x", "1-2", numbers.joined(separator: "-") + "-0"] {
            #expect(try changes([text]).state == .isLost)
        }
        var namingCount = 0
        for offset in 0...node.log.offset + 10 {
            var shifted = numbers
            shifted[2] = "\(offset)"
            let names = try changes(shifted).names.values.joined()
            #expect(names.allSatisfy { $0.starts(with: "key".utf8) })
            if !names.isEmpty { namingCount += 1 }
        }
        #expect(namingCount == 20)
        var generator = SplitMix64(seed: 1)
        let extremes = [0, 1, 2, 16_385, UInt64(Int.max), .max]
        for _ in 0..<20_000 {
            var forged = numbers
            for index in [2, 4, 5, 6, 7, 8, 9] {
                let isExtreme = generator.next() % 4 == 0
                let number = generator.next() % (index == 2 || index == 4 ? 1_000 : 6)
                forged[index] = "\(isExtreme ? extremes[Int(number % 6)] : number)"
            }
            #expect(try changes(forged).state != .hasMore)
        }
    }

    // MARK: Roles

    @Test func `a position continues on the next primary, unless it is beyond the fork`() throws {
        let world = shard(of: 2)
        var early = try Follower(world.nodes[0])
        let origin = early.origin
        world.nodes[0].send("MSET", "{t}1", "v", "{t}2", "v")
        // It stops within the unit.
        #expect(
            try early.drain(world.nodes[0], budget: .init(steps: 3), replyLimit: 1).texts == [
                "{t}1"
            ])
        #expect(world.converge(0))
        var atFork = try Follower(world.nodes[0])
        #expect(world.nodes[1].log.changedKeys(after: "-") == nil)
        world.nodes[0].send("SET", "gone", "v")
        var late = try Follower(world.nodes[0])

        world.cutAll()
        world.lead(1, since: 2)
        world.nodes[1].send("SET", "kept", "v")
        world.nodes[1].send("SET", "next", "v")
        #expect(world.nodes[0].log.changedKeys(after: "-") == nil)
        #expect(try early.drain(world.nodes[1]).texts == ["{t}2", "kept", "next"])
        #expect(try atFork.drain(world.nodes[1]).texts == ["kept", "next"])
        #expect(try late.drain(world.nodes[1]).isLost)
        #expect([early.origin, late.origin] == [origin, origin])
    }

    @Test func `only a position beyond the damage is reported as cut`() throws {
        let world = shard(of: 2)
        var early = try Follower(world.nodes[0])
        world.nodes[0].send("SET", "gone", "v")
        let late = try Follower(world.nodes[0])

        world.cutAll()
        world.nodes[1].replicator.store.cutBefore = .max
        world.lead(1, since: 2, to: [1])
        #expect(world.nodes[1].log.changedKeys(after: late.position)?.state == .isCut)
        #expect(world.nodes[1].log.changedKeys(after: "-")?.state == .isLost)
        world.nodes[1].send("SET", "kept", "v")
        #expect(try early.drain(world.nodes[1]).texts == ["kept"])
    }

    @Test func `the origin survives a copy, and not a primary without the keys`() throws {
        let world = shard(of: 2)
        world.nodes[0].send("SET", "key", "v")
        var follower = try Follower(world.nodes[0])
        let origin = follower.origin
        world.restart(1)
        world.lead(0, since: 1)
        #expect(world.converge(0))
        world.lead(1, since: 2)
        _ = try follower.drain(world.nodes[1])
        #expect(follower.origin == origin)

        world.restart(0)
        world.lead(0, since: 3, to: [0])
        #expect(try follower.drain(world.nodes[0]).isLost)
        #expect(follower.origin != origin)
    }

    @Test func `a primary without replicas keeps its backlog only during an export`() throws {
        let node = TestNode(0, boot: 1, backlog: 1 << 20)
        let member = ShardMember(node.replicator)
        var assignment = MemberAssignment(
            ReplicationAssignment(
                .primary(isFollowed: false), of: ShardWorld.shard, since: 1,
                as: node.replicator.boot))
        func follow(isExporting: Bool) {
            assignment.isExporting = isExporting
            member.follow(assignment, at: .zero)
        }
        follow(isExporting: false)
        #expect(node.log.changedKeys(after: "-") == nil)
        follow(isExporting: true)
        var follower = try Follower(node)
        node.replicator.store.keepBacklog(for: .migration, true)
        node.replicator.store.keepBacklog(for: .migration, false)
        node.send("SET", "key", "v")
        #expect(try follower.drain(node).texts == ["key"])

        follow(isExporting: false)
        node.send("SET", "missed", "v")
        #expect(node.log.changedKeys(after: follower.position) == nil)
        #expect(node.log.withBacklog { $0.byteCount } == 0)
        follow(isExporting: true)
        #expect(try follower.drain(node).isLost)
    }
}
