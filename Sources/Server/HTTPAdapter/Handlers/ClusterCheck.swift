// The reasons behind the health in `/v1/cluster`. A check passes while `FindingRules` has no
// finding against it, so it cannot disagree with `/v1/cluster/findings`.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import RaftConsensus

/// A check of the whole cluster, and its result.
struct ClusterCheck {
    enum Name: String, CaseIterable {
        case leaderKnown = "leader_known"
        case singleLeader = "single_leader"
        case slotsAssigned = "slots_assigned"
        case slotsServed = "slots_served"
        case writesAccepted = "writes_accepted"
        case nodesAlive = "nodes_alive"
        case nodesUnimpaired = "nodes_unimpaired"
        case latencyNormal = "latency_normal"
        case clientsAdmitted = "clients_admitted"
        case linksIntact = "links_intact"
        case toleratesFailure = "tolerates_failure"
        case replicasInSync = "replicas_in_sync"
        case replicasComplete = "replicas_complete"
        case copiesSeparated = "copies_separated"
        case votersSpread = "voters_spread"
        case automationEnabled = "automation_enabled"
        case notJoining = "not_joining"
        case formed
    }

    let name: Name
    let passes: Bool
    let message: String
    /// What is wrong, without the remedy.
    var evidence: String?

    var document: ClusterCheckDocument {
        ClusterCheckDocument(
            name: name.rawValue, is_ok: passes, message: message, evidence: evidence)
    }

    static func all(
        _ view: ClusterView, _ summary: ClusterSummary, at now: Int64
    ) -> [ClusterCheck] {
        let rules = FindingRules(view, summary, wallTime: now)
        return Name.allCases.map { name in
            if name == .clientsAdmitted, let message = rules.lockout {
                return ClusterCheck(name: name, passes: false, message: message)
            }
            let (codes, claim) = definition(of: name, view, summary)
            let findings = name == .nodesAlive ? rules.absences : codes.flatMap(rules.findings)
            guard let first = findings.first(where: { $0.severity == .critical }) ?? findings.first
            else { return ClusterCheck(name: name, passes: true, message: claim) }
            let others = findings.count > 1 ? " (and \(findings.count - 1) more)" : ""
            let evidence = first.evidence + others
            return ClusterCheck(
                name: name, passes: false, message: "\(evidence); \(first.remedy)",
                evidence: evidence)
        }
    }

    /// The findings that speak against the check, and its message while there is none.
    private static func definition(
        of name: Name, _ view: ClusterView, _ summary: ClusterSummary
    ) -> ([Finding.Code], String) {
        switch name {
        case .leaderKnown:
            let leader = view.leader.map {
                """
                node \($0.id.short) at \($0.address.respAuthority) is the leader in term \
                \(view.raft.term.rawValue)
                """
            }
            return ([.noLeader], leader ?? "a leader is known")
        case .singleLeader:
            return ([.secondLeader], "no second Raft leader (split brain) was detected")
        case .slotsAssigned: return ([.slotsUnassigned], "every slot has an owner")
        case .slotsServed: return ([.slotsUnserved, .slotsClosed], "every slot is served")
        case .writesAccepted: return ([.writesRefused], "no shard refuses writes")
        case .nodesAlive: return ([.nodeDown], "all \(view.state.nodes.count) nodes are alive")
        case .nodesUnimpaired: return ([.nodeImpaired], "no node is impaired")
        case .latencyNormal: return ([.nodeSlow], "no node is slow for its clients")
        case .clientsAdmitted: return ([.clientAddressShared], "no node locks new clients out")
        case .linksIntact: return ([.linkCut], "no broken links between nodes are known")
        case .toleratesFailure:
            return (
                [.lowFailureTolerance],
                """
                number of Raft voters that can fail without loss of quorum: \
                \(summary.failureTolerance)
                """
            )
        case .replicasInSync:
            let claim =
                summary.replicaCount == 0
                ? "no shard has a replica"
                : "all \(summary.replicaCount) replicas are in sync"
            return ([.replicaBehind], claim)
        case .replicasComplete:
            let standard = view.state.shapingSpec == nil ? "most shards" : "the spec requires"
            return ([.replicasMissing], "no shard has fewer replicas than \(standard)")
        case .copiesSeparated:
            return ([.copiesOnOneHost], "no shard is confined to one of several hosts")
        case .votersSpread:
            return ([.votersConcentrated], "the votes are spread as far as the nodes allow")
        case .automationEnabled:
            return (
                [.failoverDisabled, .failoverPaused, .failoverBlocked],
                "automatic failover is available"
            )
        case .notJoining: return ([.joining], "this node is not joining another cluster")
        case .formed:
            return (
                [.notFormed],
                "no node is waiting for the cluster to form, or to be assigned to a shard"
            )
        }
    }
}
