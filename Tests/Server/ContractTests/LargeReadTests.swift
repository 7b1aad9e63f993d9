import ClusterEngine
import ClusterService
import EmberCluster
@testable import HTTPAdapter
import HTTPServer
import Synchronization
import TestKit
import Testing

/// What keeps reads cheap in a large cluster: replies are reused, and few nodes ask all others.
@Suite(.serialized) struct LargeReadTests {
    // MARK: Reuse

    /// Counts its replies.
    private final class Renderer: Sendable {
        let count = Mutex(0)

        func render(_ request: HTTPRequest) -> Route.Answer {
            count.withLock { count in
                count += 1
                return .ready(.text("\(count)"))
            }
        }
    }

    private static func request() throws -> HTTPRequest {
        HTTPRequest(method: .get, path: "/v1/topology", requestID: try #require(RequestID("a")))
    }

    @Test func `readers that wait together get one rendering, until the view changes`()
        async throws
    {
        try await RunningAPI.run { api in
            let executor = HeldExecutor()
            let renderer = Renderer()
            let replies = PreparedRead(of: api.service, reuse: .untilChange, on: executor)
            let read = replies.sharing(at: { _ in StubCluster.nodeIDs[0] }) { renderer.render($0) }
            let request = try Self.request()
            let first = Task { try await read(request).response }
            try await eventually { executor.heldCount == 1 }
            let second = Task { try await read(request).response }
            try await eventually { executor.heldCount == 2 }
            // Both requests have missed the kept reply, and each has a run of its own.
            executor.releaseInTurn()
            _ = try await first.value
            _ = try await second.value
            _ = try await read(request).response
            #expect(renderer.count.withLock { $0 } == 1)
            api.cluster.publish { $0.losing(StubCluster.nodeIDs[1]) }
            #expect(replies.keptResponse(to: []) == nil)
            _ = try await read(request).response
            #expect(renderer.count.withLock { $0 } == 2)
        }
    }

    @Test func `a slow reply that shows the clock lasts for a second after it is ready`() {
        let view = StubCluster.view(StubCluster.initialState)
        #expect(view.validity(from: 5_000, renderedAt: 8_000) == 5_000..<9_000)
        // The wall clock may be set back meanwhile.
        #expect(view.validity(from: 5_000, renderedAt: 1_000) == 5_000..<6_000)
    }

    // MARK: Reads that ask all members

    private static func grow(_ apis: RunningAPI..., to count: Int) {
        for api in apis {
            for position in api.service.view.state.nodes.count..<count {
                let admission = NodeAdmission(
                    id: NodeID(high: .max - UInt64(position), middle: 7, low: 9),
                    address: StubCluster.address(position), slots: SlotSet(), nonce: 5)
                api.cluster.apply(.addNode(admission))
            }
        }
    }

    /// The positions of the members whose latency is in the reply. The first member reaches only
    /// itself, and the second one reaches both.
    private static func reporters(at api: RunningAPI) async throws -> [Int] {
        let nodes = try await api.send(.get("/v1/latency")).json()["nodes"]?.array ?? []
        let ids = nodes.compactMap { $0["node_id"]?.string }
        return StubCluster.nodeIDs.indices.filter { ids.contains("\(StubCluster.nodeIDs[$0])") }
    }

    @Test func `in a large cluster, only the leader asks all members`() async throws {
        try await RunningAPI.runPair { first, second in
            Self.grow(first, second, to: ClusterState.smallClusterLimit)
            #expect(try await Self.reporters(at: second) == [0, 1])
            Self.grow(first, second, to: ClusterState.smallClusterLimit + 1)
            #expect(try await Self.reporters(at: second) == [0])
            let own = try await second.send(.get("/v1/nodes/stats?shard_id=self"))
            #expect(own.text.contains("\(StubCluster.nodeIDs[1])"))
        }
    }

    @Test func `a node asks the members itself if the leader does not serve the read`()
        async throws
    {
        try await RunningAPI.runPair { first, second in
            Self.grow(first, second, to: ClusterState.smallClusterLimit + 1)
            // So does a leader that runs an older release.
            first.service.answerNodes(usage: { NodeUsage() }) { _ in
                ForwardedReply(status: 503, headers: [], body: [])
            }
            let reporters = try await Self.reporters(at: second)
            #expect(reporters == [0, 1])
            second.cluster.follow { $0.peer = nil }
            #expect(try await Self.reporters(at: second) == [1])
        }
    }

    @Test func `a node does not pass a read on while it doubts the leader`() async throws {
        try await RunningAPI.runPair { _, second in
            Self.grow(second, to: ClusterState.smallClusterLimit + 1)
            let view = second.service.view
            #expect(view.surveyor == StubCluster.nodeIDs[0])
            var split = view
            split.condition.secondLeader = StubCluster.nodeIDs[2]
            let doubts = [
                split, view.with { $0.leader = nil }, view.losing(StubCluster.nodeIDs[0]),
            ]
            #expect(doubts.map(\.surveyor) == [view.selfID, view.selfID, view.selfID])
        }
    }

    // MARK: Lists

    @Test func `the set of spares agrees with the rule for one node`() async throws {
        try await RunningAPI.run { api in
            Self.grow(api, to: 7)
            #expect(api.service.view.state.spares.count == 4)
            let move = SlotMove(
                SlotSet([StubCluster.range(0, 9)]), from: StubCluster.shardIDs[0],
                to: StubCluster.shardIDs[3])
            Exchanges.start(.migration(MigrationPlan([move])), api.cluster)
            let state = api.service.view.state
            #expect(state.spares.count == 3)
            #expect(state.spares == Set(state.nodes.map(\.id).filter(state.isSpare)))
        }
    }
}
