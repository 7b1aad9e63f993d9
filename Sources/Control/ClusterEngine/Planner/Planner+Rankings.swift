// The orders of preference among nodes: which spare joins a shard, which replica takes it over, and
// which replica leaves it.

@_spi(Mutants) import EmberCluster

/// A choice by several criteria. Each one decides only among the candidates that all earlier ones
/// have found equal.
private struct Shortlist<Candidate> {
    private var candidates: [Candidate]

    init(_ candidates: [Candidate]) { self.candidates = candidates }

    /// The first of the remaining candidates.
    var best: Candidate? { candidates.first }

    mutating func prefer(_ isBetter: (Candidate) -> Bool) { minimize { isBetter($0) ? 0 : 1 } }

    mutating func minimize<Cost: Comparable>(_ cost: (Candidate) -> Cost) {
        guard candidates.count > 1 else { return }
        let costs = candidates.map(cost)
        guard let least = costs.min(), costs.contains(where: { $0 > least }) else { return }
        candidates = zip(candidates, costs).filter { $1 == least }.map(\.0)
    }
}

extension Planner {
    /// Returns the position of the best spare to add to the shard `group`; nil if no spare can hold
    /// its keys.
    ///
    /// - Parameters:
    ///   - group: Nil for the primary of a new shard.
    ///   - demand: For each failure domain, its staying members in the groups that need spares.
    func bestSpare(
        for group: Layout.Group?, demand: [Int]? = nil, except excluded: Set<NodeID> = []
    ) -> Int? {
        let spares = layout.spares
        var sites = group?.staying.map(\.site) ?? []
        if Mutant.spareIgnoresDomain.isPlanted { sites = [] }
        let capacity = group?.primary.sizes?.capacity ?? .max
        var choice = Shortlist(
            spares.indices.filter { position in
                let spare = spares[position]
                return spare.isUsable && !excluded.contains(spare.id)
                    && group.map { canJoin(spare, $0) } ?? mayBeginShard(spare)
            })
        // Avoid nodes with a recent defect. Such a node may have left this very shard because of a
        // fault that does not show while it is a spare.
        choice.prefer { !hasRecentDefect(spares[$0]) }
        choice.minimize { hasRecentDefect(spares[$0]) ? failedTime(of: spares[$0]) : .zero }
        // A copy in another failure domain survives more faults.
        choice.minimize { spares[$0].site.overlap(with: sites).domain }
        // A copy on a second host also survives more faults.
        choice.prefer { position in sites.contains { !$0.isOnHost(of: spares[position].site) } }
        // A failover needs a replica that may take over, that stays up, and whose clock is right.
        choice.prefer { spares[$0].node.promotion != .mustNot }
        choice.prefer { !spares[$0].isOnProbation }
        let skewedNodes = Set(view.state.clockSkews.map(\.id))
        choice.prefer { !skewedNodes.contains(spares[$0].id) }
        // A node with a cut link may be unable to take over, or to follow the next primary.
        let cutNodes = Set(view.state.cutLinks.flatMap(\.ends))
        choice.prefer { !cutNodes.contains(spares[$0].id) }
        // Prefer a spare with as much memory as the primary, whose keys can grow up to its limit.
        choice.minimize { max(0, capacity - (spares[$0].sizes?.capacity ?? .max)) }
        choice.minimize { spares[$0].site.overlap(with: sites).rest }
        // Prefer a node that is a spare already to one that an earlier step of the plan must free
        // first.
        choice.prefer { !spares[$0].isTouched }
        // Take from the domain that has the most spares and the most members in the groups that
        // need spares, so that the last group can still get one from a domain that it lacks.
        var supply = demand ?? [Int](repeating: 0, count: layout.nameCount)
        for spare in spares where spare.isUsable { supply[spare.domain] += 1 }
        choice.minimize { -supply[spares[$0].domain] }
        return choice.best
    }

    /// Whether ``bestSpare(for:demand:except:)`` would find one.
    func hasSpare(for group: Layout.Group) -> Bool {
        layout.spares.contains { $0.isUsable && canJoin($0, group) }
    }

