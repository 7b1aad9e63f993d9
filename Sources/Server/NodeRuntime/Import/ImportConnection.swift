import Glibc
import KeyImport
import NIOCore
import NIOPosix

/// One connection of an import, on the thread of the import.
final class ImportConnection: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    enum Event {
        case opened
        case received([UInt8])
        case closed(String)
    }

    /// Nil when nobody listens any more.
    private var report: ((Event) -> Void)?
    private let tls: OutgoingTLS?
    private var context: ChannelHandlerContext?
    private var reason = "the connection was closed"

    private static let readByteCount = 256 << 10
    /// How long sent bytes may stay without an acknowledgement, in milliseconds.
    private static let userTimeout = 10_000

    private init(_ tls: OutgoingTLS?, _ report: @escaping (Event) -> Void) {
        self.tls = tls
        self.report = report
    }

    /// - Parameter resolver: Nil for that of the system.
    static func open(
        _ address: ImportAddress, tls: OutgoingTLS?, on loop: any EventLoop,
        resolver: (any Resolver & Sendable)? = nil, report: @escaping (Event) -> Void
    ) -> ImportConnection {
        let connection = ImportConnection(tls, report)
        let bound = NIOLoopBound(connection, eventLoop: loop)
        ClientBootstrap(group: loop)
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelOption(.tcpOption(.userTimeout), value: userTimeout)
            .channelOption(.maxMessagesPerRead, value: 4)
            .channelOption(
                .recvAllocator, value: FixedSizeRecvByteBufferAllocator(capacity: readByteCount)
            )
            .connectTimeout(.seconds(5))
            .resolver(resolver)
            .connect(host: address.socket.host, port: Int(address.socket.port))
            .flatMapThrowing { try bound.value.adopt($0) }
            .whenFailure { bound.value.end(importReason(of: $0, tls)) }
        return connection
    }

    /// A host with several addresses gets a channel for each attempt. Only the one that has
    /// connected gets this handler.
    private func adopt(_ channel: any Channel) throws {
        guard let report else { return channel.close(promise: nil) }
        do {
            try tls?.secure(channel)
        } catch {
            channel.close(promise: nil)
            throw error
        }
        try channel.pipeline.syncOperations.addHandler(self)
        report(.opened)
    }

    func send(_ bytes: [UInt8]) {
        context?.writeAndFlush(wrapOutboundOut(ByteBuffer(bytes: bytes)), promise: nil)
    }

    func read(_ isReading: Bool) {
        guard let context else { return }
        context.channel.setOption(.autoRead, value: isReading).whenFailure { _ in }
    }

    /// Makes ``close()`` reset the connection. Otherwise the kernel would go on sending the bytes
    /// that the other side has not taken yet.
    func discardOnClose() {
        let socket = context?.channel as? any SocketOptionProvider
        // This fails only for a socket that is closed already.
        socket?.setSoLinger(linger(l_onoff: 1, l_linger: 0)).whenFailure { _ in }
    }

    /// Nothing is reported any more.
    func close() {
        report = nil
        context?.close(promise: nil)
    }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        report?(.received(Array(unwrapInboundIn(data).readableBytesView)))
    }

    func channelInactive(context: ChannelHandlerContext) { end(reason) }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        reason = importReason(of: error, tls)
        context.close(promise: nil)
    }

    private func end(_ reason: String) {
        let report = report
        self.report = nil
        report?(.closed(reason))
    }
}
