import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Testing

/// The roles of a node, as load balancers read them.
@Suite struct RoleTests {
    private struct FixedReplicas: ShardReplicas {
        var status: ReplicationStatus?
        func wait(for count: Int, until deadline: Instant) async -> Int { 0 }
        func compare() async -> ReplicaComparison? { nil }
    }

    private func service(
        _ draft: ViewDraft, hasLease: Bool = true, replication: ReplicationStatus? = nil
    ) -> ClusterService {
        let control = ScriptedControl(draft)
        control.published.publishLease(until: hasLease ? .distantFuture : .zero)
        return ClusterService(
            control: control, keys: StubKeys(), replicas: FixedReplicas(status: replication))
    }

    // MARK: Primary

    @Test func `a primary serves slots under a lease`() {
        let service = service(.three)
        #expect(service.primaryRole.holds)
        service.published.publishLease(until: service.now())
        #expect(!service.primaryRole.holds)
        #expect(service.primaryRole.reason.contains("no lease"))
    }

    @Test func `a primary that serves no command is not counted on`() {
        var joining = ViewDraft.one
        joining.apply(.seal(seal))
        #expect(service(joining).primaryRole.reason.contains("is joining cluster"))
        var empty = ViewDraft.one
        empty.apply(.unassignSlots(empty.state.slots(servedBy: node(1)), from: nil))
        #expect(service(empty).primaryRole.reason == "this node owns no slots")

        let uncovered = service(ViewDraft(nodes: 3, slots: 16_000))
        #expect(uncovered.primaryRole.holds)
        uncovered.published.requireFullCoverage(true)
        #expect(uncovered.primaryRole.reason.contains("cluster-require-full-coverage"))
    }

    @Test func `a primary that only refuses writes keeps its clients`() {
        let full = service(.three)
        full.published.effects.admit(.stalled)
        #expect(full.primaryRole.reason.contains("disk of the primary is full"))

        var alone = ViewDraft.replicated
        alone.apply(.configure(SettingsChange(\.durability, .sync)))
        #expect(service(alone).primaryRole.reason.contains("-NOREPLICAS"))
        #expect(full.primaryRole.holds && service(alone).primaryRole.holds)
    }

    // MARK: Replica

    /// Of node 3, which replicates node 1.
    private func replication(
        _ link: ReplicationStatus.Link = .connected, of primary: Int = 1,
        lag: Duration? = .milliseconds(12), hasCopy: Bool = true
    ) -> ReplicationStatus {
        var status = ReplicationStatus(shard: shard(1), offset: 9)
        status.historyID = hasCopy ? String(repeating: "a", count: 40) : nil
        status.primary = ReplicationStatus.Primary(
            node: node(primary), link: link, lagBytes: 0, lag: lag, silence: .zero)
        return status
    }

    private func replica(_ status: ReplicationStatus?, within limit: Duration? = nil) -> RoleVerdict
    {
        var draft = ViewDraft.replicated
        draft.selfNumber = 3
        return service(draft, hasLease: false, replication: status).replicaRole(within: limit)
    }

    @Test func `a replica has a complete copy and a live link`() {
        #expect(replica(replication()).holds)
        for status in [
            nil, replication(.connecting), replication(.synchronizing), replication(of: 2),
            replication(lag: nil), replication(hasCopy: false),
        ] {
            #expect(!replica(status).holds, "\(String(describing: status))")
        }
        #expect(!service(.replicated, replication: replication()).replicaRole(within: nil).holds)
    }

    @Test func `a replica without contact is not ready, and has its role only if it reads`() {
        var draft = ViewDraft.replicated
        draft.selfNumber = 3
        draft.synchronize()
        let service = service(draft, hasLease: false, replication: replication())
        func isInSync() -> Bool? { service.readiness.first { $0.name == "in_sync" }?.ok }
        #expect(isInSync() == true)
        var view = draft.view
        view.contactDeadline = service.now()
        service.published.publish(view, at: service.now())
        #expect(isInSync() == false)
        #expect(service.replicaRole(within: nil).reason.contains("lost contact"))
        service.published.serving.allowsReadsWhenDown = true
        #expect(service.replicaRole(within: nil).holds)
    }

    @Test func `a replica may be as far behind as the balancer allows`() {
        #expect(replica(replication(), within: .milliseconds(12)).holds)
        let late = replica(replication(), within: .milliseconds(11))
        #expect(!late.holds)
        #expect(late.reason.contains("12 ms behind"))
    }

    // MARK: Leader

    @Test func `a leader is followed by a quorum`() {
        var draft = ViewDraft.three
        let now = service(draft).now()
        #expect(!service(draft).leaderRole.holds)
        draft.quorumDeadline = now.advanced(by: .nanoseconds(1))
        #expect(service(draft).leaderRole.holds)
        draft.quorumDeadline = now
        #expect(service(draft).leaderRole.reason.contains("cannot reach a quorum"))
        draft.quorumDeadline = .distantFuture
        draft.raftRole = .follower
        #expect(!service(draft).leaderRole.holds)
    }
}
