// Counts the commands of a connection. No handler takes part, so a new command needs only its row.
//
// As in Redis, a call is *rejected* if it gets an error before it is executed, and has *failed* if
// its execution ends with one. A queued command counts when `EXEC` executes it.

import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import NIOCore
import RESPCodec
import Synchronization

/// What the statistics and the monitors know of the present command before it has its reply.
struct CallState {
    /// A command that answers later. It is counted when it has its reply.
    struct LateCall {
        let id: CommandID
        let startedAt: Instant
        /// For the command log. The request is gone by then.
        let command: LoggedCommand
    }

    private var isErrorCounted = false
    private var isMonitored = false
    private var late: LateCall?
    private var lateCommands: [CommandID] = []
    /// Since when a request or a reply has waited for a lease, a slot or room.
    var awaitsServiceSince = Instant.zero
    /// Since when the limit on wrong passwords has held a login back; nil if it does not.
    var loginDelayedSince: Instant?

    /// The error of the present script is one that its command has counted.
    mutating func noteErrorCounted() { isErrorCounted = true }

    /// The command ends with an error. Returns whether that is counted already.
    mutating func takeCountedError() -> Bool { exchange(&isErrorCounted, with: false) }

    /// Monitors have seen the command when it blocked.
    mutating func noteMonitored() { isMonitored = true }

    /// The command ends. Returns whether monitors have seen it.
    mutating func takeMonitored(_ id: CommandID) -> Bool {
        exchange(&isMonitored, with: false) && id.mayBlock
    }

    mutating func beginLate(_ call: LateCall) { late = call }

    /// The command is part of a transaction that answers later.
    mutating func addLateCommand(_ id: CommandID) { lateCommands.append(id) }

    /// - Returns: The call, and the commands of its transaction; nil if none answers later.
    mutating func endLate() -> (call: LateCall, commands: [CommandID])? {
        late.take().map { ($0, exchange(&lateCommands, with: [])) }
    }
}

extension RESPConnection {
    // MARK: Bytes

    @inline(__always)
    func countInput(_ byteCount: Int) {
        info.meter.advance(to: thread.gate.refreshedAt)
        info.meter.addInput(byteCount)
        thread.counters.add(1, to: .reads)
        thread.counters.add(byteCount, to: .inputBytes)
        thread.counters.note(
            byteCount &+ backlog.readableBytes, in: .input, at: thread.gate.refreshedAt)
    }

    @inline(__always)
    func countOutput(_ byteCount: Int) {
        info.meter.addOutput(byteCount)
        thread.counters.add(1, to: .writes)
        thread.counters.add(byteCount, to: .outputBytes)
        thread.counters.note(
            byteCount &+ outbound.heldByteCount &+ memory.outputBytes,
            in: .output, at: thread.gate.refreshedAt)
    }

    // MARK: Commands

    /// Counts a batch that has ended.
    @inline(__always)
    func countBatch(_ load: ClientLoad) {
        thread.counters.add(load.commands, to: .commands)
        info.touch(lastCommand, at: thread.gate.refreshedAt)
        info.meter.advance(to: thread.gate.refreshedAt)
        info.meter.addCommands(load.commands, nanoseconds: Int64(load.nanoseconds))
    }

    /// Counts a request whose reply begins at `mark`.
    ///
    /// - Parameters:
    ///   - id: Nil if the request fits no row of the table.
    ///   - byteCount: Of the request.
    @inline(__always)
    func countRequest(
        _ id: CommandID?, _ frame: CommandFrame, of byteCount: Int,
        _ replies: UnsafeRawBufferPointer, since mark: Int,
        nanoseconds: Int64
    ) {
        if let slot = thread.timedSlot.take() { thread.counters.addTime(nanoseconds, to: slot) }
        // One comparison finds a large request, a large reply and a missing reply: the bits of two
        // sizes together are at least the larger size, and a missing reply sets all bits.
        let sizes = UInt(bitPattern: byteCount | (replies.count &- mark &- 1))
        guard let id, nanoseconds < thread.unusual.nanoseconds, sizes < thread.unusual.byteCount,
            replies[mark] != UInt8(ascii: "-"), !isInTransaction
        else {
            let reply = UnsafeRawBufferPointer(rebasing: replies[mark...])
            return countUnusualCall(id, frame, reply: reply, nanoseconds: nanoseconds)
        }
        thread.counters.addCall(of: id, nanoseconds: nanoseconds)
    }

