// Most findings end with their cause. A past loss of keys may have been intended, so an admin can
// dismiss its finding.

import ClusterEngine
package import EmberCluster

extension Finding {
    /// A finding about lost keys. The operator either recovers the keys or dismisses the finding.
    ///
    /// - Parameter recovery: Restores the keys, or shows what the operator needs to restore them.
    init(
        _ code: Code, of subject: String, since: Int64, _ evidence: String, remedy: String,
        recovery: Remedy
    ) {
        let dismissal = Remedy.dismiss(finding: Self.id(of: code, subject))
        self.init(
            code, of: subject, since: since, evidence, remedy: remedy,
            .alternatives([recovery, dismissal]))
    }
}

extension FindingRules {
    func undismissed(_ findings: [Finding]) -> [Finding] {
        findings.filter { !state.archive.dismissed.contains($0.subject) }
    }
}

extension ClusterService {
    /// Dismisses a finding, so that no node reports it any more. The result is false if no
    /// dismissible finding has this id.
    package func dismissFinding(_ id: String) async throws(ClusterError) -> PlannedChange<Bool> {
        try authorize(.admin)
        let view = try await viewToPlanOn()
        let rules = FindingRules(view, ClusterSummary(view), wallTime: wallMilliseconds())
        let findings = Finding.Code.allCases.filter(\.isDismissible).flatMap(rules.findings)
        guard let finding = findings.first(where: { $0.id == id }) else { return .unchanged(false) }
        return entry(.archive(.dismiss(subject: finding.subject))).then { _ in true }
    }
}
