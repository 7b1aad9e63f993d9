package import EmberCluster

extension ClusterState {
    /// Why the cluster may lack keys that it had taken; nil if it has them all.
    package func lossOfKeys(since former: ClusterState) -> String? {
        func hasSlots(_ shard: ShardID) -> Bool {
            !slots.slots(of: shard).isEmpty || !former.slots.slots(of: shard).isEmpty
        }
        for shard in former.shards {
            // The restart of a primary with replicas is a failover. Without them it has no record.
            guard let primary = shards[shard.id]?.primary,
                primary == shard.primary || shard.replicas.isEmpty
            else { continue }
            let boot = former.processes[shard.primary]?.boot
            if let boot, processes[shard.primary]?.boot != boot, hasSlots(shard.id) {
                return "node \(shard.primary.short) has restarted"
            }
        }
        // The mode says nothing: a primary can die or restart after a handover was requested.
        let failover = failovers.last { failover in
            former.failovers[failover.id] == nil && failover.account.lostBytes != 0
                && hasSlots(failover.shard)
        }
        if let failover {
            return """
                node \(failover.formerPrimary.short) failed, and the keys most recently written to \
                it may be lost
                """
        }
        return reassignment(since: former)
    }

    /// Why slots have lost all their keys without a client's command; nil if none has.
    func lossOfSlots(since former: ClusterState) -> String? {
        if let restart = emptyRestarts.first(where: { former.emptyRestarts[$0.id] == nil }) {
            return "shard \(restart.shard.short) has restarted empty"
        }
        if slots != former.slots,
            let slot = slots.unassigned.subtracting(former.slots.unassigned).ranges.first?.start
        {
            return "slot \(slot) has lost its shard"
        }
        return reassignment(since: former)
    }

    private func reassignment(since former: ClusterState) -> String? {
        reassignedSlot(since: former).map {
            "slot \($0) was reassigned to another shard without its keys"
        }
    }

    /// A slot that has another shard now, and that no migration has moved.
    private func reassignedSlot(since former: ClusterState) -> HashSlot? {
        guard generations != former.generations else { return nil }
        var migrated = SlotSet()
        for job in Array(former.jobs) + Array(jobs)
        where former.jobs[job.id]?.status.isEnded != true {
            if case .migration(let plan) = job.kind { migrated = migrated.union(plan.slots) }
        }
        return SlotSet.all.slots.first { slot in
            generations[slot] != former.generations[slot]
                && (former.slots.owner(of: slot) == nil || !migrated.contains(slot))
        }
    }
}
