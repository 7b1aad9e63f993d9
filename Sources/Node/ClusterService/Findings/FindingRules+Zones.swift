// The rule about a lost zone (see "A lost zone is one event" in ClusterEngine/DESIGN.md). Its
// finding takes the place of those about the zone's nodes and their shards, and sums them up in a
// few facts, however large the zone is.

import ClusterEngine
import EmberCluster
import GossipProtocol
import RaftConsensus

/// A zone that is down or still coming back, and what that means for the shards with slots that
/// have a member among its absent nodes.
struct LostZone: Sendable {
    fileprivate let outage: ZoneOutage
    fileprivate let shards: [Shard]
    /// Their primaries are down, or are suspected to be.
    fileprivate var unserved: [ShardID] = []
    /// Those of ``unserved`` that no replica can take over.
    fileprivate var stranded: [ShardID] = []
    /// They have a primary, but no replica to confirm writes.
    fileprivate var readOnly: [ShardID] = []
    /// Their new replicas, and those that have come back, that are not in sync yet.
    fileprivate var syncing: [NodeID] = []
    /// The ids of the findings that the zone explains.
    fileprivate var parts: Set<String> = []

    /// So many shards that no replica can take over keep their own findings, because each needs a
    /// decision from an operator. More would bury the cause.
    fileprivate static let strandedShardLimit = 3

    static func all(in view: ClusterView) -> [LostZone] {
        view.zoneOutages(countsSuspects: true).filter { $0.phase != .over && !$0.down.isEmpty }
            .map { LostZone($0, in: view) }
    }

    private init(_ outage: ZoneOutage, in view: ClusterView) {
        self.outage = outage
        let state = view.state
        shards = Set(outage.down.compactMap { state.nodes[$0]?.shard }).sorted()
            .filter(state.slots.hasSlots).compactMap { state.shards[$0] }
        for node in outage.down { explain(.nodeDown, "node:\(node)") }
        // Without a leader no shard serves, and the finding about the leader says so.
        guard view.raft.leader != nil else { return }
        for shard in shards { add(shard, in: view) }
        guard stranded.count <= Self.strandedShardLimit else { return }
        parts.subtract(stranded.map { Finding.id(of: .slotsUnserved, "shard:\($0)") })
    }

    private mutating func add(_ shard: Shard, in view: ClusterView) {
        let subject = "shard:\(shard.id)"
        explain(.noPromotableReplica, subject)
        if view.health(of: shard.primary) != .alive {
            unserved.append(shard.id)
            if FailoverPreview(shard, in: view).successor == nil { stranded.append(shard.id) }
            explain(.slotsUnserved, subject)
            explain(.writesRefused, subject)
        } else if view.state.writeRefusal(of: shard) == .noReplica {
            readOnly.append(shard.id)
            explain(.writesRefused, subject)
        }
        for replica in shard.replicas
        where view.health(of: replica) == .alive && !view.isInSync(replica, in: shard)
            && view.impairment(of: replica) == nil
        {
            syncing.append(replica)
            explain(.replicaBehind, "node:\(replica)")
        }
    }

    private mutating func explain(_ code: Finding.Code, _ subject: String) {
        parts.insert(Finding.id(of: code, subject))
    }
}

extension FindingRules {
    var zonesDown: [Finding] { lostZones.map(zoneDown) }

    /// The findings about the lost zones, and those about the other nodes that are down.
    package var absences: [Finding] {
        zonesDown
            + state.nodes.filter { view.health(of: $0.id) != .alive && !isInLostZone($0.id) }
            .compactMap(nodeDown)
    }

    private func zoneDown(_ zone: LostZone) -> Finding {
        let outage = zone.outage
        let count = outage.down.count
        let share = count == outage.nodeCount ? "all" : "\(count) of the"
        let verb = (count == 1 ? "is" : "are") + (outage.phase == .returning ? " still" : "")
        var finding = Finding(
            .domainDown, of: cluster, since: outage.down.compactMap(healthChange).min(),
            "\(share) \(outage.nodeCount) nodes of zone \(outage.zone) \(verb) down",
            remedy: """
                check the power and the network of that zone, and start its nodes; remove them \
                only if they are permanently lost
                """,
            .only(state.shapingSpec == nil ? .listNodes : .showPlan))
        finding.id = Finding.id(of: .domainDown, domain("zone", outage.zone).subject)
        let isOut = zone.unserved.contains { id in
            state.shards[id].map { !view.service(of: $0).isPresent } ?? false
        }
        if isOut || !zone.readOnly.isEmpty { finding.severity = .critical }
        finding.facts = shardFacts(of: zone) + repairFacts(of: zone) + nodeFacts(of: zone)
        return finding
    }

    // MARK: Facts

