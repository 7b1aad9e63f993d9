import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import Testing

extension ViewDraft {
    /// Shards with so many replicas, all in sync. The primaries have the first numbers, and the
    /// replicas follow in the order of their shards.
    init(replicas counts: [Int]) {
        self.init(nodes: counts.count)
        for (position, count) in counts.enumerated() {
            for _ in 0..<count { addReplica(to: shard(position + 1)) }
        }
        voters = Array(state.nodes.map(\.raftID).prefix(state.nodes.count < 5 ? 3 : 5))
    }

    private mutating func addReplica(to id: ShardID) {
        let number = state.nodes.count + 1
        var admission = NodeAdmission(
            id: node(number), address: address(number), slots: SlotSet(), nonce: 1)
        admission.level = FeatureLevel.highest.number
        apply(.admitNode(admission))
        apply(.arriveNode(node(number), nonce: 1))
        apply(.replicate(node(number), id, expecting: nil))
        guard let record = state.shards[id] else { return }
        let members = record.inSync + [InSyncMember(node: node(number), boot: 1)]
        apply(.setInSync(id, primarySince: record.primarySince, members.sorted()))
    }

    /// The same cluster with the durability `sync`.
    var synchronous: ViewDraft {
        var draft = self
        draft.apply(.configure(SettingsChange(\.durability, .sync)))
        return draft
    }
}

@Suite struct ImpactTests {
    /// Nodes 4, 5 and 6 replicate nodes 1, 2 and 3.
    private static let six = ViewDraft(replicas: [1, 1, 1])

    @Test func `a replica takes over from a primary that stops, unless failovers are off`() {
        var draft = Self.six
        let left = Impact(stopping: [node(2)], in: draft.view)
        #expect(left.shards.map(\.primary).compactMap(\.self).sorted() == [1, 3, 5].map(node))
        #expect(left.shards[shard(2)]?.copies == [node(5)])
        #expect(left.shards[shard(2)]?.takesWrites == true)
        draft.apply(.configure(SettingsChange(\.failsOver, false)))
        #expect(Impact(stopping: [node(2)], in: draft.view).shards[shard(2)]?.takesWrites == false)
    }

    @Test func `with sync a shard needs two copies, and a new replica is none`() {
        let view = Self.six.synchronous.view
        #expect(Impact(stopping: [node(5)], in: view).shards[shard(2)]?.writeRefusal == .noReplica)
        let moved = Impact(of: .apply(.replicate(node(5), shard(1), expecting: nil)), in: view)
        #expect(moved.shards[shard(1)]?.replicaCount == 2)
        #expect(moved.shards[shard(1)]?.copies == [node(1), node(4)])
        #expect(moved.shards[shard(2)]?.writeRefusal == .noReplica)
    }

    @Test func `nodes that are down count as stopped, and a removal chooses the voters anew`() {
        var draft = Self.six
        draft.health[5] = .dead
        #expect(Impact(in: draft.view).failureTolerance == 1)
        #expect(!Impact(stopping: [node(1), node(2)], in: draft.view).hasQuorum)
        let smaller = Impact(of: .apply(.removeNode(node(5))), in: draft.view)
        #expect((smaller.voterCount, smaller.liveVoterCount) == (5, 5))
    }

    /// Node 1 is the only voter after a quorum recovery. Nodes that are down never get a vote.
    @Test(arguments: [(1, 1), (2, 1), (3, 3), (4, 3)])
    func `the removal of a dead node without a vote is no risk to the quorum`(
        survivors: Int, voters: Int
    ) {
        var draft = Self.six
        draft.voters = [draft.voters[0]]
        for number in survivors + 1...6 { draft.health[number] = .dead }
        for number in [6, 5] {
            let step = Impact.Step.apply(.removeNode(node(number)))
            let after = Impact(of: step, in: draft.view)
            #expect(after.state.nodes[node(number)] == nil)
            #expect((after.voterCount, after.liveVoterCount) == (voters, voters))
            let risks = Impact.risks(of: step, in: draft.view).map(\.message)
            #expect(!risks.contains { $0.contains("quorum") || $0.contains("voter") }, "\(risks)")
            draft.apply(.removeNode(node(number)))
        }
    }

