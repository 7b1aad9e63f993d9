import DurableLog
import EmberCluster
import KeyStorage
import Keyspace
import RESPCodec
import Testing

@testable import ShardReplication
@testable import Simulator

/// The last good copy is never destroyed (DESIGN D15).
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

    private func beginCopy(from primary: HistoryChain) throws {
        own.store.follow(primaryOf: primary.current.shard)
        try own.store.prepareCopy(from: primary, byteCount: 1_000)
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

    private func copy(from primary: HistoryChain) throws {
        try beginCopy(from: primary)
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
        #expect(own.failure?.contains("are damaged; start it again") == true)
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
        let restored = SimVolume()
        for name in try #require(next.setAside.first).names {
            let former = String(name.split(separator: ".")[1])
            try restored.root.create(former)
            try restored.root.write(
                next.disk.read(name, from: 0, count: 1 << 20), to: former, at: 0)
        }
        #expect(try KeptStore(restored).digest == digest)
    }

    // MARK: Leaving the shard

    private let spare = History(shard: ShardID(high: 4, middle: 5, low: 6), since: 20, boot: 1)

    /// - Returns: The next process of the node, which leads an empty shard.
    private func leave(_ kept: KeptStore, heldSince: Revision?) throws -> KeptStore {
        kept.store.judgeKeys(after: Departure(from: KeptStore.shard, at: 20, heldSince: heldSince))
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
        let next = try leave(restarts ? KeptStore(own.volume) : own, heldSince: 1)
        #expect(next.setAside == [])
        #expect(former.isDisjoint(with: next.segments))
    }

    @Test(arguments: [nil, 7] as [Revision?])
    func `a removed node, and one that has missed a failover, set their files aside`(
        heldSince: Revision?
    ) throws {
        #expect(try leave(own, heldSince: heldSince).setAside.count == 1)
    }

    @Test func `a replica that is released during a copy keeps neither keys nor copy`() throws {
        try beginCopy(from: successor(at: own.store.offset))
        #expect(try leave(own, heldSince: 1).setAside == [])
    }

    @Test func `a released replica leads its empty shard although its files were damaged`() throws {
        try own.disk.write([0xFF], to: own.segments[0], at: 500)
        let damaged = try KeptStore(own.volume)
        #expect(damaged.store.isDamaged)
        #expect(try !leave(damaged, heldSince: 1).store.isDamaged)
    }

    @Test func `a node that hears of its release and its next shard at once sets nothing aside`()
        throws
    {
        let next = try KeptStore(own.volume)
        next.store.judgeKeys(after: Departure(from: KeptStore.shard, at: 20, heldSince: 1))
        next.store.follow(primaryOf: spare.shard)
        try next.store.prepareCopy(from: HistoryChain(spare), byteCount: 1_000)
        next.store.beginCopy(at: 1_000_000)
        next.store.endCopy(HistoryChain(spare))
        try next.flush()
        #expect(next.setAside == [])
    }

    @Test func `a removed primary that becomes a replica at once sets its files aside`() throws {
        own.store.judgeKeys(after: Departure(from: KeptStore.shard, at: 20, heldSince: nil))
        try copy(from: HistoryChain(spare))
        #expect(own.setAside.count == 1)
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

    /// Does what `redis-cli --pipe` does.
    fileprivate func pipe(_ commands: [UInt8]) {
        commands.withUnsafeBytes { bytes in
            var parser = RequestParser()
            var rest = bytes
            while case .request(let frame, let count) = parser.next(rest) {
                send(bytes: (0..<frame.count).map { Array(frame[$0]) })
                rest = UnsafeRawBufferPointer(rebasing: rest[count...])
            }
        }
    }
}
