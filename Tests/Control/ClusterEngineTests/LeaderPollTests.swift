@testable import ClusterEngine
import EmberCluster
import Testing

@Suite struct LeaderPollTests {
    @Test(arguments: [(3_000, 3_000, true), (2_000, 3_000, false), (3_000, 4_500, false)])
    func `silence does not count as answers`(lastAnswer: Int, now: Int, isFree: Bool) {
        var random = SplitMix64(seed: 1)
        let node = NodeID.random(using: &random)
        var poll = LeaderPoll()
        for time in stride(from: 0, through: lastAnswer, by: 500) {
            poll.answered(by: node, namingOtherLeader: false, at: instant(time))
        }
        #expect(poll.isFree(node, at: instant(now)) == isFree)
    }

    private func instant(_ milliseconds: Int) -> Instant {
        Instant.zero.advanced(by: .milliseconds(milliseconds))
    }
}
