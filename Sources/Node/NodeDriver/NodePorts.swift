package import ClusterEngine
package import EmberCluster
package import GossipProtocol
package import WireCodec

/// The interface through which a node's ``ClusterEngine`` reaches the outside: other nodes, the
/// disk, the threads that serve clients, waiting callers and a timer.
///
/// The server implements it with sockets and threads, the simulator with virtual ones. If a method
/// calls back into the engine, the resulting actions are carried out in the next ``Turn``.
package protocol NodePorts {
    /// Sends a message over the TCP connection to the address, in the order of the calls. The
    /// message may be lost if the connection breaks.
    func send(_ message: BusMessage, to address: NodeAddress, as identity: PeerIdentity)

    /// Sends a datagram, which may be lost.
    func send(_ packet: GossipPacket, to address: NodeAddress, in cluster: ClusterID)

    /// Closes the bus connections from and to the address, because the other end may have lost
    /// them.
    func renewStreams(to address: NodeAddress)

    /// Closes all bus connections to other nodes, so that each is reopened with a new handshake.
    func restartStreams()

    /// Hands all messages sent since the last call to the network.
    func flush()

    /// Writes the tasks to disk in order, and later reports that they are durable with
    /// ``ClusterEngine/finished(_:at:)``.
    func write(_ tasks: [StoreTask])

    /// The oldest version of the topology that any thread still uses to serve clients.
    var topologyInUse: TopologyVersion { get }

    /// The current replication offset of this node in its shard.
    var streamOffset: UInt64 { get }

    /// The end of the lease as it was last published. Clients may be served until then.
    var publishedLease: Instant { get }
    /// Publishes the end of the lease to the threads that serve clients.
    ///
    /// - Parameter end: Until when clients' commands wait if there is no lease.
    func publishLease(until deadline: Instant, orWaitUntil end: Instant)
    func publish(_ view: ClusterView)

    /// Pauses this node's writes and replication for a failover, and later reports its replication
    /// offset with ``ClusterEngine/quiesced(_:_:at:)``.
    func quiesce(_ request: QuiesceRequest, as id: DataPauseID)

    /// Ends the pause that ``quiesce(_:as:)`` began.
    func resume()

    /// Asks the data thread a question about slots that this node serves. The answer comes later,
    /// with ``ClusterEngine/queried(_:for:at:)``.
    func query(_ question: PrimaryQuestion, of slots: SlotSet, for origin: QueryOrigin)

    /// Passes a request that another node has forwarded to this node's API, on another thread. The
    /// answer comes later, with ``ClusterEngine/served(_:for:at:)``.
    func serve(_ request: ServiceRequest, for origin: QueryOrigin)

    /// Checks that a thread is responsive: queues a probe on it, and calls
    /// ``ClusterEngine/threadAnswered(_:)`` when the probe has run.
    func probe(_ thread: WatchedThread)

    func answer(_ id: CallID, _ result: Result<EngineAnswer, ClusterError>)
    func note(_ event: EngineEvent)

    /// Calls ``ClusterEngine/tick(at:wallClock:)`` at the instant, or soon after.
    func wake(at deadline: Instant)

    /// Called before each action of the engine is carried out, so that the simulator can check it.
    func willCarryOut(_ action: EngineAction)
}

extension NodePorts {
    package func willCarryOut(_ action: EngineAction) {}
}
