import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import RESPCodec
import Synchronization

/// What the commands of a client have set for its later commands.
struct ClientOptions {
    /// `CLIENT REPLY`.
    enum ReplyMode {
        case on
        case off
        /// The reply to the next command is left out.
        case skipNext
        case skipThis

        /// A command has ended, or waits. Returns whether what it has composed is left out.
        mutating func dropsReply(answersLater: Bool) -> Bool {
            switch self {
            case .on: return false
            case .off: break
            case .skipNext: self = .skipThis
            // A command that answers later is the one whose reply is left out.
            case .skipThis where answersLater: return false
            case .skipThis: self = .on
            }
            return true
        }
    }

    var version = RESPVersion.two
    var replyMode = ReplyMode.on
    /// `SELECT`. It stays 0 in the keyspace `slots`.
    var database = Database.zero
    /// Whether a `SELECT` was refused in the keyspace `slots`. Some clients ignore that.
    var hasRefusedSelect = false
    /// `READONLY`: the client reads from replicas, and knows that they may be behind.
    var readsCopies = false
    /// Set by `ASKING`, until the next command or the next transaction has ended.
    var asking: Asking?
    /// Whether the client is a server of Redis that wants to be a replica.
    var isReplica = false
    /// Whether the client has the name and the rights of an import of this cluster.
    var isImport = false
    /// Goes with each command on keys.
    var tracker = Tracker()
    /// Set by `CLIENT CACHING`, until the next command or the next transaction has ended.
    var isCachingReversed = false
}

/// What a handler may do with its connection. Buffers, backpressure and the release of replies stay
/// out of its reach.
///
/// Valid on the event loop of the connection only.
struct Client {
    /// Only for the extensions of this type.
    let connection: RESPConnection

    init(_ connection: RESPConnection) { self.connection = connection }

    var options: ClientOptions {
        get { connection.options }
        nonmutating set { connection.options = newValue }
    }

    var server: ServerContext { connection.server }
    var thread: IOThread { connection.thread }
    var subscriber: Subscriber { Subscriber(connection) }
    /// Whether `EXEC` executes the present command, which cannot wait then.
    var isInExec: Bool { connection.isInExec }
    /// Whether another node has been the primary since the client's last write.
    var mayHaveLostWrite: Bool {
        connection.outbound.writeLease.map { $0.primarySince != gate.routing.primarySince } == true
    }
    /// Whether the client's last write is still part of the shard's data for sure.
    var holdsLeaseOfWrite: Bool {
        guard let lease = connection.outbound.writeLease else { return true }
        let now = NodeClock.now()
        return lease.verdict(at: now) { ServingGate(server.serving, at: now) } == .send
    }
    /// Whether the client sends nothing more, or the server stops.
    var isLeaving: Bool { connection.inbound.closesWhenServed }
    /// Whether the buffers of all clients have reached their limit.
    var isMemoryShort: Bool { server.memory.isUsedUp }

    /// Runs the handler of a command that the keyspace does not execute.
    func execute(_ id: CommandID, _ frame: CommandFrame, into reply: inout ReplyWriter) {
        // The notifications of earlier commands come before the messages of this one.
        server.keyEvents.deliver(in: server)
        // Scripts are frequent, and need neither a request nor a copy of their row.
        if commands.script(of: id) != nil { return runScript(id, frame, into: &reply) }
        let own = connection.info.sentinel == nil ? nil : SentinelCommands.replacement(of: id)
        (own ?? ServerCommand.all[id.serverIndex])
            .execute(request(id, frame), for: self, into: &reply)
    }

    func request(_ id: CommandID, _ frame: CommandFrame) -> Request {
        Request(id: id, frame: frame, server: server, sender: connection.info)
    }

    // MARK: Access

    var isLoggedIn: Bool { connection.access.login != nil }
    var role: AccessRole? { connection.access.login?.principal.role }
    /// In a cluster without a secret an import has no user of its own, and everybody is an admin.
    var mayImport: Bool {
        connection.access.login?.principal.name == User.importName || role == .admin
    }

    /// See ``RESPConnection/logIn(as:password:)``.
    func logIn(as name: String, password: UnsafeRawBufferPointer) throws(CommandError) -> Bool {
        // The other commands of the transaction were checked for the present user.
        guard !isInExec else { throw .line("ERR AUTH is not allowed inside a transaction") }
        return try connection.logIn(as: name, password: password)
    }

    func logOut() { connection.logOut() }

    /// The service, acting for this client and its present command.
    var service: ClusterService { connection.service }

    /// Tells the audit what the present command does to this node.
    func recordChange(_ name: String, _ detail: String = "") {
        service.recordChange(ChangeSummary(name, of: "node:\(service.view.selfID)", detail))
    }

    /// Asks the service whether the user has the role.
    func authorize(_ role: AccessRole) throws(CommandError) {
        do throws(ClusterError) {
            try connection.service.authorize(role)
        } catch {
            connection.recordMissingRole()
            throw .line(RESPErrorTable.line(for: error))
        }
    }

    // MARK: Replies

    func answerLater(_ pending: PendingReply) { connection.answerLater(pending) }

    /// Like ``answerLater(_:)``, but the work is cancelled when the client's input ends.
    func block(on pending: PendingReply) {
        if let task = connection.answerLater(pending) { connection.setBlocked(true, on: task) }
    }

    /// The connection closes when all replies are written.
    func close() { connection.inbound.close() }

    /// Makes the reply wait for the lease and for the writes up to `ReplyWriter.dependency` (see
    /// "A reply waits only for what it depends on" in DataPath/DESIGN.md).
    func dependOnKeys() { thread.dependencies.hasKeys = true }

