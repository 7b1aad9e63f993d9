// Plans show what a change would do. A plan applies the very command to a copy of the state in a
// view, so it cannot disagree with what the log would do at that revision. Nothing here leaves the
// view.

package import ClusterEngine
package import EmberCluster
import GossipProtocol
package import KeyImport
package import RDBFormat
import RaftConsensus

/// What a change would do at one revision. It would be accepted as long as nothing blocks it.
package struct ChangePlan: Hashable, Sendable {
    package enum Step: Hashable, Sendable {
        case addNode(JoinTarget)
        case removeNode(NodeID)
        /// Only slots that the shard does not own yet.
        case assignSlots([SlotRange], to: Recipient)
        case unassignSlots([SlotRange], from: ShardID)
        case setVoting(NodeID)
        case raiseLevel(ClusterID)
        case replicate(NodeID, ShardID)
        /// Neither node needs to be a member yet.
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
        /// The planner's steps after the change.
        case planned(ClusterPlan.Step)
        /// Any change without a step of its own.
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
        /// So many nodes that are to join have not answered; this is the first.
        case targetsSilent(JoinTarget, count: Int)
        case isMember(JoinTarget)
        case survivesNoFailure
        /// So many nodes have not said in which zone they are; this is the first.
        case zonesUnknown(JoinTarget, count: Int)
        /// So many shards would have two members in one zone.
        case sharesZones(shardCount: Int)
        case everySlotIsAssigned
        case removesThisNode
        case nodeIsAbsent
        /// The node has data that was set aside, and its findings would end with its membership.
        case leavesSetAsideData
        case ownsSlotsAlready(ShardID)
        case ownsNoneOfThem
        /// Keys stay on a node that does not serve them, until the shard gets the slots back.
        case leavesKeys(LeftBehind)
        /// The primary is not asked to hand over.
        case losesLatestWrites
        case takesIncompleteData
        case waitsForReplica
        /// The spec has no replicas, and writes need one.
        case keepsOneReplica
        /// The operation, or the work toward a spec, begins and then waits for this reason.
        case waits(String)
        /// Nobody has said whether the keys fit into the memory of this target.
        case roomUnknown(ShardID)
        /// The migration begins, and fails when this target is full.
        case movesInPart(ShardID)
        /// The change leaves the cluster worse than it was, as this clause says.
        case risk(String)
        /// The change may not fit the memory of these shards, whose primaries have not answered.
        case memoryUnknown([ShardID])
        /// The shards stay uneven after a rebalance, as this clause says.
        case uneven(String)
        /// The source has something that is not stored here. The import fails unless it may leave
        /// things out.
        case leavesOut(LeftOut, isPartial: Bool)
        case keysAreSampled
        case sourceHasModules
        /// This job runs already, and takes the rest of the upload.
        case continuesUpload(JobID)
        /// This job has not finished the same restore, and so many keys are there.
        case repeatsRestore(JobID, keyCount: UInt64)
        /// The slots of an upload have so many keys.
        case overwritesKeys(count: UInt64)
        case lacksMemory(MemoryShortage)
        /// The cluster has other users, tokens or function libraries of these names.
        case replaces(String, names: [String])
        /// The user `default` of a backup would open a closed cluster.
        case keepsDefaultUser
        /// Users of the keyspace `slots` come into `databases`. Their `db=0` was never stored.
        case opensAllDatabases
        /// The client uses the token of this name, and a backup has another one.
        case keepsToken(String)
        /// The rules of a user give keys, but not the commands that find their nodes.
        case userCannotFindNodes
        /// The rules of a user allow `FLUSHALL` or `FLUSHDB`.
        case userErasesAllKeys
        /// Clients get the rights of this user without a password.
        case userIsOpen(String, role: AccessRole?)
    }

    /// What would stop an import or an export after it has begun.
    package struct ImportBlocker: Hashable, Sendable {
        /// For an export, its target.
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
    /// Nil unless the change is a key job.
    package var matches: Matches?
    /// Nil unless the change is a restore whose keys were counted.
    package var restore: RestorePreview?
    /// Nil unless the change is an import from a server that has answered.
    package var sourceAbilities: SourceAbilities?
    /// Nil unless the change is an export whose target has answered.
    package var export: ExportSurvey?
    /// Nil unless the change recovers lost shards.
    package var shardRecovery: ShardRecoveryPreview?
    /// Nil unless the change closes connections.
    package var clients: ClusterClients?
    /// Nil unless the change stores a spec.
    package var changedFields: [FieldChange]?
    package var revision: Revision
}

extension ClusterService {
    /// The plan of ``startJoin(_:createdBy:idempotencyKey:)``.
    ///
    /// - Parameter isSilent: Whether the node has not answered a request for its report.
    /// - Throws: What is wrong with the request itself, as the change would.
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

    /// The plan of ``startBootstrap(_:createdBy:idempotencyKey:)``.
    ///
    /// - Parameter zones: Of the nodes that are members, or have answered.
    /// - Throws: What is wrong with the request itself, as the change would.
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
            // The job would find this out when it comes to the slots.
            plan.blockers.append(.slotBusy(run.range.start, owner: run.shard))
        } else {
            try plan.arrange(manifest, in: zones, view.state)
            plan.addSpec(of: manifest, in: view.state)
        }
        return plan
    }

    /// The plan of ``removeNode(_:)``.
    ///
    /// - Throws: What is wrong with the request itself, as the change would.
    package static func planRemoval(
        of id: NodeID, in view: ClusterView
    ) throws(ClusterError) -> ChangePlan {
        var plan = try plan(.removeNode(id), in: view)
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

    /// The plan of ``assign(_:)``.
    ///
    /// - Throws: What is wrong with the request itself, as the change would.
    package static func planAssignment(
        _ assignments: [SlotAssignment], leaving left: [LeftBehind] = [], in view: ClusterView
    ) throws(ClusterError) -> ChangePlan {
        var plan = try plan(.assignSlots(assignments), in: view)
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

    /// The plan of ``unassignSlots(_:from:)``.
    ///
    /// - Throws: The same errors as the change, when the request itself is wrong.
    package static func planUnassignment(
        of slots: SlotSet, from shard: ShardID?, leaving left: [LeftBehind] = [],
        in view: ClusterView
    ) throws(ClusterError) -> ChangePlan {
        var plan = try plan(.unassignSlots(slots, from: shard), in: view)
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
        return try plan(.createJob(job), in: view)
    }

    /// A plan with the step, unless the command would change nothing.
    static func plan(
        _ command: ClusterCommand, as step: ChangePlan.Step, in view: ClusterView
    ) throws(ClusterError) -> ChangePlan {
        var plan = try plan(command, in: view)
        var state = view.state
        let outcome = state.apply(command, at: view.reportedIndex + 1)
        if outcome == .changed { plan.steps = [step] }
        return plan
    }

    /// Returns the log's present answer to the command, without steps.
    static func plan(
        _ command: ClusterCommand, in view: ClusterView
    ) throws(ClusterError) -> ChangePlan {
        var state = view.state
        var plan = ChangePlan(revision: state.revision)
        if case .refused(let error) = state.apply(command, at: view.reportedIndex + 1) {
            guard error.isInTheWay else { throw error }
            plan.blockers = [error]
        }
        return plan
    }
}

extension ChangePlan {
    /// Adds the step of the first spec, if the cluster gets one.
    fileprivate mutating func addSpec(of manifest: BootstrapManifest, in state: ClusterState) {
        guard manifest.writesSpec,
            let entry = state.firstSpec(replicasPerShard: manifest.replicasPerShard)
        else { return }
        steps.append(.change(ChangeSummary(entry.action, in: state.id)))
    }

    /// Adds the steps that make shards of the nodes.
    fileprivate mutating func arrange(
        _ manifest: BootstrapManifest, in known: [JoinTarget: String], _ state: ClusterState
    ) throws(ClusterError) {
        // Only members have named their host labels.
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
    /// Whether the state of the cluster is in the way of a request that is right in itself.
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
    /// The member's address for people; nil if another node has taken it over.
    func address(of id: NodeID) -> String? {
        nodes[id].flatMap { $0.address == .none ? nil : $0.address.respAuthority }
    }
}

extension BinaryInteger {
    /// This number of keys, for a message.
    var keys: String { self == 1 ? "1 key" : "\(self) keys" }
}
