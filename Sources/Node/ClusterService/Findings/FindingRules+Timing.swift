// The rules for nodes whose timing does not fit their cluster (DESIGN D5). Each node judges its own
// settings, and reports a conflict as a failure with the name of the finding.

import ClusterEngine
import EmberCluster

extension FindingRules {
    static let timingCodes: [Finding.Code] = [.leaseMismatch, .leaseTooShort]

    /// One finding names all nodes, because one change can put them all in conflict.
    func timingConflicts(_ code: Finding.Code) -> [Finding] {
        let conflicts = (answers ?? []).sorted { $0.node < $1.node }.compactMap { answer in
            answer.report.failures.first { $0.check == code.rawValue }
                .map { (node: answer.node, message: $0.message) }
        }
        guard let first = conflicts.first else { return [] }
        var evidence = "\(name(first.node)): \(first.message)"
        let others = conflicts.dropFirst().map(\.node)
        if !others.isEmpty { evidence += "; likewise \(names(others))" }
        guard code == .leaseMismatch else {
            let remedy = "raise lease_ms, or restart these nodes with a lower --election-timeout-ms"
            let raise = Finding.Command.shell("emberctl config set lease_ms=MILLISECONDS")
            return [Finding(code, of: cluster, evidence, remedy: remedy, [raise])]
        }
        let remedy =
            "raise the feature level to \(FeatureLevel.seventh.number), which gives all nodes one "
            + "length; until then, give them the same --lease-ms"
        let level = Finding.Command.request(method: "GET", path: "/v1/cluster/feature_level")
        return [Finding(code, of: cluster, evidence, remedy: remedy, [level])]
    }
}

extension TimingConflict {
    /// Its entry in the node's report.
    var failure: (name: String, message: String) {
        switch self {
        case .otherLease(let own, let other):
            (
                Finding.Code.leaseMismatch.rawValue,
                "its --lease-ms is \(own.wholeMilliseconds), and the leader's is "
                    + "\(other.wholeMilliseconds)"
            )
        case .shortLease(let length, let timeout):
            (
                Finding.Code.leaseTooShort.rawValue,
                "its --election-timeout-ms is \(timeout.wholeMilliseconds), more than a third of "
                    + "the cluster's lease_ms of \(length.wholeMilliseconds)"
            )
        }
    }
}
