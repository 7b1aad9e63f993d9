// The way of a request: from its bytes, through `dispatch`, to the keyspace or to the handler in
// its row of `ServerCommand.all`.

import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import Logging
import RESPCodec
import Synchronization

extension RESPConnection {
    /// Why a batch has ended.
    enum BatchEnd {
        case inputUsed, outputFull, turnOver, phaseChanged
    }

    /// Executes the complete requests at the start of `input`, with their replies composed. The
    /// caller has just checked the clocks.
    ///
    /// Clocks, lease and routing are checked again after every command that may have taken long, so
    /// that a long batch stops when the lease ends, or when the turn is over.
    func serveBatch(
        _ input: UnsafeRawBufferPointer, until end: Instant, into reply: inout ReplyWriter
    ) -> (consumed: Int, pause: BatchEnd) {
        guard !inbound.isDismissed else {
            inbound.close()
            return (input.count, .phaseChanged)
        }
        renewLoginIfStale()
        let isLoggedIn = access.permissions != nil
        let outputLimit =
            isLoggedIn ? server.settings.outputPauseBytes : Self.unauthenticatedBatchLimit
        reply.version = options.version
        reply.byteLimit = server.replyByteLimit.load(ordering: .relaxed)
        var consumed = 0
        var load = ClientLoad()
        var pause = BatchEnd.inputUsed
        thread.lookahead.removeAll()
        reading: while consumed < input.count {
            let rest = UnsafeRawBufferPointer(rebasing: input[consumed...])
            let (step, route) = nextRequest(in: rest, load: &load)
            switch step {
            case .request(let frame, let count):
                let mark = reply.count
                let id = resolve(frame, as: route, into: &reply)
                if let id { dispatch(id, frame, by: route, into: &reply) }
                guard inbound.consumeRequest(of: count) else {
                    if !isLoggedIn, refusesToHold(rest.count, into: &reply) {
                        consumed = input.count
                    }
                    pause = .phaseChanged
                    break reading
                }
                consumed &+= count
                load.commands &+= 1
                if reply.hasOverflowed { replaceOverflow(since: mark, in: &reply) }
                let lap = thread.timer.lap()
                load.nanoseconds &+= Int(truncatingIfNeeded: lap)
                countRequest(id, frame, of: count, reply.bytes, since: mark, nanoseconds: lap)
                if options.isCachingReversed { endReversedCaching(after: id) }
                if options.replyMode != .on { keepOrDropReply(since: mark, in: &reply) }
                if !inbound.isServing {
                    pause = .phaseChanged
                    break reading
                }
                if reply.count > outputLimit, !extendsBatch(&reply) {
                    pause = .outputFull
                    break reading
                }
                if id?.mayTakeLong == true { thread.gate.noteCommand(nanoseconds: lap) }
                if isTurnOver(at: consumed &+ reply.count, end: end), consumed < input.count {
                    pause = .turnOver
                    break reading
                }
            case .blank(let count): consumed &+= count
            case .incomplete(let missing):
                announcedByteCount = rest.count &+ missing
                break reading
            case .invalid(let error):
                refuse(error, into: &reply)
                consumed = input.count
                pause = .phaseChanged
            }
        }
        // An extended batch is counted at once, or each connection of a turn could extend its own.
        if pause != .phaseChanged, reply.count > outputLimit { pause = .outputFull }
        if !isLoggedIn, !countUnauthenticatedReplies(reply.count) { pause = .phaseChanged }
        server.keyEvents.deliver(in: server)
        countBatch(load)
        return (consumed, pause)
    }

    /// Checks clocks, lease and routing, if that is due after so many bytes of the batch.
    @inline(__always)
    private func isTurnOver(at progress: Int, end: Instant) -> Bool {
        guard progress >= thread.gate.nextRefresh else { return false }
        thread.refresh(at: progress)
        return thread.gate.refreshedAt >= end || inbound.isDismissed
    }

    // MARK: Names

