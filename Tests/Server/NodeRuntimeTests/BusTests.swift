import BusSecurity
import ClusterEngine
import ClusterService
import EmberCluster
import Glibc
import GossipProtocol
import Logging
import NIOCore
import NIOPosix
import TestKit
import Testing
import WireCodec

@testable import NodeRuntime

/// What the bus does about sockets and peers that misbehave.
@Suite struct BusTests {
    private let directory: TemporaryDirectory

    init() throws { directory = try TemporaryDirectory() }

    @Test func `a gossip socket that the event loop gives up is opened again`() async throws {
        let loop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next()
        // As the listener for streams has it in a node: nobody else takes this port meanwhile.
        let neighbour = try await ServerBootstrap(group: loop).bind(host: "127.0.0.1", port: 0)
            .get()
        let address = try #require(neighbour.localAddress)
        let heard = Counter()
        let changes = AsyncStream<Bool>.makeStream()
        let port = try await loop.flatSubmit {
            let ear = Ear(heard)
            let port = GossipPort(loop: loop) { GossipHandler(receiver: ear, guard: BusGuard(nil)) }
            port.changed = { isOpen, _ in changes.continuation.yield(isOpen) }
            let bound = NIOLoopBound(port, eventLoop: loop)
            return port.bind(to: address).map { bound }
        }.get()
        try await loop.submit { port.value.channel?.close(promise: nil) }.get()
        var change = changes.stream.makeAsyncIterator()
        #expect(await change.next() == false)
        #expect(await change.next() == true)
        // It hears again, and speaks.
        let deadline = ContinuousClock.now + .seconds(10)
        while heard.value == 0, ContinuousClock.now < deadline {
            #expect(try await loop.submit { port.value.send([1, 2, 3], to: address) }.get() == nil)
            try await Task.sleep(for: .milliseconds(5))
        }
        #expect(heard.value > 0)
        try await loop.submit { port.value.close() }.get()
        try await neighbour.close().get()
    }

