// A write that changes a key serves the key's waiters at the end of its unit: their handlers run
// again, in the order in which they blocked. The routing and the lease that admitted the write
// cover these commands too, because all their keys are in its slot.
//
// Every other change suspends the waiters, and their clients route the requests again. So it is
// with expiry, the effects of a primary, a flush, a new role, and any write in an open slot, where
// each key has its own rules.

@_spi(Mutants) import EmberCluster
import RESPCodec

/// The blocked clients of one partition.
struct Waiters {
    /// The queues of each slot of the partition; empty before the first waiter.
    fileprivate var queues: [[WaitQueue.Key: WaitQueue]] = []
    fileprivate var count = 0
    fileprivate var lastTicket: UInt64 = 0
    /// Keys that the present unit has changed, in that order.
    fileprivate var ready: [(queue: WaitQueue, slot: HashSlot, time: Int64)] = []
    /// The time of the client's write that is being executed; nil outside of one.
    fileprivate var writeTime: Int64?
    /// While a waiter is served: the position of the ready key in its request.
    fileprivate(set) var readyPosition: Int?
    /// Units that have begun and not ended.
    fileprivate var unitDepth = 0
}

/// Reads the timeout of a blocking command.
///
/// - Returns: The deadline in Unix milliseconds; `Int64.max` for a timeout of 0.
func timeoutArgument(
    _ call: KeyspaceCall, _ position: Int, unit: TimeUnit = .seconds
) throws(ArgumentError) -> Int64 {
    let text = call.arguments[position]
    let timeout =
        unit == .seconds
        ? parseDouble(text).map {
            Int64(exactly: ($0 * 1_000).rounded(.up)) ?? ($0 < 0 ? -1 : .max)
        }
        : parseDecimal(text)
    guard let timeout else {
        let expected = unit == .seconds ? "a float" : "an integer"
        throw ArgumentError("ERR timeout is not \(expected) or out of range")
    }
    guard timeout >= 0 else { throw ArgumentError("ERR timeout is negative") }
    let (deadline, overflows) = call.time.addingReportingOverflow(timeout)
    if overflows, !call.isRetry { throw ArgumentError("ERR timeout is out of range") }
    return timeout == 0 || overflows ? .max : deadline
}

extension StorePartition {
    /// Memory of one key's place in a queue, and of the queue, without the key.
    private static let queueByteCount = 256
    /// Reads of streams, moves and refused pops leave their data in the store. When those of one
    /// unit have copied so many bytes, the other waiters run their commands themselves. Otherwise
    /// one large element would be copied for all of them in one hold.
    private static let copiedByteLimit = 16 << 20

    /// For tests: the number of clients that are in the queues.
    package var waiterCount: Int { waiters.count }
    /// The keys that clients wait for.
    var awaitedKeyCount: Int { hasWaiters ? waiters.queues.reduce(0) { $0 + $1.count } : 0 }
    @inline(__always) var hasWaiters: Bool { waiters.count > 0 }

    /// See ``PartitionView/block(_:on:for:until:retrying:into:)``.
    mutating func block(
        _ call: KeyspaceCall, on keys: Range<Int>, for type: ValueType, until deadline: Int64,
        retrying rewritten: [[UInt8]]?, into reply: inout ReplyWriter
    ) {
        guard let waiter = call.waiter?.takeUnretainedValue() else { return reply.nullArray() }
        if waiter.request == nil {
            let byteCount = 2 * call.arguments.byteCount + keys.count * Self.queueByteCount
            guard byteCount <= waiter.byteLimit else {
                return reply.error(
                    text:
                        """
                        ERR the blocking command needs \(byteCount) bytes of memory, but the limit \
                        is \(waiter.byteLimit); use fewer or shorter arguments
                        """)
            }
            waiters.lastTicket += 1
            waiter.request = Waiter.Request(
                command: call.command, slot: call.slot, deadline: deadline, byteCount: byteCount,
                arguments: rewritten.map { withCommandFrame($0, StoredFrame.init) }
                    ?? StoredFrame(call.arguments),
                keys: keys, type: type, version: reply.version, replyByteLimit: reply.byteLimit,
                spareByteCount: reply.spareByteCount, ticket: waiters.lastTicket)
            enqueue(waiter)
        }
        waiter.state = .waiting
    }

