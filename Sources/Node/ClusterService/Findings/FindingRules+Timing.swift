// The rules for nodes whose timing does not fit their cluster (see "Leases" in
// ClusterEngine/DESIGN.md). Each node judges its own settings, and reports a conflict as a failure
// with the name of the finding.

import ClusterEngine
import EmberCluster

extension FindingRules {
    static let timingCodes: [Finding.Code] = [.leaseTooShort, .leaseRaised]

    /// What a node adds to its status report when it stalls and therefore asks for a longer lease.
    static let stalling = (
        name: Finding.Code.leaseRaised.rawValue,
        message: "the node has recently stalled or lacked CPU time"
    )

    /// The finding that the cluster has raised the lease above `lease_ms`. It is derived from the
    /// cluster's settings, because slow nodes may not send their status reports in time.
    var leaseRaised: [Finding] {
        // A large cluster raises the lease while it forms, whatever its machines are like.
        guard let raised = state.settings.raisedLease, let minimum = state.settings.leaseLength,
            !state.jobs.contains(where: \.isRunningBootstrap), !state.awaitsFounders
        else { return [] }
        var evidence = """
            the lease is raised from \(minimum.wholeMilliseconds) ms to \
            \(raised.wholeMilliseconds) ms, so a failover from a lost machine takes at least that \
            long
            """
        let nodes = timingFailures(.leaseRaised).map(\.node)
        if !nodes.isEmpty { evidence += "; recently stalled or short of CPU time: \(names(nodes))" }
        let remedy = """
            check the machines for CPU limits, exhausted CPU credits, swapping and pauses; the \
            lease returns to lease_ms by itself within 30 minutes after the stalls have ended
            """
        return [Finding(.leaseRaised, of: cluster, evidence, remedy: remedy, .only(.showStatus))]
    }

    /// The finding that the lease is too short for the election timeout of some nodes. One finding
    /// names them all, because one change of the lease can affect every node.
    var leaseTooShort: [Finding] {
        let conflicts = timingFailures(.leaseTooShort)
        guard let first = conflicts.first else { return [] }
        var evidence = "\(name(first.node)): \(first.message)"
        let others = conflicts.dropFirst().map(\.node)
        if !others.isEmpty { evidence += "; also affected: \(names(others))" }
        let remedy = "raise lease_ms, or restart these nodes with a lower --election-timeout-ms"
        let longest = Duration.milliseconds(ClusterSettings.leaseLengthRange.upperBound)
        var commands = Finding.Commands.empty
        if let length = answers?.compactMap(\.report.leaseLengthMin).max(), length <= longest {
            commands = .only(.setLease(length, isMaximum: false))
        }
        return [Finding(.leaseTooShort, of: cluster, evidence, remedy: remedy, commands)]
    }

    /// The finding that delays on some nodes come close to the length of the lease. There is one
    /// for the whole cluster, and it shows the delays of the worst node.
    var leaseAtRisk: [Finding] {
        let risks = (answers ?? []).sorted { $0.node < $1.node }.compactMap { answer in
            answer.report.leaseRisk.map { (node: answer.node, risk: $0) }
        }
        guard let worst = risks.max(by: { $0.risk.fittingLease < $1.risk.fittingLease }) else {
            return []
        }
        var evidence = "\(name(worst.node)): \(worst.risk.evidence)"
        let others = risks.map { $0.node }.filter { $0 != worst.node }
        if !others.isEmpty { evidence += "; also affected: \(names(others))" }
        // Decide whether to recommend a longer lease. If only one node stalls, and for longer than
        // the whole lease, recommend fixing its machine instead, because a longer lease would delay
        // the failovers of all shards.
        let stalling = risks.filter { $0.risk.stall != nil }.map { $0.node }
        let lease = state.settings.effectiveLease ?? ClusterSettings.defaultLeaseLength
        let outlastsLease = worst.risk.fittingLease > lease * LeaseRisk.margin
        let isAlone = stalling == [worst.node] && outlastsLease && state.nodes.count > 1
        let isAtMaximum = state.settings.raisedLease == state.settings.leaseLengthMax
        // Nor recommend a longer lease if the cluster has already raised it automatically and may
        // raise it further. It does so as soon as a second node needs that.
        if isAlone || state.settings.raisedLease != nil && !isAtMaximum {
            let remedy = """
                check the node's machine for pauses, swapping and CPU limits, or replace the \
                node; raising lease_ms is not recommended, because no other node stalls as \
                much and a longer lease delays every failover
                """
            let checks = Remedy.showChecks(of: worst.node)
            return [Finding(.leaseAtRisk, of: cluster, evidence, remedy: remedy, .only(checks))]
        }
        let length = Duration.milliseconds(worst.risk.fittingLease.wholeMilliseconds)
        let setting = isAtMaximum ? "max_lease_ms" : "lease_ms"
        let remedy = """
            fix the cause of the delays, such as a CPU limit or a slow network, or raise \(setting)
            """
        return [
            Finding(
                .leaseAtRisk, of: cluster, evidence, remedy: remedy,
                .only(.setLease(length, isMaximum: isAtMaximum)))
        ]
    }

    private func timingFailures(_ code: Finding.Code) -> [(node: NodeID, message: String)] {
        (answers ?? []).sorted { $0.node < $1.node }.compactMap { answer in
            answer.report.failures.first { $0.check == code.rawValue }
                .map { (node: answer.node, message: $0.message) }
        }
    }
}

extension LeaseRisk {
    fileprivate var evidence: String {
        var kinds: [String] = []
        if let stall { kinds.append("stalls of \(stall.wholeMilliseconds) ms") }
        if let roundTrip { kinds.append("round trips of \(roundTrip.wholeMilliseconds) ms") }
        return """
            the node has had repeated \(kinds.joined(separator: " and ")) or more; the lease is \
            \(lease.wholeMilliseconds) ms, but to tolerate these delays it must be at least \
            \(fittingLease.wholeMilliseconds) ms
            """
    }
}

extension TimingConflict {
    /// The name and message under which the node lists this problem in its status report.
    var failure: (name: String, message: String) {
        switch self {
        case .shortLease(let length, let timeout, _):
            (
                Finding.Code.leaseTooShort.rawValue,
                """
                the node's election timeout is \(timeout.wholeMilliseconds) ms, more than a \
                third of the cluster's lease_ms of \(length.wholeMilliseconds)
                """
            )
        }
    }
}

extension Job {
    var isRunningBootstrap: Bool {
        if case .bootstrap = kind { !status.isEnded } else { false }
    }
}
