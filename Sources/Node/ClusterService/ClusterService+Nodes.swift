import ClusterEngine
package import EmberCluster

extension ClusterService {
    /// Joins this cluster and that of another node. The engine decides which side joins the other
    /// (see "Joining" in ClusterEngine/DESIGN.md).
    ///
    /// - Parameter busPort: Nil for the convention, `respPort + 10000`.
    /// - Returns: The other node, which is a member together with this one now.
    /// - Throws: ``ClusterError/joinRefused(_:)`` with the reason,
    ///   ``ClusterError/unreachable(address:)``.
    @discardableResult
    package func meet(
        host: String, respPort: Int, busPort: Int? = nil
    ) async throws(ClusterError) -> NodeID {
        try authorize(.operator)
        let target = try joinTarget(host: host, respPort: respPort, busPort: busPort)
        let before = view.state
        guard case .met(let node) = try await control.call(.meet(target, .meet)) else {
            throw .internal("unexpected response while adding a node; please report this bug")
        }
        if before.nodes[node] == nil { recordChange(ChangeSummary("add_node", of: "node:\(node)")) }
        return node
    }

    /// Removes a node for good. The node is notified, and continues as a single-node cluster. If
    /// the autopilot has already removed the node, this keeps it from rejoining.
    ///
    /// - Throws: ``ClusterError/blocked(_:)`` while the node serves slots or has replicas, and for
    ///   risk that is not overridden.
    package func removeNode(
        _ id: NodeID
    ) async throws(ClusterError) {
        let state = try await stableState()
        if let node = state.nodes[id] {
            let blockers = state.removalBlockers(of: node)
            if !blockers.isEmpty { throw .blocked(blockers) }
        } else {
            guard let tombstone = state.tombstones[id] else { throw .unknownNode(id) }
            guard tombstone.mayReturn else { return }
        }
        try await commit(.removeNode(id), taking: id) { view throws(ClusterError) in
            try Self.planRemoval(of: id, in: view)
        }
    }

    /// `CLUSTER FORGET`: as ``removeNode(_:)``, but the replicas of a primary without
    /// slots first go to the shards that have the fewest. `redis-cli --cluster del-node` does that
    /// too, but only after it has begun to forget the primary.
    package func forgetNode(_ id: NodeID) async throws(ClusterError) {
        let state = try await stableState()
        let serving = Set(state.slots.runs.map(\.shard))
        // Do not move the replicas while slots are unassigned, because they may hold the last copy
        // of those slots' keys. A shard that is receiving slots also keeps its replicas. A
        // migration that begins during this call is not noticed.
        if let shard = state.shards.first(where: { $0.primary == id }),
            !serving.contains(shard.id), state.slots.unassigned.isEmpty,
            state.migration(to: [shard.id]) == nil
        {
            for replica in shard.replicas {
                let takers = view.state.shards.filter { serving.contains($0.id) }
                guard let taker = takers.min(by: { $0.replicas.count < $1.replicas.count })
                else { break }
                let command = ClusterCommand.replicate(replica, taker.id, expecting: nil)
                try checkUnplanned(.apply(command))
                try await commit(command)
            }
        }
        try await removeNode(id)
    }

    /// Cancels this node's join into another cluster. The node keeps its slots and keys.
    ///
    /// - Throws: ``ClusterError/notJoining`` when this node is not joining another cluster.
    package func withdrawJoin() throws(ClusterError) -> PlannedChange<Void> {
        try authorize(.operator)
        let summary = ChangeSummary("cancel_join", of: "node:\(view.selfID)")
        return PlannedChange { planned throws(ClusterError) in
            guard view.state.seal != nil else { throw .notJoining }
            return ChangePlan(of: summary, in: planned)
        } commit: { () throws(ClusterError) in
            _ = try await control.call(.withdrawJoin)
            recordChange(summary)
            _ = await control.published.view(by: deadline(.seconds(5))) { $0.state.seal == nil }
        }
    }

    /// `CLUSTER RESET SOFT`: drops this node's slots and leaves the cluster. During a join into
    /// another cluster it only cancels the join.
    ///
    /// - Throws: ``ClusterError/blocked(_:)`` while this node holds keys.
    package func resetThisNode() async throws(ClusterError) {
        if view.state.seal != nil { return try await withdrawJoin().commit() }
        let view = try await planningView()
        guard let node = view.selfNode else {
            throw .notReady("the node is not a member of a cluster yet")
        }
        // A replica's keys are copies.
        let isReplica = view.state.role(of: node.id) == .replica
        let keyCount = isReplica ? 0 : keys.totalKeyCount
        guard keyCount == 0 else {
            throw .blocked(
                by: .holdsKeys, of: "node:\(node.id)",
                message: "the node still holds \(keyCount.keys); move or delete all keys first")
        }
        // Check this before unassigning the slots. Otherwise the node would lose its slots, and its
        // removal would then be refused.
        if !isReplica, let blocker = view.state.blockerOfReplicas(in: node.shard) {
            throw .blocked([blocker])
        }
        let slots = view.state.slots(servedBy: node.id)
        if !slots.isEmpty { try await commit(.unassignSlots(slots, from: node.shard)) }
        if view.state.nodes.count > 1 {
            try await commit(.removeNode(node.id), taking: node.id) { view throws(ClusterError) in
                try Self.planRemoval(of: node.id, in: view)
            }
            let cluster = view.state.id
            _ = await control.published.view(by: deadline(.seconds(5))) { $0.state.id != cluster }
        }
    }

    /// - Throws: ``ClusterError/invalidArgument(pointer:message:)`` for an invalid host or port.
    package func joinTarget(
        host: String, respPort: Int, busPort: Int?
    ) throws(ClusterError) -> JoinTarget {
        guard let host = NodeAddress.host(host) else {
            throw .invalidArgument(
                pointer: "/address",
                message: "'\(host.prefix(80))' is not a valid host name or IP address")
        }
        guard let resp = UInt16(exactly: respPort), resp > 0 else {
            throw .invalidArgument(pointer: "/address", message: "\(respPort) is not a valid port")
        }
        let bus = busPort ?? respPort + JoinTarget.busPortOffset
        guard let busNumber = UInt16(exactly: bus), busNumber > 0 else {
            let advice =
                busPort == nil ? "specify the node's bus port explicitly" : "use 1 to 65535"
            throw .invalidArgument(
                pointer: "/bus_port", message: "\(bus) is not a valid cluster bus port; \(advice)")
        }
        return JoinTarget(host: host, respPort: resp, busPort: busNumber)
    }
}
