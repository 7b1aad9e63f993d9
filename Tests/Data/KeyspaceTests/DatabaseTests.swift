import EmberCluster
import RESPCodec
import TestKit
import Testing

@testable import Keyspace

/// A primary with databases, its effects and its events. One thread uses it (hence unchecked).
///
/// It has four partitions, so databases 0 and 4 share one.
private final class Primary: KeyEventSink, @unchecked Sendable {
    var store = StoreHarness()
    let tape = EffectTape()
    var events: [String] = []
    private var text = TapeText()

    init() {
        store.useDatabases()
        store.keyspace.setSink(tape)
    }

    /// The reply to the last of the commands, which `;` separates. Line ends become spaces.
    @discardableResult
    func send(_ database: Int, _ lines: String) -> String {
        store.database = Database(database)
        let replies = Self.commands(lines).map { store.send(bytes: $0) }
        return replies.last!.split(separator: "\r\n").joined(separator: " ")
    }

    func unit(_ scope: UnitScope, _ lines: String, undoing: Bool? = nil) {
        store.database = .zero
        _ = store.unitReplies(scope, Self.commands(lines), undoing: undoing)
    }

    private static func commands(_ lines: String) -> [[[UInt8]]] {
        lines.split(separator: ";").map { $0.split(separator: " ").map { Array($0.utf8) } }
    }

    func effects() -> [String] { text.next(tape) }

    func append(_ new: KeyEvents) {
        new.forEach { event, key in
            if case .allLost = event { events.append("all lost") }
            guard case .notification(let name, let database) = event else { return }
            events.append(
                "\(database?.index ?? -1) \(name) \(String(decoding: key, as: UTF8.self))")
        }
    }

    /// A store without a topology gets the same keys from the effects.
    func expectReplicaIsEqual() throws {
        let replica = StoreHarness(partitionCount: 2)
        replica.keyspace.take(.replica)
        var reader = EffectReader()
        let count = try reader.apply(tape.bytes, to: replica)
        #expect(count == tape.bytes.count)
        let own = store.keyspace
        let other = replica.keyspace
        for slot in (0..<8).map({ HashSlot($0)! }) {
            #expect(own.digest(of: slot).digest == other.digest(of: slot).digest, "\(slot)")
        }
        #expect(own.storedKeyCount() == other.storedKeyCount())
        store.checkInvariants()
        replica.checkInvariants()
    }
}

/// The store in the keyspace `databases` (see "Databases" in Keyspace/DESIGN.md).
@Suite struct DatabaseTests {
    private let primary = Primary()
    private let first = UnitScope.slot(Database.zero.slot)

    // MARK: Effects

