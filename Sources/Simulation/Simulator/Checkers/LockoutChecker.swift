import ClusterEngine
import ClusterService
import EmberCluster

/// Once the other faults are over, every node knows exactly which members lock clients out. That
/// also holds if a lockout has begun or ended while its node or the leader was away.
final class LockoutChecker: Checker {
    /// For an election, a full window of reports and the entry; in nanoseconds.
    static let delayLimit: Int64 = 15_000_000_000

    /// The active faults, and since when they have been the same.
    private var faults: (numbers: Set<Int>, since: Int64) = ([], 0)

    func stepped(_ node: SimNode, in world: World) {
        guard world.nodes.contains(where: \.locksClientsOut), let process = node.process else {
            return
        }
        let numbers = Set(world.activeFaults.keys)
        if numbers != faults.numbers { faults = (numbers, world.time) }
        let isHealed = world.activeFaults.values.allSatisfy {
            if case .lockOut = $0.action { true } else { $0.duration == 0 }
        }
        guard isHealed, world.time - faults.since > Self.delayLimit else { return }
        let expected = world.nodes.filter(\.locksClientsOut).compactMap(\.identity?.node).sorted()
        let view = process.published.view
        let listed = view.state.nodes(with: .lockedOut)
        guard listed != expected || ClusterSummary(view).health == .healthy else { return }
        world.fail(
            .lockoutsMisreported,
            "\(world.describe(node)) lists \(listed.map(world.describe)) as locking clients out, "
                + "but they are \(expected.map(world.describe))")
    }
}
