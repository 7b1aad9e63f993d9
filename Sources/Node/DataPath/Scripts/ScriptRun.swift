// The commands of one script. Each is checked as a client's command is, and executed in the unit of
// the script. All of them see the same time, so no key expires while the script runs.

import ClusterEngine
import EmberCluster
import Keyspace
import LuaSandbox
import RESPCodec

/// One execution of a script. `ScriptRun+Slots.swift` has the rules of the cluster.
final class ScriptRun: ScriptHost {
    /// The reason why a script ends early. All that it has done is undone then.
    enum Interruption {
        /// The request is executed again later.
        case waits(RequestWait)
        /// This error is the reply.
        case refused([UInt8])
        /// The script has locked one database and needs another. It restarts at once with all
        /// locked.
        case needsAllSlots
    }

    /// A `PUBLISH` or `SPUBLISH` that is deferred until the script or its transaction commits.
    struct Message {
        let id: CommandID
        let words: [[UInt8]]

        var byteCount: Int { words.reduce(ScriptRun.messageByteCount) { $0 + $1.count } }
    }

    /// Memory of a message beside its arguments, in bytes.
    private static let messageByteCount = 192

    let traits: ScriptTraits
    let thread: any ScriptThread
    /// The lease and routing as of the script's start. They are not refreshed while it runs.
    let gate: ServingGate
    let unit: ScriptUnit
    let isInTransaction: Bool
    /// Whether a client may send its request again if the script is undone.
    var mayRepeat: Bool
    /// The time that all commands of the script see, in Unix milliseconds.
    let now: Int64
    private let mayGiveWay: Bool
    private let commands: CommandTable
    private let runner: ScriptRunner
    private let watch: ScriptWatch
    private let tracker: Tracker

    /// The database that the script has selected; nil in the keyspace `slots`.
    private(set) var database: Database?
    /// Whether memory was short at the start.
    var lacksMemory = false
    /// The slot of the last command on keys, and whether this node may serve that slot.
    var current: (slot: HashSlot, verdict: ServingGate.Verdict)?
    /// Whether the script may use all slots of the node.
    var usesAllSlots: Bool
    /// The keys in slots that move key by key which were already checked, and may be used.
    var admittedKeys: Set<[UInt8]> = []
    var interruption: Interruption?
    /// Whether a limit of Lua or of the reply has ended the script after a write.
    var isStopped = false
    /// The size limit for each command's reply, which does not count against Lua's memory limit.
    var replyByteLimit = Int.max
    private(set) var hasWritten = false
    private var hasRead = false
    private(set) var messages: [Message] = []

    init(_ traits: ScriptTraits, _ runner: ScriptRunner, _ thread: any ScriptThread) {
        self.traits = traits
        self.thread = thread
        usesAllSlots = traits.has(.allowCrossSlotKeys)
        mayRepeat = runner.mayRepeat
        gate = thread.gate
        now = thread.wallMilliseconds
        commands = thread.commands
        unit = runner.unit
        watch = runner.watch
        tracker = thread.tracker
        self.runner = runner
        database = thread.database
        isInTransaction = runner.isInTransaction
        mayGiveWay = runner.mayGiveWay
    }

    // MARK: Lua's host

    func call(_ frame: CommandFrame, reply: inout ReplyWriter) -> ScriptVerdict {
        guard let id = commands.resolve(frame, into: &reply) else {
            refuseUnresolved(frame, into: &reply)
            return .proceed
        }
        let routing = commands.routing(of: frame, for: id, in: database)
        let isMessage = !id.isExecutedByKeyspace && commands[id].channels == .first
        guard allows(id, frame, isMessage: isMessage, into: &reply),
            admit(id, frame, at: routing, into: &reply)
        else {
            guard interruption == nil else { return .abort }
            thread.didReject(id, reply: reply.bytes)
            return .proceed
        }
        if id.isWrite, !watch.beginWriting() { return ScriptWatch.killed }
        reply.byteLimit = min(reply.byteLimit, replyByteLimit)
        thread.willCall()
        execute(id, frame, at: routing, isMessage: isMessage, into: &reply)
        thread.didCall(id, frame, reply: reply.bytes)
        if id.isWrite || isMessage, !count(isMessage: isMessage, into: &reply) {
            return .abort
        }
        // Lua's periodic hook may not run for a while, so check the time after a possibly slow
        // command.
        return id.mayTakeLong || !id.isKeyed ? poll() : .proceed
    }

    func permits(_ frame: CommandFrame) -> Bool? {
        var error = ReplyWriter(capacity: 64)
        if let id = commands.resolve(frame, into: &error) { return thread.permits(id, frame) }
        // A command with a wrong number of arguments would be refused.
        return commands.command(for: frame) == nil ? nil : false
    }

    func poll() -> ScriptVerdict {
        let verdict = watch.poll(mayGiveWay: mayGiveWay)
        if verdict == .abort { interruption = .waits(.links) }
        return verdict
    }

    func readClock() -> Double { Instant.zero.duration(to: thread.readClock()) / .seconds(1) }

    func log(_ level: ScriptLogLevel, _ message: UnsafeRawBufferPointer) {
        thread.log(level, message)
    }

    // MARK: Checks

