import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import Logging
import NIOCore
import NIOPosix
import RESPCodec
import Synchronization

/// What the replies in an I/O thread's writer depend on.
struct ReplyDependencies {
    /// Whether they depend on keys, and so on their effects.
    var hasKeys = false
    /// Whether they acknowledge a write.
    var hasWrite = false
    /// The lease under which the first of their commands was executed; nil without one.
    fileprivate(set) var lease: ReplyLease?
    /// When this node became primary, as of that command.
    fileprivate(set) var primarySince: Revision = 0

    /// The writer is about to get what another thread has composed under this lease.
    mutating func depend(on lease: ReplyLease) {
        self.lease = lease
        primarySince = lease.primarySince
        hasKeys = true
    }
}

/// Buffers for NIO. Those of one turn are used again in the next, when NIO has let go of them.
struct OutputPool {
    /// Above these a buffer is not kept for the next turn: together, 2 MiB for each loop.
    private static let countLimit = 128
    /// A lent string must be larger than this, because a smaller reply is copied with its gaps. And
    /// this must be at least a TLS record, because `TLSHandler` appends to smaller buffers.
    static let retainedCapacity = 16 << 10

    private var buffers: [ByteBuffer] = []
    private var usedCount = 0

    @inline(__always)
    mutating func buffer(
        with bytes: UnsafeRawBufferPointer, _ allocator: @autoclosure () -> ByteBufferAllocator
    ) -> ByteBuffer {
        let index = usedCount
        guard index < Self.countLimit, bytes.count <= Self.retainedCapacity else {
            return allocator().buffer(bytes: bytes)
        }
        usedCount = index &+ 1
        if index == buffers.count {
            buffers.append(allocator().buffer(capacity: bytes.count))
        } else if buffers[index].capacity < bytes.count {
            buffers[index] = allocator().buffer(capacity: bytes.count)
        } else {
            buffers[index].clear()
        }
        buffers[index].writeBytes(bytes)
        return buffers[index]
    }

    mutating func endTurn() { usedCount = 0 }
}

/// The common state of the connections of one event loop: the memory in which replies are composed,
/// and the routing of the cluster.
///
/// Touched on its event loop only (hence unchecked). ``BusyResponder`` may run wherever the thread
/// waits for a partition, so nothing that it uses may be changed in place across such a wait.
final class IOThread: @unchecked Sendable {
    /// How soon a lease that is given back before its end is noticed.
    private static let leaseCheckInterval = Duration.milliseconds(100)

    private static let own = ThreadSpecificVariable<IOThread>()
    /// Nil on a thread that serves no clients. Callbacks use it in place of a weak reference to the
    /// thread or the server, which would make each retain of that object slower.
    static var current: IOThread? { own.currentValue }

    let eventLoop: any EventLoop
    /// For commands that answer later.
    let executor: EventLoopExecutor
    let waits: WaitQueues
    let held: HeldOutput
    let pushes: PushQueue
    let scripts: ScriptRunner
    let busy: BusyResponder
    let counters: ThreadCounters
    let probe: LatencyProbe
    /// Of the last `FLUSHALL` or `FLUSHDB` on this thread, for the audit.
    let flushReport = FlushReport()
    let commitActions = CommitActions()
    /// Kept here, because each use of a global constant checks whether it is initialised.
    let commands = ServerCommand.table
    let server: ServerContext
    private let meter = ThreadMeter()

    /// Empty between two callbacks of NIO, so that no connection ever sees the bytes of another. A
    /// batch has exclusive access, and passes it to its commands.
    var reply = ReplyWriter(capacity: 16 << 10)
    var dependencies = ReplyDependencies()
    var outputs = OutputPool()
    var lookahead: RequestLookahead
    /// Connections whose replies are written at the end of this turn.
    private var unflushed: [RESPConnection] = []
    private var flushing: [RESPConnection] = []

