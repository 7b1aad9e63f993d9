import HostSystem
import NIOCore
import NIOPosix
import TestKit
import Testing

@Suite struct AcceptPauseTests {
    @Test func `after a failed accept a listener rests, then goes on`() async throws {
        let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .serverChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(AcceptPause())
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        let isAccepting = try await listener.eventLoop.submit {
            listener.pipeline.fireErrorCaught(IOError(errnoCode: 24, reason: "accept"))
            return try listener.syncOptions?.getOption(.autoRead)
        }.get()
        #expect(isAccepting == false)
        try await eventually("it accepts again") { try await listener.getOption(.autoRead).get() }
        try await listener.close().get()
    }
}