    // MARK: Queues

    private func queueKey(_ key: UnsafeRawBufferPointer) -> WaitQueue.Key {
        WaitQueue.Key(bytes: key, hash: hash(of: key))
    }

    private mutating func enqueue(_ waiter: Waiter) {
        guard let request = waiter.request else { return }
        if waiters.queues.isEmpty {
            waiters.queues = Array(repeating: [:], count: layout.slotsPerPartition)
        }
        let tableIndex = layout.tableIndex(of: request.slot)
        request.withFrame { frame in
            for position in request.keys {
                let key = queueKey(frame[position])
                let queue = waiters.queues[tableIndex][key] ?? WaitQueue(key)
                if queue.count == 0 { waiters.queues[tableIndex][queue.key] = queue }
                queue.append(waiter, request, position: position)
            }
        }
        waiters.count += 1
    }

    mutating func dequeue(_ waiter: Waiter) {
        guard let request = waiter.request else { return }
        let tableIndex = layout.tableIndex(of: request.slot)
        request.withFrame { frame in
            for position in request.keys {
                let key = queueKey(frame[position])
                guard let queue = waiters.queues[tableIndex][key] else { continue }
                queue.remove(request)
                // The key in the table refers to the memory of the queue.
                withExtendedLifetime(queue) {
                    if queue.count == 0 { waiters.queues[tableIndex][key] = nil }
                }
            }
        }
        if waiters.queues[tableIndex].isEmpty { waiters.queues[tableIndex] = [:] }
        waiters.count -= 1
    }

    // MARK: Changes

    /// A key has changed, or is about to. The partition must have waiters.
    @inline(never)
    mutating func signalWaiters(of key: UnsafeRawBufferPointer, hash: UInt32, in slot: HashSlot) {
        if Mutant.waiterNotWoken.isPlanted, waiters.unitDepth > 0 { return }
        let key = WaitQueue.Key(bytes: key, hash: hash)
        guard let queue = waiters.queues[layout.tableIndex(of: slot)][key], !queue.isReady else {
            return
        }
        guard let time = waiters.writeTime, openSlots[slot] == nil else {
            return queue.suspendAll()
        }
        queue.isReady = true
        waiters.ready.append((queue, slot, time))
    }

    /// - Parameter tableIndex: Of one slot; nil for all.
    func suspendWaiters(
        at tableIndex: Int? = nil, where isAffected: (WaitQueue) -> Bool = { _ in true }
    ) {
        guard hasWaiters else { return }
        for queues in tableIndex.map({ waiters.queues[$0...$0] }) ?? waiters.queues[...] {
            for queue in queues.values where isAffected(queue) { queue.suspendAll() }
        }
    }

    // MARK: Serving

    /// Called before a client's command if the partition has waiters.
    mutating func beginSignalling(for call: KeyspaceCall) {
        if call.command.isWrite { waiters.writeTime = call.time }
    }

    /// Ends that command. Its effects and those of the waiters that it serves are one unit.
    mutating func endSignalling(in slot: HashSlot) {
        waiters.writeTime = nil
        guard waiters.unitDepth == 0, !waiters.ready.isEmpty else { return endCommand(in: slot) }
        effects?.beginUnit()
        events?.beginUnit()
        endCommand(in: slot)
        serveWaiters()
        effects?.endUnit(slot: slot, in: keyspace(of: slot))
        events?.endUnit()
    }

    /// No waiter sees a state between two commands of a unit.
    mutating func deferServing() { waiters.unitDepth += 1 }

    /// Called at the end of a unit, before its effects are handed over.
    mutating func resumeServing() {
        waiters.unitDepth -= 1
        if waiters.unitDepth == 0, !waiters.ready.isEmpty { serveWaiters() }
    }

