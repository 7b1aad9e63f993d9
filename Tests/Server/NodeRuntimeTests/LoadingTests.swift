import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import KeyStorage
import Keyspace
import RESPAdapter
import ShardReplication
import Synchronization
import TestKit
import Testing

@testable import NodeRuntime

/// A node with many keys on its disk takes part in its cluster before it has read them.
@Suite struct LoadingTests {
    @Test func `a node leads its cluster while it reads its keys, and serves after that`()
        async throws
    {
        let folder = try TemporaryDirectory()
        let disk = ScriptedDisk(try FileDisk("keys", in: folder))
        disk.isReadable.store(false, ordering: .relaxed)
        let keyspace = NodeKeyspace(LockedPartitions(seed: HashSeed(low: 1, high: 2)))
        let replication = ReplicationService(keyspace, backlogByteLimit: 1 << 20, log: quietLog)
        _ = replication.keep(on: disk, at: .unknown, .everysec, AppendOnlyLogSettings())
        let node = try await TestNode.start(folder("node"), data: replication)
        await node.sees("it leads") { $0.raft.leader != nil && $0.selfNode != nil }
        #expect(node.runtime.published.leaseDeadline <= .zero)
        #expect(replication.effects.isLoading && !keyspace.isWhole)

        disk.isReadable.store(true, ordering: .relaxed)
        await node.isReady()
        #expect(!replication.effects.isLoading && keyspace.isWhole)
        await replication.stop()
        await node.stop()
    }
}
