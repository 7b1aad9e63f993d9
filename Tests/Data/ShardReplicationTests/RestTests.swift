import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import NodeDriver
import Testing

@testable import ShardReplication

/// A primary and a replica in sync, whose timers fire as those of real data threads do.
private final class RestingShard {
    private(set) var now = Instant(nanoseconds: 1_000_000_000)
    let primary: DrivenNode
    let replica: DrivenNode
    /// A node that takes no input. What is sent to it waits.
    var frozen: DrivenNode?
    /// How often each node's timer has fired, or bytes have arrived.
    var wakeUps = (primary: 0, replica: 0)
    private var firedCounts = [0, 0]

    init(_ durability: ClusterSettings.Durability = .sync) throws {
        var settings = ClusterSettings()
        settings.durability = durability
        primary = DrivenNode(1, .primary(isFollowed: true), settings, at: now)
        replica = DrivenNode(2, .replica(of: TestNode.id(1)), settings, at: now)
        let member = InSyncMember(
            node: replica.driver.replicator.node, boot: replica.driver.replicator.boot)
        let role = try #require(primary.driver.replicator.assignment)
        primary.link = primary.driver.accept(.replication, at: now)
        primary.driver.handle(.follow(MemberAssignment(role, inSync: [member], settings)), at: now)
        run(for: 2_000)
        try #require(isResting)
        wakeUps = (0, 0)
    }

    var isResting: Bool {
        primary.driver.replicator.isResting && replica.driver.replicator.isPrimaryResting
    }

    /// Executes a write as an I/O thread does.
    func write() {
        primary.node.send("SET", "a", "1")
        primary.effects.sendAll()
    }

    func run(for milliseconds: Int) {
        for _ in 0..<milliseconds {
            now = now.advanced(by: .milliseconds(1))
            if primary !== frozen { wakeUps.primary += serve(primary, 0, from: replica) }
            if replica !== frozen { wakeUps.replica += serve(replica, 1, from: primary) }
        }
    }

    /// Runs until the condition holds, for at most 5 s, and returns the milliseconds.
    func time(until condition: () -> Bool) -> Int {
        var count = 0
        while !condition(), count < 5_000 {
            run(for: 1)
            count += 1
        }
        return count
    }

    /// Runs until a heartbeat has just been answered.
    func runToHeartbeat() {
        _ = time { primary.driver.replicator.replicas[0].owesAnswer }
        _ = time { !primary.driver.replicator.replicas[0].owesAnswer }
    }

    private func serve(_ node: DrivenNode, _ index: Int, from peer: DrivenNode) -> Int {
        var count = 0
        if !peer.output.isEmpty, let link = node.link {
            node.driver.receive(exchange(&peer.output, with: []), on: link, at: now)
            count += 1
        }
        if exchange(&node.wakeCount, with: 0) > 0 {
            node.driver.handle(.effectsAppended, at: now)
            count += 1
        }
        if node.deadlines.count > firedCounts[index], node.deadlines.last ?? now <= now {
            firedCounts[index] = node.deadlines.count
            node.driver.timerFired(at: now)
            count += 1
        }
        return count
    }
}

@Suite struct RestTests {
    @Test(arguments: [ClusterSettings.Durability.sync, .async])
    func `an idle replica works twice a second, and shows no lag`(
        _ durability: ClusterSettings.Durability
    ) throws {
        let shard = try RestingShard(durability)
        shard.run(for: 10_000)
        #expect(shard.wakeUps.replica == 20)
        #expect(shard.wakeUps.primary == 40)
        #expect(shard.isResting && shard.primary.proposals.isEmpty)
        shard.runToHeartbeat()
        let lag = try #require(shard.replica.driver.member.status(at: shard.now)?.primary?.lag)
        #expect(lag <= .milliseconds(1))
    }

    @Test(arguments: [ClusterSettings.Durability.sync, .async])
    func `a write ends the rest at once, and the next one begins a second later`(
        _ durability: ClusterSettings.Durability
    ) throws {
        let shard = try RestingShard(durability)
        shard.runToHeartbeat()
        shard.run(for: 300)
        shard.write()
        shard.run(for: 1)
        #expect(!shard.primary.driver.replicator.isResting)
        #expect(!shard.replica.driver.replicator.isPrimaryResting)
        #expect(shard.replica.driver.replicator.caughtUpAt == shard.now)
        #expect(shard.time { shard.isResting } == 1_000)
    }

    @Test(arguments: [0, 200, 490])
    func `a replica that stops during a rest holds a write up for a second`(delay: Int) throws {
        let shard = try RestingShard()
        shard.runToHeartbeat()
        shard.frozen = shard.replica
        shard.run(for: delay)
        shard.write()
        #expect((900...1_101).contains(shard.time { !shard.primary.proposals.isEmpty }))
    }

    @Test func `a replica that stops in an idle shard leaves a second after its heartbeat`() throws
    {
        let shard = try RestingShard()
        shard.runToHeartbeat()
        shard.frozen = shard.replica
        #expect((1_400...1_500).contains(shard.time { !shard.primary.proposals.isEmpty }))
    }

    @Test(arguments: [0, 200, 490])
    func `a rest does not shorten the stall that a replica may have`(delay: Int) throws {
        let shard = try RestingShard()
        shard.runToHeartbeat()
        shard.run(for: delay)
        shard.frozen = shard.replica
        shard.run(for: 850)
        shard.frozen = nil
        shard.run(for: 2_000)
        #expect(shard.isResting && shard.primary.proposals.isEmpty)
    }

    @Test func `a primary that stalls during a rest keeps its replica`() throws {
        let shard = try RestingShard()
        shard.frozen = shard.primary
        shard.run(for: 3_000)
        shard.frozen = nil
        shard.run(for: 2_000)
        #expect(shard.isResting && shard.primary.proposals.isEmpty)
    }

    @Test func `a replica notices that a resting primary has stopped`() throws {
        let shard = try RestingShard()
        shard.runToHeartbeat()
        shard.frozen = shard.primary
        #expect((1_400...1_500).contains(shard.time { shard.replica.effects.isReplicationStalled }))
    }

    @Test func `a replica of 0.8.0 gets a heartbeat every 100 ms`() throws {
        let shard = try RestingShard()
        let link = try #require(shard.primary.link)
        shard.runToHeartbeat()
        shard.frozen = shard.replica
        for _ in 0..<30 {
            var bytes: [UInt8] = []
            bytes.add(.acknowledgement(shard.primary.driver.store.offset, isComplete: true))
            shard.primary.driver.receive(bytes, on: link, at: shard.now)
            shard.run(for: 100)
        }
        var heartbeat: [UInt8] = []
        heartbeat.add(.alive(end: shard.primary.driver.store.offset, wantsAnswer: false))
        #expect(shard.primary.output == Array(repeatElement(heartbeat, count: 30).joined()))
    }
}
