package import EmberCluster
import WireCodec

/// A step towards the end of a job.
enum JobStep: Equatable, Sendable {
    /// Record what the job waits for.
    case addBlocker([JobBlocker])
    case setPhase(Job.Phase)
    case meet(JoinTarget, position: Int)
    case replicate(NodeID, ShardID)
    /// Commit the command that sets the cluster's initial spec or durability.
    case specify(ClusterCommand)
    case assign([SlotAssignment])
    /// Choose the keyspace `databases`, and give all slots to the shard of this primary.
    case layOutDatabases(NodeID)
    case end(Job.Status)
}

/// Drives joins and bootstraps to their end.
///
/// Each round compares the committed state with what the job wants, so a new leader takes a job up
/// where the state shows it.
struct JobController: Sendable {
    /// The controller's view of the cluster.
    struct View {
        let state: ClusterState
        /// The latest refusal of each pending attempt to add a node, by the node's index among the
        /// job's targets.
        let refusals: [Int: ClusterError]
        /// The first node of the job that has not applied the latest changes, or that is a primary
        /// without a lease.
        let lagging: NodeID?
    }

    private struct Run: Identifiable, Sendable {
        let id: JobID
        /// It counts from the last progress, so a slow job fails only if it is stuck.
        var deadline: Instant
        var gathering: NodeGathering
        /// The number of nodes that have joined, plus those that have become replicas.
        var progress: Int
        var joining = Progress<Job.Phase>()
        var awaited = Progress<NodeID>()
    }

    /// A value that the job's phase shows, and that changes with each node. It follows at most once
    /// a second, because each new phase costs an entry.
    private struct Progress<Value: Equatable & Sendable>: Sendable {
        private var shown: (value: Value, since: Instant)?

        mutating func show(_ value: Value, at now: Instant) -> Value {
            if let shown, shown.value == value || now < shown.since.advanced(by: .seconds(1)) {
                return shown.value
            }
            shown = (value, now)
            return value
        }
    }

    /// The node at an address was invited by a job that has been cancelled.
    private struct CancelledJoin: Sendable {
        let target: JoinTarget
        /// Until when the invited node may still request admission.
        let until: Instant
        /// Nonce of the first request. A later join has another nonce.
        var nonce: UInt64?
    }

    private let timeout: Duration
    private let sealTimeout: Duration
    private let concurrentJoinLimit: Int
    private var runs = OrderedTable<Run>()
    private var cancelled: [CancelledJoin] = []

    init(settings: EngineSettings) {
        timeout = settings.jobTimeout
        sealTimeout = settings.sealTimeout
        concurrentJoinLimit = settings.concurrentJoinLimit
    }

    var isBusy: Bool { !runs.isEmpty }

    /// The jobs that are taken up.
    var runningIDs: [JobID] { runs.map(\.id) }

    /// This node does not lead, so it drives no jobs.
    mutating func stop() { runs = OrderedTable() }

    /// Forgets jobs that have ended.
    ///
    /// - Returns: Their ids, so that the caller can stop their pending attempts to add nodes.
    mutating func removeEnded(in jobs: OrderedTable<Job>, at now: Instant) -> [JobID] {
        let ended = runs.map(\.id).filter { jobs[$0]?.status.isEnded ?? true }
        for id in ended {
            runs[id] = nil
            guard let job = jobs[id], case .cancelled = job.status else { continue }
            let until = now.advanced(by: sealTimeout)
            cancelled += (job.kind.targets ?? []).map { CancelledJoin(target: $0, until: until) }
        }
        return ended
    }

    /// Starts to track a running job, unless it is tracked already.
    ///
    /// - Returns: Those of the job's nodes that are members already.
    mutating func takeUp(_ job: Job, own: PeerIdentity, at now: Instant) -> [NodeID] {
        precondition(!job.status.isEnded, "job \(job.id) has ended")
        if let run = runs[job.id] { return run.gathering.nodes }
        guard let targets = job.kind.targets else {
            preconditionFailure("job \(job.id) adds no nodes")
        }
        let gathering = NodeGathering(targets, own: own)
        runs[job.id] = Run(
            id: job.id, deadline: now.advanced(by: timeout), gathering: gathering,
            progress: gathering.nodes.count)
        return gathering.nodes
    }

