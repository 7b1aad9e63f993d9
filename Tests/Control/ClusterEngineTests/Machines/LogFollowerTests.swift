@testable import ClusterEngine
import EmberCluster
import RaftConsensus
import Testing
import WireCodec

struct LogFollowerTests {
    private let peer = NodeAddress(host: "a", respPort: 1, httpPort: 2, busPort: 3)
    private var follower = LogFollower()
    private var now = Instant.zero

    /// Sends a request whose answer arrives after `delay`, and returns whether it is accepted.
    private mutating func pull(_ id: UInt64, delay: Duration) -> Bool {
        _ = follower.ask(peer, as: id, applied: .zero, at: now)
        now = now.advanced(by: delay)
        _ = follower.isRequestDue(at: now)
        return follower.takeAnswer(id, at: now)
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
