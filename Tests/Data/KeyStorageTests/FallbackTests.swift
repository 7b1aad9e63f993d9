import DurableLog
import EmberCluster
import KeyStorage
import Keyspace
import Testing

@testable import ShardReplication
@testable import Simulator

/// The last good copy is never destroyed (see "What is on disk" in KeyStorage/DESIGN.md).
@Suite struct FallbackTests {
    private let own: KeptStore

    /// A former primary with 20 keys.
    init() throws {
        own = try KeptStore(SimVolume())
        own.lead(since: 1, isFollowed: true)
        try own.fill(20)
    }

    /// Of a primary that has taken over at this offset.
    private func successor(at offset: UInt64) throws -> HistoryChain {
        var histories = try #require(own.store.histories)
        histories.fork(to: History(shard: KeptStore.shard, since: 7, boot: 9), at: offset)
        return histories
    }

    private func beginCopy(from primary: HistoryChain, ends: [StreamPosition] = []) throws {
        own.store.follow(primaryOf: primary.current.shard)
        try own.store.prepareCopy(from: primary, byteCount: 1_000, acknowledgedEnds: ends)
        own.store.beginCopy(at: 1_000_000)
        let other = try KeptStore(SimVolume())
        other.send("SET", "{t1}new", "1")
        var copy: [UInt8] = []
        var cursor = SlotCursor()
        _ = other.store.keyspace.copyKeys(
            of: keySlot("t1"), from: &cursor, byteLimit: .max, withGeneration: true, into: &copy)
        _ = try copy.withUnsafeBytes { bytes throws(LinkEnd) in try own.store.apply(copy: bytes) }
        try own.flush()
    }

    private func copy(from primary: HistoryChain, ends: [StreamPosition] = []) throws {
        try beginCopy(from: primary, ends: ends)
        own.store.endCopy(primary)
        try own.flush()
    }

    @Test(arguments: [false, true])
    func `a replica stands for its files during a copy, and goes back to them`(leads: Bool) throws {
        let digest = own.digest
        let position = own.store.position
        try beginCopy(from: successor(at: own.store.offset))
        #expect(own.store.completeData(of: KeptStore.shard)?.position == position)
        if leads { own.lead(since: 8) } else { own.store.abandonCopy(in: KeptStore.shard) }
        #expect(own.digest == digest)
        #expect(own.send("GET", "{t0}1").hasPrefix("$50"))
        own.store.checkInvariants()
        try own.flush()
        #expect(try KeptStore(own.volume).digest == digest)
    }

    @Test(arguments: [0, 500])
    func `a replica that finds its files damaged after a copy does not lead`(offset: Int) throws {
        try beginCopy(from: successor(at: own.store.offset))
        try own.disk.write([0xFF], to: own.segments[0], at: offset)
        own.lead(since: 8, isFollowed: true)
        #expect(own.failure?.contains("is damaged; restart it") == true)
        #expect(own.send("GET", "{t0}1").hasPrefix("-LOADING"))
        #expect(try KeptStore(own.volume).store.isDamaged)
    }

    @Test func `a part of a first copy is not served, and what it replaces is set aside`() throws {
        let other = History(shard: ShardID(high: 4, middle: 5, low: 6), since: 7, boot: 9)
        own.store.follow(primaryOf: KeptStore.shard)
        try beginCopy(from: HistoryChain(other))
        own.store.lead(History(shard: other.shard, since: 8, boot: 1), isFollowed: true)
        #expect(own.store.keyspace.storedKeyCount() == 0)
        try own.flush()
        #expect(try KeptStore(own.volume).store.keyspace.storedKeyCount() == 0)
        #expect(own.setAside.count == 1)
    }

    @Test func `nothing is set aside that the primary has had`() throws {
        try copy(from: successor(at: own.store.offset))
        #expect(own.setAside == [])
        #expect(own.store.keyspace.storedKeyCount() == 1)
    }

