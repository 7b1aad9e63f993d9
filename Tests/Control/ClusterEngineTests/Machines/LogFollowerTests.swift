@testable import ClusterEngine
import EmberCluster
import RaftConsensus
import Testing
import WireCodec

struct LogFollowerTests {
    private let peer = NodeAddress(host: "a", respPort: 1, httpPort: 2, busPort: 3)
    private let leader = NodeAddress(host: "b", respPort: 1, httpPort: 2, busPort: 3)
    private var follower = LogFollower()
    private var committed = LogIndex.zero
    private var now = Instant.zero

    /// Sends a request whose answer arrives after `delay`, and returns whether it is accepted.
    private mutating func pull(_ id: UInt64, delay: Duration) -> Bool {
        _ = follower.ask(peer, as: id, applied: .zero, at: now)
        now = now.advanced(by: delay)
        _ = follower.isRequestDue(at: now)
        return follower.takeAnswer(id, at: now)
    }

    /// Announces a committed index, and returns whether a request is due at once.
    private mutating func hear(of index: UInt64, from source: NodeAddress, isUrgent: Bool) -> Bool {
        var random = SplitMix64(seed: 1)
        _ = follower.want(
            LogIndex(index), from: source, isUrgent: isUrgent, isFed: false, committed: committed,
            at: now, using: &random)
        return follower.isRequestDue(at: now)
    }

    @Test mutating func `clients do not wait for a routine request to a stopped node`() {
        _ = hear(of: 4, from: peer, isUrgent: false)
        _ = follower.ask(peer, as: 1, applied: .zero, at: now)
        let isRoutineDue = hear(of: 5, from: leader, isUrgent: false)
        let isUrgentDue = hear(of: 5, from: leader, isUrgent: true)
        #expect(!isRoutineDue && isUrgentDue)
        #expect(follower.source == leader)
        _ = follower.takeAnswer(1, at: now)
        #expect(follower.timeout == .milliseconds(300))
    }

    @Test mutating func `urgent requests do not replace each other`() {
        _ = hear(of: 5, from: leader, isUrgent: true)
        _ = follower.ask(leader, as: 1, applied: .zero, at: now)
        let isDue = hear(of: 6, from: peer, isUrgent: true)
        let isAccepted = follower.takeAnswer(1, at: now)
        #expect(!isDue && isAccepted)
    }

    @Test mutating func `a request that the leader has made needless blocks no later one`() {
        _ = hear(of: 5, from: leader, isUrgent: true)
        _ = follower.ask(leader, as: 1, applied: .zero, at: now)
        committed = LogIndex(5)
        let isDue = hear(of: 6, from: leader, isUrgent: true)
        #expect(isDue)
    }

    @Test mutating func `the timeout grows until slow answers arrive, and shrinks again`() {
        let accepted = (1...4).map { pull($0, delay: .seconds(1)) }
        #expect(accepted == [false, false, true, true])
        _ = pull(5, delay: .milliseconds(1))
        #expect(follower.timeout == .milliseconds(300))
    }

    @Test mutating func `a dead peer does not lengthen the timeout`() {
        _ = follower.ask(peer, as: 1, applied: .zero, at: now)
        _ = follower.isRequestDue(at: now.advanced(by: .seconds(1)))
        #expect(follower.failureCount == 1)
        #expect(follower.timeout == .milliseconds(300))
    }
}
