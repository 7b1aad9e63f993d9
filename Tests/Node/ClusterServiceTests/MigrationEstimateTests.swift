import EmberCluster
import Testing

@testable import ClusterService

@Suite struct MigrationEstimateTests {
    @Test func `the remaining slots move at the rate of the earlier ones`() {
        #expect(
            MigrationProgress.estimate(for: 300, moved: 100, milliseconds: 2_000) == .seconds(6))
    }

    @Test func `the estimate after a week of pause does not overflow`() {
        let estimate = MigrationProgress.estimate(for: 16_383, moved: 1, milliseconds: 604_800_000)
        #expect(estimate.wholeMilliseconds == 3_153_600_000_000)
    }
}
