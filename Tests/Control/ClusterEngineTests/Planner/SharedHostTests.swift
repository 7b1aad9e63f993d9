@testable import ClusterEngine
import ClusterService
import EmberCluster
import Testing

/// No shard keeps all its copies on one host while the cluster has others (see "Planner and impact"
/// in ClusterEngine/DESIGN.md).
@Suite struct SharedHostTests {
    /// All nodes are in one zone.
    ///
    /// - Parameters:
    ///   - shards: A word for each shard, with a digit for the host of each member.
    ///   - spares: A digit for the host of each.
    private func cluster(_ shards: String, spares: String = "") -> PlannedCluster {
        func zones(_ hosts: String) -> String { String(hosts.map { $0 == " " ? " " : "a" }) }
        var spec = ClusterSpec(replicasPerShard: shards.prefix { $0 != " " }.count - 1)
        spec.primariesMode = .off
        spec.loadMode = .off
        var cluster = PlannedCluster(zones(shards), spares: zones(spares), spec)
        cluster.assignHosts(shards + spares)
        cluster.voters = [0]
        return cluster
    }

    /// Each shard has the floor of a new cluster, and hosts are the failure domains.
    private func clusterWithFloor(_ shards: String) -> PlannedCluster {
        var cluster = cluster(shards)
        cluster.spec.failureDomain = .host
        cluster.useFloors()
        return cluster
    }

    private func findings(_ cluster: PlannedCluster) -> [Finding] {
        var rules = FindingRules(
            cluster.view, ClusterSummary(cluster.view), wallTime: cluster.wallTime)
        rules.plan = cluster.plan
        return (rules.findings(.copiesOnOneHost) + rules.findings(.specBlocked)).merged
    }

    @Test func `a cluster on one machine is healthy, until it gets another one`() {
        var cluster = cluster("11 11", spares: "1")
        #expect(ClusterSummary(cluster.view).health == .healthy)
        #expect(cluster.plan.isConverged && cluster.plan.steps.isEmpty)
        cluster.addSpare(in: "a")
        #expect(ClusterSummary(cluster.view).health == .degraded && !cluster.plan.isConverged)
    }

    @Test func `the verdict and the plan agree that nodes in two zones are apart`() {
        var cluster = PlannedCluster("ab ba", spares: "c", ClusterSpec(replicasPerShard: 1))
        cluster.assignHosts("11 11 2")
        cluster.voters = [0]
        #expect(ClusterSummary(cluster.view).health == .healthy && cluster.plan.isConverged)
    }

    @Test(arguments: ["1", "2"])
    func `with sync, a spare on any host separates the copies`(spare: String) {
        var cluster = cluster("11 23", spares: spare)
        cluster.useSync()
        cluster.run()
        #expect(cluster.history.count == (spare == "1" ? 4 : 2) && cluster.history[0] == "add 4")
        #expect(ClusterSummary(cluster.view).health == .healthy && cluster.plan.isConverged)
    }

    @Test(arguments: ["22 11", "23 11"], ClusterSpec.FailureDomain.allCases)
    func `without a spare, two shards exchange replicas`(
        shards: String, domain: ClusterSpec.FailureDomain
    ) {
        var cluster = cluster(shards)
        cluster.spec.failureDomain = domain
        cluster.run()
        #expect(cluster.history == ["release 3", "add 3", "release 1", "add 1"])
        #expect(ClusterSummary(cluster.view).health == .healthy && cluster.plan.isConverged)
    }

