@testable import ClusterEngine
@testable import ClusterService
import EmberCluster
import GossipProtocol
import Testing

/// The finding about a lost zone (see "A lost zone is one event" in ClusterEngine/DESIGN.md).
struct ZoneFindingTests {
    /// The first five nodes are the primaries, and their replicas follow.
    private var draft = ViewDraft(replicas: [1, 1, 1, 1, 1])

    /// The primaries are in the zones a and b, and the replicas in zone c. Three primaries vote.
    init() {
        for number in 1...10 {
            draft.apply(.labelNode(node(number), zone: number > 5 ? "c" : number > 2 ? "b" : "a"))
        }
        draft.voters = Array(draft.voters.prefix(3))
        var spec = ClusterSpec(replicasPerShard: 1)
        spec.primariesMode = .off
        spec.loadMode = .off
        draft.apply(.automate(.specify(spec)))
    }

    private mutating func lose(_ numbers: some Sequence<Int>) {
        for number in numbers { draft.health[number] = .dead }
    }

    private func findings(afterSeconds seconds: Int = 3_600) -> [Finding] {
        var rules = FindingRules(draft.view, ClusterSummary(draft.view), wallTime: 0)
        rules.plan = draft.state.automation.spec.map {
            ClusterPlan(for: $0, in: draft.view, at: Instant.zero.advanced(by: .seconds(seconds)))
        }
        return rules.all.merged
    }

    /// The facts without their lists of shards or nodes.
    private func claims(of finding: Finding) -> [Substring] {
        finding.facts.map { $0.split(separator: " (")[0].split(separator: ":")[0] }
    }

    @Test mutating func `the loss is one finding, with one fact in each line`() throws {
        lose(6...10)
        let finding = try #require(findings().first)
        #expect(findings() == [finding] && finding.severity == .warning)
        #expect(finding.evidence == "all 5 nodes of zone c are down")
        #expect(
            claims(of: finding) == [
                "all shards serve reads and writes", "5 shards have only one copy left",
                "5 shards need a spare, but none is left",
                "the autopilot removes no node until the zone is back", "down in this zone",
            ])
        #expect(finding.facts.count { $0.contains("and 2 more") } == 3)
        let early = try #require(findings(afterSeconds: 1).first)
        #expect(early.facts.contains { $0.hasSuffix("once the nodes have been down for 60 s") })
    }

    @Test mutating func `one survivor does not hide the loss`() {
        lose(6...9)
        let evidence = findings().filter { $0.code != .votersConcentrated }.map(\.evidence)
        #expect(evidence == ["4 of the 5 nodes of zone c are down"])
        draft.health[9] = nil
        #expect(!findings().contains { $0.code == .domainDown })
    }

    @Test mutating func `shards that refuse writes make it critical`() throws {
        draft.apply(.configure(SettingsChange(\.durability, .sync)))
        for shard in draft.state.shards {
            let primary = shard.inSync.filter { $0.node == shard.primary }
            draft.apply(.setInSync(shard.id, primarySince: shard.primarySince, primary))
        }
        lose(6...10)
        let finding = try #require(findings().first)
        #expect(findings() == [finding] && finding.severity == .critical)
        #expect(claims(of: finding).first == "5 shards refuse writes until a replica is in sync")
    }

    @Test mutating func `a shard that has lost all its nodes keeps its own finding`() throws {
        lose([5] + (6...10))
        #expect(findings().map(\.code) == [.slotsUnserved, .domainDown])
        let finding = try #require(findings().last)
        #expect(finding.severity == .critical && claims(of: finding).last == "also down")
    }

    @Test mutating func `many unavailable shards are one fact`() throws {
        lose(2...10)
        let finding = try #require(findings().first { $0.evidence.contains("zone c") })
        #expect(!findings().contains { $0.code == .slotsUnserved })
        #expect(
            claims(of: finding).prefix(2) == [
                "4 shards are unavailable, because no replica can take over",
                "'emberctl findings --code slots_unserved' has advice for each of them",
            ])
    }

    @Test mutating func `a zone under maintenance is not lost`() {
        let id = JobID(high: 1, low: 1)
        let nodes = (6...10).map(node)
        let request = MaintenanceRequest(.nodes(nodes))
        draft.apply(
            .createJob(Job(id: id, kind: .maintenance(request), createdAt: 1, createdBy: "")))
        let grant = MaintenanceUpdate.grant(nodes.map { InSyncMember(node: $0, boot: 1) }, at: 1)
        draft.apply(.updateJob(id, .maintenance(grant)))
        lose(6...10)
        #expect(draft.view.zoneOutages().isEmpty)
        #expect(findings().map(\.code) == [.underMaintenance])
    }
}
