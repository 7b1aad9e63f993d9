import ArchiveReplay
import ClusterService
import DataPath
import EmberCluster
import RESPCodec
import Synchronization
import Testing
import WireCodec

@testable import Keyspace
@testable import NodeDriver
@testable import ShardReplication

private final class MarkedDisk: StoreDisk {
    var kept = UInt64.max
    var admission = DiskAdmission.unlimited
    let mayRewrite = false
    var spillDisk: (any SpillDisk)? { nil }

    func hasRoom(for byteCount: Int) -> Bool { true }
    func setAside(writes: [UInt8], commands: [UInt8], as number: UInt64) -> Bool { true }
    func reload() { Issue.record("no copy has broken off") }
    func fail(_ message: String) { Issue.record("\(message)") }
}

/// A driver of a cluster that archives its streams. Its clocks move when the test says so.
private final class MarkedNode {
    let ports: DrivenNode
    let disk = MarkedDisk()
    var now = Instant(nanoseconds: 1_000_000_000)
    var revision: Revision = 5
    var holdsLease = true
    var keyspace = KeyspaceKind.slots

    init(
        _ number: Int = 1, _ role: ReplicationAssignment.Role = .primary(isFollowed: true),
        _ settings: ClusterSettings = ClusterSettings(), clock: Int64 = 10_000
    ) {
        ports = DrivenNode(number, role, settings, at: now)
        ports.wallMilliseconds = clock
        driver.store.disk = disk
        driver.store.log.withBacklog { $0.journal = StoreJournal() }
        driver.marks.routing = { [unowned self] in
            let owned = OwnedSlots(
                number: revision, cluster: ClusterID(high: 1, middle: 1, low: 1),
                keyspace: keyspace, revision: revision, memberSince: 1, slots: .all,
                generations: SlotGenerations())
            return (owned, holdsLease)
        }
        driver.handle(.archiveStream(StreamAssignment(archived: nil)), at: now)
    }

    var driver: DataDriver<UnguardedPartitions, UnguardedBacklog> { ports.driver }

    func send(_ words: String...) { ports.node.send(words, now: ports.wallMilliseconds) }

    func pass(milliseconds: Int) {
        for _ in 0..<milliseconds / 50 {
            now = now.advanced(by: .milliseconds(50))
            ports.wallMilliseconds += 50
            driver.timerFired(at: now)
        }
    }

    /// Each mark as its kind and time, and each other unit as "write".
    var units: [String] {
        var units: [String] = []
        driver.store.log.withBacklog { $0.read(from: $0.start) }?.withUnsafeBytes { bytes in
            EffectHead.forEachUnit(in: bytes) { head, body in
                let mark = head.kind == .mark ? TimeMark(body: body) : nil
                units.append(mark.map { "\($0.kind) \($0.time)" } ?? "write")
            }
        }
        return units
    }

    var lastMark: TimeMark? { driver.store.log.withBacklog { $0.marks.last } }

    func ask<Value: Sendable>(_ task: (@escaping ArchiveTask.Reply<Value>) -> ArchiveTask) -> Value
    {
        let answers = Answers<Value>()
        driver.handle(
            .archive(task { value in answers.all.withLock { $0.append(value) } }), at: now)
        let all = answers.all.withLock { $0 }
        precondition(all.count == 1, "\(all.count) answers")
        return all[0]
    }

    var status: StreamStatus? { ask { .status(comparedWith: nil, $0) } }

    /// Carries bytes both ways until there are none.
    func exchange(with other: MarkedNode) {
        for _ in 0..<100 where !(ports.output + other.ports.output).isEmpty {
            for (from, to) in [(self, other), (other, self)] {
                let bytes = from.ports.output
                from.ports.output = []
                if let link = to.ports.link { to.driver.receive(bytes, on: link, at: to.now) }
            }
        }
    }

    func addReplica(_ settings: ClusterSettings = ClusterSettings()) -> MarkedNode {
        let replica = MarkedNode(2, .replica(of: TestNode.id(1)), settings, clock: 3_000)
        ports.link = driver.accept(.replication, at: now)
        exchange(with: replica)
        return replica
    }
}

private final class Answers<Value: Sendable>: Sendable {
    let all = Mutex<[Value]>([])
}

/// Marks of time in a shard's stream (see "The archive" in KeyArchive/DESIGN.md).
@Suite struct MarkTests {
    @Test func `marks come ten times a second with writes, and once without`() {
        let node = MarkedNode()
        node.send("SET", "a", "1")
        node.pass(milliseconds: 1_150)
        #expect(node.units == ["empty 10000", "write", "periodic 10100", "periodic 11100"])
        node.revision = 6
        node.driver.handle(.routingChanged, at: node.now)
        #expect(node.lastMark == TimeMark(.periodic, at: 11_150, revision: 6))
    }

