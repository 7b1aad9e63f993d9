/// The faults that the leader has found in members that are alive. Gossip cannot show them.
struct LeaderObservations: Hashable, Sendable {
    var outages = OrderedTable<Outage>()
    var impairments = OrderedTable<Impairment>()
    var clockSkews = OrderedTable<ClockSkew>()
    var cutLinks = OrderedTable<CutLink>()
    var clientProblems = OrderedTable<ClientProblem>()
}

extension ClusterState {
    /// Shards whose primary does not do its work.
    public package(set) var outages: OrderedTable<Outage> {
        get { observations.outages }
        set { observations.outages = newValue }
    }

    /// Members that are alive but cannot do their job.
    public package(set) var impairments: OrderedTable<Impairment> {
        get { observations.impairments }
        set { observations.impairments = newValue }
    }

    /// Members whose wall clock is wrong.
    public package(set) var clockSkews: OrderedTable<ClockSkew> {
        get { observations.clockSkews }
        set { observations.clockSkews = newValue }
    }

    /// Pairs of members that do not reach each other directly. If there are very many, the links of
    /// the leader and those within a shard are listed in preference to others.
    public package(set) var cutLinks: OrderedTable<CutLink> {
        get { observations.cutLinks }
        set { observations.cutLinks = newValue }
    }

    /// Members that clients cannot use properly.
    public package(set) var clientProblems: OrderedTable<ClientProblem> {
        get { observations.clientProblems }
        set { observations.clientProblems = newValue }
    }

    /// Whether any impairment, wrong clock, cut link or client problem is on record.
    package var hasDiagnoses: Bool {
        !impairments.isEmpty || !clockSkews.isEmpty || !cutLinks.isEmpty || !clientProblems.isEmpty
    }

    /// Whether ``cutLinks`` has the link between these members.
    package func isCut(_ one: NodeID, from other: NodeID) -> Bool {
        cutLinks[CutLink(one, other)] != nil
    }

    /// The first of the links from the node to these peers that is cut.
    package func cutLink(from node: NodeID, toAnyOf peers: [NodeID]) -> CutLink? {
        peers.first { isCut(node, from: $0) }.map { CutLink(node, $0) }
    }

    /// A cut link between the node and another member of its shard.
    package func cutLinkWithinShard(of node: NodeID) -> CutLink? {
        guard !cutLinks.isEmpty, let shard = nodes[node].flatMap({ shards[$0.shard] }) else {
            return nil
        }
        return cutLink(from: node, toAnyOf: [shard.primary] + shard.replicas)
    }

    /// Whether the node is a replica that may have the only copy of keys that its primary has lost.
    package func holdsLostKeys(_ node: NodeID) -> Bool {
        impairments[node]?.cause == .primaryLostKeys
    }

    /// Drops the observations about removed members, and a replica's impairments that concern a
    /// primary which it no longer follows.
    mutating func dropOutdatedObservations() {
        guard hasDiagnoses else { return }
        var current = observations
        current.clientProblems.removeAll { nodes[$0.id] == nil }
        current.cutLinks.removeAll { $0.ends.contains { nodes[$0] == nil } }
        current.clockSkews.removeAll { nodes[$0.id] == nil }
        current.impairments.removeAll { !isCurrent($0) }
        observations = current
    }

    private func isCurrent(_ impairment: Impairment) -> Bool {
        guard let shard = nodes[impairment.id].flatMap({ shards[$0.shard] }) else { return false }
        if impairment.cause == .primaryLostKeys {
            // Another primary of the same shard may lack the keys too.
            return shard.primary != impairment.id
                && impairment.peers.allSatisfy { nodes[$0] == nil || nodes[$0]?.shard == shard.id }
        }
        guard impairment.cause == .outOfSync else { return true }
        return shard.primary != impairment.id && impairment.peers.allSatisfy { $0 == shard.primary }
    }
}
