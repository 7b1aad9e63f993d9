import EmberCluster
import SlotMigration

/// Counters of the migrations from this node, since its start. The metrics show them.
package struct MigrationMetrics: Equatable, Sendable {
    /// Slots that this node has handed over, and their keys.
    package var slotCount = 0
    package var keyCount = 0
    /// Bytes sent to targets, also in attempts that failed.
    package var byteCount = 0
    /// Bytes that wait for the present target now.
    package var backlogByteCount: UInt64 = 0
    /// Links to other shards that ended too early.
    package var failureCount = 0
    package var pauseCount = 0
    /// For how long clients of paused slots had to wait.
    package var pauseSeconds = 0.0
    package var longestPauseSeconds = 0.0

    init() {}

    init(_ totals: MigrationTotals, backlogByteCount: UInt64) {
        self.backlogByteCount = backlogByteCount
        keyCount = totals.keyCount
        byteCount = totals.byteCount
        slotCount = totals.slotCount
        failureCount = totals.failureCount
        pauseCount = totals.pauseCount
        pauseSeconds = Double(totals.pauseTime.wholeMilliseconds) / 1_000
        longestPauseSeconds = Double(totals.longestPause.wholeMilliseconds) / 1_000
    }
}
