// Most findings end with their cause. A past loss of keys may have been intended, so an admin can
// dismiss its finding.

import ClusterEngine
package import EmberCluster

extension FindingRules {
    /// Leaves out the dismissed findings, and gives the others the request that dismisses them.
    func undismissed(_ findings: [Finding]) -> [Finding] {
        findings.filter { !state.archive.dismissed.contains($0.subject) }.map { finding in
            var finding = finding
            let path = "/v1/cluster/findings/\(finding.id)"
            finding.commands.append(.request(method: "DELETE", path: path))
            return finding
        }
    }
}

extension ClusterService {
    /// Ends a finding on all nodes. The result is false if none that can be dismissed has this id.
    package func dismissFinding(_ id: String) async throws(ClusterError) -> PlannedChange<Bool> {
        try authorize(.admin)
        let view = try await viewToPlanOn()
        let rules = FindingRules(view, ClusterSummary(view), wallTime: wallMilliseconds())
        let findings = Finding.Code.allCases.filter(\.isDismissible).flatMap(rules.findings)
        guard let finding = findings.first(where: { $0.id == id }) else { return .unchanged(false) }
        return entry(.archive(.dismiss(subject: finding.subject))).then { _ in true }
    }
}
