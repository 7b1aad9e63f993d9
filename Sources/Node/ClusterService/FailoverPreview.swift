package import ClusterEngine
package import EmberCluster
import GossipProtocol

/// The expected result of a failover, as far as the answering node knows. It is a
/// ``FailoverForecast`` based on what this node has heard of the members. In a real failover, the
/// leader also compares their replication offsets.
package struct FailoverPreview: Hashable, Sendable {
    package let shard: Shard
    /// Whether the primary is reachable, which a planned handover requires.
    package let isPrimaryPresent: Bool
    private let forecast: FailoverForecast
    /// Whether the server supports `CLUSTER` commands, so that messages may suggest
    /// `CLUSTER FAILOVER`.
    private let hasClusterCommands: Bool

    /// The replicas, best first.
    package var candidates: [FailoverCandidate] { forecast.candidates }

    /// The replica that would become the primary; nil if none would.
    package var successor: NodeID? { forecast.successor }

    /// - Parameter named: The operator wants this node; nil for any.
    /// - Parameter mode: An unsafe failover ignores promotion rules and missing data.
    package init(
        _ shard: Shard, naming named: NodeID? = nil, mode: FailoverAccount.Mode = .forced,
        in view: ClusterView
    ) {
        self.shard = shard
        hasClusterCommands = !view.state.hasDatabases
        isPrimaryPresent = view.health(of: shard.primary).isPresent
        let present = shard.replicas.filter { view.health(of: $0).isPresent }
        forecast = FailoverForecast(
            of: shard, naming: named, mode: mode,
            among: Dictionary(
                uniqueKeysWithValues: present.map { ($0, view.boot(of: $0, in: shard)) }),
            in: view.state)
    }

    /// Why the leader would not replace the primary by itself; nil if it would.
    ///
    /// - Parameter now: Wall-clock milliseconds since 1970.
    package func skipReason(in view: ClusterView, at now: Int64) -> SkippedFailover.Reason? {
        let restraint = view.state.restraint(on: shard.id, at: now)
        // The block after too many failovers does not apply if the primary's process is known to
        // have ended.
        let isLifted = restraint == .blocked && view.members[shard.primary]?.hasEnded == true
        if let restraint, !isLifted { return restraint }
        return successor == nil ? .noCandidate : nil
    }

    private var hasFit: Bool { candidates.contains { $0.verdict == .fit } }

    // MARK: Requests

    /// Why a failover in this mode cannot succeed; nil when it can.
    package func blocker(of mode: FailoverAccount.Mode) -> Blocker? {
        let isAnybodyThere = candidates.contains {
            [.fit, .notInSync, .restarted].contains($0.verdict)
        }
        let option =
            hasClusterCommands ? "mode unsafe, or CLUSTER FAILOVER TAKEOVER," : "mode unsafe"
        guard isAnybodyThere else {
            let isForbidden = candidates.contains { $0.verdict == .forbidden }
            return noCandidate(isForbidden ? "; \(option) ignores the promotion rule" : "")
        }
        // While the primary is alive, a replica that is behind can still catch up.
        if isPrimaryPresent || mode == .unsafe { return nil }
        guard hasFit else {
            return noCandidate(
                """
                ; \(option) promotes a replica with incomplete data, which loses the missing \
                writes
                """)
        }
        guard mode == .graceful else { return nil }
        return Blocker(
            code: .primaryUnreachable, subject: "node:\(shard.primary)",
            message: """
                a planned failover is not possible, because the primary is not responding; use \
                mode forced
                """
                    + (hasClusterCommands ? ", or CLUSTER FAILOVER FORCE" : ""))
    }

    private func noCandidate(_ advice: String) -> Blocker {
        let reasons = candidates.map { "node \($0.node.short) \($0.verdict.explanation)" }
        return Blocker(
            code: .noCandidate, subject: "shard:\(shard.id)",
            message: "no replica can take over: \(reasons.joined(separator: ", "))\(advice)")
    }

    package func warnings(of mode: FailoverAccount.Mode) -> [ChangePlan.Warning] {
        var warnings: [ChangePlan.Warning] = []
        if mode == .unsafe, !hasFit {
            warnings.append(.takesIncompleteData)
        } else if mode != .graceful {
            warnings.append(.losesLatestWrites)
        }
        if mode != .unsafe, !hasFit { warnings.append(.waitsForReplica) }
        return warnings
    }
}
