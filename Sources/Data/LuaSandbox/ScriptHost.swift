package import RESPCodec

/// The decision of a host about the script that is running. A script cannot catch its end.
package enum ScriptVerdict: Equatable, Sendable {
    case proceed
    /// The script ends with this error, which starts with a code such as `ERR`.
    case fail(String)
    /// The script ends without a reply. The host answers the client itself.
    case abort
}

/// The levels of `redis.log`.
package enum ScriptLogLevel: Int, Sendable {
    case debug, verbose, notice, warning
}

/// Watches Lua while it compiles, loads a library or runs a script.
///
/// No method may use the ``LuaState`` that calls it, except to read its memory.
package protocol ScriptSupervisor: AnyObject {
    /// Is called about every 1,000 instructions, and as often from long library functions.
    func poll() -> ScriptVerdict

    /// Takes a message of `redis.log`: at most 4 KiB of any bytes.
    func log(_ level: ScriptLogLevel, _ message: UnsafeRawBufferPointer)
}

/// Executes the commands of a script.
package protocol ScriptHost: ScriptSupervisor {
    /// Serves `redis.call` and `redis.pcall`.
    ///
    /// - Parameters:
    ///   - command: It is valid during the call only.
    ///   - reply: It is empty and has the script's version of RESP. It takes exactly one value,
    ///     unless the verdict ends the script.
    func call(_ command: CommandFrame, reply: inout ReplyWriter) -> ScriptVerdict

    /// Serves `redis.acl_check_cmd`. Returns nil for an unknown command.
    func permits(_ command: CommandFrame) -> Bool?

    /// Serves `os.clock`: seconds from some start. They never fall.
    func readClock() -> Double
}

/// The result of a run.
package struct ScriptOutcome {
    package enum Status: Sendable {
        case value
        /// The reply is an error that the script or the sandbox made.
        case error
        /// The reply is an error that ``ScriptHost/call(_:reply:)`` gave. Redis counts it once.
        case commandError
        /// A verdict or a limit has ended the script, and the reply is the error for that.
        case stopped
        /// The verdict was ``ScriptVerdict/abort``, and the reply is empty.
        case aborted
    }

    package let status: Status
    /// One RESP value. It is valid until the state is used again.
    package let reply: UnsafeRawBufferPointer
}

/// A script or a library was refused.
package struct ScriptError: Error, Equatable, Sendable {
    /// Redis' text, with its code: `ERR Error compiling script …`.
    package let text: String

    init(_ message: String) { text = "ERR " + message }
}
