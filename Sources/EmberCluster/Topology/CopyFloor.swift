// How many copies a write of each shard needs, and the rules by which the log changes that number
// (see "The floor of copies" in EmberCluster/DESIGN.md).

/// The number of copies that a shard's writes need, as the log keeps it.
///
///     one → rising      the spec, or without one an operator, gives the shard two replicas
///     rising → two      a replica is in sync
///     two → unmet       the last replica is absent
///     unmet → two       that replica is in sync again, or another one replaces it
///     any → rising      an operator's removal or a recovery has left no replica in sync
///     any → one         the shard should have fewer than two replicas
///
/// It is ``one`` unless the settings are `sync` and ``ClusterSettings/WithoutReplicas/auto``. With
/// ``two`` and ``unmet``, ``Shard/inSync`` always has a replica.
public enum CopyFloor: UInt8, Hashable, Sendable, CaseIterable {
    /// The primary takes writes alone if no replica is in sync.
    case one = 0
    /// As ``one``, until a replica is in sync. Meanwhile an empty shard gets no slots.
    case rising = 1
    /// Every write is on the primary and on at least one replica.
    case two = 2
    /// As ``two``, but no replica of the in-sync set follows the primary, which therefore refuses
    /// writes. Those replicas still have every acknowledged write, so they may be promoted.
    case unmet = 3

    /// Whether a write needs a replica.
    public var needsReplica: Bool { self == .two || self == .unmet }
}

extension Shard {
    /// The replicas that stay in the in-sync set only because of the floor; ascending.
    public var absentReplicas: [NodeID] {
        floor == .unmet ? inSync.map(\.node).filter { $0 != primary } : []
    }

    /// The in-sync set without the ``absentReplicas``: the members that writes wait for.
    package var activeInSync: [InSyncMember] {
        floor == .unmet ? inSync.filter { $0.node == primary } : inSync
    }

    /// Whether the node is in the in-sync set, and is not one of the ``absentReplicas``.
    package func isActive(_ node: NodeID) -> Bool { activeInSync.contains { $0.node == node } }

    /// Replaces the in-sync set. If that would take it below the floor, the other members stay
    /// listed as absent, because no write is acknowledged without them from here on.
    mutating func replaceInSync(by members: [InSyncMember]) {
        let hasReplica = members.contains { $0.node != primary }
        var keepsListed = floor.needsReplica && !hasReplica
        if Mutant.floorIgnored.isPlanted { keepsListed = false }
        inSync = keepsListed ? (members + inSync.filter { $0.node != primary }).sorted() : members
        if floor.needsReplica { floor = keepsListed ? .unmet : .two }
    }

    /// Lets the primary take writes alone. The absent replicas leave the in-sync set in the same
    /// entry, because they will lack those writes.
    mutating func lowerFloor(to lower: CopyFloor) {
        inSync = activeInSync
        floor = lower
    }

    /// Suspends the floor until the next replica is in sync, if no replica is listed any more.
    mutating func suspendFloorIfAlone() {
        if floor.needsReplica, !hasOtherInSync { lowerFloor(to: .rising) }
    }
}

extension ClusterState {
    /// Whether the shard's primary must have a replica in sync before it takes a write.
    public func requiresReplica(_ shard: Shard) -> Bool {
        settings.requiresReplicas || shard.floor.needsReplica
    }

    /// As ``requiresReplica(_:)``. A shard that does not exist yet has no floor.
    package func requiresReplica(in id: ShardID) -> Bool {
        settings.requiresReplicas || shards[id]?.floor.needsReplica == true
    }

    /// Whether a spare needs a replica before it should serve slots.
    package var newShardsNeedReplica: Bool {
        settings.requiresReplicas || floorBasis == .spec(hasTwoReplicas: true)
    }

    /// Why the shard cannot get slots now: their writes would lack the second copy. Nil if it can.
    package func refusal(ofSlotsFor id: ShardID) -> ClusterError? {
        guard let floor = shards[id]?.floor, floor == .rising || floor == .unmet else { return nil }
        let blocker = Blocker(
            code: .noCandidate, subject: "shard:\(id)",
            message: """
                shard \(id.short) should have two replicas, so it gets slots only while a replica \
                is in sync; add a replica, or wait until one is in sync
                """)
        return .blocked([blocker])
    }

    /// As ``refusal(ofSlotsFor:)``, for slots that move with their keys.
    ///
    /// Two shards that both serve slots with a single copy may exchange them, because no write
    /// loses a copy. Merging such shards may be the only way to free the nodes for their replicas.
    package func refusal(ofMovingFrom source: ShardID, to target: ShardID) -> ClusterError? {
        let areAlone = shards[source]?.floor == .rising && shards[target]?.floor == .rising
        return areAlone && slots.hasSlots(target) ? nil : refusal(ofSlotsFor: target)
    }

    // MARK: Changes

