import EmberCluster
import HostSystem
import NIOCore

/// Makes an event loop poll its sockets during long work in steps, such as a copy or a rewrite.
///
/// The loop polls only when no task is due. Without pauses a primary would not hear its replicas
/// until the work has ended, and a large store takes longer than they may be silent.
///
/// A pause also gives clients the time back that they have waited for a step. All keys of a
/// database are behind one lock, so its clients would otherwise hardly get a turn.
///
/// Confined to `loop`.
final class PollPauses {
    /// The time of the steps between two pauses. Lower: the work takes longer. Higher: input waits
    /// longer.
    private static var workLimit: Duration { .milliseconds(5) }
    /// Other due tasks end within this time, so the loop then polls.
    private static var pause: Duration { .microseconds(100) }

    private let loop: any EventLoop
    private let takeLockWait: () -> Duration
    /// Oldest first, so that no chain of steps starves another. The first one may be running.
    private var waiting: [() -> Void] = []
    private var worked = Duration.zero
    private var pauseEnd = Instant.zero

    /// - Parameter takeLockWait: How long clients have waited for keys since the last call.
    init(on loop: any EventLoop, takeLockWait: @escaping () -> Duration = { .zero }) {
        self.loop = loop
        self.takeLockWait = takeLockWait
    }

    /// Runs the step now, or after the present pause. All chains of steps must share the pauses.
    func run(_ step: @escaping () -> Void) {
        waiting.append(step)
        if waiting.count == 1 { runWaiting() }
    }

    private func runWaiting() {
        while let step = waiting.first {
            let start = NodeClock.now()
            guard start >= pauseEnd else {
                let delay = TimeAmount(start.duration(to: pauseEnd))
                loop.assumeIsolated().scheduleTask(in: delay) { self.runWaiting() }
                return
            }
            step()
            waiting.removeFirst()
            let end = NodeClock.now()
            worked += start.duration(to: end)
            // The work keeps half of the time, so that it ends.
            let owed = min(takeLockWait(), start.duration(to: end), Self.workLimit)
            guard worked >= Self.workLimit || owed >= Self.pause else { continue }
            worked = .zero
            pauseEnd = end.advanced(by: max(owed, Self.pause))
        }
    }
}