    private func shardFacts(of zone: LostZone) -> [String] {
        guard view.raft.leader != nil else { return [] }
        let short = zone.shards.filter { shard in
            !zone.unserved.contains(shard.id) && copyCount(of: shard) <= summary.wantedReplicaCount
        }
        let single = short.filter { copyCount(of: $0) == 1 }.map(\.id)
        let reduced = short.filter { copyCount(of: $0) > 1 }.map(\.id)
        let awaitingFailover = zone.unserved.filter { !zone.stranded.contains($0) }
        let isWell = summary.health != .failing && zone.unserved.isEmpty
        return [
            isWell ? "all shards serve reads and writes" : nil,
            fact(zone.stranded, "is", "are", "unavailable, because no replica can take over"),
            zone.stranded.count > LostZone.strandedShardLimit
                ? "'emberctl findings --code slots_unserved' has advice for each of them" : nil,
            fact(awaitingFailover, "is", "are", "waiting for a failover"),
            fact(zone.readOnly, "refuses", "refuse", "writes until a replica is in sync"),
            fact(single, "has", "have", "only one copy left"),
            fact(reduced, "has", "have", "fewer copies than usual"),
        ].compactMap(\.self)
    }

    private func copyCount(of shard: Shard) -> Int {
        1 + shard.replicas.count { view.health(of: $0) == .alive && view.isInSync($0, in: shard) }
    }

    private func repairFacts(of zone: LostZone) -> [String] {
        let syncing = Set(zone.syncing.compactMap { state.nodes[$0]?.shard }).sorted()
        let copying = fact(syncing, "is", "are", "syncing a replica")
        guard plan != nil, let spec = state.shapingSpec else { return [copying].compactMap(\.self) }
        func blocked(by code: ClusterPlan.Blocker.Code) -> [ShardID] {
            zone.shards.map(\.id).filter { hasBlocker(code, on: "shard:\($0)") }
        }
        let isWaiting = zone.outage.down.contains { hasBlocker(.waiting, on: "node:\($0)") }
        let isStopped =
            plan?.blockers.contains { [.paused, .tooManyDown].contains($0.code) } == true
        let restored = zone.shards.filter { shard in
            !zone.unserved.contains(shard.id) && copyCount(of: shard) > summary.wantedReplicaCount
        }
        let seconds = spec.repairWait.wholeMilliseconds / 1_000
        return [
            isWaiting && !isStopped && state.isAutomatic(.copies, by: spec)
                ? "the autopilot uses spares once the nodes have been down for \(seconds) s" : nil,
            fact(blocked(by: .needsNodes), "needs", "need", "a spare, but none is left"),
            copying,
            fact(restored.map(\.id), "has", "have", "all copies again"),
            fact(blocked(by: .noCandidate), "has", "have", "no suitable replica to hand over to"),
            zone.outage.phase == .down
                ? "the autopilot removes no node until the zone is back"
                : "the rest count as lost if no further node returns within \(seconds) s",
        ].compactMap(\.self)
    }

    private func nodeFacts(of zone: LostZone) -> [String] {
        let own = Set(zone.outage.down)
        let others = state.nodes.map(\.id).filter {
            view.health(of: $0) != .alive && !own.contains($0) && grants[$0] == nil
        }
        let isAtLimit = summary.failureTolerance == 0 && view.raft.leader != nil
        return [
            isAtLimit ? "losing another voter would break the quorum" : nil,
            "down in this zone: \(names(zone.outage.down))",
            others.isEmpty ? nil : "also down: \(names(others))",
        ].compactMap(\.self)
    }

    /// A fact such as "2 shards have no working primary (1a2b3c4d, 5e6f7a8b)"; nil without shards.
    private func fact(
        _ shards: [ShardID], _ singular: String, _ plural: String, _ predicate: String
    ) -> String? {
        guard let first = shards.first else { return nil }
        guard shards.count > 1 else { return "shard \(first.short) \(singular) \(predicate)" }
        let ids = shards.prefix(3).map(\.short).joined(separator: ", ")
        let rest = shards.count > 3 ? " and \(shards.count - 3) more" : ""
        return "\(shards.count) shards \(plural) \(predicate) (\(ids)\(rest))"
    }

    // MARK: Merging

    /// Marks the finding to be merged into that of a lost zone, if the zone explains it.
    func attributedToZone(_ finding: Finding) -> Finding {
        guard let zone = lostZones.first(where: { $0.parts.contains(finding.id) }) else {
            return finding
        }
        return finding.part(of: [domain("zone", zone.outage.zone)])
    }

    func isInLostZone(_ node: NodeID) -> Bool {
        lostZones.contains { $0.parts.contains(Finding.id(of: .nodeDown, "node:\(node)")) }
    }

    /// The lost zone whose facts cover all these blockers of the autopilot; empty if there is none.
    func zone(explaining blockers: [ClusterPlan.Blocker]) -> [Finding.Whole] {
        guard let first = lostZones.first, !blockers.isEmpty else { return [] }
        let subjects = Set(lostZones.flatMap(\.shards).map { "shard:\($0.id)" })
        let isCovered = blockers.allSatisfy {
            [.needsNodes, .noCandidate].contains($0.code) && subjects.contains($0.subject)
        }
        return isCovered ? [domain("zone", first.outage.zone)] : []
    }
}
