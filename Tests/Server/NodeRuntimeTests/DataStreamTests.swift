import BusSecurity
import ClusterEngine
import ClusterService
import EmberCluster
import Keyspace
import NodeDriver
import NodeRuntime
import RESPAdapter
import RESPCodec
import ShardReplication
import SlotMigration
import TestKit
import Testing
import WireCodec

/// Replication over real sockets. The tests give the assignments, in place of the log.
@Suite struct DataStreamTests {
    private struct Side: DataSide {
        let service: ReplicationService<LockedPartitions>

        func start(as node: NodeID, boot: Boot, control: DataControl) {
            var control = control
            control.propose = { _, _ in }
            service.start(as: node, boot: boot, control: control)
        }
        func send(_ task: DataTask) {
            if case .follow = task { return }
            service.send(task)
        }
        func probe(_ answer: @escaping @Sendable () -> Void) { answer() }
        func whenLoaded(_ answer: @escaping @Sendable () -> Void) { answer() }
        func accept(_ stream: InboundDataStream) { service.accept(stream) }
        var writingSince: Instant? { nil }
        var diskActivity: KeyDiskActivity { KeyDiskActivity() }
        var foundKeys: FoundKeys? { service.foundKeys }
    }

    private struct Member {
        let node: TestNode
        let keyspace: NodeKeyspace
        let replication: ReplicationService<LockedPartitions>

        static func start(
            _ path: String, _ respPort: UInt16, _ protection: BusProtection?
        ) async throws -> Member {
            let keyspace = NodeKeyspace(LockedPartitions(seed: HashSeed(low: 1, high: 2)))
            let replication = ReplicationService(
                keyspace, backlogByteLimit: 1 << 20, log: quietLog)
            let node = try await TestNode.start(
                path, respPort: respPort, protection: protection, data: Side(service: replication))
            await node.isReady()
            return Member(node: node, keyspace: keyspace, replication: replication)
        }

        func set(_ key: String, _ value: String) {
            var reply = ReplyWriter()
            withCommandFrame([Array("SET".utf8), Array(key.utf8), Array(value.utf8)]) { frame in
                guard let id = CommandTable.standard.resolve(frame, into: &reply) else { return }
                keyspace.execute(
                    KeyspaceCall(id, frame, slot: keySlot(key), now: 0),
                    into: &reply)
            }
            #expect(reply.bytes.elementsEqual("+OK\r\n".utf8))
        }

        func stop() async {
            await replication.stop()
            await node.stop()
        }
    }

    @Test(arguments: [nil, "secret+secret+secret+secret+secr"])
    func `a replica gets everything over the bus, with a secret and without`(
        secret: String?
    ) async throws {
        let directory = try TemporaryDirectory()
        let protection = try secret.map { BusProtection(ring: try KeyRing(secretFile: $0)) }
        let primary = try await Member.start(directory("a"), 7_001, protection)
        let replica = try await Member.start(directory("b"), 7_002, protection)
        _ = try await primary.node.meet(replica.node)
        for node in [primary.node, replica.node] {
            await node.sees("two members") { $0.state.nodes.count == 2 }
        }
        let large = String(repeating: "v", count: 3_000_000)
        for index in 0..<500 { primary.set("before\(index)", "\(index)") }
        let shard = ShardID(ofFirstPrimary: primary.node.id)
        for (member, role) in [
            (primary, ReplicationAssignment.Role.primary(isFollowed: true)),
            (replica, .replica(of: primary.node.id)),
        ] {
            let boot = member.node.service.view.boot
            member.replication.send(
                .follow(
                    MemberAssignment(ReplicationAssignment(role, of: shard, since: 1, as: boot))))
        }
        for index in 0..<500 { primary.set("during\(index)", "\(index)") }
        primary.set("large", large)

        let deadline = primary.node.runtime.now().advanced(by: .seconds(30))
        #expect(await primary.replication.wait(for: 1, until: deadline) == 1)
        #expect(replica.keyspace.totalKeyCount() == 1_001)
        let comparison = await primary.replication.compare()
        #expect(comparison?.replicas.map(\.different) == [[]])
        #expect(comparison?.replicas.map(\.keyCount) == [1_001])
        await replica.stop()
        #expect(await primary.replication.wait(for: 1, until: .zero) <= 1)
        await primary.stop()
    }
}
