import CommandGrammar
import EmberCluster
import Foundation
import Keyspace
import RESPCodec
import TestKit
import Testing

/// Random requests get the replies of `redis-server`, and leave the same data.
///
/// `EMBER_TEST_ROUNDS` makes the runs longer, and `EMBER_TEST_SEED` makes other ones.
/// `Tests/System/Clients/test_differential.py` does the same with a real node.
@Suite struct DifferentialTests {
    @Test func keys() throws { try expectSameReplies(.keys) }
    @Test func bits() throws { try expectSameReplies(.bits) }
    @Test func hyperLogLogs() throws { try expectSameReplies(.hyperLogLogs) }
    @Test func sets() throws { try expectSameReplies(.sets) }
    @Test func lists() throws { try expectSameReplies(.lists) }
    @Test func geo() throws { try expectSameReplies(.geo) }
    @Test func streams() throws { try expectSameReplies(.streams) }

    @Test(.enabled(if: RedisServer.isVersion70, "it needs Redis 7.0"))
    func strings() throws { try expectSameReplies(.strings) }

    @Test(.enabled(if: RedisServer.isVersion70, "it needs Redis 7.0"))
    func hashes() throws { try expectSameReplies(.hashes) }

    @Test(.enabled(if: RedisServer.isVersion70, "it needs Redis 7.0"))
    func sortedSets() throws { try expectSameReplies(.sortedSets) }

    @Test(.enabled(if: RedisServer.isVersion70, "it needs Redis 7.0"))
    func sort() throws { try expectSameReplies(.sort) }

    @Test(.enabled(if: RedisServer.isVersion70, "it needs Redis 7.0"))
    func `sort with patterns in a database`() throws {
        try expectSameReplies(.sort, isCluster: false)
    }

    private func expectSameReplies(_ family: CommandFamily, isCluster: Bool = true) throws {
        let ours = StoreServer()
        if !isCluster { ours.store.useDatabases() }
        let clock = try FrozenClock(milliseconds: ours.store.now - 9_000)
        let redis = try RedisServer(isCluster: isCluster, clock: clock)
        defer { redis.crash() }
        let theirs = try ServerConnection(port: redis.port)
        if isCluster { try theirs.takeAllSlots { try clock.set(milliseconds: ours.store.now) } }
        let generator = CommandGenerator(seed: testSeed, families: [family])
        var comparison = try Comparison(ours, with: theirs, generator: generator) {
            ours.store.now = $0
            try clock.set(milliseconds: $0)
        }
        for round in 0..<testRoundCount(4) {
            try comparison.runRound(round, batchCount: 6)
            ours.store.checkInvariants()
        }
        for difference in comparison.differences { Issue.record("\(difference)") }
        #expect(comparison.validCount * 4 > comparison.requestCount, "most requests are refused")
    }

    @Test func `every command has a row in the grammar`() {
        var generator = CommandGenerator(seed: 1)
        var missing = Set(Self.commands.map(\.fullName))
        var reply = ReplyWriter()
        for request in generator.samples(perRow: 40) {
            let id = withCommandFrame(request) { CommandTable.standard.resolve($0, into: &reply) }
            if let id { missing.remove(CommandTable.standard[id].fullName) }
        }
        // Redis takes seconds for it.
        missing.remove("pfselftest")
        #expect(missing.sorted().filter { !$0.hasSuffix("|help") } == [])
    }

    @Test(.enabled(if: RedisServer.isVersion70, "it needs Redis 7.0"))
    func `COMMAND INFO is that of redis-server`() throws {
        let redis = try RedisServer()
        defer { redis.crash() }
        let requests = Self.commands.map { Request(words: "COMMAND", "INFO", $0.fullName) }
        let replies = try ServerConnection(port: redis.port).replies(to: requests)
        for (spec, reply) in zip(Self.commands, replies) {
            var theirs = reply.elements[0]
            guard !theirs.elements.isEmpty else {
                let isNewer =
                    spec.categories.contains(.hash)
                    || ["msetex", "delex", "delifeq", "digest"].contains(spec.fullName)
                #expect(isNewer, "Redis has no \(spec.fullName)")
                continue
            }
            // Redis 7.0 lacks `WITHSCORE`.
            if ["zrank", "zrevrank"].contains(spec.fullName) {
                theirs.elements[1].bytes = Array("-3".utf8)
            }
            var writer = ReplyWriter()
            CommandTable.standard.describe(spec.id, into: &writer)
            var reader = ReplyReader(Array(writer.bytes))
            var ours = try reader.next()
            // The tips are a set.
            ours.elements[7] = ours.elements[7].sorted()
            theirs.elements[7] = theirs.elements[7].sorted()
            #expect(ours.description == theirs.description)
        }
    }

    @Test func `the comparison finds data that differ`() throws {
        let ours = StoreServer()
        let theirs = StoreServer(seed: 2)
        for server in [ours, theirs] { _ = server.store.send("MSET", "{t}a", "1", "{t}b", "2") }
        #expect(try ours.firstDifference(from: theirs) == nil)
        _ = theirs.store.send("EXPIRE", "{t}b", "5")
        #expect(try ours.firstDifference(from: theirs)?.request.name == "pttl")
        _ = theirs.store.send("SET", "{t}b", "3")
        #expect(try ours.firstDifference(from: theirs)?.request.name == "get")
    }

    /// Without containers, whose order of subcommands is that of a hash table in Redis.
    private static var commands: [CommandSpec] {
        let table = CommandTable.standard
        return table.all.filter { $0.id.isExecutedByKeyspace && !table.isContainer($0.id) }
    }
}

let testSeed = ProcessInfo.processInfo.environment["EMBER_TEST_SEED"].flatMap { UInt64($0) } ?? 1

func testRoundCount(_ usual: Int) -> Int {
    ProcessInfo.processInfo.environment["EMBER_TEST_ROUNDS"].flatMap { Int($0) } ?? usual
}