    @Test(arguments: [(5, 5), (60_000, 100)])
    func `marks follow a short interval of segments, and no long one`(interval: Int, delay: Int) {
        let node = MarkedNode()
        let assignment = StreamAssignment(archived: nil, segmentInterval: .milliseconds(interval))
        node.driver.handle(.archiveStream(assignment), at: node.now)
        node.send("SET", "a", "1")
        let due = node.driver.marks.deadline(at: node.now)
        #expect(due == node.now.advanced(by: .milliseconds(delay)))
        node.driver.marks.advance(isLeading: true, at: due)
        #expect(node.lastMark?.kind == .periodic)
    }

    @Test(arguments: [(59_000, 1_000_001), (61_000, 939_000)] as [(Int64, Int64)])
    func `marks wait for a clock that goes back, unless that is far`(step: Int64, time: Int64) {
        let node = MarkedNode(clock: 1_000_000)
        node.ports.wallMilliseconds -= step
        node.send("SET", "a", "1")
        node.send("FLUSHALL")
        #expect(node.units == ["empty 1000000", "write", "flush \(time)", "write"])
    }

    @Test func `a lone primary sleeps again when the archive is off`() {
        let node = MarkedNode(1, .primary(isFollowed: false))
        node.send("SET", "a", "1")
        node.driver.handle(.archiveStream(nil), at: node.now)
        node.pass(milliseconds: 100)
        let mark = node.lastMark
        let count = node.ports.deadlines.count
        node.send("FLUSHALL")
        node.pass(milliseconds: 2_000)
        #expect(node.lastMark == mark && node.ports.deadlines.count == count && node.status == nil)
        node.send("SET", "a", "1")
        node.driver.handle(.archiveStream(StreamAssignment(archived: nil)), at: node.now)
        #expect(node.status?.first.mark == TimeMark(.periodic, at: 12_100, revision: 5))
    }

    @Test(arguments: ["lease", "stall", "full", "script", "failover"])
    func `a primary that is held up writes no mark`(by blocker: String) {
        let node = MarkedNode()
        switch blocker {
        case "lease": node.holdsLease = false
        case "stall": node.disk.admission = .stalled
        case "full": node.disk.admission = DiskAdmission(requestByteLimit: 0, admitsDeletions: true)
        case "script": node.ports.hasSlowScript = true
        default: node.driver.replicator.quiesce(now: node.now)
        }
        node.revision += 1
        node.pass(milliseconds: 1_100)
        #expect(node.units == ["empty 10000"] && node.status?.last.mark.time == 10_000)
    }

    @Test func `a deletion on a full disk gets its mark`() {
        let node = MarkedNode()
        node.send("SET", "a", "1")
        node.pass(milliseconds: 100)
        node.disk.admission = DiskAdmission(requestByteLimit: 0, admitsDeletions: true)
        node.send("DEL", "a")
        node.pass(milliseconds: 3_000)
        #expect(node.units.suffix(3) == ["periodic 10100", "write", "periodic 10200"])
    }

    @Test func `flushes of one millisecond share the mark before the first`() {
        let node = MarkedNode()
        for _ in 0..<2 {
            node.send("SET", "a", "1")
            node.send("FLUSHALL")
            #expect(node.driver.store.keyspace.lastFlushMarkTime == 10_001)
        }
        #expect(node.units == ["empty 10000", "write", "flush 10001", "write", "write", "write"])
        #expect(node.lastMark?.revision == 5)
        node.send("FLUSHDB")
        #expect(node.driver.store.keyspace.lastFlushMarkTime == nil)
    }

    @Test func `the flush of a database has its mark, also if another mark takes its time`() {
        let node = MarkedNode()
        node.keyspace = .databases
        node.revision = 6
        let store = node.driver.store
        node.pass(milliseconds: 1_000)
        let database = Database(1)!
        node.ports.node.send("SET", "a", "1", in: database)
        let report = FlushReport()
        store.keyspace.withUnit(.slot(database.slot)) { unit in
            var reply = ReplyWriter()
            withCommandFrame([Array("FLUSHDB".utf8)]) { frame in
                let id = CommandTable.standard.resolve(frame, into: &reply)!
                var call = KeyspaceCall(id, frame, slot: database.slot, in: database, now: 20_000)
                call.flushReport = .passUnretained(report)
                unit.execute(call, into: &reply)
            }
            store.log.withBacklog { _ = $0.mark(.periodic, at: 20_000, revision: 6) }
        }
        #expect(report.keyCount == 1 && report.markTime == 20_000)
        #expect(node.units.suffix(4) == ["write", "periodic 20000", "flush 20001", "write"])
    }

