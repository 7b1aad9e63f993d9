// The phases of a run that are about replicas.

import ClusterEngine
import ClusterService
import EmberCluster
import KeyStorage
import Keyspace
import ShardReplication

extension World {
    // MARK: Before the faults

    /// Spare nodes join and become replicas, two of each primary, unless the plan wants equal
    /// shards.
    func addReplicas() {
        guard plan.replicaCount > 0, violation == nil else { return }
        enter("replicas")
        var random = streams.stream("replicas")
        let spares = nodes.suffix(plan.replicaCount - plan.firstReplicaCount)
        for (position, spare) in spares.enumerated() {
            let isEqual = plan.autopilot?.hasEqualShards == true
            let index = isEqual ? position % plan.nodeCount : position / 2
            guard let primary = nodes[index].identity?.node else { continue }
            add(spare, asReplicaOf: primary, &random)
        }
        let isDone = run(for: 60_000_000_000) { [self] in
            let shards = reference?.state.shards.filter(\.hasOtherInSync) ?? []
            return shards.count >= max(1, (spares.count + 1) / 2) && isConverged
        }
        if !isDone, violation == nil {
            fail(.setupTimedOut, "no replicas within 60 s: \(differences)")
        }
    }

    func add(_ spare: SimNode, asReplicaOf primary: NodeID, _ random: inout SplitMix64) {
        let address = spare.address
        let job = makeJob(.join(JoinTarget(address)), at: nodes[0], using: &random)
        spawn(on: nodes[0]) { [self] api in
            _ = try? await api.control.call(.propose(.createJob(job)))
            while !isWorkloadOver {
                let state = api.service.view.state
                if let node = state.nodes.first(where: { $0.address == address }) {
                    if state.role(of: node.id) == .replica { return }
                    _ = try? await api.service.replicate(node.id, from: primary)
                }
                await sleep(50_000_000)
            }
        }
    }

    // MARK: After the faults

    /// Once everybody is well, every shard has a primary that takes writes. All replicas have the
    /// keys of their primaries.
    func expectService(within limit: Int64) {
        guard plan.replicaCount > 0, violation == nil else { return }
        expectPrimaries(
            within: limit + (timings.lease - plan.settings.leaseLength).wholeNanoseconds)
        // A copy that has failed several times is begun again after a minute.
        let isAlike = { [self] in differences(of: isElsewhere).isEmpty }
        run(for: 100_000_000_000, until: isAlike)
        if violation == nil, !isAlike(), enlargeFullDisks() {
            run(for: 100_000_000_000, until: isAlike)
        }
        guard violation == nil else { return }
        let found = differences(of: isElsewhere) + differences(of: hasOtherKeys)
        if !found.isEmpty {
            fail(.replicaDiffers, "not like its primary: \(found.joined(separator: ", "))")
        }
    }

    /// The manual: "A replica with a full disk stops replicating, and keeps its files", until "a
    /// copy of the shard's keys fits beside its files". So the operator enlarges such volumes.
    ///
    /// - Returns: Whether there were any.
    private func enlargeFullDisks() -> Bool {
        let copyByteCount = nodes.compactMap { $0.process?.keyspace.copyByteCount }.max() ?? 0
        let full = nodes.filter { $0.process?.keyDisk?.hasRoom(for: copyByteCount) == false }
        for node in full { node.volume.keys.capacity? *= 2 }
        return !full.isEmpty
    }

    /// A slow command can outlast the faults, and a failover waits for its thread. That excuses
    /// only the shard of its node.
    private func expectPrimaries(within limit: Int64) {
        var deadlines: [ShardID: Int64] = [:]
        for shard in reference?.state.shards ?? OrderedTable() {
            let members = ([shard.primary] + shard.replicas).compactMap(node(of:))
            deadlines[shard.id] = members.compactMap(\.process?.busyUntil).reduce(time, max) + limit
        }
        let first = time + limit
        for deadline in Set(deadlines.values).union([first]).sorted() {
            if run(for: deadline - time, until: { [self] in unserved.isEmpty }) { return }
            guard violation == nil else { return }
            let late = unserved.filter { deadlines[$0, default: first] <= deadline }
            guard late.isEmpty else {
                return fail(
                    .shardNotServed, "nobody serves \(late.map { "\($0)" }.joined(separator: ", "))"
                )
            }
        }
    }

    var unserved: [ShardID] {
        guard let state = reference?.state else { return [] }
        return state.shards.filter { shard in
            guard let node = node(of: shard.primary), let process = node.process else {
                // A destroyed spare stays listed while the planner may take no step.
                return state.holdsKeys(shard.id) || !isDestroyed(shard.primary)
            }
            return !process.serves(shard, at: node.clock.now(at: time))
        }.map(\.id)
    }

    private func node(of id: NodeID) -> SimNode? {
        nodes.first { $0.process?.published.view.selfID == id }
    }

    private func isDestroyed(_ id: NodeID) -> Bool {
        nodes.contains { $0.isDestroyed && $0.identity?.node == id }
    }

    private typealias Store = ReplicatedStore<UnguardedPartitions, UnguardedBacklog>

    /// The differences between each replica and its primary.
    private func differences(of compare: (Store, Store) -> String?) -> [String] {
        guard let state = reference?.state else { return [] }
        return state.shards.filter { !isDestroyed($0.primary) }.flatMap { shard in
            shard.replicas.filter { !isDestroyed($0) }.compactMap { id in
                guard let primary = node(of: shard.primary)?.process?.replicator.store,
                    let replica = node(of: id), let store = replica.process?.replicator.store
                else { return "\(id.short) is not there" }
                return compare(store, primary).map { "n\(replica.index) \($0)" }
            }
        }
    }

    private func isElsewhere(_ replica: Store, _ primary: Store) -> String? {
        guard let position = replica.position else { return "has no whole copy" }
        return position == primary.position
            ? nil : "has \(position.offset) bytes of \(primary.offset)"
    }

    private func hasOtherKeys(_ replica: Store, _ primary: Store) -> String? {
        let slot = (0..<HashSlot.count).lazy.compactMap { HashSlot($0) }.first { slot in
            replica.keyspace.digest(of: slot).digest != primary.keyspace.digest(of: slot).digest
        }
        return slot.map { "has other keys in slot \($0)" }
    }
}

extension SimProcess {
    /// Whether its data path is the shard's present primary, and has a lease.
    func serves(_ shard: Shard, at now: Instant) -> Bool {
        keyspace.partitions.withPartition(0) { $0.role } == .primary
            && replicator.assignment?.since == shard.primarySince && now < published.leaseDeadline
    }
}
