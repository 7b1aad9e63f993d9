import EmberCluster
import GossipProtocol
import RaftConsensus
import Testing

@testable import ClusterEngine

/// The timings follow the lease, and delays that are too long for it are reported (see "Leases" in
/// ClusterEngine/DESIGN.md).
@Suite struct LeaseTimingRuleTests {
    /// Election timeout, heartbeat, probe interval and probe timeout, in milliseconds.
    private func timings(_ raft: RaftSettings?, _ gossip: GossipSettings?) -> [Int64] {
        guard let raft, let gossip else { return [] }
        let all = [
            raft.electionTimeout, raft.heartbeatInterval, gossip.probeInterval, gossip.probeTimeout,
        ]
        return all.map(\.wholeMilliseconds)
    }

    private func timings(of settings: EngineSettings, at lease: Int) -> [Int64] {
        let result = settings.following(lease: .milliseconds(lease))
        return timings(result.raft, result.gossip)
    }

    private func timings(of node: Int, in cluster: VirtualCluster) -> [Int64] {
        timings(cluster.raft(node)?.settings, cluster.nodes[node].engine?.gossip.settings)
    }

    private func at(_ milliseconds: Int) -> Instant {
        Instant.zero.advanced(by: .milliseconds(milliseconds))
    }

    // MARK: The rule

    @Test func `the rule has its table`() {
        let settings = EngineSettings()
        #expect(timings(of: settings, at: 200) == [150, 50, 200, 80])
        #expect(timings(of: settings, at: 450) == [150, 50, 200, 80])
        #expect(timings(of: settings, at: 1_000) == [228, 76, 200, 80])
        #expect(timings(of: settings, at: 3_000) == [600, 200, 400, 160])
        #expect(timings(of: settings, at: 120_000) == [1_000, 200, 666, 266])
    }

    @Test(arguments: GossipProfile.allCases)
    func `the default lease changes nothing`(profile: GossipProfile) {
        var settings = EngineSettings()
        settings.gossip = profile.settings
        let result = settings.following(lease: ClusterSettings.defaultLeaseLength)
        #expect(result.raft == settings.raft)
        #expect(result.gossip == settings.gossip)
        #expect(result.searchInterval == settings.retryInterval)
    }

    @Test(arguments: GossipProfile.allCases)
    func `every supported lease outlasts an election`(profile: GossipProfile) {
        var settings = EngineSettings()
        settings.gossip = profile.settings
        for length in stride(from: 450, through: 6_000, by: 7) {
            let result = settings.following(lease: .milliseconds(length))
            #expect(result.leaseLengthMin <= .milliseconds(length))
            #expect(result.raft.heartbeatInterval * 3 <= result.raft.electionTimeout)
            #expect(result.gossip.problems == [])
        }
    }

    @Test func `an override stays, and the other timing of Raft makes room for it`() {
        var settings = EngineSettings()
        settings.overrides = [.election, .probes]
        #expect(timings(of: settings, at: 450) == [300, 50, 200, 80])
        #expect(timings(of: settings, at: 5_000) == [300, 100, 200, 80])
        settings = EngineSettings()
        settings.raft.heartbeatInterval = .milliseconds(400)
        #expect(timings(of: settings, at: 1_500) == [1_200, 400, 200, 80])
    }

    // MARK: A running cluster

    @Test func `a joiner follows the founder's lease, each change, and its log after a restart`() {
        let cluster = VirtualCluster(nodes: 2, seed: 2) { node, settings in
            if node == 0 { settings.leaseLength = .milliseconds(450) }
        }
        cluster.run(for: .seconds(1))
        #expect(cluster.meet(1, 0) != nil)
        cluster.run(for: .seconds(3))
        for node in 0...1 { #expect(timings(of: node, in: cluster) == [150, 50, 200, 80]) }
        cluster.expectChange(.configure(SettingsChange(\.leaseLength, .seconds(3))))
        cluster.run(for: .seconds(3))
        for node in 0...1 { #expect(timings(of: node, in: cluster) == [600, 200, 400, 160]) }
        cluster.kill(0)
        cluster.start(0)
        #expect(timings(of: 0, in: cluster) == [600, 200, 400, 160])
    }

    @Test func `repeated stalls are reported until the lease fits them`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 1)
        cluster.run(for: .seconds(3))
        let node = try #require((0...2).first { !cluster.leaders.contains($0) })
        for _ in 0..<LeaseRisk.delayCountMin {
            #expect(cluster.view(node)?.condition.leaseRisk == nil)
            let paused = cluster.nodes[node].engine
            cluster.nodes[node].engine = nil
            cluster.run(for: .milliseconds(1_100))
            cluster.nodes[node].engine = paused
            cluster.run(for: .seconds(3))
        }
        let risk = try #require(cluster.view(node)?.condition.leaseRisk)
        let stall = try #require(risk.stall)
        #expect((800...1_100).contains(stall.wholeMilliseconds))
        cluster.expectChange(.configure(SettingsChange(\.leaseLength, risk.fittingLease)))
        cluster.run(for: .seconds(1))
        #expect(cluster.view(node)?.condition.leaseRisk == nil)
    }

    // MARK: Delays

    @Test func `delays count above half of the lease, and for ten minutes`() {
        let lease = Duration.milliseconds(450)
        var watch = DelayWatch()
        watch.leaseMin = lease
        for (start, length) in [(0, 225), (1_000, 9_000), (20_000, 260), (30_000, 310)] {
            #expect(watch.risk(to: lease) == nil)
            watch.stall(from: at(start), to: at(start + length))
        }
        let expected = LeaseRisk(lease: lease, stall: .milliseconds(260), roundTrip: nil)
        #expect(watch.risk(to: lease) == expected)
        #expect(expected.fittingLease == .milliseconds(800))
        watch.forget(at: at(609_999))
        #expect(watch.risk(to: lease) == expected)
        watch.forget(at: at(610_000))
        #expect(watch.risk(to: lease) == nil)
    }

    @Test func `requests that one pause has delayed count once`() {
        let lease = Duration.milliseconds(450)
        var watch = DelayWatch()
        watch.leaseMin = lease
        for start in [0, 90, 180, 270] {
            watch.waitedForGrant(since: at(start), at: at(600))
        }
        #expect(watch.risk(to: lease) == nil)
    }
}
