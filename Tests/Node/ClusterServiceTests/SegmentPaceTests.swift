import EmberCluster
import Testing

@testable import ClusterService

@Suite struct SegmentPaceTests {
    @Test func `a long interval holds only while nothing waits for the archive`() throws {
        var draft = ViewDraft(replicas: [1, 1, 1])
        let shard = try #require(draft.state.shards.first)
        var pace = SegmentPace()
        var now = Instant.zero
        /// Whether segments are deferred now, and after the time for catching up.
        func deferrals(isAsked: Bool = false) -> [Bool] {
            let first = pace.period(of: shard.id, in: draft.state, isAsked: isAsked, at: now)
            now = now.advanced(by: SegmentPace.catchUpTime)
            let second = pace.period(of: shard.id, in: draft.state, isAsked: false, at: now)
            return [first != nil, second != nil]
        }
        draft.apply(.archive(.claim(writer: 1)))
        #expect(deferrals() == [false, false])
        draft.apply(.configure(SettingsChange(\.archiveInterval, .seconds(60))))
        #expect(deferrals() == [false, true])
        #expect(deferrals() == [true, true])
        #expect(deferrals(isAsked: true) == [false, true])
        draft.apply(.labelNode(node(2), zone: "other"))
        #expect(deferrals() == [false, true])
        let alone = shard.inSync.filter { $0.node == shard.primary }
        draft.apply(.setInSync(shard.id, primarySince: shard.primarySince, alone))
        #expect(deferrals() == [false, true])
        let backup = Job.Kind.archive(ArchiveRequest(.backup(BackupRequest())))
        let id = JobID(high: 0x7001, low: 1 << 63)
        draft.apply(.createJob(Job(id: id, kind: backup, createdAt: 1, createdBy: "test")))
        #expect(deferrals() == [false, false])
    }
}
