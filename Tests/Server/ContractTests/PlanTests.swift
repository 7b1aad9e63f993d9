import ClusterEngine
import ClusterService
import EmberCluster
import TestKit
import Testing

/// The dry runs, over the stub's view: three shards own slots 0-15999, 16300-16383 are in
/// quarantine, and the fourth node is dead and serves nothing.
struct PlanTests {
    private let view = StubCluster().published.view
    private let nodes = StubCluster.nodeIDs
    private let shards = StubCluster.shardIDs

    private func target(_ position: Int) -> JoinTarget {
        let address = StubCluster.address(position)
        return JoinTarget(
            host: address.host, respPort: address.respPort, busPort: address.busPort)
    }

    @Test func `a join adds a non-member, and a member not again`() throws {
        let unknown = try ClusterService.planJoin(target(8), idempotencyKey: nil, in: view)
        #expect(unknown.steps == [.addNode(target(8))])
        #expect(unknown.warnings == [])
        #expect(unknown.blockers == [])
        #expect(unknown.revision == view.state.revision)
        let member = try ClusterService.planJoin(target(1), idempotencyKey: nil, in: view)
        #expect(member.steps == [])
        #expect(member.warnings == [.isMember(target(1))])
    }

    @Test func `a join is refused at the bus address of a member`() async throws {
        let clone = JoinTarget(host: "127.0.0.1", respPort: 7_099, busPort: 17_002)
        let refusal = ClusterError.joinRefused(.addressTaken(by: nodes[1], address: clone.bus))
        let plan = try ClusterService.planJoin(clone, idempotencyKey: nil, in: view)
        #expect(plan.blockers == [refusal])
        let takeover = try ClusterService.planJoin(
            clone.takingOverAddress, idempotencyKey: nil, in: view)
        #expect(takeover.blockers.isEmpty)
        try await RunningAPI.run { api in
            let body = #"{"address":"127.0.0.1:7099@17002"}"#
            let response = try await api.send(.post("/v1/nodes", body))
            #expect(response.status == 422)
        }
    }

