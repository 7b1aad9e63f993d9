import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import NIOCore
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
        /// Connections with more requests than fit one turn, in the order in which they go on.
        fileprivate var yielding: [RESPConnection] = []
        /// Connections whose requests wait until this node has a lease or knows who has it, or
        /// until slots have changed hands.
        fileprivate var waiting: [RESPConnection] = []
        /// Connections whose writes wait until the links have sent more, in the order in which they
        /// go on.
        fileprivate var throttled: [RESPConnection] = []
        /// The routing when the first waiting one began to wait for slots. Nil if one waits for a
        /// lease, or for room on the disk.
        fileprivate var routingOfWait: RoutingSnapshot?

        /// Whether nothing has changed for those who wait. The keys of an open slot come and go
        /// under the same routing.
        fileprivate var waitGoesOn: Bool {
            gate.mustWait
                || gate.holdsLease && gate.routing === routingOfWait && !gate.routing.hasOpenSlots
        }
        var gate: ServingGate
        /// Kept here, because each use of a global constant checks whether it is initialised.
        let commands = CommandTable.standard
        /// Wall clock at the last look of the gate, in Unix milliseconds.
        var wallMilliseconds: Int64 = 0
        /// Whether ``reply`` depends on keys, and so on their effects.
        var dependsOnKeys = false
        /// Whether ``reply`` tells of a write.
        var acknowledgesWrite = false
        /// The lease under which the first command in ``reply`` was executed; nil without one.
        fileprivate(set) var replyLease: ReplyLease?
        /// When this node became primary, as of that command.
        fileprivate var primarySince: Revision = 0
        /// Replies whose effects are not safe yet.
        fileprivate var held = HeldReplies<HeldOutput>()
        fileprivate var isHeldCheckDue = false
        fileprivate var expiry = ActiveExpiry()

        init(_ published: PublishedState) {
            gate = ServingGate(published.serving)
        }

        /// Brings the clocks, the lease and the routing up to date.
        ///
        /// - Parameter progress: Number of bytes of this batch so far; 0 before its first command.
        @inline(__always)
        mutating func refresh(_ server: ServerContext, at progress: Int) {
            // A commit measures the free space again, before more writes are admitted.
            if server.published.effects.isCommitDue { server.persistence?.commit() }
            gate.refresh(server.published.serving, at: progress, clock: NodeClock.now) {
                server.keyspace.follow($0, at: $1)
            }
            wallMilliseconds = NodeClock.wallMilliseconds()
            guard progress == 0 else { return }
            replyLease = gate.replyLease
            primarySince = gate.routing.primarySince
            acknowledgesWrite = false
        }
    }

    /// Replies of one connection that wait.
    fileprivate struct HeldOutput {
        let connection: RESPConnection
        let bytes: ByteBuffer
        let isOfWrite: Bool
    }

    /// Above these a buffer is not kept for the next turn: together, 2 MiB for each loop.
    private static let outputCountLimit = 128
    private static let retainedOutputCapacity = 16 << 10
    /// Long enough to lie in the future when NIO looks for further tasks.
    private static let turnPause = TimeAmount.microseconds(100)
    /// How often the board is looked at while requests wait for a lease. A handover takes
    /// milliseconds.
    private static let waitInterval = TimeAmount.milliseconds(1)
    /// How often held replies are looked at when nothing is released, to notice a lost lease.
    private static let heldCheckInterval = TimeAmount.milliseconds(100)

    let eventLoop: any EventLoop
    /// For commands that answer later.
    let executor: EventLoopExecutor
    let state: UnsafeMutablePointer<State>
    private let server: ServerContext
    /// Whether the next release of effects has to wake this loop.
    private let awaitsRelease = Atomic<Bool>(false)

    init(_ server: ServerContext, on eventLoop: any EventLoop) {
        self.server = server
        self.eventLoop = eventLoop
        executor = EventLoopExecutor(eventLoop)
        state = .allocate(capacity: 1)
        state.initialize(to: State(server.published))
        // A reply begins behind those of its batch.
        state.pointee.reply.byteLimit =
            server.settings.outputPauseBytes + server.settings.replyByteLimit
        server.published.effects.onRelease { [weak self] in self?.wake() }
    }

    deinit {
        state.deinitialize(count: 1)
        state.deallocate()
    }

    /// Has this thread follow the topology even if no client sends commands, and say so.
    func followTopology() {
        let reader = server.published.readers.add { [weak self] in
            guard let thread = self else { return }
            thread.eventLoop.execute { thread.refresh() }
        }
        eventLoop.execute {
            self.state.pointee.gate.report(as: reader)
            self.refresh()
        }
    }

    /// Has this thread remove expired keys from now on, until its loop ends.
    func expireKeys(after delay: Duration = ActiveExpiry.interval) {
        eventLoop.scheduleTask(in: .nanoseconds(delay.wholeNanoseconds)) { [self] in
            state.pointee.refresh(server, at: 0)
            let (gate, now) = (state.pointee.gate, state.pointee.wallMilliseconds)
            let delay = state.pointee.expiry.runCycle(
                on: server.keyspace, gate: gate, now: now, clock: NodeClock.now)
            expireKeys(after: delay)
        }
    }

    /// Answers the watchdog and the barriers of migrations. Call it only between two batches.
    func refresh() {
        let round = server.published.readers.round
        state.pointee.refresh(server, at: 0)
        state.pointee.gate.acknowledgeRound(to: server.published.serving, in: round)
    }

    /// Moves what is composed into a buffer for NIO.
    @inline(__always)
    func takeOutput(_ allocator: ByteBufferAllocator) -> ByteBuffer {
        let bytes = state.pointee.reply.bytes
        let place = state.pointee.outputsInUse
        defer { state.pointee.reply.removeAll() }
        guard place < Self.outputCountLimit, bytes.count <= Self.retainedOutputCapacity else {
            return allocator.buffer(bytes: bytes)
        }
        state.pointee.outputsInUse = place &+ 1
        if place == state.pointee.outputs.count {
            state.pointee.outputs.append(allocator.buffer(capacity: bytes.count))
        } else if state.pointee.outputs[place].capacity < bytes.count {
            state.pointee.outputs[place] = allocator.buffer(capacity: bytes.count)
        } else {
            state.pointee.outputs[place].clear()
        }
        state.pointee.outputs[place].writeBytes(bytes)
        return state.pointee.outputs[place]
    }

    /// Has the connection write its replies at the end of this turn of its event loop, when the
    /// requests of all connections that were ready are executed. As Redis does: a client that wakes
    /// up at once would take the processor from the requests of the others.
    @inline(__always)
    func flushLater(_ connection: RESPConnection, on eventLoop: any EventLoop) {
        state.pointee.unflushed.append(connection)
        if state.pointee.unflushed.count == 1 {
            eventLoop.assumeIsolated().execute { self.flushAll() }
        }
    }

    /// Has the connection go on with its requests when the sockets have been looked at.
    ///
    /// `execute` is not enough for that: NIO first runs all tasks that are ready, also new ones. So
    /// a timer starts one connection at a time, and is set again only after that.
    func resumeLater(_ connection: RESPConnection) {
        state.pointee.yielding.append(connection)
        if state.pointee.yielding.count == 1 { scheduleTurn() }
    }

    private func scheduleTurn() {
        eventLoop.assumeIsolated().scheduleTask(in: Self.turnPause) {
            // The connection stays in the list meanwhile, so that no second timer is set.
            let connection = self.state.pointee.yielding[0]
            connection.takeTurn()
            precondition(self.state.pointee.yielding.first === connection, "two turns at a time")
            self.state.pointee.yielding.removeFirst()
            if !self.state.pointee.yielding.isEmpty { self.scheduleTurn() }
        }
    }

    /// Has the connection go on when this node has a lease, or knows who has it.
    func resumeWhenServing(_ connection: RESPConnection) {
        let gate = state.pointee.gate
        state.pointee.waiting.append(connection)
        if gate.mustWait || gate.disk.isRewriting {
            state.pointee.routingOfWait = nil
        } else if state.pointee.waiting.count == 1 {
            state.pointee.routingOfWait = gate.routing
        }
        if state.pointee.waiting.count == 1 { pollForService() }
    }

    private func pollForService() {
        eventLoop.assumeIsolated().scheduleTask(in: Self.waitInterval) {
            self.state.pointee.refresh(self.server, at: 0)
            guard !self.state.pointee.waitGoesOn else { return self.pollForService() }
            let connections = self.state.pointee.waiting
            self.state.pointee.waiting = []
            for connection in connections { connection.takeTurn() }
        }
    }

    func resumeWhenUnthrottled(_ connection: RESPConnection) {
        state.pointee.throttled.append(connection)
        if state.pointee.throttled.count == 1 { pollThrottle() }
    }

    /// A connection that uses the room up goes to the end of the list, so that all get their turn.
    private func pollThrottle() {
        eventLoop.assumeIsolated().scheduleTask(in: Self.waitInterval) {
            // They stay in the list meanwhile, so that no second timer is set.
            var count = 0
            for connection in self.state.pointee.throttled {
                self.state.pointee.refresh(self.server, at: 0)
                guard !self.state.pointee.gate.isThrottled else { break }
                connection.takeTurn()
                count += 1
            }
            self.state.pointee.throttled.removeFirst(count)
            if !self.state.pointee.throttled.isEmpty { self.pollThrottle() }
        }
    }

    private func flushAll() {
        // One write for all commands of the turn, before any of their replies leaves.
        server.persistence?.commit()
        writeReleased()
        // Two lists in turn: a connection that flushes may be called back and ask again.
        assert(state.pointee.flushing.isEmpty, "a flush began within a flush")
        swap(&state.pointee.unflushed, &state.pointee.flushing)
        for connection in state.pointee.flushing { connection.endTurn() }
        state.pointee.flushing.removeAll(keepingCapacity: true)
        state.pointee.outputsInUse = 0
    }
}

