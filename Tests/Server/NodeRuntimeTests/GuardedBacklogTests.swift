import DataPath
import EmberCluster
import Keyspace
import RESPAdapter
import RESPCodec
import ShardReplication
import Synchronization
import Testing

@testable import NodeRuntime

@Suite struct GuardedBacklogTests {
    /// Each write wakes the link that waits for it. Once, the calls went deeper with every write.
    @Test func `the thousandth wake-up takes as little stack as the first`() {
        let keyspace = EmbeddedKeyspace(LockedPartitions(seed: HashSeed(low: 1, high: 2)))
        let backlog = GuardedBacklog(byteLimit: 1 << 20, effects: EffectProgress())
        keyspace.setSink(backlog)
        let depths = Mutex<[UInt]>([])
        backlog.onBytes {
            var local: UInt8 = 0
            let address = withUnsafePointer(to: &local) { UInt(bitPattern: $0) }
            depths.withLock { $0.append(address) }
        }
        for _ in 0..<1_000 {
            _ = backlog.withBacklog { $0.read(from: $0.end) == nil }
            write(to: keyspace)
        }
        let found = depths.withLock { $0 }
        #expect(found.count == 1_000)
        #expect(found.first == found.last)
    }

    private func write(to keyspace: NodeKeyspace) {
        var reply = ReplyWriter()
        withCommandFrame(["SET", "a", "1"].map { Array($0.utf8) }) { frame in
            guard let id = CommandTable.standard.resolve(frame, into: &reply) else { return }
            keyspace.execute(
                KeyspaceCall(id, frame, slot: keySlot("a"), now: 0), into: &reply)
        }
    }
}
