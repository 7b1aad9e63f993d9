// The lease length is the only timing that an operator needs to set (see "Leases" in
// ClusterEngine/DESIGN.md). The timeouts of Raft and gossip are derived from it, and each node
// measures whether its own delays are short enough for it.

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

    /// Derives the timings from the current lease length, and the health limits from the configured
    /// minimum. If health were judged by a raised lease, the stalls that caused the raise would
    /// seem normal.
    ///
    /// - Returns: Whether the length has changed.
    mutating func follow(_ length: Duration, minimum: Duration) -> Bool {
        healthLimits = HealthLimits(lease: minimum)
        guard length != lease else { return false }
        lease = length
        inForce = given.following(lease: length)
        return true
    }
}

extension ClusterEngine {
    /// Updates the timeouts of Raft, gossip and the leases if the cluster's lease length has
    /// changed.
    mutating func followLease(at now: Instant) {
        // After a restart, the log on disk may have a newer lease length than the applied state.
        let logged = (recovery.remembered ?? state).settings
        // A node without a log uses at most the default length, so that its timings are not too
        // slow for the cluster that it joins.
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

    /// Detects that this process has stalled, and extends the timeouts by the length of the stall.
    /// Call this before any timeout is checked: peers must not be blamed for silence during the
    /// stall, because their messages may be waiting in this process's sockets.
    mutating func noteStall(at now: Instant) {
        guard let length = holder.delays.history.ran(at: now) else { return }
        // Ignore stalls while the node starts, because it is busy with its disk then, and while it
        // is alone, because no failover can happen.
        //
        // Forming a large cluster is a burst of work that says nothing about its machines. It has a
        // long lease of its own, which must not outlast it.
        let isForming = state.isLarge && state.slots.assignedCount == 0
        if recovery.isComplete, !dataPath.isLoading, state.nodes.count > 1, !isForming {
            holder.delays.stalled(for: length, at: now)
        }
        updateSlowdown(at: now)
        raft.stalled(for: length, at: now)
        outbox.routes.stalled(for: length)
        controllers.failovers.stalled(for: length)
        controllers.evictions.updateAll { [id = local.id] in $0.forget(observer: id) }
    }
}
