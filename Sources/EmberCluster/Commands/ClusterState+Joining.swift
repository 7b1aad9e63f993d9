// The log's decisions about nodes that join or leave. `ClusterEngine+Joining` describes the
// protocol.

/// A node that the cluster has admitted, but that has not yet confirmed that it has joined.
///
/// Until then it may still serve its slots in its old cluster, and it may cancel the join.
package struct Arrival: Identifiable, Hashable, Sendable {
    package let id: NodeID
    /// Nonce of the join that admitted the node.
    package let nonce: UInt64

    package init(id: NodeID, nonce: UInt64) {
        self.id = id
        self.nonce = nonce
    }
}

extension ClusterState {
    /// Number of finished joins that are remembered, so that a late request does not repeat them.
    /// These nodes were removed or have cancelled. 1,024 numbers cost 8 KiB in a snapshot. A
    /// request is assumed lost after so many later removals.
    package static let spentJoinLimit = 1_024

    // MARK: In

    /// Admits a node. If another node is listed at its address, the command is refused, unless the
    /// operator allows the new node to take the address over.
    mutating func admit(_ admission: NodeAdmission, _ index: Revision) -> ApplyOutcome {
        // Only an earlier admission is undone before a refusal. Other admissions copy no table.
        guard arrivals[admission.id] != nil else { return replaceAdmission(by: admission, index) }
        let before = self
        let outcome = replaceAdmission(by: admission, index)
        if case .refused = outcome { self = before }
        return outcome
    }

    private mutating func replaceAdmission(
        by admission: NodeAdmission, _ index: Revision
    ) -> ApplyOutcome {
        if spentJoins.contains(admission.nonce) { return .refused(.joinRefused(.removed)) }
        if let known = nodes[admission.id], known.joinNonce != admission.nonce {
            guard let arrival = arrivals[known.id] else {
                return .refused(
                    .joinRefused(.memberElsewhere(known.id, address: known.address.resp)))
            }
            // The node never completed its earlier join, so cancel that one first.
            _ = withdraw(known.id, arrival.nonce, index)
        }
        let holder = self.holder(of: admission.address, but: admission.id)
        if let holder, !mayTakeOver(admission.address, of: holder.id, as: admission.id) {
            return .refused(
                .joinRefused(.addressTaken(by: holder.id, address: holder.address.resp)))
        }
        // The cluster's feature level rose after the leader had checked the joining node's version.
        // Refuse for now, so that the node asks again and is checked again.
        guard nodes[admission.id] != nil || admission.level >= featureLevel.number else {
            return .refused(
                .notReady("the cluster's feature level was raised during the join; try again"))
        }
        let outcome = add(admission, as: ShardID(madeAt: index, in: id), index)
        guard outcome == .changed else { return outcome }
        arrivals[admission.id] = Arrival(id: admission.id, nonce: admission.nonce)
        if let holder {
            nodes[holder.id]?.address = .none
            nodes[holder.id]?.revision = index
        }
        return outcome
    }

    /// Completes the join of an admitted node, which confirms that it is a member now.
    mutating func arrive(_ id: NodeID, _ nonce: UInt64) -> ApplyOutcome {
        guard arrivals[id]?.nonce == nonce else { return .unchanged }
        arrivals[id] = nil
        return .changed
    }

    /// Lets a node that the autopilot has removed return as a spare. Only one process of the node
    /// can succeed, and none can after an operator has removed the node.
    mutating func rejoin(
        _ id: NodeID, _ address: NodeAddress, _ nonce: UInt64, _ index: Revision
    ) -> ApplyOutcome {
        if nodes[id] == nil {
            guard tombstones[id]?.mayReturn == true else { return .refused(.joinRefused(.removed)) }
            if let holder = holder(of: address, but: id) {
                return .refused(
                    .joinRefused(.addressTaken(by: holder.id, address: holder.address.resp)))
            }
        }
        let admission = NodeAdmission(id: id, address: address, slots: SlotSet(), nonce: nonce)
        let preferences = tombstones[id]?.preferences
        let outcome = add(admission, as: ShardID(madeAt: index, in: self.id), index)
        if outcome == .changed { nodes.update(id) { preferences?.restore(to: &$0) } }
        return outcome
    }

