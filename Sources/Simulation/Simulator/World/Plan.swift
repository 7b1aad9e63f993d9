package import ClusterEngine
import EmberCluster

/// The parameters and faults of a run. A ``Scenario`` draws them from the seed, and a caller may
/// change them before the run.
package struct Plan: Sendable {
    /// Nodes that form the cluster.
    package var nodeCount: Int
    /// Nodes that run beside it, for joining.
    package var spareCount = 0
    /// The last so many spare nodes become replicas before anything goes wrong. With databases, the
    /// bootstrap makes the replicas for which there are no spare nodes.
    package var replicaCount = 0
    /// Whether a witness reports the death of a process to the others. A power loss ends the
    /// witness too.
    package var hasWitness = false
    /// Whether primaries with replicas die just as they have acknowledged a write.
    package var killsAfterWrites = false
    /// Whether so many commands are slow that some run while their slot is opened.
    package var hasManySlowCommands = false
    /// The run starts without a cluster. The schedule makes the nodes meet.
    package var isScattered = false
    /// Each node of a scattered run serves its own slots.
    package var spreadsSlots = false
    /// The last node announces the address of the first; see ``Fault/Action/misdirect(_:)``.
    package var hasSecondCoordinator = false
    /// Every node begins with a binary that knows the oldest feature level alone.
    package var startsOld = false
    package var settings = EngineSettings()
    /// Whether each process draws the settings that an operator can give a node.
    package var hasOwnSettings = false
    /// Whether the lease changes, and the timings of most processes follow it.
    package var followsLease = false
    package var network = NetworkConditions()
    package var disk = DiskConditions()
    /// The clocks run fast or slow by up to so many parts per million.
    package var driftMax: Int64 = 100
    package var clients = ClientMix()
    /// The share of the steps on open slots, in permille, during which a primary fails.
    package var ambushShare = 0
    /// The share of runs, in permille, whose replies wait for replicas (see "Replicas and failover"
    /// in ShardReplication/DESIGN.md).
    package var synchronousShare = 333
    /// The share of runs with replicas whose cluster has the durability `sync`.
    package var promisingShare = 0
    /// The share of runs with replicas whose nodes have their keys on disks.
    package var keepingShare = 0
    /// Size of the device that each node has for its keys; nil for one without a limit.
    package var keyDiskByteCount: Int?
    /// Effects that a primary keeps for its replicas, in bytes.
    package var backlogByteLimit = 1 << 20
    /// Bytes that a connection between replica and primary takes before they are read.
    package var connectionRoom = 64 << 10
    package var workload = Workload()
    /// Nil for a cluster without a spec. Its nodes do not run the planner.
    var autopilot: AutopilotPlan?
    /// Nil if the nodes have no location for an archive.
    var archive: ArchivePlan?
    package var schedule = Schedule()
    /// Nanoseconds for which faults and workload go on after the warm-up.
    package var faultDuration: Int64 = 12_000_000_000
    /// The engines' own invariants are asked after every so many steps of a node; 1 for each.
    package var invariantInterval = 16

    package init(nodeCount: Int) { self.nodeCount = nodeCount }

    /// The cluster is formed with this keyspace, by its founders or by the warm-up.
    var keyspace: KeyspaceKind { settings.forming.keyspace }

    /// The number of replicas that the bootstrap gives each shard.
    var firstReplicaCount: Int { keyspace == .databases ? replicaCount - spareCount : 0 }
}

/// Who uses the cluster during a run. The counts are numbers of clients.
package struct ClientMix: Sendable {
    /// They change and read the topology.
    package var topology = 2
    /// They load and delete function libraries.
    package var functions = 0
    /// Admins that grant and revoke passwords and tokens.
    package var users = 0
    /// They read and write keys.
    package var data = 2
    /// They follow `ASK`. With them, scripts open and close slots.
    package var openSlots = 0
    /// They scan the keys of the whole cluster.
    package var scans = 0
    /// Whether an operator asks for the reports that nodes fetch from each other.
    package var hasSurveys = false
    /// Pause between an operator's attempts to raise the feature level, in nanoseconds. Nil if
    /// nobody raises it.
    package var finalizeInterval: Int64?
    /// Whether operators delete, expire and count keys by pattern.
    package var hasKeyJobs = false
    /// Whether clients subscribe and publish.
    package var hasMessages = false
    /// Mean pause of a client between two requests, in nanoseconds.
    package var thinkTime: Int64 = 150_000_000
}
