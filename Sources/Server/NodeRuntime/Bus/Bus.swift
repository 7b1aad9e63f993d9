import BusSecurity
import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import HostSystem
import Logging
import NIOCore
import NIOPosix
import WireCodec

/// The bus port: gossip over UDP, everything else over TCP, with one stream per direction.
///
/// Confined to the control event loop after ``bind(host:port:receiver:)``.
final class Bus {
    /// Messages between clusters have their own stream. Otherwise a new node at the address of a
    /// dead member would end them too, when it ends the streams that are meant for that member.
    private struct StreamKey: Hashable {
        let host: String
        let port: UInt16
        let kind: FrameKind
    }

    /// The message that the witness has, and its receivers.
    private struct Notice: Equatable {
        let packet: GossipPacket?
        let addresses: [SocketAddress]
        let cluster: ClusterID
    }

    private let loop: any EventLoop
    let `guard`: BusGuard
    private let counters: BusCounters
    let names: HostNames
    private let troubles: BusTroubles
    private var listener: (any Channel)?
    private var gossip: GossipPort?
    private var streams: [StreamKey: PeerStream] = [:]
    private var dirtyStreams: [PeerStream] = []
    /// The last one that the witness was given.
    private var lastNotice: Notice?
    /// Called when a stream to the address broke or could not be opened.
    var unreachable: (NodeAddress, ReachFailure) -> Void = { _, _ in }
    /// Called when a peer does not prove that it has this cluster's secret.
    var complained: (any Error, NodeAddress) -> Void = { _, _ in }
    private(set) var port = 0
    /// Maximum number of streams that others may have open. Set it before binding.
    var streamLimit = Int.max

    /// - Parameters:
    ///   - protection: Nil for a cluster without a secret.
    ///   - names: Nil for those of the system.
    init(
        loop: any EventLoop, protection: BusProtection? = nil, counters: BusCounters,
        published: PublishedState, names: HostNames? = nil, log: Logger
    ) {
        self.loop = loop
        self.guard = BusGuard(protection)
        self.counters = counters
        self.names = names ?? HostNames(loop: loop)
        troubles = BusTroubles(published: published, log: log)
        self.names.resolved = troubles.resolved
        // Another node may have the old address, and would keep the stream open for ever.
        self.names.moved = { [weak self] host, addresses in
            self?.closeStreams { $0.host == host && !$1.isOpen(toOneOf: addresses) }
        }
    }

    // MARK: Opening

    /// Binds TCP and UDP on the same port; 0 selects a port that is free for both.
    func bind(
        host: String, port: Int, receiver: any BusReceiver
    ) -> EventLoopFuture<Void> {
        // The system selects a free TCP port. The same UDP port is usually free too, so a few tries
        // are enough.
        bind(host: host, port: port, receiver: receiver, tries: port == 0 ? 8 : 1)
    }

    private func bind(
        host: String, port: Int, receiver: any BusReceiver, tries: Int
    ) -> EventLoopFuture<Void> {
        let receiver = NIOLoopBound(receiver, eventLoop: loop)
        let bound = NIOLoopBound(self, eventLoop: loop)
        return bindStreams(host: host, port: port, receiver: receiver).flatMapErrorThrowing {
            throw BusPortError(host: host, port: port, "TCP", $0)
        }.flatMap { listener in
            bound.value.listener = listener
            bound.value.port = listener.localAddress?.port ?? port
            return bound.value.bindDatagrams(at: listener.localAddress, receiver: receiver.value)
                .flatMapErrorThrowing {
                    throw BusPortError(host: host, port: bound.value.port, "UDP", $0)
                }
        }.flatMapError { error in
            bound.value.listener?.close(promise: nil)
            bound.value.listener = nil
            guard tries > 1 else { return bound.value.loop.makeFailedFuture(error) }
            return bound.value.bind(
                host: host, port: port, receiver: receiver.value, tries: tries - 1)
        }
    }

