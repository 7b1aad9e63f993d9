import ClusterEngine
import ClusterService
import EmberCluster
import KeyImport
import Testing

extension RunningAPI {
    /// The first two members. The second one reaches the first over the bus.
    static func runPair(_ body: (RunningAPI, RunningAPI) async throws -> Void) async throws {
        try await run(over: StubCluster(), imports: StubImports()) { first in
            try await run(over: StubCluster(as: 1)) { second in
                second.cluster.follow { $0.peer = first.cluster.published }
                try await body(first, second)
            }
        }
    }
}

/// Every import has copied a quarter, and stalls.
private struct StubImports: KeyImports {
    func progress(of job: JobID) -> ImportProgress? {
        var progress = ImportProgress()
        progress.phase = .copying
        progress.trouble = "the target is full"
        progress.keyCount = 25
        progress.copiedKeyCount = 100
        progress.arrivedKeyCount = 25
        progress.totalKeyCount = 100
        return progress
    }

    func begin(_: Job, _: ImportCredentials, reportingTo _: ClusterService) {}
    func credentials(of _: JobID) -> ImportCredentials? { nil }
    func upload(_ bytes: [UInt8], at offset: Int, to job: JobID) async {}
    func fence(_ routes: ImportRoutes) async {}
    func survey(
        _ request: ImportRequest, _ credentials: ImportCredentials, _ routes: ImportRoutes
    ) async -> ImportSurvey {
        await NoImports().survey(request, credentials, routes)
    }
    func survey(
        _: ExportRequest, _: ImportCredentials, _: ImportRoutes, in _: ClusterState,
        countsKeys _: Bool
    ) async -> ExportSurvey {
        ExportSurvey()
    }
    func connect(by delivery: KeyDelivery) async throws(ImportError) -> any KeyTarget {
        try await NoImports().connect(by: delivery)
    }
}

/// Any node answers everything (see "Any node answers" in ClusterService/DESIGN.md).
@Suite(.serialized) struct AnyNodeTests {
    /// A stream does not pass the bus. `BackupTests` has the redirection of keys.
    private static let streams = ["watchEvents", "getShardRDB"]
    /// Each request measures anew, and names the nodes that it has not reached.
    private static let measurements = [
        "getHotKeys", "getLatency", "getSlowCommands", "getClients", "listPasswords",
    ]
    /// These are asked in the keyspace `databases`. In `slots` no node has any.
    private static let ofDatabases = ["listDatabases"]
    private let contract: Contract

    init() throws { contract = try Contract.load() }

    /// Without the fields that follow the clock, or that mark the node which is asked.
    private static func content(_ value: JSONValue) -> JSONValue {
        if let items = value.array { return .array(items.map(content)) }
        guard let fields = value.object else { return value }
        return .object(
            fields.filter {
                !$0.key.hasSuffix("_age_ms") && !["is_self", "started_at"].contains($0.key)
            }.mapValues(content)
        )
    }

    private func expectSame(_ reply: Reply, as other: Reply, _ name: String) throws {
        #expect(reply.status == other.status, "\(name): \(reply.text)")
        #expect(reply.contentType == other.contentType, "\(name)")
        if name == "getNodeMetrics" {
            // Counters move from one scrape to the next.
            let roles = [reply, other].map {
                $0.text.split(separator: "\n").filter { $0.hasPrefix("ember_raft_role") }
            }
            return #expect(roles[0] == roles[1] && !roles[0].isEmpty)
        }
        guard reply.contentType == "application/json" else {
            return #expect(reply.body == other.body, "\(name)")
        }
        #expect(try Self.content(reply.json()) == Self.content(other.json()), "\(name)")
    }

    private func request(of exchange: Exchange, naming node: String) -> Request {
        var request = exchange.request
        request.target += (request.target.contains("?") ? "&" : "?") + "node_id=\(node)"
        return request
    }

