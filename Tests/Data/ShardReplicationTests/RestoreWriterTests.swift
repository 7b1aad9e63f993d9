import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import GossipProtocol
import KeyArchive
import Keyspace
import NodeDriver
import RDBFormat
import RaftConsensus
import TestKit
import Testing

@testable import ShardReplication

/// The answers to one call. Confined to the thread of its test.
private final class Answers<Value>: @unchecked Sendable {
    var all: [Value] = []
}

/// Notifications and changes for tracking, as `name key`. Confined to the thread of its test.
private final class EventList: KeyEventSink, @unchecked Sendable {
    var lines: [String] = []

    func append(_ events: KeyEvents) {
        events.forEach { event, key in
            let name = String(decoding: key, as: UTF8.self)
            if case .notification(let word, _) = event { lines.append("\(word) \(name)") }
            if case .change = event { lines.append("change \(name)") }
        }
    }
}

/// A primary that has all slots and a lease, and a replica in sync.
private final class RestoredShard {
    typealias Outcome = Result<WrittenKeys, ArchiveError>

    static let start: Int64 = 1_700_000_000_000

    private(set) var now = Instant(nanoseconds: 1_000_000_000)
    let primary: DrivenNode
    let replica: DrivenNode
    let serving: ServingState
    let history: History
    /// Whether bytes pass between the two nodes.
    var isLinked = true
    private var state = ClusterState(id: ClusterID(high: 1, middle: 0, low: 0))
    private var view: ClusterView

    init() {
        var settings = ClusterSettings()
        settings.durability = .sync
        primary = DrivenNode(1, .primary(isFollowed: true), settings, backlog: 64 << 20, at: now)
        replica = DrivenNode(2, .replica(of: TestNode.id(1)), settings, at: now)
        primary.wallMilliseconds = Self.start
        primary.link = primary.driver.accept(.replication, at: now)
        history = primary.driver.store.histories!.current
        _ = state.apply(.form(founder: TestNode.id(1), address: .none), at: 1)
        let own = SlotAssignment(shard: state.nodes[TestNode.id(1)]!.shard, slots: .all)
        _ = state.apply(.assignSlots([own]), at: 2)
        view = Self.view(of: state)
        serving = ServingState(view: view)
        serving.publishLease(until: Instant(nanoseconds: .max), orWaitUntil: .zero)
        primary.serving = serving
        tick()
        guard case .setInSync(_, _, let members)? = primary.proposals.first else { return }
        let assignment = MemberAssignment(
            primary.driver.replicator.assignment!,
            inSync: members.filter { $0.node != TestNode.id(1) }, settings)
        primary.driver.handle(.follow(assignment), at: now)
        primary.driver.handle(.proposalEnded(primary.proposals[0], isDecided: true), at: now)
    }

    private static func view(of state: ClusterState) -> ClusterView {
        let raft = RaftView(
            selfID: RaftID(1), role: .leader, term: Term(1), leader: RaftID(1), commit: LogIndex(2),
            applied: LogIndex(2), lastIndex: LogIndex(2), snapshotIndex: .zero, isJoint: false,
            members: [], quorumDeadline: nil)
        return ClusterView(
            selfID: TestNode.id(1), selfAddress: .none, boot: 1, state: state,
            members: OrderedTable(), raft: raft, gossip: GossipCounters(), localHealthScore: 0)
    }

    var keyspace: EmbeddedKeyspace<UnguardedPartitions> { primary.node.keyspace }

    @discardableResult
    func send(_ words: String...) -> String {
        primary.node.send(words, now: primary.wallMilliseconds)
    }

    func unassign(_ slot: HashSlot) {
        _ = state.apply(.unassignSlots(SlotSet(slot), from: nil), at: 3)
        let previous = exchange(&view, with: Self.view(of: state))
        serving.follow(view, after: previous)
    }

    /// Lets time pass, fires the primary's timer, and carries the bytes of the link.
    func tick(by duration: Duration = .milliseconds(5)) {
        now = now.advanced(by: duration)
        primary.wallMilliseconds += duration.wholeMilliseconds
        primary.driver.timerFired(at: now)
        for _ in 0..<100 where isLinked && !(primary.output.isEmpty && replica.output.isEmpty) {
            for (from, to) in [(primary, replica), (replica, primary)] {
                let bytes = exchange(&from.output, with: [])
                if let link = to.link { to.driver.receive(bytes, on: link, at: now) }
            }
        }
    }

