// The rules for nodes whose timing does not fit their cluster (DESIGN D5). Each node judges its own
// settings, and reports a conflict as a failure with the name of the finding.

import ClusterEngine
import EmberCluster

extension FindingRules {
    static let timingCodes: [Finding.Code] = [.leaseMismatch, .leaseTooShort]

    func timingConflicts(_ code: Finding.Code) -> [Finding] {
        (answers ?? []).compactMap { answer in
            guard let failure = answer.report.failures.first(where: { $0.check == code.rawValue })
            else { return nil }
            let subject = "node:\(answer.node)"
            let evidence = "\(name(answer.node)): \(failure.message)"
            guard code == .leaseMismatch else {
                return Finding(
                    code, of: subject, evidence,
                    remedy:
                        "raise lease_ms, or restart the node with a lower --election-timeout-ms",
                    [.shell("emberctl config set lease_ms=MILLISECONDS")])
            }
            return Finding(
                code, of: subject, evidence,
                remedy: "raise the feature level to \(FeatureLevel.seventh.number), which gives "
                    + "all nodes one length; until then, give them the same --lease-ms",
                [.request(method: "GET", path: "/v1/cluster/feature_level")])
        }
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
