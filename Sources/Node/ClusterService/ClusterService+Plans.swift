// Plans show what a change would do. A plan applies the actual command to a copy of a view's state,
// so it cannot disagree with what the log would do at that revision. The functions in this file use
// only the view, and contact no other node.

package import ClusterEngine
package import EmberCluster
import GossipProtocol
package import KeyImport
package import RDBFormat
import RaftConsensus

/// What a change would do to the cluster state at one revision: its steps, warnings and blockers. A
/// change without blockers would be accepted.
package struct ChangePlan: Hashable, Sendable {
    package enum Step: Hashable, Sendable {
        case addNode(JoinTarget)
        case removeNode(NodeID)
        /// Assigns slots. It lists only those that the recipient does not own yet.
        case assignSlots([SlotRange], to: Recipient)
        case unassignSlots([SlotRange], from: ShardID)
        case setVoting(NodeID)
        case raiseLevel(ClusterID)
        case replicate(NodeID, ShardID)
        /// Makes one node a replica of another. Neither node needs to be a member yet.
        case addReplica(JoinTarget, primary: JoinTarget)
        case failOver(ShardID)
        case configure(ClusterID)
        case describeNode(NodeID)
        case automate(ClusterID)
        case moveSlots([SlotRange], to: ShardID)
        case importKeys(from: String)
        case exportKeys(to: String)
        /// An import keeps clients' writes out of all slots until it has succeeded.
        case closeToWrites(ClusterID)
        /// The shard gets the keys of these slots from an upload or a restore.
        case receiveKeys([SlotRange], at: ShardID)
        /// The primary of the shard visits the keys of these slots for a key job.
        case visitKeys([SlotRange], at: ShardID)
        /// A restore keeps clients out of these slots until it has succeeded.
        case closeToClients([SlotRange], ClusterID)
        /// Clients may use the slots again that this job has closed.
        case reopenSlots([SlotRange], of: JobID)
        /// A step toward the spec that would follow the change.
        case planned(ClusterPlan.Step)
        /// A change that none of the other cases describes.
        case change(ChangeSummary)
    }

    /// The receiver of slots.
    package enum Recipient: Hashable, Sendable {
        case shard(ShardID)
        /// The shard of the node at this address, which need not be a member yet.
        case node(at: JoinTarget)
    }

    /// A remark for the author of a change. It does not stop the change.
    package enum Warning: Hashable, Sendable {
        /// `count` of the joining nodes have not answered. The first of them is given.
        case targetsSilent(JoinTarget, count: Int)
        case isMember(JoinTarget)
        case survivesNoFailure
        /// The new cluster would have `async` durability, and the request does not ask for that.
        case inheritsAsync
        /// The zones of `count` nodes are unknown. The first of these nodes is given.
        case zonesUnknown(JoinTarget, count: Int)
        /// `shardCount` shards would have two members in the same zone.
        case sharesZones(shardCount: Int)
        case everySlotIsAssigned
        case removesThisNode
        case nodeIsAbsent
        /// The node has set-aside data, which no finding would report once the node is removed.
        case leavesSetAsideData
        case ownsSlotsAlready(ShardID)
        case ownsNoneOfThem
        /// Keys stay on a node that does not serve them, until the shard gets the slots back.
        case leavesKeys(LeftBehind)
        /// The latest writes may be lost, because the primary does not take part in the failover.
        case losesLatestWrites
        case takesIncompleteData
        case waitsForReplica
        /// The spec asks for no replicas, but one is kept because the settings require it for
        /// writes.
        case keepsOneReplica
        /// The operation, or the work toward a spec, would start but then wait. The text says why.
        case waits(String)
        /// It is not known whether the keys fit into the memory of this target.
        case roomUnknown(ShardID)
        /// The migration begins, and fails when this target is full.
        case movesInPart(ShardID)
        /// The change leaves the cluster in a worse state than before. The text says how.
        case risk(String)
        /// The change may not fit the memory of these shards, whose primaries have not answered.
        case memoryUnknown([ShardID])
        /// The shards would still be uneven after the rebalance. The text says why.
        case uneven(String)
        /// The source has data that this cluster cannot store. The import fails unless it is
        /// partial, which lets it skip such data.
        case leavesOut(LeftOut, isPartial: Bool)
        case keysAreSampled
        case sourceHasModules
        /// The import follows by replication, so its source takes it for a replica.
        case importIsReplica
        /// The given job is already running for this upload, and would receive the rest of it.
        case continuesUpload(JobID)
        /// The given job has left the same restore unfinished, and `keyCount` keys are already
        /// there.
        case repeatsRestore(JobID, keyCount: UInt64)
        /// The slots of an upload already contain `count` keys.
        case overwritesKeys(count: UInt64)
        case lacksMemory(MemoryShortage)
        /// The restore would overwrite existing users, tokens or function libraries with these
        /// names.
        case replaces(String, names: [String])
        /// The user `default` is not restored, because the backup's version would open the cluster
        /// to clients without credentials.
        case keepsDefaultUser
        /// Users from a sharded cluster's backup are restored into a cluster with numbered
        /// databases. They can access every database, because a `db=0` rule was never stored.
        case opensAllDatabases
        /// The token of this name is not replaced by the backup's version, because the client is
        /// using it.
        case keepsToken(String)
        /// A user's ACL rules allow access to keys, but not the commands that discover which node
        /// has them.
        case userCannotFindNodes
        /// The rules of a user allow `FLUSHALL` or `FLUSHDB`.
        case userErasesAllKeys
        /// Clients get the rights of this user without a password.
        case userIsOpen(String, role: AccessRole?)
        /// The change of users or tokens closes at least one connection, or may do so.
        case closesConnections(RevokedConnections)
    }

    /// What would stop an import or an export after it has begun.
    package struct ImportBlocker: Hashable, Sendable {
        /// The source of an import, or the target of an export.
        package let source: ImportRequest.Source
        package let reason: ImportError
        package var isOfExport = false
    }

    package var steps: [Step] = []
    /// The errors that the change would be refused with.
    package var blockers: [ClusterError] = []
    package var importBlockers: [ImportBlocker] = []
    package var warnings: [Warning] = []
    /// The zones by which a bootstrap with replicas has placed its nodes.
    package var zones: [JoinTarget: String] = [:]
    /// The keys that a key job would match; nil for other changes.
    package var matches: Matches?
    /// What a restore would bring back; nil unless the change is a restore whose keys were counted.
    package var restore: RestorePreview?
    /// Examples of the keys that a restore would replace, cut like ``KeyJobResult/samples``. Empty
    /// for a caller who may not read the names of keys.
    package var replacedKeys: [[UInt8]] = []
    /// What the source server supports; nil unless the change is an import from a server that has
    /// answered.
    package var sourceAbilities: SourceAbilities?
    /// What was found at the target; nil unless the change is an export whose target has answered.
    package var export: ExportSurvey?
    /// What a recovery of lost shards would do; nil for other changes.
    package var shardRecovery: ShardRecoveryPreview?
    /// The client connections that would be closed; nil for other changes.
    package var clients: ClusterClients?
    /// The Redis connections that a change of users or tokens would close; nil for other changes.
    package var revoked: RevokedConnections?
    /// The fields of the spec that would change; nil unless the change stores a spec.
    package var changedFields: [FieldChange]?
    package var revision: Revision
}

