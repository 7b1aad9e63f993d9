import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import Testing

/// A migration that cannot go on reports why.
@Suite struct JobBlockerTests {
    /// A job that moves a slot of the first shard to the second one.
    private func trouble(_ change: (inout ViewDraft) -> Void) throws -> String? {
        var draft = ViewDraft.replicated
        draft.synchronize()
        // The second node answers.
        draft.selfNumber = 2
        let plan = MigrationPlan([SlotMove(slots(0, 0), from: shard(1), to: shard(2))])
        let id = JobID(high: 1, low: 1)
        draft.apply(
            .createJob(Job(id: id, kind: .migration(plan), createdAt: 0, createdBy: "test")))
        change(&draft)
        let view = draft.view
        return view.trouble(of: try #require(view.state.jobs[id]))
    }

    @Test func `a migration with living shards has no trouble`() throws {
        #expect(try trouble { _ in } == nil)
        #expect(try trouble { $0.health = [1: .suspect, 3: .dead] } == nil)
    }

    @Test func `a shard without a living node is named, and who must come back`() throws {
        let text = try #require(try trouble { $0.health = [1: .dead, 3: .left] })
        #expect(text.contains("all nodes of shard \(shard(1).short) are down"))
        #expect(text.contains("10.0.0.1:7001 is back, or when you recover the shard"))
    }

    @Test func `a target without a living node is named`() throws {
        let text = try #require(
            try trouble {
                $0.selfNumber = 1
                $0.health = [2: .dead]
            })
        #expect(text.contains("all nodes of shard \(shard(2).short) are down"))
    }

    @Test func `a shard whose primary is gone waits for a replica`() throws {
        let text = try #require(try trouble { $0.health = [1: .dead] })
        #expect(text.contains("when a replica takes over"))
        #expect(text.contains("/v1/shards/\(shard(1))/failover_preview"))
    }

    @Test func `a primary that serves nothing is named`() throws {
        let text = try #require(
            try trouble { draft in
                let since = draft.state.shards[shard(1)]?.primarySince ?? 0
                let outage = Outage(of: shard(1), primarySince: since, .unserved, noticedAt: 0)
                draft.apply(.automate(.report([outage])))
            })
        #expect(text.contains("/readyz?verbose on 10.0.0.1:7001"))
    }

    @Test func `what is done or has ended has no trouble`() throws {
        let dead: [Int: MemberHealth] = [1: .dead, 3: .dead]
        #expect(
            try trouble {
                $0.apply(.endJob(JobID(high: 1, low: 1), .cancelled, at: 1))
                $0.health = dead
            } == nil)
        #expect(
            try trouble {
                $0.apply(.unassignSlots(slots(0, 0), from: nil))
                $0.health = dead
            } == nil)
    }

    @Test func `a migration that goes first and waits for its cut-over is named`() throws {
        var plan = MigrationPlan([SlotMove(slots(1, 1), from: shard(1), to: shard(2))])
        plan.options.cutOver = .manual
        let first = Job(
            id: JobID(high: 0, low: 1), kind: .migration(plan), createdAt: 0, createdBy: "test")
        let text = try #require(try trouble { $0.apply(.createJob(first)) })
        #expect(text.contains("queued behind migration \(first.id)"))
    }
}
