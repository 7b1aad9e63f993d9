// Nodes that are alive but cannot do their job (see "Impaired members" in ClusterEngine/DESIGN.md).
// An impaired primary hands its shard over at once, because that is cheap. An impaired replica is
// replaced after the repair wait, like one that is down.

@_spi(Mutants) package import EmberCluster
import GossipProtocol

extension Planner {
    /// The period within which at most ``reliefLimit`` shards may fail over from impaired
    /// primaries.
    private static let reliefWindow = Duration.seconds(300)

    /// The most impaired primaries that may lose their shards within ``reliefWindow``. A third of
    /// the shards is enough for a whole zone.
    private var reliefLimit: Int { max(3, (layout.serving.count + 2) / 3) }

    // MARK: Replicas and spares

    mutating func markUnfitMembers() {
        for index in layout.groups.indices {
            let group = layout.groups[index]
            for position in group.replicas.indices {
                guard let defect = defect(of: group.members[position], in: group) else { continue }
                layout.groups[index].members[position].defect = defect
            }
        }
        for index in layout.spares.indices {
            let impairment = view.state.ownImpairment(of: layout.spares[index].id)
            layout.spares[index].defect = impairment.map { .impaired($0.cause) }
        }
    }

    private func defect(of replica: Layout.Member, in group: Layout.Group) -> Layout.Defect? {
        guard replica.maintenance != .granted, replica.status != .lost else { return nil }
        if group.isServing, view.state.holdsLostKeys(replica.id) { return nil }
        if hasOutgrown(replica, group) { return .tooSmall }
        if Mutant.impairedReplicaKept.isPlanted { return nil }
        guard let record = view.state.failures[replica.id] else { return nil }
        let impairment = view.state.ownImpairment(of: replica.id)
        guard impairment != nil || record.earlierLength > .zero else { return nil }
        // With `sync`, every write waits for a replica in sync, and may be refused without one.
        let isUrgent = impairment != nil && view.state.settings.durability == .sync
        let wait = isUrgent ? min(spec.repairWait, Layout.urgentWait) : spec.repairWait
        let backoff = backoff(after: predecessors(withFaultOf: replica, in: group))
        guard failedTime(ofReplica: replica, in: group) >= wait + backoff else { return nil }
        return impairment.map { .impaired($0.cause) } ?? .flapping
    }

    func failedTime(of member: Layout.Member) -> Duration {
        view.state.failures[member.id]?
            .failedTime(at: view.wallMilliseconds, repairWait: spec.repairWait) ?? .zero
    }

    /// For how long the replica has been failing. For a former primary only the time since its
    /// failover counts, because the clients' load may have caused its impairment.
    private func failedTime(ofReplica replica: Layout.Member, in group: Layout.Group) -> Duration {
        guard let record = view.state.failures[replica.id], record.symptom?.isOfPrimary == true,
            let failover = view.state.failovers.last(where: { $0.shard == group.id }),
            failover.formerPrimary == replica.id
        else { return failedTime(of: replica) }
        let end = record.endedAt ?? view.wallMilliseconds
        return min(failedTime(of: replica), .milliseconds(max(0, end - failover.account.beganAt)))
    }

    /// Whether the shard's keys exceed the replica's memory limit by more than a tenth. A replica
    /// does not enforce its limit, so a smaller excess is not worth a full sync to another node.
    private func hasOutgrown(_ replica: Layout.Member, _ group: Layout.Group) -> Bool {
        guard let memory = readings.memory[replica.id], !fits(replica, group) else { return false }
        return memory.excess > memory.capacity / 10
    }

    // MARK: Faults of the shard

    /// Whether a replica has keys that the primary has lost. Only an operator may give them up.
    func hasLostKeys(_ group: Layout.Group) -> Bool {
        group.replicas.contains { view.state.holdsLostKeys($0.id) }
    }

