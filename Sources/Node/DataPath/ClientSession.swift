// `MULTI`, `EXEC`, `DISCARD`, `WATCH` and `UNWATCH`, with the replies and the order of checks of
// Redis 7.0.
//
// A command is checked twice: when it is queued, so that the client learns early where its keys
// are, and at `EXEC`, because this node may have lost the slot or the lease in between.

import ClusterEngine
package import EmberCluster
package import Keyspace
package import RESPCodec

/// A client's open transaction and watched keys. Most clients never need a session.
///
/// Owner: the connection.
package final class ClientSession {
    /// Maximum number of keys that one client watches, so that a client which never ends its
    /// watches does not use all memory.
    private static let watchLimit = 100_000
    /// Maximum memory of the watches of one client, in bytes.
    package static let watchByteLimit = 64 << 20
    /// Memory of one watch without its key.
    private static let watchByteCount = 128

    /// The queued commands; nil outside of `MULTI` and `EXEC`.
    package private(set) var transaction: Transaction?
    /// The memory of the last transaction, for the next one.
    private var spareBuffers: Transaction.Buffers?
    private var watched = Watches()
    /// Set when a watched key is known to have changed, so that nobody checks all keys again.
    private var isWatchBroken = false

    package init() {}

    /// Memory of the transaction and the watches.
    package var byteCount: Int { (transaction?.byteCount ?? 0) + watched.byteCount }

    package var isWatching: Bool { !watched.keys.isEmpty }

    // MARK: Transactions

    /// Executes `MULTI`, which starts a transaction.
    package func begin(into reply: inout ReplyWriter) {
        guard transaction == nil else { return reply.error("ERR MULTI calls can not be nested") }
        transaction = Transaction(reusing: spareBuffers.take())
        isWatchBroken = false
        reply.ok()
    }

    /// Keeps a command for `EXEC`, or aborts the transaction and writes the reason.
    ///
    /// - Parameter byteLimit: Maximum memory of the transaction.
    package func queue(
        _ id: CommandID, _ frame: CommandFrame, byteLimit: Int, _ thread: some CommandThread,
        into reply: inout ReplyWriter
    ) {
        let spec = thread.commands[id]
        if let refusal = transaction?.refusal(of: spec) {
            reply.error(text: refusal)
            return abort()
        }
        let mark = reply.count
        let database = thread.database
        let route = thread.commands.routing(of: frame, for: id, in: database)
        if !id.isKeyed || route.slot.map(thread.servesAtOnce) != true {
            var request = ServingGate.Request(
                id, frame, at: route, readsCopies: thread.readsCopies, in: database)
            request.author = thread.author
            // Queueing writes nothing, so the checks of disk space and replication lag are left to
            // `EXEC`.
            request.write = nil
            let isAdmitted = admit(request, thread, into: &reply) {
                OpenSlotRequest(spec, frame, by: $0, thread.asking)
            }
            guard isAdmitted else { return }
        }
        if id.mayNeedMemory, case .slot(let slot) = route,
            thread.admitGrowth(of: 0, in: slot, mayNeedMore: false) == .refused
        {
            reply.error("OOM command not allowed when used memory > 'maxmemory'.")
            return abort()
        }
        reply.simple("QUEUED")
        guard let transaction, !transaction.isAborted else { return }
        let routing = transaction.routing
        // Redis stops queueing commands once a watched key has changed. That is visible only if the
        // command would add another slot: `EXEC` then replies null instead of `CROSSSLOT`.
        if route != .anywhere, routing != .anywhere, routing != .crossSlot, route != routing {
            isWatchBroken = isWatchBroken || Self.hasChanges(watched, thread)
            if isWatchBroken { return }
        }
        transaction.append(spec, frame, route)
        if spec.maySelect, database != nil { transaction.maySelect = true }
        if spec.script != nil,
            let traits = thread.scriptThread?.scriptRunner.traits(of: spec, frame)
        {
            transaction.noteScript(traits)
        }
        let size = transaction.expandedByteCount
        guard size > byteLimit else { return }
        reply.truncate(to: mark)
        reply.error(
            text: """
                ERR the transaction needs \(size) bytes, but only \(byteLimit) bytes of client \
                buffer are available
                """)
        abort()
    }

    /// Marks the transaction as failed after an error in queueing, so that `EXEC` refuses it.
    package func abort() { transaction?.abort() }

    /// Executes `DISCARD`, which drops the queued commands and unwatches all keys.
    package func discard(_ thread: some CommandThread, into reply: inout ReplyWriter) {
        guard transaction != nil else { return reply.error("ERR DISCARD without MULTI") }
        reset(thread)
        reply.ok()
    }

    /// Refuses an `EXEC` for this reason, which also ends the transaction.
    package func refuseExec(
        because reason: String, _ thread: some CommandThread, into reply: inout ReplyWriter
    ) {
        if transaction != nil { reset(thread) }
        reply.error(text: "EXECABORT Transaction discarded because of: \(reason)")
    }

    /// Drops the open transaction, and unwatches all keys.
    package func reset(_ thread: some CommandThread) {
        transaction = nil
        unwatch(thread)
    }

    /// Executes the commands as one unit, unless a watched key has changed.
    ///
    /// - Parameter isOverdue: Whether the transaction has taken too long for further slow reads.
    package func execute(
        _ thread: some CommandThread, isOverdue: () -> Bool = { false },
        into reply: inout ReplyWriter
    ) {
        guard let transaction else { return reply.error("ERR EXEC without MULTI") }
        var request = transaction.request(readsCopies: thread.readsCopies)
        request.author = thread.author
        let gate = thread.gate
        let verdict = gate.admit(request)
        if case .wait(let reason) = verdict { return thread.wait(for: reason) }
        if watched.areUndecided(at: gate) { return thread.wait(for: .service) }
        if verdict.dependsOnKeys { thread.dependOnKeys() }
        if case .openSlot = verdict { reply.dependOnAllWrites() }
        // Clear the session first, so that the queued commands do not run as if inside `MULTI`.
        var watched = exchange(&self.watched, with: Watches())
        self.transaction = nil
        let reason = execute(
            transaction, by: verdict, watching: watched, thread, isOverdue, into: &reply)
        guard let reason else {
            Self.depend(on: watched.keys, thread, &reply)
            watched.removeAll(thread)
            self.watched = watched
            spareBuffers = transaction.reusableBuffers
            return
        }
        self.transaction = transaction
        if case .links = reason { transaction.hasGivenWay = true }
        self.watched = watched
        thread.wait(for: reason)
    }

    /// Runs the transaction or writes its error.
    ///
    /// - Returns: The reason to wait if no reply was written and `EXEC` must be retried.
    private func execute(
        _ transaction: Transaction, by verdict: ServingGate.Verdict, watching watched: Watches,
        _ thread: some CommandThread, _ isOverdue: () -> Bool, into reply: inout ReplyWriter
    ) -> RequestWait? {
        if case .refuse(let refusal) = verdict {
            reply.refuse(refusal)
            return nil
        }
        guard mayExecute(transaction, watching: watched, thread, into: &reply) else { return nil }
        let memory = admitGrowth(of: transaction, thread, into: &reply)
        guard memory == .admitted else { return memory.wait }
        var run = TransactionRun(transaction, thread, reply)
        guard run.admitScripts(thread) else { return .service }
        var wait: RequestWait?
        thread.store.withUnit(transaction.scope, watching: watched.keys) { unit in
            let admission = Self.admitKeys(of: transaction, by: verdict, in: unit, thread, &reply)
            guard admission == .admitted else {
                wait = admission.wait
                return
            }
            if !watched.areUnchanged(in: unit, thread) {
                reply.nullArray()
            } else if transaction.hasWrites, unit.lacksReplicas {
                reply.error(
                    """
                    EXECABORT Transaction discarded because of: NOREPLICAS Not enough good \
                    replicas to write.
                    """)
            } else if !run.executeOnKeys(in: unit, thread, isOverdue: isOverdue, into: &reply) {
                wait = .links
            }
        }
        run.executeOthers(thread, isOverdue: isOverdue, into: &reply)
        return wait
    }

    /// Whether the queued commands should run. If not, the reply is written here, except for a
    /// transaction of commands such as `CLUSTER ADDSLOTS`, whose reply comes later.
    private func mayExecute(
        _ transaction: Transaction, watching watched: Watches, _ thread: some CommandThread,
        into reply: inout ReplyWriter
    ) -> Bool {
        if transaction.isAborted {
            reply.error("EXECABORT Transaction discarded because of previous errors.")
        } else if transaction.changesSlots {
            Self.hasChanges(watched, thread)
                ? reply.nullArray() : thread.changeSlots(transaction, into: &reply)
        } else {
            return true
        }
        return false
    }

    private func admitGrowth(
        of transaction: Transaction, _ thread: some CommandThread, into reply: inout ReplyWriter
    ) -> Admission {
        guard transaction.mayNeedMemory else { return .admitted }
        let admission = thread.admitGrowth(
            of: transaction.expandedByteCount, in: transaction.writtenSlot,
            mayNeedMore: transaction.mayOutgrowRequest)
        if admission == .refused {
            reply.error(
                """
                EXECABORT Transaction discarded because of: OOM command not allowed when used \
                memory > 'maxmemory'.
                """)
        }
        return admission
    }

    /// Makes the checks that need the store: whether the keys of a slot that moves key by key are
    /// on this node, and whether a replica has a complete copy.
    private static func admitKeys(
        of transaction: Transaction, by verdict: ServingGate.Verdict,
        in unit: borrowing KeyspaceUnit, _ thread: some CommandThread, _ reply: inout ReplyWriter
    ) -> Admission {
        if case .openSlot(let route, let isDiskFull) = verdict {
            return thread.gate.admitKeys(
                of: OpenSlotRequest(transaction, by: route, thread), by: route,
                isDiskFull: isDiskFull, in: unit, now: thread.wallMilliseconds, into: &reply)
        }
        guard case .readCopy = verdict, !unit.isCopy(at: transaction.routing) else {
            return .admitted
        }
        reply.refuse(thread.gate.refusal(ofCopyAt: transaction.routing))
        return .refused
    }

    // MARK: Watched keys

    /// Executes `WATCH`. All watches of this client may take at most `byteLimit` bytes.
    package func watch(
        _ frame: CommandFrame, byteLimit: Int = watchByteLimit, _ thread: some CommandThread,
        into reply: inout ReplyWriter
    ) {
        let database = thread.database
        let keys = 1..<frame.count
        let slot = keySlot(frame[1], in: database)
        let hasOneSlot = keys.dropFirst().allSatisfy { keySlot(frame[$0], in: database) == slot }
        let route: KeyRouting = hasOneSlot ? .slot(slot) : .crossSlot
        let request = ServingGate.Request(route, readsCopies: thread.readsCopies)
        let isAdmitted = admit(request, thread, into: &reply) { route in
            OpenSlotRequest(
                slot, keys: keys.map { Array(frame[$0]) }, isWrite: false,
                isAsking: route.accepts(thread.asking))
        }
        guard isAdmitted else { return }
        guard transaction == nil else {
            return reply.error("ERR WATCH inside MULTI is not allowed")
        }
        guard watched.keys.count + frame.count <= Self.watchLimit else {
            return reply.error(text: "ERR cannot watch more than \(Self.watchLimit) keys")
        }
        let byteCount = keys.reduce(watched.byteCount) {
            $0 + frame[$1].count + Self.watchByteCount
        }
        guard byteCount <= byteLimit else {
            return reply.error(text: "ERR the watched keys exceed the limit of \(byteLimit) bytes")
        }
        watched.byteCount = byteCount
        for position in keys { watched.add(frame[position], in: slot, thread) }
        let isFirst = watched.keys.count == keys.count
        let added = isFirst ? watched.keys : Array(watched.keys.suffix(keys.count))
        Self.depend(on: added, thread, &reply)
        reply.ok()
    }

    /// Makes the reply wait for the last writes of these keys. A replica's reply waits for nothing.
    private static func depend(
        on keys: [WatchedKey], _ thread: some CommandThread, _ reply: inout ReplyWriter
    ) {
        guard !keys.isEmpty, thread.gate.mayRead else { return }
        thread.dependOnKeys()
        reply.depend(on: thread.store.lastWrite(of: keys))
    }

    /// Unwatches all keys, as `UNWATCH` does, but writes no reply.
    package func unwatch(_ thread: some CommandThread) { watched.removeAll(thread) }

    private static func hasChanges(_ watched: Watches, _ thread: some CommandThread) -> Bool {
        guard let first = watched.keys.first else { return false }
        var hasChanges = false
        thread.store.withUnit(.slot(first.slot), watching: watched.keys) { unit in
            hasChanges = !watched.areUnchanged(in: unit, thread)
        }
        return hasChanges
    }

    // MARK: Checks

    /// Whether this node would execute the request now. If not, the reply gives the reason and the
    /// transaction is aborted, or the request waits.
    ///
    /// - Parameter openRequest: Called only if the slot is open, because it copies the keys.
    private func admit(
        _ request: ServingGate.Request, _ thread: some CommandThread,
        into reply: inout ReplyWriter, openRequest: (OpenRoute) -> OpenSlotRequest
    ) -> Bool {
        let verdict = thread.gate.admit(request)
        switch verdict {
        case .serve, .readCopy, .serveWithoutLease: return true
        case .openSlot(let route, _):
            if verdict.dependsOnKeys { thread.dependOnKeys() }
            let keys = openRequest(route)
            var admission = Admission.refused
            thread.store.withUnit(.slot(route.id)) { unit in
                admission = thread.gate.admitKeys(
                    of: keys, by: route, in: unit, now: thread.wallMilliseconds, into: &reply)
            }
            reply.dependOnAllWrites()
            if admission == .refused { abort() }
            if admission == .postponed { thread.wait(for: .service) }
            return admission == .admitted
        case .wait(let reason): thread.wait(for: reason)
        case .refuse(let refusal):
            reply.refuse(refusal)
            abort()
        }
        return false
    }
}

