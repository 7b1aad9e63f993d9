// `EVAL`, `EVALSHA`, `FCALL` and their `_RO` forms, with the replies and the order of checks of
// Redis 7.0 (see "Scripts" in DataPath/DESIGN.md). `ScriptRun` executes the commands of one script.

import ClusterEngine
package import EmberCluster
package import Keyspace
import LuaSandbox
package import RESPCodec

/// Runs the scripts of one I/O thread. The writes of each script are replicated as one atomic unit.
///
/// Owner: that thread.
package final class ScriptRunner {
    /// The maximum bytes of writes and Pub/Sub messages of one script, which is undone if it
    /// exceeds them.
    package var effectByteLimit = UnitBudget.effectByteLimit

    let unit: ScriptUnit
    let watch: ScriptWatch
    /// The database that the present script, or its transaction, has written to.
    var written = WrittenDatabase()
    private let registry: ScriptRegistry
    private let catalog: ScriptCatalog
    private let transactionSavepoint = Savepoint()
    /// Whether memory was short when the present `EXEC` began; nil outside of `EXEC`.
    private var transactionLacksMemory: Bool?
    /// Whether the current `EXEC` was admitted as a write, so that its scripts may write.
    private var transactionMayWrite = false
    /// Whether a client may resend the request if a script is undone. False in a transaction with
    /// other commands, because the client would repeat those too.
    private(set) var mayRepeat = true
    /// Whether a slow script may be undone and rerun to let another thread lock its partition.
    /// False in a transaction whose writes cannot be undone, or that has already been rerun.
    private(set) var mayGiveWay = true
    /// Whether a script of the present transaction was undone to let another thread run.
    private(set) var hasGivenWay = false
    /// The Pub/Sub messages of finished scripts. They are published once the writes are committed.
    private var messages: ArraySlice<ScriptRun.Message> = []
    /// How many ``CommitActions`` the transaction had before the present script.
    private var earlierActionCount = 0

    /// - Parameter seed: For `math.random`.
    package init(_ serving: ServingState, _ partitions: any LockablePartitions, seed: UInt64) {
        registry = serving.scripts
        unit = ScriptUnit(partitions)
        watch = ScriptWatch(serving.scripts)
        catalog = ScriptCatalog(serving, seed: seed)
    }

    var isInTransaction: Bool { transactionLacksMemory != nil }
    /// The end index of the messages that finished scripts have queued so far.
    var messageEnd: Int { messages.endIndex }

    // MARK: Requests

    /// Runs the script of a request and writes its reply, or makes the request wait.
    ///
    /// - Returns: Where the declared keys are.
    @discardableResult
    package func execute(
        _ id: CommandID, _ frame: CommandFrame, _ thread: any ScriptThread,
        into reply: inout ReplyWriter
    ) -> KeyRouting {
        let routing = thread.commands.routing(of: frame, for: id, in: thread.database)
        execute(id, frame, at: routing, thread, holdingAll: false, into: &reply)
        return routing
    }

    /// Makes one attempt to run the script.
    ///
    /// - Parameter holdingAll: Whether to lock all databases, because an earlier attempt needed
    ///   several.
    private func execute(
        _ id: CommandID, _ frame: CommandFrame, at routing: KeyRouting, _ thread: any ScriptThread,
        holdingAll: Bool, into reply: inout ReplyWriter
    ) {
        let commands = thread.commands
        guard let naming = commands.script(of: id) else {
            preconditionFailure("\(id) runs no script")
        }
        guard registry.isEnabled else { return reply.error(text: ScriptRegistry.disabledError) }
        guard !watch.isOverdue else {
            return reply.error(
                "ERR an earlier script in this transaction has exceeded the time limit")
        }
        let target = catalog.find(frame[1], as: naming)
        let traits = ScriptTraits(
            flags: target.flags, isReadOnlyCommand: commands.flags(of: id).contains(.readOnly))
        let run = ScriptRun(traits, self, thread)
        let database = run.database
        if holdingAll { run.usesAllSlots = true }
        if !isInTransaction { written = WrittenDatabase() }
        unit.begin(
            with: UnitBudget(requestByteCount: frame.byteCount, effectByteLimit: effectByteLimit))
        watch.begin(frame, isFunction: naming == .function, on: thread)
        earlierActionCount = thread.commitActions?.count ?? 0
        if run.admitRequest(at: routing, into: &reply),
            let keyCount = Self.keyCount(of: frame, naming, target, into: &reply),
            admitWrites(of: run, frame, at: routing, into: &reply)
        {
            start(target, as: run, id, frame, keyCount: keyCount, at: routing, into: &reply)
        }
        if let database, database != run.database { thread.select(database) }
        finish(run, into: &reply)
        if case .needsAllSlots = run.interruption {
            execute(id, frame, at: routing, thread, holdingAll: true, into: &reply)
        }
    }

    /// `SCRIPT LOAD script`
    package func load(
        _ frame: CommandFrame, _ thread: any ScriptThread, into reply: inout ReplyWriter
    ) {
        guard registry.isEnabled else { return reply.error(text: ScriptRegistry.disabledError) }
        let target = catalog.find(frame[2], as: .source)
        let user = thread.userName
        watch.begin(frame, isFunction: false, on: thread)
        if let error = catalog.prepare(target, named: frame[2], isLoaded: true, for: user, watch) {
            reply.error(text: error)
        } else if case .script(let digest, _) = target {
            digest.withDigits { reply.bulk($0) }
        }
        watch.end(keepingTime: isInTransaction)
        catalog.finish(for: user)
    }

    /// `SCRIPT FLUSH`. The other threads free their Lua states at their next script.
    package func flush() {
        registry.cache.removeAll()
        catalog.followCache()
    }

    // MARK: Transactions

    /// Returns the traits of a queued script, as far as they are known now.
    func traits(of spec: CommandSpec, _ frame: CommandFrame) -> ScriptTraits? {
        spec.script.map {
            ScriptTraits(
                flags: catalog.find(frame[1], as: $0).flags,
                isReadOnlyCommand: spec.flags.contains(.readOnly))
        }
    }

    /// The savepoint for a transaction of this thread, with or without scripts. It keeps its memory
    /// from one to the next.
    func savepoint(forTransactionOf byteCount: Int) -> Savepoint {
        transactionSavepoint.renew(
            with: UnitBudget(requestByteCount: byteCount, effectByteLimit: effectByteLimit))
        return transactionSavepoint
    }

    /// Makes the following scripts part of the transaction, until ``endTransaction()``.
    func beginTransaction(
        in held: borrowing KeyspaceUnit, savepoint: Savepoint?, of transaction: Transaction,
        lacksMemory: Bool
    ) {
        transactionMayWrite = transaction.hasWrites
        transactionLacksMemory = lacksMemory
        mayRepeat = transaction.count == 1
        let canUndo = mayRepeat || savepoint != nil || !transaction.hasWrites
        mayGiveWay = canUndo && !transaction.hasGivenWay
        unit.join(held, savepoint: savepoint)
    }

    /// Call this after the transaction has released its locks. The scripts' messages stay queued.
    func endTransaction() {
        guard transactionLacksMemory.take() != nil else { return }
        mayRepeat = true
        mayGiveWay = true
        hasGivenWay = false
        unit.leave()
        watch.end(keepingTime: false)
    }

    /// Publishes the queued messages up to an earlier ``messageEnd``, or all if `end` is nil.
    func publishMessages(upTo end: Int? = nil, _ thread: any ScriptThread) {
        guard !messages.isEmpty else { return }
        while messages.startIndex < end ?? messages.endIndex {
            let message = messages.removeFirst()
            withCommandFrame(message.words) { thread.publish(message.id, $0) }
        }
        if messages.isEmpty { discardMessages() }
    }

    /// Drops the queued messages, because their transaction is undone.
    func discardMessages() { messages = [] }

    // MARK: Steps

    /// Parses `numkeys`. Writes an error and returns nil if it is invalid or the script is unknown.
    private static func keyCount(
        of frame: CommandFrame, _ naming: ScriptNaming, _ target: ScriptCatalog.Target,
        into reply: inout ReplyWriter
    ) -> Int? {
        let count = parseDecimal(frame[2])
        let isValid = count.map { $0 >= 0 && $0 <= frame.count - 3 } == true
        if case .missing(let error) = target, isValid || naming == .function {
            reply.error(text: error)
        } else if let count {
            if isValid { return Int(count) }
            reply.error(
                count < 0
                    ? "ERR Number of keys can't be negative"
                    : "ERR Number of keys can't be greater than number of args")
        } else {
            reply.error(
                naming == .function
                    ? "ERR Bad number of keys provided"
                    : "ERR value is not an integer or out of range")
        }
        return nil
    }

    /// Checks that the script's flags allow it to run now, and evicts keys to make room for its
    /// writes. Nothing can be evicted once the script runs.
    private func admitWrites(
        of run: ScriptRun, _ frame: CommandFrame, at routing: KeyRouting,
        into reply: inout ReplyWriter
    ) -> Bool {
        let traits = run.traits
        if traits.has(.noCluster), run.database == nil {
            reply.error("ERR Can not run script on cluster, 'no-cluster' flag is set.")
            return false
        }
        if traits.declaresWrites, traits.isReadOnlyCommand {
            reply.error("ERR Can not execute a script with write flag using *_ro command.")
            return false
        }
        guard traits.mayWrite else { return true }
        if isInTransaction, !transactionMayWrite {
            reply.error(
                "ERR The function was replaced after it was queued, and is no longer read-only")
            return false
        }
        var memory: Admission = transactionLacksMemory == true ? .refused : .admitted
        if !isInTransaction {
            if run.thread.pausesWrites { return run.wait(for: .pause, into: &reply) }
            if run.gate.isThrottled { return run.wait(for: .links, into: &reply) }
            memory = run.thread.admitGrowth(
                of: frame.byteCount, in: routing.slot, mayNeedMore: false)
        }
        if memory == .postponed { return run.wait(for: .service, into: &reply) }
        run.lacksMemory = memory == .refused && !traits.has(.allowOOM)
        guard traits.declaresWrites else { return true }
        if run.gate.routing.isReplica, routing == .anywhere {
            reply.refuse(.readOnly)
            return false
        }
        // Admit the script as a deletion, because it may only remove keys. Its commands are checked
        // one by one later.
        let write = WriteSize(byteCount: frame.byteCount, .deletes)
        return run.admitGrowth(write, mayNeedMemory: true, into: &reply)
    }

    /// Compiles the script before any partition is locked, and runs it.
    private func start(
        _ target: ScriptCatalog.Target, as run: ScriptRun, _ id: CommandID, _ frame: CommandFrame,
        keyCount: Int, at routing: KeyRouting, into reply: inout ReplyWriter
    ) {
        let user = run.thread.userName
        defer { catalog.finish(for: user) }
        if let error = catalog.prepare(target, named: frame[1], for: user, watch) {
            return reply.error(text: error)
        }
        if let slot = routing.slot, !run.enter(slot, declaring: frame, keyCount, into: &reply) {
            return
        }
        run.thread.willRun(id, frame)
        // Allow at least 1 MiB: a transaction whose replies have overflowed has a limit of 0, but
        // its scripts may still read.
        run.replyByteLimit = max(1 << 20, reply.byteLimit)
        let request = ScriptRequest(
            frame, keyCount: keyCount, version: reply.version,
            replyByteLimit: max(0, reply.byteLimit - reply.count))
        guard let outcome = catalog.run(target, request, host: run) else {
            return reply.error("ERR Function not found")
        }
        if let slot = routing.slot { run.trackKeys(of: frame, count: keyCount, in: slot) }
        if outcome.status == .commandError { run.thread.repeatError() }
        let mark = reply.count
        if run.hasWritten, !reply.admitsRemoval(adding: outcome.reply.count) {
            // The reply does not fit, so undo the script: the client would never learn its result.
            reply.replaceOverflow(since: mark, isOfWrite: true)
            run.isStopped = true
        } else {
            reply.raw(outcome.reply)
            run.isStopped = run.hasWritten && outcome.status == .stopped
        }
    }

    /// Commits or undoes the writes of the script.
    private func finish(_ run: ScriptRun, into reply: inout ReplyWriter) {
        let thread = run.thread
        reply.dependOnAllWrites()
        if run.interruption != nil || run.isStopped || watch.isOverdue {
            unit.undo()
            thread.commitActions?.discard(keeping: earlierActionCount)
        } else {
            unit.commit()
            if run.hasWritten { thread.acknowledgeWrite() }
            if !run.messages.isEmpty { messages += run.messages }
            if !isInTransaction { thread.commitActions?.run() }
        }
        if !isInTransaction { unit.release() }
        watch.end(keepingTime: isInTransaction)
        switch run.interruption {
        case .waits where isInTransaction: hasGivenWay = true
        case .waits(let reason): thread.wait(for: reason)
        case .needsAllSlots: break
        case .refused(let error): error.withUnsafeBytes { reply.raw($0) }
        case nil: if !isInTransaction { publishMessages(thread) }
        }
    }
}

extension KeyRouting {
    /// The slot of the request's keys; nil if it has no keys, or keys of several slots.
    package var slot: HashSlot? { if case .slot(let slot) = self { slot } else { nil } }
}
