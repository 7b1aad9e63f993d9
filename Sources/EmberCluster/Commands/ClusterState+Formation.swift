// The log's decisions about nodes that form or join their cluster by themselves (see
// "Forming by itself" in ClusterEngine/DESIGN.md).

extension ClusterState {
    /// Whether the initial nodes have agreed to form this cluster, but its slots are not assigned
    /// yet.
    package var awaitsFounders: Bool {
        formation.decision != nil && !formation.isLaidOut && slots.assignedCount == 0
    }

    /// Whether this is a new single-node cluster that has no slots and was never divided into
    /// shards.
    package var isBlank: Bool {
        nodes.count - arrivals.count <= 1 && slots.assignedCount == 0 && !formation.isLaidOut
    }

    /// The members whose address the newcomer has taken over, and that have not come back.
    package func predecessors(of newcomer: Newcomer) -> [ClusterNode] {
        newcomer.predecessors.compactMap { nodes[$0] }.filter { $0.address == .none }
    }

    /// The shards without slots whose primary is still joining by itself, or is a spare that the
    /// autopilot may use. Such a node may still become a replica, so it gets slots only if a
    /// request names it explicitly.
    package var provisionalShards: Set<ShardID> {
        let waiting = shards.filter {
            formation.newcomers[$0.primary] != nil || shapingSpec != nil && $0.replicas.isEmpty
        }
        return Set(waiting.map(\.id).filter { slots.slots(of: $0).isEmpty })
    }

    /// Whether an operator has removed the node. A node that has cancelled its own join is also
    /// recorded as removed, but does not count here, because it is still trying to join.
    package func hasExpelled(_ id: NodeID) -> Bool {
        tombstones[id] != nil && formation.newcomers[id] == nil
    }

    /// The entry that gives a new cluster its first spec (see "Planner and impact" in
    /// ClusterEngine/DESIGN.md). It is proposed before the slots are assigned, so that a crash
    /// cannot leave a formed cluster without a spec. The spec leaves the number of shards open, so
    /// that operators can still move slots freely.
    ///
    /// - Returns: Nil if the cluster has slots, or has or had a spec.
    package func firstSpec(replicasPerShard: Int) -> ClusterCommand? {
        let spec = ClusterSpec(replicasPerShard: replicasPerShard)
        let entry = ClusterCommand.automate(.specify(spec))
        guard slots.assignedCount == 0, !automation.hasHadSpec else { return nil }
        // The precondition keeps this entry from replacing a spec that an operator has just
        // proposed.
        return entry.expecting(Precondition(cluster: id, subject: .topology, revisions: [revision]))
    }

    mutating func form(_ step: FormationStep, _ index: Revision) -> ApplyOutcome {
        let before = (promise: formation.promise, decision: formation.decision)
        switch step {
        case .promise(let attempt):
            guard isBlank else { return .refused(.notBlank) }
            formation.promise = max(attempt, formation.promise ?? attempt)
        case .decide(let attempt):
            guard isBlank, formation.promise == attempt else { return .refused(.notBlank) }
            formation.decision = attempt
        case .layOut(let groups): return awaitsFounders ? layOut(groups, index) : .unchanged
        case .layOutDatabases(let members): return layOutDatabases(members, index)
        case .enroll(let newcomer): return enroll(newcomer)
        case .finish(let id):
            guard formation.newcomers[id] != nil else { return .unchanged }
            formation.newcomers[id] = nil
            return .changed
        }
        return (formation.promise, formation.decision) == before ? .unchanged : .changed
    }

    /// Makes one shard of each group and divides all slots among them. It is atomic, so that a
    /// crash cannot leave half a layout. If a shard must first have a replica in sync, the entry
    /// only makes the shards, and a later one assigns the slots.
    mutating func layOut(_ groups: [[NodeID]], _ index: Revision) -> ApplyOutcome {
        let members = groups.joined()
        guard (1...HashSlot.count).contains(groups.count), groups.allSatisfy({ !$0.isEmpty }),
            Set(members).count == members.count
        else {
            return .refused(
                .invalidArgument(
                    pointer: "",
                    message: """
                        the shard layout is invalid: it needs 1 to \(HashSlot.count) shards, each \
                        with at least one node, and no node may be listed twice
                        """))
        }
        var next = self
        var assignments: [SlotAssignment] = []
        for (group, range) in zip(groups, BootstrapManifest.evenSplit(over: groups.count)) {
            guard let shard = nodes[group[0]]?.shard else {
                return .refused(.unknownNode(group[0]))
            }
            for replica in group.dropFirst() {
                let outcome = next.replicate(replica, shard, expecting: nil, index)
                if case .refused = outcome { return outcome }
            }
            assignments.append(SlotAssignment(shard: shard, slots: SlotSet([range])))
        }
        next.updateFloors(after: floorInputs)
        guard next.refusal(ofReceivers: assignments) == nil else {
            defer { self = next }
            return next.shards == shards ? .unchanged : .changed
        }
        let outcome = next.assign(assignments, index)
        guard outcome == .changed else { return outcome }
        next.formation.isLaidOut = true
        self = next
        return .changed
    }

    private mutating func enroll(_ newcomer: Newcomer) -> ApplyOutcome {
        if hasExpelled(newcomer.id) { return .refused(.joinRefused(.removed)) }
        guard nodes[newcomer.id] == nil else { return .unchanged }
        var newcomers = formation.newcomers
        // An earlier node that was joining at this address lost its disk before it got its role.
        // The new node replaces it, and also the dead members that it was going to replace.
        let earlier = newcomers.filter { $0.address.clashes(with: newcomer.address) }
        var known: [NodeID] = []
        for id in earlier.flatMap(\.predecessors) + newcomer.predecessors
        where nodes[id] != nil && !known.contains(id) {
            known.append(id)
        }
        for other in earlier { newcomers[other.id] = nil }
        if newcomers.count >= Newcomer.countLimit { newcomers.removeAll { nodes[$0.id] == nil } }
        guard newcomers.count < Newcomer.countLimit else { return .refused(.overloaded) }
        // The list of dead members at this address is too long. Keep the first, which determines
        // the shard to join, and the last, which still holds the address.
        while known.count > Newcomer.predecessorLimit { known.remove(at: 1) }
        newcomers[newcomer.id] = newcomer
        newcomers.update(newcomer.id) { $0.predecessors = known }
        guard newcomers != formation.newcomers else { return .unchanged }
        formation.newcomers = newcomers
        return .changed
    }
}

extension ClusterError {
    fileprivate static let notBlank = ClusterError.notReady(
        """
        the node cannot form a new cluster, because it already belongs to a cluster or is forming \
        another one
        """)
}
