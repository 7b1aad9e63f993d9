package import EmberCluster
package import KeyImport
import RDBFormat

/// The progress of an import or an export, for operators. Only the node that runs the job knows
/// more than ``keysCopied``.
package struct ImportStatus: Equatable, Sendable {
    /// Keys that the target has taken.
    package var keysCopied: Int
    package var keysTotal: Int?
    /// Keys that were read or have changed, and that the target does not have yet.
    package var keysBehind: Int?
    /// Keys of an upload that had expired.
    package var keysExpired: Int?
    package var keysPerSecond: Int?
    package var bytesCopied: Int?
    /// The progress from 0 to 100, rounded to one decimal.
    package var percent: Double?
    /// An estimate of the time until all keys are copied, in milliseconds.
    package var millisecondsLeft: Int64?
    /// The byte of a running upload that the node wants next.
    package var nextOffset: Int?
    /// Descriptions of what this cluster does not store.
    package var leftOut: [String]?
    /// Why a running job copies no keys at the moment, or what its cutover waits for.
    package var trouble: String?

    package init(keysCopied: Int) { self.keysCopied = keysCopied }

    /// - Parameter progress: The live progress of the job; nil to use only what the Raft log has.
    package init(of job: Job, _ progress: ImportProgress?, in state: ClusterState) {
        let committed = state.copyRecord(of: job.id).keyCount
        let isRunning = !job.status.isEnded
        keysCopied = isRunning ? progress?.keyCount ?? committed : committed
        guard let progress else { return }
        let elapsed = Double(max(1, progress.copyTime.wholeMilliseconds))
        let isIncomplete = job.status != .succeeded && progress.phase == .copying
        let isUpload = job.importRequest?.upload != nil
        keysTotal = progress.totalKeyCount
        bytesCopied = progress.byteCount
        keysBehind = progress.waitingKeyCount
        leftOut = progress.leftOut.map(\.description)
        if isUpload { keysExpired = progress.expiredKeyCount }
        if isRunning { nextOffset = progress.nextOffset }
        let reasons = [progress.cutoverWait, progress.trouble].compactMap { $0 }
        if isRunning, !reasons.isEmpty { trouble = reasons.joined(separator: "; ") }
        keysPerSecond = Int(Double(progress.arrivedKeyCount) * 1_000 / elapsed)
        guard let total = progress.totalKeyCount, total > 0, progress.copiedKeyCount > 0 else {
            return
        }
        // The total is that of the start, so only the phase says that no key is missing.
        let share = isIncomplete ? min(0.999, Double(progress.arrivedKeyCount) / Double(total)) : 1
        percent = (share * 1_000).rounded() / 10
        guard isRunning, isIncomplete, share > 0 else { return }
        millisecondsLeft = Int64(min(elapsed * (1 - share) / share, 1e15))
    }
}

extension ClusterService {
    /// Fetches the status from the node that runs the import or the export; nil if it does not
    /// answer in time.
    package func status(ofCopy job: Job, in state: ClusterState) async -> ImportStatus? {
        guard let request = job.copyRequest else { return nil }
        let answer = try? await ask(.importStatus(job.id), of: request.node)
        guard case .importStatus(var status) = answer else { return nil }
        // If the job has ended, use the count in the Raft log, because the other node may not know
        // of the end yet.
        if job.status.isEnded {
            status.keysCopied = state.copyRecord(of: job.id).keyCount
            status.trouble = nil
            status.millisecondsLeft = nil
            status.nextOffset = nil
        }
        return status
    }
}
