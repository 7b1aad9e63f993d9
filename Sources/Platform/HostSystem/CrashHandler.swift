import CWitness

/// Logs a crash of this process, and ends the process at once (see "A crash ends the process at
/// once" in Platform/DESIGN.md).
package enum CrashHandler {
    /// To be called once, before the witness and the node's threads start.
    ///
    /// - Parameters:
    ///   - dumpsCore: Whether the system may write a core dump.
    ///   - logsJSON: Whether the log has a JSON object in each line.
    package static func install(dumpsCore: Bool, logsJSON: Bool) {
        ember_crash_install(dumpsCore, logsJSON)
    }
}
