import EmberCluster
import Testing
import WireCodec

/// The tagged fields of a restore request.
@Suite struct RestoreTailTests {
    /// Its first byte looks like a tag, as that of every id from a real clock does.
    private let id = JobID(high: 0x019A_0000_0000_7001, low: 1 << 63)

    private var request: RestoreRequest {
        RestoreRequest(ArchiveReading(id, of: ClusterID(high: 1, middle: 2, low: 3), at: 5))
    }

    @Test func `the fields about credentials survive, and need level 8`() throws {
        var reviving = request
        reviving.revivesCredentials = true
        var disabling = request
        disabling.disabledUsers = ["app", "default"]
        var latest = request
        latest.isOfLatestTime = true
        for changed in [reviving, disabling, latest] {
            #expect(try RestoreRequest(wireBytes: changed.wireBytes) == changed)
            #expect(ArchiveRequest(.restore(changed)).level == .eighth)
        }
        #expect(ArchiveRequest(.restore(request)).level == .seventh)
    }

    @Test func `the job id in a step of a recovery is not read as a tagged field`() throws {
        let command = ClusterCommand.steerShardRecovery(id, .restore(request, as: id, at: 7))
        #expect(try ClusterCommand(wireBytes: command.wireBytes) == command)
    }
}