    private func mayBeginShard(_ spare: Layout.Member) -> Bool {
        spare.node.promotion != .mustNot && view.cutLink(againstPromoting: spare.id) == nil
    }

    /// Whether the node is still distrusted ("on probation") because it was recently impaired or
    /// kept going up and down.
    func hasRecentDefect(_ member: Layout.Member) -> Bool {
        guard member.isOnProbation, let record = view.state.failures[member.id] else {
            return false
        }
        return record.hasShownDefect
    }

    /// The replica that should take its shard over.
    func bestSuccessor(among replicas: [Layout.Member]) -> Layout.Member? {
        var choice = Shortlist(replicas)
        // Prefer a replica that is in sync, because a handover to any other would have to wait.
        choice.prefer { $0.inSync != nil }
        choice.prefer { !$0.isOnProbation }
        choice.minimize { SuccessorRank(of: $0.id, in: view.state) }
        return choice.best
    }

    /// The replica that the shard needs least, and that is therefore released first.
    ///
    /// - Parameter group: The group at `index`, or a changed copy of it.
    func surplus(of group: Layout.Group, at index: Int) -> Layout.Member? {
        let groups = layout.groups
        func isAny(of indices: [Int], _ holds: (Layout.Group) -> Bool) -> Bool {
            indices.contains { $0 != index && holds(groups[$0]) }
        }
        func shares(_ label: (Site) -> Int, _ member: Layout.Member) -> Bool {
            group.members.count { $0.isUsable && label($0.site) == label(member.site) } > 1
        }
        func addsDomain(_ member: Layout.Member, to other: Layout.Group) -> Bool {
            !other.members.contains { $0.isStaying && $0.domain == member.domain }
                && canJoin(member, other)
        }
        var choice = Shortlist(group.replicas.filter(\.isUsable))
        choice.prefer { view.state.ownImpairment(of: $0.id) != nil }
        // Prefer a replica whose release leaves the shard with all its failure domains and with two
        // hosts. Then prefer one that would give another shard a new domain or host.
        choice.prefer { shares(\.domain, $0) }
        choice.prefer { member in !group.members.filter { $0.id != member.id }.areOnOneHost }
        choice.prefer { member in
            isAny(of: groups.lacking) {
                $0.members.areOnOneHost && !member.site.isOnHost(of: $0.primary.site)
            }
        }
        // A shard with two copies that needs both is waiting for a third host.
        choice.prefer { member in
            isAny(of: groups.lacking) {
                !$0.members.areOnOneHost && addsDomain(member, to: $0) && dependsOnOneHost($0)
            }
        }
        choice.prefer { member in isAny(of: groups.crowded) { addsDomain(member, to: $0) } }
        choice.prefer { member in isAny(of: groups.crowded) { separates(member, $0) } }
        // After the outage of a zone, release the former spare, which has joined last. The criteria
        // below would release the zone's own member, and leave that zone with nothing but spares.
        if group.members.contains(where: \.hasFailedWithZone) {
            choice.prefer { !$0.hasFailedWithZone }
            choice.minimize { .max - $0.node.revision }
        }
        // Prefer to release a replica that is not in sync yet, because no complete copy is lost.
        choice.prefer { $0.inSync == nil }
        choice.prefer(\.isOnProbation)
        choice.prefer { member in isAny(of: groups.lacking) { addsDomain(member, to: $0) } }
        // Keep the replicas that would make good primaries.
        choice.prefer { $0.node.promotion == .mustNot }
        choice.prefer { shares(\.host, $0) }
        choice.prefer { !$0.node.isInPreferredZone }
        // Release the node whose failure domain is used by the most other shards.
        choice.minimize { member in
            let own = groups[index]
            let isCounted = own.isServing && own.members.contains { $0.domain == member.domain }
            return (isCounted ? 1 : 0) - groups.shardCounts[member.domain]
        }
        return choice.best
    }
}
