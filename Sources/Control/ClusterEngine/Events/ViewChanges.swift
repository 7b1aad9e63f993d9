import EmberCluster
import GossipProtocol

/// The parts of the state that events are about. Keeping a copy of the whole state would be costly:
/// by copy-on-write, each entry would copy every table that it changes.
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
        let removed = old.nodes.filter { new.nodes[$0.id] == nil }.map {
            Self.nodeRemoved($0.id, at: $0.address)
        }
        return removed
            + new.nodes.flatMap { node -> [Self] in
                guard let before = old.nodes[node.id] else {
                    return [.nodeAdded(node.id, at: node.address)]
                }
                var changes: [Self] = []
                if before.address != node.address {
                    changes.append(
                        .addressChanged(node.id, from: before.address, to: node.address))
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
    }

    private static func primaries(from old: EventSubjects, to new: EventSubjects) -> [Self] {
        new.shards.compactMap { shard in
            guard let before = old.shards[shard.id], before.primary != shard.primary else {
                return nil
            }
            return .primaryChanged(shard.id, from: before.primary, to: shard.primary)
        }
    }

    /// One change for each pair of a former and a present owner, in the order of their first slots.
    private static func slots(from old: SlotMap, to new: SlotMap) -> [Self] {
        var moves: [(from: ShardID?, to: ShardID?, slots: SlotSet)] = []
        for slot in old.slots(ownedOtherwiseIn: new).slots {
            let before = old.owner(of: slot)
            let after = new.owner(of: slot)
            // Search from the end, because adjacent slots usually move together.
            let index = moves.lastIndex { $0.from == before && $0.to == after }
            if let index {
                moves[index].slots.insert(slot)
            } else {
                moves.append((before, after, SlotSet([SlotRange(slot)])))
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
        new.members.compactMap { member in
            let before = old.members[member.id]?.health ?? .alive
            guard before != member.health, new.state.nodes[member.id] != nil else { return nil }
            return .healthChanged(member.id, from: before, to: member.health)
        }
    }

    /// The events for automatic and skipped failovers. They have no job, so each is reported as an
    /// operation that has ended already.
    private static func failovers(from old: EventSubjects, to new: EventSubjects) -> [Self] {
        guard old.failovers != new.failovers || old.skippedFailovers != new.skippedFailovers else {
            return []
        }
        let made = new.failovers.filter { old.failovers[$0.id] == nil && $0.account.job == nil }
        let skipped = new.skippedFailovers.filter { old.skippedFailovers[$0.id] == nil }
        let operations: [Job] = made.map(\.job) + skipped.map(\.job)
        return operations.map { .jobChanged($0.id, from: nil, to: $0.status) }
    }

    private static func flushes(from old: EventSubjects, to new: EventSubjects) -> [Self] {
        guard old.latestChanges.last?.id != new.latestChanges.last?.id else { return [] }
        return new.latestChanges.compactMap(\.flush).filter(\.isAnnounced).map { .keysFlushed($0) }
    }

    private static func jobs(from old: EventSubjects, to new: EventSubjects) -> [Self] {
        guard old.jobs != new.jobs else { return [] }
        return new.jobs.flatMap { job -> [Self] in
            let before = old.jobs[job.id]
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