    @Test func `the plan of a join warns only of a node that does not answer`() async throws {
        try await RunningAPI.run { api in
            let silent = JoinTarget(host: "127.0.0.1", respPort: 7_017, busPort: 17_017).address
            api.cluster.follow { $0.reports[silent] = .some(nil) }
            for (port, count) in [(7_016, 0), (7_017, 1)] {
                let plan = try await api.send(
                    .post("/v1/nodes?dry_run=true", #"{"address":"127.0.0.1:\#(port)"}"#))
                #expect(try plan.json()["warnings"]?.array?.count == count, "\(plan.text)")
            }
        }
    }

    @Test func `a bootstrap is blocked by slots that have owners`() throws {
        let manifest = BootstrapManifest(nodes: [target(0), target(8)])
        let plan = try ClusterService.planBootstrap(manifest, idempotencyKey: nil, in: view)
        #expect(plan.steps == [.addNode(target(8))])
        #expect(plan.blockers == [.slotBusy(StubCluster.range(0, 0).start, owner: shards[0])])
        #expect(plan.warnings == [.targetsSilent(target(8), count: 1), .survivesNoFailure])
    }

    @Test func `a dry run asks for the zones, and shows the shards`() async throws {
        var state = ClusterState(id: ClusterID(high: 1, middle: 2, low: 3))
        _ = state.apply(.form(founder: nodes[0], address: StubCluster.address(0)), at: 1)
        func request(_ ports: [Int]) -> Request {
            let nodes = ports.map { "\"127.0.0.1:\($0)\"" }.joined(separator: ",")
            return .post(
                "/v1/cluster/bootstrap?dry_run=true",
                #"{"addresses":[\#(nodes)],"replicas_per_shard":1}"#)
        }
        try await RunningAPI.run { [state] api in
            api.cluster.publish { _ in StubCluster.view(state, applied: 2) }
            let steps = try await api.send(request([7_011, 7_012, 7_013, 7_014])).json()["steps"]
            let lines = (steps?.array ?? []).dropFirst(4).map { step in
                ["action", "subject", "zone", "primary_address"].compactMap { step[$0]?.string }
                    .joined(separator: " ").replacing(/(address:)?127.0.0.1:/, with: "")
            }
            #expect(
                lines == [
                    "replicate 7012 b 7011", "replicate 7013 a 7014", "assign_slots 7011 a",
                    "assign_slots 7014 b", "set_spec cluster:\(state.id)",
                ])
            let silent = JoinTarget(host: "127.0.0.1", respPort: 7_017, busPort: 17_017).address
            api.cluster.follow { $0.reports[silent] = .some(nil) }
            let crowded = try await api.send(request([7_011, 7_013, 7_015, 7_017])).text
            #expect(crowded.contains("1 of the shards will have two members in the same zone"))
            #expect(crowded.contains("no zone has been reported by 127.0.0.1:7017"))
            #expect(try await api.send(request([7_011])).status == 400)
        }
    }

    @Test func `a bootstrap that would give slots to a replica has no plan`() throws {
        var state = ClusterState(id: ClusterID(high: 1, middle: 2, low: 3))
        _ = state.apply(
            .found(founder: nodes[0], address: StubCluster.address(0), at: .highest), at: 1)
        let admission = NodeAdmission(
            id: nodes[1], address: StubCluster.address(1), slots: SlotSet(), nonce: 1)
        _ = state.apply(.admitNode(admission), at: 2)
        _ = state.apply(.arriveNode(nodes[1], nonce: 1), at: 3)
        let shard = try #require(state.nodes[nodes[0]]).shard
        #expect(state.apply(.replicate(nodes[1], shard, expecting: nil), at: 4) == .changed)
        let view = StubCluster.view(state, applied: 4)
        func plan(_ positions: [Int], replicas: Int) throws -> ChangePlan {
            let manifest = BootstrapManifest(
                nodes: positions.map(target), replicasPerShard: replicas)
            return try ClusterService.planBootstrap(manifest, idempotencyKey: nil, in: view)
        }
        #expect(try plan([0, 1], replicas: 1).blockers == [])
        #expect(throws: ClusterError.self) { try plan([1, 0], replicas: 1) }
        #expect(throws: ClusterError.self) { try plan([0, 1], replicas: 0) }
    }

    @Test func `a bootstrap of a new cluster spreads the slots`() throws {
        var state = ClusterState(id: ClusterID(high: 1, middle: 2, low: 3))
        let form = SetupStep.form(founder: nodes[0], address: StubCluster.address(0))
        #expect(state.apply(form, at: 1) == .changed)
        let manifest = BootstrapManifest(nodes: [target(0), target(8), target(9)])
        let plan = try ClusterService.planBootstrap(
            manifest, idempotencyKey: nil, in: StubCluster.view(state, applied: 1))
        let split = BootstrapManifest.evenSplit(over: 3)
        #expect(
            plan.steps == [
                .addNode(target(8)), .addNode(target(9)),
                .assignSlots([split[0]], to: .node(at: target(0))),
                .assignSlots([split[1]], to: .node(at: target(8))),
                .assignSlots([split[2]], to: .node(at: target(9))),
            ])
        #expect(plan.blockers == [])
    }

    @Test(arguments: ClusterSettings.Durability.allCases, [true, false])
    func `a bootstrap warns of async unless it names a durability`(
        own: ClusterSettings.Durability, isNamed: Bool
    ) throws {
        var state = ClusterState(id: ClusterID(high: 1, middle: 2, low: 3))
        let address = StubCluster.address(0)
        _ = state.apply(
            .found(founder: nodes[0], address: address, at: .highest, durability: own), at: 1)
        let manifest = BootstrapManifest(nodes: [target(0)], durability: isNamed ? .async : nil)
        let plan = try ClusterService.planBootstrap(
            manifest, idempotencyKey: nil, in: StubCluster.view(state, applied: 1))
        #expect(plan.warnings.contains(.inheritsAsync) == (own == .async && !isNamed))
        #expect(plan.steps.count == (own == .sync && isNamed ? 2 : 1))
    }

    @Test func `a removal is blocked while the node serves`() throws {
        let serving = try ClusterService.planRemoval(of: nodes[0], in: view)
        let node = try #require(view.state.nodes[nodes[0]])
        #expect(serving.steps == [.removeNode(nodes[0])])
        #expect(serving.blockers == [.blocked(view.state.removalBlockers(of: node))])
        #expect(serving.warnings == [.removesThisNode])
        let idle = try ClusterService.planRemoval(of: nodes[3], in: view)
        #expect(idle.blockers == [])
        #expect(idle.warnings == [.nodeIsAbsent])
    }

    @Test func `an assignment plans what is new, and lists what is in the way`() throws {
        let repeated = try ClusterService.planAssignment(
            [
                StubCluster.assignment(0, 0, 9), StubCluster.assignment(1, 10_922, 10_922),
                StubCluster.assignment(2, 15_999, 16_010),
            ], in: view)
        #expect(
            repeated.steps == [
                .assignSlots([StubCluster.range(16_000, 16_010)], to: .shard(shards[2]))
            ])
        #expect(
            repeated.warnings == [.ownsSlotsAlready(shards[0]), .ownsSlotsAlready(shards[1])])
        #expect(repeated.blockers == [])
        let busy = try ClusterService.planAssignment(
            [StubCluster.assignment(0, 5_461, 5_461)], in: view)
        #expect(busy.blockers.count == 1)
    }

    @Test func `what is wrong with the request is thrown, and not planned`() {
        let missing = ShardID(ofFirstPrimary: NodeID(high: 99, middle: 1, low: 1))
        #expect(throws: ClusterError.unknownShard(missing)) {
            try ClusterService.planAssignment(
                [SlotAssignment(shard: missing, slots: SlotSet([.all]), expectedEpoch: nil)],
                in: view)
        }
        let unknown = NodeID(high: 99, middle: 1, low: 1)
        #expect(throws: ClusterError.unknownNode(unknown)) {
            try ClusterService.planRemoval(of: unknown, in: view)
        }
    }
}
