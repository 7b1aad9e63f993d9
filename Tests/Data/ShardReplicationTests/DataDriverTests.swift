import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import NodeDriver
import Testing
import WireCodec

@testable import ShardReplication

/// Key files that flush when the test says so.
final class ManualDisk: KeyDiskPort {
    var flushed: UInt64 = 0
    private(set) var requested: UInt64 = 0
    let mayRewrite = false
    var followsCluster = false
    private(set) var flushesFirst = false

    func setFlushesFirst(_ flushesFirst: Bool) { self.flushesFirst = flushesFirst }
    func commit() -> Bool { true }
    func requestFlush(through byteCount: UInt64) { requested = byteCount }
    func requestRewriteStep() {}
}

/// Confined to the thread of its test.
private final class Outlet: LinkOutlet, @unchecked Sendable {
    private unowned let node: DrivenNode

    init(of node: DrivenNode) { self.node = node }

    func send(_ bytes: [UInt8]) -> Bool {
        node.output += bytes
        return node.takesBytes
    }
}

/// A driver whose ports remember what they are asked for. It has at most one link.
final class DrivenNode: DataPorts {
    let node: TestNode
    let effects = EffectProgress()
    /// Set by `init`, which has to pass `self`.
    private(set) var driver: DataDriver<UnguardedPartitions, UnguardedBacklog>!
    var link: DataLink?
    var takesBytes = true
    var hasUnreadBytes = false
    var hasSlowScript = false
    var output: [UInt8] = []
    private(set) var deadlines: [Instant] = []
    private(set) var proposals: [ClusterCommand] = []
    private(set) var pauseCount = 0
    /// How often the threads of clients have woken the data thread.
    var wakeCount = 0

    init(
        _ number: Int, _ role: ReplicationAssignment.Role, _ settings: ClusterSettings,
        backlog: Int = 1_000, at now: Instant
    ) {
        node = TestNode(number, boot: 1, backlog: backlog)
        driver = DataDriver(node.replicator, effects: effects, ports: self)
        node.replicator.store.log.onChange = { [unowned self] end, wakes in
            effects.write(through: end)
            if wakes { wakeCount += 1 }
        }
        let assignment = ReplicationAssignment(
            role, of: ShardWorld.shard, since: 1, as: node.replicator.boot)
        driver.handle(.follow(MemberAssignment(assignment, settings)), at: now)
    }

    func connect(_ link: DataLink, to node: NodeID) { self.link = link }
    func isWritable(_ link: DataLink) -> Bool { takesBytes }
    func send(_ bytes: [UInt8], on link: DataLink) { output += bytes }
    func lend(_ link: DataLink) -> (any LinkOutlet)? { takesBytes ? Outlet(of: self) : nil }
    func takeBack(_ link: DataLink) {}
    func hasInput(_ link: DataLink) -> Bool { hasUnreadBytes }
    func setReading(_ isReading: Bool, on link: DataLink) {}
    func close(_ link: DataLink, farewell: [UInt8]) { self.link = nil }
    var disk: (any KeyDiskPort)?
    func setTimer(to deadline: Instant) { deadlines.append(deadline) }
    var wallMilliseconds: Int64 = 0
    var serving: ServingState?
    func refreshedGate() -> ServingGate? { serving.map { ServingGate($0, at: .zero) } }
    func beginKeyWork(at now: Instant) -> Bool { !hasSlowScript }
    func endKeyWork() {}
    func giveWay() {}
    func propose(_ command: ClusterCommand) { proposals.append(command) }
    func claim(_ slots: SlotSet) {}
    func report(_ report: DataReport) { if case .paused = report { pauseCount += 1 } }
    func note(_ event: DataEvent) { if case .stepped = event { driver.checkInvariants() } }
}

@Suite struct DataDriverTests {
    private let now = Instant(nanoseconds: 1_000_000_000)

    private func linked(
        _ settings: ClusterSettings = ClusterSettings()
    ) -> (primary: DrivenNode, replica: DrivenNode) {
        let primary = DrivenNode(1, .primary(isFollowed: true), settings, at: now)
        let replica = DrivenNode(2, .replica(of: TestNode.id(1)), settings, at: now)
        primary.link = primary.driver.accept(.replication, at: now)
        exchange(primary, replica)
        return (primary, replica)
    }

