// The node's side of a data client: what an I/O thread of the product does, with the same gate, the
// same store and the same held replies.

import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Keyspace
import RESPCodec
import ShardReplication

/// Pretended replicas of one process. Only the time at which they have an effect is simulated.
///
/// Confined to the thread that runs the world.
final class SimReplicas: EffectSink, @unchecked Sendable {
    private let effects: EffectProgress
    private(set) var offset: UInt64 = 0

    init(_ effects: EffectProgress) { self.effects = effects }

    func append(_ unit: EffectUnit) -> UInt64 {
        offset += UInt64(unit.byteCount)
        effects.write(through: offset)
        return offset
    }
}

/// A reply that waits for replicas.
struct HeldReply {
    let request: DataRequest
    let reply: DataReply
    let primarySince: Revision
    /// The end of the stream behind the command, if that was a write.
    let written: HistoryPosition?
    /// The last write that the reply shows, as far as ``VisibleWriteChecker`` knows.
    let shown: HistoryPosition?
}

private func text(_ words: [[UInt8]]) -> String {
    let text = words.map { String(decoding: $0.prefix(60), as: UTF8.self) }.joined(separator: " ")
    return text.split(whereSeparator: \.isNewline).joined(separator: " ")
}

/// A reply that the thread has composed and not sent yet.
struct WrittenReply {
    let request: DataRequest
    let reply: DataReply
    let lease: ReplyLease?
    /// As in ``HeldReply``.
    let written: HistoryPosition?
    var shown: HistoryPosition?
}

extension World {
    /// How often held replies are checked when nothing is released, as in the product.
    private static let heldCheckInterval: Int64 = 100_000_000

    private var visibleWrites: VisibleWriteChecker? { checker(VisibleWriteChecker.self) }

    /// When the published state is polled next while requests wait for a lease, as in the product.
    private func nextPoll(of process: SimProcess?) -> Int64 {
        time + (process?.gate.awaitsRenewal == true ? 10_000_000 : 1_000_000)
    }

    /// Begins a command, and ends it at once or after some time.
    func receive(_ request: DataRequest, at node: SimNode) {
        guard let process = node.process, process.isOpen else {
            return answer(request, .notServed)
        }
        // The thread executes one command after the other.
        guard time >= process.busyUntil else {
            return schedule(.request(request, node: node.index), at: process.busyUntil + 1_000)
        }
        request.begin = time
        refresh(node, process)
        // A node that does not know of the databases refuses the client's `SELECT`.
        guard request.database == nil || process.gate.hasDatabases else {
            return answer(request, .notServed)
        }
        if mustWait(request, at: node, process) { return postpone(request, at: node) }
        let duration = threads.drawCommandTime()
        guard duration > 0 else { return execute(request, at: node) }
        process.busyUntil = time + duration
        if threads.drawLocking() { process.lockedUntil = process.busyUntil }
        schedule(.command(request), for: node, at: time + duration)
    }

    /// A request that waits takes none of the thread's time.
    private func mustWait(_ request: DataRequest, at node: SimNode, _ process: SimProcess) -> Bool {
        // Outside of a transaction, a script may begin without its slot.
        if request.script?.isInTransaction == false { return false }
        let thread = thread(for: request, at: node, process)
        var error = ReplyWriter(capacity: 64)
        return request.commands.contains { command in
            withCommandFrame(command) { frame in
                guard let id = thread.commands.resolve(frame, into: &error),
                    case .wait = thread.verdict(on: id, frame)
                else { return false }
                return true
            }
        }
    }

    private func postpone(_ request: DataRequest, at node: SimNode) {
        schedule(.request(request, node: node.index), at: nextPoll(of: node.process))
    }

