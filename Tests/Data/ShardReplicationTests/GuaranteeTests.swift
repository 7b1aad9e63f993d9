import ClusterService
import DataPath
import EmberCluster
import NodeDriver
import Testing

@testable import ShardReplication

@Suite struct GuaranteeTests {
    private let now = Instant(nanoseconds: 1_000_000_000)

    private func assign(
        _ durability: ClusterSettings.Durability, to node: DrivenNode,
        inSync: [InSyncMember] = [], mayBeOutdated: Bool = false
    ) throws {
        var settings = ClusterSettings()
        settings.durability = durability
        settings.withoutReplicas = .degrade
        let role = try #require(node.driver.replicator.assignment)
        var assignment = MemberAssignment(role, inSync: inSync, settings)
        assignment.mayBeOutdated = mayBeOutdated
        node.driver.handle(.follow(assignment), at: now)
    }

    private func exchange(_ first: DrivenNode, _ second: DrivenNode) {
        for _ in 0..<100 where !(first.output + second.output).isEmpty {
            for (from, to) in [(first, second), (second, first)] {
                let bytes = from.output
                from.output = []
                if let link = to.link { to.driver.receive(bytes, on: link, at: now) }
            }
        }
    }

    @Test func `the weakest member decides, and an unknown one hides the rest`() {
        func guarantee(_ members: PersistenceMode?..., isLate: Bool = false) -> ShardGuarantee {
            ShardGuarantee(ofSynchronous: members, haveEarlierWrites: !isLate)
        }
        #expect(guarantee(.always, .always) == .durable)
        #expect(guarantee(.always, .everysec) == .syncWithoutFsync)
        #expect(guarantee(.off, .always) == .syncWithoutFsync)
        #expect(guarantee(.always, .always, isLate: true) == .switching)
        #expect(guarantee(.always, nil) == .unknown)
    }

    @Test func `a shard is switching until its replica has the writes from before sync`() throws {
        let primary = DrivenNode(1, .primary(isFollowed: true), ClusterSettings(), at: now)
        let replica = DrivenNode(2, .replica(of: TestNode.id(1)), ClusterSettings(), at: now)
        let listed = [InSyncMember(node: TestNode.id(2), boot: replica.driver.replicator.boot)]
        primary.link = primary.driver.accept(.replication, at: now)
        exchange(primary, replica)
        try assign(.async, to: primary, inSync: listed)
        #expect(primary.driver.member.guarantee == .async)
        #expect(replica.driver.member.guarantee == nil)

        primary.node.send("SET", "a", "1")
        try assign(.sync, to: primary, inSync: listed)
        #expect(primary.driver.member.guarantee == .switching)
        primary.node.send("SET", "a", "2")
        primary.effects.sendAll()
        primary.driver.handle(.effectsAppended, at: now)
        exchange(primary, replica)
        #expect(primary.driver.member.guarantee == .syncWithoutFsync)
        #expect(primary.driver.member.status(at: now)?.replicas.first?.persistence == .off)

        // An acknowledgement of 0.8.0 ends before the mode.
        var bytes: [UInt8] = []
        bytes.add(.acknowledgement(primary.driver.store.offset, isComplete: true))
        primary.driver.receive(bytes, on: try #require(primary.link), at: now)
        #expect(primary.driver.member.guarantee == .unknown)
    }

    @Test(arguments: [true, false])
    func `a node without an option flushes unless it knows that the cluster is async`(
        followsCluster: Bool
    ) throws {
        let node = DrivenNode(1, .primary(isFollowed: false), ClusterSettings(), at: now)
        let disk = ManualDisk()
        disk.followsCluster = followsCluster
        disk.flushed = .max
        node.disk = disk
        try assign(.async, to: node, mayBeOutdated: true)
        #expect(disk.flushesFirst == followsCluster)
        try assign(.async, to: node)
        node.driver.handle(.disk(.changed), at: now)
        #expect(!disk.flushesFirst)
        try assign(.sync, to: node)
        #expect(disk.flushesFirst == followsCluster)
    }
}