    @Test(arguments: [false, true])
    func `a transaction with a flush has the mark before it, unless it is undone`(isUndone: Bool) {
        let node = MarkedNode()
        node.driver.store.keyspace.withUnit(.allSlots) { unit in
            let savepoint = Savepoint()
            var reply = ReplyWriter()
            for words in [["SET", "a", "1"], ["FLUSHALL"], ["SET", "a", "2"]] {
                withCommandFrame(words.map { Array($0.utf8) }) { frame in
                    guard let id = CommandTable.standard.resolve(frame, into: &reply) else {
                        return
                    }
                    let call = KeyspaceCall(id, frame, slot: keySlot("a"), now: 10_050)
                    savepoint.execute(call, in: unit, into: &reply)
                }
            }
            if isUndone { savepoint.undo(in: unit) } else { savepoint.commit(in: unit) }
        }
        #expect(node.units.dropFirst() == (isUndone ? [] : ["flush 10050", "write"]))
    }

    @Test(arguments: [0, 1_000])
    func `a successor with a slow clock goes on behind the last mark`(milliseconds: Int) {
        let primary = MarkedNode()
        let replica = primary.addReplica()
        primary.pass(milliseconds: milliseconds)
        primary.exchange(with: replica)
        let assignment = ReplicationAssignment(
            .primary(isFollowed: true), of: ShardWorld.shard, since: 2,
            as: replica.driver.replicator.boot)
        let fork = replica.driver.store.offset
        replica.driver.handle(.follow(MemberAssignment(assignment)), at: replica.now)
        let former = primary.driver.store.histories?.current
        let status = replica.ask { .status(comparedWith: former, $0) }
        #expect(status?.first.mark.time == 10_001 + Int64(milliseconds))
        #expect(status?.first.start == fork && status?.commonEnd == fork)
    }

    @Test func `a replica that lacks only marks has no lag, and counts for WAIT`() {
        let primary = MarkedNode()
        _ = primary.addReplica()
        let written = primary.ports.effects.writtenOffset
        primary.pass(milliseconds: 1_500)
        let replica = primary.driver.replicator.status(at: primary.now)?.replicas.first
        #expect(replica?.lagBytes == 0 && replica?.lag == .zero)
        #expect(primary.units.count == 2 && primary.ports.effects.writtenOffset == written)
        var count: Int?
        primary.driver.wait(
            1, for: 1, through: primary.driver.store.offset, until: .distantFuture, at: primary.now
        ) { count = $0 }
        #expect(count == 1)
    }

    @Test func `a mark is archived when the disk and the replicas in sync have it`() {
        var settings = ClusterSettings()
        settings.durability = .sync
        settings.withoutReplicas = .degrade
        let primary = MarkedNode(1, .primary(isFollowed: true), settings)
        let replica = primary.addReplica(settings)
        primary.send("SET", "a", "1")
        primary.pass(milliseconds: 100)
        #expect(primary.status?.last.mark.time == 10_000)
        primary.disk.kept = primary.driver.store.journaled - 1
        primary.exchange(with: replica)
        #expect(primary.status?.last.mark.time == 10_000)
        primary.disk.kept += 1
        #expect(primary.status?.last.mark.time == 10_100 && replica.status == nil)
    }

    @Test func `writes wait from the pause to the point, or until the pause is over`() {
        let node = MarkedNode()
        #expect(node.ask { .pauseWrites(1, .milliseconds(450), $0) })
        #expect(node.ask { .markPoint(2, $0) } == nil && node.ports.effects.isThrottled)
        let cut = node.ask { .markPoint(1, $0) }
        #expect(cut?.mark.kind == .point && cut?.offset == node.driver.store.offset)
        #expect(!node.ports.effects.isThrottled)
        #expect(node.ask { .pauseWrites(3, .milliseconds(450), $0) })
        node.pass(milliseconds: 400)
        #expect(node.ports.effects.isThrottled)
        node.pass(milliseconds: 50)
        #expect(!node.ports.effects.isThrottled && node.ask { .markPoint(3, $0) } == nil)
        node.driver.stop(at: node.now)
        #expect(!node.ask { .pauseWrites(4, .seconds(1), $0) })
    }

    @Test func `members keep the stream from the archive's end, or from an earlier fork`() throws {
        let node = MarkedNode()
        func keptFrom() -> UInt64 { node.driver.store.log.withBacklog { $0.marks.keptFrom } }
        #expect(keptFrom() == 0)
        let history = try #require(node.driver.store.histories?.current)
        let archived = HistoryPosition(history: history, offset: 500)
        node.driver.handle(.archiveStream(StreamAssignment(archived: archived)), at: node.now)
        #expect(keptFrom() == 500)
        let fork = node.driver.store.offset
        let next = ReplicationAssignment(
            .primary(isFollowed: true), of: history.shard, since: 2, as: history.boot)
        node.driver.handle(.follow(MemberAssignment(next)), at: node.now)
        #expect(keptFrom() == fork)
        node.driver.handle(.archiveStream(nil), at: node.now)
        #expect(keptFrom() == .max)
    }
}
