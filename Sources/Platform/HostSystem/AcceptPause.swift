import Glibc
package import NIOCore
import Synchronization

/// Pauses a listener when the process or the system has no descriptor for a new connection.
///
/// After a failed accept, SwiftNIO keeps the listening socket registered, so its event loop would
/// retry without a pause. This handler must be the first in the listener's pipeline
/// (`serverChannelInitializer`). It also closes connections above a limit, so that descriptors
/// rarely run out.
package final class AcceptPause: ChannelInboundHandler {
    package typealias InboundIn = any Channel

    final class Counter: Sendable {
        let value = Atomic<Int>(0)
    }

    /// Long enough to cost almost no CPU time, short enough for a client that waits in the backlog.
    private static let pause = TimeAmount.milliseconds(100)

    private let limit: Int
    private let onShortage: () -> Void
    let openCount = Counter()

    /// - Parameters:
    ///   - limit: Maximum number of connections that are open at the same time.
    ///   - onShortage: Is called each time an accept fails for lack of descriptors.
    package init(limit: Int = .max, onShortage: @escaping () -> Void = {}) {
        self.limit = limit
        self.onShortage = onShortage
    }

    package func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard openCount.value.load(ordering: .relaxed) < limit else {
            return unwrapInboundIn(data).close(promise: nil)
        }
        openCount.value.add(1, ordering: .relaxed)
        // This runs on the loop of the connection. The loop of the listener may have ended by then.
        unwrapInboundIn(data).closeFuture.whenComplete { [openCount] _ in
            openCount.value.subtract(1, ordering: .relaxed)
        }
        context.fireChannelRead(data)
    }

    package func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if let code = (error as? IOError)?.errnoCode, [EMFILE, ENFILE].contains(code) {
            onShortage()
        }
        // An immediate retry would probably fail too, for any reason.
        let channel = context.channel
        channel.setOption(.autoRead, value: false).whenComplete { _ in
            channel.eventLoop.scheduleTask(in: Self.pause) {
                channel.setOption(.autoRead, value: true)
            }
        }
    }
}