    @Test(
        arguments: [("23 11", .degrade), ("234 111", .refuse)]
            as [(String, ClusterSettings.WithoutReplicas)])
    func `with sync, shards exchange replicas if they take writes meanwhile`(
        shards: String, withoutReplicas: ClusterSettings.WithoutReplicas
    ) {
        var cluster = cluster(shards)
        cluster.useSync()
        cluster.apply(.configure(SettingsChange(\.withoutReplicas, withoutReplicas)))
        cluster.run()
        #expect(
            cluster.history.map { $0.prefix { $0 != " " } } == ["release", "add", "release", "add"])
        #expect(ClusterSummary(cluster.view).health == .healthy && cluster.plan.isConverged)
    }

    @Test(arguments: ["112 332 123", "112 223 331", "211 322 133", "112 345"])
    func `shards exchange replicas until no lost host stops their writes`(shards: String) {
        var cluster = clusterWithFloor(shards)
        #expect(cluster.servingShards.contains(where: cluster.dependsOnOneHost))
        cluster.run()
        let name: Comment = "after \(cluster.history)"
        #expect(!cluster.servingShards.contains(where: cluster.dependsOnOneHost), name)
        #expect(cluster.plan.isConverged && cluster.plan.steps.isEmpty, name)
    }

    @Test(arguments: ["112 221 112", "112 123"])
    func `no exchange begins if a shard would depend on one host either way`(shards: String) {
        let cluster = clusterWithFloor(shards)
        #expect(cluster.plan.steps.isEmpty && Set(cluster.blockers) == [.tooFewDomains])
    }

    @Test func `nine nodes on three hosts end with a copy of each shard on each host`() {
        var random = SplitMix64(seed: 1)
        for _ in 0..<50 {
            let hosts = Array("111222333").shuffled(using: &random)
            let shards = [0, 3, 6].map { String(hosts[$0..<$0 + 3]) }.joined(separator: " ")
            var cluster = clusterWithFloor(shards)
            cluster.run()
            let name: Comment = "\(shards) after \(cluster.history)"
            #expect(!cluster.servingShards.contains(where: cluster.dependsOnOneHost), name)
            #expect(cluster.servingShards.allSatisfy { $0.replicas.count == 2 }, name)
        }
    }

    @Test func `only one shard at a time lacks its replica`() {
        var cluster = cluster("11 22 33 44")
        for _ in 0..<8 {
            for _ in 0..<4 { cluster.step() }
            #expect(cluster.servingShards.count { cluster.copyCount(of: $0) < 2 } <= 1)
            cluster.finish()
        }
        #expect(cluster.plan.isConverged && cluster.taken.count == 8)
    }

    @Test(arguments: [3, 5])
    func `an exchange does not begin during a rolling restart`(node: Int) {
        var cluster = cluster("11 22 34")
        cluster.stop(node)
        #expect(!cluster.plan.steps.contains { $0.isReady })
        cluster.revive(node)
        cluster.wait(seconds: 59)
        #expect(cluster.plan.steps.first?.isReady == false)
        #expect(cluster.plan.blockers.contains { $0.code == .waiting })
        cluster.wait(seconds: 1)
        #expect(cluster.plan.steps.first?.isReady == true)
    }

    @Test func `no exchange begins while a spare restarts`() {
        var cluster = cluster("11 22", spares: "3")
        cluster.stop(4)
        #expect(!cluster.plan.steps.contains { $0.isReady })
    }

    @Test(arguments: [1, 3])
    func `no shard trades a replica that may take over for one that may not`(forbidden: Int) {
        var cluster = cluster("11 23")
        cluster.describe(forbidden) { $0.promotion = .mustNot }
        #expect(cluster.plan.steps.isEmpty && Set(cluster.blockers) == [.tooFewDomains])
    }

    @Test func `no exchange puts the other shard on one host`() {
        let cluster = cluster("11 12")
        #expect(cluster.plan.steps.isEmpty && Set(cluster.blockers) == [.tooFewDomains])
    }

    @Test func `with sync and no spare, one finding names the host and the remedy`() {
        var cluster = cluster("11 23")
        cluster.useSync()
        #expect(cluster.plan.steps.isEmpty && ClusterSummary(cluster.view).health == .degraded)
        let finding = findings(cluster).first
        #expect(finding?.evidence.contains("are on host m1") == true)
        #expect(finding?.remedy.hasPrefix("add a spare on another host, or move node") == true)
        cluster.spec.failureDomain = .host
        #expect(findings(cluster).map(\.code) == [.copiesOnOneHost])
    }

    @Test(arguments: 0..<4 as Range<UInt64>)
    func `any placement comes to rest, and no shard ends worse off`(seed: UInt64) {
        var random = SplitMix64(seed: seed)
        func draw(_ range: ClosedRange<Int>) -> Int { Int.random(in: range, using: &random) }
        for _ in 0..<25 {
            let hostCount = draw(2...4)
            let copyCount = draw(2...3)
            func word(_ count: Int) -> String {
                (0..<count).map { _ in String(draw(1...hostCount)) }.joined()
            }
            let shards = (0..<draw(2...5)).map { _ in word(copyCount) }.joined(separator: " ")
            let spares = word(draw(0...1))
            var cluster = cluster(shards, spares: spares)
            if draw(0...1) == 0 { cluster.spec.failureDomain = .host }
            let before = Set(Impact(in: cluster.view).shardsOnOneHost)
            cluster.run()
            let name: Comment = "\(shards) + \(spares) after \(cluster.history)"
            #expect(before.isSuperset(of: Impact(in: cluster.view).shardsOnOneHost), name)
            #expect(cluster.servingShards.allSatisfy { $0.replicas.count == copyCount - 1 }, name)
            #expect(cluster.plan.steps.isEmpty, name)
        }
    }
}
