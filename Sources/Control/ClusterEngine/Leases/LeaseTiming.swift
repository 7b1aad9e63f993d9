import EmberCluster

/// The timings that follow from the length of the lease (see "Leases" in ClusterEngine/DESIGN.md).
/// All are in milliseconds:
///
///     lease           election timeout   heartbeat   probe interval   probe timeout
///     450 or less     150                50          200              80
///     1,000           228                76          200              80
///     1,500           300                100         200              80
///     3,000           600                200         400              160
///     5,000 or more   1,000              200         666              266
package struct LeaseTiming: Hashable, Sendable {
    /// The shortest lease that outlasts an election. Shorter election timeouts would take the
    /// ordinary delays of a busy machine for failures.
    package static let leaseMin = Duration.milliseconds(450)
    /// The timings stop growing at this lease length, so that an election still ends within the
    /// timeout of a call.
    private static let scaledLeaseLimit = Duration.seconds(5)
    /// The longest heartbeat interval. A node that still has the default election timeout must hear
    /// its leader in time.
    private static let heartbeatLimit = Duration.milliseconds(200)

    package let electionTimeout: Duration
    package let heartbeatInterval: Duration
    /// The interval and timeout of gossip's probes; nil, which keeps the defaults, unless the lease
    /// is longer than the default. A shorter lease needs no faster probes, because no failover
    /// waits for gossip.
    package let probes: Probes?

    package struct Probes: Hashable, Sendable {
        package let interval: Duration
        package let timeout: Duration
    }

    package init(lease: Duration) {
        let length = min(max(lease, Self.leaseMin), Self.scaledLeaseLimit).wholeMilliseconds
        let isLong = length > 1_500
        // A third of the shortest lease, a fifth of the default, and a straight line between them.
        let election: Int64 = isLong ? length / 5 : 150 + (length - 450) / 7
        electionTimeout = .milliseconds(election)
        heartbeatInterval = min(.milliseconds(election / 3), Self.heartbeatLimit)
        let interval = Duration.milliseconds(length * 200 / 1_500)
        let timeout = Duration.milliseconds(length * 80 / 1_500)
        probes = isLong ? Probes(interval: interval, timeout: timeout) : nil
    }
}
