import EmberCluster
internal import Glibc

/// Lets other threads run between the steps of background work (see "Effects leave before replies"
/// in ShardReplication/DESIGN.md).
package struct ProcessorYield {
    private var next = Instant.zero

    package init() {}

    /// Returns at once if no thread waits for this processor. Beside a thread that never sleeps,
    /// each yield costs a whole time slice. So the work goes on for as long as it has waited.
    package mutating func giveWay() {
        let start = NodeClock.now()
        guard start >= next else { return }
        sched_yield()
        let end = NodeClock.now()
        next = end.advanced(by: start.duration(to: end))
    }
}
