// The risk of a change is the difference between the impact before it and after it. So no use case
// needs rules of its own, and a problem that exists already never blocks a change.

package import EmberCluster

/// One way in which a change leaves the cluster worse than it was.
package struct Risk: Hashable, Sendable {
    /// The code of the blocker that this risk causes; nil if it is only a warning.
    package let code: Blocker.Code?
    package let subject: String
    /// The risk in words, as one clause.
    package let message: String
    /// Whether keys would be evicted, or would expire early. That is only a warning for an
    /// operator, who reads the plan. The planner waits unless its spec accepts the loss.
    package let isKeyLoss: Bool

    package init(code: Blocker.Code?, subject: String, message: String, isKeyLoss: Bool = false) {
        self.code = code
        self.subject = subject
        self.message = message
        self.isKeyLoss = isKeyLoss
    }
}

extension Impact {
    /// The risks that the step would add. What running migrations cause is not counted against the
    /// step.
    ///
    /// - Parameter shards: The shards that the step concerns; nil for all.
    package static func risks(
        of step: Step, on shards: Set<ShardID>? = nil, stopping stopped: Set<NodeID> = [],
        in view: ClusterView, memory: [NodeID: NodeMemory] = [:]
    ) -> [Risk] {
        func impact(of step: Step?) -> Impact {
            Impact(of: step, on: shards, stopping: stopped, in: view, memory: memory)
        }
        return impact(of: step).risks(since: impact(of: step.baseline))
    }

    /// The risks that a step would add to these shards, if it concerns no node outside them. The
    /// rest of the cluster is not looked at, so risks to the quorum are left out.
    static func risks(
        of step: Step, within shards: [ShardID], in view: ClusterView, memory: [NodeID: NodeMemory]
    ) -> [Risk] {
        let view = view.excerpt(of: shards)
        let chosen = Set(shards)
        return Impact(of: step, on: chosen, in: view, memory: memory)
            .risksOfShards(since: Impact(on: chosen, in: view, memory: memory))
    }

    /// Returns each way in which this impact is worse than `before`. Shards with the same risk are
    /// named in one message.
    package func risks(since before: Impact) -> [Risk] {
        risksOfShards(since: before) + risksOfCluster(since: before) + risksOfArchive(since: before)
    }

    private func risksOfShards(since before: Impact) -> [Risk] {
        let wanted = max(1, before.wantedReplicaCount)
        var found: [(risk: ShardRisk, shards: [ShardID])] = []
        for shard in shards {
            let change = ShardChange(before: before, after: self, shard: shard, wanted: wanted)
            for risk in change.risks {
                if let known = found.firstIndex(where: { $0.risk == risk }) {
                    found[known].shards.append(shard.id)
                } else {
                    found.append((risk, [shard.id]))
                }
            }
        }
        return found.map { risk, shards in
            Risk(
                code: risk.code, subject: "shard:\(shards[0])",
                message: "\(shards.names) \(risk.predicate)", isKeyLoss: risk.isKeyLoss)
        }
    }

    private func risksOfArchive(since before: Impact) -> [Risk] {
        // After a reset the archive is off until a leader opens it, but its history is still there.
        guard state.archive.isOn || state.archive.summary.manifest > 0 else { return [] }
        var risks: [Risk] = []
        func add(_ code: Blocker.Code?, _ message: String) {
            risks.append(Risk(code: code, subject: "cluster:\(state.id)", message: message))
        }
        let old = before.state.settings
        let new = state.settings
        if new.archiveWindow < old.archiveWindow {
            add(
                .losesKeys,
                """
                archived writes and restore points older than the new retention window would be \
                deleted permanently
                """)
        }
        if old.archivesContinuously, !new.archivesContinuously {
            add(
                .losesKeys,
                "writes would no longer be archived, so later points in time could not be restored")
        }
        if let interval = new.longArchiveInterval, interval > old.archiveInterval {
            let length = interval.wholeMilliseconds
            add(nil, "losing all nodes of a shard could lose its last \(length) ms of writes")
        }
        return risks
    }

