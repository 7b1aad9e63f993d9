import ClusterEngine
import EmberCluster
import Testing

@testable import ClusterService

@Suite struct SetAsideFindingTests {
    @Test func `orphaned keys that the disk refuses are a finding`() async throws {
        let report = FindingHistory().report([FindingRules.unsavedOrphans], release: "1.0", at: 0)
        let answer = ReportAnswer(node: node(2), report: report, clockOffset: 0...0)
        let draft = ViewDraft(replicas: [0, 0])
        let control = ScriptedControl(draft, answers: [.success(.reports([answer]))])
        let service = ClusterService(control)
        let findings = await service.findings(in: service.view, release: "1.0")
        let finding = try #require(findings.first { $0.code == .dataSetAside })
        #expect(finding.id == "data_set_aside:node:\(node(2)):unsaved")
        #expect(finding.remedy.hasPrefix("free up disk space"))
    }
}
