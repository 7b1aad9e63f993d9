import BusSecurity
import EmberCluster
import Glibc
import HostSystem
import NIOCore
import NIOPosix

/// One outgoing bus stream: it opens with its first message, and reopens after a pause when it
/// breaks. What was queued for a broken stream is lost; every protocol above repeats what matters.
///
/// Confined to the control event loop.
final class PeerStream {
    private enum State {
        case idle
        case connecting(since: NIODeadline)
        /// Connected, and waiting to be greeted before anything can be sealed.
        case greeting(any Channel)
        case open(any Channel, since: NIODeadline)
        /// The stream does not reopen before the deadline.
        case resting(until: NIODeadline)
    }

    /// Bytes waiting for a connection or a slow peer, beyond which messages are dropped. 32 MiB
    /// holds the largest frame and the window of a follower.
    static let queuedByteLimit = 32 << 20

    /// How long sent bytes may stay without an acknowledgement, in milliseconds. Without this limit
    /// the kernel doubles its pause after each retry, and would wait another minute after an outage
    /// of a minute.
    static let userTimeout = 2_000

    /// If a stream lives this long, its receiver has accepted it.
    private static let probation = TimeAmount.seconds(1)
    /// Number of consecutive streams that the receiver ended earlier, before it counts as a
    /// rejecting peer. A joining node may end a few streams until it belongs to the cluster.
    private static let rejectionLimit = 5
    private static let pauseMin = TimeAmount.milliseconds(20)
    private static let pauseMax = TimeAmount.milliseconds(500)
    private static let pauseMaxOfRejected = TimeAmount.seconds(5)

    /// A receiver greets in its first turn; one that has no secret never does.
    private static let greetingTimeout = TimeAmount.seconds(2)

    private let loop: any EventLoop
    private let host: String
    private let port: Int
    private let `guard`: BusGuard
    private let names: HostNames
    /// Receives the reason: a ``ReachFailure``, or an error of a peer that is reachable. Nil when
    /// the stream simply ended.
    private let broke: ((any Error)?) -> Void
    /// Nil while this stream is in clear.
    private var sealer: StreamSealer?
    /// The peer has a secret.
    private var isGreeted = false
    private var state = State.idle
    /// Set while the stream is open.
    private var output: SocketOutput?
    private var queue: [[UInt8]] = []
    private var queuedByteCount = 0
    private var pause = PeerStream.pauseMin
    private var rejectionCount = 0
    private(set) var isClosed = false

    init(
        loop: any EventLoop, host: String, port: Int, guard: BusGuard, names: HostNames,
        broke: @escaping ((any Error)?) -> Void
    ) {
        self.loop = loop
        self.host = host
        self.port = port
        self.guard = `guard`
        self.names = names
        self.broke = broke
    }

    /// - Parameter hello: What a new connection begins with.
    /// - Returns: Whether the frame was accepted. It may still be lost.
    func send(_ frame: [UInt8], hello: () -> [UInt8]) -> Bool {
        switch state {
        case .open(let channel, _):
            guard hasRoom(for: frame, on: channel) else { return false }
            write(frame)
            return true
        case .connecting, .greeting: return enqueue(frame)
        case .resting(let until) where until > .now(): return false
        case .idle, .resting:
            let isTaken = enqueue(frame)
            connect(hello: hello())
            return isTaken
        }
    }

    private func hasRoom(for frame: [UInt8], on channel: any Channel) -> Bool {
        // Almost no bytes are waiting.
        if output?.isQueueing == false || channel.isWritable { return true }
        let waiting = try? channel.syncOptions?.getOption(.bufferedWritableBytes)
        return (waiting ?? 0) + frame.count <= Self.queuedByteLimit
    }

    /// Whether the stream waits for a peer that did not answer the last attempt.
    var isWaiting: Bool {
        switch state {
        case .resting: true
        // A normal connection attempt takes less time.
        case .connecting(let since): since + .milliseconds(250) < .now()
        case .idle, .greeting, .open: false
        }
    }

    /// Whether the stream is open, and leads to one of these IP addresses.
    func isOpen(toOneOf addresses: [SocketAddress]) -> Bool {
        guard case .open(let channel, _) = state else { return false }
        return addresses.contains { $0.ipAddress == channel.remoteAddress?.ipAddress }
    }

    /// Datagrams go to the address of this stream again, if it is open. A failed send may have
    /// moved them to an address of the same name where nobody listens.
    func preferItsAddress() {
        guard case .open(let channel, _) = state, let address = channel.remoteAddress else {
            return
        }
        names.prefer(address, for: host)
    }

    /// Hands what was sent since the last call to the kernel, in one go.
    func flush() {
        output?.flush()
    }

    func close() {
        isClosed = true
        switch state {
        case .open(let channel, _), .greeting(let channel): channel.close(promise: nil)
        case .idle, .connecting, .resting: break
        }
        state = .idle
        output = nil
        queue = []
    }

