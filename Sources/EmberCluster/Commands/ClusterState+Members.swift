// The log's decisions about single members: their zone and host, whether they should vote, their
// Raft identity, and their current process.

extension ClusterState {
    mutating func label(_ id: NodeID, _ zone: String, _ index: Revision) -> ApplyOutcome {
        if let refusal = refusal(of: zone, as: "zone") { return .refused(refusal) }
        return change(id, index) { $0.zone = zone }
    }

    private func refusal(of label: String?, as name: String) -> ClusterError? {
        let limit = ClusterNode.zoneByteLimit
        guard let label, label.utf8.count > limit else { return nil }
        return .invalidArgument(
            pointer: "/\(name)", message: "a \(name) must not exceed \(limit) bytes")
    }

    mutating func describe(
        _ id: NodeID, _ description: NodeDescription, _ index: Revision
    ) -> ApplyOutcome {
        if let refusal = refusal(of: description.zone, as: "zone") { return .refused(refusal) }
        if let refusal = refusal(of: description.host, as: "host") { return .refused(refusal) }
        return change(id, index) { node in
            node.hostLabel = description.host ?? node.hostLabel
            node.isLeaving = description.isLeaving ?? node.isLeaving
            node.sentinelPorts = description.sentinelPorts ?? node.sentinelPorts
            node.clientAddress = description.clientAddress ?? node.clientAddress
            node.promotion = description.promotion ?? node.promotion
            guard let zone = description.zone else { return }
            node.hasFixedZone = !zone.isEmpty
            // An empty zone only clears the override. The old zone stays until the node reports its
            // own.
            if !zone.isEmpty { node.zone = zone }
        }
    }

    mutating func prefer(
        _ id: NodeID, _ preference: VotingPreference, _ index: Revision
    ) -> ApplyOutcome {
        let others = nodes.count { $0.id != id && $0.voting != .never }
        if preference == .never, nodes[id] != nil, others == 0 {
            return .refused(
                .blocked([
                    Blocker(
                        code: .lastNode, subject: "node:\(id)",
                        message:
                            "no other node is allowed to vote; allow another node to vote first")
                ]))
        }
        return change(id, index) { $0.voting = preference }
    }

    mutating func readmit(_ id: NodeID, _ nonce: UInt64, _ index: Revision) -> ApplyOutcome {
        change(id, index) { node in
            guard node.joinNonce != nonce else { return }
            node.joinNonce = nonce
            node.raftID = index
        }
    }

    /// Records which process runs the node now. The change is made only if `former` is still the
    /// process on record, so that only one of two competing processes succeeds.
    mutating func admit(
        _ process: NodeProcess, after former: Boot, _ index: Revision
    ) -> ApplyOutcome {
        guard let node = nodes[process.id] else { return .refused(.unknownNode(process.id)) }
        let named = processes[process.id]
        if named == process { return .unchanged }
        guard named?.boot ?? .none == former else {
            return .refused(
                .notReady(
                    """
                    another process has started with this node ID; check that no two nodes use \
                    copies of the same data directory
                    """))
        }
        if former != .none, needsFailover(toRestart: node) {
            return .refused(
                .notReady("the restarted node must wait until its shard has chosen a primary"))
        }
        processes[process.id] = process
        shards.update(node.shard) { shard in
            if shard.primary == node.id { shard.setPrimary(boot: process.boot, at: index) }
        }
        if shards[node.shard]?.primary == node.id { noteLostWrites(of: node.shard) }
        return .changed
    }

    /// Whether a restart of this node must go through a failover. A restarted primary may have lost
    /// its data, so the next primary is chosen by the data of all members.
    private func needsFailover(toRestart node: ClusterNode) -> Bool {
        if Mutant.emptyPrimaryServed.isPlanted { return false }
        guard let shard = shards[node.shard] else { return false }
        return shard.primary == node.id && shard.choosesPrimary
    }

    /// Changes the record of a node. The revisions advance only if the record really differs
    /// afterwards.
    mutating func change(
        _ id: NodeID, _ index: Revision, _ body: (inout ClusterNode) -> Void
    ) -> ApplyOutcome {
        guard let old = nodes[id] else { return .refused(.unknownNode(id)) }
        var node = old
        body(&node)
        guard node != old else { return .unchanged }
        node.revision = index
        nodes[id] = node
        revision = index
        return .changed
    }

    mutating func announce(_ ports: TLSPorts?, of id: NodeID, _ index: Revision) -> ApplyOutcome {
        return change(id, index) { $0.tls = ports }
    }
}
