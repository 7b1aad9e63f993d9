import ClusterEngine
import EmberCluster
import Testing

@Suite struct MigrationJobTests {
    @Test(arguments: [false, true])
    func `a migration fails when somebody takes its slots away`(isReassigned: Bool) throws {
        let cluster = VirtualCluster(nodes: 3, seed: 6)
        for other in 1...2 { #expect(cluster.meet(0, other) != nil) }
        let shards = try (0..<3).map { number in
            try #require(cluster.state(0)?.nodes[cluster.node(number)]).shard
        }
        let slots = SlotSet(HashSlot(7)!)
        let id = JobID(high: 1, low: 1)
        let plan = MigrationPlan([SlotMove(slots, from: shards[0], to: shards[1])])
        let job = Job(id: id, kind: .migration(plan), createdAt: 0, createdBy: "test")
        for command: ClusterCommand in [
            .assignSlots([SlotAssignment(shard: shards[0], slots: slots)]), .createJob(job),
            .unassignSlots(slots, from: nil),
        ] {
            guard case .success = cluster.answer(0, .propose(command)) else {
                Issue.record("\(command)")
                return
            }
        }
        if isReassigned {
            let third = ClusterCommand.assignSlots([SlotAssignment(shard: shards[2], slots: slots)])
            #expect(cluster.run(for: .seconds(5)) { cluster.state(0)?.quarantine.isEmpty == true })
            _ = cluster.answer(0, .propose(third))
        }
        let reason: ClusterError =
            isReassigned ? .slotBusy(HashSlot(7)!, owner: shards[2]) : .slotUnassigned(HashSlot(7)!)
        #expect(cluster.run(for: .seconds(10)) { cluster.state(0)?.jobs[id]?.status != .running })
        #expect(cluster.state(0)?.jobs[id]?.status == .failed(reason))
    }

    @Test(arguments: [false, true])
    func `a drain succeeds only if its shard has no slots at its end`(hasSlot: Bool) throws {
        let cluster = VirtualCluster(nodes: 1, seed: 7)
        #expect(cluster.run(for: .seconds(5)) { cluster.state(0)?.nodes.isEmpty == false })
        let shard = try #require(cluster.state(0)?.shards.first).id
        var plan = MigrationPlan([])
        plan.drained = [shard]
        if hasSlot {
            cluster.expectChange(.assignSlots([SlotAssignment(shard: shard, slots: .all)]))
        }
        let job = Job(
            id: JobID(high: 1, low: 1), kind: .migration(plan), createdAt: 0, createdBy: "test")
        _ = cluster.answer(0, .propose(.createJob(job)))
        #expect(
            cluster.run(for: .seconds(5)) { cluster.state(0)?.jobs[job.id]?.status.isEnded == true }
        )
        #expect((cluster.state(0)?.jobs[job.id]?.status == .succeeded) == !hasSlot)
    }
}
