// The rule about members that reach each other only through a third one (see "A second route" in
// ClusterEngine/DESIGN.md).

import ClusterEngine
import EmberCluster

extension FindingRules {
    /// The maximum number of links that the evidence names. The others are only counted.
    private static let namedLinkLimit = 5

    /// How the two nodes at the ends of a broken network link are related, which decides how much
    /// the break matters. The most harmful case comes first.
    private enum Relation: Comparable {
        case primaryAndReplica
        case leaderAndFollower
        case replicas
        case other

        var consequence: String {
            switch self {
            case .primaryAndReplica: "the replica cannot replicate from its primary"
            case .leaderAndFollower: "the leader cannot send its Raft log to the follower"
            case .replicas: "neither replica could replicate from the other after a failover"
            case .other:
                "the two nodes cannot migrate slots or forward Pub/Sub messages to each other"
            }
        }
    }

    /// The finding about broken network links between nodes. It covers all of them, because one
    /// fault between two zones breaks hundreds.
    var linksCut: [Finding] {
        let leader = view.leader?.id
        let links = state.cutLinks.map { (relation: relation(of: $0, leader: leader), link: $0) }
            .sorted { $0 < $1 }
        guard let worst = links.first?.link else { return [] }
        var clauses = links.prefix(Self.namedLinkLimit).map { relation, link in
            """
            the link between \(name(link.first)) and \(name(link.second)) is down \
            (\(relation.consequence))
            """
        }
        if links.count > clauses.count {
            let count =
                links.count < CutLink.countLimit ? "\(links.count)" : "at least \(links.count)"
            clauses.append("\(count) links are down in total")
        }
        return [
            Finding(
                .linkCut, of: cluster, clauses.joined(separator: "; "),
                remedy: "check the firewalls and routes between these nodes, in both directions",
                .steps(worst.ends.map(Remedy.showChecks)))
        ]
    }

    private func relation(of link: CutLink, leader: NodeID?) -> Relation {
        let isWithinShard = state.nodes[link.first]?.shard == state.nodes[link.second]?.shard
        if isWithinShard, link.ends.contains(where: { state.role(of: $0) != .replica }) {
            return .primaryAndReplica
        }
        if let leader, link.ends.contains(leader) { return .leaderAndFollower }
        return isWithinShard ? .replicas : .other
    }
}
