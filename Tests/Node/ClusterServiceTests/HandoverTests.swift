import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import Testing

/// The handover of a primary that is about to stop.
@Suite struct HandoverTests {
    /// The primary hears that its replica is in sync only after it has looked at the link.
    private struct LateReplica: ShardReplicas {
        let control: ScriptedControl
        let link: ReplicationStatus.Link

        var status: ReplicationStatus? {
            if link == .connected { control.publish { $0.synchronize() } }
            var status = ReplicationStatus(shard: shard(1), offset: 0)
            status.replicas = [
                .init(node: node(3), link: link, offset: 0, lagBytes: 0, lag: .zero, silence: .zero)
            ]
            return status
        }

        func wait(for count: Int, until deadline: Instant) async -> Int { 0 }
        func compare() async -> ReplicaComparison? { nil }
    }

    @Test(arguments: [ReplicationStatus.Link.connected, .synchronizing])
    func `it waits for word of a replica that has all keys`(link: ReplicationStatus.Link)
        async throws
    {
        let control = ScriptedControl(.replicated)
        let service = ClusterService(
            control: control, keys: StubKeys(), replicas: LateReplica(control: control, link: link))
        let limit = Duration.seconds(86_400)
        _ = try await ticking {
            control.advance(by: control.calls.isEmpty ? .milliseconds(10) : limit)
        } during: {
            await service.handOver(within: limit)
        }
        #expect(service.view.state.jobs.count == (link == .connected ? 1 : 0))
    }

    @Test func `it waits for the handover while the replica is suspect`() async throws {
        let control = ScriptedControl(.replicated)
        control.publish { $0.synchronize() }
        control.lag { $0.health[3] = .suspect }
        let start = control.now()
        let limit = Duration.seconds(5)
        let end = try await ticking {
            if !control.calls.isEmpty { control.advance(by: .milliseconds(100)) }
        } during: {
            _ = await ClusterService(control).handOver(within: limit)
            return control.now()
        }
        #expect(start.duration(to: end) >= limit)
    }
}
