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

    /// The length while a large cluster forms. It is the one with the longest timeouts.
    private static let formingLength = Duration.seconds(5)

    /// Whether the length was raised for forming, and has not been lowered since.
    private(set) var isRaisedForForming = false
    /// Since when the next lower lease length would have outlasted the members' stalls; nil if it
    /// would not. A new leader restarts this timer.
    private var fitsSince: Instant?

    /// - Parameters:
    ///   - needed: The length that the members' stalls call for; zero without such stalls.
    ///   - isForming: Whether a large cluster is forming. It has no clients yet, and on shared
    ///     machines short timeouts would make its nodes accuse each other instead of joining.
    /// - Returns: The length to propose; nil if the present one stays.
    mutating func nextLength(
        needed: Duration, isForming: Bool = false, _ settings: ClusterSettings, at now: Instant
    ) -> Duration? {
        guard let minimum = settings.leaseLength, let present = settings.effectiveLease else {
            return nil
        }
        let needed = isForming ? max(needed, Self.formingLength) : needed
        let steps = (needed.wholeMilliseconds + Self.granularity - 1) / Self.granularity
        let wanted = min(.milliseconds(steps * Self.granularity), settings.leaseLengthMax)
        if isForming {
            isRaisedForForming = true
        } else if isRaisedForForming {
            // No stalls have caused that length, so it ends at once.
            if max(minimum, wanted) < present { return max(minimum, wanted) }
            isRaisedForForming = false
        }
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
