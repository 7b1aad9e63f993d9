package import EmberCluster

/// Measures the time to live of open maintenances on one node's own clock.
///
/// The time counts from when this node sees a renewal, which is after the client asked for it. So
/// no maintenance expires early, however much the wall clocks differ. Followers measure too, so
/// that the time does not restart with a new leader.
package struct MaintenanceTimers: Sendable {
    private var starts: [JobID: (renewal: Revision, time: Instant)] = [:]

    package init() {}

    /// Notes new requests, grants and renewals.
    ///
    /// - Returns: The maintenances whose time is over.
    package mutating func expired(among open: [Maintenance], at now: Instant) -> [Maintenance] {
        let known = starts
        starts = [:]
        return open.filter { maintenance in
            let renewal = maintenance.record.renewalRevision
            let start = known[maintenance.id].flatMap { $0.renewal == renewal ? $0.time : nil }
            starts[maintenance.id] = (renewal, start ?? now)
            return (start ?? now).duration(to: now) >= maintenance.request.timeToLive
        }
    }
}
