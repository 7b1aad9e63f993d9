import EmberCluster
import Testing

@testable import ClusterEngine

@Suite struct CatchUpRuleTests {
    @Test func `an unlisted replica must have caught up since an open slot has closed`() throws {
        let cluster = VirtualCluster.bootstrapped(2, seed: 1)
        var state = try #require(cluster.state(0))
        let slot = try #require(HashSlot(0))
        let source = try #require(state.slots.owner(of: slot).flatMap { state.shards[$0] })
        let target = try #require(state.shards.first { $0.id != source.id }).id
        let plan = MigrationPlan([SlotMove(SlotSet(slot), from: source.id, to: target)])
        let job = Job(
            id: JobID(high: 2, low: 1), kind: .migration(plan), createdAt: 0, createdBy: "test")
        func ageLimit(at time: Int64) -> Duration? {
            CatchUpRule(for: target, in: state, silence: .zero, wallClock: time)?.ageLimit
        }
        #expect(ageLimit(at: 0) == state.settings.lagMax)
        _ = state.apply(.openSlot(job), at: 1_000)
        #expect(ageLimit(at: 0) == nil)
        let outcome = SlotClosing.Outcome.moved(sourceSince: source.primarySince)
        _ = state.apply(
            .closeSlot(SlotClosing(slot, opening: 1_000, outcome, at: 5_000)), at: 1_001)
        #expect(ageLimit(at: 8_000) == .seconds(2))
        #expect(ageLimit(at: 60_000) == state.settings.lagMax)
    }
}