// MARK: Held replies

extension IOThread {
    /// Keeps the replies until the effects that they depend on are safe.
    func hold(_ bytes: ByteBuffer, of connection: RESPConnection) {
        eventLoop.preconditionInEventLoop()
        // Other threads may have written since. Their effects are a little later than needed, but a
        // reply never waits for too few.
        let offset = state.pointee.dependsOnKeys ? server.published.effects.writtenOffset : 0
        let isOfWrite = state.pointee.dependsOnKeys && state.pointee.acknowledgesWrite
        state.pointee.held.hold(
            HeldOutput(connection: connection, bytes: bytes, isOfWrite: isOfWrite), until: offset,
            isOfWrite: isOfWrite, primarySince: state.pointee.primarySince,
            at: state.pointee.gate.refreshedAt)
    }

    /// Whether replies that were composed under the lease may leave at this moment.
    @inline(__always)
    func mayRelease(_ lease: ReplyLease) -> Bool {
        state.pointee.gate.mayRelease(lease, at: NodeClock.now()) || mayRelease(afterRefresh: lease)
    }

    /// The lease may have been renewed since the last look.
    @inline(never)
    private func mayRelease(afterRefresh lease: ReplyLease) -> Bool {
        state.pointee.refresh(server, at: 0)
        return state.pointee.gate.mayRelease(lease, at: state.pointee.gate.refreshedAt)
    }

