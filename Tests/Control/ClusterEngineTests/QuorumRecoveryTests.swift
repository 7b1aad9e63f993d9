@testable import ClusterEngine
import EmberCluster
import RaftConsensus
import Testing
import WireCodec

/// The survivors' side of the recovery of a lost quorum (see
/// "Recovering a lost quorum is a request" in ClusterEngine/DESIGN.md). The tests coordinate by
/// hand.
@Suite struct QuorumRecoveryTests {
    private let cluster = VirtualCluster.bootstrapped(5, seed: 1)
    private let first = Timeline(after: .original, replacing: [], id: 11)

    init() { cluster.run(for: .seconds(5)) }

    @discardableResult
    private func ask(_ step: RecoveryStep, of nodes: [Int]) -> [NodeID: SurvivorReport] {
        var reports: [NodeID: SurvivorReport] = [:]
        for node in nodes {
            guard case .success(.survivor(let report))? = cluster.answer(node, .recover(step))
            else { continue }
            reports[cluster.id(node)] = report
        }
        cluster.run(for: .milliseconds(100))
        return reports
    }

    private func force(_ attempt: Timeline, at node: Int) {
        let lost = cluster.nodes.indices.filter { cluster.cuts.contains([node, $0]) }
        let request = QuorumRecoveryRequest(lostNodes: lost.map(cluster.id))
        let job = Job(
            id: JobID(high: 2, low: attempt.id), kind: .quorumRecovery(request), createdAt: 0,
            createdBy: "test")
        ask(.force(attempt, .createJob(job)), of: [node])
    }

    private func plan(losing lost: [Int], asking nodes: [Int]) throws -> QuorumRecoveryPlan {
        QuorumRecoveryPlan(
            for: QuorumRecoveryRequest(lostNodes: lost.map(cluster.id)),
            in: try #require(cluster.state(nodes[0])), reports: ask(.survey, of: nodes))
    }

    private func refusals(losing lost: [Int], asking nodes: [Int]) throws -> [Blocker.Code] {
        guard case .refuse(let blockers) = try plan(losing: lost, asking: nodes) else { return [] }
        return blockers.map(\.code)
    }

    private func separate(_ side: [Int], from others: [Int]) {
        for one in side {
            for other in others { cluster.cuts.formUnion([[one, other], [other, one]]) }
        }
        cluster.run(for: .seconds(8))
    }

    private func serves(_ nodes: [Int], in timeline: Timeline) -> Bool {
        cluster.run(for: .seconds(20)) {
            nodes.allSatisfy { cluster.state($0)?.timeline == timeline && cluster.holdsLease($0) }
        }
    }

    @Test func `a request must name exactly the silent nodes of a cluster without a quorum`() throws
    {
        #expect(try refusals(losing: [3, 4], asking: [0, 1, 2]) == [.hasQuorum])
        separate([0, 1], from: [2, 3, 4])
        #expect(try refusals(losing: [3, 4], asking: [0, 1]) == [.nodeNotNamed])
        #expect(try refusals(losing: [1, 2, 3, 4], asking: [0, 1]) == [.nodeRunning])
        #expect(try refusals(losing: [2, 3, 4], asking: [0, 1]) == [])
    }

    @Test func `a recovery waits while a survivor hears a leader`() throws {
        let plan = try plan(losing: [2, 3, 4], asking: [0, 1])
        #expect([0, 1].contains { plan == .waitForLeaderSilence(then: cluster.id($0)) })
    }

    @Test func `the last term counts before the last index`() throws {
        separate([0, 1], from: [2, 3, 4])
        var reports = ask(.survey, of: [0, 1])
        reports[cluster.id(0)]?.last = LogPosition(index: LogIndex(90), term: Term(2))
        reports[cluster.id(1)]?.last = LogPosition(index: LogIndex(80), term: Term(3))
        let request = QuorumRecoveryRequest(lostNodes: [2, 3, 4].map(cluster.id))
        let state = try #require(cluster.state(0))
        #expect(
            QuorumRecoveryPlan(for: request, in: state, reports: reports)
                == .recover(by: cluster.id(1)))
    }

    @Test func `a majority that was only cut off follows the recovery when it returns`() {
        separate([0, 1], from: [2, 3, 4])
        ask(.promise(first), of: [0, 1])
        force(first, at: 0)
        #expect(serves([0, 1], in: first), "\(cluster.trace)")
        cluster.cuts = []
        let hasStopped = cluster.run(for: .seconds(2)) {
            [2, 3, 4].allSatisfy { cluster.state($0)?.timeline == first || !cluster.holdsLease($0) }
        }
        #expect(hasStopped, "\(cluster.trace)")
        // Their threads may still execute commands, so they keep their roles for a moment.
        #expect([2, 3, 4].contains { cluster.state($0)?.timeline == .original })
        #expect(serves([0, 1, 2, 3, 4], in: first), "\(cluster.trace)")
        #expect(cluster.leaders.count == 1)
    }

