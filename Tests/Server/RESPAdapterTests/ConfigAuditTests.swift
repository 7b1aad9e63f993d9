import ClusterService
import EmberCluster
import Synchronization
import Testing

@Suite struct ConfigAuditTests {
    @Test func `CONFIG SET is in the audit when it changes a value`() async throws {
        let node = try await TestNode.start()
        let seen = Mutex<[String]>([])
        node.audit.observe { record in
            seen.withLock { $0.append("\(record.user): \(record.action): \(record.detail)") }
        }
        let client = try await node.client()
        let name = "cluster-allow-reads-when-down"
        for _ in 0..<2 { try await client.expect("CONFIG", "SET", name, "yes", is: "+OK\r\n") }
        await node.stop()
        let records = seen.withLock { $0 }
        #expect(records == ["default: CONFIG SET: configure \(name)=yes"])
    }
}
