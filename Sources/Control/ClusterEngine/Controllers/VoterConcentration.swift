import EmberCluster
import GossipProtocol
import RaftConsensus

/// A zone or host that has half of the votes, although the nodes allow a spread in which none has.
/// Its loss would stop the cluster (see "One Raft group" in ClusterEngine/DESIGN.md).
package struct VoterConcentration: Hashable, Sendable {
    /// A zone, or a host. Hosts of different zones count as apart, whatever they are called.
    package struct Domain: Hashable, Sendable {
        package let zone: String
        /// Nil for the whole zone.
        package let host: String?
    }

    package let domain: Domain
    /// The voters in the domain.
    package let voteCount: Int
    /// The voters of the cluster.
    package let voterCount: Int

    /// - Parameter pool: The nodes that could vote now, whether they do or not.
    init?(voters: [VoterPlan.Candidate], pool: @autoclosure () -> [VoterPlan.Candidate]) {
        let limit = (voters.count - 1) / 2
        for isByHost in [false, true] {
            func domain(of node: VoterPlan.Candidate) -> Domain {
                Domain(zone: node.zone, host: isByHost ? node.host : nil)
            }
            let groups = Dictionary(grouping: voters, by: domain)
            guard let crowded = voters.map(domain).first(where: { groups[$0]?.count ?? 0 > limit }),
                let members = groups[crowded], isByHost || !crowded.zone.isEmpty,
                // Votes that an operator has asked for do not move.
                members.count(where: { $0.preference == .prefer }) <= limit
            else { continue }
            let sizes = Dictionary(grouping: pool(), by: domain).mapValues(\.count)
            guard sizes.reduce(0, { $0 + min($1.value, limit) }) >= voters.count else { continue }
            self.domain = crowded
            voteCount = members.count
            voterCount = voters.count
            return
        }
        return nil
    }
}

extension ClusterView {
    /// The zone or host whose votes the leader has yet to spread; nil if there is none.
    package var voterConcentration: VoterConcentration? {
        func candidate(_ node: ClusterNode) -> VoterPlan.Candidate {
            VoterPlan.Candidate(
                id: RaftID(node.raftID), zone: node.zone, host: node.host, preference: node.voting)
        }
        func pool() -> [VoterPlan.Candidate] {
            let maintenances = state.maintenanceStates
            return state.nodes.filter {
                $0.voting != .never && maintenances[$0.id] == nil && health(of: $0.id) == .alive
            }.map(candidate)
        }
        let ids = raft.members.filter(\.isVoter).map(\.id.rawValue)
        let voters = state.nodes.filter { ids.contains($0.raftID) }
        return VoterConcentration(voters: voters.map(candidate), pool: pool())
    }
}