    @Test func `the head of a unit names its database`() throws {
        primary.send(3, "MSET a 1 b 2; PEXPIRE a 10")
        primary.unit(first, "SET a 1; RENAME a b")
        let waiter = BlockedClient(primary.store, "BLPOP x list 0")
        primary.send(0, "RPUSH list 1")
        #expect(primary.store.keyspace.expireSome(now: .max, limit: 9) == 1)
        #expect(
            primary.effects() == [
                "db3: MSET a 1 b 2", "db3: PEXPIREAT a 1700000000010", "db0: SET a 1; RENAME a b",
                "db0: RPUSH list 1; LPOP list", "db3: DEL a",
            ])
        #expect(waiter.served == ["list", "1"])
        try primary.expectReplicaIsEqual()
    }

    @Test func `a unit that holds all slots names each database that it changes`() throws {
        primary.send(4, "SET old 1 PX 5")
        primary.store.now += 10
        _ = primary.effects()
        primary.unit(.allSlots, "DBSIZE; SELECT 2; SET a 1; SET b 2")
        primary.unit(.allSlots, "SET a 1; SELECT 4; GET old; SELECT 0; DEL a")
        primary.unit(.allSlots, "SET a 1; FLUSHALL; SET b 1")
        primary.unit(.allSlots, "FLUSHALL; SELECT 1; SET c 1")
        #expect(
            primary.effects() == [
                "db2: SET a 1; SET b 2",
                "all: SELECT 0; SET a 1; SELECT 4; DEL old; SELECT 0; DEL a",
                "all: SELECT 0; SET a 1; FLUSHALL; SET b 1", "all: FLUSHALL; SELECT 1; SET c 1",
            ])
        try primary.expectReplicaIsEqual()
    }

    @Test func `such a unit is divided by database`() throws {
        primary.send(1, "SET x 1")
        let start = primary.tape.bytes.count + EffectHead.byteCount
        primary.unit(.allSlots, "SET a 1; FLUSHALL; SET b 1; SELECT 1; SET c 1; FLUSHDB; SET d 1")
        var reader = EffectReader()
        let (units, removesAll) = primary.tape.bytes[start...].withUnsafeBytes {
            reader.divideAfterFlush($0, over: .all)
        }
        let copy = StoreHarness()
        let tape = EffectTape()
        copy.keyspace.setSink(tape)
        _ = try reader.apply(units, to: copy)
        var text = TapeText()
        #expect(
            text.next(tape) == ["db0: SET b 1", "db1: SET c 1; FLUSHDB; SET d 1"] && removesAll)
    }

    @Test(arguments: [
        (KeyspaceKind.slots, "SET a 1"), (.slots, "FLUSHDB"), (.databases, "FLUSHALL"),
        (.databases, "SELECT 1"), (.databases, "DBSIZE"), (.databases, "PING"),
    ])
    func `a command that does not fit its head is refused`(keyspace: KeyspaceKind, line: String) {
        let words = line.split(separator: " ")
        let body = "*\(words.count)\r\n" + words.map { "$\($0.count)\r\n\($0)\r\n" }.joined()
        var unit: [UInt8] = []
        unit.addUnit(.commands, in: HashSlot(3)!, of: keyspace, Array(body.utf8))
        #expect(throws: EffectError.malformed) {
            var reader = EffectReader()
            _ = try reader.apply(unit, to: StoreHarness())
        }
    }

    // MARK: Commands

    @Test func `commands without keys see only the selected database`() {
        primary.send(0, "MSET a 1 b 2")
        primary.send(4, "SET c 3 PX 5000")
        #expect(primary.send(4, "DBSIZE") == ":1" && primary.send(0, "DBSIZE") == ":2")
        #expect(primary.send(4, "KEYS *") == "*1 $1 c")
        #expect(primary.send(4, "SCAN 0") == "*2 $1 0 *1 $1 c")
        #expect(primary.send(4, "RANDOMKEY") == "$1 c" && primary.send(1, "RANDOMKEY") == "$-1")
        let lines = primary.store.keyspace.databaseStatistics(now: primary.store.now).map {
            "\($0.database) \($0.keyCount) \($0.expiringKeyCount) \($0.meanMilliseconds)"
        }
        #expect(lines == ["0 2 0 0", "4 1 1 5000"])
    }

    @Test func `a scan finds each key of its database`() {
        for number in 0..<300 { primary.send(number % 2 * 4, "SET k\(number) 1") }
        var cursor = "0"
        var found = Set<String>()
        repeat {
            let words = bulks(primary.store.send("SCAN", cursor))
            cursor = words[0]
            found.formUnion(words.dropFirst())
        } while cursor != "0"
        #expect(found == Set(stride(from: 1, to: 300, by: 2).map { "k\($0)" }))
    }

    @Test func `no command crosses databases`() throws {
        #expect(primary.send(20, "SET a 1; COPY a b DB 20") == ":1")
        #expect(primary.send(20, "COPY a c DB 0").hasPrefix("-ERR COPY to another database"))
        #expect(primary.send(20, "COPY a c DB -1") == "-ERR DB index is out of range")
        #expect(primary.send(20, "MOVE a 1").hasPrefix("-ERR MOVE is not supported"))
        try primary.expectReplicaIsEqual()
    }

    @Test func `notifications carry the database`() {
        let keyspace = primary.store.keyspace
        let classes = NotificationClasses(letters: "EA")!
        keyspace.reportEvents(to: primary, notifying: classes, tracksKeys: true)
        primary.send(4, "SET a 1; PEXPIRE a 1")
        primary.unit(.allSlots, "SET b 1; SELECT 1; DEL c; SET c 1; FLUSHDB")
        _ = keyspace.expireSome(now: .max, limit: 9)
        #expect(
            primary.events == [
                "4 set a", "4 expire a", "0 set b", "1 set c", "all lost", "4 expired a",
            ])
    }

    // MARK: FLUSHDB

    @Test func `a flush empties one database, and changes only its watches and waiters`() throws {
        for database in [4, 0] { primary.send(database, "SET a 1; XGROUP CREATE s g $ MKSTREAM") }
        let keyspace = primary.store.keyspace
        let watches = [("a", 0), ("absent", 0), ("a", 4)].map { key, slot in
            Array(key.utf8).withUnsafeBytes { keyspace.watch($0, in: HashSlot(slot)!, now: 0) }
        }
        let reader = BlockedClient(primary.store, "XREADGROUP GROUP g c BLOCK 0 STREAMS s >")
        let popper = BlockedClient(primary.store, "BLPOP list 0")
        _ = primary.effects()
        #expect(primary.send(0, "FLUSHDB; FLUSHDB ASYNC") == "+OK")
        #expect(primary.effects() == ["db0: FLUSHDB"])
        #expect(primary.send(0, "DBSIZE") == ":0" && primary.send(4, "DBSIZE") == ":2")
        let unchanged = keyspace.withUnit(.allSlots) { unit in
            watches.map { unit.isUnchanged($0, now: 0) }
        }
        #expect(unchanged == [false, true, true] && reader.isWoken && !popper.isWoken)
        try primary.expectReplicaIsEqual()
        keyspace.take(.replica)
        #expect(primary.send(4, "FLUSHDB").hasPrefix("-") && primary.send(4, "DBSIZE") == ":2")
    }

    @Test(arguments: [
        "SET a 2; FLUSHDB; SET a 3; SET b 1; FLUSHDB; SET c 1", "FLUSHDB; FLUSHALL; SET a 2",
        "FLUSHALL; SET a 2; FLUSHDB", "FLUSHDB; HSETEX h PX 99 FIELDS 1 g 1; DEL h",
        "SET a 2; SELECT 4; SET a 3; FLUSHDB",
    ])
    func `a unit with flushes is undone whole, or stays whole`(lines: String) throws {
        for database in [0, 4] {
            primary.send(database, "SET a 1 EX 99; HSETEX h PX 9 FIELDS 1 f 1")
        }
        _ = primary.effects()
        primary.unit(.allSlots, lines, undoing: true)
        #expect(primary.effects() == [])
        try primary.expectReplicaIsEqual()
        _ = primary.store.keyspace.expireSome(now: primary.store.now + 10, limit: 9)
        #expect(primary.effects().sorted() == ["db0: DEL h", "db4: DEL h"])
        primary.unit(.allSlots, lines, undoing: false)
        #expect(primary.effects().count == 1)
        try primary.expectReplicaIsEqual()
    }

    @Test func `a script that holds one database can flush it`() throws {
        primary.send(0, "SET a 1")
        let unit = ScriptUnit(primary.store.keyspace.partitions)
        let report = FlushReport()
        var reply = ReplyWriter()
        unit.hold(first)
        for (name, database) in [("DBSIZE", 0), ("FLUSHDB", 0), ("FLUSHDB", 1), ("FLUSHALL", 0)] {
            withCommandFrame([Array(name.utf8)]) { frame in
                let id = CommandTable.standard.resolve(frame, into: &reply)!
                var call = KeyspaceCall(
                    id, frame, slot: HashSlot(0)!, in: Database(database), now: 1)
                call.flushReport = .passUnretained(report)
                unit.executeWithoutKeys(call, into: &reply)
            }
        }
        unit.commit()
        unit.release()
        let replies = String(decoding: reply.bytes, as: UTF8.self).split(separator: "\r\n")
        #expect(replies.map { String($0.prefix(4)) } == [":1", "+OK", "-ERR", "-ERR"])
        #expect(report.keyCount == 1 && primary.effects().last == "db0: FLUSHDB")
    }

    /// One thread uses it (hence unchecked).
    private final class Postponed: @unchecked Sendable {
        var work: [(keyCount: Int, free: @Sendable () -> Void)] = []
    }

    @Test(arguments: [false, true])
    func `a large database is not freed under its lock`(sharesPartition: Bool) {
        let keyspace = primary.store.keyspace
        let postponed = Postponed()
        keyspace.forEachPartition { $0.lazyFree = { postponed.work.append(($0, $1)) } }
        if sharesPartition { primary.send(4, "SET other 1") }
        let before = keyspace.bytesUsed()
        for number in 0..<2_000 { primary.send(0, "SET k\(number) 1 EX 100") }
        #expect(primary.send(0, "FLUSHDB; DBSIZE") == ":0")
        primary.store.checkInvariants()
        #expect(postponed.work.map(\.keyCount) == (sharesPartition ? [] : [2_000]))
        for work in postponed.work { work.free() }
        #expect(keyspace.dropOutdated(since: .zero, count: .max) == (sharesPartition ? 976 : 0))
        #expect(keyspace.bytesUsed() < before + 1_000)
    }

    @Test func `a flushed database in a shared partition gets a quarter of a thread's time`() {
        let keyspace = primary.store.keyspace
        primary.send(4, "SET other 1")
        let before = keyspace.bytesUsed()
        primary.send(0, "MSET " + (0..<2_000).map { "k\($0) 1" }.joined(separator: " "))
        primary.send(0, "FLUSHDB")
        var time = Instant.zero
        func step(_ kind: KeyspaceKind) -> Duration? {
            OutdatedKeyPace.step(in: keyspace, of: kind, lifetime: .zero) {
                time = time.advanced(by: .milliseconds(1))
                return time
            }
        }
        // The flush has left 976 keys, and a step of two milliseconds frees 256.
        #expect(step(.slots) == nil)
        #expect(step(.databases) == .milliseconds(6))
        #expect(step(.databases) == .milliseconds(6))
        _ = step(.databases)
        #expect(step(.databases) == nil)
        #expect(keyspace.bytesUsed() < before + 1_000)
    }

    @Test func `a flush leaves the effects that wait for a copy to another thread`() {
        let keyspace = primary.store.keyspace
        let postponed = Postponed()
        keyspace.forEachPartition { $0.lazyFree = { postponed.work.append(($0, $1)) } }
        for number in 0..<100 { primary.send(0, "SET k\(number) 1") }
        var cursor = SlotCursor()
        var part: [UInt8] = []
        _ = keyspace.copyKeys(of: Database.zero.slot, from: &cursor, byteLimit: 1, into: &part)
        let value = String(repeating: "v", count: 10_000)
        for _ in 0..<30 { _ = primary.store.send("SET", "hot", value) }
        #expect(keyspace.memory().snapshots > 300_000)
        primary.send(0, "FLUSHDB")
        #expect(postponed.work.count == 1 && keyspace.memory().snapshots == 0)
        for work in postponed.work { work.free() }
    }

    // MARK: Setting aside

    @Test func `diverged writes and their keys are set aside with their databases`() {
        primary.send(1, "SET a 1")
        primary.unit(.allSlots, "SET a 2; SELECT 1; DEL a; SET b 3")
        let writes = primary.tape.bytes.withUnsafeBytes(DivergedWrites.init)
        let lines = String(decoding: writes.text, as: UTF8.self).filter { $0 != "\"" }
        #expect(
            lines.split(separator: "\n") == [
                "1 SELECT 1", "1 SET a 1", "2 SELECT 0", "2 SET a 2", "2 SELECT 1", "2 DEL a",
                "2 SET b 3",
            ])
        let keys = primary.store.keyspace.commands(creatingKeysOf: writes, byteLimit: .max)
        let words = bulks(String(decoding: keys.commands, as: UTF8.self))
        let starts = words.indices.filter { ["SELECT", "RESTORE"].contains(words[$0]) }
        #expect(
            starts.map { "\(words[$0]) \(words[$0 + 1])" } == [
                "SELECT 0", "RESTORE a", "SELECT 1", "RESTORE b",
            ])
    }
}