    /// Carries bytes both ways until there are none. No time passes.
    private func exchange(_ first: DrivenNode, _ second: DrivenNode, at time: Instant? = nil) {
        for _ in 0..<100 where !(first.output + second.output).isEmpty {
            for (from, to) in [(first, second), (second, first)] {
                let bytes = from.output
                from.output = []
                if let link = to.link { to.driver.receive(bytes, on: link, at: time ?? now) }
            }
        }
    }

    @Test func `a replica that has caught up is proposed for the in-sync set without a tick`() {
        var settings = ClusterSettings()
        settings.durability = .sync
        let (primary, replica) = linked(settings)
        let members = [primary, replica].map {
            InSyncMember(node: $0.driver.replicator.node, boot: $0.driver.replicator.boot)
        }
        #expect(primary.proposals == [.setInSync(ShardWorld.shard, primarySince: 1, members)])
        #expect(replica.driver.replicator.caughtUpAt == now)
    }

    @Test func `a replica whose first link ends before a tick is awaited only briefly`() throws {
        var settings = ClusterSettings()
        settings.durability = .sync
        let primary = DrivenNode(1, .primary(isFollowed: true), settings, at: now)
        let replica = DrivenNode(2, .replica(of: TestNode.id(1)), settings, at: now)
        let members = [primary, replica].map {
            InSyncMember(node: $0.driver.replicator.node, boot: $0.driver.replicator.boot)
        }
        // After a handover, the log lists the replica before it has connected.
        let role = try #require(primary.driver.replicator.assignment)
        let assignment = MemberAssignment(role, inSync: [members[1]], settings)
        primary.driver.handle(.follow(assignment), at: now)
        let link = try #require(primary.driver.accept(.replication, at: now))
        primary.link = link
        exchange(primary, replica)

        primary.driver.closed(link, "the replica was killed", at: now)
        primary.driver.timerFired(at: now.advanced(by: .milliseconds(200)))
        #expect(primary.proposals == [.setInSync(ShardWorld.shard, primarySince: 1, [members[0]])])
    }

    /// Executes a write, and releases its reply as an I/O thread does.
    private func acknowledgeWrite(at primary: DrivenNode, byteCount: Int = 1) {
        primary.node.send("SET", "a", String(repeating: "v", count: byteCount))
        primary.effects.sendAll()
    }

    @Test func `a replica that keeps up gets each write without the data thread`() {
        let (primary, replica) = linked()
        acknowledgeWrite(at: primary)
        primary.wakeCount = 0
        acknowledgeWrite(at: primary)
        exchange(primary, replica)
        #expect(replica.driver.store.offset == primary.driver.store.offset)
        #expect(primary.wakeCount == 0)
        // The limit of writers has to move before they reach it.
        acknowledgeWrite(at: primary, byteCount: 200)
        #expect(primary.wakeCount == 1 && !primary.effects.isThrottled)
    }

