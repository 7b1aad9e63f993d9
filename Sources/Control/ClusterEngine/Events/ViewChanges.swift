import EmberCluster
import GossipProtocol

/// The parts of the state that events are about. Keeping the whole state would make each entry
/// copy pages of the other tables too.
struct EventSubjects: Sendable {
    let revision: Revision
    let nodes: OrderedTable<ClusterNode>
    let shards: OrderedTable<Shard>
    let slots: SlotMap
    let jobs: OrderedTable<Job>
    let failovers: OrderedTable<FailoverRecord>
    let skippedFailovers: OrderedTable<SkippedFailover>
    /// The revision of the spec; nil without a spec.
    let specRevision: Revision?
    let latestChanges: [AuditRecord]

    init(_ state: ClusterState) {
        revision = state.revision
        nodes = state.nodes
        shards = state.shards
        slots = state.slots
        jobs = state.jobs
        failovers = state.failovers
        skippedFailovers = state.skippedFailovers
        specRevision = state.automation.spec == nil ? nil : state.automation.specRevision
        latestChanges = state.audit.latestChanges
    }
}

extension ClusterEvent.Change {
    /// Returns the changes that one log entry has made, by comparing the states before and after
    /// it.
    ///
    /// Nodes come before the slots that they get, so that a reader knows every shard that is named.
    static func decided(from old: EventSubjects, to new: EventSubjects) -> [Self] {
        (old.revision == new.revision ? [] : topology(from: old, to: new))
            + jobs(from: old, to: new) + failovers(from: old, to: new) + flushes(from: old, to: new)
    }

    /// Returns the changes that this node has observed itself between two of its views of the
    /// cluster: a change of cluster, of leader, or of a member's health.
    package static func observed(from old: ClusterView, to new: ClusterView) -> [Self] {
        guard old.state.id == new.state.id else {
            return [.clusterChanged(from: old.state.id, to: new.state.id)]
        }
        return leader(from: old, to: new) + health(from: old, to: new)
    }

    private static func topology(from old: EventSubjects, to new: EventSubjects) -> [Self] {
        nodes(from: old, to: new) + primaries(from: old, to: new)
            + slots(from: old.slots, to: new.slots)
            + spec(from: old.specRevision, to: new.specRevision)
    }

    private static func spec(from old: Revision?, to new: Revision?) -> [Self] {
        old == new ? [] : [.specChanged(from: old, to: new)]
    }

    private static func nodes(from old: EventSubjects, to new: EventSubjects) -> [Self] {
        var removals: [Self] = []
        var others: [Self] = []
        for change in new.nodes.changes(since: old.nodes) {
            if let node = change.new {
                others +=
                    change.old.map { changes(from: $0, to: node) } ?? [
                        .nodeAdded(node.id, at: node.address)
                    ]
            } else if let node = change.old {
                removals.append(.nodeRemoved(node.id, at: node.address))
            }
        }
        return removals + others
    }

    private static func changes(from before: ClusterNode, to node: ClusterNode) -> [Self] {
        var changes: [Self] = []
        if before.address != node.address {
            changes.append(.addressChanged(node.id, from: before.address, to: node.address))
        }
        if before.shard != node.shard {
            changes.append(.shardChanged(node.id, from: before.shard, to: node.shard))
        }
        // Without a label the host is part of the address, which has its own event.
        if before.hostLabel != node.hostLabel, before.host != node.host {
            changes.append(.hostChanged(node.id, from: before.host, to: node.host))
        }
        if before.isLeaving != node.isLeaving {
            changes.append(.leavingChanged(node.id, isLeaving: node.isLeaving))
        }
        return changes
    }

    private static func primaries(from old: EventSubjects, to new: EventSubjects) -> [Self] {
        new.shards.changes(since: old.shards).compactMap { change in
            guard let before = change.old, let shard = change.new, before.primary != shard.primary
            else { return nil }
            return .primaryChanged(shard.id, from: before.primary, to: shard.primary)
        }
    }

    /// One change for each pair of a former and a present owner, in the order of their first slots.
    private static func slots(from old: SlotMap, to new: SlotMap) -> [Self] {
        var moves: [(from: ShardID?, to: ShardID?, slots: SlotSet)] = []
        var positions: [[ShardID?]: Int] = [:]
        for (range, before, after) in new.changes(since: old) {
            if let position = positions[[before, after]] {
                moves[position].slots.insert(range)
            } else {
                positions[[before, after]] = moves.count
                moves.append((before, after, SlotSet([range])))
            }
        }
        return moves.map { .slotsChanged($0.slots, from: $0.from, to: $0.to) }
    }

    private static func leader(from old: ClusterView, to new: ClusterView) -> [Self] {
        let before = old.leader?.id
        let after = new.leader?.id
        return before == after ? [] : [.leaderChanged(from: before, to: after)]
    }

    /// The changes of members' health. A member that the old view lacks has just been added, and
    /// counts as having been alive.
    private static func health(from old: ClusterView, to new: ClusterView) -> [Self] {
        new.members.healthChanges(since: old.members).filter { new.state.nodes[$0.id] != nil }
            .map { .healthChanged($0.id, from: $0.old, to: $0.new) }
    }

    /// The events for automatic and skipped failovers. They have no job, so each is reported as an
    /// operation that has ended already.
    private static func failovers(from old: EventSubjects, to new: EventSubjects) -> [Self] {
        let made = new.failovers.additions(since: old.failovers).filter { $0.account.job == nil }
        let skipped = new.skippedFailovers.additions(since: old.skippedFailovers)
        let operations: [Job] = made.map(\.job) + skipped.map(\.job)
        return operations.map { .jobChanged($0.id, from: nil, to: $0.status) }
    }

    private static func flushes(from old: EventSubjects, to new: EventSubjects) -> [Self] {
        guard old.latestChanges.last?.id != new.latestChanges.last?.id else { return [] }
        return new.latestChanges.compactMap(\.flush).filter(\.isAnnounced).map { .keysFlushed($0) }
    }

    private static func jobs(from old: EventSubjects, to new: EventSubjects) -> [Self] {
        new.jobs.changes(since: old.jobs).flatMap { change -> [Self] in
            guard let job = change.new else { return [] }
            let before = change.old
            var changes: [Self] = []
            if let before, before.phase != job.phase {
                changes.append(.jobProgressed(job.id, from: before.phase, to: job.phase))
            }
            if before?.status != job.status {
                changes.append(.jobChanged(job.id, from: before?.status, to: job.status))
            }
            return changes
        }
    }
}

extension OrderedTable where Element: Equatable {
    fileprivate func additions(since earlier: Self) -> [Element] {
        changes(since: earlier).compactMap { $0.old == nil ? $0.new : nil }
    }
}
