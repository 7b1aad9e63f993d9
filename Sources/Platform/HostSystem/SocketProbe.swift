import Glibc
package import NIOCore

/// Asks the kernel whether the peer of a TCP channel is still there. Any thread may ask, so the
/// answer does not wait for the channel's event loop.
///
/// After the channel has closed, the answer may be about another socket.
package struct SocketProbe: Sendable {
    /// `POLLRDHUP`, which Glibc declares only for `_GNU_SOURCE`.
    private static let peerHasClosed: Int16 = 0x2000

    private let socket: NIOBSDSocket.Handle?

    /// Must be called on the event loop of the channel.
    package init(_ channel: any Channel) {
        socket = channel.socketHandle
    }

    /// False when the peer has closed its sending side, also if some of its bytes are not read yet.
    package var isConnected: Bool {
        guard let socket else { return true }
        var request = pollfd(fd: socket, events: Self.peerHasClosed, revents: 0)
        return poll(&request, 1, 0) <= 0
    }
}
