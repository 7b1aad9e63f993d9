// The lease is the one setting of time (see "Leases" in ClusterEngine/DESIGN.md). The timings of
// Raft and gossip follow it, and each node measures whether its own delays fit it.

import EmberCluster
import GossipProtocol
import RaftConsensus

/// The settings of this process, with the timings for the cluster's lease.
struct TimedSettings: Sendable {
    private let given: EngineSettings
    private var lease: Duration?
    private(set) var inForce: EngineSettings
    private(set) var healthLimits: HealthLimits

    init(_ settings: EngineSettings) {
        given = settings
        inForce = settings
        healthLimits = HealthLimits(lease: settings.leaseLength)
    }

    /// Health is judged by the minimum. By a raised lease, the stalls that have raised it would
    /// look normal.
    ///
    /// - Returns: Whether the length is new.
    mutating func follow(_ length: Duration, minimum: Duration) -> Bool {
        healthLimits = HealthLimits(lease: minimum)
        guard length != lease else { return false }
        lease = length
        inForce = given.following(lease: length)
        return true
    }
}

extension ClusterEngine {
    /// Gives the machines the timings for the cluster's lease, if that has changed.
    mutating func followLease(at now: Instant) {
        // After a restart the log on disk has a later length than the applied state.
        let logged = (recovery.remembered ?? state).settings
        // A node that has no log yet is not slower than the default, whatever cluster it joins.
        let minimum =
            logged.leaseLength ?? min(settings.leaseLength, ClusterSettings.defaultLeaseLength)
        holder.delays.leaseMin = minimum
        guard timedSettings.follow(logged.raisedLease ?? minimum, minimum: minimum) else { return }
        raft.setTiming(
            heartbeatInterval: settings.raft.heartbeatInterval,
            electionTimeout: settings.raft.electionTimeout, at: now)
        gossip.setProbing(
            interval: settings.gossip.probeInterval, timeout: settings.gossip.probeTimeout)
        holder.follow(settings)
        granter.follow(settings)
    }

    /// Call this before any timeout is checked. Time in which this process did not run is no
    /// evidence against its peers, because their messages may wait in its sockets.
    mutating func noteStall(at now: Instant) {
        guard let length = holder.delays.history.ran(at: now) else { return }
        // A node that starts is busy with its disk, and one that is alone has no failover to fear.
        if recovery.isComplete, !dataPath.isLoading, state.nodes.count > 1 {
            holder.delays.stalled(for: length, at: now)
        }
        raft.stalled(for: length, at: now)
        outbox.routes.stalled(for: length)
        controllers.failovers.stalled(for: length)
    }
}
