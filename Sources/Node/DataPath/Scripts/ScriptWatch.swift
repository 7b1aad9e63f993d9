import EmberCluster
import LuaSandbox
import RESPCodec

/// Watches the time of one thread's script from Lua's hook, and ends a script that is killed or
/// overdue. Most scripts end before the first poll, and cost no reading of the clock.
final class ScriptWatch: ScriptSupervisor {
    private struct Request {
        let thread: any ScriptThread
        let frame: CommandFrame
        let isFunction: Bool
    }

    /// After running this long, a script is registered as slow, so that other threads see it.
    private static let slowTime = Duration.milliseconds(1)
    /// How often a slow script answers the watchdog, which checks that threads are not stuck.
    private static let probeInterval = Duration.milliseconds(100)
    /// `FUNCTION STATS` shows so many arguments, and so many bytes of each.
    private static let shownLimit = (arguments: 128, bytes: 1_024)

    private let registry: ScriptRegistry
    private var request: Request?
    /// The time of the first poll. The scripts of one transaction share it.
    private var startedAt: Instant?
    private var nextProbe = Instant.zero
    private var slow: SlowScript?
    private var hasWritten = false
    /// Whether the script has reached the time limit.
    private(set) var isOverdue = false

    init(_ registry: ScriptRegistry) { self.registry = registry }

    /// Begins to watch a script. The frame must stay valid until ``end(keepingTime:)``.
    func begin(_ frame: CommandFrame, isFunction: Bool, on thread: any ScriptThread) {
        request = Request(thread: thread, frame: frame, isFunction: isFunction)
    }

    /// Stops watching the script.
    ///
    /// - Parameter keepingTime: Whether the next script continues on the same timer, as in a
    ///   transaction. A slow script then stays registered, because its partitions are still held.
    func end(keepingTime: Bool) {
        if !keepingTime || slow?.isKilled == true, let slow = slow.take() {
            registry.slow.remove(slow)
        }
        request = nil
        hasWritten = false
        if !keepingTime {
            startedAt = nil
            isOverdue = false
        }
    }

    /// Records that the script is about to write. Returns false if it was killed and must not.
    func beginWriting() -> Bool {
        hasWritten = true
        return slow?.beginWriting() ?? true
    }

    func poll() -> ScriptVerdict { poll(mayGiveWay: false) }

    /// Checks whether the running script may continue. Lua's hook calls this periodically.
    ///
    /// - Parameter mayGiveWay: Whether the script may be undone and rerun to let another thread
    ///   lock its keys. The result is `abort` if that is needed.
    func poll(mayGiveWay: Bool) -> ScriptVerdict {
        guard let request else { return .proceed }
        let now = request.thread.readClock()
        let start = startedAt ?? now
        startedAt = start
        let elapsed = start.duration(to: now)
        guard elapsed >= Self.slowTime else { return .proceed }
        let limit = registry.settings.limitMilliseconds
        guard elapsed.wholeMilliseconds < limit else {
            isOverdue = true
            return .fail(
                "ERR the script was stopped at script-time-limit (\(limit) ms) and rolled back"
            )
        }
        if !hasWritten, registry.slow.delaysFailover(after: elapsed) {
            return .fail(
                "TRYAGAIN the script was stopped, because this replica may be promoted to primary")
        }
        let script = slow ?? register(request.frame, isFunction: request.isFunction, since: start)
        if now >= nextProbe {
            nextProbe = now.advanced(by: Self.probeInterval)
            registry.slow.answerProbes()
            if mayGiveWay, !script.isKilled, registry.slow.givesWay(script, at: now) {
                return .abort
            }
        }
        request.thread.attend(during: script, at: now)
        return script.isKilled ? Self.killed : .proceed
    }

    static var killed: ScriptVerdict { .fail("ERR Script killed by user with SCRIPT KILL...") }

    func log(_ level: ScriptLogLevel, _ message: UnsafeRawBufferPointer) {
        request?.thread.log(level, message)
    }

    private func register(
        _ frame: CommandFrame, isFunction: Bool, since start: Instant
    ) -> SlowScript {
        let command = (0..<min(frame.count, Self.shownLimit.arguments)).map {
            Array(frame[$0].prefix(Self.shownLimit.bytes))
        }
        let script = SlowScript(
            isFunction: isFunction, command: command, logged: request?.thread.describeScript(frame),
            startedAt: start, hasWritten: hasWritten)
        registry.slow.add(script)
        slow = script
        return script
    }
}
