import EmberCluster
import Keyspace
import RESPCodec
import Testing

/// A stream of effects in memory.
final class EffectTape: EffectSink, @unchecked Sendable {
    private(set) var bytes: [UInt8] = []
    private(set) var unitCount = 0
    var offset: UInt64 { UInt64(bytes.count) }

    func append(_ unit: EffectUnit) -> UInt64 {
        let before = bytes.count
        unit.forEachPart { bytes += $0 }
        precondition(bytes.count - before == unit.byteCount, "a unit of another size than it says")
        unitCount += 1
        return offset
    }
}

/// The commands of each unit since the last call, as `slot: WORD WORD; WORD …`.
struct TapeText {
    private var position = 0

    mutating func next(_ tape: EffectTape) -> [String] {
        var units: [String] = []
        while position < tape.bytes.count {
            let unit = tape.bytes[position...].withUnsafeBytes { bytes in
                let head = EffectHead(bytes)!
                position += EffectHead.byteCount + head.bodyByteCount
                let body = UnsafeRawBufferPointer(
                    rebasing: bytes[EffectHead.byteCount...].prefix(head.bodyByteCount))
                let slotsText =
                    head.database.map { "db\($0)" } ?? head.slot.map { "\($0)" } ?? "all"
                guard head.kind == .commands else {
                    return "\(slotsText): \(head.kind) \(body.first.map { "\($0)" } ?? "none")"
                }
                return "\(slotsText): \(commands(body).joined(separator: "; "))"
            }
            units.append(unit)
        }
        return units
    }

    private func commands(_ body: UnsafeRawBufferPointer) -> [String] {
        var parser = RequestParser()
        var commands: [String] = []
        var position = 0
        while position < body.count {
            let rest = UnsafeRawBufferPointer(rebasing: body[position...])
            guard case .request(let frame, let count) = parser.next(rest) else {
                return commands + ["???"]
            }
            commands.append(
                (0..<frame.count).map { String(decoding: frame[$0], as: UTF8.self) }
                    .joined(separator: " "))
            position += count
        }
        return commands
    }
}

@Suite struct EffectTests {
    /// The effects of the commands, in slot 0.
    private func effects(
        after setup: [String] = [], of commands: [String]..., later: Int64 = 0
    ) -> [String] {
        var store = StoreHarness()
        store.usesOneSlot = true
        store.now = 1_000
        if !setup.isEmpty { _ = store.send(setup) }
        let tape = EffectTape()
        store.keyspace.setSink(tape)
        store.now += later
        for command in commands { _ = store.send(command) }
        var text = TapeText()
        return text.next(tape)
    }

