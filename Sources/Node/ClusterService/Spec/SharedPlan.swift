package import ClusterEngine
import EmberCluster
import Synchronization

/// The plan of a cluster's spec, and the view that it was made for.
package struct SpecReading: Sendable {
    package let plan: ClusterPlan
    package let view: ClusterView
}

/// The last plan that a reader has made. A plan may ask all nodes for their memory, so only one is
/// made at a time, with a pause after each. Unlike ``PlanCache``, it never gives a plan that is
/// older than the reader's view. Any task may use this.
final class SharedPlan: Sendable {
    enum Action {
        case use(SpecReading)
        /// Another reader plans, or has just done so for an older view.
        case wait
        /// The caller makes a plan, and then calls ``SharedPlan/finish(_:of:at:)``.
        case plan
    }

    private struct State {
        var reading: SpecReading?
        /// Of ``PublishedState/content``, before the view of the reading was taken.
        var generation: UInt64 = 0
        var finishedAt: Instant?
        var isPlanning = false
    }

    /// Waits run out and the load changes without a new view.
    private static let ageLimit = Duration.seconds(1)
    /// Between two plans of a cluster that keeps changing.
    private static let pause = Duration.milliseconds(200)

    private let state = Mutex(State())

    /// - Parameter generation: The plan must be for a view that is at least as new.
    func request(_ generation: UInt64, at now: Instant) -> Action {
        state.withLock { state in
            let age = state.finishedAt?.duration(to: now) ?? Self.ageLimit
            if let reading = state.reading, state.generation >= generation, age < Self.ageLimit {
                return .use(reading)
            }
            guard !state.isPlanning, age >= Self.pause else { return .wait }
            state.isPlanning = true
            return .plan
        }
    }

    /// - Parameter reading: Nil if there is nothing to share.
    func finish(_ reading: SpecReading?, of generation: UInt64, at now: Instant) {
        state.withLock { $0 = State(reading: reading, generation: generation, finishedAt: now) }
    }
}
