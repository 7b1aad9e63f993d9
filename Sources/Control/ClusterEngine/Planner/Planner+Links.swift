// No step may depend on a link that is cut (see "A second route" in ClusterEngine/DESIGN.md).
// Requests on the bus can go through a relay, but the log, replication and migrations need the
// direct link.

import EmberCluster

extension Planner {
    /// The cut link that keeps the member from becoming the primary of the group; nil if there is
    /// none. Links to members that earlier steps add or drop count too.
    func cutLink(againstPromoting member: Layout.Member, in group: Layout.Group) -> CutLink? {
        guard !view.state.cutLinks.isEmpty else { return nil }
        return view.cutLink(againstPromoting: member.id)
            ?? view.state.cutLink(from: member.id, toAnyOf: group.members.map(\.id))
    }

    /// Whether the node has room for the keys of the group, and can get them from its primary.
    func canJoin(_ member: Layout.Member, _ group: Layout.Group) -> Bool {
        fits(member, group)
            && (view.state.cutLinks.isEmpty || !view.state.isCut(member.id, from: group.primary.id))
    }

    /// Returns a broken network link to the shard's primary that keeps an otherwise suitable spare
    /// from joining the shard; nil if there is none.
    func cutLink(againstAdding spares: [Layout.Member], to group: Layout.Group) -> CutLink? {
        guard !view.state.cutLinks.isEmpty else { return nil }
        let suitable = spares.filter { $0.isUsable && fits($0, group) }
        return view.state.cutLink(from: group.primary.id, toAnyOf: suitable.map(\.id))
    }

    /// Adds a blocker that explains why none of these replicas can become the shard's primary.
    ///
    /// - Parameter message: The explanation if no cut link is the cause.
    mutating func explainNoSuccessor(
        among replicas: [Layout.Member], of group: Layout.Group, _ goal: Goal, _ message: String
    ) {
        let links = replicas.filter { isFitToLead($0, group) }
            .compactMap { cutLink(againstPromoting: $0, in: group) }
        guard let link = links.first else {
            return addBlocker(.noCandidate, goal, group.subject, message)
        }
        addBlocker(by: link, goal, group.subject, "\(group.name) cannot fail over")
    }

    mutating func addBlocker(by link: CutLink, _ goal: Goal, _ subject: String, _ effect: String) {
        addBlocker(.linkCut, goal, subject, "\(effect), because \(link.clause)")
    }
}

extension ClusterView {
    /// Returns a broken network link that keeps the node from becoming a primary: to the leader, or
    /// to another member of its shard. Nil if there is none.
    func cutLink(againstPromoting node: NodeID) -> CutLink? {
        guard !state.cutLinks.isEmpty else { return nil }
        if let leader, state.isCut(node, from: leader.id) { return CutLink(node, leader.id) }
        return state.cutLinkWithinShard(of: node)
    }
}

extension CutLink {
    var clause: String {
        "the network link between nodes \(first.short) and \(second.short) is down"
    }
}