    /// A write has its reply at `mark`. Unless that is an error, it leaves only if the write is
    /// kept.
    func noteWrite(_ reply: borrowing ReplyWriter, since mark: Int) {
        connection.noteWrite(reply.bytes, since: mark)
    }

    /// Lets the handler write to the channel itself.
    ///
    /// - Returns: False if it would overtake replies that wait for replicas, the disk or a lease.
    func shareChannel() -> Bool {
        guard !connection.outbound.hasWaitingReplies, !thread.dependencies.hasKeys else {
            return false
        }
        connection.socket.share()
        return true
    }

    // MARK: Transactions

    /// Calls `body` with the session, which begins now if there is none. Then publishes its state.
    func withSession(_ body: (ClientSession) -> Void) {
        let session = connection.session ?? ClientSession()
        connection.session = session
        body(session)
        guard !isInExec else { return }
        let length = session.transaction?.count
        connection.isInTransaction = length != nil
        connection.info.transactionLength.store(length ?? -1, ordering: .relaxed)
        connection.info.sessionByteCount.store(session.byteCount, ordering: .relaxed)
        connection.memory.holdSession(session.byteCount)
    }

    /// Ends transaction, watches, tracking and `MONITOR`: the client leaves, or sends `RESET`.
    func endSession() {
        TrackingCommands.endTracking(of: self, connection.info, in: server)
        server.monitors.set(connection.info, isMonitor: false)
        if connection.session != nil { withSession { $0.reset(self) } }
    }
}

extension Client: CommandThread {
    var commands: CommandTable { thread.commands }
    var gate: ServingGate { thread.gate }
    var keyspace: NodeKeyspace { server.keyspace }
    var store: AnyKeyspace { AnyKeyspace(server.keyspace.partitions) }
    var wallMilliseconds: Int64 { thread.wallMilliseconds }
    var database: Database? { connection.database }
    var asking: Asking? { options.asking }
    var readsCopies: Bool { options.readsCopies }
    var author: RequestAuthor { options.isImport ? .keyImport : .client }
    var tracker: Tracker { options.tracker }
    var flushReport: Unmanaged<FlushReport>? { .passUnretained(thread.flushReport) }
    var commitActions: CommitActions? { thread.commitActions }

    /// The default would copy the gate twice.
    func servesAtOnce(_ slot: HashSlot) -> Bool {
        thread.gate.servesAtOnce && thread.gate.routing.isServedHere(slot)
    }

    func select(_ database: Database) {
        options.database = database
        connection.info.database.store(database.index, ordering: .relaxed)
    }

    func wait(for reason: RequestWait) { connection.wait(for: reason) }

    func executeOther(_ id: CommandID, _ frame: CommandFrame, into reply: inout ReplyWriter) {
        let mark = reply.count
        connection.isInExec = true
        execute(id, frame, into: &reply)
        connection.isInExec = false
        // The command wanted to answer later.
        if reply.count == mark, !reply.hasOverflowed {
            reply.error("ERR Command not allowed inside a transaction")
        }
    }

    func didSkip(_ id: CommandID, _ frame: CommandFrame) {
        // The reads behind it in the transaction run before it does.
        guard id == .caching, refusal(ofQueued: id, frame) == nil else { return }
        try? TrackingCommands.reverseCaching(request(id, frame), self)
    }

    /// The time of the present request counts for the slot, if there is one. Call it after the
    /// execution: the thread answers other clients while a script is slow.
    func chargeTime(to routing: KeyRouting?) { thread.timedSlot = routing?.slot }

    func didExecute(_ id: CommandID, _ frame: CommandFrame, reply: UnsafeRawBufferPointer) {
        let nanoseconds = thread.timer.lapInTransaction()
        connection.closeIfAtWrongNode(after: reply)
        connection.countCall(id, frame, reply: reply, nanoseconds: nanoseconds)
        if !id.isKeyed { connection.auditFlush(id, reply: reply, mayBeUndone: true) }
    }

    /// For commands of Pub/Sub, which need no lease and so get no `READONLY`. A primary without its
    /// lease is usually cut off, so its messages do not reach the other nodes.
    func closeIfAtFencedPrimary() {
        guard connection.thread.roles.current == .fencedPrimary, connection.info.sentinel == nil
        else { return }
        connection.inbound.closeWhenServed()
    }

    func protocolVersion(setBy id: CommandID, _ frame: CommandFrame) -> RESPVersion? {
        guard id == .hello, ServerCommand.all[id.serverIndex].accepts(sizeOf: frame) else {
            return nil
        }
        let options = try? ConnectionCommands.helloOptions(request(id, frame))
        return options?.userPosition == nil ? options?.version : nil
    }

    func refusal(ofQueued id: CommandID, _ frame: CommandFrame) -> String? {
        connection.refusal(of: id, frame, isInScript: false)
    }

    func changeSlots(_ transaction: Transaction, into reply: inout ReplyWriter) {
        // They are committed together, so one refusal refuses all.
        var refused = gate.hasDatabases ? noClusterError : nil
        transaction.forEach { refused = refused ?? refusal(ofQueued: $0, $1) }
        if let refused {
            return reply.error(text: "EXECABORT Transaction discarded because of: \(refused)")
        }
        do throws(CommandError) {
            answerLater(try SlotCommands.execute(transaction, request))
            transaction.forEach { id, _ in connection.calls.addLateCommand(id) }
        } catch {
            error.write(into: &reply)
        }
    }
}
