import EmberCluster
import Testing

/// One shard with all slots, a replica in sync (node 2), and one that is not (node 3).
private struct Cluster {
    var journal = Journal(members: 3)
    let job = JobID(high: 1, low: 1)

    var shard: Shard { journal.state.shards[journal.state.nodes[node(1)]!.shard]! }
    var record: KeyJobRecord { journal.state.jobRecords.keyJobs[job]! }

    init(_ action: KeyJobRequest.Action, in database: Database? = nil) {
        if database == nil {
            journal.expectChange(.assignSlots([SlotAssignment(shard: shard.id, slots: .all)]))
        } else {
            journal.expectChange(.formation(.layOutDatabases([node(1)])))
        }
        for number in 2...3 {
            journal.expectChange(.replicate(node(number), shard.id, expecting: nil))
        }
        journal.expectChange(
            .setInSync(shard.id, primarySince: shard.primarySince, shard.inSync + [member(2)]))
        #expect(create(job, action, in: database) == .job(job))
    }

    private func member(_ number: Int) -> InSyncMember {
        InSyncMember(node: node(number), boot: Boot(epoch: 1, nonce: 1))
    }

    mutating func create(_ id: JobID, _ action: KeyJobRequest.Action, in database: Database? = nil)
        -> ApplyOutcome
    {
        let request = KeyJobRequest(action, matching: Array("a*".utf8), in: database)
        return journal.apply(
            .createJob(Job(id: id, kind: .keyJob(request), createdAt: 0, createdBy: "test")))
    }

    /// The primary has found one key in the slots.
    func report(_ slots: SlotSet, at position: UInt32 = 0) -> ClusterCommand {
        var result = KeyJobResult()
        result.position = position
        result.matchedCount = 1
        result.samples = [Array("a".utf8)]
        return .steerKeyJob(
            job, .report(KeyJobReport(by: shard.id, since: shard.primarySince, slots, result)))
    }

    mutating func promote(_ number: Int) {
        let successor = member(number)
        let failover = Failover(
            shard: shard.id, primarySince: shard.primarySince,
            successor: NodeProcess(id: successor.node, boot: successor.boot, place: .unknown),
            inSync: [successor],
            account: FailoverAccount(
                mode: .forced, cause: .leaseExpired, fence: .expired, candidates: [], beganAt: 0))
        journal.expectChange(.failOver(failover))
    }
}

@Suite struct KeyJobCommandTests {
    @Test(arguments: [(2, 0), (3, HashSlot.count)])
    func `a deletion begins again if the new primary was not in sync`(successor: Int, left: Int) {
        var cluster = Cluster(.delete)
        cluster.journal.expectChange(cluster.report(.all))
        cluster.promote(successor)
        #expect(cluster.record.pending.count == left)
        // The leader has proposed the end before the failover.
        let outcome = cluster.journal.apply(.endJob(cluster.job, .succeeded, at: 1))
        #expect(outcome == (left == 0 ? .changed : .unchanged))
    }

    @Test func `the report of a former primary finishes no slot, and its deletions count`() {
        var cluster = Cluster(.delete)
        let late = cluster.report(.all)
        cluster.promote(2)
        cluster.journal.expectChange(late)
        #expect(cluster.record.pending == .all && cluster.record.result.matchedCount == 1)
    }

    @Test func `a count has each slot once, also after a failover`() {
        var cluster = Cluster(.count)
        cluster.journal.expectChange(cluster.report(slots(0, 9)))
        cluster.journal.expect(.unchanged, of: cluster.report(slots(9, 20)))
        cluster.promote(3)
        #expect(cluster.record.pending == slots(10, 16_383))
        #expect(cluster.record.result.matchedCount == 1)
    }

    @Test func `a deletion in a database gets no other one, also after lost writes`() {
        var cluster = Cluster(.delete, in: Database(3))
        #expect(cluster.record.pending == slots(3, 3))
        cluster.journal.expectChange(cluster.report(slots(3, 3)))
        cluster.promote(3)
        #expect(cluster.record.pending == slots(3, 3))
    }

    @Test func `a count of a database shows its progress, and has each key once`() {
        var cluster = Cluster(.count, in: Database(3))
        cluster.journal.expectChange(cluster.report(SlotSet(), at: 1 << 30))
        #expect(cluster.record.result.visitedShare == 0.25)
        cluster.promote(2)
        let late = cluster.report(SlotSet(), at: 1 << 31)
        cluster.journal.expectChange(cluster.report(slots(3, 3)))
        cluster.journal.expect(.unchanged, of: late)
        #expect(cluster.record.pending.isEmpty && cluster.record.result.matchedCount == 1)
    }

    @Test(arguments: zip([Database(0), Database(0), nil], [nil, Database(16), Database(0)]))
    func `a job must name a database that the cluster has`(first: Database?, wrong: Database?) {
        var cluster = Cluster(.count, in: first)
        let error = ClusterError.invalidArgument(
            pointer: "/database",
            message: """
                the database number is missing, or that database does not exist in this cluster
                """)
        #expect(cluster.create(JobID(high: 2, low: 2), .delete, in: wrong) == .refused(error))
    }

    @Test func `a job does not wait for slots without an owner`() {
        var cluster = Cluster(.delete)
        cluster.journal.expectChange(cluster.report(slots(0, 9)))
        cluster.journal.expectChange(.unassignSlots(slots(10, 16_383), from: nil))
        cluster.journal.expectChange(.endJob(cluster.job, .succeeded, at: 1))
    }

    @Test func `running jobs and kept results are limited`() {
        var cluster = Cluster(.count)
        cluster.journal.expectChange(cluster.report(.all))
        let ids = (1...ClusterState.keyJobResultLimit).map { JobID(high: 2, low: UInt64($0)) }
        for id in ids.prefix(ClusterState.runningKeyJobLimit - 1) {
            #expect(cluster.create(id, .count) == .job(id))
        }
        #expect(cluster.create(ids.last!, .count) == .refused(.conflictingJob(cluster.job)))
        cluster.journal.expectChange(.endJob(cluster.job, .succeeded, at: 1))
        for id in ids {
            #expect(cluster.record.result.samples.count == 1)
            _ = cluster.create(id, .count)
            cluster.journal.expectChange(.endJob(id, .cancelled, at: 1))
        }
        #expect(cluster.record.result.samples.isEmpty && cluster.record.result.matchedCount == 1)
    }
}
