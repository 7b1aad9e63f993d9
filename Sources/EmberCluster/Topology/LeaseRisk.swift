/// Delays of one node that are too long for the lease (see "Leases" in ClusterEngine/DESIGN.md).
package struct LeaseRisk: Hashable, Sendable {
    /// The number of delays that make a risk. Fewer count as accidents, such as a machine that was
    /// frozen once.
    package static let delayCountMin = 3
    /// How long a delay is remembered.
    package static let window = Duration.seconds(600)
    /// A lease fits if it is this many times as long as the delays.
    package static let margin: Int64 = 3

    /// The length that the delays were compared with.
    package let lease: Duration
    /// The length that at least ``delayCountMin`` of the node's stalls have reached; nil if the
    /// stalls fit the lease.
    package let stall: Duration?
    /// The length that at least ``delayCountMin`` round trips from a lease request to its grant
    /// have reached; nil if they fit the lease.
    package let roundTrip: Duration?

    package init(lease: Duration, stall: Duration?, roundTrip: Duration?) {
        self.lease = lease
        self.stall = stall
        self.roundTrip = roundTrip
    }

    /// The lease length to recommend: three times the longer delay, rounded up to 50 ms so that a
    /// slightly longer delay fits too.
    package var fittingLease: Duration {
        let needed = max(stall ?? .zero, roundTrip ?? .zero).wholeMilliseconds * Self.margin
        let rounded = (needed + 49) / 50 * 50
        return .milliseconds(min(rounded, ClusterSettings.leaseLengthRange.upperBound))
    }
}
