@testable import ClusterEngine
import EmberCluster
import Testing

@Suite struct LossEstimateTests {
    private var trail = StreamTrail()

    /// A byte in each millisecond, reported twice a second, for twenty seconds.
    init() {
        for time in stride(from: 500, through: 20_000, by: 500) {
            trail.note(UInt64(time), at: at(time), keeping: .seconds(10))
        }
    }

    private func at(_ milliseconds: Int) -> Instant {
        Instant.zero.advanced(by: .milliseconds(milliseconds))
    }

    @Test func `a silent primary is taken to write at its last rate`() {
        #expect(trail.expectedLoss(behind: 20_300, at: at(21_500)) == 1_200)
        #expect(trail.expectedLoss(behind: 20_300, at: at(20_250)) == 0)
    }

    @Test func `a burst after the last report has no estimate`() {
        #expect(trail.expectedLoss(behind: 900_000, at: at(20_250)) == nil)
    }

    @Test func `writes are kept until the last report that the successor has reached`() {
        #expect(trail.lastTime(within: 20_300) == at(20_000))
        #expect(trail.lastTime(within: 17_700) == at(17_500))
        #expect(trail.lastTime(within: 3_000) == nil)
    }
}
