import ClusterEngine
import ClusterService
import EmberCluster
@testable import HTTPAdapter
import HTTPServer
import Testing

/// Who sends the keys of a shard, and when a node refuses. `KeyBackupTests` has the content.
@Suite(.serialized) struct BackupTests {
    private let path = "/v1/shards/\(Exchanges.shard)/rdb"

    @Test func `a node of another shard redirects to a node that has the keys`() async throws {
        try await RunningAPI.runPair { first, second in
            let target = path + "?slots=0-9,12"
            let reply = try await second.send(.get(target))
            #expect(reply.status == 307)
            #expect(reply.fields["location"] == "http://127.0.0.1:8001" + target)
            #expect(try await first.send(.get(target)).body.starts(with: "REDIS0010".utf8))
        }
    }

    @Test func `a redirect keeps the kind of port, and never leaves TLS`() async throws {
        let cluster = StubCluster(as: 1)
        let service = ClusterService(control: cluster, keys: StubKeys())
        let handlers = ControlHandlers(
            service: service, about: RunningAPI.about, polls: LongPolls(service),
            forwarder: Forwarder(service), metrics: MetricsCollector(),
            log: ControlAPI.Settings(about: RunningAPI.about).log, metricsAccess: .viewer)
        func location(isTLS: Bool) async throws -> String? {
            var request = HTTPRequest(
                method: .get, path: path, parameters: ["id": "\(Exchanges.shard)"],
                requestID: try #require(RequestID("test")))
            request.isTLS = isTLS
            return try await handlers.getShardRDB(request).headers.first?.value
        }
        let refusal = await #expect(throws: Problem.self) { try await location(isTLS: true) }
        #expect(refusal?.detail.contains("no HTTPS port") == true)
        cluster.apply(.announceTLS(StubCluster.nodeIDs[0], TLSPorts(resp: 7_101, http: 8_101)))
        #expect(try await location(isTLS: true) == "https://127.0.0.1:8101" + path)
        #expect(try await location(isTLS: false) == "http://127.0.0.1:8001" + path)
    }

    @Test func `a primary without its lease sends nothing`() async throws {
        try await RunningAPI.run { api in
            api.cluster.published.publishLease(until: .zero)
            let reply = try await api.send(.get(path))
            #expect(reply.status == 503 && reply.text.contains("lease from the Raft leader"))
        }
    }

    @Test func `a replica sends nothing until its primary has said how far it is`() async throws {
        try await RunningAPI.run { primary in
            try await RunningAPI.run(over: StubCluster(as: 3)) { replica async throws in
                for api in [primary, replica] { Exchanges.replicate(api.cluster) }
                let request = Request.get(path + "?slots=0")
                #expect(try await replica.send(request).status == 503)
                replica.cluster.follow { $0.peer = primary.cluster.published }
                #expect(try await replica.send(request).status == 200)
                primary.cluster.published.publishLease(until: .zero)
                #expect(try await replica.send(request).status == 503)
            }
        }
    }

    @Test func `streams are limited, and one that is dropped makes room`() async throws {
        let service = ClusterService(
            control: StubCluster(), keys: StubKeys(), exports: KeyExports(StubStore()))
        func open() async -> KeyExport? {
            try? await service.exportKeys(
                of: StubCluster.shardIDs[0], slots: nil, openRevision: nil)
        }
        var streams: [KeyExport] = []
        for _ in 0..<KeyExports.streamLimit { streams.append(try #require(await open())) }
        #expect(await open() == nil)
        streams.removeLast()
        #expect(await open() != nil)
        withExtendedLifetime(streams) {}
    }
}