    /// The command of a request. Nil after an error, which is written.
    @inline(__always)
    func resolve(
        _ frame: CommandFrame, as route: RoutedRequest? = nil, into reply: inout ReplyWriter
    ) -> CommandID? {
        let mark = reply.count
        guard let id = route?.command ?? thread.commands.resolve(frame, into: &reply) else {
            return resolveUnlisted(frame, since: mark, in: &reply)
        }
        lastCommand = id
        return id
    }

    /// The table has written an error. It is taken back if the request is an unlisted command.
    @inline(never)
    private func resolveUnlisted(
        _ frame: CommandFrame, since mark: Int, in reply: inout ReplyWriter
    ) -> CommandID? {
        let client = Client(self)
        if ServerCommand.table.command(named: frame[0]) == .exec {
            reply.truncate(to: mark)
            let reason = "wrong number of arguments for 'exec' command"
            client.withSession { $0.refuseExec(because: reason, client, into: &reply) }
        } else if isInTransaction {
            client.withSession { $0.abort() }
        }
        endAsking()
        if equalsIgnoringCase(frame[0], "post") || equalsIgnoringCase(frame[0], "host:") {
            closeHTTP()
        }
        guard let spec = ServerCommand.table.unlistedCommand(frame),
            info.sentinel != nil || !spec.isOfSentinel,
            !isInTransaction || spec.inTransaction == .immediate,
            ServerCommand.all[spec.id.serverIndex].accepts(sizeOf: frame)
        else { return nil }
        reply.truncate(to: mark)
        lastCommand = spec.id
        return spec.id
    }

    /// A web page can make a browser post to this port. As in Redis, the lines of its body must not
    /// be executed as commands.
    private func closeHTTP() {
        inbound.close()
        // A load balancer may send HTTP checks to this port every second, so log lines are limited.
        let count = server.warnings.withLock {
            $0.httpRequests.happened(at: thread.gate.refreshedAt)
        }
        guard let count else { return }
        server.logger.warning(
            "connection closed: HTTP request on the Redis port, possibly an attack from a web page",
            metadata: ["client": "\(info.address)", "times": "\(count)"])
    }

    // MARK: Dispatch

    /// Executes, queues or postpones one command.
    ///
    /// Every command of a client passes here, so a check for all commands belongs here. A postponed
    /// command passes again. A queued one passes when it is queued; `EXEC` checks its permissions
    /// again.
    @inline(__always)
    func dispatch(
        _ id: CommandID, _ frame: CommandFrame, by route: RoutedRequest? = nil,
        into reply: inout ReplyWriter
    ) {
        guard access.isUnrestricted || permits(id, frame, into: &reply) else {
            subscriptions.resumeNames(after: 0)
            return releaseWaiter()
        }
        if isInTransaction || options.asking != nil || subscriptions.isActive || thread.pause != nil
        {
            executeInContext(id, frame, into: &reply)
        } else {
            execute(id, frame, by: route, into: &reply)
        }
    }

    @inline(__always)
    private func execute(
        _ id: CommandID, _ frame: CommandFrame, by route: RoutedRequest? = nil,
        into reply: inout ReplyWriter
    ) {
        guard id.isKeyed else { return executeOther(id, frame, into: &reply) }
        guard !id.mayBlock else { return executeBlocking(id, frame, into: &reply) }
        executeKeyed(id, frame, by: route, into: &reply)
    }

    /// A command behind `MULTI`, `ASKING`, `SUBSCRIBE` or `CLIENT PAUSE`.
    @inline(never)
    private func executeInContext(
        _ id: CommandID, _ frame: CommandFrame, into reply: inout ReplyWriter
    ) {
        if subscriptions.isActive, refusesAsSubscriber(id, into: &reply) { return }
        if mustPause(id, frame) { return wait(for: .pause) }
        if isInTransaction {
            executeInTransaction(id, frame, into: &reply)
        } else {
            execute(id, frame, into: &reply)
        }
        if id != .asking, !inbound.isPostponed { endAsking() }
    }

    /// `ASKING` counts for one command. As in Redis, a transaction is one command.
    func endAsking() {
        if !isInTransaction { options.asking = nil }
    }

