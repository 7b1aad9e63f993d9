package import ClusterService
import DataPath
package import EmberCluster
import Glibc
import HostSystem
import KeyImport
import Keyspace
package import Logging
import NIOCore
import NIOPosix
import Synchronization
import TransportSecurity

/// The RESP listener: SwiftNIO with event loops of its own, one handler per connection.
///
/// A server that was started must be stopped before it is let go.
package final class RESPServer: Sendable {
    /// Connections that one poll accepts from one listener. Lower: in a storm, clients spend their
    /// timeout in the listen queue. Higher: connected clients wait longer.
    static let acceptLimit = 64

    let context: ServerContext
    private let group: MultiThreadedEventLoopGroup
    /// One for each event loop.
    private let executors: [EventLoopExecutor]
    private let listeners: [any Channel]
    private let upkeep: StoreUpkeep
    /// Each makes one Sentinel port follow the view.
    private let sentinelTasks: [Task<Void, Never>]
    private let latencyWatch: Task<Void, Never>
    private let connectionWatch: Task<Void, Never>
    private let isStopped = Mutex(false)
    /// The port it listens on; the plain one if there are two.
    package let port: UInt16
    /// The port that speaks TLS; the same as ``port`` if there is no plain one.
    package let tlsPort: UInt16?
    package let sentinelPorts: SentinelPorts

    private init(
        _ context: ServerContext, group: MultiThreadedEventLoopGroup,
        executors: [EventLoopExecutor], listeners: [(channel: any Channel, kind: PortKind)]
    ) {
        self.context = context
        self.group = group
        self.executors = executors
        self.listeners = listeners.map(\.channel)
        upkeep = StoreUpkeep(context, on: group.next())
        latencyWatch = Task { await LatencyWatch.run(context) }
        connectionWatch = Task { await context.watchConnections() }
        context.defragmenter.start()
        context.access.start(notifying: context.registry, on: group.next())
        func bound(isTLS: Bool, isSentinel: Bool = false) -> UInt16? {
            listeners.first {
                ($0.kind.tls != nil, $0.kind.sentinel != nil) == (isTLS, isSentinel)
            }?.channel.localAddress?.port.map(UInt16.init)
        }
        tlsPort = bound(isTLS: true)
        port = bound(isTLS: false) ?? tlsPort ?? 0
        sentinelPorts = SentinelPorts(
            plain: bound(isTLS: false, isSentinel: true), tls: bound(isTLS: true, isSentinel: true))
        sentinelTasks = listeners.compactMap { $0.kind.sentinel?.follow(context) }
        context.ports.tls.store(tlsPort ?? 0, ordering: .relaxed)
        context.published.clients = context.registry
        context.published.listener = LocalListener(
            boundTo: context.settings.host, port: port, tlsPort: tlsPort)
        context.ports.main.store(port, ordering: .relaxed)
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
        keyspace.setEviction(EvictionSettings(policy: settings.evictionPolicy))
        let context = ServerContext(
            settings, service: service, keyspace: keyspace, logger: logger)
        context.limitMemory(to: settings.memoryLimit)
        context.scripts.settings = settings.scripts
        service.published.parseParameters(with: ClusterParameters.parse)
        let group = MultiThreadedEventLoopGroup(numberOfThreads: settings.threads)
        let threads = group.makeIterator().map { IOThread(context, on: $0) }
        context.keyEvents.start(waking: threads[0].executor)
        context.heldMessages.start(on: threads[0])
        context.acceptors.withLock { $0.loops = threads.map(\.eventLoop) }
        for (index, thread) in threads.enumerated() {
            thread.followTopology(as: "io-\(index)")
            thread.expireKeys()
        }
        let ports = ports(of: context)
        var listeners: [(channel: any Channel, kind: PortKind)] = []
        do {
            for (port, kind) in ports {
                let listener = try await bootstrap(context, group, threads, kind)
                    .bind(host: settings.host, port: Int(port)).get()
                listeners.append((listener, kind))
                if let socket = try await listener.eventLoop.submit({ RawSocket(listener) }).get() {
                    context.acceptors.withLock { $0.listeners.append((socket, listener, kind)) }
                }
            }
            return RESPServer(
                context, group: group, executors: threads.map(\.executor), listeners: listeners)
        } catch {
            context.serving.readers.removeAll()
            context.serving.threads.removeAll()
            try? await group.shutdownGracefully()
            let endpoint = NodeAddress.authority(settings.host, ports[listeners.count].number)
            throw RESPServerError(
                description: "cannot listen on \(endpoint): \(systemReason(of: error))",
                isPortBusy: isPortBusy(error))
        }
    }

    /// See ``RESPServerSettings/acceptsAtOnce``.
    package func beginAccepting() {
        for listener in listeners { _ = listener.setOption(.autoRead, value: true) }
    }

    /// Open connections.
    package var connections: Int { context.registry.count }

    /// Memory of the large replies that clients have not read.
    package var unreadByteCount: Int { context.memory.unreadBytes.load(ordering: .relaxed) }

    /// The most connections that the server takes.
    package var connectionLimit: Int { context.connectionLimit.inForce }

    /// Connections that wait in a blocking command, or for the end of `CLIENT PAUSE`.
    package var blockedConnections: Int { context.statistics.waitingClients }

    /// Bytes of requests that are kept for clients which do not read their replies.
    package var heldBytes: Int { context.memory.heldBytes.load(ordering: .relaxed) }

    /// The work of the server since its start. This locks all partitions.
    package var totals: RESPServerTotals { context.statistics.totals(of: context.keyspace) }

    /// The commands that clients have sent since the start, in the order of their table.
    package var commands: [CommandStatistics] { context.statistics.commands }

    /// Commands that have entered `SLOWLOG` since the start.
    package var slowCommands: Int { context.commandLog.total(of: .slow) }

    /// The latencies that clients have had since the start (see "Health is what clients experience"
    /// in RESPAdapter/DESIGN.md).
    package var latencySamples: LatencySamples {
        context.statistics.latencySamples(at: NodeClock.now()).finished
    }

    /// The memory of the whole process.
    package var allocatorUsage: AllocatorUsage { .current }

    /// Blocks that defragmentation has moved since the start.
    package var movedBlocks: Int { context.defragmenter.movedCount.load(ordering: .relaxed) }

    /// Connections with subscriptions.
    package var subscribers: Int { context.broker.clientCount.load(ordering: .relaxed) }

    /// Clients that the node has disconnected since the start while they expected pushes.
    package var disconnectedSubscribers: [DisconnectReason: Int] {
        context.pushLimits.disconnections.withLock { $0 }
    }

    /// Whether `CLIENT PAUSE` holds commands back.
    package var isPaused: Bool { context.pause.scope(at: NodeClock.now()) != nil }

    /// Waits until clients have gone elsewhere: none has sent a command for `silence`. A client
    /// that sends one is redirected to the new primary, which is better than a closed connection.
    package func waitUntilQuiet(for silence: Duration, within limit: Duration) async {
        let end = NodeClock.now().advanced(by: limit)
        let start = NodeClock.now()
        while NodeClock.now() < end {
            let now = NodeClock.now()
            let isQuiet = context.registry.clients.allSatisfy {
                $0.sentinel != nil || $0.idleTime(at: now) >= silence
            }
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
        latencyWatch.cancel()
        connectionWatch.cancel()
        for task in sentinelTasks { task.cancel() }
        context.defragmenter.stop()
        context.access.stop()
        context.acceptors.withLock { $0 = Acceptors() }
        for listener in listeners { try? await listener.close().get() }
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
        context.serving.threads.removeAll()
        try? await group.shutdownGracefully()
    }

    // MARK: Steps

    /// The first port of each pair speaks TLS unless the node has a separate one for that.
    private static func ports(of context: ServerContext) -> [(number: UInt16, kind: PortKind)] {
        let settings = context.settings
        let tls = settings.tls?.context
        let first = settings.tls?.separatePort == nil ? tls : nil
        let wanted: [(number: UInt16?, tls: TLSContext?, isSentinel: Bool)] = [
            (settings.port, first, false), (settings.tls?.separatePort, tls, false),
            (settings.sentinelPort, first, true), (settings.sentinelTLSPort, tls, true),
        ]
        return wanted.compactMap { number, tls, isSentinel in
            guard let number else { return nil }
            let sentinel = isSentinel ? SentinelPort(of: context, isTLS: tls != nil) : nil
            return (number, PortKind(tls: tls, sentinel: sentinel))
        }
    }

    private static func bootstrap(
        _ context: ServerContext, _ group: MultiThreadedEventLoopGroup, _ threads: [IOThread],
        _ kind: PortKind
    ) -> ServerBootstrap {
        ServerBootstrap(group: group)
            // Accepted sockets inherit it.
            .serverChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .serverChannelOption(.backlog, value: Int32(context.settings.backlog))
            .serverChannelOption(.maxMessagesPerRead, value: UInt(acceptLimit))
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelOption(.autoRead, value: context.settings.acceptsAtOnce)
            .serverChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    KeepAlive.prepare(listener: channel)
                    let handler = AcceptPause {
                        context.connectionLimit.failedAccepts.wrappingAdd(1, ordering: .relaxed)
                    }
                    try channel.pipeline.syncOperations.addHandler(handler)
                }
            }
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    let thread = threads.first { $0.eventLoop === channel.eventLoop }!
                    try accept(channel, context, thread, kind)
                }
            }
    }

    /// Makes a connection of a socket that the thread has accepted by itself, with the options of
    /// all others. It is ready when this returns.
    static func adopt(
        _ socket: NIOBSDSocket.Handle, _ context: ServerContext, _ thread: IOThread,
        _ kind: PortKind
    ) {
        _ = ClientBootstrap(group: thread.eventLoop)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture { try accept(channel, context, thread, kind) }
            }
            .withConnectedSocket(socket)
    }

    private static func accept(
        _ channel: any Channel, _ context: ServerContext, _ thread: IOThread, _ kind: PortKind
    ) throws {
        let statistics = context.statistics
        statistics.connectionsReceived.wrappingAdd(1, ordering: .relaxed)
        // These are set here, because an option of the bootstrap costs several futures.
        let options = channel.syncOptions
        let pause = context.settings.outputPauseBytes
        // The replies to the last requests of a client that closes are not written yet.
        try options?.setOption(.allowRemoteHalfClosure, value: true)
        try options?.setOption(.writeBufferWaterMark, value: .init(low: pause / 4, high: pause))
        let pipeline = channel.pipeline.syncOperations
        if kind.sentinel?.refusesClients(of: context) == true {
            return try pipeline.addHandler(RefusedConnection())
        }
        if let tls = kind.tls {
            try pipeline.addHandler(
                TLSHandler(accepting: channel, tls) { thread.waits.resumeLater($0) })
        } else {
            // Each read would get a turn of its own. TLS passes all reads of a poll on as one.
            try options?.setOption(.maxMessagesPerRead, value: 1)
        }
        let registry = context.registry
        let now = NodeClock.now()
        var info = registry.admit(
            channel, of: kind, at: now, limit: context.connectionLimit.inForce)
        // An anonymous client cannot keep a new one out. It may have been about to log in, so it
        // counts as refused.
        if info == nil, let unauthenticated = context.access.removeOldestUnauthenticated() {
            context.statistics.connectionsRejected.wrappingAdd(1, ordering: .relaxed)
            info = registry.admit(channel, of: kind, at: now)
            unauthenticated.close(promise: nil)
        }
        guard let info else {
            return try pipeline.addHandler(SurplusConnection(context, thread: thread, kind: kind))
        }
        context.keepAlive.apply(toAccepted: channel)
        try pipeline.addHandler(RESPConnection(context, info: info, thread: thread))
    }
}

/// The protocols of one listener.
struct PortKind: Sendable {
    let tls: TLSContext?
    /// Nil at the ports that serve keys.
    let sentinel: SentinelPort?
}

/// Why the server does not start.
package struct RESPServerError: ListenError, CustomStringConvertible {
    package let description: String
    package var isPortBusy = false
}

/// Closes a connection at once.
private final class RefusedConnection: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    func channelActive(context: ChannelHandlerContext) { context.close(promise: nil) }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {}
}
