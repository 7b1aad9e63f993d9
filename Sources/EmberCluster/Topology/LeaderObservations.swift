/// The faults that the leader has found in members that are alive. Gossip cannot show them.
struct LeaderObservations: Hashable, Sendable {
    var outages = OrderedTable<Outage>()
    var impairments = OrderedTable<Impairment>()
    var clockSkews = OrderedTable<ClockSkew>()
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

    /// Forgets removed members, and that a node could not follow a primary which it no longer has.
    mutating func dropOutdatedObservations() {
        guard !impairments.isEmpty || !clockSkews.isEmpty else { return }
        clockSkews = OrderedTable(clockSkews.filter { nodes[$0.id] != nil })
        impairments = OrderedTable(impairments.filter(isCurrent))
    }

    private func isCurrent(_ impairment: Impairment) -> Bool {
        guard let shard = nodes[impairment.id].flatMap({ shards[$0.shard] }) else { return false }
        guard impairment.cause == .outOfSync else { return true }
        return shard.primary != impairment.id && impairment.peers.allSatisfy { $0 == shard.primary }
    }
}
