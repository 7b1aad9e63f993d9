import ClusterEngine
import Synchronization

/// The answers to the watchdog's probes, on their way to the control thread. Only that thread's
/// next turn evaluates them, so they do not wake it.
final class ProbeAnswers: Sendable {
    private let threads = Mutex<[WatchedThread]>([])

    /// Any thread may call this.
    func add(_ thread: WatchedThread) { threads.withLock { $0.append(thread) } }

    func take(_ body: (WatchedThread) -> Void) {
        for thread in threads.withLock({ exchange(&$0, with: []) }) { body(thread) }
    }
}