    /// Executes the command now, with the topology that the thread had when the command began.
    func execute(_ request: DataRequest, at node: SimNode) {
        guard let process = node.process, process.isOpen else {
            return answer(request, .notServed)
        }
        if !process.gate.holdsLease(at: node.clock.now(at: time)) {
            refresh(node, process)
            if mustWait(request, at: node, process) { return postpone(request, at: node) }
        }
        var writer = ReplyWriter(capacity: 256)
        let store = process.replicator.store
        let offset = store.offset
        let slot = execute(request, at: node, process, into: &writer)
        if process.isPostponed {
            process.isPostponed = false
            return postpone(request, at: node)
        }
        if writer.isEmpty { return block(request, at: node, process) }
        releaseWaiter(of: request, at: node, process)
        let owned = process.gate.routing.owned
        let reply = DataReply.reply(
            Array(writer.bytes), node: node.index, bootCount: node.bootCount,
            generation: slot.map { .init(cluster: owned.cluster, index: owned.generations[$0]) })
        reportThread(of: node, process)
        guard slot != nil else { return answer(request, reply) }
        let position = store.offset > offset ? store.position : nil
        noteServed(behind: position, at: node, process)
        let shown = visibleWrites?.lastWrite(
            shownBy: Array(writer.bytes), to: request, written: position, at: process)
        send(
            WrittenReply(
                request: request, reply: reply, lease: process.gate.replyLease, written: position,
                shown: shown),
            behind: writer.dependency, since: process.gate.routing.primarySince, at: node, process)
    }

    /// The reply to a command that was executed leaves, or waits for replicas and the disk.
    ///
    /// - Parameter dependency: `ReplyWriter.dependency` of the reply.
    func send(
        _ written: WrittenReply, behind dependency: UInt64, since primarySince: Revision,
        at node: SimNode, _ process: SimProcess
    ) {
        let effects = process.published.effects
        let defersCommit = effects.defersCommit(addingWriters: written.written == nil ? 0 : 1)
        if defersCommit, written.written != nil { counters.deferredWrites += 1 }
        if !defersCommit { process.keyDisk?.commit() }
        guard node.process === process else { return answer(written.request, .closed) }
        if let offset = effects.unsafeOffset(for: dependency) {
            // The thread's turn ends.
            if !defersCommit { effects.sendAll() }
            return hold(written, until: offset, since: primarySince, at: node, process)
        }
        visibleWrites?.released(written.shown, by: node, in: self)
        if node.writeLatency > 0, time < process.busyUntil {
            return schedule(.flush(written), for: node, at: process.busyUntil)
        }
        guard let duration = threads.drawPreemption() else { return flush(written, of: node) }
        process.busyUntil = time + duration
        schedule(.flush(written), for: node, at: time + duration)
    }

    /// The reply leaves, if it may.
    func flush(_ written: WrittenReply, of node: SimNode) {
        guard let process = node.process else { return answer(written.request, .closed) }
        switch verdict(under: written.lease, behind: written.written, node, process) {
        case .send: break
        case .awaitLease: return schedule(.flush(written), for: node, at: nextPoll(of: process))
        case .close: return answer(written.request, .closed)
        }
        guard let lease = written.lease else { return answer(written.request, written.reply) }
        for checker in checkers { checker.released(under: lease, by: node, in: self) }
        visibleWrites?.sent(written.shown, by: node, in: self)
        noteAcknowledged(written.written, by: node)
        answer(written.request, written.reply)
    }

    private func verdict(
        under lease: ReplyLease?, behind written: HistoryPosition?, _ node: SimNode,
        _ process: SimProcess
    ) -> UnsentReplies.Verdict {
        let effects = process.published.effects
        var unsent = UnsentReplies(
            lease: lease, acknowledgesWrite: written != nil,
            offset: min(written?.offset ?? .max, effects.writtenOffset))
        return unsent.release(
            after: effects, isCommitted: written == nil || process.keyDisk?.commit() != false,
            clock: { node.clock.now(at: time) }
        ) {
            refresh(node, process)
            return process.gate
        }
    }

    private func noteAcknowledged(_ position: HistoryPosition?, by node: SimNode) {
        guard let position else { return }
        for checker in checkers { checker.acknowledged(position, by: node, in: self) }
        killAfterWrite(node)
    }

    private func hold(
        _ composed: WrittenReply, until offset: UInt64, since: Revision, at node: SimNode,
        _ process: SimProcess
    ) {
        let request = composed.request
        let reply = composed.reply
        let written = composed.written
        let effects = process.published.effects
        effects.noteWaiting(1)
        process.held.hold(
            HeldReply(
                request: request, reply: reply, primarySince: since, written: written,
                shown: composed.shown),
            until: offset, primarySince: since, at: process.gate.refreshedAt)
        checkHeld(node)
    }

    // MARK: Threads