    @inline(never)
    private func countUnusualCall(
        _ id: CommandID?, _ frame: CommandFrame, reply: UnsafeRawBufferPointer, nanoseconds: Int64
    ) {
        closeIfAtWrongNode(after: reply)
        guard let id else { return countRejection(of: Self.command(named: frame), reply) }
        if isInTransaction, ServerCommand.table[id].inTransaction != .immediate {
            countRejection(of: id, reply)
        } else if inbound.isWaiting, !blocked.isBlocked {
            showToMonitors(id, frame)
            let start = NodeClock.now().advanced(by: .nanoseconds(-nanoseconds))
            calls.beginLate(
                .init(id: id, startedAt: start, command: describe(id, frame)))
        } else {
            countCall(id, frame, reply: reply, nanoseconds: nanoseconds)
        }
    }

    /// Counts a command that was not queued, and does not answer later.
    func countCall(
        _ id: CommandID, _ frame: CommandFrame, reply: UnsafeRawBufferPointer, nanoseconds: Int64
    ) {
        var code = Self.errorCode(of: reply)
        if code != nil, calls.takeCountedError() {
            thread.counters.increment(.failed, of: id)
            code = nil
        }
        if let code, Self.isRejection(code, reply) {
            // Monitors have seen `MULTI`, so they see the end of the transaction too.
            if id == .exec, code != "NOAUTH" { showToMonitors(id, frame) }
            _ = calls.takeMonitored(id)
            return countRejection(of: id, reply)
        }
        showToMonitors(id, frame)
        countExecution(of: id, nanoseconds: nanoseconds, errorCode: code)
        let size = UInt(max(frame.requestByteCount, reply.count))
        guard nanoseconds >= thread.unusual.nanoseconds || size > thread.unusual.byteCount else {
            return
        }
        logCall(id, frame, replyByteCount: reply.count, nanoseconds: nanoseconds)
    }

    /// Counts a command that a script has executed.
    func countScripted(_ id: CommandID, _ frame: CommandFrame, reply: UnsafeRawBufferPointer) {
        let nanoseconds = thread.timer.endCall()
        countExecution(of: id, nanoseconds: nanoseconds, errorCode: Self.errorCode(of: reply))
        guard nanoseconds >= thread.unusual.nanoseconds else { return }
        server.monitors.show(id, frame, from: "lua", in: options.database)
        logCall(id, frame, replyByteCount: reply.count, nanoseconds: nanoseconds, isScripted: true)
    }

    /// Passes a command to `LATENCY` and to the command log, which apply their own thresholds.
    ///
    /// - Parameter isScripted: Such a command is never large, because it uses no network.
    private func logCall(
        _ id: CommandID, _ frame: CommandFrame, replyByteCount: Int, nanoseconds: Int64,
        isScripted: Bool = false
    ) {
        let flags = ServerCommand.table[id].flags
        server.latency.add(
            flags.contains(.fast) ? .fastCommand : .command, nanoseconds: nanoseconds)
        let duration = Duration.nanoseconds(nanoseconds)
        var kinds = server.commandLog.kinds(
            for: duration, request: frame.requestByteCount, reply: replyByteCount)
        if isScripted { kinds.removeAll { $0 != .slow } }
        guard !kinds.isEmpty, !flags.contains(.skipSlowlog) else { return }
        var command = describe(id, frame)
        command.replyByteCount = replyByteCount
        log(command, as: kinds, taking: duration, hasWaited: false)
    }

    private func log(
        _ command: LoggedCommand, as kinds: [CommandLog.Kind], taking duration: Duration,
        hasWaited: Bool
    ) {
        var command = command
        command.duration = duration
        command.endedAt = NodeClock.wallMilliseconds()
        server.commandLog.add(
            CommandLog.Entry(command, kinds: kinds, endedAt: NodeClock.now(), hasWaited: hasWaited))
    }

    private func showToMonitors(_ id: CommandID, _ frame: CommandFrame) {
        guard !calls.takeMonitored(id), !server.monitors.isEmpty,
            !thread.commands.flags(of: id).contains(.skipMonitor)
        else { return }
        server.monitors.show(id, frame, from: info.address, in: options.database)
    }

