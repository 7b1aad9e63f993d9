import EmberCluster

/// Decides on the leader how long leases last (see "Timeouts follow the machines" in
/// ClusterEngine/DESIGN.md).
///
/// It raises the length at once, because every stall that outlasts the lease can cause a failover.
/// It lowers the length in steps, and only after a while, because stalls come in waves.
struct LeaseController: Sendable {
    /// The length is lowered only after the next lower length has been enough for this long.
    private static let loweringDelay = Duration.seconds(180)
    /// Raised lease lengths are rounded up to a multiple of this many milliseconds, so that small
    /// changes in the stalls do not each cause a log entry.
    private static let granularity: Int64 = 500

    /// Since when the next lower lease length would have outlasted the members' stalls; nil if it
    /// would not. A new leader restarts this timer.
    private var fitsSince: Instant?

    /// - Parameter needed: The length that the members' stalls call for; zero without such stalls.
    /// - Returns: The length to propose; nil if the present one stays.
    mutating func nextLength(
        needed: Duration, _ settings: ClusterSettings, at now: Instant
    ) -> Duration? {
        guard let minimum = settings.leaseLength, let present = settings.effectiveLease else {
            return nil
        }
        let steps = (needed.wholeMilliseconds + Self.granularity - 1) / Self.granularity
        let wanted = min(.milliseconds(steps * Self.granularity), settings.leaseLengthMax)
        let lower = max(minimum, .milliseconds(present.wholeMilliseconds / 2))
        guard lower < present, wanted <= lower else {
            fitsSince = nil
            return wanted > present ? wanted : nil
        }
        let since = fitsSince ?? now
        let isDue = since.advanced(by: Self.loweringDelay) <= now
        fitsSince = isDue ? nil : since
        return isDue ? lower : nil
    }
}