    @Test func `effects say what was done, with absolute times`() {
        #expect(effects(of: ["SET", "k", "v"]) == ["0: SET k v"])
        #expect(effects(of: ["set", "k", "v", "EX", "2"]) == ["0: SET k v PXAT 3000"])
        #expect(effects(of: ["SETEX", "k", "2", "v"]) == ["0: SET k v PXAT 3000"])
        #expect(effects(of: ["SETNX", "k", "v"]) == ["0: SET k v"])
        #expect(effects(of: ["APPEND", "k", "v"]) == ["0: APPEND k v"])
        #expect(effects(of: ["MSET", "a", "1", "b", "2"]) == ["0: MSET a 1 b 2"])
        let expiring = ["SET", "k", "7", "PX", "500"]
        #expect(effects(after: expiring, of: ["INCR", "k"]) == ["0: SET k 8 PXAT 1500"])
        #expect(effects(after: expiring, of: ["GETDEL", "k"]) == ["0: DEL k"])
        #expect(effects(after: expiring, of: ["GETSET", "k", "v"]) == ["0: SET k v"])
        #expect(effects(after: expiring, of: ["PERSIST", "k"]) == ["0: PERSIST k"])
        #expect(effects(after: expiring, of: ["EXPIRE", "k", "1"]) == ["0: PEXPIREAT k 2000"])
        #expect(effects(after: expiring, of: ["EXPIRE", "k", "-1"]) == ["0: DEL k"])
        #expect(
            effects(after: expiring, of: ["SET", "k", "v", "KEEPTTL"]) == ["0: SET k v PXAT 1500"])
        #expect(effects(after: expiring, of: ["FLUSHALL"]) == ["all: FLUSHALL"])
        #expect(
            effects(after: ["MSET", "a", "1", "b", "2"], of: ["DEL", "a", "x", "b"])
                == ["0: DEL a; DEL b"])
    }

    @Test func `a command that changes nothing has no effect`() {
        for command in [
            ["GET", "k"], ["SET", "k", "v", "NX"], ["SETNX", "k", "v"], ["INCR", "k"],
            ["DEL", "x"], ["PERSIST", "k"], ["EXPIRE", "x", "1"], ["GETDEL", "x"],
            ["SET", "x", "v", "XX"], ["MSET", "a"], ["SET", "k", "v", "EX", "0"],
        ] {
            #expect(effects(after: ["SET", "k", "text"], of: command) == [], "\(command)")
        }
        #expect(effects(of: ["FLUSHALL"]) == [])
    }

    @Test func `an expired key is removed by a DEL, in the unit of the command that met it`() {
        let expiring = ["SET", "k", "7", "PX", "500"]
        #expect(effects(after: expiring, of: ["GET", "k"], later: 501) == ["0: DEL k"])
        #expect(
            effects(after: expiring, of: ["APPEND", "k", "v"], later: 501)
                == ["0: DEL k; APPEND k v"])
        #expect(effects(after: expiring, of: ["GET", "k"], later: 500) == [])
    }

    @Test func `a client's own request is propagated as it came`() {
        let store = StoreHarness()
        let tape = EffectTape()
        store.keyspace.setSink(tape)
        let request = Array("*3\r\n$3\r\nsEt\r\n$1\r\nk\r\n$2\r\n\r\n\r\n".utf8)
        #expect(store.send(raw: request) == "+OK\r\n")
        #expect(Array(tape.bytes.dropFirst(EffectHead.byteCount)) == request)
        #expect(store.send(line: "set  k  \"a b\"") == "+OK\r\n")
        var text = TapeText()
        #expect(text.next(tape).last == "\(keySlot("k")): set k a b")
    }

    @Test func `a unit of several commands propagates one unit, in order`() {
        let store = StoreHarness()
        let tape = EffectTape()
        store.keyspace.setSink(tape)
        _ = store.unit(.slot(keySlot("k")), ["SET", "k", "1"], ["INCR", "k"], ["GET", "k"])
        _ = store.unit(.slot(keySlot("k")), ["GET", "k"])
        _ = store.unit(
            .allSlots, ["SET", "a", "1"], ["SET", "b", "2"], ["FLUSHALL"], ["SET", "c", "3"])
        _ = store.send("SET", "b", "4")
        var text = TapeText()
        #expect(
            text.next(tape) == [
                "\(keySlot("k")): SET k 1; SET k 2",
                "all: SET a 1; SET b 2; FLUSHALL; SET c 3",
                "\(keySlot("b")): SET b 4",
            ])
    }

    @Test func `the active step propagates each key that it removes`() {
        var store = StoreHarness()
        _ = store.send("SET", "a", "1", "PX", "1")
        _ = store.send("SET", "b", "1", "PX", "2")
        let tape = EffectTape()
        store.keyspace.setSink(tape)
        store.now += 10
        #expect(store.keyspace.expireSome(now: store.now, limit: 10) == 2)
        var text = TapeText()
        #expect(
            text.next(tape).sorted()
                == ["\(keySlot("b")): DEL b", "\(keySlot("a")): DEL a"].sorted())
    }

    // MARK: Replicas

    @Test func `a replica hides what has expired and waits for the primary's DEL`() {
        var store = StoreHarness()
        _ = store.send("SET", "k", "1", "PX", "5")
        _ = store.send("SET", "stays", "1")
        store.keyspace.take(.replica)
        let tape = EffectTape()
        store.keyspace.setSink(tape)
        store.now += 6
        #expect(store.keyspace.nextExpiry() == nil)
        #expect(store.keyspace.expireSome(now: store.now, limit: 10) == 0)
        #expect(store.send("GET", "k") == "$-1\r\n")
        #expect(store.send("PTTL", "k") == ":-2\r\n")
        #expect(store.send("KEYS", "*") == "*1\r\n$5\r\nstays\r\n")
        #expect(bulks(store.send("SCAN", "0", "COUNT", "100000")) == ["0", "stays"])
        #expect(store.send("RANDOMKEY") == "$5\r\nstays\r\n")
        #expect(store.send("DBSIZE") == ":2\r\n")
        #expect(store.send("SET", "k", "2").hasPrefix("-CLUSTERDOWN "))
        #expect(store.send("FLUSHALL").hasPrefix("-CLUSTERDOWN "))
        #expect(tape.bytes.isEmpty)
        store.keyspace.take(.primary)
        #expect(store.keyspace.nextExpiry() == store.now - 1)
        #expect(store.send("GET", "k") == "$-1\r\n")
        #expect(store.send("DBSIZE") == ":1\r\n")
        #expect(tape.unitCount == 1)
    }

    @Test func `a replica applies what its primary did, whatever the time is here`() throws {
        let primary = StoreHarness()
        var replica = StoreHarness(partitionCount: 8, seed: 9)
        let tape = EffectTape()
        let copy = EffectTape()
        primary.keyspace.setSink(tape)
        replica.keyspace.take(.replica)
        replica.keyspace.setSink(copy)
        replica.now += 1_000_000
        _ = primary.send("SET", "t1", "a", "PX", "5")
        _ = primary.send("APPEND", "t1", "b")
        _ = primary.send("FLUSHALL")
        _ = primary.send("SET", "t1", "c", "PX", "5")
        _ = primary.send("APPEND", "t1", "d")
        var reader = EffectReader()
        #expect(try reader.apply(tape.bytes, to: replica) == tape.bytes.count)
        #expect(replica.send("GET", "t1") == "$-1\r\n")
        #expect(primary.differences(from: replica) == [])
        #expect(copy.bytes == tape.bytes, "a replica's own stream is its primary's")
        replica.now = primary.now
        #expect(replica.send("GET", "t1") == "$2\r\ncd\r\n")
    }

    @Test func `units are applied when they are whole, and bad ones are refused`() throws {
        let primary = StoreHarness()
        let tape = EffectTape()
        primary.keyspace.setSink(tape)
        _ = primary.send("SET", "a", "1")
        let first = tape.bytes.count
        _ = primary.send("SET", "b", "2")
        let replica = StoreHarness()
        var reader = EffectReader()
        for count in 0..<tape.bytes.count {
            let applied = try reader.apply(Array(tape.bytes[..<count]), to: replica)
            #expect(applied == (count < first ? 0 : first))
        }
        #expect(replica.send("EXISTS", "b") == ":0\r\n")
        // Whatever a byte is changed to, the store survives it.
        var refused = 0
        for index in tape.bytes.indices {
            var damaged = tape.bytes
            damaged[index] ^= 0x15
            do { _ = try reader.apply(damaged, to: replica) } catch { refused += 1 }
        }
        #expect(refused > tape.bytes.count / 2)
        replica.checkInvariants()
    }

    // MARK: Copies and digests

    @Test func `a digest depends on keys, values and expiry times, not on their order`() {
        func digest(_ commands: [String]...) -> SlotDigest {
            var store = StoreHarness(seed: UInt64(commands.count))
            store.usesOneSlot = true
            for command in commands { _ = store.send(command) }
            return store.keyspace.digest(of: HashSlot(0)!).digest
        }
        let digests = [
            digest(), digest(["SET", "a", "1"]), digest(["SET", "a", "2"]),
            digest(["SET", "b", "1"]),
            digest(["SET", "a", "1", "PXAT", "9999999999999"]),
            digest(["SET", "a", "1", "PXAT", "9999999999998"]), digest(["SET", "a1", ""]),
            digest(["SET", "a", "1"], ["SET", "b", "1"]), digest(["MSET", "a", "2", "b", "2"]),
        ]
        #expect(Set(digests).count == digests.count)
        #expect(
            digest(["SET", "a", "1"], ["SET", "b", "2"])
                == digest(
                    ["SET", "b", "3"], ["SET", "c", "3"], ["DEL", "c"],
                    ["MSET", "a", "1", "b", "2"]))
    }

    /// Copies the slot to an empty store, 500 bytes at a time. Both must have the same keys then.
    ///
    /// - Parameter write: Called after each part, with its number from 1.
    /// - Returns: The number of bytes of each part.
    private func copy(
        _ slot: HashSlot, of primary: inout StoreHarness, _ tape: EffectTape,
        write: (Int, inout StoreHarness) -> Void
    ) throws -> [Int] {
        let replica = StoreHarness()
        replica.keyspace.beginLoading()
        var reader = EffectReader()
        // Later effects are applied from the offset of the first part on, each part at its own.
        var applied = Int(tape.offset)
        var cursor = SlotCursor()
        var sizes: [Int] = []
        repeat {
            var part: [UInt8] = []
            let offset = Int(
                primary.keyspace.copyKeys(
                    of: slot, from: &cursor, byteLimit: 500, withGeneration: true, into: &part))
            _ = try reader.apply(Array(tape.bytes[applied..<offset]), to: replica)
            applied = offset
            _ = try reader.apply(part, to: replica)
            sizes.append(part.count)
            write(sizes.count, &primary)
        } while !cursor.isAtEnd
        _ = try reader.apply(Array(tape.bytes[applied...]), to: replica)
        let own = primary.keyspace
        let others = replica.keyspace
        #expect(own.digest(of: slot).digest == others.digest(of: slot).digest)
        return sizes
    }

    @Test func `a large value is copied in pieces, whatever clients do with it`() throws {
        var primary = StoreHarness()
        let tape = EffectTape()
        primary.keyspace.setSink(tape)
        let value = String(repeating: "0123456789", count: 10_000)
        for name in ["left alone", "appended to", "removed", "replaced", "expiring"] {
            _ = primary.send("SET", "{t1}\(name)", value)
        }
        let sizes = try copy(keySlot("t1"), of: &primary, tape) { number, store in
            if number % 10 == 0 { _ = store.send("APPEND", "{t1}appended to", "x") }
            if number == 120 { _ = store.send("DEL", "{t1}removed") }
            if number % 40 == 0 { _ = store.send("SET", "{t1}replaced", value + "\(number)") }
            if number == 60 { _ = store.send("PEXPIREAT", "{t1}expiring", "9999999999999") }
        }
        #expect(sizes.count > 150)
        // Only the effects of the clients' own `SET`s are larger than a piece.
        #expect(sizes.prefix(200).allSatisfy { $0 < 3_000 })
    }
}

