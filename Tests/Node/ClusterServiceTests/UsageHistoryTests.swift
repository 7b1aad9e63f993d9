import ClusterEngine
import ClusterService
import EmberCluster
import Testing

@Suite struct UsageHistoryTests {
    @Test func `a sample that fails leaves a gap`() async {
        let control = ScriptedControl(ViewDraft(nodes: 3))
        // A node that is still starting has no source of usage.
        await UsageSampler(ClusterService(control)).sample()
        control.advance(by: .seconds(10))
        let service = ClusterService(control, keyCount: 7, memory: [:])
        await UsageSampler(service).sample()
        let view = service.view
        let history = await service.usageHistory(of: [view.selfID], in: view)
        let samples = history[view.selfID] ?? []
        #expect(samples.map(\.ageMilliseconds) == [0])
    }

    @Test func `a node keeps five minutes of samples, and calls nobody to take them`() async {
        let control = ScriptedControl(ViewDraft(nodes: 3))
        let service = ClusterService(control, keyCount: 7, memory: [:])
        for _ in 0..<40 {
            control.advance(by: .seconds(10))
            await UsageSampler(service).sample()
        }
        let view = service.view
        let history = await service.usageHistory(of: [view.selfID], in: view)
        let samples = history[view.selfID] ?? []
        let ages: [Int] = Array(stride(from: 300_000, through: 0, by: -10_000))
        #expect(samples.map(\.ageMilliseconds) == ages)
        #expect(samples.last?.usage.keyCount == 7)
        #expect(control.calls.isEmpty)
    }
}