extension ClusterService {
    /// Returns what ``startJoin(_:createdBy:idempotencyKey:)`` would do, for a dry run.
    ///
    /// - Parameter isSilent: Whether the node has not answered a request for its report.
    /// - Throws: The same errors as the real change, if the request itself is invalid.
    package static func planJoin(
        _ target: JoinTarget, isSilent: Bool = false, idempotencyKey: String?, in view: ClusterView
    ) throws(ClusterError) -> ChangePlan {
        var plan = try plan(.join(target), idempotencyKey, in: view)
        if let refusal = busConflict(of: target, idempotencyKey: idempotencyKey, in: view.state) {
            plan.blockers.append(refusal)
        }
        if view.state.member(at: target) != nil {
            plan.warnings = [.isMember(target)]
        } else {
            plan.steps = [.addNode(target)]
            if isSilent { plan.warnings = [.targetsSilent(target, count: 1)] }
        }
        guard let shard = target.replicaOf.flatMap({ view.state.shards[$0] }) else { return plan }
        if let member = view.state.member(at: target), !target.takesOverAddress {
            if let refusal = view.state.refusal(ofAttaching: member.id, to: shard.id) {
                throw refusal
            }
            var change = try planReplication(of: member.id, from: shard.primary, in: view)
            change.blockers = plan.blockers + change.blockers
            return change
        }
        if let address = view.state.nodes[shard.primary]?.address {
            let primary = JoinTarget(
                host: address.host, respPort: address.respPort, busPort: address.busPort)
            plan.steps.append(.addReplica(target, primary: primary))
        }
        if let refusal = view.contradiction(ofAddingReplicaTo: shard) {
            plan.blockers.append(refusal)
        }
        return plan
    }