    /// `CLIENT CACHING` counts for one command or one transaction. Other subcommands of `CLIENT`,
    /// and `ASKING`, may come in between.
    ///
    /// - Parameter id: Of the command that has ended; nil for an unknown one.
    @inline(never)
    func endReversedCaching(after id: CommandID?) {
        guard options.isCachingReversed, !isInTransaction else { return }
        if let id, id == .asking || ServerCommand.table[id].container?.description == "client" {
            return
        }
        options.isCachingReversed = false
        options.tracker.cachesReads.toggle()
    }

    private func executeInTransaction(
        _ id: CommandID, _ frame: CommandFrame, into reply: inout ReplyWriter
    ) {
        let client = Client(self)
        guard ServerCommand.table[id].inTransaction != .immediate else {
            client.execute(id, frame, into: &reply)
            // Short requests that may execute many commands, or release many keys.
            thread.gate.nextRefresh = 0
            return
        }
        let room = server.memory.isUsedUp ? 0 : server.settings.heldInputLimit
        client.withSession { $0.queue(id, frame, byteLimit: room, client, into: &reply) }
    }

    @inline(__always)
    func executeKeyed(
        _ id: CommandID, _ frame: CommandFrame, by route: RoutedRequest? = nil,
        into reply: inout ReplyWriter
    ) {
        let database = database
        let routing: KeyRouting =
            if let route, route.database == database {
                .slot(route.slot)
            } else {
                thread.commands.routing(of: frame, for: id, in: database)
            }
        guard case .slot(let slot) = routing else {
            return admitAndExecute(id, frame, at: nil, into: &reply)
        }
        thread.timedSlot = slot
        // The usual case of `gate.admit`. A short `RESTORE` can have a large value.
        guard thread.gate.servesAtOnce, thread.gate.routing.isServedHere(slot),
            !id.isKeyspaceWrite || thread.gate.isDiskUnlimited
                || frame.byteCount < thread.gate.writeByteLimit && !id.mayTakeLong
        else { return admitAndExecute(id, frame, at: .slot(slot), into: &reply) }
        var call = makeCall(id, frame, slot, database, thread.gate.writeByteLimit)
        if let route { call.hashedKey = route.firstKey }
        executeInKeyspace(call, into: &reply)
    }

    /// Any command of the keyspace. A request that names the number of its keys wrongly has none,
    /// and gets the error of its command.
    @inline(never)
    private func admitAndExecute(
        _ id: CommandID, _ frame: CommandFrame, at known: KeyRouting?, into reply: inout ReplyWriter
    ) {
        let routing = known ?? thread.commands.routing(of: frame, for: id, in: database)
        var request = ServingGate.Request(
            id, frame, at: routing, readsCopies: options.readsCopies, in: database)
        request.author = Client(self).author
        let verdict = thread.gate.admit(request)
        var call = makeCall(
            id, frame, routing.slot ?? HashSlot(0)!, database, thread.gate.diskByteLimit(for: id))
        call.flushReport = .passUnretained(thread.flushReport)
        // A short write, such as `COPY`, may quickly use up the room on the disk.
        if id.mayTakeLong && !thread.gate.isDiskUnlimited || !id.isKeyed {
            thread.gate.nextRefresh = 0
        }
        // This way is compiled for the locks of the node.
        if case .serve = verdict { return executeInKeyspace(call, into: &reply) }
        let gate = thread.gate
        let mark = reply.count
        let reason = gate.execute(
            call, by: verdict, asking: options.asking, in: server.keyspace, into: &reply)
        if let reason { return wait(for: reason) }
        if verdict.dependsOnKeys { thread.dependencies.hasKeys = true }
        if id.isWrite { noteWrite(reply.bytes, since: mark) }
    }

    @inline(__always)
    private func makeCall(
        _ id: CommandID, _ frame: CommandFrame, _ slot: HashSlot, _ database: Database?,
        _ diskByteLimit: Int
    ) -> KeyspaceCall {
        var call = KeyspaceCall(
            id, frame, slot: slot, in: database, now: thread.wallMilliseconds,
            diskByteLimit: diskByteLimit)
        call.waiter = waiter
        call.tracker = options.tracker
        return call
    }

