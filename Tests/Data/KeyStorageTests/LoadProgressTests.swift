import EmberCluster
import KeyStorage
import Testing

@testable import ShardReplication
@testable import Simulator

/// A failover gives up on a member whose load seems to stand still.
@Suite struct LoadProgressTests {
    @Test func `records that were never flushed count in each of their three passes`() throws {
        let volume = SimVolume()
        var log = try AppendOnlyLog.recover(on: volume.root) { _, _ in }.log
        for _ in 0..<100 {
            var journal = StoreJournal()
            journal.note(.position, JournalPosition(), in: nil)
            var batch = StoreJournal.Batch()
            journal.take(&batch, end: 0)
            try log.write(batch)
        }
        var byteCount = 0
        let recovered = try AppendOnlyLog.recover(
            on: volume.root, { _, _ in }, didRead: { byteCount += $0 })
        #expect((Double(byteCount) / Double(recovered.byteCount)).rounded() == 3)
    }
}