    /// Returns the next steps for a job that is taken up.
    mutating func nextSteps(for job: Job, in view: View, at now: Instant) -> [JobStep] {
        guard var run = runs[job.id] else { preconditionFailure("job \(job.id) is not taken up") }
        defer { runs[job.id] = run }
        let members = run.gathering.nodes
        let progress = members.count + members.count { view.state.role(of: $0) == .replica }
        if progress > run.progress {
            run.progress = progress
            run.deadline = now.advanced(by: timeout)
        }
        let isLate = run.deadline <= now
        run.gathering.noteAbsences(at: now)
        let gathering = run.gathering
        if let error = gathering.failure(among: view.state.nodes, isLate: isLate, at: now) {
            return [.end(.failed(error))]
        }
        let blockers = gathering.blockers(with: view.refusals)
        if blockers != job.blockers { return [.addBlocker(blockers)] }
        guard gathering.isComplete else {
            let meetings = run.gathering.beginMeetings(limit: concurrentJoinLimit, at: now)
            return [.setPhase(run.joining.show(gathering.phase, at: now))] + meetings
        }
        if case .join(let target) = job.kind, let shard = target.replicaOf {
            return steps(attaching: gathering.nodes[0], to: shard, in: view.state, isLate: isLate)
        }
        var lagging = view.lagging
        if case .bootstrap(let manifest) = job.kind {
            let nodes = gathering.nodes
            let state = view.state
            let placed = manifest.replicasPerShard > 0 ? nodes : []
            // Placement needs the zone and host of every node, which are known once the node has
            // completed its join.
            if let late = placed.first(where: { state.arrivals[$0] != nil }) {
                return wait(for: late, in: state, isLate: isLate)
            }
            if let steps = slotSteps(of: manifest, for: gathering, in: state, isLate: isLate) {
                return steps
            }
            lagging = lagging ?? placed.first { state.isReplicaBehind($0) }
        }
        if !isLate { lagging = lagging.map { run.awaited.show($0, at: now) } }
        return wait(for: lagging, in: view.state, isLate: isLate)
    }

    /// Returns the steps that make the new member a replica. The engine then watches its initial
    /// sync, which has no time limit.
    private func steps(
        attaching node: NodeID, to shard: ShardID, in state: ClusterState, isLate: Bool
    ) -> [JobStep] {
        guard state.arrivals[node] == nil else { return wait(for: node, in: state, isLate: isLate) }
        if let refusal = state.refusal(ofAttaching: node, to: shard) {
            return [.end(.failed(refusal))]
        }
        // Try the command on a copy of the state first, because the engine is not notified
        // when one of its own proposals is refused.
        var trial = state
        switch trial.apply(.replicate(node, shard, expecting: nil), at: state.revision + 1) {
        case .refused(let error): return error.isRetryable && !isLate ? [] : [.end(.failed(error))]
        case .changed: return [.replicate(node, shard)]
        default: return [.setPhase(.copying)]
        }
    }

    /// The next steps towards assigning the manifest's slots; nil when every slot has an owner,
    /// even if that is another node than the manifest says.
    private func slotSteps(
        of manifest: BootstrapManifest, for gathering: NodeGathering, in state: ClusterState,
        isLate: Bool
    ) -> [JobStep]? {
        if let error = manifest.refusal(in: state) { return [.end(.failed(error))] }
        let wanted = manifest.slots.reduce(0) { $0 + $1.count }
        guard state.slots.assignedCount < wanted else { return nil }
        if let run = state.slots.runs.first {
            return [.end(.failed(.slotBusy(run.range.start, owner: run.shard)))]
        }
        let members = gathering.nodes.compactMap { state.nodes[$0] }
        let groups = manifest.placement(zones: members.map(\.zone), hosts: members.map(\.host))
            .map { state.primaryFirst($0.map { members[$0] }) }
        if let error = state.refusal(ofPrimaries: groups.map { $0[0] }) {
            return [.end(.failed(error))]
        }
        if let entry = manifest.durabilityEntry(in: state) { return [.specify(entry)] }
        let shards = groups.map { $0[0].shard }
        let waveSize = isLate ? .max : 2 * gathering.window
        if manifest.replicasPerShard > 0,
            let steps = replicaSteps(for: groups, waveSize: waveSize, in: state)
        {
            return steps
        }
        if manifest.writesSpec,
            let entry = state.firstSpec(replicasPerShard: manifest.replicasPerShard)
        {
            return [.specify(entry)]
        }
        if let error = shards.lazy.compactMap(state.refusal(ofSlotsFor:)).first {
            let mayWait = manifest.replicasPerShard > 0 && !isLate
            return mayWait ? [.setPhase(.attachingReplicas)] : [.end(.failed(error))]
        }
        guard manifest.keyspace == .slots else {
            return [.setPhase(.assigningSlots), .layOutDatabases(groups[0][0].id)]
        }
        let assignments = zip(shards, manifest.slots).map { SlotAssignment(shard: $0, slots: $1) }
        return [.setPhase(.assigningSlots), .assign(assignments)]
    }

