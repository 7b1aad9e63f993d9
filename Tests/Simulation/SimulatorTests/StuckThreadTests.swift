import ClusterEngine
import EmberCluster
import Testing

@testable import Simulator

@Suite struct StuckThreadTests {
    /// Notes the first failover during a fault.
    private final class FailoverLog: Checker {
        var time: Int64?

        func decided(_ action: EngineAction, by node: SimNode, in world: World) {
            guard time == nil, case .failOver? = action.change?.command,
                !world.activeFaults.isEmpty
            else { return }
            time = world.time
        }
    }

    /// Whether a failover happens while the first three nodes, the primaries, are stalled.
    private func failsOver(_ stall: (Int) -> Fault.Action, for seconds: Int64) throws -> Bool {
        var plan = try #require(Scenario.named("stuck-threads")).plan(seed: 1)
        plan.faultDuration = 11_000_000_000
        plan.schedule = Schedule(
            (0..<3).map { Fault(at: 2_000_000_000, stall($0), for: seconds * 1_000_000_000) })
        let world = World(plan: plan, seed: 1)
        let failovers = FailoverLog()
        world.checkers = standardCheckers() + [failovers]
        world.runToEnd()
        #expect(world.violation == nil)
        return failovers.time != nil
    }

    @Test func `a primary with a stuck thread loses its shard, and a slow one does not`() throws {
        #expect(try failsOver(Fault.Action.stall, for: 8))
        #expect(try failsOver(Fault.Action.stallData, for: 8))
        #expect(try !failsOver(Fault.Action.stall, for: 1))
    }

    @Test func `a long command causes no failover, and a later hang does`() throws {
        let plan = try #require(Scenario.named("long-commands")).plan(seed: 1)
        let hang = try #require(plan.schedule.faults.last)
        let world = World(plan: plan, seed: 1)
        let failovers = FailoverLog()
        world.checkers = standardCheckers() + [failovers]
        world.runToEnd()
        #expect(world.violation == nil)
        let hangBegin = world.time - plan.faultDuration + hang.at
        #expect(try #require(failovers.time) > hangBegin)
    }
}
