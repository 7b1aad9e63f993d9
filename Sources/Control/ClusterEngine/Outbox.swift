import EmberCluster
import WireCodec

/// Collects the engine's output until the driver takes it: the actions in order, and whether the
/// published ``ClusterView`` must be rebuilt.
///
/// Invariant: every call of the service layer gets one answer.
struct Outbox: Sendable {
    private var actions: [EngineAction] = []
    /// Whether the published ``ClusterView``, from which the APIs read the cluster's status, is out
    /// of date.
    private(set) var isViewStale = true
    private var openCallCount = 0
    var refresh = ViewRefresh()
    var routes = PeerRoutes()
    var streams = IdleStreams()

    var isEmpty: Bool { actions.isEmpty && !isViewStale }

    mutating func add(_ action: EngineAction) {
        if case .message(_, let address) = action { streams.used(address) }
        actions.append(action)
    }

    mutating func log(_ event: EngineEvent) { add(.log(event)) }

    mutating func takeActions() -> [EngineAction] {
        defer { actions = [] }
        return actions
    }

    // MARK: Messages

    /// Drops the message if the receiver has no address: it is not listed, or another node has
    /// taken its address over.
    mutating func send(_ message: BusMessage, to address: NodeAddress?) {
        guard let address, address != NodeAddress.none else { return }
        guard message.isRelayable else { return add(.message(message, to: address)) }
        switch message {
        // Do not wait for an answer: nobody replies to these announcements.
        case .request(_, .pendingImpairments), .request(_, .loading): break
        case .request: routes.expectAnswer(from: address)
        default: break
        }
        send(message, to: address, through: routes.relay(to: address))
    }

    /// - Parameter relay: Nil for the direct link, whether or not it works.
    mutating func send(_ message: BusMessage, to address: NodeAddress, through relay: NodeAddress?)
    {
        guard let relay else { return add(.message(message, to: address)) }
        add(.message(.relay(message, to: address), to: relay))
    }

    mutating func ask(_ request: BusRequest, as id: UInt64, to address: NodeAddress?) {
        send(.request(id: id, request), to: address)
    }

    /// - Parameter id: The id of the peer's request; 0 for a reply that the peer has not asked for.
    mutating func reply(_ reply: BusReply, as id: UInt64, to peer: PeerIdentity) {
        send(.reply(id: id, reply), to: peer.address)
    }

    // MARK: Calls

    mutating func callBegan() { openCallCount += 1 }

    /// The only place where a call of the service layer gets its answer.
    mutating func answer(_ caller: CallID, _ result: Result<EngineAnswer, ClusterError>) {
        openCallCount -= 1
        add(.answer(caller, result))
    }

    /// - Parameter waiting: The number of service-layer calls that are pending in the engine's
    ///   components.
    func checkInvariants(waiting: Int) {
        precondition(openCallCount == waiting, "\(openCallCount) calls are open, \(waiting) wait")
        routes.checkInvariants()
    }

    // MARK: View

    mutating func invalidateView() { isViewStale = true }

    mutating func viewWasMade() { isViewStale = false }
}
