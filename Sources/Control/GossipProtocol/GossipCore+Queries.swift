public import EmberCluster

extension GossipCore {
    /// When ``tick(at:)`` is due next; ``Instant/distantFuture`` while the node is alone.
    public var nextDeadline: Instant { nextDeadline(probeLeeway: .zero) }

    /// Returns when ``tick(at:)`` is due next, allowing a routine probe to begin up to
    /// `probeLeeway` late. This saves wake-ups for a caller that ticks regularly anyway. Timeouts
    /// and urgent probes are not delayed.
    public func nextDeadline(probeLeeway: Duration) -> Instant {
        if case .departed = presence { return .distantFuture }
        var deadline = min(presenceDeadline, suspicions.nextDeadline)
        if let gossipAt { deadline = min(deadline, gossipAt) }
        if let probe = probeDeadline(leeway: probeLeeway) { deadline = min(deadline, probe) }
        if let firstSync { deadline = min(deadline, firstSync.at) }
        if let syncAt { deadline = min(deadline, syncAt) }
        if let reconnectAt { deadline = min(deadline, reconnectAt) }
        for relay in relays { deadline = min(deadline, relay.deadline) }
        return deadline
    }

    /// The number of members, always including this node. It is the n in `GossipFormulae`.
    public var memberCount: Int { members.count + 1 }

    /// The present beliefs about all other listed members, ordered by id.
    public var memberReports: [MemberReport] { Array(reports) }

    /// The same as ``memberReports``, in constant time.
    package var reports: MemberReports { MemberReports(members, suspicions) }

    /// Whether these are the listed members.
    package func lists(_ directory: MemberDirectory) -> Bool { members.directory == directory }

    /// The present belief about one other member; nil for this node and for nodes that are not
    /// listed.
    public func report(of id: NodeID) -> MemberReport? {
        members.position(of: id).map { members.report(at: $0, suspicions) }
    }

    /// The health of a member by gossip; nil for nodes that are not listed.
    public func health(of id: NodeID) -> MemberHealth? {
        if id == selfID { return presence == .member ? .alive : .left }
        return members.position(of: id).map { members[$0].health }
    }

    /// How many other members there are in this state of health.
    public func memberCount(_ health: MemberHealth) -> Int {
        members.positions.count { members[$0].health == health }
    }

    /// The current time between two probes, which grows with the local health score.
    public var probePeriod: Duration {
        GossipFormulae.probePeriod(interval: settings.probeInterval, healthScore: healthScore)
    }

    /// Rumors waiting to be sent, for metrics.
    public var rumorQueueCount: Int { rumors.count }

    var syncPeriod: Duration {
        GossipFormulae.syncPeriod(base: settings.syncInterval, memberCount: memberCount)
    }
}
