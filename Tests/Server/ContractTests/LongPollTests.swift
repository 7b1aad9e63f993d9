import ClusterEngine
import ClusterService
import EmberCluster
@testable import HTTPAdapter
import HTTPServer
import HostSystem
import RaftConsensus
import Testing

/// `?since=&wait=` on every collection, and the replies that are prepared.
@Suite(.serialized) struct LongPollTests {
    @Test func `every collection can be polled`() async throws {
        let contract = try Contract.load()
        for operation in contract.operations
        where operation.id.hasPrefix("list") || contract.takes("since", operation) {
            let name = operation.id
            #expect(["since", "wait"].allSatisfy { contract.takes($0, operation) }, "\(name)")
            let exchange = try #require(
                Exchanges.all.first { $0.operation == name && $0.status == 200 })
            let path = String(exchange.request.target.prefix { $0 != "?" })
            try await RunningAPI.run { api in
                api.cluster.follow { $0.holdsJobs = true }
                exchange.setUp(api.cluster)
                func get(_ query: String, _ fields: [String: String] = [:]) async throws -> Reply {
                    let fields = fields.merging(exchange.request.fields) { own, _ in own }
                    let reply = try await api.send(.get(path + query, fields))
                    #expect(contract.issues(reply, to: operation) == [])
                    return reply
                }
                let version = try #require(try await get("").fields["x-version"], "\(name)")
                let start = ContinuousClock.now
                let same = try await get("?since=\(version)&wait=20ms")
                #expect(start.duration(to: .now) >= .milliseconds(20), "\(name) did not wait")
                #expect(same.status == 200 && same.fields["x-version"] == version, "\(name)")
                // No client waits as long.
                let old = String(version.dropLast(16)) + String(repeating: "0", count: 16)
                for since in [old, ""] {
                    let reply = try await get("?since=\(since)&wait=60s")
                    #expect(reply.fields["x-version"] == version, "\(name)")
                }
                #expect(try await get("", ["If-None-Match": "*"]).status == 304, "\(name)")
                #expect(try await get("?since=x").status == 400, "\(name)")
                #expect(try await get("?since=1&wait=61s").status == 400, "\(name)")
            }
        }
    }

    /// The reply to a poll during which `change` happens.
    private func poll(
        _ api: RunningAPI, _ target: String, during change: () -> Void
    ) async throws -> Reply {
        async let reply = api.send(.get(target))
        for _ in 0..<2_000 {
            let metrics = try await api.send(.get("/metrics")).text
            if metrics.contains("ember_http_requests_suspended 1\n") { break }
        }
        change()
        return try await reply
    }

    private func version(of path: String, at api: RunningAPI) async throws -> String {
        try #require(try await api.send(.get(path)).fields["x-version"])
    }

    @Test func `a poll ends with a change of its own collection, and of no other`() async throws {
        try await RunningAPI.run { api in
            api.cluster.follow { $0.holdsJobs = true }
            let since = try await version(of: "/v1/operations", at: api)
            let kind = Job.Kind.join(JoinTarget(host: "h", respPort: 1, busPort: 2))
            api.cluster.apply(.assignSlots([StubCluster.assignment(0, 16_000, 16_099)]))
            let reply = try await poll(api, "/v1/operations?since=\(since)&wait=60s") {
                api.cluster.apply(
                    .createJob(Job(id: Exchanges.job, kind: kind, createdAt: 0, createdBy: "t")))
            }
            #expect(try reply.json()["operations"]?.array?.count == 1)
        }
    }

    @Test func `a poll of nodes ends with their health, by version or by revision`() async throws {
        try await RunningAPI.run { api in
            let path = "/v1/nodes?health=dead"
            let since = try await version(of: path, at: api)
            let reply = try await poll(api, "\(path)&since=\(since)&wait=60s") {
                api.cluster.publish { $0.losing(StubCluster.nodeIDs[1]) }
            }
            #expect(try reply.json()["nodes"]?.array?.count == 2)
            let next = try await poll(api, "\(path)&since=6&wait=60s") {
                api.cluster.apply(.assignSlots([StubCluster.assignment(0, 16_000, 16_099)]))
            }
            #expect(next.fields["x-revision"] == "7")
        }
    }

    @Test func `a version is valid at another node, which never answers with an older state`()
        async throws
    {
        try await RunningAPI.runPair { first, second in
            let change = ClusterCommand.assignSlots([StubCluster.assignment(0, 16_000, 16_099)])
            first.cluster.apply(change)
            let since = try await version(of: "/v1/nodes", at: first)
            let target = "/v1/nodes?since=\(since)&wait=20ms"
            #expect(try await second.send(.get(target)).status == 503)
            second.cluster.apply(change)
            #expect(try await second.send(.get(target)).fields["x-version"] == since)
        }
    }

    @Test func `a version leaves out ages, and nothing else`() {
        func digest(_ json: String) -> UInt64 {
            Array(json.utf8).withUnsafeBytes(CollectionVersion.digest)
        }
        #expect(digest(#"{"a_age_ms":1,"b":2}"#) == digest(#"{"a_age_ms":null,"b":2}"#))
        #expect(digest(#"{"keys_per_second":9}"#) == digest(#"{"keys_per_second":8}"#))
        #expect(digest(#"{"a_age_ms":1,"b":2}"#) != digest(#"{"a_age_ms":1,"b":3}"#))
        #expect(digest(#"{"a":"\"is_self\":1"}"#) != digest(#"{"a":"\"is_self\":2"}"#))
        #expect(digest(#"{"a":"is_self :1"}"#) != digest(#"{"a":"is_self :2"}"#))
    }

    // MARK: Prepared replies

    @Test(arguments: ["/v1/nodes", "/v1/cluster", "/v1/shards", "/v1/topology"])
    func `a reply is reused until the content changes, also without a revision`(
        path: String
    ) async throws {
        try await RunningAPI.run { api in
            let endpoint = api.router.endpoint(.get, path: path).endpoint
            let prepared = try #require(endpoint.prepared)
            #expect(prepared() == nil)
            let id = try #require(RequestID("first"))
            let answer = endpoint.work(HTTPRequest(method: .get, path: path, requestID: id))
            guard case .later(let render) = answer else {
                Issue.record("the server's thread has rendered the reply")
                return
            }
            let body = try #require(await render().body)
            api.cluster.publish { $0.with { $0.quorumDeadline = nil } }
            #expect(prepared()?.body === body)
            for target in [path, path + "?consistency=local"] {
                api.cluster.publish { $0.reviving(StubCluster.nodeIDs[1]) }
                let old = try await api.send(.get(target))
                let known = ["If-None-Match": try #require(old.fields["etag"])]
                #expect(try await api.send(.get(target, known)).status == 304)
                api.cluster.publish { $0.losing(StubCluster.nodeIDs[1]) }
                let new = try await api.send(.get(target, known))
                #expect(new.status == 200 && new.body != old.body)
                #expect(new.fields["x-revision"] == old.fields["x-revision"])
            }
        }
    }

    @Test(arguments: ["/v1/slots", "/v1/slots?state=assigned", "/v1/keyslot?key=bar"])
    func `the next read after a change of slots shows it`(target: String) async throws {
        try await RunningAPI.run { api in
            let before = try await api.send(.get(target))
            #expect(try await api.send(.get(target)).body == before.body)
            let removal = Request.delete("/v1/slots/assignments?slots=5061&override=stops_writes")
            #expect(try await api.send(removal).status == 200)
            let after = try await api.send(.get(target))
            #expect(after.status == 200 && after.body != before.body)
        }
    }

    @Test func `the metrics of shards follow the health`() async throws {
        try await RunningAPI.run { api in
            let series = "ember_shard_has_primary{shard_id=\"\(Exchanges.otherShard)\"}"
            let before = try await api.send(.get("/metrics")).text
            #expect(before.contains("\(series) 1\n"))
            api.cluster.publish { $0.losing(StubCluster.nodeIDs[1]) }
            let after = try await api.send(.get("/metrics")).text
            #expect(after.contains("\(series) 0\n"))
        }
    }

    @Test func `a prepared value follows the clock within a second`() {
        let prepared = ViewCache<Bool, Int64>()
        let view = StubCluster.view(StubCluster.initialState)
        let times: [Int64] = [5_000, 5_999, 6_000, 4_000]
        let values = times.map { time in prepared.value(for: true, in: view, at: time) { time } }
        #expect(values == [5_000, 5_000, 6_000, 4_000])
    }
}
