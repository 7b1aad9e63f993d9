// What would a request see that arrived now (see "Health is what clients experience" in
// RESPAdapter/DESIGN.md)? It would wait until its thread has finished the present turn and the next
// poll. Then it would wait as long as the requests and replies before it do. A timer of the thread
// measures both, so commands read no clock for it.

import EmberCluster
import HostSystem
import NIOCore
import Synchronization

/// Samples the latency of one I/O thread, while its clients send requests.
final class LatencyProbe: Sendable {
    private struct State {
        var samples = LatencySamples()
        /// When the next probe is due, or the one that waits was. Nil while the thread is idle.
        var dueAt: Instant?
    }

    /// A timer that is later than this has found its thread at work, and not asleep.
    private static let wakeUpTime = Duration.microseconds(200)
    /// The probes stop after so long without a request, so that an idle node uses no CPU time.
    private static let idleTime = Duration.seconds(5)

    private let state = Mutex(State())
    /// Whether a timer is set. Each read of a socket checks this, so it needs no lock.
    private let isRunning = Atomic(false)

    /// The samples since the start, and those of the probes that still wait for the thread. The
    /// second kind is a lower bound, and a later reading has these probes again.
    func read(at now: Instant) -> (finished: LatencySamples, waiting: LatencySamples) {
        let state = state.withLock { $0 }
        var waiting = LatencySamples()
        if let dueAt = state.dueAt, dueAt < now { waiting.add(delay: dueAt.duration(to: now)) }
        return (state.samples, waiting)
    }

    // MARK: The I/O thread

    @inline(__always)
    func noteRequest(on thread: IOThread) {
        if !isRunning.load(ordering: .relaxed) { start(on: thread) }
    }

    @inline(never)
    private func start(on thread: IOThread) {
        isRunning.store(true, ordering: .relaxed)
        let now = NodeClock.now()
        schedule(at: now.advanced(by: LatencySamples.interval), Activity(at: now), on: thread)
    }

    /// The last sign that clients use the thread.
    private struct Activity {
        var at: Instant
        var readCount: UInt64 = 0
    }

    private func schedule(at due: Instant, _ activity: Activity, on thread: IOThread) {
        state.withLock { $0.dueAt = due }
        thread.eventLoop.run(after: max(.zero, NodeClock.now().duration(to: due))) {
            guard due.duration(to: NodeClock.now()) > Self.wakeUpTime else {
                return self.finish(due, activity, on: thread)
            }
            thread.eventLoop.runAfterPoll { self.finish(due, activity, on: thread) }
        }
    }

    private func finish(_ due: Instant, _ last: Activity, on thread: IOThread) {
        let now = NodeClock.now()
        let delay = max(.zero, due.duration(to: now))
        let queues = [thread.held.oldestWait(at: now), thread.waits.longestWait(at: now)]
        let queue = queues.compactMap { $0 }.max { $0.time < $1.time }
        let turnWait = thread.waits.turnWait(at: now)
        state.withLock { state in
            state.samples.add(delay: delay, queue: queue, turnWait: turnWait)
            state.dueAt = nil
        }
        let readCount = thread.counters[.reads]
        let isActive = readCount != last.readCount || queue != nil
        let activity = isActive ? Activity(at: now, readCount: readCount) : last
        guard activity.at.duration(to: now) < Self.idleTime else {
            return isRunning.store(false, ordering: .relaxed)
        }
        let count = Int(delay / LatencySamples.interval) + 1
        schedule(at: due.advanced(by: LatencySamples.interval * count), activity, on: thread)
    }
}
