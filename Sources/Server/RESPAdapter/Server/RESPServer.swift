package import ClusterService
import DataPath
import EmberCluster
import Glibc
import HostSystem
import Keyspace
package import Logging
import NIOCore
import NIOPosix
import Synchronization

/// The RESP listener: SwiftNIO with event loops of its own, one handler per connection.
///
/// A server that was started must be stopped before it is let go.
package final class RESPServer: Sendable {
    private let context: ServerContext
    private let group: MultiThreadedEventLoopGroup
    /// One for each event loop.
    private let executors: [EventLoopExecutor]
    private let listener: any Channel
    private let upkeep: StoreUpkeep
    private let isStopped = Mutex(false)
    /// The port it listens on.
    package let port: UInt16

    private init(
        _ context: ServerContext, group: MultiThreadedEventLoopGroup,
        executors: [EventLoopExecutor], listener: any Channel
    ) {
        self.context = context
        self.group = group
        self.executors = executors
        self.listener = listener
        upkeep = StoreUpkeep(context, on: group.next())
        port = UInt16(listener.localAddress?.port ?? 0)
        context.port.store(port, ordering: .relaxed)
    }

    /// Listens, and serves from now on.
    ///
    /// - Parameters:
    ///   - service: The cluster; its published state has the routing and the lease.
    ///   - keyspace: The keys. The server also removes expired and outdated ones.
    package static func start(
        _ settings: RESPServerSettings, service: ClusterService, keyspace: NodeKeyspace,
        logger: Logger
    ) async throws(RESPServerError) -> RESPServer {
        if let problem = settings.problems.first { throw RESPServerError(description: problem) }
        if let limit = settings.memoryLimit { keyspace.limitMemory(to: limit) }
        let context = ServerContext(
            settings, service: service, keyspace: keyspace, logger: logger)
        let group = MultiThreadedEventLoopGroup(numberOfThreads: settings.threads)
        let threads = group.makeIterator().map { IOThread(context, on: $0) }
        for thread in threads {
            thread.followTopology()
            thread.expireKeys()
        }
        do {
            let listener = try await bootstrap(context, group, threads)
                .bind(host: settings.host, port: Int(settings.port)).get()
            return RESPServer(
                context, group: group, executors: threads.map(\.executor), listener: listener)
        } catch {
            context.serving.readers.removeAll()
            try? await group.shutdownGracefully()
            let place = NodeAddress.authority(settings.host, settings.port)
            throw RESPServerError(
                description: "cannot listen on \(place): \(systemReason(of: error))",
                isPortBusy: isPortBusy(error))
        }
    }

    /// Open connections.
    package var connections: Int { context.registry.count }

    /// The work of the server since its start.
    package var totals: RESPServerTotals { context.statistics.totals(of: context.keyspace) }

    /// The commands that clients have sent since the start, in the order of their table.
    package var commands: [CommandStatistics] { context.statistics.commands }

    /// Commands that have entered `SLOWLOG` since the start.
    package var slowCommands: Int { context.slowLog.total }

    /// Whether `CLIENT PAUSE` holds commands back.
    package var isPaused: Bool { context.pause.scope(at: NodeClock.now()) != nil }

    /// Waits until clients have gone elsewhere: none has sent a command for `silence`. A client
    /// that sends one is redirected to the new primary, which is better than a closed connection.
    package func waitUntilQuiet(for silence: Duration, within limit: Duration) async {
        let end = NodeClock.now().advanced(by: limit)
        let start = NodeClock.now()
        while NodeClock.now() < end {
            let now = NodeClock.now()
            let isQuiet = context.registry.clients.allSatisfy { $0.idleTime(at: now) >= silence }
            if isQuiet, start.duration(to: now) >= silence { return }
            try? await Task.sleep(for: .milliseconds(20))
        }
    }

    /// Stops without cutting anybody off who can be served in time: connections are refused from
    /// now on; those that wait for nothing are closed; the others get their reply, if it comes
    /// within `grace`. Does nothing the second time.
    package func stop(draining grace: Duration) async {
        let isFirst = isStopped.withLock { isStopped in
            defer { isStopped = true }
            return !isStopped
        }
        guard isFirst else { return }
        upkeep.cancel()
        try? await listener.close().get()
        let clients = context.registry.stopAdmitting()
        for info in clients {
            info.channel.pipeline.fireUserInboundEventTriggered(ServerStopping())
        }
        let deadline = group.next().scheduleTask(in: .nanoseconds(grace.wholeNanoseconds)) {
            for info in clients { info.channel.close(promise: nil) }
        }
        await context.registry.waitUntilEmpty()
        deadline.cancel()
        for executor in executors { executor.close() }
        context.serving.readers.removeAll()
        try? await group.shutdownGracefully()
    }

    // MARK: Steps

    private static func bootstrap(
        _ context: ServerContext, _ group: MultiThreadedEventLoopGroup, _ threads: [IOThread]
    ) -> ServerBootstrap {
        let pause = context.settings.outputPauseBytes
        return ServerBootstrap(group: group)
            .serverChannelOption(.backlog, value: Int32(context.settings.backlog))
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(AcceptPause())
                }
            }
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelOption(.socketOption(.so_keepalive), value: 1)
            // The replies to the last requests of a client that closes are not written yet.
            .childChannelOption(.allowRemoteHalfClosure, value: true)
            .childChannelOption(
                .writeBufferWaterMark, value: .init(low: pause / 4, high: pause)
            )
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    let thread = threads.first { $0.eventLoop === channel.eventLoop }!
                    try accept(channel, context, thread)
                }
            }
    }

    private static func accept(
        _ channel: any Channel, _ context: ServerContext, _ thread: IOThread
    ) throws {
        let statistics = context.statistics
        statistics.connectionsReceived.wrappingAdd(1, ordering: .relaxed)
        if let info = context.registry.admit(channel, at: NodeClock.now()) {
            try channel.pipeline.syncOperations.addHandler(
                RESPConnection(context, info: info, thread: thread))
        } else {
            statistics.connectionsRejected.wrappingAdd(1, ordering: .relaxed)
            try channel.pipeline.syncOperations.addHandler(RefusedConnection())
        }
    }
}

/// Why the server does not start.
package struct RESPServerError: ListenError, CustomStringConvertible {
    package let description: String
    package var isPortBusy = false
}

/// Answers a connection above the limit with an error, and closes it.
private final class RefusedConnection: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    func channelActive(context: ChannelHandlerContext) {
        let text = ByteBuffer(string: "-ERR max number of clients reached\r\n")
        let channel = context.channel
        let written = context.eventLoop.makePromise(of: Void.self)
        written.futureResult.whenComplete { _ in channel.close(promise: nil) }
        context.writeAndFlush(Self.wrapOutboundOut(text), promise: written)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {}
}
