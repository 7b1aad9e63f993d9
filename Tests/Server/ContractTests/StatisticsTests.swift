import APIDocuments
import ClusterService
import DataPath
import EmberCluster
import JSONCoding
import Testing

/// The load of the whole cluster, as one node collects it.
@Suite(.serialized) struct StatisticsTests {
    @Test func `a primary reports its keys and replicas, and a silent node leaves a hole`()
        async throws
    {
        try await RunningAPI.runPair { first, second in
            for api in [first, second] { Exchanges.replicate(api.cluster) }
            let reply = try await second.send(.get("/v1/nodes/stats"))
            let nodes = try JSONReader.read(NodeStatisticsListDocument.self, from: reply.body).nodes
            #expect(nodes.map(\.node_id) == StubCluster.nodeIDs.map(\.description))
            #expect(nodes.map { $0.usage?.key_count } == [3, 3, nil, nil])
            #expect(nodes.first?.usage?.replicas.map(\.lag_bytes) == [100])
        }
    }

    @Test func `every node shows how far a member has loaded its keys`() async throws {
        try await RunningAPI.runPair { first, second in
            let effects = first.service.published.effects
            effects.beginLoad(at: first.service.now())
            effects.expectLoad(1_000)
            effects.noteLoaded(425)
            for api in [first, second] {
                let body = try await api.send(.get("/v1/nodes/stats")).body
                let nodes = try JSONReader.read(NodeStatisticsListDocument.self, from: body).nodes
                let loads = nodes.map { node in
                    node.usage?.loading.map { [$0.loaded_bytes, $0.total_bytes, $0.percent] }
                }
                #expect(loads == [[425, 1_000, 42], nil, nil, nil])
            }
        }
    }

    @Test func `each node that answers returns its own history, but only on request`() async throws
    {
        try await RunningAPI.runPair { first, second in
            for api in [first, first, second] { await UsageSampler(api.service).sample() }
            let full = try await second.send(.get("/v1/nodes/stats?include_history=true"))
            let nodes = try JSONReader.read(NodeStatisticsListDocument.self, from: full.body).nodes
            let counts: [Int?] = nodes.map { $0.history?.count }
            #expect(counts == [2, 1, nil, nil])
            #expect(nodes.first?.history?.first?.usage.key_count == 3)
            let plain = try await second.send(.get("/v1/nodes/stats"))
            let list = try JSONReader.read(NodeStatisticsListDocument.self, from: plain.body)
            #expect(list.nodes.allSatisfy { $0.history == nil })
        }
    }

    @Test func `the slots of a silent primary are named, and the others have their weights`()
        async throws
    {
        try await RunningAPI.run { api in
            api.cluster.follow { $0.reportedSlots = SlotSet([StubCluster.range(0, 10_922)]) }
            let reply = try await api.send(.get("/v1/slots/weights"))
            let document = try JSONReader.read(SlotWeightsDocument.self, from: reply.body)
            #expect(document.weights.count == HashSlot.count)
            #expect(document.weights[5_061] == 3 && document.weights.reduce(0, +) == 3)
            #expect(document.unreported_slots.map { [$0.start, $0.end] } == [[10_923, 16_383]])
        }
    }
}