    var gate: ServingGate
    /// The gate's role that was last applied to this thread's connections.
    private(set) var roles = RoleHistory()
    private var standalone: StandaloneRole? { roles.current }
    /// Wall clock at the last refresh of the gate, in Unix milliseconds.
    private(set) var wallMilliseconds: Int64 = 0
    /// The commands that `CLIENT PAUSE` holds back, as of the last refresh.
    private(set) var pause: ClientPause.Scope?
    var timer = CommandTimer()
    /// The slot that gets the time of the present request; nil if that has no keys.
    var timedSlot: HashSlot?
    /// A command that takes so many nanoseconds, or whose request or reply has more bytes, may be
    /// an event of `COMMANDLOG` or `LATENCY`. For `MONITOR` every command is one.
    private(set) var unusual: (nanoseconds: Int64, byteCount: UInt) = (0, 0)

    private var expiry = ActiveExpiry()
    /// The timer of the next expiry cycle, while no key has an expiry time.
    private(set) var idleExpiry: Scheduled<Void>?
    /// Whether ``evict()`` and ``watchLease()`` have a task or a timer.
    private var isDue = (eviction: false, leaseCheck: false)

    init(_ server: ServerContext, on eventLoop: any EventLoop) {
        self.server = server
        self.eventLoop = eventLoop
        executor = EventLoopExecutor(eventLoop)
        gate = ServingGate(server.serving)
        counters = server.statistics.addThread()
        lookahead = RequestLookahead(limits: server.settings.requestLimits, counters: counters)
        probe = server.statistics.addProbe()
        waits = WaitQueues(server, on: eventLoop)
        pushes = PushQueue(server.pushLimits, on: eventLoop, executor: executor)
        scripts = ScriptRunner(
            server.serving, server.keyspace.partitions, seed: .random(in: 0...UInt64.max))
        scripts.effectByteLimit = server.settings.scriptEffectByteLimit
        busy = BusyResponder(server)
        let held = HeldOutput(server, on: eventLoop, executor: executor)
        self.held = held
        reply.acceptsLoans = true
        reply.spareByteCount = { [memory = server.memory] in memory.spareReplyBytes }
        server.serving.effects.onRelease { [weak held] in held?.wake() }
        eventLoop.execute { Self.own.currentValue = self }
    }

    /// Brings the clocks, the lease and the routing up to date.
    ///
    /// - Parameter progress: Number of bytes of this batch so far; 0 before its first command.
    @inline(__always)
    func refresh(at progress: Int = 0) {
        meter.countStep()
        // A commit measures the free space again, before more writes are admitted.
        if server.serving.effects.isCommitDue { commit() }
        if !gate.refreshLease(server.serving, at: progress, clock: NodeClock.now) {
            loadTopology(at: progress)
        }
        if gate.standalone != standalone { followRole() }
        wallMilliseconds = NodeClock.wallMilliseconds()
        pause = server.pause.scope(at: gate.refreshedAt)
        let logged = server.commandLog.bounds
        unusual.nanoseconds = min(logged.nanoseconds, server.latency.threshold)
        unusual.byteCount = max(logged.byteCount, 1) &- 1
        if !server.monitors.isEmpty { unusual.nanoseconds = .min }
        timer.restart()
        guard progress == 0 else { return }
        dependencies.lease = gate.replyLease
        dependencies.primarySince = gate.routing.primarySince
        dependencies.hasWrite = false
    }

    /// Waits for a partition, and answers clients meanwhile if a script is slow.
    ///
    /// The wait is no execution time. Otherwise the victims of a slow command would fill the slow
    /// log, and look as busy as its client.
    func wait(for lock: borrowing PartitionLock) {
        let start = standalone == nil ? nil : NodeClock.now()
        var mark = timer.mark
        lock.lock {
            busy.poll(on: self)
            countLockWait(since: &mark)
        }
        countLockWait(since: &mark)
        // Copies of a database leave the partition to clients for as long.
        if let start { server.serving.noteLockWait(start.duration(to: NodeClock.now())) }
    }

    private func countLockWait(since mark: inout Int64) {
        counters.add(Int(timer.leaveOut(since: &mark)), to: .lockWaitNanoseconds)
    }

