import Dispatch
import EmberCluster
import NIOCore
import NIOPosix
import Synchronization
import TestKit
import Testing
import TransportSecurity

@testable import RESPAdapter

/// The order in which an I/O thread serves clients that are ready at the same time.
@Suite struct FairnessTests {
    private let ca: CertificateAuthority
    private let log = TrafficLog()

    init() throws { ca = try CertificateAuthority() }

    /// The body gets a plain client, and the first bytes of a TLS client.
    private func withTLSNode(
        _ body: (TestNode, RESPClient, _ hello: [UInt8]) async throws -> Void
    ) async throws {
        let tls = TLSListening(try TLSContext(ca.nodeSettings()), separatePort: 0)
        let trust = try TLSContext(TLSSettings(showing: nil, trusting: ca.file))
        try await withNode(configure: { $0.tls = tls }) { node, client in
            let own = TrafficLog()
            let secure = try await RESPClient.connect(port: node.server.tlsPort ?? 0) {
                try $0.addHandlers(
                    Recorder("", own), TLSHandler(connectingTo: ["127.0.0.1"], trust))
            }
            try await secure.expect("PING", is: "+PONG\r\n")
            try await body(node, client, own.events.withLock { $0[0].bytes })
        }
    }

    /// Logs the traffic of the node's newest connection under this name.
    private func record(_ name: String, at node: TestNode) async throws {
        let newest = try #require(node.server.context.registry.clients.max { $0.id < $1.id })
        try await newest.channel.pipeline.addHandler(Recorder(name, log), position: .first).get()
    }

    /// A connection that the node has accepted, and whose traffic is logged.
    private func connect(_ name: String, to port: UInt16?, at node: TestNode) async throws
        -> RESPClient
    {
        let watcher = try await node.client()
        try await watcher.expect("PING", is: "+PONG\r\n")
        let count = node.server.connections
        let client = try await RESPClient.connect(port: port ?? 0)
        try await watcher.wait { node.server.connections > count }
        try await watcher.expect("PING", is: "+PONG\r\n")
        try await record(name, at: node)
        return client
    }

    /// The I/O thread does nothing during the body, and then finds all input at once.
    private func whileStopped(_ node: TestNode, _ body: () async throws -> Void) async throws {
        let loop = node.server.context.acceptors.withLock { $0.loops[0] }
        let resumed = DispatchSemaphore(value: 0)
        await withCheckedContinuation { stopped in
            loop.execute {
                stopped.resume()
                resumed.wait()
            }
        }
        defer { resumed.signal() }
        try await body()
    }

    @Test func `a request goes before waiting handshakes, and the newest of those goes first`()
        async throws
    {
        try await withTLSNode { node, client, hello in
            var newcomers: [RESPClient] = []
            for number in 0..<10 {
                newcomers.append(try await connect("\(number)", to: node.server.tlsPort, at: node))
            }
            let established = try await connect("established", to: node.server.port, at: node)
            try await whileStopped(node) {
                for newcomer in newcomers { try await newcomer.send(hello) }
                try await established.send("PING\r\n")
            }
            try await client.wait { newcomers.allSatisfy { $0.unreadByteCount > 0 } }
            let events = log.events.withLock { $0 }
            let arrivals = events.prefix { $0.isInput }.map(\.name)
            #expect(arrivals.count == 11)
            let answers = events.filter { !$0.isInput && $0.name != "established" }.map(\.name)
            #expect(answers == arrivals.filter { $0 != "established" }.reversed())
        }
    }

    @Test func `nothing is signed for a client that has left`() async throws {
        try await withTLSNode { node, _, hello in
            let gone = try await connect("gone", to: node.server.tlsPort, at: node)
            try await whileStopped(node) {
                try await gone.send(hello)
                try await gone.closeOutput()
            }
            try await gone.waitForClose()
            #expect(log.events.withLock { $0.map(\.isInput) } == [true])
        }
    }

    @Test func `each part of a hello waits for a turn, and that time does not count`() async throws
    {
        var settings = try ca.nodeSettings()
        settings.handshakeTimeout = .milliseconds(50)
        let context = try TLSContext(settings)
        try await withTLSNode { _, _, hello in
            let loop = MultiThreadedEventLoopGroup.singleton.next()
            let accepted = loop.makePromise(of: (any Channel).self)
            let isFirst = Mutex(true)
            let listener = try await ServerBootstrap(group: loop).childChannelInitializer {
                channel in
                channel.eventLoop.makeCompletedFuture {
                    let pipeline = channel.pipeline.syncOperations
                    try pipeline.addHandler(TLSHandler(accepting: channel, context) { _ in })
                    guard isFirst.withLock({ exchange(&$0, with: false) }) else { return }
                    channel.pipeline.fireChannelRead(ByteBuffer(bytes: hello[..<9]))
                    accepted.succeed(channel)
                }
            }.bind(host: "127.0.0.1", port: 0).get()
            let port = UInt16(listener.localAddress?.port ?? 0)
            let waiting = try await RESPClient.connect(port: port)
            let channel = try await accepted.futureResult.get()
            // A later client that sends nothing shows that the time limit is over.
            try await RESPClient.connect(port: port).waitForClose()
            let waits = try await loop.submit {
                let handler = try channel.pipeline.syncOperations.handler(type: TLSHandler.self)
                var waits = [handler.awaitsTurn]
                handler.takeTurn()
                channel.pipeline.fireChannelRead(ByteBuffer(bytes: hello[9...]))
                waits.append(handler.awaitsTurn)
                handler.takeTurn()
                // The rest of the handshake costs little, and goes on at once.
                channel.pipeline.fireChannelRead(ByteBuffer(bytes: [0x17]))
                return waits + [handler.awaitsTurn]
            }.get()
            #expect(waits == [true, true, false])
            try await waiting.waitForClose()
            #expect(waiting.unreadByteCount > 0)
            try await listener.close()
        }
    }

    @Test func `a long pipeline is read once before another client's request`() async throws {
        try await withNode { node, _ in
            let pipelining = try await connect("pipelining", to: node.server.port, at: node)
            let paced = try await connect("paced", to: node.server.port, at: node)
            try await whileStopped(node) {
                try await pipelining.send(String(repeating: "INCR n\r\n", count: 4_000))
                try await paced.send("PING\r\n")
            }
            try await paced.expectReply(is: "+PONG\r\n")
            for count in 1...4_000 { try await pipelining.expectReply(is: ":\(count)\r\n") }
            let reads = log.events.withLock { $0.filter(\.isInput).map(\.name) }
            #expect(reads.count > 2 && reads.prefix(2).contains("paced"), "\(reads)")
        }
    }
}

private final class TrafficLog: Sendable {
    let events = Mutex<[(name: String, isInput: Bool, bytes: [UInt8])]>([])
}

/// Logs the bytes that pass through the pipeline of a channel.
private final class Recorder: ChannelDuplexHandler, Sendable {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer

    private let name: String
    private let log: TrafficLog

    init(_ name: String, _ log: TrafficLog) {
        self.name = name
        self.log = log
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        note(Self.unwrapInboundIn(data), isInput: true)
        context.fireChannelRead(data)
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        note(Self.unwrapOutboundIn(data), isInput: false)
        context.write(data, promise: promise)
    }

    private func note(_ bytes: ByteBuffer, isInput: Bool) {
        log.events.withLock { $0.append((name, isInput, Array(bytes.readableBytesView))) }
    }
}