    func begin(
        _ keys: [ImportedKey], replacing: Bool = true, evicting: Bool = false
    ) -> Answers<Outcome> {
        let rules = WriteRules(replaces: replacing, evicts: evicting)
        let answers = Answers<Outcome>()
        let task = ArchiveTask.write(keys, rules, history) { answers.all.append($0) }
        primary.driver.handle(.archive(task), at: now)
        return answers
    }

    func finish(_ answers: Answers<Outcome>) throws -> WrittenKeys {
        for _ in 0..<2_000 where answers.all.isEmpty { tick() }
        try #require(answers.all.count == 1)
        return try answers.all[0].get()
    }

    /// The counts of created, replaced, kept and expired keys.
    func counts(_ answers: Answers<Outcome>) throws -> [Int] {
        let counts = try finish(answers).counts
        return [counts.createdCount, counts.replacedCount, counts.keptCount, counts.expiredCount]
    }

    func secure() -> Answers<Bool> {
        let answers = Answers<Bool>()
        primary.driver.handle(.archive(.secure(history) { answers.all.append($0) }), at: now)
        return answers
    }
}

@Suite struct RestoreWriterTests {
    private let shard = RestoredShard()
    private let start = RestoredShard.start

    /// The key `k` after these commands, under another name.
    private func key(_ name: String = "k", by commands: [[String]], expiry: Int64 = 0)
        -> ImportedKey
    {
        let source = TestNode(9, boot: 1, backlog: 1_000)
        for words in commands { source.send(words, now: start - 10_000) }
        let dumped = source.keyspace.dump([Array("k".utf8)], in: keySlot("k"), byteLimit: 1, now: 0)
        return ImportedKey(Array(name.utf8), payload: dumped.keys[0].payload, expiry: expiry)
    }

    private func string(_ name: String, expiry: Int64 = 0) -> ImportedKey {
        key(name, by: [["SET", "k", "old"]], expiry: expiry)
    }

    private static func words(_ count: Int) -> [String] {
        (0..<count).map { "\($0)" + String(repeating: "x", count: 200) }
    }

    private func largeList(expiry: Int64 = 0) -> ImportedKey {
        key(by: [["RPUSH", "k"] + Self.words(1_000)], expiry: expiry)
    }

    /// A hash whose first fields expire at these times.
    private func hash(of count: Int, expiring times: [Int64]) -> ImportedKey {
        let fields = Self.words(count)
        let expiries = zip(fields, times).map { ["HPEXPIREAT", "k", "\($1)", "FIELDS", "1", $0] }
        return key(by: [["HSET", "k"] + fields.flatMap { [$0, "v"] }] + expiries)
    }

    private var staging: String {
        String(decoding: StagingKey.name(in: keySlot("k"), of: "restore"), as: UTF8.self)
    }

    /// Begins the call, and stops after the first pieces.
    private func stage(_ key: ImportedKey, replacing: Bool = true) -> Answers<RestoredShard.Outcome>
    {
        let answers = shard.begin([key], replacing: replacing)
        for _ in 0..<2 { shard.tick() }
        #expect(shard.send("EXISTS", staging) == ":1\r\n" && answers.all.isEmpty)
        return answers
    }

    private func reason(_ answers: Answers<RestoredShard.Outcome>) -> String {
        do { return "\(try shard.finish(answers))" } catch {
            if case ArchiveError.unavailable(let text) = error { return text }
            return "other: \(error)"
        }
    }

    // MARK: Small values

    @Test(arguments: [false, true])
    func `keys are created, kept or replaced, and expired ones replace nothing`(replacing: Bool)
        throws
    {
        for name in ["b", "c", "k"] { shard.send("SET", name, "new") }
        let keys = [
            string("a", expiry: start + 9_000), string("b"), string("c", expiry: start - 1),
            hash(of: 2, expiring: [start - 2, start - 1]),
        ]
        let counts = try shard.counts(shard.begin(keys, replacing: replacing))
        #expect(counts == (replacing ? [1, 1, 0, 2] : [1, 0, 1, 2]))
        #expect(shard.keyspace.counters() == KeyspaceCounters())
        #expect(shard.send("PEXPIRETIME", "a") == ":\(start + 9_000)\r\n")
        let values = ["b", "c", "k"].map { shard.send("GET", $0).contains("old") }
        #expect(values == [replacing, false, false] && shard.send("DBSIZE") == ":4\r\n")
    }

