import ClusterEngine
import EmberCluster
import GossipProtocol
import Testing

@testable import ClusterService

/// Plans and findings ask each shard for its own floor (see "The floor of copies" in
/// EmberCluster/DESIGN.md).
@Suite struct FloorImpactTests {
    /// Nodes 3 and 4 replicate node 1, and node 5 replicates node 2.
    private var draft = ViewDraft(replicas: [2, 1])

    init() throws {
        draft.apply(.raiseLevel(.eighth, seen: draft.applied))
        draft.apply(.configure(SettingsChange(founding: .sync)))
        for shard in draft.state.shards {
            let pending = try #require(draft.state.pendingSwitch(of: shard.id))
            draft.apply(.automate(.confirmSwitch(pending, primarySince: shard.primarySince)))
        }
    }

    /// The first primary reports that only these members are in sync.
    private mutating func keepInSync(_ numbers: Int...) throws {
        let record = try #require(draft.state.shards[shard(1)])
        let members = record.inSync.filter { numbers.map(node).contains($0.node) }
        draft.apply(.setInSync(record.id, primarySince: record.primarySince, members))
    }

    @Test func `only the shard with two replicas refuses writes without them`() {
        let impact = Impact(stopping: Set([3, 4, 5].map(node)), in: draft.view)
        #expect(impact.shards[shard(1)]?.writeRefusal == .noReplica)
        #expect(impact.shards[shard(2)]?.takesWrites == true)
    }

    @Test(arguments: [([3], true), ([3, 4], false), ([5], true)])
    func `a maintenance must leave each shard its floor`(nodes: [Int], isPossible: Bool) {
        let request = MaintenanceRequest(.nodes(nodes.map(node)))
        #expect(MaintenanceProspect(of: request, in: draft.view).blockers.isEmpty == isPossible)
    }

    @Test(arguments: [
        ClusterCommand.removeNode(node(4)), .configure(SettingsChange(\.withoutReplicas, .degrade)),
        .automate(.specify(ClusterSpec(replicasPerShard: 1))),
    ])
    func `a change that lowers a floor says so, and is not blocked`(change: ClusterCommand) {
        let risks = Impact.risks(of: .apply(change), in: draft.view)
        let lowered = risks.filter { $0.message.contains("on only one node") }
        #expect(lowered.map(\.subject) == ["shard:\(shard(1))"])
        #expect(risks.allSatisfy { $0.code == nil })
    }

    @Test func `a second replica raises the floor without a warning`() {
        let step = Impact.Step.apply(.replicate(node(4), shard(2), expecting: nil))
        #expect(Impact(of: step, in: draft.view).state.requiresReplica(in: shard(2)))
        #expect(Impact.risks(of: step, on: [shard(2)], in: draft.view) == [])
    }

    @Test mutating func `the remedy for an unmet floor leaves the settings alone`() throws {
        try keepInSync(1, 3)
        try keepInSync(1)
        let rules = FindingRules(draft.view, ClusterSummary(draft.view), wallTime: 0)
        let finding = try #require(rules.findings(.writesRefused).first)
        #expect(finding.remedy.contains("emberctl node remove \(node(3).short)"))
        #expect(!"\(finding)".contains("degrade"))
    }

    @Test mutating func `an absent replica is no copy, and is the remedy for a lost primary`()
        throws
    {
        try keepInSync(1, 3)
        try keepInSync(1)
        #expect(Impact(in: draft.view).shards[shard(1)]?.copies == [node(1)])
        draft.selfNumber = 2
        draft.health = [1: .dead, 3: .dead]
        let rules = FindingRules(draft.view, ClusterSummary(draft.view), wallTime: 0)
        let remedy = rules.findings(.slotsUnserved).first?.remedy
        #expect(remedy?.contains("which has every acknowledged write") == true)
    }
}