    /// Another member that is listed at the same address.
    package func holder(of address: NodeAddress, but id: NodeID) -> ClusterNode? {
        nodes.first { $0.address.clashes(with: address) && $0.id != id }
    }

    /// Whether the new node may take over the address of `holder`. A running join operation can
    /// allow that, and so can the record of a node that joins by itself.
    package func mayTakeOver(_ address: NodeAddress, of holder: NodeID, as id: NodeID) -> Bool {
        if formation.newcomers[id]?.predecessors.contains(holder) == true { return true }
        return jobs.contains { job in
            guard case .join(let target) = job.kind, !job.status.isEnded else { return false }
            return target.takesOverAddress && target.resp == address.resp
        }
    }

    // MARK: Out

    /// Cancels the admission of a node that has not arrived. The slots that it brought lose their
    /// owner here. The node stays in its old cluster.
    mutating func withdraw(_ id: NodeID, _ nonce: UInt64, _ index: Revision) -> ApplyOutcome {
        guard let node = nodes[id], arrivals[id]?.nonce == nonce else { return .unchanged }
        // The node may be completing its join right now, and may hold a lease. So its slots are
        // quarantined: no other shard gets them until the node has stopped serving.
        _ = unassign(slots.slots(of: node.shard), from: node.shard, index)
        bury(node, index)
        return .changed
    }

    /// Removes the node. A tombstone prevents it from coming back by itself.
    mutating func bury(_ node: ClusterNode, _ index: Revision) {
        forgetReplacedNodes()
        var removedShard: ShardID?
        if var shard = shards[node.shard] {
            if shard.primary == node.id { removedShard = shard.id }
            shard.remove(node.id)
            shard.beginEpoch(at: index)
            shards[shard.id] = shard.primary == node.id ? nil : shard
            if shard.primary == node.id { generations.forget(shard.id) }
            noteRemovedReplica(in: shard.id)
        }
        nodes[node.id] = nil
        processes[node.id] = nil
        arrivals[node.id] = nil
        spentJoins.append(node.joinNonce)
        spentJoins.removeFirst(max(0, spentJoins.count - Self.spentJoinLimit))
        tombstones[node.id] = Tombstone(id: node.id, revision: index, shard: removedShard)
        if tombstones.count > Self.tombstoneLimit,
            let oldest = tombstones.min(by: { $0.revision < $1.revision })
        {
            tombstones[oldest.id] = nil
        }
        revision = index
    }

    /// Handles an operator's removal of a node that is already removed. If its tombstone allowed
    /// the node to return, it no longer does.
    mutating func finalizeRemoval(of id: NodeID, _ index: Revision) -> ApplyOutcome {
        guard let tombstone = tombstones[id] else { return .refused(.unknownNode(id)) }
        guard tombstone.mayReturn else { return .unchanged }
        tombstones[id] = Tombstone(id: id, revision: index, shard: tombstone.shard)
        revision = index
        return .changed
    }

    // MARK: Sealing

    mutating func seal(_ seal: ClusterSeal) -> ApplyOutcome {
        guard nodes.count <= 1 else {
            return .refused(.joinRefused(.bothHaveSeveralNodes))
        }
        if let current = self.seal {
            return current == seal ? .unchanged : .refused(.joining(target: current.target))
        }
        self.seal = seal
        return .changed
    }

    mutating func unseal(_ nonce: UInt64) -> ApplyOutcome {
        guard seal?.nonce == nonce else { return .unchanged }
        seal = nil
        return .changed
    }
}

extension NodeAddress {
    /// The empty address, given to a member after another node has taken over its address.
    public static let none = NodeAddress(host: "", respPort: 0, httpPort: 0, busPort: 0)

    /// Whether two nodes cannot use these addresses at the same time.
    func clashes(with other: NodeAddress) -> Bool {
        (respPort == other.respPort || busPort == other.busPort) && host == other.host
            && self != .none
    }
}
