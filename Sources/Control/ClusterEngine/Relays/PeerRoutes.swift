import EmberCluster

/// Finds a second route to the members that do not answer (see "A second route" in
/// ClusterEngine/DESIGN.md).
///
///     request ──▶ waiting ──▶ direct ping ──▶ pings through others ──▶ relayed
///                    │             │                   │                  │ pings on both routes
///     no entry ◀─────┴─────────────┴── direct answer ──┴──────────────────┘
///
/// New routes are tried only with pings. Requests use a relay after a ping has returned through it
/// while earlier direct pings have not, so a member that is dead or slow causes no relayed request.
/// The ping must belong to the present search, because a slow relay may deliver the answer to an
/// earlier search while the member itself stalls.
struct PeerRoutes: Sendable {
    /// The pings that are due for one member. One of them always goes directly.
    struct Probe: Equatable, Sendable {
        let address: NodeAddress
        /// The sequence number of the pings. It stays the same until the member answers directly.
        let sequence: UInt64
        let relay: NodeAddress?
        /// The number of earlier rounds in the search for another relay; nil if no search is due
        /// now.
        let search: Int?
        /// Whether ``relay`` has just been found. Requests that were sent before were probably
        /// lost.
        let isNewRoute: Bool
    }

    private struct Route: Sendable {
        /// A serial number, which gives the routes a deterministic order.
        let number: UInt64
        var usedAt: Instant
        var nextProbe: Instant
        /// Probes since the last answer.
        var probeCount = 0
        var relay: NodeAddress?
        var relayedSince: Instant?
        /// A member through which a ping has been answered. It becomes the relay unless the direct
        /// answer follows shortly.
        var candidate: NodeAddress?

        /// The sequence number of this route's pings. It counts down from the maximum, so that it
        /// cannot collide with the sequence numbers of gossip.
        var sequence: UInt64 { .max - number }
    }

    /// The number of probes that are sent in quick succession. After that, a silent relay is given
    /// up.
    private static let quickProbeCount = 8
    /// How long an answer may take before the link is probed. This and the next two times are
    /// counted in Raft heartbeats, so they scale with the lease. The value is two because the
    /// leader may hold a lease grant back for one heartbeat.
    private static let answerHeartbeats = 2
    private static let slowProbeHeartbeats = 10
    private static let idleHeartbeats = 30
    /// If the engine has not run for this long, the process was frozen, because its timers normally
    /// wake it several times in this period.
    private static let stallTime = Duration.seconds(1)

    private var routes: [NodeAddress: Route] = [:]
    private var lastNumber: UInt64 = 0
    private var newRequests: [NodeAddress] = []
    private var lastTurn: Instant?
    private var backlogEnd = Instant.zero
    /// No probe is due before this instant.
    private(set) var deadline = Instant.distantFuture

    // MARK: Queries

    /// The member that carries messages for this address; nil if they go directly.
    func relay(to address: NodeAddress) -> NodeAddress? { routes[address]?.relay }

    /// Whether the direct link seems to work: it has no relay, and fewer than two unanswered
    /// probes.
    func isDirect(_ address: NodeAddress) -> Bool {
        routes[address].map { $0.relay == nil && $0.probeCount < 2 } ?? true
    }

    /// Whether the direct link works, and no request on it is overdue.
    func isPrompt(_ address: NodeAddress) -> Bool {
        routes[address].map { $0.relay == nil && $0.probeCount == 0 } ?? true
    }

    /// Since when the member has answered only through relays.
    func relayedSince(_ address: NodeAddress) -> Instant? { routes[address]?.relayedSince }

    var hasRelays: Bool { routes.values.contains { $0.relay != nil } }

    /// Whether this process has just been frozen. It must not relay what has waited in its sockets,
    /// because the senders have long gone on without it.
    func mayHaveOldMessages(at now: Instant) -> Bool { hasStalled(at: now) || now < backlogEnd }

    private func hasStalled(at now: Instant) -> Bool {
        lastTurn.map { $0.advanced(by: Self.stallTime) < now } ?? false
    }

    // MARK: Inputs

    /// Records that a request was sent to the address. Its timeout starts at the next
    /// ``endTurn(heartbeat:at:)``.
    mutating func expectAnswer(from address: NodeAddress) { newRequests.append(address) }

    mutating func endTurn(heartbeat: Duration, at now: Instant) {
        if hasStalled(at: now) { backlogEnd = now.advanced(by: Self.stallTime / 2) }
        lastTurn = now
        for address in exchange(&newRequests, with: []) {
            let due = now.advanced(by: heartbeat * Self.answerHeartbeats)
            use(address, at: now) { route in
                if route.probeCount == 0 { route.nextProbe = min(route.nextProbe, due) }
            }
        }
    }

