package import ClusterEngine
package import EmberCluster
package import GossipProtocol
package import WireCodec

/// The environment of one node's control plane: peers, disk, readers, callers and a timer.
///
/// The runtime implements it with sockets and threads, the simulator with virtual ones. If a port
/// gives an input to the engine, the input belongs to the next turn.
package protocol NodePorts {
    /// Sends over the stream to the address, in the order of the calls. The message may be lost
    /// with the stream.
    func send(_ message: BusMessage, to address: NodeAddress, as identity: PeerIdentity)

    /// Sends a datagram, which may be lost.
    func send(_ packet: GossipPacket, to address: NodeAddress, in cluster: ClusterID)

    /// Closes the streams from and to the address, because the other end may have lost them.
    func renewStreams(to address: NodeAddress)

    /// Closes all streams to other nodes, so that each begins again with a new greeting.
    func restartStreams()

    /// Hands all messages sent since the last call to the network.
    func flush()

    /// Makes tasks durable in order, and reports them with
    /// ``ClusterEngine/finished(_:at:)`` in a later turn.
    func write(_ tasks: [StoreTask])

    /// The topology that the slowest thread of the data path uses.
    var topologyInUse: TopologyVersion { get }

    /// End of the stream of this node's shard.
    var streamOffset: UInt64 { get }

    /// The latest published end of the lease. The data path may serve until then.
    var publishedLease: Instant { get }
    /// Publishes the end of the lease to the data path.
    ///
    /// - Parameter end: Until when clients' commands wait if there is no lease.
    func publishLease(until deadline: Instant, orWaitUntil end: Instant)
    func publish(_ view: ClusterView)

    /// Quiesces the data of this node's shard, and reports its position with
    /// ``ClusterEngine/quiesced(_:_:at:)`` in a later turn.
    func quiesce(_ request: QuiesceRequest, as id: DataPauseID)

    /// Ends the pause that ``quiesce(_:as:)`` began.
    func resume()

    /// Asks the data thread a question about slots that this node serves. The answer comes with
    /// ``ClusterEngine/queried(_:for:at:)`` in a later turn.
    func query(_ question: PrimaryQuestion, of slots: SlotSet, for origin: QueryOrigin)

    /// Has the API answer the request on another thread, and reports that with
    /// ``ClusterEngine/served(_:for:at:)`` in a later turn.
    func serve(_ request: ServiceRequest, for origin: QueryOrigin)

    /// Calls ``ClusterEngine/threadAnswered(_:)`` when the thread has got to this probe.
    func probe(_ thread: WatchedThread)

    func answer(_ id: CallID, _ result: Result<EngineAnswer, ClusterError>)
    func note(_ event: EngineEvent)

    /// Calls ``ClusterEngine/tick(at:wallClock:)`` at the instant, or soon after.
    func wake(at deadline: Instant)

    /// Receives each action before it is carried out. Checkers use this.
    func willCarryOut(_ action: EngineAction)
}

extension NodePorts {
    package func willCarryOut(_ action: EngineAction) {}
}