    /// Returns what ``startBootstrap(_:createdBy:idempotencyKey:)`` would do, for a dry run.
    ///
    /// - Parameter zones: The zones of the nodes that are members or have answered.
    /// - Throws: The same errors as the real change, if the request itself is invalid.
    package static func planBootstrap(
        _ manifest: BootstrapManifest, zones: [JoinTarget: String] = [:], idempotencyKey: String?,
        in view: ClusterView
    ) throws(ClusterError) -> ChangePlan {
        var plan = try plan(.bootstrap(manifest), idempotencyKey, in: view)
        let newNodes = manifest.nodes.filter { view.state.member(at: $0) == nil }
        plan.steps = newNodes.map(ChangePlan.Step.addNode)
        let silent = newNodes.filter { zones[$0] == nil }
        if let first = silent.first {
            plan.warnings.append(.targetsSilent(first, count: silent.count))
        }
        if manifest.nodes.count < 3 { plan.warnings.append(.survivesNoFailure) }
        if view.state.slots.isComplete {
            plan.warnings.append(.everySlotIsAssigned)
        } else if let run = view.state.slots.runs.first {
            // Some slots already have an owner, so the bootstrap would fail when it assigns them.
            plan.blockers.append(.slotBusy(run.range.start, owner: run.shard))
        } else {
            if let entry = manifest.durabilityEntry(in: view.state) {
                plan.steps.append(.change(ChangeSummary(entry, in: view.state.id)))
            }
            if manifest.durability == nil, view.state.settings.durability == .async {
                plan.warnings.append(.inheritsAsync)
            }
            try plan.arrange(manifest, in: zones, view.state)
            plan.addSpec(of: manifest, in: view.state)
        }
        return plan
    }

    /// Returns what ``removeNode(_:)`` would do, for a dry run.
    ///
    /// - Throws: The same errors as the real change, if the request itself is invalid.
    package static func planRemoval(
        of id: NodeID, in view: ClusterView
    ) throws(ClusterError) -> ChangePlan {
        var plan = try ChangePlan(checking: .removeNode(id), in: view)
        if view.state.nodes[id] != nil || view.state.tombstones[id]?.mayReturn == true {
            plan.steps = [.removeNode(id)]
        }
        if id == view.selfID { plan.warnings.append(.removesThisNode) }
        if !view.health(of: id).isPresent { plan.warnings.append(.nodeIsAbsent) }
        plan.addRisk(ofDissolvingShardOf: id, in: view.state)
        plan.addRisk(of: .apply(.removeNode(id)), in: view)
        plan.addRisk(ofRemovingVoter: id, in: view)
        plan.addRisk(ofErasingLostKeysOn: id, in: view.state)
        plan.addRisk(ofErasingUnreportedKeysOn: id, in: view)
        return plan
    }

    /// Returns what ``assign(_:)`` would do, for a dry run.
    ///
    /// - Throws: The same errors as the real change, if the request itself is invalid.
    package static func planAssignment(
        _ assignments: [SlotAssignment], leaving left: [LeftBehind] = [], in view: ClusterView
    ) throws(ClusterError) -> ChangePlan {
        var plan = try ChangePlan(checking: .assignSlots(assignments), in: view)
        for assignment in assignments {
            let new = assignment.slots.subtracting(view.state.slots.slots(of: assignment.shard))
            if new.isEmpty {
                plan.warnings.append(.ownsSlotsAlready(assignment.shard))
            } else {
                plan.steps.append(.assignSlots(new.ranges, to: .shard(assignment.shard)))
            }
        }
        for keys in left {
            let message = "\(keys.clause) and will never be served again"
            plan.add(Risk(code: .losesKeys, subject: "shard:\(keys.shard)", message: message))
        }
        return plan
    }

    /// Returns what ``unassignSlots(_:from:)`` would do, for a dry run.
    ///
    /// - Throws: The same errors as the change, when the request itself is wrong.
    package static func planUnassignment(
        of slots: SlotSet, from shard: ShardID?, leaving left: [LeftBehind] = [],
        in view: ClusterView
    ) throws(ClusterError) -> ChangePlan {
        var plan = try ChangePlan(checking: .unassignSlots(slots, from: shard), in: view)
        for owner in view.state.shards where shard == nil || shard == owner.id {
            let taken = view.state.slots.slots(of: owner.id).intersection(slots)
            if !taken.isEmpty { plan.steps.append(.unassignSlots(taken.ranges, from: owner.id)) }
        }
        if plan.steps.isEmpty { plan.warnings.append(.ownsNoneOfThem) }
        plan.warnings += left.map { .leavesKeys($0) }
        plan.addRisk(of: .apply(.unassignSlots(slots, from: shard)), in: view)
        return plan
    }