    @Test func `dead voters still count when a live one is removed`() {
        var draft = Self.six
        for number in [2, 3, 6] { draft.health[number] = .dead }
        #expect(Impact(in: draft.view).hasQuorum)
        #expect(!Impact(of: .apply(.removeNode(node(5))), in: draft.view).hasQuorum)
        #expect(Impact(of: .apply(.removeNode(node(6))), in: draft.view).hasQuorum)
    }

    @Test(arguments: [
        ([1, 1, 0], 1, 1), ([1, 0, 0], 0, 0), ([2, 1, 1], 1, 0), ([1, 0], 1, 1), ([2, 1, 0], 2, 2),
        ([0], 0, 0), ([2], 2, 0),
    ])
    func `shards are judged by the replicas of most, and a tie by the higher number`(
        counts: [Int], wanted: Int, lacking: Int
    ) {
        let view = ViewDraft(replicas: counts).view
        #expect(Impact(in: view).wantedReplicaCount == wanted)
        #expect(Impact(in: view).shardsLackingReplicas.count == lacking)
        #expect(ClusterSummary(view).health == (lacking > 0 ? .degraded : .healthy))
    }

    // MARK: The verdict and its findings

    private func findings(_ view: ClusterView) -> [Finding] {
        FindingRules(view, ClusterSummary(view), wallTime: 0).all.merged
    }

    @Test func `a dead replica is one finding, and its removal does not improve the verdict`() {
        var draft = Self.six
        draft.health[5] = .dead
        draft.restarted = [5]
        #expect(findings(draft.view).map(\.code) == [.nodeDown])
        let ending = "no other replica that could take over in a failover"
        #expect(findings(draft.view).first?.evidence.hasSuffix(ending) == true)
        draft.apply(.removeNode(node(5)))
        #expect(ClusterSummary(draft.view).health == .degraded)
        #expect(findings(draft.view).map(\.code) == [.replicasMissing])
        #expect(findings(draft.synchronous.view).map(\.code) == [.writesRefused])
    }

    @Test func `a dead primary without a replica is one finding`() {
        var draft = ViewDraft.three
        draft.health[2] = .dead
        let own = findings(draft.view).filter { $0.code != .noPromotableReplica }
        #expect(own.map(\.code) == [.slotsUnserved])
        let ending = "is down; losing another voter would break the quorum"
        #expect(own.first?.evidence.hasSuffix(ending) == true)
    }

    @Test func `a shard without a live node gets no advice about its settings`() {
        var draft = ViewDraft.three.synchronous
        draft.health[2] = .dead
        let view = draft.view
        let subject = "shard:\(shard(2))"
        let codes = findings(view).filter { $0.subject == subject }.map(\.code)
        #expect(codes.contains(.slotsUnserved))
        #expect(!codes.contains(.writesRefused))
        // The checks read the findings before they are merged.
        let rules = FindingRules(view, ClusterSummary(view), wallTime: 0)
        let refusal = rules.findings(.writesRefused).first { $0.subject == subject }
        #expect(refusal?.remedy == "start the nodes of the shard")
    }

    @Test func `a founder that waits is failing, with one finding`() {
        var draft = ViewDraft.one
        draft.apply(.unassignSlots(.all, from: nil))
        var view = draft.view
        view.condition.notFormed = "founder a.test:6379 is silent"
        #expect(ClusterSummary(view).health == .failing)
        #expect(findings(view).map(\.code) == [.notFormed])
    }

    @Test func `a shard whose memory is full is failing`() throws {
        var draft = Self.six
        let since = try #require(draft.state.shards[shard(2)]).primarySince
        let outage = Outage(of: shard(2), primarySince: since, .memoryFull, noticedAt: 0)
        draft.apply(.automate(.report([outage])))
        #expect(ClusterSummary(draft.view).health == .failing)
        #expect(findings(draft.view).map { $0.evidence.hasSuffix("(-OOM)") } == [true])
    }

    @Test func `nodes must have the same kinds of ports`() {
        var draft = Self.six
        func announce(_ number: Int, resp: Int) {
            draft.apply(.announceTLS(node(number), TLSPorts(resp: UInt16(resp), http: 1)))
        }
        for number in 1...5 { announce(number, resp: 7_100 + number) }
        #expect(findings(draft.view).map { $0.evidence.contains("no TLS port") } == [true])
        announce(6, resp: 7_006)
        #expect(findings(draft.view).map { $0.evidence.contains("no plaintext port") } == [true])
        announce(6, resp: 7_106)
        #expect(findings(draft.view).isEmpty)
    }
}
