import Glibc
package import NIOCore

/// The socket of a channel, for a thread that cannot return to its event loop. No call blocks.
///
/// It is valid only while the channel is open. The event loop may later find nothing to read.
package struct RawSocket: Sendable {
    private let socket: NIOBSDSocket.Handle

    /// Must be called on the event loop of the channel.
    package init?(_ channel: any Channel) {
        let socket = try? channel.pipeline.syncOperations.withUnsafeTransportIfAvailable(
            of: NIOBSDSocket.Handle.self
        ) { $0 }
        guard let socket else { return nil }
        self.socket = socket
    }

    /// For each socket, whether it has input, or has ended.
    package static func haveInput(_ sockets: [RawSocket]) -> [Bool] {
        var requests = sockets.map { pollfd(fd: $0.socket, events: Int16(POLLIN), revents: 0) }
        _ = poll(&requests, nfds_t(requests.count), 0)
        return requests.map { $0.revents != 0 }
    }

    /// Nil if nothing has arrived. The end of the input and errors are left to the event loop.
    package func receive(upTo byteCount: Int) -> ByteBuffer? {
        var bytes = ByteBuffer()
        let count = bytes.writeWithUnsafeMutableBytes(minimumWritableBytes: byteCount) {
            max(0, recv(socket, $0.baseAddress, byteCount, Int32(MSG_DONTWAIT)))
        }
        return count > 0 ? bytes : nil
    }

    /// The next connection of a listener; nil if there is none. The caller owns it.
    package func accept() -> NIOBSDSocket.Handle? {
        let connection = Glibc.accept(socket, nil, nil)
        return connection < 0 ? nil : connection
    }
}