    /// Only the first node is a primary with replicas and keys, leads, and runs the import.
    @Test func `every read has the same answer at another node`() async throws {
        for operation in contract.operations
        where operation.path.hasPrefix("/v1/")
            && !(Self.streams + Self.measurements).contains(operation.id)
            && (operation.method == "GET" || operation.id == "verifyShard")
        {
            let exchange = try #require(
                Exchanges.all.first { $0.operation == operation.id && $0.status == 200 })
            try await RunningAPI.runPair { first, second in
                for api in [first, second] {
                    api.cluster.follow { $0.holdsJobs = true }
                    exchange.setUp(api.cluster)
                    if Self.ofDatabases.contains(operation.id) { api.cluster.chooseDatabases() }
                }
                var request =
                    operation.isAboutOneNode
                    ? request(of: exchange, naming: Exchanges.node) : exchange.request
                request.target = request.target.replacing("/self", with: "/\(Exchanges.node)")
                let reply = try await second.send(request)
                try expectSame(reply, as: try await first.send(request), operation.id)
                #expect(contract.issues(reply, to: operation) == [])
            }
        }
    }

    @Test func `what is about one node is answered by the node that is named`() async throws {
        let operations = contract.operations.filter(\.isAboutOneNode)
        #expect(operations.count >= 6)
        for operation in operations {
            let exchange = try #require(
                Exchanges.all.first { $0.operation == operation.id && $0.status < 300 })
            try await RunningAPI.runPair { first, second in
                for api in [first, second] { exchange.setUp(api.cluster) }
                let statuses = [
                    ("127.0.0.1:7001", exchange.status), ("self", exchange.status),
                    (Exchanges.emptyNode, 504), (Exchanges.unknown, 404), ("x", 400),
                ]
                for (node, status) in statuses {
                    let reply = try await second.send(request(of: exchange, naming: node))
                    #expect(reply.status == status, "\(operation.id) at \(node): \(reply.text)")
                    #expect(contract.issues(reply, to: operation) == [])
                }
            }
        }
    }

    @Test func `pages and refusals mean the same when a request is forwarded`() async throws {
        try await RunningAPI.runPair { first, second in
            let path = "/v1/slots/5061/keys?page_size="
            let token = try await first.send(.get(path + "2")).json()["next_page_token"]?.string
            let rest = try await second.send(.get(path + "2&page_token=\(try #require(token))"))
            #expect(try rest.json()["keys"]?.array?.count == 1)
            let refused = try await second.send(.get(path + "0", ["X-Request-Id": "r7"]))
            #expect(refused.status == 400 && refused.text.contains("request:r7"))
            let many = (0...ForwardedRequest.fieldLimit).map { "&a\($0)" }.joined()
            #expect(try await second.send(.get(path + "1" + many)).text.contains("Use fewer"))
        }
    }

    @Test(arguments: [ForwardOutcome.silent, .notReached(.refused)])
    func `a node that cannot answer is named in a retryable problem`(
        outcome: ForwardOutcome
    ) async throws {
        try await RunningAPI.run { api in
            api.cluster.follow { $0.silence = outcome }
            let reply = try await api.send(.get("/v1/shards/\(Exchanges.otherShard)/replication"))
            let problem = try reply.json()
            #expect(reply.status == 504 && reply.fields["retry-after"] == "1")
            #expect(problem["retryable"] == .bool(true))
            #expect(problem["blockers"]?[0]?["code"]?.string == "node_unreachable")
            #expect(problem["blockers"]?[0]?["subject"]?.string == "node:\(Exchanges.servingNode)")
        }
    }

    @Test func `the progress of an import is fetched, or left out`() async throws {
        let exchange = try #require(
            Exchanges.imports.first { $0.operation == "getOperation" && $0.status == 200 })
        try await RunningAPI.runPair { first, second in
            for api in [first, second] { exchange.setUp(api.cluster) }
            let live = try await second.send(exchange.request)
            #expect(live.text.contains(#""keys_total":100"#), "\(live.text)")
            #expect(live.text.contains("the target is full"))
            second.cluster.follow { $0.peer = nil }
            let logged = try await second.send(exchange.request)
            #expect(logged.status == 200 && logged.text.contains(#""keys_total":null"#))
        }
    }

    @Test func `statistics cover all shards, or name the primary that is silent`() async throws {
        try await RunningAPI.runPair { _, second in
            let path = "/v1/slots/stats?page_size=1"
            let own = #""slot":5461"#
            let busy = #""slot":5061"#
            #expect(try await second.send(.get(path)).text.contains(busy))
            #expect(try await second.send(.get(path + "&node_id=self")).text.contains(own))
            #expect(try await second.send(.get(path + "&node_id=1000")).text.contains(busy))
            second.cluster.follow { $0.reportedSlots = SlotSet([StubCluster.range(0, 10_922)]) }
            let partial = try await second.send(.get(path)).json()
            #expect(partial["slots"]?.array?.count == 1)
            #expect(
                partial["unreported_node_ids"] == .array([.string("\(StubCluster.nodeIDs[2])")]))
        }
    }
}
