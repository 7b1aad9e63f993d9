// The rules about the Raft leader, its quorum, and nodes that form or join a cluster.

import ClusterEngine
import EmberCluster
import GossipProtocol
import RaftConsensus

extension FindingRules {
    var noLeader: [Finding] {
        guard view.raft.leader == nil else { return [] }
        let missing = -view.raft.voterStatus.failureTolerance
        var evidence = "no leader is known"
        let down = state.nodes.filter { !view.health(of: $0.id).isPresent && $0.id != view.selfID }
        // If the list of nodes is unreliable or too long, suggest a dry run, which names them.
        let lost = view.isStale || down.count > 8 ? ["--dry-run"] : down.map(\.id.short)
        let recovery = """
            if they are permanently lost, run 'emberctl recover quorum \
            \(lost.joined(separator: " "))'
            """
        var remedy = "check that the voters can reach each other"
        if !down.isEmpty { remedy += ", and start the nodes that are down; \(recovery)" }
        if view.isStale {
            evidence = """
                this node has restarted and is waiting for a leader; it is showing the last \
                cluster state saved on its disk
                """
            remedy = """
                start the other voters; if they are running at new addresses, list those in \
                --founders, or send this node a CLUSTER MEET for each of them; \(recovery)
                """
        } else if missing > 0 {
            evidence = "no leader is known, because too few voters are alive to form a quorum"
            remedy = """
                start \(missing) of the voters that are down; \(recovery)
                """
        }
        return [Finding(.noLeader, of: cluster, evidence, remedy: remedy, .only(.showRaft))]
    }

    var secondLeader: [Finding] {
        guard let other = view.condition.secondLeader else { return [] }
        return [
            Finding(
                .secondLeader, of: "node:\(other)",
                """
                split brain: \(name(other)) is also acting as leader of this cluster, with a \
                separate Raft log
                """,
                remedy: ClusterEngine.secondLeaderRemedy)
        ]
    }

    var notFormed: [Finding] {
        let own = view.condition.notFormed
        var waiting = state.waitingNewcomers.filter { own == nil || $0 != view.selfID }
            .map {
                (node: $0, evidence: "\(name($0)) has joined and is waiting to be assigned a role")
            }
        if let own { waiting.insert((view.selfID, own), at: 0) }
        return waiting.map { node, evidence in
            Finding(
                .notFormed, of: "node:\(node)", evidence,
                remedy:
                    "cluster formation continues automatically once the reported cause is resolved",
                .only(.showChecks(of: node))
            ).lowered(to: .warning, if: state.slots.assignedCount > 0)
        }
    }

    var lowFailureTolerance: [Finding] {
        // Skip this if the view shows a state that the node could not apply because its disk hangs
        // (`preview`). Its list of voters may then be out of date.
        guard summary.failureTolerance == 0, view.preview == nil else { return [] }
        let voters = view.raft.members.count(where: \.isVoter)
        let isSmall = state.nodes.count < 3
        let down = state.nodes.filter { node in
            !view.health(of: node.id).isPresent
                && view.raft.members.contains { $0.isVoter && $0.id.rawValue == node.raftID }
        }
        let cuts: [Finding.Whole] =
            down.isEmpty && !state.cutLinks.isEmpty ? [(.linkCut, cluster)] : []
        var causes: [Finding.Whole] = [(.noLeader, cluster)] + cuts + foundersAwaited
        causes += down.map { (.nodeDown, "node:\($0.id)") }
        let clause =
            down.isEmpty && cuts.isEmpty || view.raft.leader == nil
            ? nil : "losing another voter would break the quorum"
        return [
            Finding(
                .lowFailureTolerance, of: cluster,
                """
                losing a voter would break the quorum; nodes: \(state.nodes.count), alive: \
                \(summary.nodeCount(.alive)), voters: \(voters)
                """,
                remedy: isSmall
                    ? "add nodes until the cluster has at least three"
                    : "start the voters that are down, or add nodes that can replace them",
                .only(.addNode)
            ).part(of: causes, adding: clause)
        ]
    }

    var mixedTLS: [Finding] {
        let nodes = state.nodes.filter { $0.address != .none }
        let kinds: [(name: String, lacking: [ClusterNode])] = [
            ("TLS port", nodes.filter { $0.tls == nil }),
            (
                "plaintext port for Redis clients",
                nodes.filter { $0.tls?.resp == $0.address.respPort }
            ),
        ]
        let clauses = kinds.filter { !$0.lacking.isEmpty && $0.lacking.count < nodes.count }
            .map { "there is no \($0.name) on \(names($0.lacking.map(\.id)))" }
        guard !clauses.isEmpty else { return [] }
        return [
            Finding(
                .mixedTLS, of: cluster,
                clauses.joined(separator: ", and ")
                    + "; clients that use the missing type of port cannot follow redirects to "
                    + "those nodes",
                remedy: """
                    restart these nodes with the same TLS and plaintext ports enabled as on the \
                    other nodes
                    """,
                .only(.listNodes))
        ]
    }

    var joining: [Finding] {
        guard let seal = state.seal else { return [] }
        return [
            Finding(
                .joining, of: "node:\(view.selfID)",
                "this node is joining cluster \(seal.target)",
                remedy: "wait for the join to finish, or cancel it",
                .only(.cancelJoin(view.selfID)))
        ]
    }
}
