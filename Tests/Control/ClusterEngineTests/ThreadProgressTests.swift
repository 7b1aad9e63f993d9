import EmberCluster
import Testing

@testable import ClusterEngine

/// The watchdog's verdict on threads that leave a probe unanswered.
@Suite struct ThreadProgressTests {
    enum Activity {
        case blocked, computing, waitingForLock, gettingLocks, runningLongCommands, serving
    }

    /// - Parameter activities: What each thread does in a given second.
    /// - Returns: The second in which a thread counts as stuck; nil if none does for ten minutes.
    private func secondOfVerdict(_ activities: (Int) -> [Activity]) -> Int? {
        var monitor = DataPathMonitor()
        var samples = activities(0).map { _ in ThreadSample() }
        _ = monitor.takeProbes(at: .zero)
        for tick in 1...6_000 {
            for (index, activity) in activities(tick / 10).enumerated() {
                samples[index].isOccupied = activity != .serving
                samples[index].isWaiting = [.waitingForLock, .gettingLocks].contains(activity)
                if activity != .blocked { samples[index].processorTime += .milliseconds(10) }
                if [.gettingLocks, .runningLongCommands, .serving].contains(activity) {
                    samples[index].stepCount += 1
                }
            }
            let now = Instant.zero.advanced(by: .milliseconds(100 * tick))
            monitor.sampleThreads(timeout: .seconds(5), at: now) { samples }
            _ = monitor.check(timeout: .seconds(5), at: now)
            if monitor.stuck != nil { return tick / 10 }
        }
        return nil
    }

    @Test func `a blocked thread is stuck after the timeout, also while others serve`() {
        #expect(secondOfVerdict { _ in [.blocked, .serving] } == 5)
        #expect(secondOfVerdict { _ in [.waitingForLock, .waitingForLock] } == 5)
    }

    @Test func `one long command excuses its thread and those that wait, for two minutes`() {
        #expect(secondOfVerdict { _ in [.computing, .waitingForLock, .blocked] } == 125)
    }

    @Test func `threads that finish steps are never stuck`() {
        #expect(secondOfVerdict { _ in [.runningLongCommands, .gettingLocks] } == nil)
        #expect(secondOfVerdict { _ in [.serving, .gettingLocks] } == nil)
    }

    @Test func `a thread may wait for any number of long commands`() {
        #expect(secondOfVerdict { _ in [.runningLongCommands, .waitingForLock] } == nil)
    }

    @Test func `a thread that blocks after a long command is stuck one timeout later`() {
        #expect(secondOfVerdict { [$0 < 20 ? .computing : .blocked] } == 24)
    }

    @Test func `long commands of one thread do not hide another that is blocked`() {
        #expect(secondOfVerdict { [.blocked, $0 % 3 == 1 ? .computing : .serving] } == 8)
        #expect(secondOfVerdict { _ in [.blocked, .runningLongCommands] } == 125)
    }
}
