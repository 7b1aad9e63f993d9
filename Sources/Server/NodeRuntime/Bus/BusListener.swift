import EmberCluster
import GossipProtocol
import HostSystem
import NIOCore
import NIOPosix
import WireCodec

/// The receiver of decoded messages from the bus.
///
/// Confined to the control event loop, as everything that handles it.
protocol BusReceiver: AnyObject {
    /// This node's cluster. It changes with a join or a removal.
    var cluster: ClusterID { get }
    /// Number of the highest feature level that this node knows.
    var level: Int { get }
    /// A peer has opened a stream to this node.
    func greeted(by peer: PeerIdentity)
    func received(_ packet: GossipPacket)
    func received(_ message: BusMessage, from peer: PeerIdentity)
    /// A stream carries data from here on.
    func opened(_ stream: InboundDataStream)
    /// A message from this address could not be decoded or authenticated.
    func refused(_ error: any Error, from address: String)
    /// A message has a kind that only a later version knows.
    func skipped(_ error: WireError, from address: String)
}

/// Reads frames from one incoming stream. The first names the sender; anything unreadable ends it.
final class BusStreamHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    typealias OutboundOut = ByteBuffer

    private let receiver: any BusReceiver
    private let `guard`: BusGuard
    private let streams: InboundStreams
    private var stream: IncomingStream
    private var reader: BusStreamReader
    /// The address of the sender; nil while the stream is not counted.
    private var origin: String?
    private var isGreeted = false
    private var deadline: Scheduled<Void>?

    init(receiver: any BusReceiver, guard: BusGuard, streams: InboundStreams) {
        self.receiver = receiver
        self.streams = streams
        self.guard = `guard`
        stream = `guard`.makeIncomingStream()
        reader = BusStreamReader(level: receiver.level)
    }

    func channelActive(context: ChannelHandlerContext) {
        let origin = context.remoteAddress?.ipAddress ?? "unknown"
        guard streams.enter(from: origin) else {
            return refuse(Self.error("too many connections from this address"), context)
        }
        self.origin = origin
        let bound = NIOLoopBound((self, context), eventLoop: context.eventLoop)
        deadline = context.eventLoop.scheduleTask(in: InboundStreams.greetingLimit) {
            let (handler, context) = bound.value
            handler.refuse(Self.error("the peer did not identify itself in time"), context)
        }
        guard let greeting = stream.greeting else { return }
        context.writeAndFlush(wrapOutboundOut(ByteBuffer(bytes: greeting)), promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) {
        deadline?.cancel()
        if let origin { streams.leave(from: origin, wasSilent: reader.peer == nil) }
        origin = nil
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        do {
            reader.receive(try stream.receive(unwrapInboundIn(data).readableBytesView))
            while let event = try reader.next(in: receiver.cluster) {
                switch event {
                case .greeting(let identity): greeted(by: identity)
                case .message(let message, let peer): receiver.received(message, from: peer)
                case .data(let kind, let greeting, let peer):
                    return try handOver(kind, greeting, of: peer, context)
                case .skipped(let error): receiver.skipped(error, from: sender(context))
                }
            }
        } catch {
            refuse(error, context)
        }
    }

    /// Gives the connection to the data side: its socket lives on, and this channel ends.
    ///
    /// - Parameter greeting: For the other direction of the stream.
    private func handOver(
        _ kind: FrameKind, _ greeting: [UInt8], of peer: PeerIdentity,
        _ context: ChannelHandlerContext
    ) throws {
        var output = DataOutput(`guard`.makeStreamSealer())
        let preface = try output.begin(greeting)
        let socket = try context.pipeline.syncOperations.withUnsafeTransportIfAvailable(
            of: NIOBSDSocket.Handle.self, duplicate)
        guard let socket else { throw Self.error("the connection has no socket") }
        receiver.opened(
            InboundDataStream(
                kind: kind, peer: peer, socket: socket, input: stream.input, begun: reader.rest,
                output: output, preface: preface))
        context.close(promise: nil)
    }

    private func greeted(by identity: PeerIdentity) {
        deadline?.cancel()
        if !isGreeted, let origin { streams.greeted(from: origin) }
        isGreeted = true
        receiver.greeted(by: identity)
    }

    private func refuse(_ error: any Error, _ context: ChannelHandlerContext) {
        receiver.refused(error, from: sender(context))
        context.close(promise: nil)
    }

    private func sender(_ context: ChannelHandlerContext) -> String {
        reader.peer?.address.bus ?? context.remoteAddress?.plainText ?? "unknown"
    }

    private static func error(_ reason: String) -> WireError {
        WireError(field: "stream", offset: 0, reason: .malformed(reason))
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }
}

/// Reads gossip packets, one a datagram.
final class GossipHandler: ChannelInboundHandler {
    typealias InboundIn = AddressedEnvelope<ByteBuffer>

    private let receiver: any BusReceiver
    private let `guard`: BusGuard

    init(receiver: any BusReceiver, guard: BusGuard) {
        self.receiver = receiver
        self.guard = `guard`
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let envelope = unwrapInboundIn(data)
        do {
            let cluster = receiver.cluster
            let packet = try envelope.data.withUnsafeReadableBytes { bytes in
                if let opened = try `guard`.open(bytes) {
                    return try GossipDatagram.decode(opened, in: cluster)
                }
                return try GossipDatagram.decode(bytes, in: cluster)
            }
            receiver.received(packet)
        } catch {
            receiver.refused(error, from: envelope.remoteAddress.plainText)
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // An unreadable datagram is lost. If the socket has ended, the port binds it again.
    }
}

extension SocketAddress {
    /// The address in its usual form: `127.0.0.1:17001`, `[::1]:17001`.
    var plainText: String {
        guard let host = ipAddress, let port else { return description }
        return NodeAddress.authority(host, UInt16(clamping: port))
    }
}
