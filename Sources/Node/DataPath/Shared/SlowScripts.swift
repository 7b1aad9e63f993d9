package import ClusterEngine
package import EmberCluster
package import Keyspace
import Synchronization

/// A script that has run for more than a moment. Other threads can see it, and kill it.
///
///     reading → writing    before its first write; it cannot be killed any more
///     reading → killed     by `SCRIPT KILL` or `FUNCTION KILL`
package final class SlowScript: Sendable {
    private enum Phase: UInt8, AtomicRepresentable {
        case reading, writing, killed
    }

    package let isFunction: Bool
    /// The arguments of the request that started the script, truncated for display.
    package let command: [[UInt8]]
    /// The request and its client for the command log, without times.
    package let logged: LoggedCommand?
    package let startedAt: Instant
    private let phase: Atomic<Phase>

    init(
        isFunction: Bool, command: [[UInt8]], logged: LoggedCommand? = nil, startedAt: Instant,
        hasWritten: Bool
    ) {
        self.isFunction = isFunction
        self.command = command
        self.logged = logged
        self.startedAt = startedAt
        phase = Atomic(hasWritten ? .writing : .reading)
    }

    /// The error that other clients get while this script keeps the node busy.
    package var busyError: String {
        let kill = isFunction ? "FUNCTION KILL" : "SCRIPT KILL"
        return "BUSY Redis is busy running a script. You can only call \(kill) or SHUTDOWN NOSAVE."
    }

    var isKilled: Bool { phase.load(ordering: .acquiring) == .killed }
    fileprivate var hasWritten: Bool { phase.load(ordering: .acquiring) == .writing }

    /// Marks the script as writing, and so as unkillable. Returns false if it was killed first.
    func beginWriting() -> Bool { leaveReading(for: .writing) }

    /// Marks the script as killed. Returns false if it has already written.
    fileprivate func kill() -> Bool { leaveReading(for: .killed) }

    private func leaveReading(for next: Phase) -> Bool {
        let (isChanged, found) = phase.compareExchange(
            expected: .reading, desired: next, ordering: .acquiringAndReleasing)
        return isChanged || found == next
    }
}

/// The slow scripts of a node: at most one for each I/O thread. Owner: the mutex.
package final class SlowScripts: Sendable {
    private struct State {
        /// In the order in which they became slow.
        var scripts: [SlowScript] = []
        /// The probes of the watchdog that have no answer yet.
        var probes: [WatchedThread: @Sendable () -> Void] = [:]
        /// How many steps are in progress. A step is background work that may lock any partition.
        var stepCount = 0
        /// No background work may lock partitions before this time, so that an undone script can
        /// rerun.
        var reservedUntil = Instant.zero

        func isStalling(at now: Instant) -> Bool {
            scripts.first.map { $0.startedAt.duration(to: now) >= stallTime } == true
        }
    }

    /// After a script has run this long, background work that may need its locks is postponed.
    private static let stallTime = Duration.milliseconds(100)

    private let state = Mutex(State())
    private let isCandidate = Atomic(false)

    /// The running slow scripts, in the order in which they became slow.
    package var all: [SlowScript] { state.withLock { $0.scripts } }

    /// The script that became slow first.
    package var oldest: SlowScript? { state.withLock { $0.scripts.first } }

    package func isRunning(_ script: SlowScript) -> Bool {
        state.withLock { $0.scripts.contains { $0 === script } }
    }

    /// Whether a script has run for so long that no thread should wait for a partition any more.
    package func isStalling(at now: Instant) -> Bool { state.withLock { $0.isStalling(at: now) } }

    /// The script for which clients get `-BUSY` now, if there is one.
    package func busy(at now: Instant, _ settings: ScriptSettings) -> SlowScript? {
        guard settings.busyMilliseconds > 0, let oldest else { return nil }
        let elapsed = oldest.startedAt.duration(to: now).wholeMilliseconds
        return elapsed >= settings.busyMilliseconds ? oldest : nil
    }

    /// Kills the slow scripts, or the slow functions, that have not written.
    ///
    /// - Returns: The error for the client if none was killed.
    package func kill(functions: Bool) -> String? {
        let scripts = state.withLock { $0.scripts }
        guard let oldest = scripts.first else {
            return "NOTBUSY No scripts in execution right now."
        }
        let killed = scripts.filter { $0.isFunction == functions && $0.kill() }
        guard killed.isEmpty else { return nil }
        guard scripts.contains(where: \.hasWritten) else { return oldest.busyError }
        return """
            UNKILLABLE Sorry the script already executed write commands against the dataset. You \
            can either wait the script termination or kill the server in a hard way using the \
            SHUTDOWN NOSAVE command.
            """
    }

    // MARK: Threads that must not wait

    /// Begins a step of background work that may lock any partition. A script that can be undone
    /// blocks the step for at most some tenths of a second.
    ///
    /// - Returns: False while a script stalls the node. Otherwise ``endStep()`` must follow.
    package func beginStep(at now: Instant) -> Bool {
        state.withLock { state in
            guard now >= state.reservedUntil, !state.isStalling(at: now) else { return false }
            state.stepCount += 1
            return true
        }
    }

    package func endStep() { state.withLock { $0.stepCount -= 1 } }

    /// Runs `body`, which may lock any partition, unless a slow script could block it. Returns nil
    /// then.
    package func unlessStalling<Result>(at now: Instant, _ body: () -> Result) -> Result? {
        guard beginStep(at: now) else { return nil }
        defer { endStep() }
        return body()
    }

    /// Whether the script must be undone and rerun, because it may be blocking background work that
    /// began before the script counted as stalling. New background work is then held off for a
    /// while, so that the rerun is not undone too.
    func givesWay(_ script: SlowScript, at now: Instant) -> Bool {
        guard script.startedAt.duration(to: now) >= Self.stallTime * 2 else { return false }
        return state.withLock { state in
            guard state.stepCount > 0 else { return false }
            state.reservedUntil = now.advanced(by: Self.stallTime * 3)
            return true
        }
    }

    // MARK: Failovers

    /// Records whether the leader is waiting for this replica's report to choose a new primary.
    package func noteCandidacy(_ isAsked: Bool) { isCandidate.store(isAsked, ordering: .relaxed) }

    /// Whether a script that has run this long must be stopped because it delays a failover. The
    /// leader waits only briefly for this replica, and may otherwise promote one that lacks
    /// acknowledged writes.
    func delaysFailover(after elapsed: Duration) -> Bool {
        elapsed >= Self.stallTime && isCandidate.load(ordering: .relaxed)
    }

    // MARK: The watchdog

    /// Lets a slow script answer a watchdog probe on behalf of `thread`. Any thread may be blocked
    /// on the script's partition, which is no reason for a failover because scripts have a time
    /// limit.
    ///
    /// - Returns: The closure for the probed thread to call. Only the first answer counts.
    package func sharing(
        _ answer: @escaping @Sendable () -> Void, of thread: WatchedThread
    ) -> @Sendable () -> Void {
        state.withLock { $0.probes[thread] = answer }
        return { [self] in state.withLock { $0.probes.removeValue(forKey: thread) }?() }
    }

    func answerProbes() {
        for thread in WatchedThread.allCases {
            state.withLock { $0.probes.removeValue(forKey: thread) }?()
        }
    }

    // MARK: The thread of a script

    func add(_ script: SlowScript) { state.withLock { $0.scripts.append(script) } }

    func remove(_ script: SlowScript) { state.withLock { $0.scripts.removeAll { $0 === script } } }
}
