// The rules that need the reports of the members. Each node judges its own disk, memory and so on
// in its `ReadinessCheck`s; these rules only name the failures and their remedies.

import ClusterEngine
import EmberCluster
import GossipProtocol

extension FindingRules {
    /// How long a check must fail before it is reported, in milliseconds. Checks fail briefly at
    /// each start and each change of roles.
    private static let checkGrace: Int64 = 5_000

    /// The name of the failure that a node reports if it serves clients without credentials. It is
    /// not a check of `/readyz`, where it would raise a separate alert for each node.
    static let credentialsCheck = "credentials"

    /// The readiness checks that a primary must pass in order to serve its slots.
    private static let checksOfServing = [ReadinessCheck.Name.keysLoaded, .threads, .lease, .disk]
        .map(\.rawValue)

    func failedChecks(_ code: Finding.Code) -> [Finding] {
        (answers ?? []).flatMap { answer in
            answer.report.failures.compactMap { finding(for: $0, in: answer) }
        }.filter { $0.code == code }
    }

    /// When a failure began, in Unix milliseconds. If the reporting node's clock is skewed, the
    /// time is converted to this node's clock.
    private func start(of failure: NodeReport.Failure, in answer: ReportAnswer) -> Int64 {
        let offset = answer.clockOffset.lowerBound
        let begin = min(failure.since, answer.report.wallTime)
        return max(0, min(wallTime, abs(offset) > ClockSkew.tolerance ? begin - offset : begin))
    }

    private func finding(for failure: NodeReport.Failure, in answer: ReportAnswer) -> Finding? {
        let node = answer.node
        let subject = "node:\(answer.node)"
        let age = max(0, answer.report.wallTime - failure.since)
        let since = start(of: failure, in: answer)
        let evidence = "\(name(node)): \(failure.message)"
        if let found = dataSetAside(failure.check, at: node, since: since, evidence) {
            return found
        }
        if failure.check == Self.exportCheck { return exportStalled(at: node, failure, since) }
        let shard = state.nodes[node].flatMap { state.shards[$0.shard] }
        // For a replica, note its primary: both hold the same keys, so a full primary explains a
        // full replica.
        let primary = shard.flatMap { $0.primary == node ? nil : "node:\($0.primary)" }
        switch HostCondition.Name(rawValue: failure.check) {
        case .diskSpace:
            // Suggest draining a primary, or replacing a replica. A handover would gain little,
            // because the new primary has to store the same keys.
            let offer = primary == nil ? drainOffer(for: node) : replacementOffer(for: node)
            let isFull = view.impairment(of: node)?.cause == .diskFull
            return Finding(
                .diskNearlyFull, of: subject, since: since, evidence,
                remedy:
                    "free up disk space on the node" + (offer.map { ", or \($0.remedy)" } ?? ""),
                offer?.commands ?? .only(.showChecks(of: node))
            ).part(
                of: (primary == nil ? refusal(.diskFull, in: shard?.id) : [])
                    + (isFull ? [(.nodeImpaired, subject)] : []))
        case .memory:
            let (remedy, commands) = relief(of: "the keys")
            return Finding(
                .memoryNearlyFull, of: subject, since: since, evidence,
                remedy: "raise the node's maxmemory, or \(remedy)", commands
            ).part(
                of: primary.map { [(.memoryNearlyFull, $0)] } ?? refusal(.memoryFull, in: shard?.id)
            )
        case .connections: return clientsRejected(by: node, since: since, evidence)
        case .certificate:
            return Finding(
                .certificateExpiring, of: subject, since: since, evidence,
                remedy: """
                    replace the certificate and key files; the node reloads them without a \
                    restart
                    """,
                .only(.replaceCertificate)
            ).part(of: [(.certificateRejected, subject)])
        case .certificateAccepted:
            return Finding(
                .certificateRejected, of: subject, since: since, evidence,
                remedy: """
                    replace the certificate or CA file on the node's machine, or in its Kubernetes \
                    Secret; do not restart the node, because it reloads the files, and a restart \
                    closes the connections that still work
                    """,
                .only(.replaceCertificate))
        default:
            guard age >= Self.checkGrace, !isFoundElsewhere(failure.check) else { return nil }
            var finding = Finding(
                .nodeCheckFailed, of: subject, since: since, evidence,
                remedy: "see the node's readiness check \(failure.check) and its log",
                .only(.showChecks(of: node)))
            finding.id += ":\(failure.check)"
            guard let shard, primary == nil, Self.checksOfServing.contains(failure.check) else {
                return finding
            }
            return finding.part(
                of: [(.slotsUnserved, "shard:\(shard.id)")], adding: failure.message)
        }
    }

