// `EXEC` runs in two passes. Commands on keys and scripts run first, under the locks of their
// partitions. The server's commands run after the locks are released, and their replies are
// inserted in the right order. So a server command never waits for a lock that its own thread
// holds, and never keeps other clients from their keys.

import EmberCluster
import Keyspace
import RESPCodec

/// One execution of a transaction.
///
/// A read gets an error when the replies have become too large, and a slow one also when the time
/// is over. The writes are executed all or none: if the budget refuses one, the others are undone.
struct TransactionRun {
    private let transaction: Transaction
    /// Nil if the transaction neither runs nor loads a script.
    private let runner: ScriptRunner?
    /// The protocol version and the size limit of the reply writer before the transaction.
    private let version: RESPVersion
    private let byteLimit: Int
    /// Where the replies of the server's commands belong, as positions in the writer.
    private var gaps: [Int] = []
    /// For each deferred server command, the end index of the Pub/Sub messages that scripts queued
    /// before it.
    private var messageEnds: [Int] = []
    /// Undoes the writes if one of them is refused; nil if no write can be refused.
    private var savepoint: Savepoint?
    /// All commands see this time, in Unix milliseconds.
    private var now: Int64 = 0
    private var scriptsLackMemory = false
    private var written = WrittenDatabase()

    init(_ transaction: Transaction, _ thread: some CommandThread, _ reply: borrowing ReplyWriter) {
        runner = transaction.hasServerCommandsInUnit ? thread.scriptThread?.scriptRunner : nil
        self.transaction = transaction
        version = reply.version
        byteLimit = reply.byteLimit
    }

    /// Frees memory for the scripts. If memory stays short, each script decides whether it can run.
    ///
    /// - Returns: False if the transaction must wait for eviction.
    mutating func admitScripts(_ thread: some CommandThread) -> Bool {
        guard transaction.hasScripts, transaction.hasWrites else { return true }
        let admission = thread.admitGrowth(
            of: transaction.byteCount, in: transaction.writtenSlot, mayNeedMore: false)
        scriptsLackMemory = admission == .refused
        return admission != .postponed
    }

    /// The first pass: executes the commands on keys and the scripts.
    ///
    /// - Returns: False if a slow script was undone to let another thread run. The whole
    ///   transaction is then undone, and must run again.
    mutating func executeOnKeys(
        in unit: borrowing KeyspaceUnit, _ thread: some CommandThread, isOverdue: () -> Bool,
        into reply: inout ReplyWriter
    ) -> Bool {
        defer { reply.byteLimit = byteLimit }
        let runner = runner
        if transaction.needsSavepoint {
            let byteCount = transaction.byteCount
            savepoint =
                thread.scriptThread?.scriptRunner.savepoint(forTransactionOf: byteCount)
                ?? Savepoint(
                    UnitBudget(
                        requestByteCount: byteCount, effectByteLimit: UnitBudget.effectByteLimit))
        }
        runner?.beginTransaction(
            in: unit, savepoint: savepoint, of: transaction, lacksMemory: scriptsLackMemory)
        let start = reply.count
        let transaction = transaction
        now = thread.wallMilliseconds
        let gate = thread.gate
        let database = thread.database
        var failure: [UInt8]?
        reply.array(transaction.count)
        transaction.forEach { id, frame in
            guard failure == nil, runner?.hasGivenWay != true else { return }
            guard Self.isInUnit(id, thread) else { return skip(id, frame, thread, into: &reply) }
            let mark = reply.count
            let isWhole = execute(id, frame, in: unit, gate, thread, isOverdue, into: &reply)
            guard runner?.hasGivenWay != true else { return }
            thread.didExecute(id, frame, reply: .init(rebasing: reply.bytes[mark...]))
            if !isWhole { failure = Array(reply.bytes[mark...]) }
        }
        guard runner?.hasGivenWay != true else {
            undo(in: unit, thread, selecting: database, since: start, &reply)
            return false
        }
        if failure == nil, savepoint != nil { failure = Self.refusalOfReplies(&reply) }
        if let failure {
            undo(in: unit, thread, selecting: database, since: start, &reply)
            reply.raw("-EXECABORT Transaction discarded because of: ")
            failure.dropFirst().withUnsafeBytes { reply.raw($0) }
        } else {
            savepoint?.commit(in: unit)
            thread.commitActions?.run()
        }
        return true
    }

    /// Defers a server command until the locks are released, and notes where its reply belongs.
    private mutating func skip(
        _ id: CommandID, _ frame: CommandFrame, _ thread: some CommandThread,
        into reply: inout ReplyWriter
    ) {
        if let new = thread.protocolVersion(setBy: id, frame) { reply.version = new }
        thread.didSkip(id, frame)
        messageEnds.append(runner?.messageEnd ?? 0)
        gaps.append(reply.count)
    }