    @Test func `calls are written in their order, in turns with the timer between them`() throws {
        let payload = string("k").payload
        let keys = (0..<2_500).map { ImportedKey(Array("k\($0)".utf8), payload: payload) }
        let first = shard.begin(keys)
        let second = shard.begin([string("k0")], replacing: false)
        #expect(shard.keyspace.totalKeyCount() == 1_024)
        #expect(shard.primary.deadlines.last == shard.now.advanced(by: .microseconds(200)))
        #expect(try shard.counts(first) == [2_500, 0, 0, 0])
        #expect(try shard.counts(second) == [0, 0, 1, 0])
    }

    @Test func `the keys of a slot that this node does not serve are left out`() throws {
        shard.unassign(keySlot("a"))
        let written = try shard.finish(shard.begin([string("a"), string("b")]))
        #expect(written.unserved == SlotSet(keySlot("a")) && written.counts.createdCount == 1)
        #expect(shard.keyspace.keyCount(in: keySlot("a")) == 0)
    }

    enum Blocker: String, CaseIterable {
        case lease = "is not serving"
        case links = "cannot keep up"
        case disk = "disk is full"
        case replicas = "no replica in sync"
        case pause = "writes are paused"
        case memory = "memory is full"
    }

    private func set(_ blocker: Blocker, _ isSet: Bool) {
        let serving = shard.serving
        let keyspace = shard.keyspace
        switch blocker {
        case .lease:
            serving.publishLease(until: Instant(nanoseconds: isSet ? 0 : .max), orWaitUntil: .zero)
        case .links:
            serving.effects.write(through: 100)
            serving.effects.limitWrites(to: isSet ? 1 : .max)
        case .disk:
            let small = DiskAdmission(requestByteLimit: 5, admitsDeletions: true)
            serving.effects.admit(isSet ? small : .unlimited)
        case .replicas: keyspace.setLacksReplicas(isSet)
        case .pause: keyspace.setExpiryPaused(isSet)
        case .memory:
            keyspace.setEviction(EvictionSettings(policy: EvictionPolicy(rawValue: "allkeys-lru")!))
            keyspace.limitMemory(to: isSet ? keyspace.bytesUsed() + 10 : nil)
        }
    }

    @Test(arguments: Blocker.allCases)
    func `a write waits as that of a client, and fails with the reason`(blocker: Blocker) throws {
        shard.send("SET", "cached", String(repeating: "v", count: 1_000))
        set(blocker, true)
        #expect(reason(shard.begin([string("a")])).contains(blocker.rawValue))
        let answers = shard.begin([string("a")])
        shard.tick(by: .seconds(1))
        #expect(answers.all.isEmpty && shard.keyspace.totalKeyCount() == 1)
        set(blocker, false)
        #expect(try shard.counts(answers) == [1, 0, 0, 0])
    }

    @Test func `a cache that may evict takes all keys, and stays below its limit`() throws {
        let limit = shard.keyspace.bytesUsed() + 200_000
        set(.memory, true)
        shard.keyspace.limitMemory(to: limit)
        let keys = (0..<5_000).map { string("k\($0)") }
        #expect(try shard.counts(shard.begin(keys, evicting: true)) == [5_000, 0, 0, 0])
        #expect((1..<5_000).contains(shard.keyspace.totalKeyCount()))
        #expect(shard.keyspace.bytesUsed() <= limit + limit / 32)
    }

    @Test func `a held slot waits`() async throws {
        #expect(await shard.serving.hold(keySlot("a")))
        let answers = shard.begin([string("a")])
        shard.tick()
        #expect(answers.all.isEmpty)
        shard.serving.release(keySlot("a"))
        #expect(try shard.counts(answers) == [1, 0, 0, 0])
    }

    @Test(arguments: [10, 200_000])
    func `a damaged value is refused`(byteCount: Int) {
        let key = ImportedKey([1], payload: [UInt8](repeating: 0, count: byteCount) + [1])
        #expect(reason(shard.begin([key])).hasPrefix("other: cannot restore a value in slot"))
        #expect(shard.keyspace.totalKeyCount() == 0)
    }

    // MARK: Large values

    /// One of the three chunks of the list 0, 1, 2.
    private func chunk(_ index: Int) -> ImportedKey {
        var chunk = key(by: [["RPUSH", "k", "\(index)"]])
        chunk.chunk = ImportedKey.Chunk(index: index, isLast: index == 2)
        return chunk
    }