    /// Works on a copy of the gate, because the store locks its partitions to follow.
    @inline(never)
    private func loadTopology(at progress: Int) {
        var next = gate
        next.refresh(server.serving, at: progress, clock: NodeClock.now) {
            server.keyspace.follow($0, at: $1)
            server.parameters.follow(server)
        }
        gate = next
    }

    /// Dismisses the clients that the new role does not keep. They execute nothing from now on, and
    /// close after the present batch.
    @inline(never)
    private func followRole() {
        let former = roles.change(to: gate.standalone, at: gate.refreshedAt)
        var dismissed: [RESPConnection] = []
        if former?.closesClients(before: standalone) != false {
            dismissed = pushes.connections.values.filter {
                // Clients of a Sentinel port stay, to hear of the new primary.
                $0.info.sentinel == nil && (former != nil || $0.dependsOnSlots)
            }
        }
        for connection in dismissed { connection.inbound.dismiss() }
        eventLoop.assumeIsolated().execute { [self, dismissed] in
            if standalone?.isPrimary == true { watchLease() }
            guard !dismissed.isEmpty else { return }
            server.logger.notice(
                """
                client connections closed so that clients look up the primary again: this node \
                changed its role, or lost its lease as primary
                """,
                metadata: ["connections": "\(dismissed.count)"])
            for connection in dismissed { connection.closeDismissed() }
        }
    }

    /// Makes this thread follow the topology, and report it, even if no client sends commands.
    /// The watchdog checks the thread from now on.
    ///
    /// - Parameter name: Of the thread, for the metrics.
    func followTopology(as name: String) {
        let reader = server.serving.readers.add { [executor] in
            executor.execute {
                guard let thread = Self.current else { return }
                thread.acknowledgeRound()
                thread.waits.checkBlocked(on: thread)
                thread.pushes.dropMovedChannels(thread.gate)
            }
        }
        let loop = eventLoop
        server.serving.threads.add(name, reading: meter.read) { loop.execute($0) }
        eventLoop.execute {
            nameThread("ember-io")
            self.meter.attach()
            self.gate.report(as: reader)
            self.acknowledgeRound()
        }
    }

    /// Makes this thread remove expired keys from now on, until its loop ends.
    func expireKeys(after delay: Duration = ActiveExpiry.interval) {
        let isIdle = delay == ActiveExpiry.idleInterval
        let pause = isIdle ? Ticker.shared.timeToNextTick : delay
        let cycle = eventLoop.scheduleTask(in: .nanoseconds(pause.wholeNanoseconds)) { [self] in
            idleExpiry = nil
            refresh()
            let gate = self.gate
            server.pause.endIfOver(at: gate.refreshedAt, in: server.keyspace)
            let delay = expiry.runCycle(
                on: server.keyspace, gate: gate, now: wallMilliseconds, clock: NodeClock.now)
            // The budget uses the same clock and start, so a full cycle never counts as shorter.
            let elapsed = gate.refreshedAt.duration(to: NodeClock.now())
            server.latency.add(.expireCycle, nanoseconds: elapsed.wholeNanoseconds)
            server.serving.effects.sendAll()
            if delay == ActiveExpiry.pause, !gate.isThrottled {
                counters.add(1, to: .interruptedExpiryCycles)
            }
            evictSoon()
            expireKeys(after: delay)
        }
        if isIdle { idleExpiry = cycle }
    }

    /// Makes this thread evict keys between its clients' turns, until the store is at its limit.
    func evictSoon() {
        guard !isDue.eviction else { return }
        isDue.eviction = true
        eventLoop.execute { self.evict() }
    }

    private func evict() {
        guard let (gate, now) = refreshedGate() else { return }
        let hasMore = gate.evictExcess(of: server.keyspace, now: now, clock: NodeClock.now)
        server.latency.add(.evictionCycle, nanoseconds: timer.lap())
        server.serving.effects.sendAll()
        isDue.eviction = hasMore
        if hasMore { eventLoop.run(after: ActiveExpiry.pause, evict) }
    }

