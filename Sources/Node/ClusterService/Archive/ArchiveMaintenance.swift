import EmberCluster
import KeyArchive

/// The state that the leader's loop for writing manifests shares with the background tasks that
/// check, merge and delete the archive's objects.
struct ArchiveMaintenance {
    /// A maintenance task. Its raw value is the start of the error message when it fails.
    enum Chore: String, CaseIterable {
        case scrubbing = "cannot check the archive's objects"
        case reading = "cannot verify the contents of the archive's objects"
        case sweeping = "cannot delete old objects, so the archive keeps growing"
        case merging = "cannot merge the archive's log segments, so restores get slower"
        case removingMerged = "cannot delete merged log segments, so the archive keeps growing"
    }

    private struct Failure {
        /// The message of the first failure. It is not updated, because each new text would cause a
        /// new manifest.
        let message: String
        var isRepeated = false
        var retryAt: Instant
    }

    /// The most objects that can be queued in ``suspects`` for the next check.
    private static let suspectLimit = 64

    /// The random number under which this node writes manifests. All other fields are reset when it
    /// changes.
    let writer: UInt64?
    var report = ScrubReport()
    /// Whether the scrubber has completed a check of all objects, so that ``report`` is complete.
    var hasChecked = false
    /// The objects that some node has failed to read.
    var suspects: [String] = []
    /// When the archive location last failed; nil once a check has been started for that outage.
    var outageAt: Instant?
    /// Describes the inconsistency that was found in the catalog during the last attempt to write a
    /// manifest; nil if there was none.
    var violation: String?
    /// Reports of outages by other nodes are ignored until then.
    private var quietUntil: Instant?
    private var failures: [Chore: Failure] = [:]

    init(writer: UInt64? = nil) { self.writer = writer }

    /// The text for ``ArchiveSummary/maintenanceError``, or nil. A task that has failed only once
    /// is not reported.
    var error: String? {
        if let violation { return "\(Catalog.inconsistency): \(violation)" }
        let repeated = Chore.allCases.compactMap { failures[$0] }.first(where: \.isRepeated)
        return repeated?.message
    }

    func isDue(_ chore: Chore, at now: Instant) -> Bool { (failures[chore]?.retryAt ?? now) <= now }

    mutating func noteSuccess(of chore: Chore) { failures[chore] = nil }

    mutating func note(_ error: ArchiveError, of chore: Chore, retryAt: Instant) {
        failures[chore]?.isRepeated = true
        let message = ArchiveSummary.shortened("\(chore.rawValue): \(error)")
        failures[chore, default: Failure(message: message, retryAt: retryAt)].retryAt = retryAt
    }

    /// Stops reporting the failures of maintenance tasks. Called when the leader could not write a
    /// manifest, which has a finding of its own and explains those failures.
    mutating func excuseFailures() {
        for chore in Chore.allCases { failures[chore]?.isRepeated = false }
    }

    /// Notes that a node could not use the archive location. That triggers a check at most once per
    /// `interval`, because listings cost money, and a monitor may poll a node with wrong
    /// credentials all day.
    mutating func noteReportedOutage(at now: Instant, interval: Duration) {
        guard (quietUntil ?? now) <= now else { return }
        quietUntil = now.advanced(by: interval)
        outageAt = outageAt ?? now
    }

    /// Whether the location has worked for `delay` since the last outage. Returns true only once
    /// for each outage.
    mutating func takeRecovery(after delay: Duration, at now: Instant) -> Bool {
        guard let outageAt, outageAt.advanced(by: delay) <= now else { return false }
        self.outageAt = nil
        return true
    }

    mutating func suspect(_ name: String) {
        if !suspects.contains(name), suspects.count < Self.suspectLimit {
            suspects.append(name)
        }
    }
}
