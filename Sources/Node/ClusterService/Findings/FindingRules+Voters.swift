// The finding about votes that the leader has yet to spread over zones and hosts.

import ClusterEngine
import EmberCluster

extension FindingRules {
    var votersConcentrated: [Finding] {
        guard let concentration = summary.voterConcentration else { return [] }
        let domain = concentration.domain
        let name = domain.host.map { "host \($0)" } ?? "zone \(domain.zone)"
        return [
            Finding(
                .votersConcentrated, of: cluster,
                """
                \(name) has \(concentration.voteCount) of the \(concentration.voterCount) voters, \
                so its loss would stop all shards
                """,
                remedy: """
                    wait a few seconds for the leader to move votes to other nodes; if it does \
                    not, check what it is waiting for, and the nodes' voting preferences
                    """,
                .only(.showRaft)
            ).part(of: [(.noLeader, cluster)])
        ]
    }
}