    /// Executes one command of the first pass.
    ///
    /// - Returns: False if the transaction must be aborted. The command's reply is the reason.
    private mutating func execute(
        _ id: CommandID, _ frame: CommandFrame, in unit: borrowing KeyspaceUnit,
        _ gate: ServingGate, _ thread: some CommandThread, _ isOverdue: () -> Bool,
        into reply: inout ReplyWriter
    ) -> Bool {
        let mark = reply.count
        guard admits(id, frame, thread, isOverdue, into: &reply) else { return true }
        let isSlow = id.mayTakeLong || transaction.isHuge
        if savepoint != nil, id.isKeyspaceWrite, isSlow, isOverdue() {
            reply.error("ERR the transaction has taken too long; split it into smaller ones")
            return false
        }
        let database = thread.database
        if let refusal = written.refusal(of: id, in: database) {
            reply.error(text: refusal)
            return false
        }
        if id.isExecutedByKeyspace {
            let slot = transaction.maySelect ? database?.slot : transaction.routing.slot
            var call = KeyspaceCall(
                id, frame, slot: (id.isKeyed ? slot : nil) ?? HashSlot(0)!, in: database, now: now,
                diskByteLimit: gate.diskByteLimit(for: id))
            call.tracker = thread.tracker
            if !id.isKeyed { call.flushReport = thread.flushReport }
            if let savepoint {
                savepoint.execute(call, in: unit, into: &reply)
            } else {
                unit.execute(call, into: &reply)
            }
        } else {
            runner?.written = written
            thread.executeOther(id, frame, into: &reply)
            written = runner?.written ?? written
        }
        let isReplyLost = reply.hasOverflowed && id.isWrite
        if isReplyLost, savepoint != nil { reply.refuseForSize() }
        Self.checkSize(of: id, since: mark, &reply)
        guard let savepoint else { return true }
        guard let shortage = savepoint.budget.shortage else {
            return !isReplyLost && !savepoint.isAbandoned
        }
        reply.truncate(to: mark)
        reply.refuse(for: shortage)
        return false
    }

    /// Returns an error if the replies do not fit. The writes must then be undone, because the
    /// client would never see the values that they removed.
    private static func refusalOfReplies(_ reply: inout ReplyWriter) -> [UInt8]? {
        guard !reply.admitsRemoval() else { return nil }
        let mark = reply.count
        reply.replaceOverflow(since: mark, isOfWrite: true)
        return Array(reply.bytes[mark...])
    }

    /// Undoes writes, messages, replies and `SELECT`s. The server's commands are then not executed.
    private mutating func undo(
        in unit: borrowing KeyspaceUnit, _ thread: some CommandThread,
        selecting database: Database?, since start: Int, _ reply: inout ReplyWriter
    ) {
        savepoint?.undo(in: unit)
        thread.commitActions?.discard()
        runner?.discardMessages()
        if let database { thread.select(database) }
        gaps = []
        reply.version = version
        reply.truncate(to: start)
    }

    /// The second pass: executes the deferred server commands, and publishes the Pub/Sub messages
    /// of scripts in their order between them.
    func executeOthers(
        _ thread: some CommandThread, isOverdue: () -> Bool, into reply: inout ReplyWriter
    ) {
        guard runner != nil || !gaps.isEmpty else { return }
        let scripts = thread.scriptThread
        runner?.endTransaction()
        defer { if let scripts { scripts.scriptRunner.publishMessages(scripts) } }
        guard let start = gaps.first else { return }
        defer { reply.byteLimit = byteLimit }
        let rest = Array(reply.bytes[start...])
        reply.truncate(to: start)
        reply.version = version
        var gap = 0
        transaction.forEach { id, frame in
            guard !Self.isInUnit(id, thread) else { return }
            if let scripts { scripts.scriptRunner.publishMessages(upTo: messageEnds[gap], scripts) }
            let mark = reply.count
            if admits(id, frame, thread, isOverdue, into: &reply) {
                thread.executeOther(id, frame, into: &reply)
                Self.checkSize(of: id, since: mark, &reply)
            }
            thread.didExecute(id, frame, reply: .init(rebasing: reply.bytes[mark...]))
            let end = gap + 1 < gaps.count ? gaps[gap + 1] - start : rest.count
            rest[(gaps[gap] - start)..<end].withUnsafeBytes { reply.raw($0) }
            gap += 1
        }
    }

    private static func isInUnit(_ id: CommandID, _ thread: some CommandThread) -> Bool {
        id.isExecutedByKeyspace || thread.commands[id].inTransaction == .inUnit
    }

    /// Writes an error and returns false if the client has lost its permission for the command, or
    /// if the transaction has exceeded its limit of time or reply size.
    private func admits(
        _ id: CommandID, _ frame: CommandFrame, _ thread: some CommandThread,
        _ isOverdue: () -> Bool, into reply: inout ReplyWriter
    ) -> Bool {
        if let refusal = thread.refusal(ofQueued: id, frame) {
            reply.error(text: refusal)
            return false
        }
        if id.isWrite { return true }
        if thread.commands[id].flags.contains(.fast), !transaction.isHuge { return true }
        // A script may write, and has a time limit of its own.
        if thread.commands.script(of: id) != nil { return true }
        if reply.count > reply.byteLimit {
            reply.replaceOverflow(since: reply.count, isOfWrite: false)
            return false
        }
        guard isOverdue() else { return true }
        reply.error(
            """
            ERR the transaction has taken too long, so this command was skipped; send it outside \
            MULTI/EXEC
            """)
        return false
    }

    private static func checkSize(of id: CommandID, since mark: Int, _ reply: inout ReplyWriter) {
        guard reply.hasOverflowed else { return }
        reply.replaceOverflow(since: mark, isOfWrite: id.isWrite)
        // Set the limit to 0, or each further command could fill the reply buffer up to the limit
        // again.
        reply.byteLimit = 0
    }
}
