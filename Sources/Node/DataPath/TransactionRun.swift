// `EXEC` in two passes. The commands on keys run first, under the locks of their partitions. The
// commands of the server run after the locks are released, and their replies are put in between. So
// none of them can wait for a lock that its own thread holds, or keep others from their keys.
// Scripts belong to the first pass.

import EmberCluster
import Keyspace
import RESPCodec

/// One execution of a transaction.
///
/// Reads and pops get an error when the replies have become too large, and slow reads also when the
/// time is over. Every other permitted write is executed.
struct TransactionRun {
    private let transaction: Transaction
    /// Of the writer before the transaction.
    private let version: RESPVersion
    private let byteLimit: Int
    /// Where the replies of the server's commands belong, as positions in the writer.
    private var gaps: [Int] = []
    /// For each gap, the end of the messages that scripts have published before it.
    private var messageEnds: [Int] = []
    private var scriptsLackMemory = false

    init(_ transaction: Transaction, _ reply: borrowing ReplyWriter) {
        self.transaction = transaction
        version = reply.version
        byteLimit = reply.byteLimit
    }

    /// Makes room in the memory for the scripts. Each of them decides what a lack of it means.
    ///
    /// - Returns: False if the transaction must wait for eviction.
    mutating func admitScripts(_ thread: some CommandThread) -> Bool {
        guard transaction.hasScripts, transaction.hasWrites else { return true }
        let admission = thread.admitGrowth(
            of: transaction.byteCount, in: transaction.routing.slot, mayNeedMore: false)
        scriptsLackMemory = admission == .refused
        return admission != .postponed
    }

    mutating func executeOnKeys(
        in unit: borrowing KeyspaceUnit, _ thread: some CommandThread, isOverdue: () -> Bool,
        into reply: inout ReplyWriter
    ) {
        defer { reply.byteLimit = byteLimit }
        let (now, routing) = (thread.wallMilliseconds, transaction.routing)
        let gate = thread.gate
        var (gaps, messageEnds) = ([Int](), [Int]())
        thread.scriptThread?.scriptRunner.beginTransaction(
            in: unit, of: transaction, lacksMemory: scriptsLackMemory)
        reply.array(transaction.count)
        transaction.forEach { id, frame in
            guard Self.isInUnit(id, thread) else {
                if let new = thread.protocolVersion(setBy: id, frame) { reply.version = new }
                thread.didSkip(id, frame)
                messageEnds.append(thread.scriptThread?.scriptRunner.messageEnd ?? 0)
                return gaps.append(reply.count)
            }
            let mark = reply.count
            defer { thread.didExecute(id, frame, reply: .init(rebasing: reply.bytes[mark...])) }
            guard Self.admits(id, frame, thread, isOverdue, into: &reply) else { return }
            defer { Self.checkSize(of: id, since: mark, &reply) }
            guard id.isExecutedByKeyspace else {
                return thread.executeOther(id, frame, into: &reply)
            }
            var slot = HashSlot(0)!
            if case .slot(let own) = routing, id.isKeyed { slot = own }
            var call = KeyspaceCall(
                id, frame, slot: slot, now: now, diskByteLimit: gate.diskByteLimit(for: id))
            call.tracker = thread.tracker
            unit.execute(call, into: &reply)
        }
        (self.gaps, self.messageEnds) = (gaps, messageEnds)
    }

    /// Fills the gaps that the first pass has left, and sends the messages of scripts in between.
    func executeOthers(
        _ thread: some CommandThread, isOverdue: () -> Bool, into reply: inout ReplyWriter
    ) {
        let scripts = thread.scriptThread
        scripts?.scriptRunner.endTransaction()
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
            if Self.admits(id, frame, thread, isOverdue, into: &reply) {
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

    /// Writes an error and returns false if the client has lost its right to the command, or
    /// the transaction cannot afford it any more.
    private static func admits(
        _ id: CommandID, _ frame: CommandFrame, _ thread: some CommandThread,
        _ isOverdue: () -> Bool, into reply: inout ReplyWriter
    ) -> Bool {
        if let refusal = thread.refusal(ofQueued: id, frame) {
            reply.error(text: refusal)
            return false
        }
        if id.isWrite || thread.commands[id].flags.contains(.fast) { return true }
        // A script may write, and has a time limit of its own.
        if thread.commands.script(of: id) != nil { return true }
        if reply.count > reply.byteLimit {
            reply.replaceOverflow(since: reply.count, isOfWrite: false)
            return false
        }
        guard isOverdue() else { return true }
        reply.error("ERR the transaction has taken too long; send this command outside of it")
        return false
    }

    private static func checkSize(of id: CommandID, since mark: Int, _ reply: inout ReplyWriter) {
        guard reply.hasOverflowed else { return }
        reply.replaceOverflow(since: mark, isOfWrite: id.isWrite)
        // Otherwise each further command could fill the room again.
        reply.byteLimit = 0
    }
}
