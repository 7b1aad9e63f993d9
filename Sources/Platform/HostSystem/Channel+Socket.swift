import NIOCore

extension Channel {
    /// The descriptor of the socket; nil if the channel has none, or is closed. Call it on the
    /// event loop of the channel.
    ///
    /// NIO's `withUnsafeTransportIfAvailable` casts to a constrained existential. The runtime does
    /// not cache that cast, which then costs a tenth of a new connection.
    var socketHandle: NIOBSDSocket.Handle? {
        eventLoop.assertInEventLoop()
        guard let core = _channelCore as? any NIOTransportAccessibleChannelCore else { return nil }
        return try? core.withUnsafeTransport { $0 as? NIOBSDSocket.Handle }
    }
}