    /// Returns the failure records of the nodes that had this member's role in the shard before it,
    /// and had the same impairment.
    ///
    /// Suppose that the clients write more than any of the disks can take. Each new primary then
    /// has a slow disk, and each former one recovers. Further handovers or copies would only add to
    /// the load. But two hosts may also have had a noisy neighbour in turn, and only another
    /// attempt can show that. So the planner tries again, after a back-off that these records
    /// determine. A shard that takes no writes has nothing to lose, so it does not wait.
    func predecessors(
        withFaultOf member: Layout.Member, in group: Layout.Group
    ) -> [FailureRecord] {
        let lacksReplicas = view.state.shards[group.id].map(view.state.lacksReplicas) == true
        guard !lacksReplicas, outage(of: group) == nil, let own = view.state.failures[member.id],
            let cause = view.state.impairments[member.id]?.cause ?? own.symptom?.cause
        else { return [] }
        let symptom = FailureRecord.Symptom(
            cause, in: group.id, isOfPrimary: member.id == group.primary.id)
        return view.state.failures.filter { other in
            other.id != member.id && other.symptom == symptom
                && other.revision <= member.node.revision
        }
    }

    func backoff(after records: [FailureRecord]) -> Duration {
        restraints.backoff(afterFailures: records.reduce(0) { $0 + $1.failureCount })
    }

    mutating func notePersistentFaults(in present: Layout) {
        for group in present.groups {
            for replica in group.replicas where replica.defect == nil {
                notePersistentFault(of: replica, in: group, .copies)
            }
        }
    }

    private mutating func notePersistentFault(
        of member: Layout.Member, in group: Layout.Group, _ goal: Goal
    ) {
        guard let cause = view.state.impairments[member.id]?.cause, cause != .primaryLostKeys else {
            return
        }
        let predecessors = predecessors(withFaultOf: member, in: group)
        guard let former = predecessors.first else { return }
        let seconds = backoff(after: predecessors).components.seconds
        addBlocker(
            .impairmentPersists, goal, group.subject,
            """
            node \(member.id.short) \(cause.predicate); node \(former.id.short) had the same \
            problem in \(group.name), so the autopilot delays its next attempt by \(seconds) s
            """)
    }

    // MARK: Primaries

    /// Plans handovers away from primaries that are impaired or out of memory.
    ///
    /// - Parameter present: The cluster as it is, without the earlier steps. Clients suffer now, so
    ///   a shard is relieved even if other steps will empty it.
    mutating func relieveImpairedPrimaries(in present: Layout) {
        if Mutant.impairedPrimaryKept.isPlanted { return }
        let planned = layout
        layout = present
        defer { layout = planned }
        for index in layout.serving {
            let group = layout.groups[index]
            let impairment = view.state.ownImpairment(of: group.primary.id)
            guard impairment != nil || outage(of: group) == .memoryFull,
                group.primary.status == .up, !group.isChanging,
                !plan.steps.contains(where: { $0.job.isFailover(of: group.id) }),
                view.state.pause(of: .failover, at: view.wallMilliseconds) == nil
            else { continue }
            if let impairment {
                relieve(index, of: impairment)
            } else {
                handOverToLargerReplica(index)
            }
        }
    }

    private mutating func relieve(_ index: Int, of impairment: Impairment) {
        let group = layout.groups[index]
        // Leave the primary alone if an operator has chosen it when it was already impaired.
        guard restraints.heldShards[group.id] ?? .min < impairment.noticedAt else { return }
        let reason = "node \(group.primary.id.short) \(impairment.cause.predicate)"
        differ(.primaries, group.subject, reason)
        let backoff = backoff(after: predecessors(withFaultOf: group.primary, in: group))
        guard failedTime(of: group.primary) >= backoff else {
            return notePersistentFault(of: group.primary, in: group, .primaries)
        }
        guard let successor = bestSuccessor(among: healthyReplicas(of: group)) else {
            let message = "\(group.name) has no healthy replica that is in sync"
            return explainNoSuccessor(among: Array(group.replicas), of: group, .primaries, message)
        }
        guard impairment.cause != .fsyncOverdue || canSparePrimary(of: group) else {
            let message =
                """
                \(group.name) cannot fail over from its primary, whose fsync is stalled, because \
                the new primary would have no replica to confirm writes; add a spare
                """
            return addBlocker(.needsNodes, .primaries, group.subject, message)
        }
        guard recentReliefCount + layout.handoverCount < reliefLimit else {
            let message = """
                the failover of \(group.name) is delayed, because many shards have just failed over
                """
            return addBlocker(.waiting, .primaries, group.subject, message)
        }
        handOver(index, to: successor, for: .primaries, because: reason)
    }

    /// Whether the shard would take writes after a handover from a primary whose fsync hangs, or
    /// takes none now anyway. That node cannot store the log entry that makes it a replica, so the
    /// shard loses a copy, and may be left without a replica to confirm writes.
    private func canSparePrimary(of group: Layout.Group) -> Bool {
        let followerCount = group.replicas.count {
            $0.inSync != nil && view.state.impairments[$0.id]?.cause != .fsyncOverdue
        }
        return !view.state.requiresReplica(in: group.id) || outage(of: group) != nil
            || followerCount > 1 || hasSpare(for: group)
    }

