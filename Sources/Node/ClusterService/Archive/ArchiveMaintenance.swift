import EmberCluster
import KeyArchive

/// The state that the manifest loop shares with the tasks that maintain the location.
struct ArchiveMaintenance {
    /// The raw values begin the text of a failure.
    enum Chore: String, CaseIterable {
        case scrubbing = "cannot check the archive's objects"
        case reading = "cannot verify the contents of the archive's objects"
        case sweeping = "cannot delete old objects, so the archive keeps growing"
        case merging = "cannot merge the archive's log segments, so restores get slower"
        case removingMerged = "cannot delete merged log segments, so the archive keeps growing"
    }

    private struct Failure {
        /// Of the first attempt. Each new text would cost a manifest.
        let message: String
        var isRepeated = false
        var retryAt: Instant
    }

    /// So many objects that others have failed to read can wait for one check.
    private static let suspectLimit = 64

    /// This node's number as the writer of manifests. All else starts anew when it changes.
    let writer: UInt64?
    var report = ScrubReport()
    /// Whether ``report`` has had a verdict on every object.
    var hasChecked = false
    /// The objects that some node has failed to read.
    var suspects: [String] = []
    /// When the location last failed, unless it was checked since.
    var outageAt: Instant?
    /// The invariant that the last attempt at a manifest has broken.
    var violation: String?
    /// Reports of outages by other nodes are ignored until then.
    private var quietUntil: Instant?
    private var failures: [Chore: Failure] = [:]

    init(writer: UInt64? = nil) { self.writer = writer }

    /// A clause for ``ArchiveSummary/maintenanceError``. A single failure is not worth a finding.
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

    /// The leader could not write a manifest. That has a finding of its own, and explains why the
    /// chores have failed.
    mutating func excuseFailures() {
        for chore in Chore.allCases { failures[chore]?.isRepeated = false }
    }

    /// A node could not use the location. That calls for a check at most once in `interval`,
    /// because listings cost money, and a monitor may ask a node with wrong credentials all day.
    mutating func noteReportedOutage(at now: Instant, interval: Duration) {
        guard (quietUntil ?? now) <= now else { return }
        quietUntil = now.advanced(by: interval)
        outageAt = outageAt ?? now
    }

    /// Whether the location has worked for this long since an outage. It says so once for each.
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
