// `EXEC` in two passes. The commands on keys run first, under the locks of their partitions. The
// commands of the server run after the locks are released, and their replies are put in between. So
// none of them can wait for a lock that its own thread holds, or keep others from their keys.

import EmberCluster
import Keyspace
import RESPCodec

/// One execution of a transaction.
///
/// Every permitted write is executed. Reads get an error when the replies have become too large,
/// and slow reads also when the time is over.
struct TransactionRun {
    private let transaction: Transaction
    /// Of the writer before the transaction.
    private let version: RESPVersion
    private let byteLimit: Int
    /// Where the replies of the server's commands belong, as positions in the writer.
    private var gaps: [Int] = []

    init(_ transaction: Transaction, _ reply: borrowing ReplyWriter) {
        self.transaction = transaction
        version = reply.version
        byteLimit = reply.byteLimit
    }

    mutating func executeOnKeys(
        in unit: borrowing KeyspaceUnit, _ thread: some CommandThread, isOverdue: () -> Bool,
        into reply: inout ReplyWriter
    ) {
        defer { reply.byteLimit = byteLimit }
        let (now, routing) = (thread.wallMilliseconds, transaction.routing)
        let diskByteLimit = thread.gate.mayServe ? thread.gate.writeByteLimit : 0
        var gaps: [Int] = []
        reply.array(transaction.count)
        transaction.forEach { id, frame in
            guard id.isExecutedByKeyspace else {
                if let new = thread.protocolVersion(setBy: id, frame) { reply.version = new }
                thread.didSkip(id, frame)
                return gaps.append(reply.count)
            }
            let mark = reply.count
            defer { thread.didExecute(id, frame, reply: .init(rebasing: reply.bytes[mark...])) }
            guard Self.admits(id, frame, thread, isOverdue, into: &reply) else { return }
            var slot = HashSlot(0)!
            if case .slot(let own) = routing, id.isKeyed { slot = own }
            var call = KeyspaceCall(id, frame, slot: slot, now: now, diskByteLimit: diskByteLimit)
            call.tracker = thread.tracker
            unit.execute(call, into: &reply)
            Self.checkSize(of: id, since: mark, &reply)
        }
        self.gaps = gaps
    }

    /// Does nothing unless ``executeOnKeys(in:_:isOverdue:into:)`` has left gaps.
    func executeOthers(
        _ thread: some CommandThread, isOverdue: () -> Bool, into reply: inout ReplyWriter
    ) {
        guard let start = gaps.first else { return }
        defer { reply.byteLimit = byteLimit }
        let rest = Array(reply.bytes[start...])
        reply.truncate(to: start)
        reply.version = version
        var gap = 0
        transaction.forEach { id, frame in
            guard !id.isExecutedByKeyspace else { return }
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
