// Imports and restores write to the primaries as Redis clients, and must work while applications
// have taken all connections. So a full node does not refuse a connection at once. It reads the
// first request, and admits the connection if that is the greeting of an import. Nothing is
// executed before that, and all such connections together are limited.

import ClusterService
import EmberCluster
import HostSystem
import KeyImport
import NIOCore
import Synchronization
import TransportSecurity

/// The connections beyond `maxclients`. Owner: the mutex.
final class ConnectionReserve: Sendable {
    private struct State {
        /// Those that have not sent their first request, oldest first.
        var waiting: [any Channel] = []
        var admittedCount = 0
    }

    private let size: Int
    private let state = Mutex(State())

    init(size: Int) { self.size = size }

    /// Silent connections cannot keep an import out, because each new one displaces the oldest.
    ///
    /// - Returns: The connection that must be refused now, if there is no room for all.
    func add(_ channel: any Channel) -> (any Channel)? {
        state.withLock { state in
            state.waiting.append(channel)
            let isOver = state.waiting.count + state.admittedCount > size
            return isOver ? state.waiting.removeFirst() : nil
        }
    }

    func remove(_ channel: any Channel) {
        state.withLock { $0.waiting.removeAll { $0 === channel } }
    }

    /// The connection keeps its place until it closes.
    ///
    /// - Returns: False if it has been displaced.
    func admit(_ channel: any Channel) -> Bool {
        let isAdmitted = state.withLock { state in
            guard let index = state.waiting.firstIndex(where: { $0 === channel }) else {
                return false
            }
            state.waiting.remove(at: index)
            state.admittedCount += 1
            return true
        }
        if isAdmitted {
            channel.closeFuture.whenComplete { _ in self.state.withLock { $0.admittedCount -= 1 } }
        }
        return isAdmitted
    }
}

/// A connection that has arrived at a full node. It is refused, or becomes a ``RESPConnection``.
final class SurplusConnection: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundOut = ByteBuffer

    /// Tells the connection that a newer one has taken its place in the reserve.
    private struct Displaced: Sendable {}

    /// How long a client that sends nothing waits for its error. An import speaks at once.
    private static let greetingTimeout = Duration.seconds(1)

    private let server: ServerContext
    private let thread: IOThread
    private let kind: PortKind
    private var received = ByteBuffer()
    /// Nil without TLS, and during the handshake, which has a time limit of its own.
    private var handshake: TLSHandler.Established?
    private var deadline: Scheduled<Void>?
    private var isDecided = false

    init(_ server: ServerContext, thread: IOThread, kind: PortKind) {
        self.server = server
        self.thread = thread
        self.kind = kind
    }

    private var reserve: ConnectionReserve { server.connectionLimit.reserve }

    func channelActive(context: ChannelHandlerContext) {
        if kind.tls == nil { awaitGreeting(context) }
        reserve.add(context.channel)?.pipeline.fireUserInboundEventTriggered(Displaced())
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        deadline?.cancel()
        reserve.remove(context.channel)
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if let established = event as? TLSHandler.Established {
            handshake = established
            awaitGreeting(context)
        } else if event is Displaced || event as? ChannelEvent == .inputClosed {
            refuse(context)
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard !isDecided else { return }
        received.writeImmutableBuffer(Self.unwrapInboundIn(data))
        switch ImportGreeting(Array(received.readableBytesView.prefix(ImportGreeting.byteLimit))) {
        case .incomplete: break
        case .login(let password) where server.access.gate.table.isOfImport(password: password):
            admit(context)
        // A node that obeys anybody has no outsiders, and its cluster may have no secret.
        case .login, .name:
            server.access.gate.table.anonymous?.principal.role == .admin
                ? admit(context) : refuse(context)
        case .other: refuse(context)
        }
    }

    private func awaitGreeting(_ context: ChannelHandlerContext) {
        deadline = thread.eventLoop.run(after: Self.greetingTimeout) { self.refuse(context) }
    }

    private func admit(_ context: ChannelHandlerContext) {
        let channel = context.channel
        guard reserve.admit(channel),
            let info = server.registry.admit(channel, of: kind, at: NodeClock.now())
        else { return refuse(context) }
        isDecided = true
        server.keepAlive.apply(toAccepted: channel)
        let pipeline = context.pipeline.syncOperations
        do {
            try pipeline.addHandler(RESPConnection(server, info: info, thread: thread))
        } catch {
            // The channel is closed already.
            return server.registry.remove(info, at: NodeClock.now())
        }
        if let handshake { context.fireUserInboundEventTriggered(handshake) }
        context.fireChannelRead(Self.wrapInboundOut(received))
        context.fireChannelReadComplete()
        pipeline.removeHandler(context: context, promise: nil)
    }

    /// It does not wait for the error to be written, so no client can keep the descriptor.
    private func refuse(_ context: ChannelHandlerContext) {
        guard !exchange(&isDecided, with: true) else { return }
        server.statistics.connectionsRejected.wrappingAdd(1, ordering: .relaxed)
        if kind.tls == nil || handshake != nil {
            let error = ByteBuffer(string: "-ERR max number of clients reached\r\n")
            context.writeAndFlush(Self.wrapOutboundOut(error), promise: nil)
        }
        context.close(promise: nil)
    }
}
