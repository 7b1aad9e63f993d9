import BusSecurity
import HostSystem
import NIOCore
import NIOPosix

/// Receives the events of the data connections that it owns.
protocol DataConnectionOwner<Link>: AnyObject {
    /// The owner's name of a connection.
    associatedtype Link: Sendable

    func received(_ bytes: [UInt8], on link: Link)
    /// The connection takes more.
    func becameWritable(_ link: Link)
    func closed(_ link: Link, _ reason: String)
}

/// One data stream on its event loop: opens and seals what its owner receives and sends.
final class DataConnection<Link: Sendable>: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    /// How long sent bytes may stay without an acknowledgement, in milliseconds. A replica that
    /// executes a huge value reads nothing meanwhile, which must not end its connection.
    private static var userTimeout: Int { 10_000 }
    /// The longest time that a connection outlives its secret.
    private static var revocationInterval: TimeAmount { .seconds(1) }

    private let link: Link
    private weak var owner: (any DataConnectionOwner<Link>)?
    private var input: StreamInput
    private let outlet: DataOutlet
    /// The first bytes of this side. Nil when they are sent.
    private var beginning: [UInt8]?
    /// Until the stream has begun on this side: what has come of the peer's greeting.
    private var greeting: [UInt8]?
    private let isAccepted: Bool
    private var context: ChannelHandlerContext?
    /// Nil until the first bytes are written.
    private var socket: SocketOutput?
    /// Whether the owner waits until the kernel has taken everything.
    private var awaitsDrain = false
    /// Whether a write of this side is on the stack.
    private var isWriting = false
    private var reason = "the connection was closed"

    private init(
        _ link: Link, _ owner: any DataConnectionOwner<Link>, input: StreamInput,
        output: DataOutput,
        beginning: [UInt8], isAccepted: Bool
    ) {
        self.link = link
        self.owner = owner
        self.input = input
        outlet = DataOutlet(output)
        self.beginning = beginning
        self.isAccepted = isAccepted
        greeting = isAccepted ? nil : []
    }

    // MARK: Opening

    /// Continues a stream that another node has opened.
    static func accept(
        _ stream: InboundDataStream, as link: Link, for owner: any DataConnectionOwner<Link>,
        on loop: any EventLoop
    ) -> DataConnection {
        let connection = DataConnection(
            link, owner, input: stream.input, output: stream.output, beginning: stream.preface,
            isAccepted: true)
        let bound = NIOLoopBound(connection, eventLoop: loop)
        bootstrap(connection, on: loop).withConnectedSocket(stream.socket).whenFailure {
            bound.value.fail(systemReason(of: $0))
        }
        return connection
    }

    static func open(
        _ stream: OutboundDataStream, as link: Link, for owner: any DataConnectionOwner<Link>,
        on loop: any EventLoop
    ) -> DataConnection {
        let connection = DataConnection(
            link, owner, input: stream.input, output: stream.output, beginning: stream.frames,
            isAccepted: false)
        let bound = NIOLoopBound(connection, eventLoop: loop)
        bootstrap(connection, on: loop).connectTimeout(.seconds(1)).connect(to: stream.address)
            .whenFailure { bound.value.fail(systemReason(of: $0)) }
        return connection
    }

    private static func bootstrap(
        _ connection: DataConnection, on loop: any EventLoop
    ) -> ClientBootstrap {
        let bound = NIOLoopBound(connection, eventLoop: loop)
        return ClientBootstrap(group: loop)
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelOption(.tcpOption(.userTimeout), value: userTimeout)
            .channelOption(.maxMessagesPerRead, value: 4)
            .channelOption(
                .recvAllocator, value: FixedSizeRecvByteBufferAllocator(capacity: 128 << 10)
            )
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(bound.value)
                }
            }
    }

    /// Whether bytes of the peer are taken. If not, they wait in the buffers of both kernels, and
    /// then at the peer.
    var isReading = true {
        didSet {
            guard isReading != oldValue else { return }
            try? context?.channel.syncOptions?.setOption(.autoRead, value: isReading)
        }
    }

    /// Whether bytes of the peer, or their end, wait in the kernel.
    var hasInput: Bool {
        guard let channel = context?.channel, channel.isActive else { return false }
        return RawSocket(channel).map { RawSocket.haveInput([$0])[0] } ?? false
    }

    // MARK: Sending

    /// Whether the connection is open and takes more.
    var isWritable: Bool { beginning == nil && context?.channel.isWritable == true }

    func send(_ bytes: [UInt8]) {
        takeBack()
        write(outlet.output.seal(bytes))
    }

    private func write(_ sealed: [UInt8]) {
        let wasWriting = exchange(&isWriting, with: true)
        defer { isWriting = wasWriting }
        socket?.write(ByteBuffer(bytes: sealed))
        socket?.flush()
    }

    /// The descriptor on which other threads send writes to a replica; nil if the link was never
    /// lent, and on the replica's side.
    var lentSocket: NIOBSDSocket.Handle? { isAccepted ? outlet.socket : nil }

    /// - Returns: Nil unless the kernel has taken all earlier bytes. The owner then hears that the
    ///   link has become writable when it has.
    func lend() -> DataOutlet? {
        guard let context, context.channel.isActive, let socket else { return nil }
        guard socket.isDrained else {
            awaitDrain(context)
            return nil
        }
        // Without a free descriptor the event loop goes on sending, and tries again.
        outlet.socket = outlet.socket ?? socket.duplicateDescriptor()
        return outlet.socket == nil ? nil : outlet
    }

    private func awaitDrain(_ context: ChannelHandlerContext) {
        guard !exchange(&awaitsDrain, with: true) else { return }
        let written: EventLoopFuture<Void> = context.writeAndFlush(wrapOutboundOut(ByteBuffer()))
        written.assumeIsolated().whenSuccess { [self] in
            awaitsDrain = false
            owner?.becameWritable(link)
        }
    }

    /// No other thread uses the outlet any more.
    func takeBack() {
        if !outlet.unsent.isEmpty { write(exchange(&outlet.unsent, with: [])) }
    }

    func close() {
        owner = nil
        context?.close(promise: nil)
    }

    // MARK: Events

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func handlerRemoved(context: ChannelHandlerContext) {
        self.context = nil
        socket = nil
    }

    func channelActive(context: ChannelHandlerContext) {
        guard owner != nil else { return context.close(promise: nil) }
        if input.hasSecret { scheduleRevocationCheck(context) }
        // With a secret, the receiver of a stream sends first.
        if isAccepted || !outlet.output.needsGreeting { begin(context) }
    }

    /// A check on each read would miss a peer that only listens.
    private func scheduleRevocationCheck(_ context: ChannelHandlerContext) {
        let loop = context.eventLoop.assumeIsolated()
        _ = loop.scheduleTask(in: Self.revocationInterval) { [weak self] in
            guard let self else { return }
            self.closeIfRevoked()
        }
    }

    private func closeIfRevoked() {
        guard let context else { return }
        guard let revocation = input.revocation else { return scheduleRevocationCheck(context) }
        reason = revocation
        context.close(promise: nil)
    }

    private func begin(_ context: ChannelHandlerContext) {
        guard let bytes = beginning else { return }
        beginning = nil
        // The preface of an accepted stream is in clear, and so are the first bytes of an unsealed
        // one.
        socket = SocketOutput(context.channel)
        write(isAccepted ? bytes : outlet.output.seal(bytes))
        owner?.becameWritable(link)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        do throws(BusSecurityError) {
            var bytes = unwrapInboundIn(data).withUnsafeReadableBytes { Array($0) }
            if greeting != nil { bytes = try receiveGreeting(bytes, context) }
            guard !bytes.isEmpty else { return }
            let plain = try input.receive(bytes)
            if !plain.isEmpty { owner?.received(plain, on: link) }
        } catch {
            reason = "\(error)"
            context.close(promise: nil)
        }
    }

    /// A peer with a secret greets, also when this side sends in clear.
    ///
    /// - Returns: What follows the greeting.
    private func receiveGreeting(
        _ bytes: [UInt8], _ context: ChannelHandlerContext
    ) throws(BusSecurityError) -> [UInt8] {
        let all = (greeting ?? []) + bytes
        greeting = all
        switch StreamOpener.isGreeting(all) {
        case nil: return []
        case false?:
            if outlet.output.needsGreeting { throw .noSecret }
            greeting = nil
            return all
        case true?:
            guard all.count >= StreamOpener.greetingByteCount else { return [] }
            let preface = try outlet.output.begin(Array(all[..<StreamOpener.greetingByteCount]))
            // A write that fails reads what the peer has sent last, before it returns.
            greeting = nil
            if !preface.isEmpty {
                context.write(wrapOutboundOut(ByteBuffer(bytes: preface)), promise: nil)
                begin(context)
            }
            return Array(all[StreamOpener.greetingByteCount...])
        }
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        guard isWritable else { return }
        if isWriting {
            owner?.becameWritable(link)
            return
        }
        // NIO's flush also sends what this event writes, and then reports the event again. A copy
        // to a fast peer would keep the thread in that one flush.
        context.eventLoop.assumeIsolated().execute { [self] in
            if isWritable { owner?.becameWritable(link) }
        }
    }

    func channelInactive(context: ChannelHandlerContext) { fail(reason) }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        reason = systemReason(of: error)
        context.close(promise: nil)
    }

    private func fail(_ reason: String) {
        let owner = owner
        self.owner = nil
        owner?.closed(link, reason)
    }
}