    /// The topology that the node's thread uses now.
    func topologyInUse(by node: SimNode, _ process: SimProcess) -> TopologyVersion {
        // An idle thread is woken at each change, and refreshes its gate within microseconds.
        if time >= process.busyUntil { refresh(node, process) }
        return process.published.readers.oldest
    }

    /// The thread has seen the latest topology. The leader may wait for this, so a turn follows.
    func reportThread(of node: SimNode, _ process: SimProcess) {
        guard !process.isTurnDue, time >= process.busyUntil,
            process.published.readers.oldest != process.published.view.topologyVersion
        else { return }
        process.isTurnDue = true
        schedule(.turn, for: node, at: time + 20_000)
    }

    func answer(_ request: DataRequest, _ reply: DataReply) {
        schedule(.reply(request, reply), at: time + drawClientLatency(request.client))
    }

    /// An idle thread refreshes its gate within microseconds, a busy one when its command has
    /// ended.
    func wakeThread(of node: SimNode, _ process: SimProcess) {
        schedule(.refresh, for: node, at: max(time, process.busyUntil) + threads.drawWakeDelay())
    }

    func refreshGate(_ node: SimNode) {
        guard let process = node.process else { return }
        guard time > process.busyUntil else { return wakeThread(of: node, process) }
        refresh(node, process)
    }

    func refresh(_ node: SimNode, _ process: SimProcess) {
        let now = node.clock.now(at: time)
        let round = process.published.readers.round
        process.gate.refresh(process.published.serving, clock: { now }) {
            process.keyspace.follow($0, at: $1)
        }
        process.gate.acknowledgeRound(to: process.published.serving, in: round)
    }

    /// Returns the slot of the request, or nil if this node does not serve it.
    private func execute(
        _ request: DataRequest, at node: SimNode, _ process: SimProcess,
        into reply: inout ReplyWriter
    ) -> HashSlot? {
        if let call = request.openSlotCall {
            return execute(call, of: request, at: node, process, into: &reply)
        }
        let offset = process.replicator.store.offset
        let watch = continueWatch(of: request, at: node, process)
        let slot =
            if let script = request.script {
                execute(script, of: request, at: node, process, into: &reply)
            } else if request.commands.count > 1 {
                executeTransaction(
                    of: request, in: watch?.session, at: node, process, into: &reply)
            } else {
                withCommandFrame(request.commands[0]) { frame in
                    execute(frame, of: request, at: node, process, into: &reply)
                }
            }
        if reply.bytes.first == UInt8(ascii: "-"), DataReply.isOutOfMemory(Array(reply.bytes)) {
            for checker in checkers {
                checker.refusedForMemory(request.commands, by: node, in: self)
            }
        }
        guard plan.replicaCount > 0, !reply.isEmpty, reply.bytes.first != UInt8(ascii: "-") else {
            return slot
        }
        trace(.client, node, process.replicator.store.offset) {
            request.commands.map(text).joined(separator: "; ")
                + " -> \(text([Array(reply.bytes)])) at \(process.replicator.store.offset)"
        }
        let bytes = Array(reply.bytes)
        for checker in checkers {
            if let watch {
                checker.watched(watch, of: request.client.number, bytes, by: node, in: self)
            }
            // A watched key has changed, so nothing was executed.
            if bytes == Array("*-1\r\n".utf8) { continue }
            checker.executed(
                request.commands, on: request.database, bytes, since: request.begin, by: node,
                in: self)
        }
        if process.replicator.store.offset > offset {
            for checker in checkers { checker.moved(node, in: self) }
            let end = process.replicator.store.offset
            if dataRandom.chance(100) { hand(.wait(through: end), to: process, of: node) }
        }
        return slot
    }

    func thread(for request: DataRequest, at node: SimNode, _ process: SimProcess) -> SimIOThread {
        SimIOThread(
            process: process, wallMilliseconds: node.clock.wallMilliseconds(at: time),
            database: request.database, readsCopies: request.readsCopies)
    }

