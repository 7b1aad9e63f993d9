import ClusterEngine
import ClusterService
import EmberCluster

/// A primary with a stuck thread and a replica in sync loses its lease. A thread that executes a
/// long command is not stuck.
final class WatchdogChecker: Checker {
    private struct Stall {
        let since: Int64
        /// When the work ends that the thread is stuck in.
        let until: Int64
        var seenAt: Int64
    }

    /// For the interval of the probes, the ticks, and drift; in nanoseconds.
    private static let allowance: Int64 = 2_000_000_000
    /// A process that takes no turn for so long was paused, and cannot have noticed anything.
    private static let pauseMin: Int64 = 600_000_000

    /// By the number of the node.
    private var stalls: [Int: Stall] = [:]

    func ended(_ node: SimNode, in world: World) { stalls[node.index] = nil }

    /// "A thread counts as stuck only if it has neither finished a command nor used the CPU for
    /// `--thread-timeout-ms`" (`autopilot.md`).
    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        guard case .log(.threadStuck) = action,
            node.process?.isInLongCommand(at: world.time) == true
        else { return }
        world.fail(
            .watchdogMisjudges, "\(world.describe(node)) takes a long command for a stuck thread")
    }

    func stepped(_ node: SimNode, in world: World) {
        guard let process = node.process else { return }
        let last = stalls.removeValue(forKey: node.index)
        let until = max(process.endOfWork(of: .io), process.endOfWork(of: .data))
        guard world.time < until, !process.isInLongCommand(at: world.time) else { return }
        let view = process.published.view
        guard let shard = view.selfNode.flatMap({ view.state.shards[$0.shard] }),
            shard.primary == view.selfID, shard.hasOtherInSync
        else { return }
        var stall = Stall(since: world.time, until: until, seenAt: world.time)
        if let last, last.until == until, world.time - last.seenAt < Self.pauseMin { stall = last }
        stall.seenAt = world.time
        stalls[node.index] = stall
        let settings = process.engine.settings
        let limit = (settings.threadTimeout + world.timings.lease).wholeNanoseconds
        guard world.time - stall.since > limit + Self.allowance,
            process.published.leaseDeadline > node.clock.now(at: world.time)
        else { return }
        world.fail(
            .watchdogMisjudges,
            "\(world.describe(node)) holds its lease with a thread that is stuck since "
                + seconds(stall.since))
    }
}
