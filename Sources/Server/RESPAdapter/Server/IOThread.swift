import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import NIOCore
import NIOPosix
import RESPCodec
import Synchronization

/// The common state of the connections of one event loop: the memory in which replies are composed,
/// and the routing of the cluster.
///
/// Touched on its event loop only (hence unchecked). Between two callbacks of NIO ``State/reply``
/// is empty, so that no connection ever sees the bytes of another.
///
/// The state lies behind a pointer of its own: reached through a class, each access would be
/// checked for exclusivity at run time, which is a quarter of what a request costs.
final class IOThread: @unchecked Sendable {
    struct State: ~Copyable {
        var reply = ReplyWriter(capacity: 16 << 10)
        /// Buffers that were handed to NIO, `outputsInUse` of them in this turn of the loop; used
        /// again in the next one, when NIO has let go of them.
        fileprivate var outputs: [ByteBuffer] = []
        fileprivate var outputsInUse = 0
        /// Connections whose replies are written at the end of this turn.
        fileprivate var unflushed: [RESPConnection] = []
        fileprivate var flushing: [RESPConnection] = []
        var gate: ServingGate
        /// Kept here, because each use of a global constant checks whether it is initialised.
        let commands = ServerCommand.table
        /// Wall clock at the last refresh of the gate, in Unix milliseconds.
        var wallMilliseconds: Int64 = 0
        /// Whether ``reply`` depends on keys, and so on their effects.
        var dependsOnKeys = false
        /// Whether ``reply`` acknowledges a write.
        var acknowledgesWrite = false
        /// The lease under which the first command in ``reply`` was executed; nil without one.
        fileprivate(set) var replyLease: ReplyLease?
        /// When this node became primary, as of that command.
        fileprivate(set) var primarySince: Revision = 0
        fileprivate var expiry = ActiveExpiry()
        /// The timer of the next expiry cycle, while no key has an expiry time.
        fileprivate(set) var idleExpiry: Scheduled<Void>?
        fileprivate var isEvictionDue = false
        /// The commands that `CLIENT PAUSE` holds back, as of the last refresh.
        private(set) var pause: ClientPause.Scope?
        let counters: ThreadCounters
        var timer = CommandTimer()
        /// A command that takes so many nanoseconds may be an event of `SLOWLOG` or `LATENCY`.
        /// For `MONITOR` every command is one.
        private(set) var slowNanoseconds: Int64 = 0
        /// Set while ``IOThread/watchLease(in:)`` has a timer.
        var isLeaseCheckDue = false

        init(_ server: ServerContext) {
            gate = ServingGate(server.serving)
            counters = server.statistics.addThread()
        }

        /// Brings the clocks, the lease and the routing up to date.
        ///
        /// - Parameter progress: Number of bytes of this batch so far; 0 before its first command.
        @inline(__always)
        mutating func refresh(_ server: ServerContext, at progress: Int) {
            // A commit measures the free space again, before more writes are admitted.
            if server.serving.effects.isCommitDue { server.persistence?.commit() }
            gate.refresh(server.serving, at: progress, clock: NodeClock.now) {
                server.keyspace.follow($0, at: $1)
                server.parameters.follow(server)
            }
            wallMilliseconds = NodeClock.wallMilliseconds()
            pause = server.pause.scope(at: gate.refreshedAt)
            slowNanoseconds = min(server.slowLog.threshold, server.latency.threshold)
            if !server.monitors.isEmpty { slowNanoseconds = .min }
            timer.restart()
            guard progress == 0 else { return }
            reply.byteLimit = server.replyByteLimit.load(ordering: .relaxed)
            replyLease = gate.replyLease
            primarySince = gate.routing.primarySince
            acknowledgesWrite = false
        }

        /// ``reply`` is about to get what another thread has composed under this lease.
        mutating func depend(on lease: ReplyLease) {
            (replyLease, primarySince, dependsOnKeys) = (lease, lease.primarySince, true)
        }
    }

    /// Above these a buffer is not kept for the next turn: together, 2 MiB for each loop.
    private static let outputCountLimit = 128
    private static let retainedOutputCapacity = 16 << 10

    private static let own = ThreadSpecificVariable<IOThread>()
    /// Nil on a thread that serves no clients.
    static var current: IOThread? { own.currentValue }

    let eventLoop: any EventLoop
    /// For commands that answer later.
    let executor: EventLoopExecutor
    let state: UnsafeMutablePointer<State>
    let waits: WaitQueues
    let held: HeldOutput
    let pushes: PushQueue
    let scripts: ScriptRunner
    let busy: BusyResponder
    private let server: ServerContext

    init(_ server: ServerContext, on eventLoop: any EventLoop) {
        self.server = server
        self.eventLoop = eventLoop
        executor = EventLoopExecutor(eventLoop)
        state = .allocate(capacity: 1)
        state.initialize(to: State(server))
        state.pointee.reply.spareByteCount = { [weak server] in server?.spareReplyBytes ?? .max }
        waits = WaitQueues(server, on: eventLoop, state: state)
        pushes = PushQueue(server.pushLimits, on: eventLoop, executor: executor)
        scripts = ScriptRunner(
            server.serving, server.keyspace.partitions, seed: .random(in: 0...UInt64.max))
        scripts.effectByteLimit = server.settings.scriptEffectByteLimit
        busy = BusyResponder(server)
        let held = HeldOutput(server, on: eventLoop, executor: executor, state: state)
        self.held = held
        server.serving.effects.onRelease { [weak held] in held?.wake() }
        eventLoop.execute { Self.own.currentValue = self }
    }

