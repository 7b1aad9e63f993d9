import EmberCluster
import RaftConsensus
import Testing

@testable import ClusterEngine

/// The machines that make timeouts follow the stalls of the nodes (see
/// "Timeouts follow the machines" in ClusterEngine/DESIGN.md).
@Suite struct AdaptiveLeaseTests {
    private func at(_ milliseconds: Int) -> Instant {
        .zero.advanced(by: .milliseconds(milliseconds))
    }

    private func settings(raisedTo milliseconds: Int? = nil) -> ClusterSettings {
        var settings = ClusterSettings()
        settings.leaseLength = ClusterSettings.defaultLeaseLength
        settings.raisedLease = milliseconds.map { .milliseconds($0) }
        return settings
    }

    // MARK: What a node needs

    @Test func `stalls in close succession need a longer lease than rare ones`() {
        func neededLease(every period: Int) -> Duration? {
            var watch = DelayWatch()
            for count in 1...5 {
                watch.stall(from: at(count * period), to: at(count * period + 800))
            }
            return watch.neededLease(isStarved: false)
        }
        #expect(neededLease(every: 20_000) == .milliseconds(2_400))
        #expect(neededLease(every: 1_600) == .milliseconds(4_800))
    }

    @Test func `late grants alone need no longer lease`() {
        var watch = DelayWatch()
        for count in 1...5 {
            watch.waitedForGrant(since: at(count * 5_000), at: at(count * 5_000 + 1_400))
        }
        #expect(watch.neededLease(isStarved: false) == nil)
        #expect(watch.neededLease(isStarved: true) == .milliseconds(4_200))
    }

    @Test func `time in which the node was stalled is not running time`() {
        var watch = DelayWatch()
        watch.stall(from: at(1_000), to: at(3_000))
        watch.stall(from: at(3_500), to: at(3_510))
        #expect(watch.history.runningTime(since: at(0), at: at(4_000)) == .seconds(2))
        #expect(watch.history.runningTime(since: at(2_500), at: at(4_000)) == .seconds(1))
    }

    // MARK: The leader

    @Test func `the lease is raised at once, up to the maximum`() {
        var controller = LeaseController()
        func next(_ needed: Int, _ settings: ClusterSettings) -> Duration? {
            controller.nextLength(needed: .milliseconds(needed), settings, at: at(0))
        }
        #expect(next(0, settings()) == nil)
        #expect(next(4_100, settings()) == .milliseconds(4_500))
        #expect(next(4_100, settings(raisedTo: 4_500)) == nil)
        #expect(next(60_000, settings(raisedTo: 4_500)) == .seconds(10))
        var fixed = settings()
        fixed.leaseLengthMax = ClusterSettings.defaultLeaseLength
        #expect(next(60_000, fixed) == nil)
    }

    @Test func `the lease is halved when the stalls have fitted the half for three minutes`() {
        var controller = LeaseController()
        func next(_ needed: Int, raisedTo length: Int = 8_000, after seconds: Int) -> Duration? {
            controller.nextLength(
                needed: .milliseconds(needed), settings(raisedTo: length), at: at(seconds * 1_000))
        }
        #expect(next(4_000, after: 0) == nil)
        #expect(next(4_100, after: 170) == nil)
        #expect(next(0, after: 180) == nil)
        #expect(next(0, after: 359) == nil)
        #expect(next(0, after: 360) == .seconds(4))
        #expect(next(0, raisedTo: 2_000, after: 361) == nil)
        #expect(next(0, raisedTo: 2_000, after: 541) == ClusterSettings.defaultLeaseLength)
    }

    @Test func `a slow barrier gives primaries time, and a fast one does not`() {
        var barrier = FailoverBarrier()
        #expect(barrier.isNeeded(after: at(100)))
        barrier.proposed(.init(7), at: at(101))
        barrier.advance(committed: .init(6), at: at(102))
        #expect(!barrier.isPassed(after: at(100)))
        barrier.advance(committed: .init(7), at: at(105))
        #expect(barrier.isPassed(after: at(100)) && barrier.isNeeded(after: at(200)))
        barrier.proposed(.init(8), at: at(201))
        for time in [16_000, 17_999] { barrier.advance(committed: .init(8), at: at(time)) }
        #expect(!barrier.isPassed(after: at(200)))
        barrier.advance(committed: .init(8), at: at(18_000))
        #expect(barrier.isPassed(after: at(200)))
    }

    @Test func `the expiry of another lease does not delay a failover`() {
        var barrier = FailoverBarrier()
        barrier.proposed(.init(7), at: at(101))
        barrier.advance(committed: .init(7), at: at(401))
        #expect(!barrier.isNeeded(after: at(400)))
        barrier.advance(committed: .init(7), at: at(701))
        #expect(barrier.isNeeded(after: at(400)))
        barrier.proposed(.init(8), at: at(701))
        #expect(barrier.isPassed(after: at(100)) && !barrier.isPassed(after: at(400)))
    }

    // MARK: The log

    @Test func `the log bounds a raised lease, and keeps the revision of the settings`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 1)
        let before = try #require(cluster.state(0)?.settings)
        cluster.expectChange(.automate(.adaptLease(.seconds(60))))
        #expect(cluster.state(0)?.settings.effectiveLease == .seconds(10))
        #expect(cluster.state(0)?.settings.revision == before.revision)
        cluster.expectChange(.configure(SettingsChange(\.leaseLengthMax, .seconds(1))))
        #expect(cluster.state(0)?.settings.effectiveLease == before.leaseLength)
        #expect(cluster.state(0)?.settings.longestLease == .seconds(10))
        cluster.run(for: .seconds(11))
        #expect(cluster.state(0)?.settings.longestLease == before.leaseLength)
    }
}

extension DelayWatch {
    /// The process does not run between the two instants.
    mutating func stall(from start: Instant, to end: Instant) {
        history.expectTurn(by: start)
        if let length = history.ran(at: end) { stalled(for: length, at: end) }
    }
}