    static func plan(
        _ kind: Job.Kind, _ idempotencyKey: String?, in view: ClusterView
    ) throws(ClusterError) -> ChangePlan {
        try check(idempotencyKey)
        let job = Job(
            id: JobID(high: 0, low: 0), kind: kind, createdAt: 0, createdBy: "",
            idempotencyKey: idempotencyKey)
        return try ChangePlan(checking: .createJob(job), in: view)
    }
}

extension ChangePlan {
    /// A plan without steps that shows whether the command would be accepted in this view.
    init(checking command: ClusterCommand, in view: ClusterView) throws(ClusterError) {
        var state = view.state
        self.init(revision: state.revision)
        if case .refused(let error) = state.apply(command, at: view.reportedIndex + 1) {
            guard error.isInTheWay else { throw error }
            blockers = [error]
        }
    }

    /// The plan of a command. It lists `step`, unless the command would change nothing.
    init(
        applying command: ClusterCommand, as step: Step, in view: ClusterView
    ) throws(ClusterError) {
        try self.init(checking: command, in: view)
        var state = view.state
        let outcome = state.apply(command, at: view.reportedIndex + 1)
        if outcome == .changed { steps = [step] }
    }

    /// Adds the step that stores the cluster's initial spec, if the bootstrap writes one.
    fileprivate mutating func addSpec(of manifest: BootstrapManifest, in state: ClusterState) {
        guard manifest.writesSpec,
            let entry = state.firstSpec(replicasPerShard: manifest.replicasPerShard)
        else { return }
        steps.append(.change(ChangeSummary(entry.action, in: state.id)))
    }

    /// Adds the steps that group the nodes into shards, using the `known` zones.
    fileprivate mutating func arrange(
        _ manifest: BootstrapManifest, in known: [JoinTarget: String], _ state: ClusterState
    ) throws(ClusterError) {
        // A node's host label is known only once it is a member. For other nodes, use the address.
        let hosts = manifest.nodes.map { state.member(at: $0)?.host ?? $0.host }
        let shards = manifest.placement(zones: manifest.nodes.map { known[$0] ?? "" }, hosts: hosts)
            .map { $0.map { manifest.nodes[$0] } }
        if let error = state.refusal(ofPrimaries: shards.compactMap { state.member(at: $0[0]) }) {
            throw error
        }
        for members in shards {
            steps += members.dropFirst().map { .addReplica($0, primary: members[0]) }
        }
        steps += zip(shards, manifest.slots).filter { !$1.isEmpty }.map {
            .assignSlots($1.ranges, to: .node(at: $0[0]))
        }
        guard manifest.replicasPerShard > 0 else { return }
        zones = known
        let silent = manifest.nodes.filter { known[$0] == nil }
        if let first = silent.first { warnings.append(.zonesUnknown(first, count: silent.count)) }
        let crowded = shards.count { members in
            let labels = members.compactMap { known[$0] }.filter { !$0.isEmpty }
            return Set(labels).count < labels.count
        }
        if crowded > 0 { warnings.append(.sharesZones(shardCount: crowded)) }
    }
}

extension ClusterError {
    /// Whether the request is valid in itself, and only the current state of the cluster prevents
    /// it.
    fileprivate var isInTheWay: Bool {
        switch self {
        case .slotBusy, .slotUnassigned, .slotQuarantined, .blocked, .conflictingJob,
            .alreadyFormed, .joinRefused, .joining, .tokenExists, .libraryExists, .functionExists:
            true
        case .otherPrimary, .unknownLibrary: false
        case .invalidArgument, .unknownNode, .unknownShard, .unknownJob, .preconditionFailed,
            .idempotencyKeyReused, .jobEnded, .notJoining, .notReached, .unreachable, .noLeader,
            .outcomeUnknown, .overloaded,
            .notReady, .unsupported, .internal, .unauthenticated, .forbidden, .unknownUser:
            false
        }
    }
}

extension ClusterState {
    /// The member's address, for use in messages; nil if another node has taken the address over.
    func address(of id: NodeID) -> String? {
        nodes[id].flatMap { $0.address == .none ? nil : $0.address.respAuthority }
    }
}

extension BinaryInteger {
    /// This number of keys, for a message.
    var keys: String { self == 1 ? "1 key" : "\(self) keys" }
}
