import EmberCluster
import Keyspace
import RDBFormat
import TestKit
import Testing

@testable import KeyImport

@Suite struct ImportSessionTests {
    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func `whatever breaks, the cluster has what the source has`(seed: UInt64) throws {
        let world = try ImportWorld.following(seed: seed)
        for _ in 0..<60 {
            world.inject(world.chance(3) ? .ownSlotMove : .droppedConnection)
            world.run(steps: world.number(in: 1...40), isWriting: true)
        }
        try world.cutOver()
    }

    @Test func `a source that is back is not reported as silent while keys wait`() throws {
        let world = try ImportWorld.following()
        world.stallTargets()
        world.model.set("{0}1", to: "new")
        try world.run(until: { world.node.control.progress.waitingKeyCount > 0 })
        world.cut { $0.purpose == .stream(0) }
        #expect(world.node.control.progress.trouble?.contains("is not responding") == true)
        try world.run(until: { world.node.control.progress.trouble == nil })
        #expect(world.node.control.progress.waitingKeyCount > 0)
    }

    @Test func `a file ends the import when its last key is taken`() throws {
        var sample = RDBSample()
        sample.addKey("k", sample.string("1"))
        let state = try oneNode()
        let session = ImportSession(fileOf: sample.file.count, isPartial: false)
        session.follow(ImportRoutes(state))
        let time = ImportTime(Instant(nanoseconds: 1), unixMilliseconds: 1)
        let actions = session.tick(at: time)
        guard case .openFile(let file)? = actions.first, case .open(let node, _)? = actions.last
        else {
            Issue.record("\(actions)")
            return
        }
        let greeting = Array(TargetFence.requests.joined())
        #expect(session.opened(node, at: time) == [.send(node, greeting)])
        // The key waits until older connections are closed.
        #expect(session.received(sample.file, on: file, at: time).isEmpty)
        #expect(session.received(Array("+OK\r\n".utf8), on: node, at: time).isEmpty)
        #expect(session.received(Array(":0\r\n".utf8), on: node, at: time).count == 1)
        #expect(session.received(Array("+OK\r\n".utf8), on: node, at: time).isEmpty)
        let confirmation = request("WAIT", "0", "500") + request("DBSIZE")
        #expect(session.tick(at: time) == [.send(node, confirmation)])
        let replies = Array(":0\r\n:1\r\n".utf8)
        #expect(session.received(replies, on: node, at: time) == [.end(.finished)])
        #expect(session.progress.keyCount == 1)
    }

    @Test func `a primary that takes no more clients is tried again`() throws {
        var writer = KeyWriter()
        writer.write(ImportedKey([1], payload: nil))
        writer.receive(Array("-ERR max number of clients reached\r\n".utf8))
        #expect(try writer.next() == nil)
        #expect(try writer.takeRequests().isEmpty)
        #expect(writer.reset("closed").count == 1)
    }

    /// The replies are those to DEL, APPEND and twice EXPIRE.
    @Test(arguments: [
        ("-TRYAGAIN later\r\n-ERR too long\r\n:0\r\n:0\r\n", "TRYAGAIN later"),
        (":0\r\n:200000\r\n:1\r\n:0\r\n", "a large value was evicted while it was being imported"),
    ])
    func `a large value is sent again if a piece is refused or evicted`(
        replies: String, expected: String
    ) throws {
        let value = [UInt8](repeating: 120, count: 200_000)
        let payload = value.withUnsafeBytes { ValuePayload.dump($0) }
        var writer = KeyWriter()
        writer.write(ImportedKey([1], payload: payload))
        writer.receive(Array("+OK\r\n:0\r\n".utf8))
        #expect(try writer.next() == nil)
        _ = try writer.takeRequests()
        writer.receive(Array(replies.utf8))
        for _ in 0..<4 { _ = try writer.next() }
        let staging = String(decoding: LargeWrites.stagingKey(in: keySlot([1])), as: UTF8.self)
        #expect(try writer.takeRequests() == request("DEL", staging))
        writer.receive(Array(":1\r\n".utf8))
        guard case .returned(_, let reason)? = try writer.next() else {
            Issue.record("the key was not returned")
            return
        }
        #expect(reason == expected)
    }

