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
    /// Executes the complete requests at the start of `input`, with their replies composed. The
    /// caller has just checked the clocks.
    ///
    /// Clocks, lease and routing are checked again after every command that may have taken long, so
    /// that a long batch stops when the lease ends, or when the turn is over.
    func serveBatch(
        _ input: UnsafeRawBufferPointer, until end: Instant
    ) -> (consumed: Int, pause: ConnectionState.Pause) {
        let connection = state
        let shared = thread.state
        if connection.pointee.access.generation != server.access.gate.generation { renewLogin() }
        let isLoggedIn = connection.pointee.access.permissions != nil
        let outputLimit =
            isLoggedIn ? server.settings.outputPauseBytes : Self.unauthenticatedBatchLimit
        shared.pointee.reply.version = connection.pointee.options.version
        var consumed = 0
        var commands = 0
        var pause = ConnectionState.Pause.inputUsed
        reading: while consumed < input.count {
            let rest = UnsafeRawBufferPointer(rebasing: input[consumed...])
            switch connection.pointee.parser.next(rest) {
            case .request(let frame, let count):
                let mark = shared.pointee.reply.count
                let id = resolve(frame, since: mark)
                if let id { dispatch(id, frame) }
                if connection.pointee.phase != .serving, connection.pointee.isPostponed {
                    connection.pointee.isPostponed = false
                    connection.pointee.postponedByteCount = count
                    if !isLoggedIn, refusesToHold(rest.count) { consumed = input.count }
                    pause = .phaseChanged
                    break reading
                }
                consumed &+= count
                commands &+= 1
                if shared.pointee.reply.hasOverflowed { replaceOverflow(since: mark) }
                countCall(id, frame, since: mark, connection, shared)
                if connection.pointee.options.isCachingReversed { endReversedCaching(after: id) }
                if connection.pointee.options.replyMode != .on { keepOrDropReply(since: mark) }
                if connection.pointee.phase != .serving {
                    pause = .phaseChanged
                    break reading
                }
                if shared.pointee.reply.count > outputLimit {
                    pause = .outputFull
                    break reading
                }
                let progress = consumed &+ shared.pointee.reply.count
                if progress >= shared.pointee.gate.nextRefresh {
                    shared.pointee.refresh(server, at: progress)
                    if shared.pointee.gate.refreshedAt >= end, consumed < input.count {
                        pause = .turnOver
                        break reading
                    }
                }
            case .blank(let count): consumed &+= count
            case .incomplete: break reading
            case .invalid(let error):
                refuse(error)
                consumed = input.count
                pause = .phaseChanged
            }
        }
        if !isLoggedIn, !countUnauthenticatedReplies() { pause = .phaseChanged }
        server.keyEvents.deliver(in: server)
        shared.pointee.counters.add(commands, to: .commands)
        info.touch(connection.pointee.lastCommand, at: shared.pointee.gate.refreshedAt)
        return (consumed, pause)
    }

    // MARK: Names

    /// The command of a request. Nil after an error, which is written from `mark` on.
    @inline(__always)
    func resolve(_ frame: CommandFrame, since mark: Int) -> CommandID? {
        let shared = thread.state
        guard let id = shared.pointee.commands.resolve(frame, into: &shared.pointee.reply) else {
            return resolveUnlisted(frame, since: mark)
        }
        state.pointee.lastCommand = id
        return id
    }

    /// The table has written an error. It is taken back if the request is an unlisted command.
    @inline(never)
    private func resolveUnlisted(_ frame: CommandFrame, since mark: Int) -> CommandID? {
        let (shared, client) = (thread.state, Client(self))
        if ServerCommand.table.command(named: frame[0]) == .exec {
            shared.pointee.reply.truncate(to: mark)
            let reason = "wrong number of arguments for 'exec' command"
            client.withSession {
                $0.refuseExec(because: reason, client, into: &shared.pointee.reply)
            }
        } else if state.pointee.isInTransaction {
            client.withSession { $0.abort() }
        }
        endAsking()
        if equalsIgnoringCase(frame[0], "post") || equalsIgnoringCase(frame[0], "host:") {
            closeHTTP()
        }
        guard let spec = ServerCommand.table.unlistedCommand(frame),
            !state.pointee.isInTransaction || spec.inTransaction == .immediate,
            ServerCommand.all[spec.id.serverIndex].accepts(sizeOf: frame)
        else { return nil }
        shared.pointee.reply.truncate(to: mark)
        state.pointee.lastCommand = spec.id
        return spec.id
    }

    /// A web page can make a browser post to this port. As in Redis, the lines of its body must not
    /// be executed as commands.
    private func closeHTTP() {
        state.pointee.phase = .closing
        // A load balancer may send HTTP checks to this port every second, so log lines are limited.
        let count = server.httpRequests.withLock {
            $0.happened(at: thread.state.pointee.gate.refreshedAt)
        }
        guard let count else { return }
        server.logger.warning(
            "connection closed: it speaks HTTP, perhaps on behalf of a web page",
            metadata: ["client": "\(info.address)", "times": "\(count)"])
    }

    // MARK: Dispatch

    /// Executes, queues or postpones one command.
    ///
    /// Every command of a client passes here, so a check for all commands belongs here. A postponed
    /// command passes again. A queued one passes when it is queued; `EXEC` checks its permissions
    /// again.
    @inline(__always)
    func dispatch(_ id: CommandID, _ frame: CommandFrame) {
        guard state.pointee.access.isUnrestricted || permits(id, frame) else {
            state.pointee.takenNameCount = 0
            return releaseWaiter()
        }
        if state.pointee.isInTransaction || state.pointee.options.asking != nil
            || state.pointee.isSubscribed || thread.state.pointee.pause != nil
        {
            executeInContext(id, frame)
        } else if id.isKeyed {
            if id.mayBlock { executeBlocking(id, frame) } else { executeKeyed(id, frame) }
        } else {
            executeOther(id, frame)
        }
    }

    /// A command behind `MULTI`, `ASKING`, `SUBSCRIBE` or `CLIENT PAUSE`.
    @inline(never)
    private func executeInContext(_ id: CommandID, _ frame: CommandFrame) {
        if state.pointee.isSubscribed, refusesAsSubscriber(id) { return }
        if mustPause(id, frame) { return wait(for: .pause) }
        if state.pointee.isInTransaction {
            executeInTransaction(id, frame)
        } else if id.isKeyed {
            if id.mayBlock { executeBlocking(id, frame) } else { executeKeyed(id, frame) }
        } else {
            executeOther(id, frame)
        }
        if id != .asking, !state.pointee.isPostponed { endAsking() }
    }

    /// `ASKING` counts for one command. As in Redis, a transaction is one command.
    func endAsking() {
        if !state.pointee.isInTransaction { state.pointee.options.asking = nil }
    }

    private func executeInTransaction(_ id: CommandID, _ frame: CommandFrame) {
        let (shared, client) = (thread.state, Client(self))
        guard ServerCommand.table[id].inTransaction != .immediate else {
            client.execute(id, frame, into: &shared.pointee.reply)
            // Short requests that may execute many commands, or release many keys.
            shared.pointee.gate.nextRefresh = 0
            return
        }
        let room = isTotalUsedUp ? 0 : server.settings.heldInputLimit
        client.withSession {
            $0.queue(id, frame, byteLimit: room, client, into: &shared.pointee.reply)
        }
    }

    @inline(__always)
    func executeKeyed(_ id: CommandID, _ frame: CommandFrame) {
        let shared = thread.state
        guard case .slot(let slot) = shared.pointee.commands.routing(of: frame, for: id) else {
            return admitAndExecute(id, frame, at: nil)
        }
        // The usual case of `gate.admit`. A short `RESTORE` can have a large value.
        guard shared.pointee.gate.isClear, shared.pointee.gate.routing.isOwnedHere(slot),
            !id.isKeyspaceWrite
                || frame.byteCount < shared.pointee.gate.writeByteLimit && !id.mayTakeLong
        else { return admitAndExecute(id, frame, at: .slot(slot)) }
        executeInKeyspace(makeCall(id, frame, slot, shared.pointee.gate.writeByteLimit))
        // `APPEND` sometimes copies the whole value, even for a few new bytes.
        if id.mayTakeLong { shared.pointee.gate.nextRefresh = 0 }
    }

    /// Any command of the keyspace. A request that names the number of its keys wrongly has none,
    /// and gets the error of its command.
    @inline(never)
    private func admitAndExecute(_ id: CommandID, _ frame: CommandFrame, at known: KeyRouting?) {
        let (shared, options) = (thread.state, state.pointee.options)
        let routing = known ?? shared.pointee.commands.routing(of: frame, for: id)
        let verdict = shared.pointee.gate.admit(
            ServingGate.Request(id, frame, at: routing, readsCopies: options.readsCopies))
        let call = makeCall(
            id, frame, routing.slot ?? HashSlot(0)!, shared.pointee.gate.diskByteLimit(for: id))
        if id.mayTakeLong || !id.isKeyed { shared.pointee.gate.nextRefresh = 0 }
        // This way is compiled for the locks of the node.
        if case .serve = verdict { return executeInKeyspace(call) }
        let (gate, mark) = (shared.pointee.gate, shared.pointee.reply.count)
        let reason = gate.execute(
            call, by: verdict, asking: options.asking, in: server.keyspace,
            into: &shared.pointee.reply)
        if let reason { return wait(for: reason) }
        if verdict.dependsOnKeys { shared.pointee.dependsOnKeys = true }
        if id.isWrite { noteWrite(shared.pointee.reply.bytes, since: mark) }
    }

    @inline(__always)
    private func makeCall(
        _ id: CommandID, _ frame: CommandFrame, _ slot: HashSlot, _ diskByteLimit: Int
    ) -> KeyspaceCall {
        var call = KeyspaceCall(
            id, frame, slot: slot, now: thread.state.pointee.wallMilliseconds,
            diskByteLimit: diskByteLimit)
        call.waiter = state.pointee.waiter
        call.tracker = state.pointee.options.tracker
        return call
    }

    @inline(__always)
    private func executeInKeyspace(_ call: KeyspaceCall) {
        let shared = thread.state
        shared.pointee.dependsOnKeys = true
        let mark = shared.pointee.reply.count
        if !server.keyspace.executeWithinShare(call, into: &shared.pointee.reply) {
            executeBeyondShare(call)
        }
        if call.command.isKeyspaceWrite, !shared.pointee.acknowledgesWrite {
            noteWrite(shared.pointee.reply.bytes, since: mark)
        }
    }

    /// The write may have to evict keys first, or wait for that.
    @inline(never)
    private func executeBeyondShare(_ call: KeyspaceCall) {
        let (shared, gate) = (thread.state, thread.state.pointee.gate)
        if !gate.executeBeyondShare(call, in: server.keyspace, into: &shared.pointee.reply) {
            wait(for: .service)
        }
        shared.pointee.gate.nextRefresh = 0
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
        let shared = thread.state
        shared.pointee.acknowledgesWrite = true
        state.pointee.writeLease = shared.pointee.replyLease ?? shared.pointee.gate.replyLease
    }

    /// Everything without keys of its own.
    @inline(never)
    private func executeOther(_ id: CommandID, _ frame: CommandFrame) {
        let shared = thread.state
        let mark = shared.pointee.reply.count
        defer { auditFlush(id, reply: .init(rebasing: shared.pointee.reply.bytes.dropFirst(mark))) }
        guard !id.isExecutedByKeyspace else { return admitAndExecute(id, frame, at: .anywhere) }
        Client(self).execute(id, frame, into: &shared.pointee.reply)
        // `INFO` and others read all partitions or members.
        if id != .ping { shared.pointee.gate.nextRefresh = 0 }
    }

    // MARK: Replies

    @inline(never)
    private func replaceOverflow(since mark: Int) {
        thread.state.pointee.reply.replaceOverflow(
            since: mark, isOfWrite: state.pointee.lastCommand.isWrite)
        thread.state.pointee.gate.nextRefresh = 0
    }

    @inline(never)
    func refuse(_ error: ProtocolError) {
        thread.state.pointee.reply.error(text: error.text)
        server.statistics.countError(code: "ERR")
        state.pointee.phase = .closing
        server.logger.debug(
            "protocol error", metadata: ["client": "\(info.address)", "error": "\(error.text)"])
    }

    /// Carries out `CLIENT REPLY` on what was composed since `mark`.
    @inline(never)
    func keepOrDropReply(since mark: Int) {
        let mark = min(max(mark, state.pointee.pushEnd), thread.state.pointee.reply.count)
        state.pointee.pushEnd = 0
        // A reply that is dropped has taken its time, too.
        thread.state.pointee.gate.nextRefresh &-= thread.state.pointee.reply.count &- mark
        switch state.pointee.options.replyMode {
        case .on: break
        case .off: thread.state.pointee.reply.truncate(to: mark)
        case .skipNext:
            thread.state.pointee.reply.truncate(to: mark)
            state.pointee.options.replyMode = .skipThis
        case .skipThis:
            // A command that answers later is the one whose reply is left out.
            guard state.pointee.phase != .waiting else { break }
            thread.state.pointee.reply.truncate(to: mark)
            state.pointee.options.replyMode = .on
        }
    }
}
