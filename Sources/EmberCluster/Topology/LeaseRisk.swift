/// Delays of one node that are too long for the lease (see "Leases" in ClusterEngine/DESIGN.md).
package struct LeaseRisk: Hashable, Sendable {
    /// Fewer delays are accidents, such as a machine that was frozen once.
    package static let delayCountMin = 3
    /// For so long a delay counts.
    package static let window = Duration.seconds(600)
    /// A lease fits if it is this many times as long as the delays.
    package static let margin: Int64 = 3

    /// The length that the delays were compared with.
    package let lease: Duration
    /// ``delayCountMin`` stalls were at least this long. Nil if they fit the lease.
    package let stall: Duration?
    /// The same for the time from a request for the lease to its grant.
    package let roundTrip: Duration?

    package init(lease: Duration, stall: Duration?, roundTrip: Duration?) {
        self.lease = lease
        self.stall = stall
        self.roundTrip = roundTrip
    }

    /// Three times the longer delay, rounded up to 50 ms. So a somewhat longer one fits, too.
    package var fittingLease: Duration {
        let needed = max(stall ?? .zero, roundTrip ?? .zero).wholeMilliseconds * Self.margin
        let rounded = (needed + 49) / 50 * 50
        return .milliseconds(min(rounded, ClusterSettings.leaseLengthRange.upperBound))
    }
}
