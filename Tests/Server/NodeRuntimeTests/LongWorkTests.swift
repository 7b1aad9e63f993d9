import EmberCluster
import HostSystem
import NIOCore
import NIOPosix
import TestKit
import Testing

@testable import NodeRuntime

/// The data thread takes its input also while it copies or rewrites a large store.
@Suite struct LongWorkTests {
    /// Each of its steps makes the next one due, until it is stopped or its time is over.
    ///
    /// Confined to `loop` (hence unchecked).
    private final class EndlessWork: @unchecked Sendable {
        private let loop: any EventLoop
        private let pauses: PollPauses
        private let deadline = NodeClock.now().advanced(by: testTimeout)
        private var isStopped = false
        private var isOver: Bool { NodeClock.now() >= deadline }

        init(on loop: any EventLoop) {
            self.loop = loop
            pauses = PollPauses(on: loop)
        }

        func step() {
            pauses.run { [self] in
                let end = NodeClock.now().advanced(by: .milliseconds(1))
                while NodeClock.now() < end {}
                if !isStopped, !isOver { loop.execute { self.step() } }
            }
        }

        /// - Returns: Whether the work was still going on.
        func stop() -> Bool {
            isStopped = true
            return !isOver
        }
    }

    /// Sends chunks whenever its connection takes them, as a copy does.
    ///
    /// Confined to `loop` (hence unchecked).
    private final class Sender: DataConnectionOwner, @unchecked Sendable {
        private let loop: any EventLoop
        private let chunk = [UInt8](repeating: 0, count: 128 << 10)
        private var connection: DataConnection<Int>?
        private var isSending = false
        private(set) var chunksLeft = 256
        /// Turns since the loop has last run another task, and the most that there were.
        private var turnsInRow = 0
        private(set) var mostTurnsInRow = 0

        init(on loop: any EventLoop) { self.loop = loop }

        func open(to address: SocketAddress) {
            let stream = OutboundDataStream(
                address: address, input: BusGuard(nil).makeIncomingStream().input,
                output: DataOutput(nil), frames: [0])
            connection = DataConnection.open(stream, as: 0, for: self, on: loop)
        }

        func becameWritable(_ link: Int) {
            guard !isSending, let connection else { return }
            turnsInRow += 1
            mostTurnsInRow = max(mostTurnsInRow, turnsInRow)
            loop.execute { self.turnsInRow = 0 }
            isSending = true
            while connection.isWritable, chunksLeft > 0 {
                connection.send(chunk)
                chunksLeft -= 1
            }
            isSending = false
        }

        func received(_ bytes: [UInt8], on link: Int) {}
        func closed(_ link: Int, _ reason: String) {}
    }

    /// The listener drops what it gets. Both ends of its connections are on the same loop.
    private func withListener(
        _ body: (any EventLoop, SocketAddress) async throws -> Void
    ) async throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        do {
            let listener = try await ServerBootstrap(group: group).bind(host: "127.0.0.1", port: 0)
                .get()
            try await body(group.next(), try #require(listener.localAddress))
        } catch {
            Issue.record(error)
        }
        try await group.shutdownGracefully()
    }

    @Test func `steps that wait for a pause keep their order`() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let done = loop.makePromise(of: [Int].self)
        loop.execute {
            let pauses = PollPauses(on: loop) { .seconds(3_600) }
            var order: [Int] = []
            for number in 0..<20 {
                pauses.run {
                    let end = NodeClock.now().advanced(by: .microseconds(200))
                    while NodeClock.now() < end {}
                    order.append(number)
                    if order.count == 20 { done.succeed(order) }
                }
            }
        }
        #expect(try await done.futureResult.get() == Array(0..<20))
    }

    @Test func `the next step leaves clients the time that they have waited`() async throws {
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let gap = loop.makePromise(of: Duration.self)
        loop.execute {
            let pauses = PollPauses(on: loop) { .seconds(3_600) }
            var end = Instant.zero
            pauses.run {
                end = NodeClock.now().advanced(by: .milliseconds(2))
                while NodeClock.now() < end {}
            }
            pauses.run { gap.succeed(end.duration(to: NodeClock.now())) }
        }
        #expect(try await gap.futureResult.get() >= .milliseconds(2))
    }

    @Test func `sockets are polled between two chains of steps that never rest`() async throws {
        try await withListener { loop, address in
            let work = EndlessWork(on: loop)
            for _ in 0..<2 { loop.execute { work.step() } }
            // Only a poll tells the loop that the connection is open.
            let connected: EventLoopFuture<any Channel> = ClientBootstrap(group: loop)
                .connectTimeout(TimeAmount(testTimeout)).connect(to: address)
            let wasWorking = try await connected.map { _ in work.stop() }.get()
            #expect(wasWorking)
        }
    }

    @Test func `other tasks run between the turns of a sender whose socket was full`() async throws
    {
        try await withListener { loop, address in
            let sender = Sender(on: loop)
            loop.execute { sender.open(to: address) }
            _ = try await eventually("the last chunk") {
                try await loop.submit { sender.chunksLeft == 0 }.get()
            }
            let turns = try await loop.submit { sender.mostTurnsInRow }.get()
            #expect(turns == 1)
        }
    }
}
