// The lease is the one setting of time (DESIGN D5). The timings of Raft and gossip follow it, and
// each node measures whether its own delays fit it.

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

    /// - Returns: Whether the length is new.
    mutating func follow(_ length: Duration) -> Bool {
        guard length != lease else { return false }
        lease = length
        inForce = given.following(lease: length)
        healthLimits = HealthLimits(lease: length)
        return true
    }
}

extension ClusterEngine {
    /// Gives the machines the timings for the cluster's lease, if that has changed.
    mutating func followLease(at now: Instant) {
        // After a restart the log on disk has a later length than the applied state.
        let logged = (recovery.remembered ?? state).settings.leaseLength
        // A node that has no log yet is not slower than the default, whatever cluster it joins.
        let lease = logged ?? min(settings.leaseLength, ClusterSettings.defaultLeaseLength)
        guard timedSettings.follow(lease) else { return }
        raft.setTiming(
            heartbeatInterval: settings.raft.heartbeatInterval,
            electionTimeout: settings.raft.electionTimeout, at: now)
        gossip.setProbing(
            interval: settings.gossip.probeInterval, timeout: settings.gossip.probeTimeout)
        holder.follow(settings)
        granter.follow(settings)
    }

    /// Call this at the end of each turn.
    mutating func measureStall(at now: Instant) {
        holder.delays.ran(at: now, lease: leaseLength)
        // A node that starts is busy with its disk, and one that is alone has no failover to fear.
        let counts = recovery.isComplete && state.nodes.count > 1 && !isSilent && !local.isAdopting
        if counts { holder.delays.expectTurn(by: max(clock.deadline, now)) }
    }
}
