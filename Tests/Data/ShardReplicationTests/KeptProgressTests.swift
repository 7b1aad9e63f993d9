import EmberCluster
import Keyspace
import NodeDriver
import Testing
import WireCodec

@testable import ShardReplication

/// What a replica promises, and its disk (see "Replicas and failover" in
/// ShardReplication/DESIGN.md).
@Suite struct KeptProgressTests {
    /// A disk that keeps what the test lets it keep.
    private final class HeldDisk: StoreDisk {
        var kept: UInt64 = 0
        var admission = DiskAdmission.unlimited
        var room = Int.max
        let mayRewrite = false
        var spillDisk: (any SpillDisk)? { nil }

        func hasRoom(for byteCount: Int) -> Bool { byteCount <= room }
        func setAside(writes: [UInt8], commands: [UInt8], as number: UInt64) -> Bool { true }
        func reload() { Issue.record("no copy has broken off") }
        func fail(_ message: String) { Issue.record("\(message)") }
    }

    /// A primary, and a replica that has all its keys and gets this disk.
    private func shard(_ disk: HeldDisk, backlog: Int = 1 << 20) -> ShardWorld {
        let world = ShardWorld(nodes: 2, backlog: backlog)
        for index in 0..<200 { world.nodes[0].send("SET", "key\(index)", "\(index)") }
        world.lead(0, since: 1)
        #expect(world.converge(0))
        let store = world.nodes[1].replicator.store
        store.log.withBacklog { $0.journal = StoreJournal() }
        store.disk = disk
        return world
    }

    private func pass(_ world: ShardWorld, _ count: Int = 10) {
        for _ in 0..<count { world.pass(.milliseconds(50)) }
    }

    @Test func `a replica acknowledges what its disk has, and says so when there is more`() {
        let disk = HeldDisk()
        let world = shard(disk)
        let primary = world.nodes[0].replicator
        let replica = world.nodes[1].replicator
        primary.hasWaitingWrites = true
        let before = primary.store.offset
        world.nodes[0].send("SET", "key", "1")
        pass(world)
        let first = replica.store.journaled
        #expect(replica.store.offset == primary.store.offset)
        #expect(primary.replicas.map(\.acknowledged) == [before])
        let middle = primary.store.offset
        world.nodes[0].send("SET", "key", "2")
        pass(world)
        disk.kept = first
        replica.diskHasMore(at: world.now)
        world.pass(.zero)
        #expect(primary.replicas.map(\.acknowledged) == [middle])
        disk.kept = .max
        replica.diskHasMore(at: world.now)
        world.pass(.zero)
        #expect(primary.replicas.map(\.acknowledged) == [primary.store.offset])
    }

    /// Confined to the thread of its test.
    private final class Outlet: LinkOutlet, @unchecked Sendable {
        var sent: [[UInt8]] = []
        var takesMore = true

        func send(_ bytes: [UInt8]) -> Bool {
            sent.append(bytes)
            return takesMore
        }
    }