    /// The finding for a node that refuses new clients. Its remedy needs no Redis connection,
    /// because the node would refuse that too.
    private func clientsRejected(by node: NodeID, since: Int64, _ evidence: String) -> Finding {
        return Finding(
            .clientsRejected, of: "node:\(node)", since: since, evidence,
            remedy: """
                find who holds the connections with 'emberctl clients --sort connections', and \
                close them with 'emberctl clients close'; or allow more with 'emberctl config set \
                maxclients=COUNT'; if the open file limit is the cause, raise it with prlimit
                """,
            .only(.listClients(of: node)))
    }

    /// Whether another rule already reports this failed check.
    private func isFoundElsewhere(_ check: String) -> Bool {
        switch ReadinessCheck.Name(rawValue: check) {
        case .inSync, .takesWrites: true
        case .formed: !state.waitingNewcomers.isEmpty || view.condition.notFormed != nil
        case .leaderKnown, .lease: view.raft.leader == nil
        default:
            check == Self.credentialsCheck || Self.timingCodes.contains { $0.rawValue == check }
                || Self.isOfPlan(check)
        }
    }

    var noCredentials: [Finding] {
        let open = (answers ?? []).filter { answer in
            answer.report.failures.contains { $0.check == Self.credentialsCheck }
        }
        guard !open.isEmpty else { return [] }
        return [
            Finding(
                .noCredentials, of: cluster,
                "clients can connect without authentication to \(names(open.map(\.node).sorted()))",
                remedy: """
                    restart these nodes with a cluster secret and a bootstrap token; if you \
                    enabled the user 'default', give it a password
                    """,
                .only(
                    .requireCredentials
                )
            )
        ]
    }

    var mixedVersions: [Finding] {
        let releases = (answers ?? []).map { (node: $0.node, release: $0.report.release) }
        let groups = Dictionary(grouping: releases.filter { !$0.release.isEmpty }, by: \.release)
        guard groups.count > 1 else { return [] }
        let parts = groups.sorted { $0.key < $1.key }.map { release, members in
            "\(release) on \(names(members.map(\.node).sorted()))"
        }
        return [
            Finding(
                .mixedVersions, of: cluster,
                "the nodes run different versions: \(parts.joined(separator: "; "))",
                remedy: "finish the upgrade, one node at a time",
                .only(.showFeatureLevel))
        ]
    }

    var reportsMissing: [Finding] {
        guard let answers else { return [] }
        let answered = Set(answers.map(\.node))
        let silent = state.nodes.map(\.id).filter {
            !answered.contains($0) && view.health(of: $0) == .alive
        }
        guard let first = silent.first else { return [] }
        return [
            Finding(
                .reportsMissing, of: cluster,
                "timed out waiting for a health report from \(names(silent))",
                remedy: "query these nodes directly",
                .only(.showChecks(of: first)))
        ]
    }

    func names(_ nodes: [NodeID]) -> String {
        nodes.prefix(3).map(name).joined(separator: ", ")
            + (nodes.count > 3 ? " and \(nodes.count - 3) more" : "")
    }
}