    /// Writes the held replies that may leave now, and closes the connections of those that never
    /// may. Everything else stays, and the next release calls again.
    private func writeReleased() {
        guard !state.pointee.held.isEmpty else { return }
        var safeOffset: UInt64
        repeat {
            safeOffset = server.published.effects.safeOffset
            state.pointee.refresh(server, at: 0)
            takeReleased(through: safeOffset)
            guard !state.pointee.held.isEmpty else { return }
            awaitsRelease.store(true, ordering: .sequentiallyConsistent)
        } while server.published.effects.safeOffset != safeOffset
        guard !state.pointee.isHeldCheckDue else { return }
        state.pointee.isHeldCheckDue = true
        eventLoop.assumeIsolated().scheduleTask(in: Self.heldCheckInterval) {
            self.state.pointee.isHeldCheckDue = false
            self.writeReleased()
        }
    }

    private func takeReleased(through safeOffset: UInt64) {
        while true {
            let step = state.pointee.held.next(
                safeOffset: safeOffset, abandonedAfter: server.published.effects.abandonedAfter,
                handedOverOffset: server.published.effects.handedOverOffset,
                stalledReadOffset: server.published.effects.stalledReadOffset, state.pointee.gate)
            switch step {
            case .write(let output):
                output.connection.writeHeld(output.bytes, isOfWrite: output.isOfWrite)
            case .close(let output): output.connection.closeWithoutReply(output.bytes)
            case .wait: return
            }
        }
    }

    /// Called on any thread, after effects were released.
    private func wake() {
        guard awaitsRelease.exchange(false, ordering: .sequentiallyConsistent) else { return }
        executor.execute { self.writeReleased() }
    }
}