    /// The source of the decision that a shard should have two replicas.
    enum FloorBasis: Equatable {
        case unused
        case spec(hasTwoReplicas: Bool)
        /// The replicas that operators have added and removed.
        case requests
    }

    var floorBasis: FloorBasis {
        guard settings.usesFloors else { return .unused }
        return shapingSpec.map { .spec(hasTwoReplicas: $0.replicasPerShard >= 2) } ?? .requests
    }

    /// What the floors depend on.
    struct FloorInputs {
        fileprivate let basis: FloorBasis
        fileprivate let shards: OrderedTable<Shard>
        fileprivate let processes: OrderedTable<NodeProcess>
        fileprivate let switches: OrderedTable<SyncSwitch>
    }

    /// Nil while the settings use no floors.
    var floorInputs: FloorInputs? {
        guard settings.usesFloors else { return nil }
        return FloorInputs(
            basis: floorBasis, shards: shards, processes: processes,
            switches: automation.losses.switches)
    }

    /// Brings the floors in line with the settings, the spec and the in-sync sets. Called after
    /// each log entry. Unless the basis has changed, it visits only the shards that the entry
    /// concerns.
    ///
    /// - Parameter former: The inputs before the entry.
    mutating func updateFloors(after former: FloorInputs?) {
        let basis = floorBasis
        let formerBasis = former?.basis ?? .unused
        let outdated =
            basis == formerBasis
            ? former.map { shardsConcerned(since: $0) } ?? [] : shards.map(\.id)
        for id in outdated {
            guard let shard = shards[id] else { continue }
            let floor = dueFloor(of: shard, by: basis, after: formerBasis)
            guard floor != shard.floor else { continue }
            shards.update(id) {
                if floor == .one { $0.lowerFloor(to: .one) } else { $0.floor = floor }
            }
        }
    }

    /// Whether a pass over all shards would change no floor, as holds after every entry.
    package var hasCurrentFloors: Bool {
        let basis = floorBasis
        return shards.allSatisfy { $0.floor == dueFloor(of: $0, by: basis, after: basis) }
    }

    private func shardsConcerned(since former: FloorInputs) -> [ShardID] {
        let switches = automation.losses.switches.changes(since: former.switches)
        let restarted = processes.changes(since: former.processes).compactMap { $0.new ?? $0.old }
        return shards.changes(since: former.shards).compactMap { $0.new?.id }
            + switches.compactMap { $0.old?.id } + restarted.compactMap { nodes[$0.id]?.shard }
    }

    private func dueFloor(of shard: Shard, by basis: FloorBasis, after former: FloorBasis)
        -> CopyFloor
    {
        let wantsTwo =
            switch basis {
            case .unused: false
            case .spec(let hasTwoReplicas): hasTwoReplicas
            case .requests where former == .requests: shard.floor != .one
            // Operators take the shard over as it is.
            case .requests: shard.floor.needsReplica || hasTwoReplicas(shard)
            }
        guard wantsTwo else { return .one }
        if shard.floor.needsReplica { return shard.floor }
        return hasTwoCopies(shard) ? .two : .rising
    }

    /// Raises the floor if operators have just given the shard its second replica.
    mutating func noteAddedReplica(in id: ShardID) {
        guard floorBasis == .requests, let shard = shards[id], shard.floor == .one,
            hasTwoReplicas(shard)
        else { return }
        shards.update(id) { $0.floor = .rising }
    }

    /// Lowers the floor if the replicas that are left in the shard cannot meet it, or if operators
    /// have asked for fewer than two.
    mutating func noteRemovedReplica(in id: ShardID) {
        let followsRequests = floorBasis == .requests
        shards.update(id) { shard in
            if followsRequests, shard.replicas.count < 2 { shard.lowerFloor(to: .one) }
            shard.suspendFloorIfAlone()
        }
    }

    /// Suspends the floor of each shard that a quorum recovery leaves with less than two copies.
    mutating func suspendFloors(losing lost: [NodeID]) {
        shards.updateAll { shard in
            let left = shard.inSync.filter { !lost.contains($0.node) }
            guard shard.floor != .one, left.count < 2 else { return }
            // A lost primary is replaced by a failover, which needs the whole list.
            if !lost.contains(shard.primary) { shard.inSync = left }
            shard.floor = .rising
        }
    }

    /// Whether two listed members have every write. A replica from the time of `async` may not,
    /// until the switch is confirmed, and a primary that was lost with the quorum is no copy.
    private func hasTwoCopies(_ shard: Shard) -> Bool {
        shard.hasOtherInSync && pendingSwitch(of: shard.id) == nil
            && processes[shard.primary]?.boot != .replaced
    }

    /// A member and the node that has taken over its address count as one replica.
    private func hasTwoReplicas(_ shard: Shard) -> Bool {
        shard.replicas.count { nodes[$0]?.address != NodeAddress.none } >= 2
    }
}
