import ClusterEngine
import DataPath
import EmberCluster
import HostSystem
import Logging
import NIOCore
import NIOPosix
import NodeDriver
import Synchronization
import WireCodec

/// The message thread: the links of a ``MessageRelay``, made of sockets and an event loop of their
/// own. So a flood of messages delays neither heartbeats nor replication (see "Messages" in
/// DataPath/DESIGN.md).
///
/// Owner: the event loop (hence unchecked). Only the first group of methods runs on other threads.
final class MessageLoop: @unchecked Sendable {
    /// The least time between two steps. The loop reads its sockets meanwhile, and messages gather
    /// into larger writes.
    private static let stepInterval = Duration.microseconds(100)
    /// A link is not read for so long when the I/O threads are behind with its messages.
    private static let readingPause = TimeAmount.milliseconds(1)

    private let relay: MessageRelay
    private let log: Logger
    private let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
    private let loop: any EventLoop
    private let isStopped = Mutex(false)
    private let peers = Mutex(MessagePeerWatch())
    private var plan: DataControl.Planner?
    private var connections: [MessageLink: DataConnection<MessageLink>] = [:]
    /// Links that wait for the address of their node.
    private var planned: Set<MessageLink> = []
    private var timer: (at: Instant, task: Scheduled<Void>)?
    private var steppedAt = Instant.zero

    init(_ relay: MessageRelay, log: Logger) {
        self.relay = relay
        self.log = log
        loop = group.next()
    }

    // MARK: Any thread

    func start(plan: @escaping DataControl.Planner) {
        execute { self.plan = plan }
        relay.onWork { [weak self] in
            guard let self else { return }
            execute { self.requestStep() }
        }
    }

    /// The caller does not wait for the lock of the relay, which a client may hold.
    func follow(_ view: ClusterView) {
        guard let new = peers.withLock({ $0.follow(view) ? $0.peers : nil }) else { return }
        execute {
            self.relay.follow(new)
            self.requestStep()
        }
    }

    func accept(_ stream: InboundDataStream) {
        if !execute({ self.adopt(stream) }) { closeSocket(stream.socket) }
    }

    func stop() async {
        execute {
            self.plan = nil
            self.timer?.task.cancel()
            for connection in self.connections.values { connection.close() }
            self.connections = [:]
            self.planned = []
        }
        isStopped.withLock { $0 = true }
        try? await group.shutdownGracefully()
    }

    /// - Returns: False after the stop.
    @discardableResult
    private func execute(_ work: @escaping @Sendable () -> Void) -> Bool {
        isStopped.withLock { isStopped in
            if !isStopped { loop.execute(work) }
            return !isStopped
        }
    }

    // MARK: Steps

    /// Events only ask for a step, because a write may report one before it returns.
    private func requestStep(at wanted: Instant = .zero) {
        let instant = max(wanted, steppedAt.advanced(by: Self.stepInterval))
        guard plan != nil, instant < timer?.at ?? .distantFuture else { return }
        timer?.task.cancel()
        let delay = max(0, NodeClock.now().duration(to: instant).wholeNanoseconds)
        timer = (instant, loop.scheduleTask(in: .nanoseconds(delay)) { self.step() })
    }

    private func step() {
        timer = nil
        let (actions, next) = relay.poll(at: NodeClock.now()) {
            connections[$0]?.isWritable == true
        }
        for action in actions {
            switch action {
            case .connect(let link, let node):
                planned.insert(link)
                plan?(node, .pubSub) { stream in self.execute { self.open(link, stream) } }
            case .send(let bytes, let link): connections[link]?.send(bytes)
            case .close(let link):
                planned.remove(link)
                connections.removeValue(forKey: link)?.close()
            case .confirm: break
            case .timedOut(let node):
                log.warning(
                    """
                    a node is not responding, so new subscribers on this node may miss pub/sub \
                    messages that are published on that node
                    """,
                    metadata: ["node_id": "\(node)"])
            }
        }
        steppedAt = NodeClock.now()
        requestStep(at: next)
    }

    private func open(_ link: MessageLink, _ stream: OutboundDataStream?) {
        guard planned.remove(link) != nil else { return }
        guard let stream else { return closed(link, "the node's address is not known") }
        connections[link] = DataConnection.open(stream, as: link, for: self, on: loop)
    }

    private func adopt(_ stream: InboundDataStream) {
        guard plan != nil, let link = relay.accept(from: stream.peer.node) else {
            return closeSocket(stream.socket)
        }
        connections[link] = DataConnection.accept(stream, as: link, for: self, on: loop)
        received(stream.begun, on: link)
    }
}

extension MessageLoop: DataConnectionOwner {
    func received(_ bytes: [UInt8], on link: MessageLink) {
        let takesMore = relay.receive(bytes, on: link, at: NodeClock.now())
        requestStep()
        guard !takesMore, connections[link]?.isReading == true else { return }
        connections[link]?.isReading = false
        loop.scheduleTask(in: Self.readingPause) { self.resumeReading(link) }
    }

    private func resumeReading(_ link: MessageLink) { connections[link]?.isReading = true }

    func becameWritable(_ link: MessageLink) { requestStep() }

    func closed(_ link: MessageLink, _ reason: String) {
        log.debug("pub/sub link closed", metadata: ["link": "\(link)", "reason": "\(reason)"])
        connections[link] = nil
        relay.closed(link, at: NodeClock.now())
        requestStep()
    }
}
