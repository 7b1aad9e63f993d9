import Testing

@testable import Simulator

/// Stalls that are longer than those of the scenario `stalls` (see "Timeouts follow the machines"
/// in ClusterEngine/DESIGN.md).
@Suite struct StallTests {
    /// ``StallChecker`` has the rules.
    @Test func `the lease stays raised through half an hour of stalls, and returns after them`()
        throws
    {
        let minute: Int64 = 60_000_000_000
        var plan = try #require(Scenario.named("stalls")).plan(seed: 1)
        plan.clients.data = 0
        plan.schedule = Schedule(
            (0..<6).map {
                Fault(at: 0, .recurring(.spells, $0, milliseconds: 800), for: 30 * minute)
            })
        plan.faultDuration = 61 * minute
        let world = World(plan: plan, seed: 1, keepsText: false)
        world.checkers = [StallChecker(), LeaseChecker()]
        world.runToEnd()
        #expect(world.violation == nil)
        #expect(world.timings.wasLeaseRaised)
    }
}
