/// A step of the autopilot that changes the members of one shard (see "Planner and impact" in
/// ClusterEngine/DESIGN.md). One log entry both creates the job and makes the change, so a step
/// that fails its safety check leaves nothing behind.
public struct MemberChange: Hashable, Sendable {
    /// The change to the node.
    public enum Action: UInt8, Hashable, Sendable, CaseIterable {
        /// A spare becomes a replica. The job ends when it is in sync.
        case add = 0
        /// A replica becomes a spare.
        case release = 1
        /// A lost member leaves the cluster. If it comes back, it becomes a spare.
        case remove = 2
    }

    /// The change to ``node``.
    public let action: Action
    /// The node to add, release or remove. It must be a member of the cluster.
    public let node: NodeID
    /// The shard that the node joins or leaves.
    public let shard: ShardID
    /// The other members of a shard that the node leaves, which must still be in sync. If the list
    /// is empty, the shard must have no slots and be receiving none.
    public let remaining: [InSyncMember]

    /// Creates the request for ``Job/Kind/membership(_:)``.
    public init(_ action: Action, _ node: NodeID, shard: ShardID, remaining: [InSyncMember] = []) {
        self.action = action
        self.node = node
        self.shard = shard
        self.remaining = remaining
    }
}

extension MemberChange: JobRequest {
    package var level: FeatureLevel { .seventh }
    package var requiredRole: AccessRole { .operator }
    package var auditFields: AuditFields { [("action", action), ("node", node), ("shard", shard)] }

    package func refusal(in state: ClusterState) -> ClusterError? {
        guard let member = state.nodes[node] else { return .unknownNode(node) }
        guard let shard = state.shards[shard] else { return .unknownShard(shard) }
        guard action == .add ? state.isSpare(node) : member.shard == shard.id,
            action != .release || shard.primary != node, state.arrivals[node] == nil
        else {
            return .notReady(
                """
                node \(node.short) changed its role after the autopilot planned a change for it, \
                so the change was not made
                """)
        }
        if let conflict = state.conflict(withMaintenanceOf: [node] + remaining.map(\.node)) {
            return conflict
        }
        var isSafe = action == .add || keepsCopies(of: shard, in: state)
        if Mutant.stepGuardIgnored.isPlanted { isSafe = true }
        guard isSafe else {
            return .notReady(
                """
                the autopilot's planned change to shard \(shard.id.short) is no longer safe, \
                because the shard has lost an in-sync copy
                """)
        }
        var trial = state
        if case .refused(let error) = trial.make(self, at: state.revision + 1) { return error }
        return nil
    }

    private func keepsCopies(of shard: Shard, in state: ClusterState) -> Bool {
        guard !remaining.isEmpty else { return !state.holdsKeys(shard.id) }
        let keepsFloor = !shard.floor.needsReplica || shard.inSync.count { $0.node != node } >= 2
        return keepsFloor
            && remaining.allSatisfy { $0.node != node && shard.activeInSync.contains($0) }
    }

    package func didStart(_ id: JobID, in state: inout ClusterState) {
        guard let job = state.jobs[id] else { preconditionFailure("job \(id) has not started") }
        if action == .remove { state.noteFailure(of: node, at: job.createdAt, job.revision) }
        let outcome = state.make(self, at: job.revision)
        precondition(outcome == .changed, "\(self) was accepted, and is \(outcome.name)")
        _ =
            action == .add
            ? state.set(\.phase, of: id, to: .copying, job.revision)
            : state.end(id, .succeeded, job.createdAt, job.revision)
    }
}

/// An operator's request to carry out the steps towards the spec that the autopilot would otherwise
/// only recommend.
public struct PlanRequest: Hashable, Sendable {
    /// ``AutomationState/specRevision`` of the spec that is meant. The job fails if the spec has
    /// another revision.
    public let specRevision: Revision

    /// Creates the request for ``Job/Kind/plan(_:)``.
    public init(specRevision: Revision) { self.specRevision = specRevision }
}

extension PlanRequest: JobRequest {
    package var level: FeatureLevel { .seventh }
    package var requiredRole: AccessRole { .operator }

    package func refusal(in state: ClusterState) -> ClusterError? {
        guard state.automation.spec != nil else {
            return .unsupported(
                "the cluster has no spec; set one with 'emberctl spec set' (PUT /v1/cluster/spec)")
        }
        let actual = state.automation.specRevision
        return actual == specRevision
            ? nil : .preconditionFailed(expected: specRevision, actual: actual)
    }

    package func isExcluded(by other: Job) -> Bool {
        other.status == .running && other.kind == .plan(self)
    }
}

extension ClusterState {
    /// Applies the change of members directly, without the safety checks and without creating a
    /// job.
    package mutating func make(_ change: MemberChange, at index: Revision) -> ApplyOutcome {
        switch change.action {
        case .add: return replicate(change.node, change.shard, expecting: nil, index)
        case .release: return release(replica: change.node, index)
        case .remove:
            let preferences = nodes[change.node].map(NodePreferences.init(of:))
            let outcome = remove(change.node, index)
            guard outcome == .changed, let preferences else { return outcome }
            tombstones.update(change.node) {
                $0.mayReturn = true
                $0.preferences = preferences
            }
            return outcome
        }
    }
}

extension ClusterCommand {
    /// The member that the entry removes from the cluster; nil for any other entry.
    package var removedNode: NodeID? {
        if case .removeNode(let id) = action { return id }
        return memberChange.flatMap { $0.action == .remove ? $0.node : nil }
    }

    /// The change of a shard's members that this entry starts; nil for any other entry.
    package var memberChange: MemberChange? {
        guard case .createJob(let job) = action, case .membership(let change) = job.kind else {
            return nil
        }
        return change
    }
}
