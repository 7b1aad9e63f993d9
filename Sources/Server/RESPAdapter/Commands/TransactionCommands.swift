// The connection's side of transactions. What they mean is decided by `ClientSession`.

import DataPath
import EmberCluster
import HostSystem
import Keyspace
import RESPCodec
import Synchronization

extension RESPConnection {
    /// The client's session, which begins now if it has none yet.
    private var session: ClientSession {
        if let session = state.pointee.session { return session }
        let session = ClientSession()
        state.pointee.session = session
        return session
    }

    /// Executes one of the commands that begin, end or control a transaction.
    func executeSession(_ id: CommandID, _ frame: CommandFrame, into reply: inout ReplyWriter) {
        switch id.server {
        case .multi: session.begin(into: &reply)
        case .exec: executeTransaction(into: &reply)
        case .discard: session.discard(self, into: &reply)
        case .watch:
            if mustWait { return postpone() }
            dependOnOpenSlots()
            // A few keys can always be watched, whatever other clients hold.
            let room = isTotalUsedUp ? 16 << 10 : ClientSession.watchByteLimit
            session.watch(frame, byteLimit: room, self, into: &reply)
        case .unwatch:
            state.pointee.session?.unwatch(self)
            reply.ok()
        default: preconditionFailure("\(id) is no command of a session")
        }
        if !state.pointee.isInExec { noteTransaction() }
    }

    /// A command between `MULTI` and `EXEC`.
    @inline(never)
    func executeInTransaction(_ id: CommandID, _ frame: CommandFrame) {
        if mustWaitForSlots(id, frame) { return postpone() }
        if id.server == .exec, mustThrottle(id) { return throttle() }
        let shared = thread.state
        switch id.server {
        case .multi, .exec, .discard, .watch, .quit, .reset:
            executeHere(id, frame, into: &shared.pointee.reply)
            // Short requests that may execute many commands, or release many keys.
            shared.pointee.gate.nextRefresh = 0
        default:
            if mustWait, id.isKeyed || id.touchesAllKeys { return postpone() }
            let room = isTotalUsedUp ? 0 : server.settings.heldInputLimit
            if id.isKeyed { dependOnOpenSlots() }
            session.queue(id, frame, byteLimit: room, self, into: &shared.pointee.reply)
            noteTransaction()
        }
    }

    private func executeTransaction(into reply: inout ReplyWriter) {
        if mustWait, session.transaction?.needsKeys == true { return postpone() }
        if session.transaction?.room(at: gate) == .afterRewrite { return postpone() }
        if !session.readsCopy(self) { thread.state.pointee.dependsOnKeys = true }
        let hasWrites = session.transaction?.hasWrites == true
        let mark = reply.count
        let deadline = gate.refreshedAt.advanced(by: server.settings.transactionTimeLimit)
        session.execute(self, isOverdue: { NodeClock.now() >= deadline }, into: &reply)
        if hasWrites { noteWrite(reply.bytes, since: mark) }
    }

    /// A command could not be read, or was `EXEC` with arguments. The error is written from `mark`
    /// on.
    func abortTransaction(_ frame: CommandFrame, since mark: Int) {
        if CommandTable.standard.command(named: frame[0])?.server == .exec {
            thread.state.pointee.reply.truncate(to: mark)
            session.refuseExec(self, into: &thread.state.pointee.reply)
        } else {
            state.pointee.session?.abort()
        }
        noteTransaction()
    }

    /// Ends transaction and watches: the client goes, or begins anew.
    func endSession() {
        guard let session = state.pointee.session else { return }
        session.reset(self)
        noteTransaction()
    }

    /// Brings up to date what others see of the transaction.
    private func noteTransaction() {
        let transaction = state.pointee.session?.transaction
        state.pointee.isInTransaction = transaction != nil
        info.transactionLength.store(transaction?.count ?? -1, ordering: .relaxed)
        let size = state.pointee.session?.byteCount ?? 0
        server.heldBytes.wrappingAdd(size - state.pointee.transactionBytes, ordering: .relaxed)
        state.pointee.transactionBytes = size
    }
}

extension RESPConnection: CommandThread {
    var gate: ServingGate { thread.state.pointee.gate }
    var keyspace: NodeKeyspace { server.keyspace }
    var wallMilliseconds: Int64 { thread.state.pointee.wallMilliseconds }
    var isAsking: Bool { state.pointee.isAsking }
    var readsCopies: Bool { state.pointee.readsCopies }

    func executeOther(_ id: CommandID, _ frame: CommandFrame, into reply: inout ReplyWriter) {
        let mark = reply.count
        state.pointee.isInExec = true
        executeHere(id, frame, into: &reply)
        state.pointee.isInExec = false
        // The command wanted to answer later.
        if reply.count == mark, !reply.hasOverflowed {
            reply.error("ERR Command not allowed inside a transaction")
        }
    }
}
