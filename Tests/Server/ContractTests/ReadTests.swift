import ClusterEngine
import EmberCluster
@testable import HTTPAdapter
import HTTPServer
import TestKit
import Testing

/// When a read waits, and what it shows.
@Suite(.serialized) struct ReadTests {
    private static let target = ClusterID(high: 5, middle: 2, low: 3)

    /// The paths of all reads that take `?consistency=`, with example values for their parameters.
    private static func consistentReads() throws -> [String] {
        let contract = try Contract.load()
        return contract.operations.filter { operation in
            (operation.definition["parameters"]?.array ?? []).contains {
                $0["$ref"]?.string == "#/components/parameters/Consistency"
            }
        }.map { operation in
            operation.path.replacing("{slot}", with: "7")
                .replacing("/operations/{id}", with: "/operations/\(Exchanges.job)")
                .replacing("{id}", with: Exchanges.unknown).replacing("{scope}", with: "failover")
        }
    }

    @Test func `only a linearizable read needs a leader`() async throws {
        try await RunningAPI.run { api in
            api.cluster.follow { $0.refusal = .noLeader }
            let paths = try Self.consistentReads()
            #expect(paths.contains("/v1/topology"), "\(paths)")
            for path in paths {
                for query in ["", "?consistency=local", "?consistency=linearizable"] {
                    let reply = try await api.send(.get(path + query))
                    #expect((reply.status == 503) == query.hasSuffix("able"), "\(path)\(query)")
                }
            }
        }
    }

    @Test func `the topology is as fresh as it is asked to be, and the same`() async throws {
        try await RunningAPI.run { api in
            let local = try await api.send(.get("/v1/topology"))
            let named = try await api.send(.get("/v1/topology?consistency=local"))
            let later = try await api.send(.get("/v1/topology?consistency=linearizable"))
            #expect(local.fields["x-consistency"] == "local")
            #expect(named.fields["x-consistency"] == "local")
            #expect(later.fields["x-consistency"] == "linearizable")
            #expect(later.body == local.body)
            #expect(later.fields["etag"] == local.fields["etag"])
            #expect(later.fields["x-revision"] == local.fields["x-revision"])
        }
    }

    @Test func `what is not there is called by its name`() async throws {
        try await RunningAPI.run { api in
            for name in ["node", "shard", "operation"] {
                let id = name == "operation" ? "\(Exchanges.job)" : Exchanges.unknown
                let reply = try await api.send(.get("/v1/\(name)s/\(id)"))
                #expect(reply.status == 404)
                #expect(reply.text.contains("There is no \(name) \(id)"), "\(reply.text)")
            }
        }
    }

    /// A joining node may know neither its own record nor a leader. It answers from its own state.
    @Test(arguments: ["/v1/cluster", "/v1/topology"])
    func `a joining node answers at once`(path: String) async throws {
        try await RunningAPI.run { api in
            let contract = try Contract.load()
            let operation = try #require(contract.operations.first { $0.path == path })
            api.cluster.follow { $0.refusal = .noLeader }
            var state = ClusterState(id: ClusterID(high: 1, middle: 2, low: 3))
            let foreignState = state
            let address = StubCluster.address(0)
            #expect(
                state.apply(.form(founder: StubCluster.nodeIDs[0], address: address), at: 1)
                    == .changed)
            let seal = ClusterSeal(target: Self.target, contact: address, nonce: 4)
            #expect(state.apply(.seal(seal), at: 2) == .changed)
            for known in [state, foreignState] {
                api.cluster.publish { view in
                    StubCluster.view(known, members: OrderedTable(), raft: view.raft).with { raft in
                        raft.leader = nil
                        raft.members = []
                    }
                }
                let reply = try await api.send(.get(path))
                #expect(reply.status == 200, "\(reply.text)")
                #expect(reply.fields["x-leader"] == nil)
                #expect(contract.issues(reply, to: operation) == [])
            }
        }
    }
}
