import KeyImport
import NIOCore
import NIOPosix
import Testing

@testable import NodeRuntime

@Suite struct ImportConnectionTests {
    private struct FixedResolver: Resolver, Sendable {
        let loop: any EventLoop
        let addresses: [SocketAddress]

        func initiateAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
            loop.makeSucceededFuture(addresses)
        }

        func initiateAAAAQuery(host: String, port: Int) -> EventLoopFuture<[SocketAddress]> {
            loop.makeSucceededFuture([])
        }

        func cancelQueries() {}
    }

    private final class Echo: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            context.writeAndFlush(data, promise: nil)
        }
    }

    /// As `localhost` has, for a server that listens on IPv4 only.
    @Test func `a source is reached at the second address of its host`() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let server = try await ServerBootstrap(group: loop)
            .childChannelInitializer { $0.pipeline.addHandler(Echo()) }
            .bind(host: "127.0.0.1", port: 0).get()
        defer { server.close(promise: nil) }
        let port = try #require(server.localAddress?.port)
        let addresses = try ["127.0.0.2", "127.0.0.1"].map {
            try SocketAddress(ipAddress: $0, port: port)
        }
        let reply = loop.makePromise(of: [UInt8].self)
        let limit = loop.scheduleTask(in: .seconds(60)) { reply.succeed([]) }
        defer { limit.cancel() }
        loop.execute {
            var connection: ImportConnection?
            connection = ImportConnection.open(
                ImportAddress(host: "source", port: UInt16(port)), tls: nil, on: loop,
                resolver: FixedResolver(loop: loop, addresses: addresses)
            ) { event in
                switch event {
                case .opened: return loop.assumeIsolated().execute { connection?.send([7]) }
                case .received(let bytes): reply.succeed(bytes)
                case .closed: reply.succeed([])
                }
                connection?.close()
            }
        }
        #expect(try await reply.futureResult.get() == [7])
    }
}