    /// The steps that make the nodes of each group replicas of its first node; nil when that is
    /// done.
    ///
    /// - Parameter waveSize: About how many replicas may copy at a time. Even an empty copy takes
    ///   processor time, and all at once would starve the leader of a shared machine. The next wave
    ///   begins when half of the last one is in sync.
    private func replicaSteps(for groups: [[ClusterNode]], waveSize: Int, in state: ClusterState)
        -> [JobStep]?
    {
        let incomplete = groups.filter { group in group.contains { $0.shard != group[0].shard } }
        guard !incomplete.isEmpty else { return nil }
        let copyCount = groups.joined().count { state.isReplicaBehind($0.id) }
        guard copyCount <= waveSize / 2 else { return [.setPhase(.attachingReplicas)] }
        var steps: [JobStep] = []
        var trial = state
        for group in incomplete where copyCount + steps.count < waveSize {
            let shard = group[0].shard
            for node in group where node.shard != shard {
                // Try the command on a copy of the state first, because the engine is not notified
                // when one of its own proposals is refused.
                let command = ClusterCommand.replicate(node.id, shard, expecting: nil)
                if case .refused(let error) = trial.apply(command, at: trial.revision + 1) {
                    return [.end(.failed(error))]
                }
                steps.append(.replicate(node.id, shard))
            }
        }
        return [.setPhase(.attachingReplicas)] + steps
    }

    /// The job ends when every node has applied the changes, every primary has a lease, and the
    /// replicas that it has made are in sync.
    private func wait(for lagging: NodeID?, in state: ClusterState, isLate: Bool) -> [JobStep] {
        guard let lagging else { return [.end(.succeeded)] }
        guard isLate else {
            return [.setPhase(.waitingToServe(lagging))]
        }
        let address = state.nodes[lagging]?.address.resp ?? lagging.description
        return [.end(.failed(.unreachable(address: address)))]
    }

    /// Records the result of a job's attempt to add one of its nodes.
    mutating func meetingEnded(
        of job: JobID, target position: Int, _ result: Result<NodeID, ClusterError>
    ) {
        runs.update(job) { $0.gathering.meetingEnded(at: position, result) }
    }

    /// Whether the node that requests admission was invited by a job that is cancelled now.
    mutating func isCancelled(_ admission: NodeAdmission, at now: Instant) -> Bool {
        cancelled.removeAll { $0.until <= now }
        let address = admission.address
        guard
            let position = cancelled.firstIndex(where: { join in
                join.target.host == address.host && join.target.respPort == address.respPort
                    && (join.nonce ?? admission.nonce) == admission.nonce
            })
        else { return false }
        cancelled[position].nonce = admission.nonce
        return true
    }
}

extension Job.Kind {
    /// Whether the job adds one node to the cluster or to a shard. A growing cluster has many.
    var addsOneNode: Bool {
        switch self {
        case .join, .membership: true
        default: false
        }
    }

    /// The nodes that the job adds, in order; nil for the kinds that others drive.
    fileprivate var targets: [JoinTarget]? {
        switch self {
        case .bootstrap(let manifest): manifest.nodes
        case .join(let target): [target]
        default: nil
        }
    }
}

extension ClusterState {
    /// Why a bootstrap cannot give slots to these members; nil if it can.
    package func refusal(ofPrimaries members: [ClusterNode]) -> ClusterError? {
        members.first { role(of: $0.id) == .replica }.map {
            .invalidArgument(
                pointer: "/addresses",
                message: """
                    \($0.address.respAuthority) cannot be assigned slots because it is already a \
                    replica; reset it with CLUSTER RESET
                    """)
        }
    }

    /// The members that a bootstrap wants in one shard. If that shard has failed over while it
    /// waited for its slots, its present primary comes first.
    fileprivate func primaryFirst(_ group: [ClusterNode]) -> [ClusterNode] {
        let primary = shards[group[0].shard]?.primary
        return group.filter { $0.id == primary } + group.filter { $0.id != primary }
    }

    fileprivate func isReplicaBehind(_ id: NodeID) -> Bool {
        guard let shard = nodes[id].flatMap({ shards[$0.shard] }) else { return false }
        return shard.primary != id && !shard.inSync.contains { $0.node == id }
    }
}
