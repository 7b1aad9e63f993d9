import Testing

@testable import ShardReplication

@Suite struct LinkBackoffTests {
    @Test func `refused connections do not lengthen the wait after a broken copy`() {
        let settings = ReplicationSettings()
        var backoff = LinkBackoff()
        let refusals = (0..<10).map { _ in backoff.linkFailed(duringCopy: false, settings: settings)
        }
        #expect(refusals.first == .milliseconds(10) && refusals.last == .seconds(2))
        let copies = (0..<7).map { _ in backoff.linkFailed(duringCopy: true, settings: settings) }
        #expect(copies == [1, 2, 4, 8, 16, 32, 60].map { Duration.seconds($0) })
    }
}