    @Test(arguments: [false, true])
    func `the chunks of several calls make one value, which counts once`(replacing: Bool) throws {
        shard.send("RPUSH", "k", "new")
        let first = try shard.counts(shard.begin([chunk(0), chunk(1)], replacing: replacing))
        #expect(first == [0, 0, replacing ? 0 : 1, 0] && shard.send("LLEN", "k") == ":1\r\n")
        let last = try shard.counts(shard.begin([chunk(2)], replacing: replacing))
        #expect(last == [0, replacing ? 1 : 0, 0, 0] && shard.send("DBSIZE") == ":1\r\n")
        #expect(shard.send("LLEN", "k") == (replacing ? ":3\r\n" : ":1\r\n"))
    }

    @Test func `a value that has lost a chunk never gets its name, and can begin again`() throws {
        _ = try shard.finish(shard.begin([chunk(0)]))
        shard.send("DEL", staging)
        #expect(reason(shard.begin([chunk(1), chunk(2)])).contains("were lost"))
        #expect(reason(shard.begin([chunk(0), chunk(2)])).contains("were lost"))
        #expect(shard.send("DBSIZE") == ":0\r\n")
        #expect(try shard.counts(shard.begin([0, 1, 0, 1, 2].map(chunk))) == [1, 0, 0, 0])
        #expect(shard.send("LLEN", "k") == ":3\r\n")
    }