    /// The proof is about this history, about another one, or about more than the primary has.
    @Test(arguments: [(1, 0, 0), (2, 0, 1), (1, 1, 1)] as [(Revision, UInt64, Int)])
    func `only writes that were never acknowledged are dropped`(
        history: Revision, excess: UInt64, entryCount: Int
    ) throws {
        let fork = own.store.offset
        own.run(["SET {t1}late 1"])
        try own.commit()
        let end = StreamPosition(history: history, offset: fork + excess)
        try copy(from: successor(at: fork), ends: [end])
        #expect(own.setAside.count == entryCount)
    }

    /// The files that are set aside after these writes behind a fork, by the ends of their names.
    private func diverge(by writes: [String]) throws -> [Substring: [UInt8]] {
        let fork = own.store.offset
        own.run(writes)
        try own.commit()
        try copy(from: successor(at: fork))
        var files: [Substring: [UInt8]] = [:]
        for name in try #require(own.setAside.first).names {
            let bytes = try own.disk.read(name, from: 0, count: 1 << 20)
            files[name.drop { $0 != "." }.dropFirst()] = bytes
        }
        return files
    }

    @Test func `writes behind the fork come back as whole keys, and destroy no newer one`() throws {
        let common = [
            "RPUSH {t1}list a b c", "SADD {t1}set a", "ZADD {t1}zset 1 a", "HSET {t1}hash a 1",
            "XADD {t1}stream 1-1 a 1", "XGROUP CREATE {t1}stream g 0", "SET {t1}string 1",
            "SET {t2}session old",
        ]
        let lost = [
            "LPOP {t1}list", "SMOVE {t1}set {t1}moved a", "ZINCRBY {t1}zset 1 a", "INCR {t1}string",
            "HPEXPIRE {t1}hash 9000 FIELDS 1 a", "XREADGROUP GROUP g c STREAMS {t1}stream >",
            "PEXPIRE {t1}list 9000", "DEL {t2}session",
        ]
        let former = try KeptStore(SimVolume())
        let newer = try KeptStore(SimVolume())
        let blank = try KeptStore(SimVolume())
        own.run(common)
        former.run(common + lost)
        newer.run(common + ["RPUSH {t1}list new", "SET {t1}moved new", "SET {t2}session new"])
        let commands = try #require(try diverge(by: lost)["commands.resp"])

        let digest = newer.digest
        newer.pipe(commands)
        #expect(newer.digest == digest)
        blank.pipe(commands)
        #expect(blank.digest == former.digest)
    }

    @Test func `deletions behind the fork are only listed`() throws {
        let files = try diverge(by: ["SET {t0}a \u{1}", "FLUSHALL"])
        let lines = #"1 "SET" "{t0}a" "\x01""# + "\n" + #"2 "FLUSHALL""# + "\n"
        #expect(files == ["writes.txt": Array(lines.utf8)])
    }

    @Test func `files of a history that the primary does not know are set aside whole`() throws {
        let digest = own.digest
        try beginCopy(from: HistoryChain(History(shard: KeptStore.shard, since: 7, boot: 9)))
        own.store.endCopy(HistoryChain(History(shard: KeptStore.shard, since: 7, boot: 9)))
        try own.commit()
        // The process ends before it has renamed them.
        let next = try KeptStore(own.volume)
        try next.flush()
        #expect(try next.restoringSetAside().digest == digest)
    }

    // MARK: Leaving the shard

    private let spare = History(shard: ShardID(high: 4, middle: 5, low: 6), since: 20, boot: 1)

    /// - Parameters:
    ///   - since: Of the former shard's primary.
    ///   - fork: Where a failover has made that primary go on.
    private func departure(since: Revision = 1, fork: UInt64? = nil, hasSlots: Bool = true)
        -> Departure
    {
        let node = NodeID(high: 1, middle: 1, low: 1)
        var slots = SlotMap()
        if hasSlots { slots.assign(.all, to: KeptStore.shard) }
        var failovers: [FailoverRecord] = []
        if let fork {
            let position = StreamPosition(history: 1, offset: fork)
            let account = FailoverAccount(
                mode: .forced, cause: .leaseExpired, fence: .expired,
                candidates: [FailoverCandidate(node: node, position: position, verdict: .fit)],
                beganAt: 0)
            failovers.append(
                FailoverRecord(
                    id: since, shard: KeptStore.shard, formerPrimary: node, primary: node,
                    account: account))
        }
        let state = ClusterState(
            id: ClusterID(high: 1, middle: 1, low: 1), revision: 20, nodes: [],
            shards: [Shard(id: KeptStore.shard, primary: node, primarySince: since)], slots: slots,
            quarantine: [], tombstones: [], jobs: [], seal: nil, failovers: failovers)
        return Departure(in: state)
    }

    /// - Returns: The next process of the node, which leads an empty shard.
    private func leave(_ kept: KeptStore, _ departure: Departure) throws -> KeptStore {
        kept.store.leaveShard(after: departure)
        kept.store.dropKeys(unlessOf: spare.shard)
        kept.store.lead(spare, isFollowed: false)
        kept.store.checkInvariants()
        #expect(kept.failure == nil)
        #expect(kept.store.keyspace.storedKeyCount() == 0)
        try kept.flush()
        let next = try KeptStore(kept.volume)
        #expect(next.store.histories == HistoryChain(spare))
        #expect(next.store.keyspace.storedKeyCount() == 0)
        return next
    }

    @Test(arguments: [false, true])
    func `a released replica removes the files that its shard has too`(restarts: Bool) throws {
        let former = Set(own.segments)
        let next = try leave(restarts ? KeptStore(own.volume) : own, departure())
        #expect(next.setAside == [])
        #expect(former.isDisjoint(with: next.segments))
    }

    @Test func `a node that leaves its shard saves the keys of its former cluster`() throws {
        for number: UInt64 in 1...2 {
            let owned = OwnedSlots(
                number: number, cluster: ClusterID(high: number, middle: 0, low: 0), revision: 3,
                memberSince: 3, slots: SlotSet(), generations: SlotGenerations())
            own.store.keyspace.follow(owned, at: .zero)
        }
        try own.commit()
        let next = try leave(KeptStore(own.volume), departure())
        #expect(next.setAside.map(\.id.reason) == [.orphaned])
        #expect(try next.restoringSetAside().store.keyspace.storedKeyCount() == 20)
    }

    /// The founder of a cluster has the same shard ID after its removal.
    @Test(arguments: [false, true], [false, true])
    func `a removed node sets all keys aside`(isFounder: Bool, isCopying: Bool) throws {
        let digest = own.digest
        if isCopying { try beginCopy(from: successor(at: own.store.offset)) }
        own.store.leaveCluster(savingKeys: true)
        if isFounder { own.lead(since: 1) } else { own.store.lead(spare, isFollowed: false) }
        own.store.checkInvariants()
        try own.flush()
        let next = try KeptStore(own.volume)
        #expect(next.store.keyspace.storedKeyCount() == 0)
        #expect(next.setAside.map(\.id.reason) == [.orphaned])
        #expect(try next.restoringSetAside().digest == digest)
    }

    @Test(arguments: [false, true])
    func `a removal in good order saves only what was waiting to be saved`(isWaiting: Bool) throws {
        if isWaiting { own.store.leaveShard(after: departure(hasSlots: false)) }
        own.store.leaveCluster(savingKeys: false)
        own.lead(since: 1)
        try own.flush()
        let next = try KeptStore(own.volume)
        #expect(next.store.keyspace.storedKeyCount() == 0)
        #expect(next.setAside.count == (isWaiting ? 1 : 0))
    }

    @Test func `a former primary whose successor has all its writes keeps nothing`() throws {
        #expect(try leave(own, departure(since: 7, fork: own.store.offset)).setAside == [])
    }

    @Test(arguments: [false, true])
    func `a former primary that returns as a spare keeps just its lost writes`(restarts: Bool)
        throws
    {
        let failover = departure(since: 7, fork: own.store.offset)
        own.run(["SET {t1}lost 1"])
        try own.flush()
        let next = try leave(restarts ? KeptStore(own.volume) : own, failover)
        let restored = try next.restoringSetAside()
        #expect(restored.store.keyspace.storedKeyCount() == 1)
        #expect(restored.send("GET", "{t1}lost") == "$1\r\n1\r\n")
    }

    @Test(arguments: [false, true])
    func `without a proof all keys are kept, and can be restored`(hasSlots: Bool) throws {
        var generator = SplitMix64(seed: 5)
        for round in 1...300 {
            own.write(using: &generator)
            try own.commit()
            if round % 70 == 0 { try own.rewrite() }
        }
        try own.fill(3)
        let digest = own.digest
        let next = try leave(own, departure(since: hasSlots ? 7 : 1, hasSlots: hasSlots))
        #expect(next.setAside.map(\.id.reason) == [hasSlots ? .diverged : .orphaned])
        #expect(try next.restoringSetAside().digest == digest)
    }

    @Test(arguments: [false, true])
    func `a full disk keeps no node from leaving, and costs no lost write`(hasLostWrites: Bool)
        throws
    {
        let digest = own.digest
        let former = Set(own.segments)
        let fork = own.store.offset
        own.run(["SET {t0}1 \(String(repeating: "x", count: 50))"])
        try own.flush()
        // Only a part of the Raft log's reserve is left.
        own.disk.capacity = 1 << 20
        own.disk.foreignByteCount = 950_000
        own.tick()
        own.run(["SET {t1}refused \(String(repeating: "x", count: 2_000))"])
        #expect(!own.writeJournal())
        let next = try leave(own, hasLostWrites ? departure(since: 7, fork: fork) : departure())
        #expect(!own.admission.isStalled && former.isDisjoint(with: next.segments))
        #expect(next.setAside.count == (hasLostWrites ? 1 : 0))
        if hasLostWrites { #expect(try next.restoringSetAside().digest == digest) }
    }

    @Test func `a replica that is released during a copy keeps neither keys nor copy`() throws {
        try beginCopy(from: successor(at: own.store.offset))
        #expect(try leave(own, departure()).setAside == [])
    }

    @Test func `a released replica leads its empty shard although its files were damaged`() throws {
        try own.disk.write([0xFF], to: own.segments[0], at: 500)
        let damaged = try KeptStore(own.volume)
        #expect(damaged.store.isDamaged)
        #expect(try !leave(damaged, departure()).store.isDamaged)
    }

    @Test func `a node that hears of its release and its next shard at once sets nothing aside`()
        throws
    {
        let next = try KeptStore(own.volume)
        next.store.leaveShard(after: departure())
        next.store.follow(primaryOf: spare.shard)
        try next.store.prepareCopy(from: HistoryChain(spare), byteCount: 1_000)
        next.store.beginCopy(at: 1_000_000)
        next.store.endCopy(HistoryChain(spare))
        try next.flush()
        #expect(next.setAside == [])
    }

    @Test func `the primary of a lost shard that becomes a replica at once keeps its keys`() throws
    {
        let digest = own.digest
        own.store.leaveShard(after: departure(hasSlots: false))
        try copy(from: HistoryChain(spare))
        #expect(try own.restoringSetAside().digest == digest)
    }

    @Test func `a copy that cannot fit does not begin`() throws {
        own.disk.capacity = 1 << 20
        own.store.follow(primaryOf: KeptStore.shard)
        let primary = try successor(at: own.store.offset)
        #expect(throws: LinkEnd.noRoom(for: 900_000)) {
            try own.store.prepareCopy(from: primary, byteCount: 900_000)
        }
        #expect(own.send("GET", "{t0}1").hasPrefix("$50"))
    }
}

extension KeptStore {
    fileprivate func run(_ commands: [String]) {
        for command in commands {
            let reply = send(command.split(separator: " ").map(String.init))
            #expect(!reply.hasPrefix("-"), "\(command): \(reply)")
        }
    }
}
