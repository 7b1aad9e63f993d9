import EmberCluster
import KeyStorage
import Testing

@testable import ShardReplication
@testable import Simulator

/// The binary of an imaginary next release knows another version of segments.
@Suite struct SegmentVersionTests {
    private let volume = SimVolume()

    private func open() throws -> RecoveredAppendOnlyLog<SimDisk> {
        var settings = AppendOnlyLogSettings()
        settings.segmentByteLimit = 1
        settings.versions = FormatVersions.keyLog.known(at: .upcoming)
        return try AppendOnlyLog.recover(on: volume.root, settings: settings, into: .ignoring)
    }

    @Test func `a segment has the version of its level, and a log may have both`() throws {
        var log = try open().log
        for level in [FeatureLevel.oldest, .highest, .upcoming] {
            var journal = StoreJournal()
            journal.note(.position, JournalPosition(), in: nil)
            var batch = StoreJournal.Batch()
            journal.take(&batch, end: 0)
            batch.level = level
            try log.write(batch)
        }
        let segments = volume.root.heads(count: 9).filter { $0.name.hasPrefix("keys-") }
        #expect(segments.map(\.bytes.last) == [1, 1, 2])
        let recovered = try open()
        #expect(recovered.recordCount == 3)
        #expect(recovered.repair == nil)
    }
}