    /// Checks the lease from now on, for as long as clients of this node cache keys, or are closed
    /// at its end. Each thread with such clients does that, because another thread may be stuck.
    func watchLease() {
        server.keyEvents.noteLease(isHeld: gate.holdsLease, in: server)
        guard !isDue.leaseCheck else { return }
        isDue.leaseCheck = true
        let rest = gate.replyLease.map { gate.refreshedAt.duration(to: $0.until) }
        let delay = min(rest ?? Self.leaseCheckInterval, Self.leaseCheckInterval)
        eventLoop.run(after: delay) { [self] in
            isDue.leaseCheck = false
            refresh()
            let hasCaches = server.keyEvents.readTable { $0.clientCount } > 0
            if hasCaches { closeStaleCaches() } else { server.keyEvents.updateStore(of: server) }
            if hasCaches || standalone?.isPrimary == true { watchLease() }
        }
    }

    /// An invalidation cannot overtake a reply that waits for the lease. So its connection is
    /// closed after a while, which also makes the client empty its cache.
    private func closeStaleCaches() {
        guard let wait = gate.renewalWait, wait >= HeldReplies<Never>.leaselessLimit else { return }
        for connection in pushes.connections.values where connection.outbound.hasWaitingReplies {
            guard connection.info.details.withLock({ $0.tracking != nil }),
                let context = connection.context
            else { continue }
            connection.closeWithoutReply(context)
        }
    }

    /// Answers the watchdog and the barriers of migrations. Call it only between two batches.
    func acknowledgeRound() {
        let round = server.serving.readers.round
        refresh()
        gate.acknowledgeRound(to: server.serving, in: round)
    }

    /// The gate and the wall clock in Unix milliseconds, for work between two batches. Nil off the
    /// event loop, where tasks run after the server has stopped.
    func refreshedGate() -> (gate: ServingGate, now: Int64)? {
        guard eventLoop.inEventLoop else { return nil }
        refresh()
        return (gate, wallMilliseconds)
    }

    /// Makes the connection write its replies at the end of this turn of its event loop, when the
    /// requests of all connections that were ready are executed. As Redis does: a client that wakes
    /// up at once would take the processor from the requests of the others.
    @inline(__always)
    func flushLater(_ connection: RESPConnection) {
        // A connection that holds a reply asks again when its read is complete.
        guard unflushed.last !== connection else { return }
        unflushed.append(connection)
        if unflushed.count == 1 { eventLoop.assumeIsolated().execute { self.flushAll() } }
    }

    /// Hands the effects so far to the kernel, and counts the time as the disk's. A connection does
    /// the first by itself before it sends a reply. No command may be under way.
    func commit() {
        guard let persistence = server.persistence else { return }
        timer.restart()
        persistence.commit()
        let nanoseconds = timer.lap()
        counters.add(Int(truncatingIfNeeded: nanoseconds), to: .diskWriteNanoseconds)
        server.latency.add(.appendOnlyLogWrite, nanoseconds: nanoseconds)
    }

    /// Call it only between two batches, when no script holds a partition.
    @inline(__always)
    func commitIfTurnIsLong() {
        if let deadline = held.commitDeadline, gate.refreshedAt >= deadline { commitGroup() }
    }

    /// One write to each replica and one to the disk, for all commands so far. Replicas come first,
    /// so that they work while this thread writes.
    private func commitGroup() {
        guard !held.defersCommit() else { return }
        server.serving.effects.sendAll()
        commit()
    }

    private func flushAll() {
        // A command of this turn may have set the first expiry time.
        if let cycle = idleExpiry.take() {
            cycle.cancel()
            expireKeys()
        }
        commitGroup()
        held.writeReleased(on: self)
        // Two lists in turn: a connection that flushes may be called back and ask again.
        assert(flushing.isEmpty, "a flush began within a flush")
        swap(&unflushed, &flushing)
        for connection in flushing { connection.endTurn() }
        flushing.removeAll(keepingCapacity: true)
        outputs.endTurn()
    }
}