extension EffectTests {
    /// Packing a key removes it if it has expired, and no later command propagates that.
    @Test func `replicas hear that a key which was to leave has expired`() throws {
        var primary = StoreHarness(partitionCount: 1, seed: 1)
        let replica = StoreHarness(partitionCount: 1, seed: 2)
        let tape = EffectTape()
        primary.keyspace.setSink(tape)
        replica.keyspace.take(.replica)
        _ = primary.send("SET", "a", "1", "PX", "10")
        primary.now += 100
        #expect(primary.keyspace.pack(Array("a".utf8), in: keySlot("a"), now: primary.now) == nil)
        _ = primary.send("SET", "b", "1")
        var reader = EffectReader()
        #expect(try reader.apply(tape.bytes, to: replica) == tape.bytes.count)
        #expect(primary.differences(from: replica) == [])
    }
}

extension EffectReader {
    mutating func apply(
        _ bytes: [UInt8], to store: borrowing StoreHarness,
        ignoring failures: ExpectedFailures = .never
    ) throws -> Int {
        let keyspace = store.keyspace
        return try bytes.withUnsafeBytes { try apply($0, to: keyspace, ignoring: failures) }
    }
}

extension StoreHarness {
    /// Slots of ``RandomWriter`` whose keys differ; and slot 0 when the number of all keys does.
    func differences(from other: borrowing StoreHarness) -> [HashSlot] {
        let own = keyspace
        let others = other.keyspace
        let different = RandomWriter.slots.filter {
            own.digest(of: $0).digest != others.digest(of: $0).digest
        }
        return different + (own.totalKeyCount() == others.totalKeyCount() ? [] : [HashSlot(0)!])
    }
}