    @Test func `a full link goes back to the data thread, until it has caught up`() throws {
        let (primary, replica) = linked()
        acknowledgeWrite(at: primary)
        primary.takesBytes = false
        primary.wakeCount = 0
        acknowledgeWrite(at: primary)
        let count = primary.output.count
        acknowledgeWrite(at: primary)
        #expect(primary.wakeCount == 1)
        primary.driver.handle(.effectsAppended, at: now)
        #expect(primary.output.count == count && !primary.driver.replicator.replicas[0].isLent)
        primary.takesBytes = true
        primary.driver.becameWritable(try #require(primary.link), at: now)
        acknowledgeWrite(at: primary)
        exchange(primary, replica)
        #expect(replica.driver.store.offset == primary.driver.store.offset)
    }

    private func pause(_ replica: DrivenNode, at time: Instant) {
        let request = QuiesceRequest(shard: ShardWorld.shard, primarySince: 1)
        let pause = PauseRequest(request, as: DataPauseID(rawValue: 1), resumeCount: 0)
        replica.driver.handle(.pause(pause), at: time)
    }

    @Test(arguments: [false, true], [60, 900])
    func `a paused replica that has stalled reads what has arrived`(isAskedAgain: Bool, stall: Int)
    {
        let (primary, replica) = linked()
        acknowledgeWrite(at: primary)
        pause(replica, at: now)
        replica.hasUnreadBytes = true
        let later = now.advanced(by: .milliseconds(stall))
        if isAskedAgain { pause(replica, at: later) } else { replica.driver.timerFired(at: later) }
        #expect(replica.pauseCount == 0)
        replica.hasUnreadBytes = false
        exchange(primary, replica, at: later)
        #expect(replica.driver.store.offset == primary.driver.store.offset)
    }

    @Test func `a paused replica takes the effects that a slow script has kept waiting`() {
        let (primary, replica) = linked()
        pause(replica, at: now)
        replica.hasSlowScript = true
        // A heartbeat comes first, and is no progress.
        primary.driver.timerFired(at: now.advanced(by: .milliseconds(250)))
        #expect(!primary.output.isEmpty)
        exchange(primary, replica)
        acknowledgeWrite(at: primary)
        exchange(primary, replica)
        replica.hasSlowScript = false
        replica.driver.timerFired(at: now.advanced(by: .milliseconds(300)))
        #expect(replica.driver.store.offset == primary.driver.store.offset)
    }

    @Test func `a paused replica takes the effects of a dead primary while they arrive`() throws {
        let (primary, replica) = linked()
        let link = try #require(replica.link)
        pause(replica, at: now)
        for step in 1...5 {
            let time = now.advanced(by: .milliseconds(40 * step))
            replica.driver.timerFired(at: time)
            acknowledgeWrite(at: primary)
            replica.driver.receive(Swift.exchange(&primary.output, with: []), on: link, at: time)
        }
        #expect(replica.driver.store.offset == primary.driver.store.offset)
        #expect(replica.pauseCount == 0)
        // The last effects have taken long. More of them may be waiting in the kernel.
        replica.driver.timerFired(at: now.advanced(by: .milliseconds(400)))
        #expect(replica.pauseCount == 0)
        replica.driver.timerFired(at: now.advanced(by: .milliseconds(450)))
        #expect(replica.pauseCount == 1)
    }

    /// Lets 15 s pass, which is longer than a link may be silent.
    private func idle(_ primary: DrivenNode, _ replica: DrivenNode) -> Instant {
        let times = (1...60).map { now.advanced(by: .milliseconds(250) * $0) }
        for time in times {
            for node in [primary, replica] { node.driver.timerFired(at: time) }
            exchange(primary, replica, at: time)
        }
        return times[59]
    }

    @Test func `a primary feeds its replica during a slow script, and reads its keys afterwards`() {
        let (primary, replica) = linked()
        primary.hasSlowScript = true
        var isCompared = false
        primary.driver.compare(at: now) { isCompared = $0 != nil }
        primary.node.send("SET", "a", "1")
        let end = idle(primary, replica)
        #expect(replica.driver.store.offset == primary.driver.store.offset)
        #expect(replica.driver.replicator.ended.isEmpty && !isCompared)
        #expect(primary.driver.replicator.verification == nil)
        primary.hasSlowScript = false
        primary.driver.timerFired(at: end)
        #expect(primary.driver.replicator.verification != nil)
    }

    @Test func `a replica keeps its link during a slow script, and applies the effects afterwards`()
    {
        let (primary, replica) = linked()
        replica.hasSlowScript = true
        primary.node.send("SET", "a", "1")
        let end = idle(primary, replica)
        #expect(replica.driver.store.offset < primary.driver.store.offset)
        replica.hasSlowScript = false
        replica.driver.timerFired(at: end)
        #expect(replica.driver.store.offset == primary.driver.store.offset)
        #expect([primary, replica].allSatisfy { $0.driver.replicator.ended.isEmpty })
    }

    @Test func `waits that are answered leave no timers behind`() {
        let (primary, replica) = linked()
        let timerCount = primary.deadlines.count
        var answers: [Int] = []
        for id in 0..<UInt64(100) {
            primary.node.send("SET", "a", "\(id)")
            primary.driver.wait(
                id, for: 1, through: primary.driver.store.offset,
                until: now.advanced(by: .seconds(3_600)), at: now
            ) { answers.append($0) }
            #expect(answers.count == id)
            exchange(primary, replica)
        }
        #expect(answers == Array(repeating: 1, count: 100))
        #expect(primary.deadlines.count == timerCount)
    }

    @Test func `a wait for flushes counts devices, and not acknowledgements`() {
        let (primary, replica) = linked()
        let own = ManualDisk()
        let other = ManualDisk()
        for (node, disk) in [(primary, own), (replica, other)] {
            node.disk = disk
            node.driver.store.log.withBacklog { $0.journal = StoreJournal() }
        }
        func flush(_ disk: ManualDisk, of node: DrivenNode) {
            disk.flushed = disk.requested
            node.driver.handle(.disk(.changed), at: now)
            exchange(primary, replica)
        }
        var answers: [String] = []
        for (id, here, count): (UInt64, Bool, Int) in [(1, true, 0), (2, false, 1), (3, true, 1)] {
            // The last write comes after the first requests for a flush.
            if id != 2 { primary.node.send("SET", "a", "\(id)") }
            primary.driver.waitForFlush(
                id, here: here, on: count, through: primary.driver.store.offset,
                until: now.advanced(by: .seconds(5)), at: now
            ) { answers.append("\(id): \($0) \($1)") }
            exchange(primary, replica)
        }
        #expect(answers == [])
        flush(own, of: primary)
        #expect(answers == ["1: true 0"])
        flush(other, of: replica)
        flush(own, of: primary)
        #expect(answers.dropFirst() == ["2: true 1"])
        flush(other, of: replica)
        #expect(answers.dropFirst(2) == ["3: true 1"])
    }

    @Test func `nodes without a disk never count as flushed`() {
        let (primary, replica) = linked()
        primary.node.send("SET", "a", "1")
        let deadline = now.advanced(by: .milliseconds(10))
        var answers: [String] = []
        primary.driver.waitForFlush(
            1, here: false, on: 1, through: primary.driver.store.offset, until: deadline, at: now
        ) { answers.append("\($0) \($1)") }
        exchange(primary, replica)
        #expect(answers == [])
        primary.driver.timerFired(at: deadline)
        #expect(answers == ["false 0"])
    }

    @Test func `a wait ends with its time, or when its client is gone`() {
        let node = DrivenNode(1, .primary(isFollowed: false), ClusterSettings(), at: now)
        let deadline = now.advanced(by: .seconds(5))
        var ended: [UInt64] = []
        for id: UInt64 in [1, 2] {
            node.driver.wait(id, for: 1, through: 1, until: deadline, at: now) { _ in
                ended.append(id)
            }
        }
        node.driver.cancelWait(2)
        #expect((ended, node.deadlines) == ([2], [deadline]))
        node.driver.timerFired(at: deadline)
        #expect(ended == [2, 1])
    }

    @Test func `writers wait while a link takes nothing, and go on when it has sent more`() throws {
        let (primary, replica) = linked()
        primary.takesBytes = false
        primary.node.send("SET", "a", String(repeating: "v", count: 400))
        #expect(!primary.effects.isThrottled)
        primary.node.send("SET", "b", String(repeating: "v", count: 400))
        #expect(primary.effects.isThrottled)
        primary.takesBytes = true
        primary.driver.becameWritable(try #require(primary.link), at: now)
        #expect(!primary.effects.isThrottled)
        exchange(primary, replica)
        #expect(replica.driver.store.offset == primary.driver.store.offset)
    }

    /// Otherwise the thread would never read what the replica answers.
    @Test func `a link that takes everything gets more only after the timer`() throws {
        let primary = DrivenNode(1, .primary(isFollowed: true), ClusterSettings(), at: now)
        for key in 0..<8 {
            primary.node.send("SET", "\(key)", String(repeating: "v", count: 100_000))
        }
        let replica = DrivenNode(2, .replica(of: TestNode.id(1)), ClusterSettings(), at: now)
        let link = try #require(primary.driver.accept(.replication, at: now))
        primary.driver.receive(replica.output, on: link, at: now)
        let count = primary.output.count
        #expect((1..<800_000).contains(count))
        primary.driver.becameWritable(link, at: now)
        #expect(primary.output.count == count)
        primary.driver.timerFired(at: now.advanced(by: .milliseconds(1)))
        #expect(primary.output.count > 800_000)
    }

    @Test func `a pause that a resume has overtaken stops nothing`() {
        let node = DrivenNode(1, .primary(isFollowed: true), ClusterSettings(), at: now)
        let request = QuiesceRequest(shard: ShardWorld.shard, primarySince: 1)
        node.driver.handle(.resume, at: now)
        for count in [0, 1] {
            let pause = PauseRequest(request, as: DataPauseID(rawValue: 1), resumeCount: count)
            node.driver.handle(.pause(pause), at: now)
            #expect((node.pauseCount, node.driver.replicator.isPaused) == (count, count == 1))
        }
    }
}