    @inline(__always)
    private func executeInKeyspace(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        thread.dependencies.hasKeys = true
        let mark = reply.count
        // The server keeps the partitions alive. Counting the reference costs as much as the lock.
        let partitions = Unmanaged.passUnretained(server.keyspace.partitions)
        let isExecuted = partitions._withUnsafeGuaranteedRef {
            NodeKeyspace($0).executeWithinShare(call, into: &reply)
        }
        if !isExecuted { executeBeyondShare(call, into: &reply) }
        if call.command.isKeyspaceWrite, !thread.dependencies.hasWrite {
            noteWrite(reply.bytes, since: mark)
        }
    }

    /// The write may have to evict keys first, or wait for that.
    @inline(never)
    private func executeBeyondShare(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let gate = thread.gate
        if !gate.executeBeyondShare(call, in: server.keyspace, into: &reply) {
            wait(for: .service)
        }
        thread.gate.nextRefresh = 0
        // The write may have passed the limit.
        thread.evictSoon()
    }

    /// A write has its reply at `mark`. If that is an error, nothing was written.
    @inline(never)
    func noteWrite(_ reply: UnsafeRawBufferPointer, since mark: Int) {
        if reply.count > mark, reply[mark] != UInt8(ascii: "-") { acknowledgeWrite() }
    }

    /// The reply leaves only if the write is kept.
    @inline(__always)
    func acknowledgeWrite() {
        thread.dependencies.hasWrite = true
        outbound.acknowledgeWrite(under: thread.dependencies.lease ?? thread.gate.replyLease)
    }

    /// Everything without keys of its own.
    @inline(never)
    private func executeOther(_ id: CommandID, _ frame: CommandFrame, into reply: inout ReplyWriter)
    {
        let mark = reply.count
        defer { auditFlush(id, reply: .init(rebasing: reply.bytes.dropFirst(mark))) }
        guard !id.isExecutedByKeyspace else {
            return admitAndExecute(id, frame, at: .anywhere, into: &reply)
        }
        Client(self).execute(id, frame, into: &reply)
        // `INFO` and others read all partitions or members.
        if !thread.commands.flags(of: id).isBrief { thread.gate.nextRefresh = 0 }
    }

    // MARK: Replies

    /// The client gets the replies to the rest of its pipeline first.
    func closeIfAtWrongNode(after reply: UnsafeRawBufferPointer) {
        guard reply.first == UInt8(ascii: "-"),
            reply.starts(with: "-READONLY ".utf8) || reply.starts(with: "-CLUSTERDOWN ".utf8)
        else { return }
        let lease = server.published.view.state.settings.effectiveLease ?? .zero
        if thread.roles.closesRefusedClient(connectedAt: info.since, lease: lease) {
            inbound.closeWhenServed()
        }
    }

    @inline(never)
    private func replaceOverflow(since mark: Int, in reply: inout ReplyWriter) {
        reply.replaceOverflow(since: mark, isOfWrite: lastCommand.isWrite)
        thread.gate.nextRefresh = 0
    }

    @inline(never)
    func refuse(_ error: ProtocolError, into reply: inout ReplyWriter) {
        reply.error(text: error.text)
        server.statistics.countError(code: "ERR")
        inbound.close()
        server.logger.debug(
            "protocol error", metadata: ["client": "\(info.address)", "error": "\(error.text)"])
    }

    /// Carries out `CLIENT REPLY` on what was composed since `mark`.
    @inline(never)
    func keepOrDropReply(since mark: Int, in reply: inout ReplyWriter) {
        let mark = min(pushOrder.startOfReply(since: mark), reply.count)
        // A reply that is dropped has taken its time, too.
        thread.gate.nextRefresh &-= reply.count &- mark
        if options.replyMode.dropsReply(answersLater: inbound.isWaiting) {
            reply.truncate(to: mark)
        }
    }
}
