import EmberCluster

/// Decides for how long a primary without a lease holds commands instead of refusing them (see
/// "Timeouts follow the machines" in ClusterEngine/DESIGN.md).
///
/// The deadline is computed before the lease lapses, because after a stall an I/O thread may run
/// before the control thread does, and it must not refuse the commands that have arrived meanwhile.
struct LapseWatch: Sendable {
    /// When another member was last heard, or this node granted its own lease.
    var heardAt = Instant.zero
    /// The instant until which commands wait if there is no lease; zero if they are refused at
    /// once.
    private(set) var deadline = Instant.zero
    /// The lease that this node lacks, and when the node noticed that; nil while it holds the
    /// lease.
    private var lapse: (key: LeaseKey, since: Instant)?

    /// Recomputes ``deadline``. Call this each time the engine has handled an input.
    ///
    /// - Parameters:
    ///   - key: The lease that this node holds or expects; nil if there is none.
    ///   - leaseEnd: When the current lease ends; zero without a lease.
    ///   - isCutOff: Whether this node has been running but has heard from no other member. It has
    ///     then probably been replaced, so its clients should search for the new primary.
    ///   - limit: How long commands may wait after the lease has lapsed (`max_lease_ms`).
    mutating func update(
        _ key: LeaseKey?, leaseEnd: Instant, isCutOff: Bool, limit: Duration, at now: Instant
    ) {
        guard let key else {
            lapse = nil
            deadline = .zero
            return
        }
        if leaseEnd > now {
            lapse = nil
        } else if lapse?.key != key {
            lapse = (key, now)
        }
        deadline = isCutOff ? .zero : (lapse?.since ?? leaseEnd).advanced(by: limit)
    }
}