    /// Postpones all probes by the length of a stall of this process, because direct answers may be
    /// waiting in its sockets.
    mutating func stalled(for length: Duration) {
        for (address, route) in routes where route.nextProbe < .distantFuture {
            routes[address]?.nextProbe = route.nextProbe.advanced(by: length)
        }
    }

    /// Goes on probing a link although no request needs it.
    mutating func keep(_ address: NodeAddress, at now: Instant) { routes[address]?.usedAt = now }

    /// Records an answer that has arrived over the direct link.
    ///
    /// - Parameter isPong: Whether it is a pong. Only a pong proves that both directions work.
    ///   Other replies may come without a request, so they end neither a search nor a relay.
    /// - Returns: Whether the route has stopped using a relay.
    mutating func answeredDirectly(by address: NodeAddress, isPong: Bool) -> Bool {
        guard let route = routes[address], isPong || route.relay == nil && route.probeCount == 0
        else { return false }
        routes[address] = nil
        if routes.isEmpty { deadline = .distantFuture }
        return route.relay != nil
    }

    /// Records an answer that has arrived through a relay.
    ///
    /// - Parameter sequence: The sequence number if the answer is a pong; otherwise nil.
    mutating func answered(
        by address: NodeAddress, through relay: NodeAddress, sequence: UInt64?,
        heartbeat: Duration, at now: Instant
    ) {
        guard var route = routes[address], route.probeCount > 0 else { return }
        if route.relay == relay {
            route.probeCount = 0
            route.candidate = nil
            route.nextProbe = now.advanced(by: heartbeat * Self.slowProbeHeartbeats)
        } else if route.candidate == nil, route.probeCount > 1, sequence == route.sequence {
            route.candidate = relay
            route.nextProbe = now.advanced(by: heartbeat / 2)
        }
        store(route, for: address)
    }

    /// A request has come through a relay, so its reply must take the same route.
    ///
    /// - Returns: Whether messages for the address have gone directly until now.
    mutating func asked(by address: NodeAddress, through relay: NodeAddress, at now: Instant)
        -> Bool
    {
        let isNew = routes[address]?.relay == nil
        use(address, at: now) { route in
            if isNew {
                route.relayedSince = now
                route.nextProbe = now
            }
            route.relay = relay
            route.candidate = nil
            route.probeCount = 0
        }
        return isNew
    }

    /// Searches for another relay for all routes through this member, because its process has ended
    /// or the connection to it has broken.
    mutating func lost(relay: NodeAddress, at now: Instant) {
        for (address, var route) in routes where route.relay == relay && route.probeCount < 2 {
            route.probeCount = 1
            route.nextProbe = now
            store(route, for: address)
        }
    }

    mutating func forget(_ address: NodeAddress) { routes[address] = nil }

    // MARK: Probes

    mutating func takeProbes(heartbeat: Duration, at now: Instant) -> [Probe] {
        guard deadline <= now else { return [] }
        routes = routes.filter { $1.usedAt.advanced(by: heartbeat * Self.idleHeartbeats) > now }
        let due = routes.filter { $1.nextProbe <= now }.sorted { $0.value.number < $1.value.number }
        var probes: [Probe] = []
        for (address, var route) in due {
            let found = route.candidate.take()
            if let found {
                route.relay = found
                route.relayedSince = route.relayedSince ?? now
                route.probeCount = 0
            }
            let isQuick = route.probeCount < Self.quickProbeCount
            if !isQuick {
                route.relay = nil
                route.relayedSince = nil
            }
            let search = route.probeCount > 0 ? route.probeCount - 1 : nil
            probes.append(
                Probe(
                    address: address, sequence: route.sequence, relay: route.relay, search: search,
                    isNewRoute: found != nil))
            route.probeCount += 1
            route.nextProbe = now.advanced(by: heartbeat * (isQuick ? 1 : Self.slowProbeHeartbeats))
            routes[address] = route
        }
        deadline = routes.values.map(\.nextProbe).min() ?? .distantFuture
        return probes
    }

    private mutating func use(
        _ address: NodeAddress, at now: Instant, _ change: (inout Route) -> Void
    ) {
        lastNumber += 1
        var route =
            routes[address] ?? Route(number: lastNumber, usedAt: now, nextProbe: .distantFuture)
        route.usedAt = now
        change(&route)
        store(route, for: address)
    }

    private mutating func store(_ route: Route, for address: NodeAddress) {
        routes[address] = route
        deadline = min(deadline, route.nextProbe)
    }

    /// Stops the process if the table contradicts itself.
    func checkInvariants() {
        for (address, route) in routes {
            precondition(route.relay != address, "\(address) is its own relay")
            precondition(
                (route.relay == nil) == (route.relayedSince == nil),
                "the route to \(address) has a relay or its time, but not both")
            precondition(deadline <= route.nextProbe, "the probe of \(address) would be late")
        }
    }
}
