package import ClusterEngine
package import ClusterService
import DataPath
package import EmberCluster
import KeyStorage
package import Keyspace
import NodeDriver
import ShardReplication
import SlotMigration
import WireCodec

/// A place where a node runs: its disk, its clocks and its address outlive the processes.
package final class SimNode {
    /// The position in ``World/nodes``. Traces and schedules write it as `n0`, `n1`, ….
    package let index: Int
    package private(set) var volume = SimVolume()
    /// The place as the runtime would compute it. It changes with each exchange of the disk.
    private(set) var place: BootPlace
    /// The last identity that the node has recorded.
    package internal(set) var identity: NodeIdentity?
    package internal(set) var clock: SimClock
    /// Moves when the node is started at another port.
    package internal(set) var address: NodeAddress
    /// Nil while it is down.
    package internal(set) var process: SimProcess?
    /// Raised whenever a process ends, so that its scheduled events are dropped.
    package internal(set) var bootCount = 0
    /// Whether the process is stopped, as by `SIGSTOP`.
    package internal(set) var isPaused = false
    /// How often the node has run again after a pause.
    var resumeCount = 0
    /// Processes of this node have ended without leaving all keys on the disk. What was written
    /// within these times may be gone.
    package internal(set) var keyLosses: [ClosedRange<Int64>] = []
    /// Whether a fault has damaged or removed its key files.
    var hadKeyDamage = false
    /// Whether the operator starts the next process with `--repair-keys`.
    var acceptsKeyLoss = false
    /// The times between which its key disk hangs.
    var keyHang: ClosedRange<Int64>?
    /// Why it cannot be started any more; such a node counts as lost for good.
    package internal(set) var brokenBy: String?
    /// Its disk was damaged, so that recovery may, and must, refuse it.
    package internal(set) var isRotten = false
    /// The highest feature level that the installed binary knows.
    package internal(set) var highestLevel = FeatureLevel.highest
    /// The events that arrived while it was paused.
    var backlog: [World.Event] = []
    var random: SplitMix64
    /// Draws the settings of its processes; see ``Plan/hasOwnSettings``.
    var settingsRandom = SplitMix64(seed: 0)
    /// Added to each disk operation, in nanoseconds.
    var extraDiskLatency: Int64 = 0
    /// How long a write of keys blocks its thread, in nanoseconds.
    private(set) var writeLatency: Int64 = 0
    /// Whether no fsync returns, neither of the Raft log nor of the keys.
    var areFlushesHanging = false
    var locksClientsOut = false

    init(index: Int, address: NodeAddress, clock: SimClock, random: SplitMix64) {
        self.index = index
        place = BootPlace(rawValue: UInt64(index + 1) << 32)
        self.address = address
        self.clock = clock
        self.random = random
    }

    /// The ID of the running process, or of the next one while the node is down.
    var processID: ProcessID { ProcessID(node: index, bootCount: bootCount) }

    package var isUp: Bool { process != nil }

    /// ``brokenBy`` after ``Fault/Action/destroy(_:)``.
    static let destruction = "it was destroyed"

    var isDestroyed: Bool { brokenBy == Self.destruction }

    /// Whether what it had acknowledged may be gone from its disk.
    package private(set) var hasLostDisk = false

    /// The generation whose log is gone, or older than it was, while the identity is not.
    private var lostGeneration: UInt64?

    /// Whether it has lost its Raft log but kept its identity. It still takes itself for a member,
    /// but must not vote as one.
    var hasForgotten: Bool { lostGeneration != nil && lostGeneration == identity?.generation }

    /// Whether the next process finds a wrong topology in its snapshot.
    var misreadsTopology = false
    /// Whether the node has had a wrong topology, and has not taken over its leader's since.
    var isMisled = false

    private var backup: SimVolume?

    /// The machine restarts, so the place changes.
    func reboot() { place = BootPlace(rawValue: place.rawValue + 1) }

    func slowWrites(by microseconds: Int) {
        writeLatency += Int64(microseconds) * 1_000
        extraDiskLatency += Int64(microseconds) * 1_000
    }

    /// Somebody makes a copy of the disk.
    func backUp() { backup = volume.platter() }

    /// Somebody puts an empty disk in the place of the old one.
    func replaceDisk() {
        exchange(SimVolume())
        identity = nil
    }

    /// Somebody puts the copy in the place of the disk.
    func rollBack() {
        guard let backup else { return }
        lostGeneration = identity?.generation
        exchange(backup.platter())
    }

    /// Whether its process has found another process with the same node identity.
    var isClone = false

    /// Replaces this disk by a copy of another node's disk. The other disk does not change.
    func takeCopy(of other: SimNode) {
        let hadLostDisk = hasLostDisk
        exchange(other.volume.platter())
        hasLostDisk = hadLostDisk
        identity = other.identity
        lostGeneration = identity?.generation
    }

    /// Somebody removes the log from the disk.
    func loseLog() {
        lostGeneration = identity?.generation
        volume.removeLogs()
        exchange(volume)
    }

    private func exchange(_ volume: SimVolume) {
        self.volume = volume
        reboot()
        hasLostDisk = true
        brokenBy = nil
        isRotten = false
        isClone = false
    }
}