    private func bindStreams(
        host: String, port: Int, receiver: NIOLoopBound<any BusReceiver>
    ) -> EventLoopFuture<any Channel> {
        let bound = NIOLoopBound(self, eventLoop: loop)
        let limit = streamLimit
        let inbound = NIOLoopBound(InboundStreams(total: limit), eventLoop: loop)
        return ServerBootstrap(group: loop)
            .serverChannelOption(.backlog, value: 512)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(AcceptPause(limit: limit))
                }
            }
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            // This node sends nothing on these streams. Only keep-alive packets show, after 12 s,
            // that the other side is gone.
            .childChannelOption(.socketOption(.so_keepalive), value: 1)
            .childChannelOption(.tcpOption(.keepAliveIdle), value: 10)
            .childChannelOption(.tcpOption(.keepAliveInterval), value: 2)
            .childChannelOption(.tcpOption(.userTimeout), value: PeerStream.userTimeout)
            // A second bus message rarely follows at once, so a second read would usually find
            // nothing.
            .childChannelOption(.maxMessagesPerRead, value: 1)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(
                        BusStreamHandler(
                            receiver: receiver.value, guard: bound.value.guard,
                            streams: inbound.value))
                }
            }
            .bind(host: host, port: port)
    }

    private func bindDatagrams(
        at address: SocketAddress?, receiver: any BusReceiver
    ) -> EventLoopFuture<Void> {
        guard let address else { return loop.makeFailedFuture(ChannelError.unknownLocalAddress) }
        let `guard` = `guard`
        let troubles = troubles
        let port = GossipPort(loop: loop) { GossipHandler(receiver: receiver, guard: `guard`) }
        port.changed = { isOpen, error in
            troubles.gossipSocket(isOpen: isOpen, error, at: address)
        }
        gossip = port
        return port.bind(to: address)
    }

    // MARK: Sending

    func send(_ message: BusMessage, to address: NodeAddress, as identity: PeerIdentity) {
        switch message {
        // The engine sends these when a node is missing, so its name may have a new address.
        case .streamPing, .request(_, .formation), .reply(_, .formation): names.doubt(address.host)
        // An open stream needs no address, but its name is checked from time to time.
        default: _ = names.known(address.host)
        }
        guard
            let frame = BusFrame.bytes(
                kind: message.frameKind, cluster: identity.cluster, message)
        else { return }
        let stream = stream(to: address, for: message.frameKind)
        if case .streamPing = message { stream.preferItsAddress() }
        let isTaken = stream.send(frame) { identity.greeting }
        guard isTaken else { return }
        counters.messagesSent.add()
        if case .relay(.request, _) = message { counters.requestsRelayed.add() }
        dirtyStreams.append(stream)
    }

    /// - Returns: Whether the kernel accepted the packet. It may still be lost.
    func send(_ packet: GossipPacket, to address: NodeAddress, in cluster: ClusterID) -> Bool {
        guard let gossip, let known = names.known(address.host).first,
            let bytes = GossipDatagram.bytes(cluster: cluster, packet)
        else { return false }
        let target = known.withPort(Int(address.busPort))
        guard let error = gossip.send(`guard`.seal(bytes), to: target) else {
            counters.datagramsSent.add()
            troubles.sent(to: address)
            return true
        }
        counters.datagramsFailed.add(error)
        names.avoid(known, for: address.host)
        troubles.lost(to: address, target, error)
        return false
    }

    /// Gives the witness what it sends if this process dies, when that has changed.
    ///
    /// - Parameter deathNotice: Nil if the witness must send nothing.
    func setNotice(_ deathNotice: DeathNotice?, in cluster: ClusterID, with witness: Witness) {
        let addresses = (deathNotice?.receivers ?? []).compactMap {
            names.known($0.host).first?.withPort(Int($0.busPort))
        }
        let notice = Notice(packet: deathNotice?.packet, addresses: addresses, cluster: cluster)
        guard notice != lastNotice else { return }
        lastNotice = notice
        guard let packet = notice.packet, let bytes = GossipDatagram.bytes(cluster: cluster, packet)
        else { return witness.setNotice([], for: []) }
        witness.setNotice(
            bytes, for: addresses,
            checksumPosition: packet.streamEnd == nil ? nil : GossipDatagram.checksumPosition,
            seal: `guard`.sealOfNotice())
    }

    /// Gives everything that was sent since the last call to the kernel. Datagrams are already
    /// there.
    func flush() {
        for stream in dirtyStreams { stream.flush() }
        dirtyStreams.removeAll(keepingCapacity: true)
    }

    /// The member answers on streams, but it does not answer datagrams.
    func datagramsLost(by node: NodeID, at address: NodeAddress) {
        troubles.datagramsLost(
            by: node, at: address, known: names.known(address.host),
            failure: names.failure(of: address.host))
    }

    // MARK: Streams

    private func stream(to address: NodeAddress, for kind: FrameKind) -> PeerStream {
        let key = StreamKey(host: address.host, port: address.busPort, kind: kind)
        if let stream = streams[key] { return stream }
        let stream = PeerStream(
            loop: loop, host: address.host, port: Int(address.busPort), guard: `guard`,
            names: names, broke: { [weak self] in self?.broke(address, $0) })
        streams[key] = stream
        return stream
    }

    private func broke(_ address: NodeAddress, _ error: (any Error)?) {
        let failure = error as? ReachFailure
        if error is StreamRejected {
            troubles.rejected(by: address)
        } else if let error, failure == nil {
            complained(error, address)
        }
        unreachable(address, failure ?? .closed)
    }

    private func closeStreams(where isUnwanted: (StreamKey, PeerStream) -> Bool) {
        for (key, stream) in streams where isUnwanted(key, stream) {
            stream.close()
            streams[key] = nil
        }
    }

    private func closeStreams(to address: NodeAddress, where isUnwanted: (PeerStream) -> Bool) {
        for kind in [FrameKind.message, .join] {
            let key = StreamKey(host: address.host, port: address.busPort, kind: kind)
            guard let stream = streams[key], isUnwanted(stream) else { continue }
            stream.close()
            streams[key] = nil
        }
    }

    /// Closes the streams to the address and drops the messages on them. The next message opens a
    /// new stream at once.
    func renewStreams(to address: NodeAddress) {
        closeStreams(to: address) { _ in true }
    }

    /// A peer has just reached this node, so it is probably reachable too. Streams to it retry
    /// without further waiting.
    func heard(from address: NodeAddress) {
        troubles.heard(from: address)
        // It may have been started at another IP address.
        names.doubt(address.host)
        closeStreams(to: address) { $0.isWaiting }
    }

    // MARK: Closing

    /// The cluster's secrets have changed. All streams restart with the first secret in the ring.
    func replaceRing(_ ring: KeyRing) {
        `guard`.replaceRing(ring)
        // The witness has a message that is sealed with the old secret.
        lastNotice = nil
        restartStreams()
    }

    /// Goes to the phase `required`. All streams restart, because they may be in clear.
    func requireSeals() {
        `guard`.requireSeals()
        lastNotice = nil
        restartStreams()
    }

    /// This node belongs to another cluster now, so every stream must restart with a new hello.
    func restartStreams() {
        closeStreams { _, _ in true }
        dirtyStreams = []
    }

    func close() {
        restartStreams()
        listener?.close(promise: nil)
        gossip?.close()
        names.close()
    }
}
