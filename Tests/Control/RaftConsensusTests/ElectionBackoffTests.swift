import EmberCluster
import Testing

@testable import RaftConsensus

@Suite struct ElectionBackoffTests {
    private let settings = RaftSettings()

    private func at(_ seconds: Int) -> Instant { .zero.advanced(by: .seconds(seconds)) }

    private func backoff(afterElectionsAt seconds: some Sequence<Int>) -> ElectionBackoff {
        var backoff = ElectionBackoff()
        for (count, second) in seconds.enumerated() {
            backoff.noteElection(for: Term(UInt64(count + 1)), settings, at: at(second))
        }
        return backoff
    }

    @Test func `rare elections change nothing`() {
        let rare = backoff(afterElectionsAt: stride(from: 0, to: 100, by: 5))
        #expect(rare.timeout(settings) == settings.electionTimeout)
    }

    @Test func `every third election in a row doubles the timeout, up to the maximum`() {
        #expect(backoff(afterElectionsAt: 1...2).timeout(settings) == .milliseconds(300))
        #expect(backoff(afterElectionsAt: 1...3).timeout(settings) == .milliseconds(600))
        #expect(backoff(afterElectionsAt: 1...6).timeout(settings) == .milliseconds(1_200))
        #expect(backoff(afterElectionsAt: 1...30).timeout(settings) == .seconds(3))
    }

    @Test func `the timeout returns in steps when the elections have ended`() {
        var backoff = backoff(afterElectionsAt: 1...6)
        for (second, milliseconds) in [(77, 1_200), (78, 600), (113, 600), (114, 300)] {
            backoff.relax(settings, at: at(second))
            #expect(backoff.timeout(settings) == .milliseconds(milliseconds))
        }
    }

    @Test func `a follower does not campaign for the time in which it was stalled`() {
        var random = SplitMix64(seed: 1)
        var core = RaftCore<Int>(
            id: RaftID(1), recovered: .founding(voters: [RaftID(1), RaftID(2), RaftID(3)]),
            settings: settings, at: .zero, using: &random)
        let awake = core.nextDeadline.advanced(by: .milliseconds(50))
        core.stalled(for: .milliseconds(200), at: awake)
        core.tick(at: awake)
        #expect(core.takeActions().messages.isEmpty)
        core.tick(at: awake.advanced(by: .milliseconds(150)))
        #expect(core.takeActions().messages.count == 2)
    }
}