    @Test func `nodes that are following a recovery do not begin another one`() throws {
        separate([0, 1], from: [2, 3, 4])
        ask(.promise(first), of: [0, 1])
        force(first, at: 0)
        #expect(serves([0, 1], in: first), "\(cluster.trace)")
        cluster.cuts = []
        let isFollowing = cluster.run(for: .seconds(2)) {
            [2, 3, 4].contains { cluster.view($0)?.condition.notFormed != nil }
        }
        #expect(isFollowing, "\(cluster.trace)")
        let behind = [2, 3, 4].filter { cluster.state($0)?.timeline == .original }
        try #require(!behind.isEmpty)
        let plan = try plan(losing: [0, 1], asking: behind)
        #expect(behind.contains { plan == .waitForLeaderSilence(then: cluster.id($0)) })
    }

    /// The simulator cannot see this rule, because it excuses all nodes that are named as lost.
    @Test func `the new leader waits for a lease that lost entries may have raised`() throws {
        separate([0, 1], from: [2, 3, 4])
        let state = try #require(cluster.state(0))
        let shard = try #require(state.nodes[cluster.id(2)]).shard
        let longest = state.settings.leaseLengthMax
        #expect(state.settings.longestLease != longest)
        ask(.promise(first), of: [0, 1])
        let start = cluster.now
        force(first, at: 0)
        #expect(serves([0], in: first), "\(cluster.trace)")
        let engine = try #require(cluster.nodes[0].engine)
        #expect(engine.granter.latestEnd(of: shard) >= start.advanced(by: longest))
    }

    @Test func `a promise outlasts a restart and the return of the lost voters`() throws {
        separate([0, 1], from: [2, 3, 4])
        ask(.promise(first), of: [0])
        cluster.kill(0)
        cluster.start(0)
        cluster.cuts = []
        cluster.run(for: .seconds(10))
        #expect(!cluster.holdsLease(0))
        #expect(cluster.view(0)?.condition.notFormed?.contains("recover quorum") == true)
        cluster.nodes[0].engine?.clients(have: [])
        let isListed = cluster.run(for: .seconds(10)) {
            cluster.state(2)?.nodes(with: .lockedOut) == [cluster.id(0)]
        }
        #expect(isListed, "the cluster must not be healthy")

        let all = Array(0..<5)
        let plan = try plan(losing: [], asking: all)
        let chosen = try #require(all.first { plan == .recover(by: cluster.id($0)) })
        let second = Timeline(after: .original, replacing: [first], id: 12)
        ask(.promise(second), of: all)
        force(second, at: chosen)
        #expect(serves(all, in: second), "\(cluster.trace)")
    }

    @Test func `only an attempt that knows of a promise replaces it`() {
        separate([0, 1], from: [2, 3, 4])
        ask(.promise(first), of: [0, 1])
        let other = Timeline(after: .original, replacing: [], id: 12)
        #expect(ask(.promise(other), of: [0]).values.first?.promise == first)
        let later = Timeline(after: .original, replacing: [first], id: 13)
        #expect(ask(.promise(later), of: [0]).values.first?.promise == later)
        force(first, at: 0)
        #expect(cluster.state(0)?.timeline == .original)
    }

    @Test func `a chosen node that has died after its step follows the next recovery`() {
        separate([0, 1], from: [2, 3, 4])
        ask(.promise(first), of: [0, 1])
        separate([0], from: [1])
        force(first, at: 0)
        #expect(serves([0], in: first))
        cluster.kill(0)
        let second = Timeline(after: .original, replacing: [first], id: 12)
        ask(.promise(second), of: [1])
        force(second, at: 1)
        cluster.cuts = []
        cluster.start(0)
        #expect(serves([0, 1, 2, 3, 4], in: second), "\(cluster.trace)")
    }

    @Test func `a survivor that has heard of a recovery and cannot fetch it begins another`() {
        separate([0, 1], from: [2, 3, 4])
        ask(.promise(first), of: [0, 1])
        cluster.filter = { message, from in
            if case .reply(_, .topology) = message { from != 0 } else { true }
        }
        force(first, at: 0)
        #expect(serves([0], in: first))
        #expect(cluster.view(1)?.condition.notFormed?.contains("fetching the new state") == true)
        cluster.kill(0)
        let second = Timeline(after: .original, replacing: [first], id: 12)
        ask(.promise(second), of: [1])
        force(second, at: 1)
        #expect(serves([1], in: second), "\(cluster.trace)")
    }

    @Test func `two sides that were each recovered report each other, and stay apart`() {
        separate([0, 1], from: [2, 3, 4])
        let other = Timeline(after: .original, replacing: [], id: 12)
        for (attempt, side) in [(first, [0, 1]), (other, [2, 3, 4])] {
            ask(.promise(attempt), of: side)
            force(attempt, at: side[0])
            #expect(serves(side, in: attempt))
        }
        cluster.cuts = []
        cluster.run(for: .seconds(10))
        #expect(cluster.leaders.count == 2)
        #expect(cluster.leaders.allSatisfy { cluster.view($0)?.condition.secondLeader != nil })
        #expect(serves([0, 1], in: first) && serves([2, 3, 4], in: other))
    }
}