    private func refuseUnresolved(_ frame: CommandFrame, into reply: inout ReplyWriter) {
        let spec = commands.command(for: frame)
        reply.removeAll()
        if let spec {
            reply.error(
                spec.isListed
                    ? "ERR Wrong number of args calling Redis command from script"
                    : "ERR This Redis command is not allowed from script")
        } else {
            reply.error("ERR Unknown Redis command called from script")
        }
        thread.didReject(spec?.id, reply: reply.bytes)
    }

    /// Whether this script may call the command at all. If not, the error is written.
    private func allows(
        _ id: CommandID, _ frame: CommandFrame, isMessage: Bool, into reply: inout ReplyWriter
    ) -> Bool {
        if commands.flags(of: id).contains(.noScript) {
            reply.error("ERR This Redis command is not allowed from script")
        } else if let refusal = thread.refusal(ofScripted: id, frame) {
            reply.error(text: refusal)
        } else if id.isWrite || isMessage, !traits.mayWrite {
            reply.error("ERR Write commands are not allowed from read-only scripts.")
        } else if id.isWrite, !id.isExecutedByKeyspace {
            reply.error("ERR This Redis command is not allowed from script")
        } else if id.mayBlock, commands[id].categories.contains(.stream), frame.hasBlockOption {
            let name = String(decoding: frame[0], as: UTF8.self)
            reply.error(text: "ERR \(name) command is not allowed with BLOCK option from scripts")
        } else if let refusal = runner.written.refusal(of: id, in: database) {
            reply.error(text: refusal)
            interruption = .refused(Array(reply.bytes))
        } else {
            return true
        }
        return false
    }

    /// Checks that the disk and the memory have room for a write. As in Redis, the memory limit
    /// applies only to the first write, because a later error would leave the script half done.
    func admitGrowth(
        _ write: WriteSize, mayNeedMemory: @autoclosure () -> Bool, into reply: inout ReplyWriter
    ) -> Bool {
        guard admitToDisk(write, into: &reply) else { return false }
        guard !hasWritten, lacksMemory, mayNeedMemory() else { return true }
        reply.refuseForFullMemory()
        return false
    }

    /// Checks that the disk has room for a write. On a full disk a script may remove keys. If it
    /// then adds some, it is undone, together with its transaction.
    private func admitToDisk(_ write: WriteSize, into reply: inout ReplyWriter) -> Bool {
        let isDiskFull = gate.writeByteLimit == 0
        guard isDiskFull || !hasWritten else { return true }
        var total = write
        if hasWritten { total.byteCount += unit.effectByteCount }
        switch gate.room(for: total) {
        case .enough: return true
        case .afterRewrite: return wait(for: .service, into: &reply)
        case .exhausted: reply.refuse(.diskFull)
        }
        if hasWritten || isInTransaction { interruption = .refused(Array(reply.bytes)) }
        return false
    }

    /// Charges an executed write or `PUBLISH` to the script's size budget.
    ///
    /// - Returns: False if the script has run out of its budget, and is interrupted.
    private func count(isMessage: Bool, into reply: inout ReplyWriter) -> Bool {
        if isMessage, let message = messages.last { unit.countMessage(of: message.byteCount) }
        let isRefused = reply.bytes.first == UInt8(ascii: "-")
        if !isRefused, !isMessage { hasWritten = true }
        // A script can handle the refusal of its first write, as in Redis.
        if isRefused, !hasWritten { unit.forgiveShortage() }
        guard let shortage = unit.shortage else { return true }
        reply.removeAll()
        if shortage == .effects {
            reply.error(
                """
                ERR the script was stopped and rolled back, because it writes too much data at \
                once
                """)
        } else {
            reply.refuse(for: shortage)
        }
        interruption = .refused(Array(reply.bytes))
        return false
    }

    /// As in Redis, a client may cache all declared keys of a script that has read something.
    func trackKeys(of frame: CommandFrame, count: Int, in slot: HashSlot) {
        guard tracker.cachesReads, hasRead else { return }
        unit.withUnit { unit in
            for position in 3..<3 + count {
                unit.trackRead(of: frame[position], in: slot, by: tracker)
            }
        }
    }

    // MARK: Executing

    /// Executes a command that has passed all checks. Blocking commands return at once.
    private func execute(
        _ id: CommandID, _ frame: CommandFrame, at routing: KeyRouting, isMessage: Bool,
        into reply: inout ReplyWriter
    ) {
        if isMessage {
            messages.append(Message(id: id, words: (0..<frame.count).map { Array(frame[$0]) }))
            return reply.integer(thread.receiverCount(id, frame))
        }
        guard id.isExecutedByKeyspace else {
            thread.executeScripted(id, frame, holdsKeys: unit.scope != nil, into: &reply)
            database = thread.database
            return
        }
        var call = KeyspaceCall(
            id, frame, slot: routing.slot ?? HashSlot(0)!, in: database, now: now,
            diskByteLimit: gate.diskByteLimit(for: id))
        call.tracker = tracker
        call.isScripted = true
        if !id.isWrite { hasRead = true }
        if routing == .anywhere {
            call.flushReport = thread.flushReport
            unit.executeWithoutKeys(call, into: &reply)
        } else {
            unit.execute(call, into: &reply)
        }
    }
}
