package import NIOCore

/// Pauses a listener when the process or the system has no descriptor for a new connection.
///
/// After a failed accept, SwiftNIO keeps the listening socket registered, so its event loop would
/// retry without a pause. This handler must be the first in the listener's pipeline
/// (`serverChannelInitializer`). It also closes connections above a limit, so that descriptors
/// rarely run out.
package final class AcceptPause: ChannelInboundHandler {
    package typealias InboundIn = any Channel

    /// Long enough to cost almost no CPU time, short enough for a client that waits in the backlog.
    private static let pause = TimeAmount.milliseconds(100)

    private let limit: Int
    private var openCount = 0

    /// - Parameter limit: Maximum number of connections that are open at the same time.
    package init(limit: Int = .max) { self.limit = limit }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard openCount < limit else { return unwrapInboundIn(data).close(promise: nil) }
        openCount += 1
        let bound = NIOLoopBound(self, eventLoop: context.eventLoop)
        unwrapInboundIn(data).closeFuture.hop(to: context.eventLoop).whenComplete { _ in
            bound.value.openCount -= 1
        }
        context.fireChannelRead(data)
    }

    package func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // An immediate retry would probably fail too, for any reason.
        let channel = context.channel
        channel.setOption(.autoRead, value: false).whenComplete { _ in
            channel.eventLoop.scheduleTask(in: Self.pause) {
                channel.setOption(.autoRead, value: true)
            }
        }
    }
}
