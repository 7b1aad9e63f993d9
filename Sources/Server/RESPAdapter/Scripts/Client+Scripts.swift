// A connection as the scripts of its client see it.

import AccessControl
import ClusterService
import DataPath
import EmberCluster
import HostSystem
import Keyspace
import Logging
import LuaSandbox
import RESPCodec

extension Client: ScriptThread {
    var scriptRunner: ScriptRunner { thread.scripts }
    var userName: String { connection.access.login?.principal.name ?? "" }
    var pausesWrites: Bool { thread.pause != nil }

    func readClock() -> Instant { NodeClock.now() }

    func runScript(_ id: CommandID, _ frame: CommandFrame, into reply: inout ReplyWriter) {
        renewPublishBudgets()
        let routing = scriptRunner.execute(id, frame, self, into: &reply)
        chargeTime(to: routing)
    }

    // MARK: The reply

    func acknowledgeWrite() { connection.acknowledgeWrite() }

    func repeatError() { connection.calls.noteErrorCounted() }

    // MARK: Commands of a script

    func permits(_ id: CommandID, _ frame: CommandFrame) -> Bool {
        connection.access.permissions.map { $0.denial(of: id, frame) == nil } == true
    }

    func refusal(ofScripted id: CommandID, _ frame: CommandFrame) -> String? {
        connection.refusal(of: id, frame, isInScript: true)
    }

    func willRun(_ id: CommandID, _ frame: CommandFrame) {
        server.monitors.show(id, frame, from: connection.info.address, in: options.database)
    }

    func willCall() { thread.timer.beginCall() }

    func didCall(_ id: CommandID, _ frame: CommandFrame, reply: UnsafeRawBufferPointer) {
        connection.countScripted(id, frame, reply: reply)
        if !id.isKeyed { connection.auditFlush(id, reply: reply, mayBeUndone: true) }
    }

    func didReject(_ id: CommandID?, reply: UnsafeRawBufferPointer) {
        connection.countRejection(of: id, reply)
    }

    func executeScripted(
        _ id: CommandID, _ frame: CommandFrame, holdsKeys: Bool, into reply: inout ReplyWriter
    ) {
        let command = ServerCommand.all[id.serverIndex]
        guard command.spec.inTransaction == .queued || id == .select,
            !holdsKeys || Self.locksNoKeys(command.spec)
        else { return reply.error("ERR This Redis command is not allowed from script") }
        var request = request(id, frame)
        request.holdsKeys = holdsKeys
        // As in Redis, `READONLY` and `ASKING` do not outlast the call. The runner takes `SELECT`
        // back when the script has ended.
        let saved = options
        let wasInExec = exchange(&connection.isInExec, with: true)
        command.execute(request, for: self, into: &reply)
        connection.isInExec = wasInExec
        let selected = options.database
        options = saved
        options.database = selected
        if reply.isEmpty, !reply.hasOverflowed {
            reply.error("ERR This Redis command is not allowed from script")
        }
    }

    /// A command that locks a partition would wait for its own script. So a new command of the
    /// server is refused there until it fits this rule.
    private static func locksNoKeys(_ spec: CommandSpec) -> Bool {
        if !spec.categories.isDisjoint(with: [.fast, .connection, .pubSub]) { return true }
        let family = (spec.container ?? spec.name).description
        return ["cluster", "commandlog", "info", "slowlog"].contains(family)
            || spec.name.description == "help"
    }

    func receiverCount(_ id: CommandID, _ frame: CommandFrame) -> Int {
        server.broker.receiverCount(
            of: Message(frame[2], on: frame[1], isSharded: id == .shardPublish),
            within: &connection.publishBudgets)
    }

    func publish(_ id: CommandID, _ frame: CommandFrame) {
        // The notifications of the script's writes come first.
        server.keyEvents.deliver(in: server)
        let message = Message(frame[2], on: frame[1], isSharded: id == .shardPublish)
        _ = publish(message, behind: .max)
    }

    func log(_ level: ScriptLogLevel, _ message: UnsafeRawBufferPointer) {
        let severity: Logger.Level =
            switch level {
            case .debug: .trace
            case .verbose: .debug
            case .notice: .notice
            case .warning: .warning
            }
        server.logger.log(
            level: severity, "script log message",
            metadata: [
                "text": "\(String(decoding: message, as: UTF8.self))", "user": "\(userName)",
            ])
    }

    // MARK: Slow scripts

    func describeScript(_ frame: CommandFrame) -> LoggedCommand? {
        guard let id = commands.command(named: frame[0]) else { return nil }
        // `SCRIPT LOAD` is watched too, while it compiles.
        let subcommand =
            commands.isContainer(id) ? commands.subcommand(named: frame[1], of: id) : nil
        return connection.describe(subcommand ?? id, frame)
    }

    func attend(during script: SlowScript, at now: Instant) {
        thread.busy.attend(during: script, at: now, on: thread)
    }
}