    @Test(arguments: [true, false])
    func `the thread that flushes acknowledges once, and only what is flushed`(takesMore: Bool)
        throws
    {
        let disk = HeldDisk()
        let world = shard(disk)
        let primary = world.nodes[0].replicator
        let replica = world.nodes[1].replicator
        replica.store.signature = JournalSignature(
            JournalWriter(place: .unknown, flushesFirst: true))
        primary.hasWaitingWrites = true
        world.nodes[0].send("SET", "key", "1")
        pass(world)
        let first = (offset: primary.store.offset, journaled: replica.store.journaled)
        world.nodes[0].send("SET", "key", "2")
        pass(world)
        let outlet = Outlet()
        outlet.takesMore = takesMore
        replica.delegateAcknowledgements { outlet }
        let log = replica.store.log
        #expect(log.acknowledge(flushed: first.journaled - 1))
        #expect(outlet.sent.isEmpty)
        disk.kept = first.journaled
        // A full connection needs the data thread.
        #expect(log.acknowledge(flushed: disk.kept) == takesMore)
        try #require(outlet.sent.count == 1)
        primary.receive(outlet.sent[0][...], on: primary.replicas[0].id, at: world.now)
        #expect(primary.replicas.map(\.acknowledged) == [first.offset])

        replica.diskHasMore(at: world.now)
        var repeated: [UInt8] = []
        replica.write(try #require(replica.primary).id, into: &repeated, limit: 100, at: world.now)
        #expect(repeated.isEmpty)
        disk.kept = .max
        #expect(!log.acknowledge(flushed: disk.kept))
        replica.diskHasMore(at: world.now)
        world.pass(.zero)
        #expect(primary.replicas.map(\.acknowledged) == [primary.store.offset])
    }

    @Test func `a new link reports nothing that the disk does not have`() {
        let disk = HeldDisk()
        let world = shard(disk)
        let primary = world.nodes[0].replicator
        world.nodes[0].send("SET", "key", "1")
        world.pass(.milliseconds(1))
        world.cutAll()
        pass(world)
        #expect(primary.replicas.map(\.replica?.node) == [nil])
        disk.kept = .max
        pass(world)
        #expect(primary.replicas.map(\.acknowledged) == [primary.store.offset])
        #expect(primary.totals.partialCount == 1)
    }

    @Test func `a replica without room for a copy keeps its keys, and says why`() {
        let disk = HeldDisk()
        disk.kept = .max
        disk.room = 100_000
        let world = shard(disk, backlog: 10_000)
        world.unreachable = [1]
        world.cutAll()
        let value = String(repeating: "v", count: 300_000)
        for index in 0..<3 { world.nodes[0].send("SET", "large\(index)", value) }
        world.unreachable = []
        pass(world, 100)
        let replica = world.nodes[1]
        #expect(replica.send("DBSIZE") == ":200\r\n")
        let end = replica.replicator.ended.last?.end.description ?? ""
        #expect(end.contains("no room for a full sync") && end.contains("'keys'"), "\(end)")
        disk.room = .max
        #expect(world.converge(0))
        #expect(replica.send("DBSIZE") == ":203\r\n")
    }

    @Test func `a replica with a full disk asks for no link until there is room`() {
        let disk = HeldDisk()
        disk.kept = .max
        let world = shard(disk)
        let replica = world.nodes[1].replicator
        disk.admission = .stalled
        world.cutAll()
        pass(world, 100)
        #expect(replica.primary == nil)
        #expect(replica.ended.map(\.end) == [.disconnected("cut"), .diskFull(waiting: 0)])
        #expect(world.nodes[1].send("DBSIZE") == ":200\r\n")
        disk.admission = .unlimited
        #expect(world.converge(0))
    }

    @Test func `a primary hears whether its replica has room for writes`() {
        let disk = HeldDisk()
        let world = shard(disk)
        pass(world)
        #expect(world.nodes[0].replicator.replicas.map(\.hasRoom) == [true])
        disk.admission = DiskAdmission(requestByteLimit: 0, admitsDeletions: true)
        pass(world)
        #expect(world.nodes[0].replicator.replicas.map(\.hasRoom) == [false])
    }

    @Test(arguments: [false, true])
    func `a replica without room takes over only if it must`(isGraceful: Bool) {
        let disk = HeldDisk()
        let world = shard(disk)
        let member = ShardMember(world.nodes[1].replicator)
        let target = isGraceful ? world.nodes[0].replicator.store.offset : nil
        let request = QuiesceRequest(shard: ShardWorld.shard, primarySince: 1, target: target)
        #expect(member.quiesce(request, at: world.now))
        pass(world, 4)
        #expect(member.quiescedReport?.isComplete == true)
        disk.admission = DiskAdmission(requestByteLimit: 0, admitsDeletions: true)
        #expect(member.quiescedReport?.isComplete == !isGraceful)
    }

    @Test func `a replica is stalled while its link is silent or missing`() {
        let disk = HeldDisk()
        let world = shard(disk)
        let member = ShardMember(world.nodes[1].replicator)
        pass(world)
        #expect(!member.isStalled(at: world.now))
        #expect(member.isStalled(at: world.now.advanced(by: .seconds(2))))
        world.cutAll()
        #expect(member.isStalled(at: world.now))
        #expect(!ShardMember(world.nodes[0].replicator).isStalled(at: world.now))
    }

    @Test(arguments: FeatureLevel.all)
    func `a primary whose log was cut does not overwrite a replica that has more`(
        level: FeatureLevel
    ) {
        let world = ShardWorld(nodes: 3)
        for node in world.nodes { node.replicator.store.log.withBacklog { $0.level = level } }
        world.lead(0, since: 1)
        #expect(world.converge(0))
        world.silent = [1]
        world.nodes[0].send("SET", "key", "1")
        pass(world)
        world.silent = []
        world.cutAll()
        world.nodes[1].replicator.store.cutBefore = .max
        world.lead(1, since: 2)
        pass(world, 100)
        #expect(world.nodes[2].send("GET", "key") == "$1\r\n1\r\n")
        #expect(world.nodes[1].replicator.ended.last?.end == .primaryLostKeys)
        #expect(world.nodes[2].replicator.hasPrimaryLostKeys)
        world.lead(2, since: 3)
        #expect(!world.nodes[2].replicator.hasPrimaryLostKeys)
    }

    @Test func `a part of a copy is not served without a disk either`() {
        let world = ShardWorld(nodes: 2)
        let value = String(repeating: "v", count: 1_000)
        for index in 0..<500 { world.nodes[0].send("SET", "key\(index)", value) }
        world.lead(0, since: 1)
        for _ in 0..<3 { world.pass(.milliseconds(1), limit: 50_000) }
        #expect((1..<500).contains(world.nodes[1].keyspace.storedKeyCount()))
        world.lead(1, since: 2, to: [1])
        #expect(world.nodes[1].send("DBSIZE") == ":0\r\n")
    }
}
