import Glibc
import NIOCore
import NIOPosix
import WireCodec

/// The UDP side of the bus port. It receives through the event loop but sends directly. An event
/// loop's channel closes itself after a failed send, so one peer without a route would stop all
/// gossip.
///
/// Confined to the control event loop.
final class GossipPort {
    /// Pauses before a lost socket is opened again. This usually succeeds at once, or only after
    /// some time.
    private static let pauseMin = TimeAmount.milliseconds(100)
    private static let pauseMax = TimeAmount.seconds(5)

    private let loop: any EventLoop
    private let makeHandler: () -> GossipHandler
    /// Duplicates a descriptor; -1 with `errno` when there is none left.
    private let duplicate: (Int32) -> Int32
    private(set) var channel: (any Channel)?
    /// The sockets for sending, by address family: the bound socket for its own family, and an
    /// unbound one for the other.
    private var senders: [NIOBSDSocket.ProtocolFamily: Int32] = [:]
    private var pause = GossipPort.pauseMin
    private var isClosed = false
    /// Called when the socket is lost, with the reason if it is known, and when it is open again.
    var changed: (_ isOpen: Bool, (any Error)?) -> Void = { _, _ in }

    init(
        loop: any EventLoop,
        duplicate: @escaping (Int32) -> Int32 = { fcntl($0, F_DUPFD_CLOEXEC, 0) },
        handler: @escaping () -> GossipHandler
    ) {
        self.loop = loop
        self.duplicate = duplicate
        makeHandler = handler
    }

    // MARK: Receiving

    func bind(to address: SocketAddress) -> EventLoopFuture<Void> {
        // A sender of an earlier try may still hold the port.
        close(senderOf: address.protocol)
        let descriptor: Int32
        do {
            descriptor = try Self.boundSocket(address)
            senders[address.protocol] = try makeSender(from: descriptor)
        } catch {
            return loop.makeFailedFuture(error)
        }
        let bound = NIOLoopBound(self, eventLoop: loop)
        return DatagramBootstrap(group: loop)
            .channelOption(.datagramVectorReadMessageCount, value: 16)
            .channelOption(.maxMessagesPerRead, value: 1)
            .channelOption(
                .recvAllocator,
                value: FixedSizeRecvByteBufferAllocator(capacity: 16 * WireLimit.datagramByteCount)
            )
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(bound.value.makeHandler())
                }
            }
            .withBoundSocket(descriptor)
            .map { channel in
                bound.value.channel = channel
                channel.closeFuture.whenComplete { _ in bound.value.lost(address) }
            }
    }

    /// Closes the bound socket if it cannot be duplicated.
    private func makeSender(from descriptor: Int32) throws(IOError) -> Int32 {
        let sender = duplicate(descriptor)
        guard sender >= 0 else {
            let code = errno
            Glibc.close(descriptor)
            throw IOError(errnoCode: code, reason: "fcntl")
        }
        return sender
    }

    private func lost(_ address: SocketAddress) {
        channel = nil
        close(senderOf: address.protocol)
        guard !isClosed else { return }
        changed(false, nil)
        bindAgain(to: address)
    }

    private func bindAgain(to address: SocketAddress) {
        let bound = NIOLoopBound(self, eventLoop: loop)
        loop.scheduleTask(in: pause) {
            guard !bound.value.isClosed else { return }
            bound.value.bind(to: address).whenComplete { bound.value.finish($0, address) }
        }
        pause = min(pause * 2, Self.pauseMax)
    }

    private func finish(_ result: Result<Void, any Error>, _ address: SocketAddress) {
        switch result {
        case .success:
            pause = Self.pauseMin
            changed(true, nil)
        case .failure(let error):
            changed(false, error)
            bindAgain(to: address)
        }
    }

    func close() {
        isClosed = true
        channel?.close(promise: nil)
        for family in senders.keys { close(senderOf: family) }
    }

    private func close(senderOf family: NIOBSDSocket.ProtocolFamily) {
        if let descriptor = senders.removeValue(forKey: family) { Glibc.close(descriptor) }
    }

    // MARK: Sending

    /// Gives one datagram to the kernel.
    ///
    /// - Returns: The error if the datagram was lost; nil when the kernel accepted it.
    func send(_ bytes: [UInt8], to target: SocketAddress) -> Int32? {
        if senders[target.protocol] == nil {
            let descriptor = Self.socket(target.protocol)
            guard descriptor >= 0 else { return errno }
            // Nothing reads from this socket, so its receive buffer can be minimal.
            var least: Int32 = 0
            setsockopt(descriptor, SOL_SOCKET, SO_RCVBUF, &least, 4)
            senders[target.protocol] = descriptor
        }
        guard let descriptor = senders[target.protocol] else { return EBADF }
        let sent = target.withSockAddr { address, size in
            sendto(descriptor, bytes, bytes.count, Int32(MSG_DONTWAIT), address, socklen_t(size))
        }
        return sent < 0 ? errno : nil
    }

    private static func socket(_ family: NIOBSDSocket.ProtocolFamily) -> Int32 {
        let kind = SOCK_DGRAM.rawValue | SOCK_NONBLOCK.rawValue | SOCK_CLOEXEC.rawValue
        return Glibc.socket(family.rawValue, Int32(kind), 0)
    }

    private static func boundSocket(_ address: SocketAddress) throws(IOError) -> Int32 {
        let descriptor = socket(address.protocol)
        guard descriptor >= 0 else { throw IOError(errnoCode: errno, reason: "socket") }
        let status = address.withSockAddr { Glibc.bind(descriptor, $0, socklen_t($1)) }
        guard status == 0 else {
            let code = errno
            Glibc.close(descriptor)
            throw IOError(errnoCode: code, reason: "bind")
        }
        return descriptor
    }
}