/// One process of a node: what the runtime's control loop, bus and log writer keep in memory.
package final class SimProcess {
    package internal(set) var engine: ClusterEngine
    /// Of the engine as the last input has left it.
    package internal(set) var summary: EngineSummary
    /// Of the engine as it is now. Each direct question to ``engine`` copies all of it.
    var present: EngineSummary { engine.summary() }
    var identity: NodeIdentity { present.identity }
    package let published: PublishedState
    package let keyspace: EmbeddedKeyspace<UnguardedPartitions>
    let driver: SimDriver
    let dataThread: SimDataThread
    /// Nil in runs without Pub/Sub.
    var messageThread: SimMessageThread?
    var member: ShardMember<UnguardedPartitions, UnguardedBacklog> { driver.member }
    var replicator: Replicator<UnguardedPartitions, UnguardedBacklog> { driver.replicator }
    var mover: SlotMover<UnguardedPartitions, UnguardedBacklog> { driver.mover }
    /// The node has one I/O thread.
    var gate: ServingGate
    /// When the present command of this thread ends.
    var busyUntil: Int64 = 0
    /// The same, if that command holds the lock of its partition.
    var lockedUntil: Int64 = 0
    /// The true times in which this thread uses the processor.
    var longCommands: [Range<Int64>] = []
    var expiry = ActiveExpiry()
    /// Replies of data clients whose effects are not safe yet.
    var held = HeldReplies<HeldReply>()
    var blocked = SimBlockedClients()
    var nextHeldCheck: Int64?
    /// Takes the effects in runs that only pretend to have replicas.
    var replicas: SimReplicas?
    /// Nil when the keys are in memory only.
    let keyDisk: SimAppendOnlyLogThread?
    var dispatcher = AssignmentDispatcher()
    let foundKeys: FoundKeys
    /// `--max-memory`, in bytes.
    var memoryLimit: Int?
    /// Set by a command that must wait for eviction, and by a script that must wait.
    var isPostponed = false
    /// Most runs have no scripts.
    lazy var scriptRunner = ScriptRunner(published.serving, keyspace.partitions, seed: 0)
    var moves = MoveTracker()
    var logWriter: SimLogWriter
    var store: NodeStore<SimVolume> { logWriter.store }
    /// By the bus port of the receiver.
    var streams: [UInt16: [SimStream]] = [:]
    /// Whether there are new inputs that no turn has handled.
    var isTurnDue = false
    /// See ``Plan/backlogByteLimit``.
    let backlogByteLimit: Int
    var timer = SimTimer()
    var calls = PendingCalls()
    /// How long it will be away, once it has begun to say goodbye.
    var absence: Int64?

    /// - Parameter keep: Reads the keys of former processes, and keeps those of this one.
    init(
        _ stored: StoredIdentity, engine: ClusterEngine, store: NodeStore<SimVolume>, seed: UInt64,
        plan: Plan, dataThread: SimDataThread,
        keep: (SimStore) throws(AppendOnlyLogError) -> SimAppendOnlyLogThread?
    ) throws(AppendOnlyLogError) {
        var engine = engine
        published = PublishedState(view: engine.makeView())
        gate = ServingGate(published.serving)
        // No callback is needed: the world wakes the thread itself.
        gate.report(as: published.readers.add {})
        summary = engine.summary()
        self.engine = engine
        logWriter = SimLogWriter(store)
        backlogByteLimit = plan.backlogByteLimit
        keyspace = EmbeddedKeyspace(
            UnguardedPartitions(partitionCount: 4, seed: HashSeed(low: seed, high: ~seed)))
        let keys = ReplicatedStore(
            keyspace: keyspace, log: UnguardedBacklog(byteLimit: plan.backlogByteLimit))
        if plan.workload.largeValueShare > 0 { keys.partByteLimit = plan.workload.partByteLimit }
        if plan.workload.collectionShare > 0 {
            keys.partByteLimit = plan.workload.partByteLimit
            keyspace.setEncodingLimits(EncodingLimits(drawnFrom: seed))
        }
        if let room = plan.workload.memoryByteLimit {
            let limit = (keyspace.bytesUsed() + Int(seed % UInt64(room))) * 10 / 9
            memoryLimit = limit
            keyspace.setEviction(EvictionSettings(policy: plan.workload.evictionPolicy))
            keyspace.limitMemory(to: limit)
        }
        keyDisk = try keep(keys)
        foundKeys = FoundKeys(keys)
        self.dataThread = dataThread
        var migration = MigrationSettings()
        if !plan.workload.hasLargeBatches { migration.lightSlotLimit = 0 }
        driver = DataDriver(
            Replicator(keys, node: stored.identity.node, boot: stored.boot),
            effects: published.effects,
            chunkByteCount: plan.connectionRoom, migration: migration, ports: dataThread)
    }

    /// Clients are gone before a node says goodbye.
    var isOpen: Bool { absence == nil }

    // MARK: Streams

    func stream(to address: NodeAddress, for kind: FrameKind) -> SimStream {
        if let known = streams[address.busPort]?.first(where: { $0.kind == kind }) { return known }
        let stream = SimStream(to: address, for: kind)
        streams[address.busPort, default: []].append(stream)
        return stream
    }

    func wakeStreams(to address: NodeAddress) {
        for stream in streams[address.busPort] ?? [] { stream.wake() }
    }

    /// Messages that are already sent still arrive, perhaps long after later ones.
    func renewStreams(to address: NodeAddress) {
        for stream in streams.removeValue(forKey: address.busPort) ?? [] { stream.close() }
    }
}

extension FeatureLevel {
    /// The level of an imaginary next release, which simulated operators install. It gives each
    /// stored format another version.
    static let upcoming = FeatureLevel(number: highest.number + 1, release: "next")

    /// The levels that a simulated binary may know, ascending.
    static let simulated: [FeatureLevel] = all + [upcoming]
}

extension FormatVersions {
    /// The versions that a simulated binary knows whose highest level is this one.
    func known(at level: FeatureLevel) -> FormatVersions {
        level >= .upcoming ? adding(from: .upcoming) : self
    }
}
