package import EmberCluster
package import RDBFormat

/// How far an import or an export is. Only the node that runs it knows.
package struct ImportProgress: Hashable, Sendable {
    /// Of the copy itself. The phase in the log follows it.
    package var phase = CopyPhase.queued
    /// Keys that the target has taken, each as often as it has changed.
    package var keyCount = 0
    /// Keys in the sources when the copy began, as far as they have reported.
    package var totalKeyCount: Int?
    /// Keys that were read from the snapshots, or that the first scans have named.
    package var copiedKeyCount = 0
    /// Those of them that the target has.
    package var arrivedKeyCount = 0
    /// Keys of an upload that had expired when they were read, and were not written.
    package var expiredKeyCount = 0
    /// The first byte of an upload that the node does not have; nil for other sources.
    package var nextOffset: Int?
    /// From the first key that was read or named until the target had the last one, or until now.
    package var copyTime = Duration.zero
    /// Bytes received from the sources.
    package var byteCount = 0
    /// Keys that were read or have changed, and that the target does not have yet.
    package var waitingKeyCount = 0
    /// One example of each kind that a partial import has skipped, 32 at most.
    package var leftOut: [LeftOut] = []
    /// Why some keys are not taken at the moment.
    package var trouble: String?
    /// The estimated age of the copy at the target of an export; nil for an import.
    package var lag: Duration?
    /// Why an export has not advanced for so long that an operator should know.
    package var stall: String?
    /// What a cutover waits for before it stops the writers.
    package var cutoverWait: String?

    package init() {}
}
