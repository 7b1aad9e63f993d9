package import EmberCluster
package import GossipProtocol
package import RaftConsensus
import WireCodec

/// The timeouts, limits and node properties that configure a ``ClusterEngine``.
package struct EngineSettings: Sendable {
    package var raft = RaftSettings()
    package var gossip = GossipSettings.lan
    package var voterControl = VoterSettings()

    /// The timings in ``raft`` and ``gossip`` that are fixed, instead of being derived from the
    /// lease length. A Raft timing that differs from its default is fixed even if it is not listed
    /// here. Default: none.
    package var overrides: Set<TimingOverride> = []

    /// The availability zone of this node. Voters are spread over zones. Default empty: no zone.
    package var zone = ""

    /// The machine that this node runs on, for the planner.
    /// Default empty: the host that the node announces.
    package var hostLabel = ""

    /// The nodes that form the cluster by themselves. Default: none, so an operator forms it.
    package var forming = FormingSettings()

    /// The ports at which others reach this node with TLS. Default nil: it has none.
    package var tlsPorts: TLSPorts?

    /// The ports at which clients of Sentinel reach this node. Default: none.
    package var sentinelPorts = SentinelPorts.closed

    /// The address at which Redis clients reach this node. Default: the address that its peers use.
    package var clientAddress = ClientAddress.same

    /// How long a call waits for its outcome. Default 5 s: some ten elections. Lower gives up
    /// during a plain change of leader; higher keeps scripts waiting for a cluster that has no
    /// quorum.
    package var callTimeout: Duration = .seconds(5)

    /// How long `CLUSTER MEET` and a join job wait. Default 15 s: a join is two commits, a restart
    /// of the joiner's log and a catch-up.
    package var joinTimeout: Duration = .seconds(15)

    /// How long a node that is joining another cluster waits for its admission. It is sealed
    /// meanwhile, which means that it serves nothing. Default 10 s: several elections in the target
    /// cluster. Higher: a longer outage when the target is lost. Lower: joins are given up that
    /// would have succeeded.
    package var sealTimeout: Duration = .seconds(10)

    /// How long a meeting (such as `CLUSTER MEET`) is retried while the address refuses connections
    /// or its name does not resolve. Default 2 s: enough for a node that is just starting. Other
    /// failures are retried more than twice as long, because a route may come back.
    package var refusalTimeout: Duration = .seconds(2)

    /// Pause between repetitions of a request to a peer that has not answered. Default 300 ms.
    package var retryInterval: Duration = .milliseconds(300)

    /// The initial ``ClusterSettings/leaseLength`` of a cluster that this node founds. The length
    /// in force is ``ClusterEngine/leaseLength``.
    package var leaseLength = ClusterSettings.defaultLeaseLength

    /// The durability of a cluster that this node founds. Default `sync`. A cluster that exists
    /// keeps its own.
    package var durability = ClusterSettings.Durability.sync

    /// ε: the largest difference in rate between two clocks, in thousandths. It is 10 (1 %), far
    /// above real oscillators. It is no setting, because all nodes must assume the same.
    package let clockDriftPermille: Int64 = 10

    /// Applied entries kept in the log before a snapshot replaces them. Default 8,192: a restart
    /// replays them in milliseconds.
    package var snapshotThreshold: UInt64 = 8_192
    /// Size of the applied entries that also triggers a snapshot, in bytes. Such a snapshot ignores
    /// ``snapshotTail`` and keeps no entries. Default 32 MiB: eight times the size of all function
    /// libraries, which each snapshot writes again.
    package var snapshotByteThreshold = 32 << 20

    /// Entries kept behind a snapshot for followers that lag a little. Default 1,024.
    package var snapshotTail: UInt64 = 1_024

    /// How long the leader tries to complete a job, counted from when it starts to work on the job,
    /// or from its last progress. Default 60 s.
    package var jobTimeout: Duration = .seconds(60)

    /// The most nodes that one job joins to the cluster at a time. Default 256: as many
    /// new connections as the bus accepts at once. Lower: more waves, and every member applies each
    /// wave by itself.
    package var concurrentJoinLimit = 256

    /// How long a thread of the data path may be stuck before a primary leaves its shard to a
    /// replica in sync. Default 5 s. Lower: a short stall of the disk causes a failover.
    /// Higher: the clients of a stuck primary wait longer.
    package var threadTimeout: Duration = .seconds(5)

    /// How long a write of the log may take before the disk counts as hanging and the leader hands
    /// leadership over. Default 1.5 s: five election timeouts. Lower: leadership moves at every
    /// short delay of a slow disk. Higher: a leader that cannot apply entries stays longer.
    package var diskTimeout: Duration = .milliseconds(1_500)

    /// The feature levels that this binary knows, ascending. Only tests change it, to act as an
    /// older or a later version.
    package var featureLevels = FeatureLevel.all

    /// How long the restarted nodes of a shard wait for the rest of its in-sync set, which may have
    /// more data, after all nodes of the shard have stopped. With `sync` durability they wait until
    /// an operator decides. Default 10 s. Lower: the last writes of a machine that boots slowly are
    /// lost. Higher: a machine that is gone for good keeps the shard down for as long. The longest
    /// value among the leader and the shard's members applies.
    package var restartWait: Duration = .seconds(10)

    /// Calls waiting at one node, beyond which new ones are refused. Default 10,000.
    package var pendingCallLimit = 10_000

    /// Whether views have an ``EventHistory``. It costs a comparison of states for each entry, and
    /// only a node with an API needs it. Default false.
    package var keepsEvents = false

    /// Whether the bus accepts unencrypted messages. Such a node joins no cluster that has users.
    /// Default false.
    package var acceptsClearMessages = false

    package init() {}

    /// The highest feature level that this binary supports. It announces this level to peers, and
    /// founds new clusters at it.
    package var highestLevel: FeatureLevel { featureLevels.last ?? .oldest }

    /// The shortest lease that outlasts an election, which takes up to three timeouts.
    package var leaseLengthMin: Duration { raft.electionTimeout * 3 }

    /// Returns a copy whose Raft and gossip timings are derived from the lease length. Timings that
    /// were set explicitly (see ``overrides``) are kept.
    package func following(lease: Duration) -> EngineSettings {
        let rule = LeaseTiming(lease: lease)
        let usual = RaftSettings()
        var result = self
        if raft.electionTimeout != usual.electionTimeout { result.overrides.insert(.election) }
        if raft.heartbeatInterval != usual.heartbeatInterval { result.overrides.insert(.heartbeat) }
        // Three heartbeats must fit into a timeout, also if only one of the two is overridden.
        if !result.overrides.contains(.heartbeat) {
            let isOwn = result.overrides.contains(.election)
            let timeout = isOwn ? raft.electionTimeout : rule.electionTimeout
            result.raft.heartbeatInterval = min(rule.heartbeatInterval, timeout / 3)
        }
        if !result.overrides.contains(.election) {
            result.raft.electionTimeout = max(
                rule.electionTimeout, result.raft.heartbeatInterval * 3)
        }
        // If the configured probes are slower than those for the lease, keep the configured ones.
        if let probes = rule.probes, !overrides.contains(.probes) {
            result.gossip.probeInterval = max(gossip.probeInterval, probes.interval)
            result.gossip.probeTimeout = max(gossip.probeTimeout, probes.timeout)
        }
        return result
    }

    /// The interval at which a voter that knows no leader asks its peers for one. It shrinks with a
    /// short lease, because the leader must be found before the lease expires.
    var searchInterval: Duration {
        overrides.contains(.election) ? retryInterval : min(retryInterval, raft.electionTimeout)
    }

    /// The pause before a step of a join is repeated, if it was last tried when the join had this
    /// age. It grows to four times ``retryInterval``, so that the repeats of hundreds of joiners do
    /// not keep a slow machine from answering.
    func retryInterval(after age: Duration) -> Duration {
        min(max(retryInterval, age / 4), retryInterval * 4)
    }

    var drift: ClockDrift { ClockDrift(permille: clockDriftPermille) }
}

