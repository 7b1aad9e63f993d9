import Glibc
package import NIOCore

/// The socket of a channel, for a thread that cannot return to its event loop. No call blocks.
///
/// It is valid only while the channel is open.
package struct RawSocket: Sendable {
    private let socket: NIOBSDSocket.Handle

    /// Must be called on the event loop of the channel.
    package init?(_ channel: any Channel) {
        guard let socket = channel.socketHandle else { return nil }
        self.socket = socket
    }

    /// For each socket, whether it has input, or has ended.
    package static func haveInput(_ sockets: [RawSocket]) -> [Bool] {
        var requests = sockets.map { pollfd(fd: $0.socket, events: Int16(POLLIN), revents: 0) }
        _ = poll(&requests, nfds_t(requests.count), 0)
        return requests.map { $0.revents != 0 }
    }

    /// Passes the bytes that have arrived through the channel's pipeline, as its event loop would.
    /// The end of the input and errors are left to that loop.
    package func read(upTo byteCount: Int, into channel: any Channel) {
        let pipeline = channel.pipeline.syncOperations
        let known = try? pipeline.handler(type: LastByte.self)
        let lastByte = known ?? LastByte()
        var bytes = ByteBuffer()
        let count = bytes.writeWithUnsafeMutableBytes(minimumWritableBytes: byteCount) {
            max(0, recv(socket, $0.baseAddress, byteCount, Int32(MSG_DONTWAIT) | Int32(MSG_PEEK)))
        }
        let seen = lastByte.isPassed ? 1 : 0
        guard count > seen else { return }
        if known == nil { try? pipeline.addHandler(lastByte, position: .first) }
        guard let context = try? pipeline.context(handler: lastByte) else { return }
        var taken = [UInt8](repeating: 0, count: count - 1)
        if count > 1 { _ = recv(socket, &taken, count - 1, Int32(MSG_DONTWAIT)) }
        lastByte.isPassed = true
        bytes.moveReaderIndex(forwardBy: seen)
        context.fireChannelRead(NIOAny(bytes))
        context.fireChannelReadComplete()
    }

    /// Reads past the pipeline. The end of the input and errors are left to the event loop.
    ///
    /// - Returns: The number of bytes that have arrived.
    package func receive(into room: UnsafeMutableRawBufferPointer) -> Int {
        max(0, recv(socket, room.baseAddress, room.count, Int32(MSG_DONTWAIT)))
    }

    /// The next connection of a listener; nil if there is none. The caller owns it.
    package func accept() -> NIOBSDSocket.Handle? {
        let connection = Glibc.accept(socket, nil, nil)
        return connection < 0 ? nil : connection
    }
}

/// The event loop may already know that a socket has input, and NIO asserts that it finds some. So
/// the last byte of a read stays in the socket, and this handler drops it when NIO reads it again.
private final class LastByte: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    /// Whether the pipeline has got the first byte in the socket.
    var isPassed = false

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard isPassed else { return context.fireChannelRead(data) }
        isPassed = false
        var bytes = Self.unwrapInboundIn(data)
        bytes.moveReaderIndex(forwardBy: 1)
        if bytes.readableBytes > 0 { context.fireChannelRead(NIOAny(bytes)) }
    }
}