    deinit {
        state.deinitialize(count: 1)
        state.deallocate()
    }

    /// Makes this thread follow the topology, and report it, even if no client sends commands.
    func followTopology() {
        let reader = server.serving.readers.add { [weak self] in
            guard let thread = self else { return }
            thread.eventLoop.execute {
                thread.refresh()
                thread.waits.checkBlocked()
                thread.pushes.dropMovedChannels(thread.state.pointee.gate)
            }
        }
        eventLoop.execute {
            self.state.pointee.gate.report(as: reader)
            self.refresh()
        }
    }

    /// Makes this thread remove expired keys from now on, until its loop ends.
    func expireKeys(after delay: Duration = ActiveExpiry.interval) {
        let timer = eventLoop.scheduleTask(in: .nanoseconds(delay.wholeNanoseconds)) { [self] in
            state.pointee.idleExpiry = nil
            state.pointee.refresh(server, at: 0)
            let (gate, now) = (state.pointee.gate, state.pointee.wallMilliseconds)
            server.pause.endIfOver(at: gate.refreshedAt, in: server.keyspace)
            let delay = state.pointee.expiry.runCycle(
                on: server.keyspace, gate: gate, now: now, clock: NodeClock.now)
            server.latency.add(.expireCycle, nanoseconds: state.pointee.timer.lap())
            server.serving.effects.sendAll()
            if delay == ActiveExpiry.pause, !gate.isThrottled {
                state.pointee.counters.add(1, to: .interruptedExpiryCycles)
            }
            evictSoon()
            expireKeys(after: delay)
        }
        if delay == ActiveExpiry.idleInterval { state.pointee.idleExpiry = timer }
    }

    /// Makes this thread evict keys between its clients' turns, until the store is at its limit.
    func evictSoon() {
        guard !state.pointee.isEvictionDue else { return }
        state.pointee.isEvictionDue = true
        eventLoop.execute { self.evict() }
    }

    private func evict() {
        guard let (gate, now) = refreshedGate() else { return }
        let hasMore = gate.evictExcess(of: server.keyspace, now: now, clock: NodeClock.now)
        server.latency.add(.evictionCycle, nanoseconds: state.pointee.timer.lap())
        server.serving.effects.sendAll()
        state.pointee.isEvictionDue = hasMore
        guard hasMore else { return }
        let pause = ActiveExpiry.pause.wholeNanoseconds
        eventLoop.scheduleTask(in: .nanoseconds(pause)) { self.evict() }
    }

    /// Answers the watchdog and the barriers of migrations. Call it only between two batches.
    func refresh() {
        let round = server.serving.readers.round
        state.pointee.refresh(server, at: 0)
        state.pointee.gate.acknowledgeRound(to: server.serving, in: round)
    }

    /// The gate and the wall clock in Unix milliseconds, for work between two batches. Nil off the
    /// event loop, where tasks run after the server has stopped.
    func refreshedGate() -> (gate: ServingGate, now: Int64)? {
        guard eventLoop.inEventLoop else { return nil }
        state.pointee.refresh(server, at: 0)
        return (state.pointee.gate, state.pointee.wallMilliseconds)
    }

    /// Moves what is composed into a buffer for NIO.
    @inline(__always)
    func takeOutput(_ allocator: ByteBufferAllocator) -> ByteBuffer {
        let bytes = state.pointee.reply.bytes
        let index = state.pointee.outputsInUse
        defer { state.pointee.reply.removeAll() }
        guard index < Self.outputCountLimit, bytes.count <= Self.retainedOutputCapacity else {
            return allocator.buffer(bytes: bytes)
        }
        state.pointee.outputsInUse = index &+ 1
        if index == state.pointee.outputs.count {
            state.pointee.outputs.append(allocator.buffer(capacity: bytes.count))
        } else if state.pointee.outputs[index].capacity < bytes.count {
            state.pointee.outputs[index] = allocator.buffer(capacity: bytes.count)
        } else {
            state.pointee.outputs[index].clear()
        }
        state.pointee.outputs[index].writeBytes(bytes)
        return state.pointee.outputs[index]
    }

    /// Makes the connection write its replies at the end of this turn of its event loop, when the
    /// requests of all connections that were ready are executed. As Redis does: a client that wakes
    /// up at once would take the processor from the requests of the others.
    @inline(__always)
    func flushLater(_ connection: RESPConnection, on eventLoop: any EventLoop) {
        state.pointee.unflushed.append(connection)
        if state.pointee.unflushed.count == 1 {
            eventLoop.assumeIsolated().execute { self.flushAll() }
        }
    }

    private func flushAll() {
        // A command of this turn may have set the first expiry time.
        if let timer = state.pointee.idleExpiry.take() {
            timer.cancel()
            expireKeys()
        }
        // One write to each replica and one to the disk, for all commands of the turn. Replicas
        // come first, so that they work while this thread writes.
        server.serving.effects.sendAll()
        if let persistence = server.persistence {
            state.pointee.timer.restart()
            persistence.commit()
            server.latency.add(.keyLogWrite, nanoseconds: state.pointee.timer.lap())
        }
        held.writeReleased()
        // Two lists in turn: a connection that flushes may be called back and ask again.
        assert(state.pointee.flushing.isEmpty, "a flush began within a flush")
        swap(&state.pointee.unflushed, &state.pointee.flushing)
        for connection in state.pointee.flushing { connection.endTurn() }
        state.pointee.flushing.removeAll(keepingCapacity: true)
        state.pointee.outputsInUse = 0
    }
}