    /// A waiter that is served can make further keys ready, as `BLMOVE` does. The loop ends,
    /// because each waiter is served once.
    private mutating func serveWaiters() {
        var reply = ReplyWriter(capacity: 256)
        var copiedByteCount = 0
        var next = 0
        while next < waiters.ready.count {
            let (queue, slot, time) = waiters.ready[next]
            next += 1
            waiters.writeTime = time
            serve(queue, in: slot, at: time, copiedByteCount: &copiedByteCount, using: &reply)
        }
        waiters.writeTime = nil
        waiters.ready = []
    }

    private mutating func serve(
        _ queue: WaitQueue, in slot: HashSlot, at time: Int64, copiedByteCount: inout Int,
        using reply: inout ReplyWriter
    ) {
        defer { queue.isReady = false }
        var type = storedType(of: queue, in: slot, at: time)
        var ticket: UInt64 = 0
        if Mutant.lastWaiterFirst.isPlanted, queue.count > 1, let first = queue.first(from: 0) {
            ticket = first.ticket + 1
        }
        while type != nil || queue.streamCount > 0, let member = queue.first(from: ticket) {
            ticket = member.ticket + 1
            guard let waiter = member.waiter, let request = waiter.request,
                waiter.state == .waiting, request.type == type || request.type == .stream
            else { continue }
            let hasRoom = copiedByteCount < Self.copiedByteLimit
            var mayRun = hasRoom && (!request.command.isWrite || waiter.isConnected())
            if Mutant.popForGoneClient.isPlanted { mayRun = true }
            guard mayRun, waiter.isAuthorized(slot) else {
                waiter.suspendAndWake()
                continue
            }
            waiters.readyPosition = member.position
            copiedByteCount += run(request, of: waiter, at: time, using: &reply)
            waiters.readyPosition = nil
            type = storedType(of: queue, in: slot, at: time)
        }
    }

    /// Removes the key if it has expired.
    private mutating func storedType(
        of queue: WaitQueue, in slot: HashSlot, at time: Int64
    ) -> ValueType? {
        defer { endCommand(in: slot) }
        return find(queue.key.bytes, in: slot, now: time, isRead: true).entry?.type
    }

    /// - Returns: The work in bytes: the size of the reply, or 0 if its data has left the store.
    private mutating func run(
        _ request: Waiter.Request, of waiter: Waiter, at time: Int64, using reply: inout ReplyWriter
    ) -> Int {
        reply.removeAll()
        reply.version = request.version
        reply.byteLimit = request.replyByteLimit
        reply.spareByteCount = request.spareByteCount
        let readyCount = waiters.ready.count
        let keyspace = keyspace(of: request.slot)
        beginEvents(in: request.slot)
        request.withFrame { frame in
            var call = KeyspaceCall(
                request.command, frame, slot: request.slot,
                in: keyspace.database(of: request.slot), now: time)
            call.waiter = .passUnretained(waiter)
            dispatch(call, into: &reply)
        }
        if Mutant.servedPopNotRecorded.isPlanted {
            effects?.handOver(slot: request.slot, in: keyspace)
        }
        endCommand(in: request.slot)
        // Of the blocking commands on lists, only the moves need memory.
        let isPop = request.type != .stream && !request.command.mayNeedMemory
        let copiedByteCount = isPop && !reply.hasOverflowed ? 0 : reply.count
        if reply.hasOverflowed {
            reply.replaceOverflow(since: 0, isOfWrite: request.command.isWrite)
        }
        guard !reply.isEmpty else {
            // A command that has blocked again has brought nothing for others.
            while waiters.ready.count > readyCount {
                waiters.ready.removeLast().queue.isReady = false
            }
            // It reads its options again for each key that changes, and they may be many.
            return 16 * request.keys.lowerBound
        }
        dequeue(waiter)
        waiter.state = .served(Array(reply.bytes))
        waiter.wake()
        return copiedByteCount
    }
}