    private mutating func handOverToLargerReplica(_ index: Int) {
        let group = layout.groups[index]
        guard let capacity = readings.memory[group.primary.id]?.capacity else { return }
        let larger = healthyReplicas(of: group).filter { replica in
            readings.memory[replica.id].map { $0.capacity > capacity && !$0.isFull } ?? false
        }
        guard let successor = bestSuccessor(among: larger) else { return }
        let reason = """
            node \(group.primary.id.short) is out of memory, and a replica has more memory \
            available
            """
        plan.goalsShortOfMemory.insert(.primaries)
        differ(.primaries, group.subject, reason)
        handOver(index, to: successor, for: .primaries, because: reason)
    }

    /// The replicas that may take over from an impaired primary. Any replica that is healthy now is
    /// better than such a primary. But one that keeps failing, or that has a cut link, qualifies
    /// only if the primary takes no writes.
    private func healthyReplicas(of group: Layout.Group) -> [Layout.Member] {
        let inSync = group.replicas.filter { $0.inSync != nil }
        let linked = inSync.filter { mayLead($0, group) }
        guard outage(of: group) != nil else { return linked.filter { !keepsFailing($0) } }
        guard linked.isEmpty else { return linked }
        return inSync.filter { replica in
            isFitToLead(replica, group) && !view.state.isCut(replica.id, from: group.primary.id)
        }
    }

    /// Whether the node has failed repeatedly and has not yet stayed healthy for as long as those
    /// failures have lasted together. A node that freezes every few seconds seems healthy in
    /// between.
    private func keepsFailing(_ member: Layout.Member) -> Bool {
        guard let record = view.state.failures[member.id], record.earlierLength > .zero else {
            return false
        }
        return record.healthyTime(at: view.wallMilliseconds) < failedTime(of: member)
    }

    private func outage(of group: Layout.Group) -> Outage.Kind? {
        view.state.shards[group.id].flatMap(view.state.outage)?.kind
    }

    private var recentReliefCount: Int {
        view.state.failures.count { record in
            record.symptom?.isOfPrimary == true && view.state.slots(servedBy: record.id).isEmpty
                && Duration(between: record.beganAt, and: view.wallMilliseconds) < Self.reliefWindow
        }
    }
}

extension ClusterView {
    /// Returns the command that records in the log which nodes are failing now; nil if the
    /// ``FailureRecord``s are up to date.
    ///
    /// - Parameter now: The current time on the clock of the node that made this view.
    package func failureUpdate(at now: Instant) -> ClusterCommand? {
        guard let spec = state.automation.spec else { return nil }
        let granted = state.nodesUnderMaintenance
        let all = state.nodes.map(\.id)
        let known = Set(all.filter { state.failures[$0]?.isFailing == true })
        var failing: [NodeID] = []
        var stopped: [NodeID] = []
        for node in all where granted[node] == nil {
            if hasFault(node, repairWait: spec.repairWait, at: now) {
                failing.append(node)
            } else if health(of: node) == .left
                || health(of: node) == .suspect && known.contains(node)
            {
                stopped.append(node)
            }
        }
        let isIncomplete = failing.contains { node in
            guard let record = state.failures[node] else { return true }
            return record.probation < FailureRecord.probationRange.lowerBound
                || record.symptom == nil && state.impairments[node] != nil
        }
        guard (failing + stopped).sorted() != known.sorted() || isIncomplete else { return nil }
        return .automate(.noteFailures(failing, stopped: stopped, at: wallMilliseconds))
    }

    /// Whether the node is impaired or dead. A clean stop counts as a planned restart until the
    /// node's downtime adds up to the repair wait.
    private func hasFault(_ node: NodeID, repairWait: Duration, at now: Instant) -> Bool {
        if state.ownImpairment(of: node) != nil { return true }
        switch health(of: node) {
        case .alive, .suspect: return false
        case .dead: return true
        case .left:
            let absence = members[node]?.since.duration(to: now) ?? .zero
            let total = state.failures[node]?.failedTime(
                at: wallMilliseconds, repairWait: repairWait)
            return max(absence, total ?? .zero) >= repairWait
        }
    }
}