    /// Executes the `WATCH` of a request, if it has one.
    ///
    /// - Returns: The watch of the request, if it is in force at this process.
    private func continueWatch(
        of request: DataRequest, at node: SimNode, _ process: SimProcess
    ) -> ClientWatch? {
        guard let watch = request.watch else { return nil }
        if request.commands.count == 1, watch.process == nil {
            var reply = ReplyWriter(capacity: 64)
            withCommandFrame([Array("WATCH".utf8), watch.key]) {
                watch.session.watch($0, thread(for: request, at: node, process), into: &reply)
            }
            if reply.bytes.first == UInt8(ascii: "+") {
                watch.process = node.processID
            }
        } else {
            // A client that is redirected or refused has lost its watch.
            request.watch = nil
        }
        return watch.process == node.processID ? watch : nil
    }

    private func executeTransaction(
        of request: DataRequest, in session: ClientSession?, at node: SimNode,
        _ process: SimProcess, into reply: inout ReplyWriter
    ) -> HashSlot? {
        let slot = request.slot
        thread(for: request, at: node, process)
            .executeTransaction(request.commands, in: session ?? ClientSession(), into: &reply)
        let verdict = process.gate.admit(ServingGate.Request(.slot(slot)))
        guard reply.bytes.first == UInt8(ascii: "*"), verdict.dependsOnKeys else { return nil }
        for checker in checkers { checker.served(slot, by: node, in: self) }
        return slot
    }

    private func execute(
        _ frame: CommandFrame, of request: DataRequest, at node: SimNode, _ process: SimProcess,
        into reply: inout ReplyWriter
    ) -> HashSlot? {
        let thread = thread(for: request, at: node, process)
        guard let id = thread.commands.resolve(frame, into: &reply) else { return nil }
        let verdict = thread.verdict(on: id, frame)
        if case .serve = verdict {
            for checker in checkers { checker.admitted(isWrite: id.isWrite, by: node, in: self) }
        }
        let written = process.published.effects.writtenOffset
        let waiter = waiter(of: request, at: node, process)
        thread.execute(id, frame, by: verdict, waiter: waiter, into: &reply)
        guard verdict.dependsOnKeys else { return nil }
        guard let slot = thread.commands.routing(of: frame, for: id, in: thread.database).slot
        else {
            return History.watchedSlots[0]
        }
        guard reply.bytes.first != UInt8(ascii: "-") else { return slot }
        if case .serve = verdict {
            for checker in checkers { checker.served(slot, by: node, in: self) }
        }
        if storage.isSynchronous, process.published.effects.writtenOffset > written {
            let offset = process.published.effects.writtenOffset
            schedule(.released(offset: offset), for: node, at: time + storage.drawReplicaLag())
        }
        return slot
    }

    // MARK: Replicas

    /// Synchronous from the start: replies wait for the first effect, too.
    func attachReplicas(to process: SimProcess) {
        process.published.effects.release(through: 0)
        process.replicas = SimReplicas(process.published.effects)
        process.keyspace.setSink(process.replicas)
    }

    func release(through offset: UInt64, at node: SimNode) {
        guard let effects = node.process?.published.effects else { return }
        effects.release(through: max(offset, effects.safeOffset))
        checkHeld(node)
    }

    func checkHeld(_ node: SimNode) {
        guard let process = node.process, !process.held.isEmpty else { return }
        // A busy thread checks its held replies when its command has ended.
        guard time >= process.busyUntil else {
            return checkHeld(node, process, at: process.busyUntil + 1_000)
        }
        let effects = process.published.effects
        let marks = effects.marks
        refresh(node, process)
        draining: while true {
            switch process.held.next(marks, process.gate) {
            case .write(let held)
            where verdict(under: process.gate.replyLease, behind: held.written, node, process)
                == .send:
                effects.noteWaiting(-1)
                for checker in checkers {
                    checker.released(since: held.primarySince, by: node, in: self)
                }
                visibleWrites?.released(held.shown, by: node, in: self)
                visibleWrites?.sent(held.shown, by: node, in: self)
                noteAcknowledged(held.written, by: node)
                answer(held.request, held.reply)
            case .close(let held), .write(let held):
                effects.noteWaiting(-1)
                answer(held.request, .closed)
            case .wait: break draining
            }
        }
        guard !process.held.isEmpty else { return }
        checkHeld(node, process, at: time + Self.heldCheckInterval)
    }

    private func checkHeld(_ node: SimNode, _ process: SimProcess, at time: Int64) {
        guard process.nextHeldCheck ?? .max > time else { return }
        process.nextHeldCheck = time
        schedule(.heldCheck, for: node, at: time)
    }
}