    @Test(arguments: [false, true])
    func `a large value is not sent if its key exists and is kept`(exists: Bool) throws {
        let value = [UInt8](repeating: 120, count: 200_000)
        var writer = KeyWriter(keepsExisting: true)
        writer.write(ImportedKey([107], payload: value.withUnsafeBytes { ValuePayload.dump($0) }))
        writer.receive(Array("+OK\r\n:0\r\n".utf8))
        #expect(try writer.next() == nil)
        #expect(try writer.takeRequests() == request("EXISTS", "k"))
        writer.receive(Array(":\(exists ? 1 : 0)\r\n".utf8))
        _ = try writer.next()
        #expect(writer.isIdle == exists)
        #expect(try (writer.takeRequests().count > value.count) == !exists)
    }

    @Test func `a value that the primary cannot decode is a fault of the source`() throws {
        var writer = KeyWriter()
        writer.write(ImportedKey([1], payload: [0]))
        writer.receive(Array("+OK\r\n:0\r\n".utf8))
        #expect(try writer.next() == nil)
        _ = try writer.takeRequests()
        writer.receive(Array("-ERR Bad data format\r\n".utf8))
        #expect(throws: ImportError.malformedValue) { _ = try writer.next() }
    }

    @Test func `a file that ends too early is damaged`() throws {
        let file = RDBSample().file.dropLast()
        let session = ImportSession(fileOf: file.count, isPartial: false)
        session.follow(ImportRoutes(try oneNode()))
        let time = ImportTime(Instant(nanoseconds: 1), unixMilliseconds: 1)
        let first = try #require(session.tick(at: time).first)
        guard case .openFile(let link) = first else {
            Issue.record("\(first)")
            return
        }
        #expect(
            session.received(Array(file), on: link, at: time)
                == [.end(.failed(.rdb(.damaged(offset: file.count))))])
    }

    @Test func `errors of a source are short, have no password, and may pass`() {
        let text = "ERR unknown command 'AUTH', with args beginning with: 'secret'"
        let refusal = ImportError(text, isOfLogin: true)
        #expect(
            refusal
                == .refused(
                    "login failed with ERR; omit the password if the server does not require one"))
        #expect("\(ImportError(String(repeating: "x", count: 9_000)))".utf8.count < 300)
        #expect(ImportError("LOADING Redis is loading the dataset in memory").mayPass)
        #expect(!ImportError("WRONGTYPE").mayPass)
    }

    @Test func `a busy source is asked again, and large values come one by one`() throws {
        func requests(_ reader: inout ValueReader) -> Int {
            reader.takeRequests(at: .zero).count { $0 == UInt8(ascii: "*") } / 2
        }
        let now = ImportTime(.zero, unixMilliseconds: 0)
        var reader = ValueReader()
        for number in 0..<100 { reader.add(KeyName(Array("\(number)".utf8))) }
        let first = requests(&reader)
        #expect((1...20).contains(first))
        reader.receive(Array("-LOADING wait\r\n-LOADING wait\r\n".utf8))
        #expect(
            try reader.next(at: now)
                == .later(KeyName([0x30]), reason: "the source is busy: LOADING wait"))
        let value = [UInt8](repeating: 7, count: 20 << 20)
        reader.receive(Array("$\(value.count)\r\n".utf8) + value + Array("\r\n:-1\r\n".utf8))
        #expect(try reader.next(at: now) != nil)
        #expect(requests(&reader) == 0)
        for _ in 2..<first {
            reader.receive(Array("$-1\r\n:-2\r\n".utf8))
            #expect(try reader.next(at: now) != nil)
        }
        #expect((1..<first).contains(requests(&reader)))
    }
}

/// A cluster of one node that owns all slots.
func oneNode(_ keyspace: KeyspaceKind = .slots) throws -> ClusterState {
    var state = ClusterState(id: ClusterID(high: 1, middle: 2, low: 3))
    let node = NodeID(high: 1, middle: 0, low: 0)
    let address = NodeAddress(host: "h", respPort: 1, httpPort: 2, busPort: 3)
    _ = state.apply(.form(founder: node, address: address), at: 1)
    let slots = SlotAssignment(shard: ShardID(ofFirstPrimary: node), slots: SlotSet([.all]))
    #expect(state.apply(.assignSlots([slots]), at: 2) == .changed)
    state.settings.keyspace = keyspace
    return state
}
