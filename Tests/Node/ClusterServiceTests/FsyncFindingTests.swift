import ClusterEngine
import EmberCluster
import Testing

@testable import ClusterService

@Suite struct FsyncFindingTests {
    /// - Parameter modes: Of the three nodes; nil for one that runs 0.8.0.
    private func findings(
        _ modes: PersistenceMode?..., under durability: ClusterSettings.Durability = .sync
    ) -> [Finding] {
        var draft = ViewDraft.three
        draft.state.settings.durability = durability
        var rules = FindingRules(draft.view, ClusterSummary(draft.view), wallTime: 60_000)
        rules.answers = zip([node(1), node(2), node(3)], modes).map { id, mode in
            var report = NodeReport()
            report.syncPersistence = mode
            return ReportAnswer(node: id, report: report, clockOffset: 0...0)
        }
        return rules.findings(.fsyncDisabled)
    }

    @Test func `each node that does not flush beside one that does is a warning`() {
        let found = findings(.always, .everysec, .off)
        #expect(found.map(\.subject) == ["node:\(node(2))", "node:\(node(3))"])
        #expect(found.allSatisfy { $0.severity == .warning })
        #expect(found.last?.evidence.contains("--persistence none") == true)
    }

    @Test func `an option that all nodes share is one note, also during their upgrade`() {
        for found in [findings(.everysec, .everysec, .everysec), findings(.everysec, nil, nil)] {
            #expect(found.map(\.severity) == [.info])
            #expect(found.first?.subject.hasPrefix("cluster:") == true)
        }
    }

    @Test func `nothing is reported if all flush, or the cluster promises nothing`() {
        #expect(findings(.always, .always, nil).isEmpty)
        #expect(findings(.always, .everysec, .off, under: .async).isEmpty)
    }
}
