package import EmberCluster
import Glibc
import Synchronization

/// The timer that the periodic tasks of a process share (see "Periodic work shares a timer" in
/// Platform/DESIGN.md). It ticks once a second, and wakes all tasks that are due together.
package final class Ticker: Sendable {
    package static let shared = Ticker(interval: .seconds(1))

    private struct Sleeper {
        let id: UInt64
        let due: Instant
        let continuation: CheckedContinuation<Void, Never>
    }

    private let interval: Duration
    /// The ticks count from here, so that the processes of a machine do not wake all at once.
    private let origin = NodeClock.now()
    private let lastID = Atomic<UInt64>(0)
    private let sleepers = Mutex<[Sleeper]>([])

    /// The ticker's thread lasts as long as the process.
    init(interval: Duration) {
        self.interval = interval
        pthread_detach(startThread { self.run() })
    }

    /// The first tick after this instant.
    package func tick(after instant: Instant) -> Instant {
        let count = origin.duration(to: instant).wholeNanoseconds / interval.wholeNanoseconds
        return origin.advanced(by: interval * (count + 1))
    }

    /// The time from now to the next tick, for a thread that has a timer of its own.
    package var timeToNextTick: Duration {
        let now = NodeClock.now()
        return now.duration(to: tick(after: now))
    }

    /// Sleeps until the last tick within the duration. So a loop that sleeps for whole seconds
    /// keeps its period, and only its first pause is shorter. A duration below the interval of the
    /// ticks is slept as it is.
    ///
    /// - Throws: `CancellationError`, as soon as the task is cancelled.
    package func sleep(upTo duration: Duration) async throws {
        guard duration >= interval else { return try await Task.sleep(for: duration) }
        let due = tick(after: NodeClock.now().advanced(by: duration - interval))
        let id = lastID.add(1, ordering: .relaxed).newValue
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let isCancelled = sleepers.withLock { sleepers in
                    if Task.isCancelled { return true }
                    sleepers.append(Sleeper(id: id, due: due, continuation: continuation))
                    return false
                }
                if isCancelled { continuation.resume() }
            }
        } onCancel: {
            resume { $0.id == id }
        }
        try Task.checkCancellation()
    }

    private func resume(where isDue: (Sleeper) -> Bool) {
        let due = sleepers.withLock { sleepers in
            defer { sleepers.removeAll(where: isDue) }
            return sleepers.filter(isDue)
        }
        for sleeper in due { sleeper.continuation.resume() }
    }

    private func run() {
        nameThread("ember-ticker")
        while true {
            let (seconds, rest) = Int(tick(after: NodeClock.now()).nanoseconds)
                .quotientAndRemainder(dividingBy: 1_000_000_000)
            var time = timespec(tv_sec: seconds, tv_nsec: rest)
            // After a signal nobody is due yet, and the next round sleeps for the rest.
            clock_nanosleep(CLOCK_BOOTTIME, TIMER_ABSTIME, &time, nil)
            let now = NodeClock.now()
            resume { $0.due <= now }
        }
    }
}