/// A timing that is set for one node, instead of being derived from the lease by ``LeaseTiming``.
package enum TimingOverride: CaseIterable, Hashable, Sendable {
    case election
    case heartbeat
    /// Interval and timeout together, because the timeout must stay below the interval.
    case probes
}

/// Computes the safety margins that a lease of length L needs, because the clocks of two nodes may
/// differ in rate by a fraction ε.
struct ClockDrift: Sendable {
    let permille: Int64

    /// How long the holder may use a lease: L·(1 − ε), counted from when it *sent* the request.
    func shortened(_ length: Duration) -> Duration { length * Int(1_000 - permille) / 1_000 }

    /// How long the leader must wait until a lease has certainly expired: L·(1 + ε), counted from
    /// when it received the request.
    func lengthened(_ length: Duration) -> Duration { length * Int(1_000 + permille) / 1_000 }
}

/// Settings for the choice and the replacement of voters (see "One Raft group" in
/// ClusterEngine/DESIGN.md).
package struct VoterSettings: Hashable, Sendable {
    /// Learners kept caught up beside the voters, ready to replace one. Default 2.
    package var standbyCount = 2

    /// How long a learner must have been alive before it replaces a voter. Default 10 s: a node
    /// that comes and goes is no gain. A group that still lacks voters does not wait.
    package var stabilizationTime: Duration = .seconds(10)

    /// How long a voter must have been dead before it is replaced. Default 5 s: a restart is over
    /// by then, and moving a vote costs two commits.
    package var deadVoterTimeout: Duration = .seconds(5)

    /// Entries that a learner may lack and still count as caught up. Default 250: about as many as
    /// a busy leader has in flight.
    package var trailingEntryLimit: UInt64 = 250

    package init() {}
}