    private func countExecution(of id: CommandID, nanoseconds: Int64, errorCode: String?) {
        thread.counters.addCall(of: id, nanoseconds: nanoseconds)
        guard let errorCode else { return }
        thread.counters.increment(.failed, of: id)
        server.statistics.countError(code: errorCode)
    }

    /// Does nothing unless the reply is an error.
    func countRejection(of id: CommandID?, _ reply: UnsafeRawBufferPointer) {
        guard let code = Self.errorCode(of: reply) else { return }
        server.statistics.countError(code: code)
        if let id { thread.counters.increment(.rejected, of: id) }
    }

    // MARK: Commands that answer later

    /// The time in which a client is blocked is not that of its command, as in Redis.
    func setBlocked(_ isBlocked: Bool, on task: Task<Void, Never>? = nil) {
        guard blocked.update(isBlocked: isBlocked, on: task) else { return }
        // The wait does not count as idle time.
        info.touch(lastCommand, at: NodeClock.now())
        info.isBlocked.store(isBlocked, ordering: .relaxed)
        server.statistics.blockedClients.wrappingAdd(isBlocked ? 1 : -1, ordering: .relaxed)
    }

    /// Counts the command that the connection has waited for. It has kept no other client waiting,
    /// so it is no event of `LATENCY`.
    ///
    /// - Parameter result: Nil if the client has left before it.
    func endLateCall(with result: Result<LateReply, ClusterError>?) {
        setBlocked(false)
        guard let (call, commands) = calls.endLate() else { return }
        let duration = call.startedAt.duration(to: NodeClock.now())
        let nanoseconds = duration.wholeNanoseconds
        countExecution(
            of: call.id, nanoseconds: nanoseconds, errorCode: result.flatMap(Self.errorCode))
        thread.counters.increment(.lateNanoseconds, of: call.id, by: Int(nanoseconds))
        if !ServerCommand.table[call.id].flags.contains(.skipSlowlog) {
            let kinds = server.commandLog.kinds(
                for: duration, request: call.command.requestByteCount, reply: 0)
            log(call.command, as: kinds, taking: duration, hasWaited: true)
        }
        if case .success(.several(let results)) = result {
            for (id, result) in zip(commands, results) {
                countExecution(of: id, nanoseconds: nanoseconds, errorCode: Self.errorCode(result))
                thread.counters.increment(.lateNanoseconds, of: id, by: Int(nanoseconds))
            }
        }
    }

    // MARK: Errors

    /// The command of a request that has a wrong number of arguments; nil for an unknown one.
    private static func command(named frame: CommandFrame) -> CommandID? {
        let table = ServerCommand.table
        guard let id = table.command(named: frame[0]) else { return nil }
        guard frame.count > 1, table.isContainer(id) else { return id }
        return table.subcommand(named: frame[1], of: id)
    }

    /// The errors of the checks before an execution: routing, access, memory, disk and replicas.
    private static let rejectionCodes: Set<String> = [
        "ASK", "BUSY", "CLUSTERDOWN", "CROSSSLOT", "LOADING", "MISCONF", "MOVED", "NOAUTH",
        "NOPERM", "NOREPLICAS", "OOM", "TRYAGAIN",
    ]

    private static func isRejection(_ code: String, _ reply: UnsafeRawBufferPointer) -> Bool {
        rejectionCodes.contains(code) || reply.starts(with: "-ERR Can't execute '".utf8)
            || reply.starts(with: "-EXECABORT Transaction discarded because of: ".utf8)
    }

    /// The first word of an error reply; nil for another reply.
    private static func errorCode(of reply: UnsafeRawBufferPointer) -> String? {
        reply.first == UInt8(ascii: "-") ? firstWord(of: reply.dropFirst()) : nil
    }

    private static func errorCode(_ result: Result<LateReply, ClusterError>) -> String? {
        if case .failure(let error) = result {
            return firstWord(of: RESPErrorTable.line(for: error).utf8)
        }
        guard case .success(.error(let line)) = result else { return nil }
        return firstWord(of: line.utf8)
    }

    /// A word that is too long for a code is cut, but stays too long.
    private static func firstWord(of line: some Collection<UInt8>) -> String {
        let start = line.prefix(ErrorCounts.codeByteLimit + 1)
        return String(decoding: start.prefix { $0 > 0x20 }, as: UTF8.self)
    }
}