    private func risksOfCluster(since before: Impact) -> [Risk] {
        var risks: [Risk] = []
        func add(_ code: Blocker.Code?, _ message: String) {
            risks.append(Risk(code: code, subject: "cluster:\(state.id)", message: message))
        }
        let served = before.shards.filter { $0.primary != nil }
        let free = state.slots.unassigned
        let dropped = free.isEmpty ? 0 : served.reduce(0) { $0 + $1.slots.intersection(free).count }
        if dropped > 0 {
            let slots = dropped == 1 ? "a slot that is" : "\(dropped) slots that are"
            add(
                .stopsWrites,
                """
                \(slots) currently served would have no owner, and all commands on those keys \
                would fail
                """)
        }
        if before.hasQuorum, !hasQuorum {
            add(.stopsWrites, "the cluster would lose its quorum, so all shards would stop serving")
        } else if before.failureTolerance > 0, failureTolerance == 0 {
            add(nil, "the loss of one more voter would stop all shards")
        } else if case let former = min(before.state.voterTarget(), before.voterCount),
            state.voterTarget() < former
        {
            add(
                nil,
                "the cluster would have \(state.voterTarget().of("voter")) instead of \(former)")
        }
        let old = before.state.settings
        let new = state.settings
        if old.durability == .sync, new.durability == .async {
            add(.losesKeys, "a failover or a power failure could lose acknowledged writes")
        } else if old.requiresReplicas, !new.requiresReplicas {
            add(
                nil,
                """
                a shard with no replica in sync would accept writes that are stored on only one \
                node
                """)
        }
        let usual = ClusterSettings.defaultLeaseLength
        if let length = new.leaseLength, length < old.leaseLength ?? usual {
            if length < LeaseTiming.leaseMin {
                let least = LeaseTiming.leaseMin.wholeMilliseconds
                add(
                    nil,
                    """
                    with a lease below \(least) ms and default timeouts, a leader election \
                    interrupts writes
                    """)
            } else {
                add(nil, "shorter stalls of a node or of the network would cause a failover")
            }
        }
        if old.failsOver, !new.failsOver {
            add(
                nil,
                "a shard whose primary fails would be unavailable until an operator fails it over")
        }
        return risks
    }
}

private enum ShardRisk: Equatable {
    case losesLastCopy
    /// The slots are separated from this replica, which has keys that its primary has lost.
    case abandonsKeys(on: NodeID)
    case unserved
    case refusesWrites(WriteRefusal)
    case evictsKeys
    /// The clock of the new primary is so many seconds ahead of the former one's.
    case expiresKeys(seconds: Int64)
    case impairedPrimary(Impairment.Cause)
    case fewReplicas(Int)
    case needsEveryMember
    case lowersFloor
    case noSuccessor
    case oneZone

    var code: Blocker.Code? {
        switch self {
        case .losesLastCopy, .abandonsKeys: .losesKeys
        case .unserved, .refusesWrites: .stopsWrites
        case .evictsKeys, .expiresKeys, .impairedPrimary, .fewReplicas, .needsEveryMember,
            .lowersFloor, .noSuccessor, .oneZone:
            nil
        }
    }

    /// Whether the risk counts as a loss of keys. A clock that is less than 10 s ahead does not
    /// count, because that is no reason to leave a shard on a bad node.
    var isKeyLoss: Bool {
        if case .expiresKeys(let seconds) = self { seconds >= 10 } else { self == .evictsKeys }
    }

    /// The text that follows the shard names in the risk's message, such as "would have no replica
    /// in sync".
    var predicate: String {
        switch self {
        case .losesLastCopy:
            "would lose what may be the last copy of the keys, because the primary is down"
        case .abandonsKeys(let replica):
            "would permanently lack the keys that node \(replica.short) has and its primary lost"
        case .unserved: "would be unavailable, because no replica could take over"
        case .refusesWrites(let refusal): "would refuse writes, because \(refusal.reason)"
        case .evictsKeys: "would evict keys immediately to get below maxmemory"
        case .expiresKeys(let seconds):
            "would expire keys \(seconds) s early, because the clocks of the primaries differ"
        case .impairedPrimary(let cause): "would be served by a node that \(cause.predicate)"
        case .fewReplicas(0): "would have no replica in sync"
        case .fewReplicas(let count): "would have fewer replicas in sync than usual (only \(count))"
        case .needsEveryMember:
            """
            would refuse writes whenever a node is down, because sync durability needs two \
            replicas to tolerate a failure
            """
        case .lowersFloor: "would accept writes on only one node while no replica is in sync"
        case .noSuccessor: "would have no replica eligible for failover"
        case .oneZone: "would have all copies in one zone"
        }
    }
}

/// One shard after a change, and the shards that had its slots before.
private struct ShardChange {
    let before: Impact
    let after: Impact
    let shard: Impact.ShardState
    /// The number of in-sync replicas that a shard should have. Dropping below it gives a warning.
    let wanted: Int
    private let former: Impact.ShardState?
    private let sources: [Impact.ShardState]

    init(before: Impact, after: Impact, shard: Impact.ShardState, wanted: Int) {
        self.before = before
        self.after = after
        self.shard = shard
        self.wanted = wanted
        former = before.shards[shard.id]
        if let former, former.slots == shard.slots {
            sources = [former]
        } else {
            let map = before.state.slots
            var owners: [ShardID] = []
            for slot in shard.slots.slots {
                if let owner = map.owner(of: slot), owner != owners.last { owners.append(owner) }
            }
            sources = Set(owners).sorted().compactMap { before.shards[$0] }
        }
    }