    @Test(arguments: ["SET", "RPUSH", "SADD", "ZADD", "HSET", "XADD"])
    func `a large value of any type arrives whole, also at the replica`(command: String) throws {
        let words = Self.words(800)
        let commands =
            switch command {
            case "SET": [["SET", "k", String(repeating: "v", count: 600_000)]]
            case "XADD":
                words.enumerated().map { ["XADD", "k", "\($0 + 1)", "f", $1] } + [
                    ["XGROUP", "CREATE", "k", "g", "0"],
                    ["XREADGROUP", "GROUP", "g", "c", "COUNT", "2", "STREAMS", "k", ">"],
                ]
            default: [[command, "k"] + words.enumerated().flatMap { ["\($0)", $1] }]
            }
        let large = key(by: commands, expiry: start + 500_000)
        #expect(ValuePieces.areNeeded(for: large))
        #expect(try shard.counts(shard.begin([large])) == [1, 0, 0, 0])
        shard.tick()
        let expected = TestNode(9, boot: 1, backlog: 1_000)
        let slot = keySlot("k")
        let dumped = DumpedKey(large.name, payload: large.payload!, expiry: large.expiry)
        #expect(expected.keyspace.restore(dumped, in: slot, replaces: true, now: start) == nil)
        for node in [shard.primary.node, shard.replica.node] {
            #expect(
                node.keyspace.digest(of: slot).digest == expected.keyspace.digest(of: slot).digest)
        }
    }

    @Test func `a large value replaces its key at once, and clients hear of a RESTORE`() throws {
        shard.send("SET", "k", "new")
        let events = EventList()
        let classes = try #require(NotificationClasses(letters: "EAn"))
        shard.keyspace.reportEvents(to: events, notifying: classes, tracksKeys: true)
        let answers = stage(largeList())
        #expect(shard.send("GET", "k").contains("new") && events.lines.isEmpty)
        #expect(try shard.counts(answers) == [0, 1, 0, 0])
        #expect(events.lines == ["change k", "new k", "restore k"])
        #expect(
            [["LLEN", "k"], ["TTL", "k"]].map { shard.send($0[0], $0[1]) } == [
                ":1000\r\n", ":-1\r\n",
            ])
        #expect(shard.keyspace.totalKeyCount() == 1)
    }

    @Test func `a key that a client writes meanwhile is kept`() throws {
        let answers = stage(largeList(), replacing: false)
        shard.send("SET", "k", "new")
        #expect(try shard.counts(answers) == [0, 0, 1, 0])
        #expect(shard.send("GET", "k").contains("new") && shard.keyspace.totalKeyCount() == 1)
    }

    @Test(arguments: ["LPOP", "DEL", "PERSIST", "FLUSHALL"])
    func `a large value begins again when a client touches its pieces`(command: String) throws {
        let answers = stage(largeList())
        _ = command == "FLUSHALL" ? shard.send(command) : shard.send(command, staging)
        #expect(try shard.counts(answers) == [1, 0, 0, 0])
        #expect(shard.send("LLEN", "k") == ":1000\r\n" && shard.keyspace.totalKeyCount() == 1)
    }

    @Test func `a large value that is disturbed again and again fails, and leaves nothing`() {
        let answers = stage(largeList())
        for _ in 0..<50 where answers.all.isEmpty {
            shard.send("LPOP", staging)
            shard.tick()
        }
        #expect(reason(answers).contains("evicted or modified"))
        #expect(shard.keyspace.totalKeyCount() == 0)
    }

    @Test func `fields of a large hash may expire while it is written`() throws {
        let answers = stage(hash(of: 1_000, expiring: (0..<1_000).map { start + 5 * $0 }))
        for _ in 0..<100 where answers.all.isEmpty {
            _ = shard.keyspace.expireSome(now: shard.primary.wallMilliseconds, limit: 100)
            shard.tick()
        }
        #expect(try shard.counts(answers) == [1, 0, 0, 0])
        let passed = (shard.primary.wallMilliseconds - start) / 5
        #expect(shard.send("HLEN", "k") == ":\(1_000 - passed)\r\n")
    }

    @Test func `a large value that has expired replaces nothing`() throws {
        shard.send("SET", "k", "new")
        let fields = hash(of: 700, expiring: Array(repeating: start - 1, count: 700))
        #expect(
            try shard.counts(shard.begin([largeList(expiry: start + 20), fields])) == [0, 0, 0, 2])
        #expect(shard.send("GET", "k").contains("new") && shard.keyspace.totalKeyCount() == 1)
    }

    @Test(arguments: [Blocker.memory, .disk])
    func `a large value that finds no room is removed`(blocker: Blocker) {
        let answers = stage(largeList())
        set(blocker, true)
        #expect(reason(answers).contains(blocker.rawValue) && shard.keyspace.totalKeyCount() == 0)
    }

    @Test func `the pieces in a slot that has left expire, here and at the replica`() throws {
        let answers = stage(largeList())
        shard.unassign(keySlot("k"))
        #expect(try shard.finish(answers).unserved == SlotSet(keySlot("k")))
        let end = shard.primary.wallMilliseconds + KeyRestorer.stagingLifetime
        for node in [shard.primary.node, shard.replica.node] {
            #expect(node.send("EXISTS", staging, now: start) == ":1\r\n")
            #expect(node.send("EXISTS", staging, now: end) == ":0\r\n")
        }
    }

    // MARK: Safety, and the end of a history

    @Test func `the stream is secure when the disk and the replica in sync have it`() {
        let disk = ManualDisk()
        shard.primary.disk = disk
        shard.primary.driver.store.log.withBacklog { $0.journal = StoreJournal() }
        for isDiskFirst in [true, false] {
            shard.send("SET", "a", "1")
            shard.isLinked = !isDiskFirst
            let answers = shard.secure()
            if isDiskFirst { disk.flushed = disk.requested }
            shard.tick()
            #expect(answers.all == [])
            shard.isLinked = true
            disk.flushed = disk.requested
            shard.tick()
            #expect(answers.all == [true])
        }
        shard.send("SET", "a", "2")
        let answers = shard.secure()
        for _ in 0..<20 { shard.tick(by: .seconds(1)) }
        #expect(answers.all == [false])
    }

    @Test(arguments: [false, true])
    func `calls are answered once when the node stops, or gets another role`(stops: Bool) {
        let first = stage(largeList())
        shard.isLinked = false
        shard.send("SET", "a", "1")
        let second = shard.begin([string("b")])
        let secured = shard.secure()
        let driver = shard.primary.driver!
        let replica = ReplicationAssignment(
            .replica(of: TestNode.id(2)), of: ShardWorld.shard, since: 5, as: driver.replicator.boot
        )
        if stops {
            driver.stop(at: shard.now)
        } else {
            driver.handle(.follow(MemberAssignment(replica, ClusterSettings())), at: shard.now)
        }
        for answers in [first, second, shard.begin([string("c")])] {
            shard.tick()
            guard answers.all.count == 1, case .failure(.interrupted) = answers.all[0] else {
                Issue.record("the answers are \(answers.all)")
                continue
            }
        }
        #expect(secured.all == [false] && shard.secure().all == [false])
    }
}
