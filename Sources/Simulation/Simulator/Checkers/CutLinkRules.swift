import ClusterEngine
import EmberCluster
import RaftConsensus

/// The rules of ``LastingFaultChecker`` for a cluster whose links are cut (see "A second route" in
/// ClusterEngine/DESIGN.md). They hold while the leader reaches a majority of the voters. A node is
/// *within reach* if it reaches the leader directly or through one other node.
///
/// - A shard serves if its members are within reach, and reach each other.
/// - A dead primary is replaced if its replicas are in sync and within reach.
/// - So is a primary whose floor is unmet, if only its links to the replicas are cut.
/// - The log lists the links between nodes within reach that need a relay, and no others.
struct CutLinkRules {
    typealias Problem = LastingFaultChecker.Problem

    /// In seconds, as is the next one.
    private static let serviceLimit: Int64 = 3
    private static let listingLimit: Int64 = 15

    private let census: FaultCensus
    private let running: [NodeID]

    init(_ census: FaultCensus) {
        self.census = census
        running = census.state.nodes.map(\.id).filter(census.isHealthy)
    }

    var problems: [Problem] {
        hasQuorum ? census.shards.flatMap(problems) + wrongListings : []
    }

    private var leader: NodeID { census.view.selfID }

    private var hasQuorum: Bool {
        let raft = census.view.raft
        let voters = raft.members.filter(\.isVoter).map(\.id.rawValue)
        let reached = census.state.nodes.count {
            voters.contains($0.raftID) && isLinked(leader, $0.id)
        }
        return raft.role == .leader && reached * 2 > voters.count
    }

    private func isLinked(_ one: NodeID, _ other: NodeID) -> Bool {
        census.isHealthy(one) && census.isHealthy(other) && !census.isCut(one, other)
    }

    private func hasRoute(_ one: NodeID, _ other: NodeID) -> Bool {
        isLinked(one, other) || running.contains { isLinked(one, $0) && isLinked($0, other) }
    }

    private func isWithinReach(_ node: NodeID) -> Bool { hasRoute(leader, node) }

    private func problems(of shard: Shard) -> [Problem] {
        var found: [Problem] = []
        // The text names the leader, so each leader gets the whole time.
        func add(_ rule: Rule, _ text: String, limit: Int64 = Self.serviceLimit) {
            let subject = "under \(census.world.describe(leader)), shard \(shard.id.short)"
            found.append(Problem(rule: rule, text: "\(subject) \(text)", limit: limit))
        }
        let members = census.members(of: shard)
        let isConnected = members.allSatisfy { member in
            isWithinReach(member) && members.allSatisfy { isLinked(member, $0) }
        }
        let lacksReplica = shard.replicas.isEmpty && census.state.requiresReplica(shard)
        if isConnected, !lacksReplica, !census.isServed(shard) {
            // "a replica can take 12 s to resume after the link is repaired" (`autopilot.md`).
            let awaitsReplica =
                census.state.requiresReplica(shard)
                && shard.replicas.allSatisfy { census.wasEverCut($0, shard.primary) }
            add(
                .reachableShardRefuses, "takes no writes",
                limit: awaitsReplica ? 12 : Self.serviceLimit)
        }
        if !census.isHealthy(shard.primary), !shard.replicas.isEmpty,
            shard.replicas.allSatisfy({ isWithinReach($0) && census.view.isInSync($0, in: shard) })
        {
            add(.deadPrimaryKept, "keeps its dead primary")
        }
        if shard.floor == .unmet, hasCutOffPrimary(shard) {
            add(.cutOffPrimaryKept, "keeps its cut-off primary", limit: Self.listingLimit + 5)
        }
        for node in census.nodesNotNamingPrimary(of: shard) {
            add(
                .sentinelNamesWrongPrimary,
                "has a primary that \(census.world.describe(node)) does not name", limit: 5)
        }
        return found
    }

    /// "If the replicas reach each other, one of them takes over" (`failover.md`).
    private func hasCutOffPrimary(_ shard: Shard) -> Bool {
        shard.replicas.count > 1 && isWithinReach(shard.primary)
            && shard.replicas.allSatisfy { replica in
                census.isCut(replica, shard.primary) && hasRoute(replica, shard.primary)
                    && isWithinReach(replica) && shard.replicas.allSatisfy { isLinked(replica, $0) }
            }
    }

    private var wrongListings: [Problem] {
        let reached = running.filter(isWithinReach)
        let links = reached.flatMap { one in reached.filter { $0 > one }.map { CutLink(one, $0) } }
        return links.filter { hasRoute($0.first, $0.second) }.compactMap { link in
            let isCut = census.isCut(link.first, link.second)
            guard isCut != (census.state.cutLinks[link] != nil) else { return nil }
            let ends = link.ends.map { census.world.describe($0) }
            let text = "the link \(ends) is \(isCut ? "cut, and not" : "whole, and still") listed"
            return Problem(rule: .cutLinksMisreported, text: text, limit: Self.listingLimit)
        }
    }
}
