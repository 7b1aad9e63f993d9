import ClusterEngine
import ClusterService
import EmberCluster
import Testing

/// The rules that every operation of the contract follows. A new one is tested as soon as it has an
/// exchange that succeeds.
@Suite(.serialized) struct SafetyTests {
    private static let operations = (try? Contract.load().operations) ?? []
    private static let changes = operations.filter { $0.method != "GET" }.map(\.id)
    /// These concern one node's process or files, so the log does not store their keys.
    private static let local = ["cancelJoin", "deleteSetAside", "uploadImportData"]
    /// A comparison changes nothing, so it has no plan and is not in the audit.
    private static let comparison = "verifyShard"

    /// Runs `body` with a request of the operation that would succeed.
    private func withRequest(
        of id: String, _ body: (RunningAPI, Request, Contract.Operation) async throws -> Void
    ) async throws {
        let exchange = try #require(
            Exchanges.all.first {
                $0.operation == id && $0.status < 300 && !$0.request.target.contains("dry_run")
            }, "\(id) has no exchange that succeeds")
        let operation = try #require(try Contract.load().operation(id))
        try await RunningAPI.run { api in
            api.cluster.follow { $0.holdsJobs = true }
            exchange.setUp(api.cluster)
            Self.giveWork(to: id, in: api.cluster)
            try await body(api, exchange.request, operation)
        }
    }

    /// The exchanges of these operations find nothing to do.
    private static func giveWork(to id: String, in cluster: StubCluster) {
        switch id {
        case "deletePause":
            let pause = AutomationPause(
                .failover, reason: "r", createdBy: "test", createdAt: StubCluster.created,
                expiresAt: StubCluster.created + 1)
            cluster.apply(.automate(.pause(pause)))
        case "resumeOperation", "cutOverOperation":
            let change = MigrationOptionsChange(isPaused: true, cutOver: .manual)
            cluster.apply(.steerMigration(Exchanges.job, change))
        default: break
        }
    }

    private func send(
        _ request: Request, _ fields: [String: String], isDryRun: Bool = false,
        to api: RunningAPI, as operation: Contract.Operation
    ) async throws -> Reply {
        var request = request
        request.fields.merge(fields) { _, new in new }
        if isDryRun { request.target += (request.target.contains("?") ? "&" : "?") + "dry_run" }
        let reply = try await api.send(request)
        #expect(try Contract.load().issues(reply, to: operation) == [])
        return reply
    }

    @Test func `the contract declares the terms of every change, and of no read`() throws {
        #expect(Self.changes.count > 20)
        for operation in Self.operations {
            let declared = Set(
                (operation.definition["parameters"]?.array ?? []).compactMap {
                    $0["$ref"]?.string?.split(separator: "/").last.map(String.init)
                })
            var terms: Set =
                operation.method == "GET" ? [] : ["DryRun", "Override", "IfMatch", "Reason"]
            let keys = ["IdempotencyKey", "UnstoredIdempotencyKey"]
            if operation.method != "GET" {
                terms.insert(keys[Self.local.contains(operation.id) ? 1 : 0])
            }
            let all = ["DryRun", "Override", "IfMatch", "Reason"] + keys
            #expect(declared.intersection(all) == terms, "\(operation.id)")
        }
    }

    @Test(arguments: changes)
    func `a dry run and a stale If-Match do nothing, and the plan's revision works`(id: String)
        async throws
    {
        try await withRequest(of: id) { api, request, operation in
            let before = api.effects
            let dryRun = try await send(request, [:], isDryRun: true, to: api, as: operation)
            let plan = try dryRun.json()
            let revision = try #require(plan["based_on_revision"]?.integer, "\(dryRun.text)")
            let isEmpty = plan["steps"] == .array([]) && plan["blockers"] == .array([])
            #expect(isEmpty == (id == Self.comparison), "\(dryRun.text)")
            for isDryRun in [false, true] {
                let stale = try await send(
                    request, ["If-Match": "\"999\""], isDryRun: isDryRun, to: api, as: operation)
                #expect(stale.status == 412, "\(stale.text)")
            }
            #expect(api.effects == before)

            let fields = ["If-Match": "\"\(revision)\"", "X-Reason": "ticket 7"]
            let done = try await send(request, fields, to: api, as: operation)
            #expect(done.status < 300, "\(done.text)")
            guard id != Self.comparison else { return }
            #expect(api.effects != before)
            let record = try #require(await api.auditedChange(), "no record")
            #expect(record.reason == "ticket 7")
            #expect(record.action == "\(request.method) \(request.target.prefix { $0 != "?" })")
            #expect(record.address.hasPrefix("127.0.0.1:"))
            #expect(!"\(record)".contains("secret"))
        }
    }

    @Test(arguments: local)
    func `a change of one node accepts a key, and does not store it`(id: String) async throws {
        try await withRequest(of: id) { api, request, operation in
            let empty = try await send(request, ["Idempotency-Key": ""], to: api, as: operation)
            #expect(empty.status == 400)
            for isDryRun in [true, false] {
                let reply = try await send(
                    request, ["Idempotency-Key": "k"], isDryRun: isDryRun, to: api, as: operation)
                #expect(reply.status == 200, "\(reply.text)")
            }
            #expect(api.cluster.published.view.state.receipt(for: "k") == nil)
        }
    }

    @Test(arguments: changes.filter { !local.contains($0) })
    func `a repeat has the first result and does nothing, and a key is for one request`(id: String)
        async throws
    {
        try await withRequest(of: id) { api, request, operation in
            let record = AuditRecord(
                .change, at: 0, on: StubCluster.nodeIDs[0], user: "", address: "", action: "",
                reason: "", subject: "", detail: "")
            let origin = ChangeOrigin(record, key: IdempotencyKey("taken", fingerprint: 0))
            api.cluster.apply(.requested(origin, .audit([])))
            let before = api.effects
            let taken = try await send(
                request, ["Idempotency-Key": "taken"], to: api, as: operation)
            #expect(try taken.json()["code"] == .string("idempotency_key_reused"))
            #expect(api.effects == before)

            let key = ["Idempotency-Key": "mine"]
            let dryRun = try await send(request, key, isDryRun: true, to: api, as: operation)
            #expect(dryRun.status == 200 && api.effects == before, "\(dryRun.text)")
            let first = try await send(request, key, to: api, as: operation)
            #expect(first.status < 300, "\(first.text)")
            #expect(api.cluster.published.view.state.receipt(for: "mine") != nil)
            let after = api.effects
            var repeated = request
            repeated.body = request.body.map { $0.isEmpty ? $0 : " " + $0 }
            // A repeat is not refused for a condition that its first request has made stale.
            let second = try await send(
                repeated, key.merging(["If-Match": "\"999\""]) { $1 }, to: api, as: operation)
            #expect(second.status < 300, "\(second.text)")
            for field in ["object", "id", "leader_id", "term"] {
                #expect(try second.json()[field] == first.json()[field])
            }
            #expect(api.effects == after)
        }
    }

    @Test func `a repeat finds its job when the node that it names is gone`() async throws {
        try await withRequest(of: "startDrain") { api, _, operation in
            let node = StubCluster.nodeIDs[3]
            let name = try #require(api.cluster.published.view.state.nodes[node]).address
                .respAuthority
            let request = Request.post("/v1/drains", "{\"node_id\":\"\(name)\"}")
            let key = ["Idempotency-Key": "k"]
            let first = try await send(request, key, to: api, as: operation)
            #expect(first.status < 300, "\(first.text)")
            api.cluster.apply(.removeNode(node))
            #expect(api.cluster.published.view.state.nodes[node] == nil)
            for fields in [key, ["Idempotency-Key": "k", "If-Match": "\"999\""]] {
                let second = try await send(request, fields, to: api, as: operation)
                #expect(try second.json()["id"] == first.json()["id"], "\(second.text)")
            }
        }
    }

    @Test func `a header that an operation cannot honour is refused`() async throws {
        try await RunningAPI.run { api in
            for operation in Self.operations {
                let request = try #require(Exchanges.all.first { $0.operation == operation.id })
                    .request
                var names = ["If-Unmodified-Since", "X-Idempotency-Key"]
                names.append(operation.method == "GET" ? "If-Match" : "If-None-Match")
                if operation.method == "GET" { names.append("Idempotency-Key") }
                for name in names {
                    let reply = try await send(request, [name: "*"], to: api, as: operation)
                    #expect(reply.status == 400, "\(operation.id) ignores \(name)")
                    #expect(reply.text.contains(name), "\(operation.id): \(reply.text)")
                }
            }
            #expect(api.effects == 0)
        }
    }

    @Test(arguments: [
        ("updateNode", "/v1/nodes/\(Exchanges.node)"), ("updateNode", "/v1/topology"),
        ("startDrain", "/v1/nodes/\(Exchanges.node)"), ("updateConfig", "/v1/cluster/config"),
        ("startFailover", "/v1/shards/\(Exchanges.shard)"),
        ("startFailover", "/v1/shards/\(Exchanges.shard)/failover_preview"),
        ("cancelOperation", "/v1/operations/\(Exchanges.job)"), ("transferLeadership", "/v1/raft"),
        ("assignSlots", "/v1/slots/5"), ("assignSlots", "/v1/slots"), ("addNode", "/v1/cluster"),
        ("removeNode", "/v1/nodes"),
        ("setFeatureLevel", "/v1/cluster/feature_level"), ("deleteSpec", "/v1/cluster/spec"),
        ("applySpecPlan", "/v1/cluster/spec"),
    ])
    func `the ETag of a read guards the change`(id: String, path: String) async throws {
        try await withRequest(of: id) { api, request, operation in
            let tag = try #require(try await api.send(.get(path)).fields["etag"])
            let reply = try await send(request, ["If-Match": tag], to: api, as: operation)
            #expect(reply.status < 300, "\(reply.text)")
        }
    }

    @Test func `a failover replaces only the primary that it expects`() async throws {
        try await withRequest(of: "startFailover") { api, request, operation in
            for (node, status) in [(Exchanges.emptyNode, 412), (Exchanges.node, 202)] {
                var request = request
                request.body =
                    "{\"shard_id\":\"\(Exchanges.shard)\",\"expected_primary_id\":\"\(node)\"}"
                let reply = try await send(request, [:], to: api, as: operation)
                #expect(reply.status == status, "\(reply.text)")
            }
        }
    }

    @Test func `a key is for one body, whatever its form and its password`() async throws {
        try await withRequest(of: "startImport") { api, request, operation in
            for (body, status) in [
                (#"{"source":"h:1","merge":true,"password":"a"}"#, 202),
                (#"{"password":"b", "merge": true, "source": "h:1"}"#, 202),
                (#"{"source":"h:1","merge":false}"#, 422), (#"{"source":"h:2","merge":true}"#, 422),
            ] {
                var request = request
                request.body = body
                let reply = try await send(
                    request, ["Idempotency-Key": "k"], to: api, as: operation)
                #expect(reply.status == status, "\(body)")
            }
        }
    }

    @Test func `the audit has pages and filters`() async throws {
        try await RunningAPI.run { api in
            Exchanges.fillAudit(api.cluster)
            func ids(_ query: String) async throws -> [Int64]? {
                try await api.send(.get("/v1/audit?" + query)).json()["records"]?.array?
                    .compactMap { $0["id"]?.integer }
            }
            #expect(try await ids("") == [3, 2, 1])
            #expect(try await ids("kind=refusal") == [2])
            #expect(try await ids("user=alice&after_id=1") == [3])
            #expect(try await ids("subject=node:") == [1])
            #expect(try await [ids("action=put"), ids("action=x")] == [[3, 2, 1], []])
            let page = try await api.send(.get("/v1/audit?page_size=2")).json()
            #expect(try await ids("page_token=\(page["next_page_token"]?.string ?? "")") == [1])
        }
    }
}

extension RunningAPI {
    /// How often anything was asked to change.
    fileprivate var effects: Int {
        cluster.changeCount + persistence.removalCount + uploads.bytes.count
            + cluster.clients.closeCount
    }

    /// The newest change in the audit; nil if none comes.
    fileprivate func auditedChange() async -> AuditRecord? {
        await cluster.published.view(by: cluster.now().advanced(by: .seconds(20))) {
            !$0.state.audit.changes.isEmpty
        }.state.audit.changes.last
    }
}

extension Exchanges {
    static let audit = [Exchange("listAuditRecords", 200, .get("/v1/audit"), setUp: fillAudit)]

    /// Reads that have an `ETag` for the sake of a change.
    static let tagged = [
        ("getRaft", "/v1/raft"), ("getSlot", "/v1/slots/5"),
        ("getFailoverPreview", "/v1/shards/\(shard)/failover_preview"),
        ("getFeatureLevel", "/v1/cluster/feature_level"),
    ].map { Exchange($0.0, 304, .get($0.1, ["If-None-Match": "*"])) }

    @Sendable static func fillAudit(_ cluster: StubCluster) {
        func record(_ kind: AuditRecord.Kind, _ user: String, _ subject: String) -> AuditRecord {
            AuditRecord(
                kind, at: StubCluster.created, on: StubCluster.nodeIDs[0], user: user,
                address: "10.0.0.9:4000", action: "PUT /x", reason: "", subject: subject,
                detail: "")
        }
        cluster.apply(
            .audit([
                record(.change, "alice", "node:1"), record(.refusal, "bob", ""),
                record(.change, "alice", "shard:1"),
            ]))
    }
}