    var risks: [ShardRisk] { abandonedKeys + serviceRisks }

    /// A replica can have keys that its primary has lost. Promoting the replica brings those keys
    /// back, but only while the replica is in the shard that owns their slots. So a change that
    /// separates the replica from the slots is a risk.
    private var abandonedKeys: [ShardRisk] {
        guard !before.state.impairments.isEmpty else { return [] }
        let holders = sources.flatMap(\.members).filter { before.state.holdsLostKeys($0) }
        return holders.filter { !shard.members.contains($0) }.map { ShardRisk.abandonsKeys(on: $0) }
    }

    private var serviceRisks: [ShardRisk] {
        guard shard.primary != nil else { return outage.map { [$0] } ?? [] }
        if let refusal = shard.writeRefusal, sources.contains(where: \.takesWrites) {
            return [.refusesWrites(refusal)]
        }
        let redundancy = sources.lazy.compactMap(redundancy).first
        return [memory, earlyExpiry, impairment, redundancy, lowerFloor].compactMap(\.self)
    }

    /// The risk that writes no longer need a second copy. A change to `async` has its own risk.
    private var lowerFloor: ShardRisk? {
        guard before.state.shards[shard.id]?.floor.needsReplica == true,
            after.state.settings.durability == .sync, !after.state.requiresReplica(in: shard.id)
        else { return nil }
        return .lowersFloor
    }

    /// The nodes from which the primary takes keys over.
    private var predecessors: [NodeID] {
        sources.compactMap(\.primary).filter { $0 != shard.primary }
    }

    /// The risk that keys expire early. Expiry times are absolute, so that happens if the new
    /// primary's clock is ahead of the old one's.
    private var earlyExpiry: ShardRisk? {
        func skew(of node: NodeID) -> Int64 {
            (before.state.clockSkews[node]?.milliseconds ?? 0) / 1_000
        }
        guard let new = shard.primary.map(skew), let old = predecessors.map(skew).min(), new > old
        else { return nil }
        return .expiresKeys(seconds: new - old)
    }

    private var impairment: ShardRisk? {
        guard let primary = shard.primary, !predecessors.isEmpty else { return nil }
        return before.state.ownImpairment(of: primary).map { .impairedPrimary($0.cause) }
    }

    /// The risk for a shard that has no primary after the change. Only its own former state counts,
    /// because slots never move to such a shard.
    private var outage: ShardRisk? {
        guard let former else { return nil }
        let record = before.state.shards[shard.id]
        // A replica that is down or behind may still have more keys than any other node.
        let leavers = former.members.filter { !shard.members.contains($0) }
        let hasKeys = shard.replicaCount == 0 || record?.isInSync(anyOf: leavers) == true
        if !leavers.isEmpty, shard.copies.isEmpty, hasKeys { return .losesLastCopy }
        return former.primary == nil ? nil : .unserved
    }

    private var memory: ShardRisk? {
        guard let new = shard.memory, let old = former?.memory else { return nil }
        if new.isFull {
            let isTighter = shard.primary == former?.primary && new.room < old.room
            return isTighter ? .refusesWrites(.memoryFull) : nil
        }
        // With the same slots and limit, report no eviction: all members of a full cache hover
        // around the limit, so a small difference between them is noise.
        if shard.slots == former?.slots, new.limit == old.limit { return nil }
        return new.excess > old.excess || new.excess > 0 && old.isFull ? .evictsKeys : nil
    }

    private func redundancy(since source: Impact.ShardState) -> ShardRisk? {
        let hasFewer =
            shard.copies.count < source.copies.count || shard.replicaCount < source.replicaCount
        let inSyncCount = shard.copies.count - 1
        // A second replica raises the floor before it is in sync, which is no lasting risk.
        let isGrowing = shard.replicaCount > source.replicaCount
        let isNewNeed = !before.state.requiresReplica(in: source.id) && !isGrowing
        if after.state.requiresReplica(in: shard.id), inSyncCount == 1, hasFewer || isNewNeed {
            return .needsEveryMember
        }
        if hasFewer, inSyncCount < wanted { return .fewReplicas(inSyncCount) }
        if shard.successors.isEmpty, !source.successors.isEmpty { return .noSuccessor }
        let isCrowded = after.state.sharesZone(shard.members)
        return isCrowded && !before.state.sharesZone(source.members) ? .oneZone : nil
    }
}

extension ClusterState {
    /// Whether these are several nodes, and all in one zone.
    fileprivate func sharesZone(_ members: [NodeID]) -> Bool {
        let zones = Set(members.compactMap { nodes[$0]?.zone })
        return members.count > 1 && zones.count == 1 && zones != [""]
    }
}