/// The I/O thread that executes the commands of a session.
package protocol CommandThread {
    /// The command table, in which each ``CommandID`` is defined.
    var commands: CommandTable { get }
    var gate: ServingGate { get }
    /// Whether ``gate`` admits every read of the slot. Generic code would copy the gate to ask it.
    func servesAtOnce(_ slot: HashSlot) -> Bool
    var store: AnyKeyspace { get }
    /// The wall clock in Unix milliseconds, as read when the thread last checked lease and routing.
    var wallMilliseconds: Int64 { get }
    /// The database that the client has selected; nil in the keyspace `slots`.
    var database: Database? { get }
    /// `READONLY`: the client reads from replicas, and knows that they may be behind.
    var readsCopies: Bool { get }
    /// Whether the client is an ordinary one, or an import of this cluster.
    var author: RequestAuthor { get }
    /// Set if `ASKING` came before the present command, or before its `MULTI`.
    var asking: Asking? { get }
    /// The client-side caching mode of the client's present command.
    var tracker: Tracker { get }
    /// Receives what a `FLUSHALL` or `FLUSHDB` has removed; nil if the thread does not need to
    /// know.
    var flushReport: Unmanaged<FlushReport>? { get }
    /// The work to do when a script or transaction commits; nil if this thread never has any.
    var commitActions: CommitActions? { get }
    /// This thread, if its table has the commands that run scripts.
    var scriptThread: (any ScriptThread)? { get }

    /// Restores the selected database after a script has ended, or a transaction is undone.
    func select(_ database: Database)

    /// Postpones the present command: it gets no reply now, and is executed again later.
    func wait(for reason: RequestWait)

    /// Marks the reply as depending on keys. It is then sent only under a valid lease, and once the
    /// writes up to `ReplyWriter.dependency` are replicated and persisted as configured.
    func dependOnKeys()

    /// Executes a queued server command, which is one that the keyspace does not implement. No
    /// partition is locked then, unless its rule is ``TransactionRule/inUnit``.
    func executeOther(_ id: CommandID, _ frame: CommandFrame, into reply: inout ReplyWriter)

    /// Called when a transaction postpones a command to its second pass, in which
    /// ``executeOther(_:_:into:)`` runs it. Partitions are locked during the call.
    func didSkip(_ id: CommandID, _ frame: CommandFrame)

    /// Called when a command of a transaction has its reply. Partitions may be locked meanwhile.
    func didExecute(_ id: CommandID, _ frame: CommandFrame, reply: UnsafeRawBufferPointer)

    /// Why the client may no longer send a command that it has queued; nil if it may.
    func refusal(ofQueued id: CommandID, _ frame: CommandFrame) -> String?

    /// The protocol that the command switches to, as a valid `HELLO 3` does; otherwise nil.
    func protocolVersion(setBy id: CommandID, _ frame: CommandFrame) -> RESPVersion?

    /// Executes a transaction of commands that change slot ownership, such as `CLUSTER ADDSLOTS`.
    func changeSlots(_ transaction: Transaction, into reply: inout ReplyWriter)
}

/// Defaults for threads that execute only the commands of the keyspace.
extension CommandThread {
    package func servesAtOnce(_ slot: HashSlot) -> Bool {
        gate.servesAtOnce && gate.routing.isServedHere(slot)
    }

    package var commands: CommandTable { .standard }

    package var database: Database? { gate.routing.keyspace.firstDatabase }

    package func select(_: Database) {}

    package var author: RequestAuthor { .client }

    package var tracker: Tracker { Tracker() }

    package var flushReport: Unmanaged<FlushReport>? { nil }

    package var commitActions: CommitActions? { nil }

    package var scriptThread: (any ScriptThread)? { nil }

    package func didSkip(_: CommandID, _: CommandFrame) {}

    package func didExecute(_: CommandID, _: CommandFrame, reply: UnsafeRawBufferPointer) {}

    package func refusal(ofQueued id: CommandID, _ frame: CommandFrame) -> String? { nil }

    package func protocolVersion(setBy id: CommandID, _ frame: CommandFrame) -> RESPVersion? { nil }
}
