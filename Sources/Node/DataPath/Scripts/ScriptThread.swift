package import EmberCluster
package import Keyspace
package import LuaSandbox
package import RESPCodec

/// An I/O thread that runs scripts for its present client.
package protocol ScriptThread: CommandThread {
    var scriptRunner: ScriptRunner { get }
    /// The name of the client's user. Each user has Lua states of its own.
    var userName: String { get }
    /// Whether `CLIENT PAUSE` holds writes back.
    var pausesWrites: Bool { get }

    /// Returns the current time on the monotonic clock that leases use.
    func readClock() -> Instant

    // MARK: The reply

    /// Marks the reply, even an error, as acknowledging a write, so that it is sent only if the
    /// script's writes are kept.
    func acknowledgeWrite()

    /// Reports that the reply repeats the error of one of the script's commands, so that the error
    /// statistics do not count it twice.
    func repeatError()

    // MARK: Commands of a script

    /// Whether the user may send the command. It records nothing.
    func permits(_ id: CommandID, _ frame: CommandFrame) -> Bool

    /// The error for a command that the user may not send; nil if it may.
    func refusal(ofScripted id: CommandID, _ frame: CommandFrame) -> String?

    /// Is called with the request, just before its script begins.
    func willRun(_ id: CommandID, _ frame: CommandFrame)

    /// Is called before a command is executed.
    func willCall()

    /// Is called when the command has its reply. Partitions may be locked.
    func didCall(_ id: CommandID, _ frame: CommandFrame, reply: UnsafeRawBufferPointer)

    /// A command got an error before its execution. The id is nil for an unknown command.
    func didReject(_ id: CommandID?, reply: UnsafeRawBufferPointer)

    /// Executes a command that is not the keyspace's.
    ///
    /// - Parameter holdsKeys: Whether partitions are locked. The command must not lock one then.
    func executeScripted(
        _ id: CommandID, _ frame: CommandFrame, holdsKeys: Bool, into reply: inout ReplyWriter)

    /// The reply that `PUBLISH` or `SPUBLISH` would have now. Partitions may be locked.
    func receiverCount(_ id: CommandID, _ frame: CommandFrame) -> Int

    /// Sends the message of a `PUBLISH` or `SPUBLISH`, after the script's writes are committed.
    func publish(_ id: CommandID, _ frame: CommandFrame)

    func log(_ level: ScriptLogLevel, _ message: UnsafeRawBufferPointer)

    // MARK: Slow scripts

    /// What the command log shows of the running script's request. Partitions may be locked.
    func describeScript(_ frame: CommandFrame) -> LoggedCommand?

    /// Called repeatedly while a slow script runs, so that the thread can answer other clients.
    func attend(during script: SlowScript, at now: Instant)
}

extension ScriptThread {
    package var scriptThread: (any ScriptThread)? { self }

    /// Returns nil, which is the default for a thread without a command log.
    package func describeScript(_ frame: CommandFrame) -> LoggedCommand? { nil }
}

/// What a script may do, according to its flags and the command that runs it.
struct ScriptTraits {
    /// The flags of the shebang line; nil for a script without one, and for an unknown script.
    let flags: ScriptFlags?
    /// Whether the command is `EVAL_RO`, `EVALSHA_RO` or `FCALL_RO`.
    let isReadOnlyCommand: Bool

    var mayWrite: Bool { !isReadOnlyCommand && !has(.noWrites) }
    /// Whether the script has flags, but not `no-writes`. Such a script is refused before it begins
    /// if a write would be refused.
    var declaresWrites: Bool { flags != nil && !has(.noWrites) }

    func has(_ flag: ScriptFlags) -> Bool { flags?.contains(flag) == true }
}