    @Test func `a gossip socket that finds no descriptor is tried again`() async throws {
        let loop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let heard = Counter()
        let tries = Counter()
        let port = try await loop.submit {
            let port = GossipPort(
                loop: loop,
                duplicate: {
                    tries.add()
                    guard tries.value == 2 else { return fcntl($0, F_DUPFD_CLOEXEC, 0) }
                    errno = EMFILE
                    return -1
                },
                handler: { GossipHandler(receiver: Ear(heard), guard: BusGuard(nil)) })
            return NIOLoopBound(port, eventLoop: loop)
        }.get()
        let changes = AsyncStream<Bool>.makeStream()
        let any = try SocketAddress(ipAddress: "127.0.0.1", port: 0)
        try await loop.flatSubmit {
            port.value.changed = { isOpen, _ in changes.continuation.yield(isOpen) }
            return port.value.bind(to: any)
        }.get()
        try await loop.submit { port.value.channel?.close(promise: nil) }.get()
        var change = changes.stream.makeAsyncIterator()
        // It is lost, cannot be opened, and is open.
        for isOpen in [false, false, true] { #expect(await change.next() == isOpen) }
        let sent = try await loop.submit {
            port.value.send([1], to: try SocketAddress(ipAddress: "127.0.0.1", port: 9))
        }.get()
        #expect(sent == nil)
        try await loop.submit { port.value.close() }.get()
    }

    @Test func `a handshake that times out is not a security error`() async throws {
        let loop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let listener = try await ServerBootstrap(group: loop).bind(host: "127.0.0.1", port: 0)
            .get()
        let port = listener.localAddress?.port ?? 0
        let address = try SocketAddress(ipAddress: "127.0.0.1", port: 0)
        let ring = try KeyRing(secretFile: "first+secret+first+secret+first")
        let failure = loop.makePromise(of: Optional<ReachFailure>.self)
        let (names, stream) = try await loop.submit {
            let names = HostNames(loop: loop) { _ in [address] }
            let stream = PeerStream(
                loop: loop, host: "a.test", port: port, guard: BusGuard(BusProtection(ring: ring)),
                names: names, broke: { failure.succeed($0 as? ReachFailure) })
            _ = stream.send([1]) { [1] }
            return (NIOLoopBound(names, eventLoop: loop), NIOLoopBound(stream, eventLoop: loop))
        }.get()
        let reason = try await failure.futureResult.get()
        #expect(reason == ReachFailure.unanswered)
        #expect(ReachFailure.unanswered.explanation(of: "a.test:1").contains("cluster secret"))
        try await loop.submit {
            stream.value.close()
            names.value.close()
        }.get()
        try await listener.close().get()
    }

    @Test func `datagrams return to the address of the open stream`() async throws {
        let loop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let listener = try await ServerBootstrap(group: loop).bind(host: "127.0.0.1", port: 0)
            .get()
        let port = listener.localAddress?.port ?? 0
        let reached = try SocketAddress(ipAddress: "127.0.0.1", port: 0)
        let silent = try SocketAddress(ipAddress: "127.0.0.2", port: 0)
        let (names, stream) = try await loop.submit {
            let names = HostNames(loop: loop) { _ in [reached, silent] }
            let stream = PeerStream(
                loop: loop, host: "a.test", port: port, guard: BusGuard(nil), names: names,
                broke: { _ in })
            _ = stream.send([1]) { [1] }
            return (NIOLoopBound(names, eventLoop: loop), NIOLoopBound(stream, eventLoop: loop))
        }.get()
        let deadline = ContinuousClock.now + .seconds(10)
        var first: SocketAddress?
        repeat {
            first = try await loop.submit {
                if names.value.known("a.test").first == reached {
                    names.value.avoid(reached, for: "a.test")
                }
                stream.value.preferItsAddress()
                return names.value.known("a.test").first
            }.get()
        } while first != reached && ContinuousClock.now < deadline
        #expect(first == reached)
        try await loop.submit {
            stream.value.close()
            names.value.close()
        }.get()
        try await listener.close().get()
    }

    @Test func `a stream follows its name, although the old address still takes it`() async throws {
        let loop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next()
        let old = Counter()
        let new = Counter()
        func listen(_ host: String, _ port: Int, _ counter: Counter) async throws -> any Channel {
            try await ServerBootstrap(group: loop).childChannelInitializer { channel in
                counter.add()
                return channel.eventLoop.makeSucceededVoidFuture()
            }.bind(host: host, port: port).get()
        }
        let first = try await listen("127.0.0.1", 0, old)
        let port = try #require(first.localAddress?.port)
        let second = try await listen("127.0.0.2", port, new)
        var random = SplitMix64(seed: 1)
        let own = NodeIdentity.founder(.random(using: &random), using: &random)
        let address = NodeAddress(host: "a.test", respPort: 1, httpPort: 2, busPort: UInt16(port))
        let peer = PeerIdentity(node: own.node, cluster: own.cluster, boot: .none, address: address)
        let bus = try await loop.submit {
            var intervals = HostNames.Intervals()
            intervals.least = .milliseconds(1)
            let names = HostNames(loop: loop, intervals: intervals) { _ in
                [try SocketAddress(ipAddress: old.value == 0 ? "127.0.0.1" : "127.0.0.2", port: 0)]
            }
            let bus = Bus(
                loop: loop, counters: BusCounters(),
                published: PublishedState(view: .starting(own, boot: .none)), names: names,
                log: Logger(label: "bus"))
            return NIOLoopBound(bus, eventLoop: loop)
        }.get()
        let deadline = ContinuousClock.now + .seconds(10)
        while new.value == 0, ContinuousClock.now < deadline {
            try await loop.submit {
                bus.value.send(.request(id: 0, .standing), to: address, as: peer)
                bus.value.flush()
            }.get()
            try await Task.sleep(for: .milliseconds(5))
        }
        #expect(old.value == 1 && new.value == 1)
        try await loop.submit { bus.value.close() }.get()
        for listener in [first, second] { try await listener.close().get() }
    }

    /// Counts what cannot be read.
    private final class Ear: BusReceiver {
        let cluster = ClusterID(high: 1, middle: 2, low: 3)
        let level = 1
        private let heard: Counter

        init(_ heard: Counter) { self.heard = heard }

        func greeted(by peer: PeerIdentity) {}
        func received(_ packet: GossipPacket) {}
        func received(_ message: BusMessage, from peer: PeerIdentity) {}
        func opened(_ stream: InboundDataStream) {}
        func refused(_ error: any Error, from address: String) { heard.add() }
        func skipped(_ error: WireError, from address: String) {}
    }

    @Test func `streams that do not say who speaks are few, and end soon`() async throws {
        let node = try await TestNode.start(directory("a"))
        await node.isReady()
        let counters = node.runtime.busCounters
        let limit = 256
        let silent = try (0..<limit + 3).map { _ in try RawSocket(.stream, to: node.address.busPort)
        }
        await node.sees("those beyond the limit are refused") { _ in counters.refused.value >= 3 }
        for stream in silent[limit...] { #expect(stream.isClosedByPeer) }
        #expect(silent[0].isClosedByPeer)
        await node.sees("the others follow") { _ in counters.refused.value == UInt64(limit) + 3 }
        await node.stop()
    }

    @Test func `what waits for a peer that does not read has a limit`() async throws {
        let loop: any EventLoop = MultiThreadedEventLoopGroup.singleton.next()
        // Takes connections, and nothing else.
        let listener = try await ServerBootstrap(group: loop)
            .childChannelOption(.autoRead, value: false)
            .serverChannelOption(.socketOption(.so_rcvbuf), value: 1 << 16)
            .bind(host: "127.0.0.1", port: 0).get()
        let port = listener.localAddress?.port ?? 0
        let stream = try await loop.submit {
            NIOLoopBound(
                PeerStream(
                    loop: loop, host: "127.0.0.1", port: port, guard: BusGuard(nil),
                    names: HostNames(loop: loop), broke: { _ in }),
                eventLoop: loop)
        }.get()
        let frame = [UInt8](repeating: 7, count: 1 << 20)
        // The kernel's buffer for sending takes more: 4 MiB usually, and more on a tuned machine.
        var taken = 0
        for _ in 0..<200 {
            let isTaken = try await loop.submit {
                defer { stream.value.flush() }
                return stream.value.send(frame) { [1] }
            }.get()
            if isTaken { taken += 1 }
        }
        #expect((31...160).contains(taken))
        try await loop.submit { stream.value.close() }.get()
        try await listener.close().get()
    }
}