    private func enqueue(_ frame: [UInt8]) -> Bool {
        guard queuedByteCount + frame.count <= Self.queuedByteLimit else { return false }
        queue.append(frame)
        queuedByteCount += frame.count
        return true
    }

    private func write(_ frame: [UInt8]) {
        output?.write(ByteBuffer(bytes: sealer?.seal(frame) ?? frame))
    }

    // MARK: Opening

    private func connect(hello: [UInt8]) {
        state = .connecting(since: .now())
        let bound = NIOLoopBound(self, eventLoop: loop)
        ClientBootstrap(group: loop)
            .resolver(KnownNames(names: NIOLoopBound(names, eventLoop: loop)))
            .connectTimeout(.seconds(1))
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelOption(.tcpOption(.userTimeout), value: Self.userTimeout)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(
                        GreetingHandler { bound.value.received($0, on: channel, hello: hello) })
                }
            }
            .connect(host: host, port: port)
            .whenComplete { result in
                switch result {
                case .success(let channel): bound.value.connected(channel, hello: hello)
                case .failure(let error):
                    bound.value.names.doubt(bound.value.host)
                    bound.value.failed(ReachFailure(error))
                }
            }
    }

    private func connected(_ channel: any Channel, hello: [UInt8]) {
        guard !isClosed else { return channel.close(promise: nil) }
        guard case .connecting = state else { return }
        if let address = channel.remoteAddress { names.prefer(address, for: host) }
        let bound = NIOLoopBound(self, eventLoop: loop)
        channel.closeFuture.whenComplete { _ in bound.value.closed(channel) }
        sealer = `guard`.makeStreamSealer()
        isGreeted = false
        if sealer == nil { return opened(channel, saying: hello) }
        state = .greeting(channel)
        loop.scheduleTask(in: Self.greetingTimeout) {
            if case .greeting(channel) = bound.value.state {
                // A frozen peer is as silent as one without a secret, so this is no security error.
                // A member without a secret is recognized by the messages that it sends.
                bound.value.failed(ReachFailure.unanswered)
                channel.close(promise: nil)
            }
        }
    }

    /// Only a receiver that has a secret sends anything.
    private func received(_ bytes: ByteBuffer, on channel: any Channel, hello: [UInt8]) {
        // The greeting may arrive before NIO reports the connection.
        connected(channel, hello: hello)
        isGreeted = true
        guard case .greeting(channel) = state else { return }
        do throws(BusSecurityError) {
            guard let preface = try sealer?.receive(bytes.readableBytesView) else { return }
            channel.write(ByteBuffer(bytes: preface), promise: nil)
            opened(channel, saying: hello)
        } catch {
            failed(error)
            channel.close(promise: nil)
        }
    }

    private func opened(_ channel: any Channel, saying hello: [UInt8]) {
        state = .open(channel, since: .now())
        output = SocketOutput(channel)
        write(hello)
        for frame in queue { write(frame) }
        flush()
        queue = []
        queuedByteCount = 0
    }

    private func closed(_ channel: any Channel) {
        switch state {
        case .open(channel, let since):
            note(lifetime: .now() - since)
            // A peer that accepts only sealed messages ends every unsealed stream at its first
            // message. A peer that is stopping ends a stream only once, and later.
            if isGreeted, sealer == nil, rejectionCount > 1 {
                failed(`guard`.hasSecret ? BusSecurityError.phaseBehind : .noSecret)
            } else {
                failed(rejectionCount >= Self.rejectionLimit ? StreamRejected() : nil)
            }
        case .greeting(channel): failed(nil)
        case .idle, .connecting, .greeting, .open, .resting: break
        }
    }

    private func note(lifetime: TimeAmount) {
        if lifetime < Self.probation {
            rejectionCount += 1
        } else {
            rejectionCount = 0
            pause = Self.pauseMin
        }
    }

    private func failed(_ error: (any Error)?) {
        guard !isClosed else { return }
        queue = []
        queuedByteCount = 0
        output = nil
        state = .resting(until: .now() + pause)
        let isRejected = rejectionCount >= Self.rejectionLimit
        pause = min(pause * 2, isRejected ? Self.pauseMaxOfRejected : Self.pauseMax)
        broke(error)
    }
}

/// The peer accepts streams but ends each one immediately.
struct StreamRejected: Error {}

extension NIOBSDSocket.Option {
    /// In milliseconds.
    static let userTimeout = NIOBSDSocket.Option(rawValue: TCP_USER_TIMEOUT)
    /// In seconds.
    static let keepAliveIdle = NIOBSDSocket.Option(rawValue: TCP_KEEPIDLE)
    static let keepAliveInterval = NIOBSDSocket.Option(rawValue: TCP_KEEPINTVL)
}

/// Passes on the greeting of the receiver, which sends nothing else.
private final class GreetingHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let received: (ByteBuffer) -> Void

    init(_ received: @escaping (ByteBuffer) -> Void) { self.received = received }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        received(unwrapInboundIn(data))
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }
}

/// Matches the case with this very channel.
private func ~= (pattern: any Channel, value: any Channel) -> Bool { pattern === value }
