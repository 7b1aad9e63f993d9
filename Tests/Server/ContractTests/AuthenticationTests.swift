import ClusterEngine
import ClusterService
import EmberCluster
@testable import HTTPAdapter
import HTTPServer
import SecretHashing
import Synchronization
import TestKit
import Testing

/// Who may call what.
@Suite(.serialized) struct AuthenticationTests {
    private static let roles = ["anybody", "none", "viewer", "operator", "admin"]

    @Test(arguments: roles)
    func `every operation serves the role that the contract names, and no lower one`(role: String)
        async throws
    {
        let contract = try Contract.load()
        let rank = try #require(Self.roles.firstIndex(of: role))
        try await RunningAPI.run { api in
            api.cluster.close()
            // Nothing changes, so one cluster serves all operations.
            api.cluster.follow { $0.refusal = .noLeader }
            for operation in contract.operations {
                let name = operation.definition["x-ember-role"]?.string ?? ""
                let needed = try #require(Self.roles.firstIndex(of: name), "\(operation.id)")
                #expect((operation.definition["security"]?.array == []) == (needed == 0))
                let exchange = try #require(Exchanges.all.first { $0.operation == operation.id })
                let reply = try await api.send(exchange.request.with(token: rank > 0 ? role : nil))
                let refusal = [401, 403].first { $0 == reply.status }
                let expected = rank >= needed ? nil : rank == 0 ? 401 : 403
                #expect(refusal == expected, "\(operation.id): \(reply.text.prefix(300))")
                guard refusal != nil else { continue }
                #expect(contract.issues(reply, to: operation) == [])
                #expect((reply.fields["www-authenticate"] == "Bearer") == (rank == 0))
            }
        }
    }

    @Test(arguments: ClusterSetting.all.map(\.name).filter { $0.contains("archive") })
    func `an operator changes no setting of the archive, also not by omission`(name: String)
        async throws
    {
        let setting = try #require(ClusterSetting.all.first { $0.name == name })
        try await RunningAPI.run { api in
            api.cluster.close()
            let path = "/v1/cluster/config"
            let value = setting.range.lowerBound
            let body = #"{"\#(name)": \#(setting.text(of: value))}"#
            for target in [path, path + "?dry_run", path + "?override=loses_keys"] {
                #expect(try await api.status(.patch(target, body), as: "operator") == 403)
                #expect(try await api.status(.put(target, body), as: "operator") == 403)
            }
            let status = try await api.status(.patch(path, body), as: "admin")
            #expect(status == 200)
            for harmless in [body, #"{"max_lag_ms": 5000}"#] {
                #expect(try await api.status(.put(path, harmless), as: "operator") == 200)
                #expect(api.cluster.published.view.state.settings[setting] == value)
            }
        }
    }

    @Test func `only an admin gives up sync, and never by omission`() async throws {
        try await RunningAPI.run { api in
            api.cluster.close()
            let path = "/v1/cluster/config"
            func settings() -> ClusterSettings { api.cluster.published.view.state.settings }
            let status = try await api.status(.patch(path, Exchanges.sync), as: "operator")
            #expect(status == 200)
            let other = #"{"slow_latency_ms":50}"#
            #expect(try await api.status(.put(path, other), as: "operator") == 200)
            #expect(settings().durability == .sync && settings().withoutReplicas == .degrade)

            let body = #"{"durability":"async"}"#
            let forced = path + "?override=loses_keys"
            for target in [path, path + "?dry_run", forced] {
                #expect(try await api.status(.patch(target, body), as: "operator") == 403)
                #expect(try await api.status(.put(target, body), as: "operator") == 403)
            }
            #expect(try await api.status(.patch(path, body), as: "admin") == 422)
            #expect(settings().durability == .sync)
            #expect(try await api.status(.patch(forced, body), as: "admin") == 200)
            #expect(settings().durability == .async)
        }
    }

    @Test func `only admins manage credentials, back up, import and reach keys`() throws {
        let contract = try Contract.load()
        for operation in contract.operations {
            let role = operation.definition["x-ember-role"]?.string
            let isAdmin =
                [
                    "/v1/users", "/v1/tokens", "/v1/audit", "/v1/archive", "/v1/backup",
                    "/v1/restore_points",
                ]
                .contains(where: operation.path.hasPrefix)
                || [
                    "startQuorumRecovery", "getSnapshot", "startRestore", "startImport",
                    "uploadImportData", "startExport", "startShardRecovery",
                    "restoreUsers", "listSlotKeys", "listKeys",
                    "getLibrary", "setLibrary", "deleteLibrary", "restoreFunctions",
                    "deleteSetAside", "listNodeLogs", "getShardRDB",
                    "startKeyOperation", "getKeyOperationResult",
                    "dismissFinding", "reopenSlots",
                ]
                .contains(operation.id)
            #expect((role == "admin") == isAdmin, "\(operation.id)")
            #expect(operation.method == "GET" || isAdmin || role == "operator", "\(operation.id)")
        }
    }

    @Test func `only an admin changes the rate of a key operation`() async throws {
        try await RunningAPI.run { api async throws in
            let request = KeyJobRequest(.delete, matching: Array("a:*".utf8))
            Exchanges.start(.keyJob(request), api.cluster)
            api.cluster.close()
            let path = "/v1/operations/\(Exchanges.job)"
            let rate = #"{"keys_per_second":5}"#
            for target in [path + "?dry_run", path] {
                #expect(try await api.status(.patch(target, rate), as: "operator") == 403)
                #expect(try await api.status(.patch(target, rate), as: "admin") == 200)
            }
            let mixed = #"{"keys_per_second":5,"priority":1}"#
            #expect(try await api.status(.patch(path, mixed), as: "admin") == 400)
            #expect(try await api.status(.patch(path, "{}"), as: "admin") == 400)
        }
    }

    @Test func `only an admin sees the pattern of a key operation`() async throws {
        try await RunningAPI.run { api async throws in
            Exchanges.allowKeyJobs(api.cluster)
            let request = KeyJobRequest(.delete, matching: Array("secret".utf8))
            let job = Job(
                id: Exchanges.job, kind: .keyJob(request), createdAt: StubCluster.created,
                createdBy: "rest:127.0.0.1")
            api.cluster.apply(.createJob(job))
            api.cluster.close()
            let own = "/v1/operations/\(job.id)"
            for path in ["/v1/operations", "/v1/key_operations", own, own + "?wait=1ms"] {
                for token in ["admin", "operator", "viewer"] {
                    let reply = try await api.send(.get(path).with(token: token))
                    let text = "\(try reply.json())"
                    #expect(text.contains(token == "admin" ? "secret" : "(redacted)"), "\(path)")
                    #expect(token == "admin" || !text.contains("secret"), "\(path)")
                }
            }
        }
    }

    /// B43 of the field reports.
    @Test(arguments: [false, true])
    func `probes answer anybody, and their checks and the metrics by choice`(isPublic: Bool)
        async throws
    {
        try await RunningAPI.run(hasPublicMetrics: isPublic) { api in
            api.cluster.close()
            for token in [nil, "wrong"] {
                for path in ["/livez", "/readyz", "/role/leader", "/version", "/openapi.json"] {
                    #expect(try await api.status(.get(path), as: token) == 200, "\(path)")
                }
            }
            #expect(try await api.status(.get("/metrics"), as: nil) == (isPublic ? 200 : 401))
            for token in [nil, "viewer"] {
                let reply = try await api.send(.get("/readyz?verbose").with(token: token))
                let isShown = try reply.json()["checks"]?.array?.isEmpty == false
                #expect(reply.status == 200 && isShown == (isPublic || token != nil))
            }
        }
    }

    /// B42 of the field reports.
    @Test(arguments: [["Content-Length": "8000000"], ["Transfer-Encoding": "chunked"]])
    func `an anonymous client is refused before its body is read`(framing: [String: String])
        async throws
    {
        try await RunningAPI.run { api async throws in
            api.cluster.close()
            var request = Request(
                method: "POST", target: "/v1/cluster/restore_users", fields: framing)
            request.fields["Content-Type"] = "application/json"
            #expect(try await api.status(request, as: nil) == 401)
            #expect(try await api.status(request, as: "viewer") == 403)
        }
    }

    @Test func `the audit has the route of a refused request, and not its path`() async throws {
        try await RunningAPI.run { api async throws in
            api.cluster.close()
            let actions = Mutex<[String]>([])
            api.audit.observe { record in actions.withLock { $0.append(record.action) } }
            let status = try await api.status(.get("/v1/nodes/17"), as: nil)
            let recorded = actions.withLock { $0 }
            #expect(status == 401 && recorded == ["GET /v1/nodes/{id}"])
        }
    }

    @Test func `a prepared reply needs a token too, and wrong ones are throttled`() async throws {
        try await RunningAPI.run { api in
            let topology = Request.get("/v1/topology")
            #expect(try await api.status(topology, as: nil) == 200)
            #expect(try await api.status(topology, as: "wrong") == 401)
            api.cluster.close()
            #expect(try await api.status(topology, as: nil) == 401)
            var reply = Reply()
            for _ in 0..<200 where reply.status != 429 {
                reply = try await api.send(topology.with(token: "wrong"))
            }
            #expect(reply.status == 429 && reply.fields["retry-after"] == "1")
            #expect(try await api.status(topology, as: "viewer") == 200)
            for (field, status) in [
                ("bearer   viewer", 200), ("Basic dmlld2Vy", 401), ("Bearerviewer", 401),
            ] {
                let reply = try await api.send(.get("/v1/topology", ["Authorization": field]))
                #expect(reply.status == status, "\(field)")
            }
        }
    }

    @Test func `host and origin are checked only without a valid token`() async throws {
        try await RunningAPI.run { api async throws in
            api.cluster.addUsers()
            var request = Request.delete("/v1/tokens/none", ["Origin": "http://evil.example"])
            request.host = "evil.example"
            #expect(try await api.status(request, as: nil) == 403)
            #expect(try await api.status(request, as: "wrong") == 401)
            #expect(try await api.status(request, as: "admin") == 200)
        }
    }

    @Test(arguments: [[:], ["Idempotency-Key": "k"]])
    func `a secret is shown once, and both tokens of a rotation work`(fields: [String: String])
        async throws
    {
        try await RunningAPI.run { api in
            api.cluster.close()
            let request = Request.post(
                "/v1/tokens", #"{"name":"next","user":"operator","role":"viewer"}"#, fields
            ).with(token: "bootstrap")
            let first = try await api.send(request)
            let second = try await api.send(request)
            let secret = try #require(try first.json()["secret"]?.string, "\(first.text)")
            #expect([first.status, second.status] == [201, 200])
            #expect(try second.json()["secret"] == nil)
            #expect(try second.json()["revision"] == first.json()["revision"])
            #expect(try first.json()["pending_node_ids"]?.strings == [Exchanges.emptyNode])
            let identity = try await api.send(.get("/v1/whoami").with(token: secret)).json()
            let shown = ["user", "role", "token_name"].map { identity[$0]?.string }
            #expect(shown == ["operator", "viewer", "next"])
            #expect(try await api.status(.get("/v1/cluster"), as: "operator") == 200)
            #expect(try await api.status(.delete("/v1/tokens/operator"), as: "admin") == 200)
            #expect(try await api.status(.get("/v1/cluster"), as: "operator") == 401)
            #expect(try await api.status(.get("/v1/cluster"), as: secret) == 200)
        }
    }

    @Test func `PUT replaces a user, PATCH keeps the rest, and bad fields are named`() async throws
    {
        try await RunningAPI.run { api in
            api.cluster.addUsers()
            let path = "/v1/users/app"
            func user() -> User? { api.cluster.published.view.state.access.users["app"] }
            _ = try await api.send(.put(path, #"{"passwords":["a","b","a"],"rules":["~k:*"]}"#))
            _ = try await api.send(.patch(path, #"{"role":"viewer"}"#))
            #expect(user()?.passwordHashes == ["a", "b"].map { SecretHash(hashing: $0.utf8) })
            #expect(user()?.role == .viewer && user()?.rules.first == "~k:*")
            _ = try await api.send(.put(path, "{}"))
            #expect(user()?.role == nil && user()?.passwordHashes == [])
            #expect(user()?.isEnabled == true && user()?.rules.contains("~k:*") == false)
            let faults: [(Request, String)] = [
                (.put(path, #"{"role":"root"}"#), "/role"),
                (.put(path, #"{"password_hashes":["x"]}"#), "/password_hashes/0"),
                (.put(path, #"{"passwords":["a"],"needs_password":false}"#), "/needs_password"),
                (.put(path, #"{"rules":["+get","+nothing"]}"#), "/rules/1"),
                (.put("/v1/users/bootstrap", "{}"), "reserved"),
                (.delete("/v1/users/default"), "cannot be removed"),
                (.post("/v1/tokens", #"{"name":"a/b","user":"app"}"#), "/name"),
                (
                    .post(
                        "/v1/tokens",
                        #"{"name":"a","user":"app","expires_at":"2001-01-01T00:00:00Z"}"#),
                    "/expires_at"
                ),
            ]
            for (request, hint) in faults {
                let reply = try await api.send(request)
                #expect(reply.status == 400 && reply.text.contains(hint), "\(reply.text)")
            }
            let high = #"{"name":"a","user":"viewer","role":"admin"}"#
            #expect(try await api.send(.post("/v1/tokens", high)).text.contains("role_too_high"))
        }
    }

    @Test(arguments: ["token", "user", "role", "expiry"])
    func `waits and streams end when their right does`(cause: String) async throws {
        try await RunningAPI.run { api in
            api.cluster.close()
            api.cluster.follow { $0.holdsJobs = true }
            let body = #"{"name":"t","user":"operator","expires_at":"2099-01-01T00:00:00Z"}"#
            let made = try await api.send(.post("/v1/tokens", body).with(token: "admin"))
            let secret = try made.json()["secret"]?.string
            async let stream = api.status(.get("/v1/events"), as: secret)
            async let wait = api.status(.post("/v1/nodes?wait=60s", Exchanges.joinBody), as: secret)
            async let other = api.status(.get("/v1/events"), as: "viewer")
            try await api.waitForMetrics("ember_http_streams 2", "ember_http_requests_suspended 1")
            let changes: [String: Request] = [
                "token": .delete("/v1/tokens/t"), "user": .delete("/v1/users/operator"),
                "role": .patch("/v1/users/operator", #"{"role":"none"}"#),
            ]
            if let change = changes[cause] {
                #expect(try await api.status(change, as: "admin") == 200)
            } else {
                api.cluster.publish { view in
                    var later = view
                    later.wallMilliseconds = .max - 1
                    return later
                }
            }
            let statuses = try await [stream, wait]
            #expect(statuses == [200, 401])
            try await api.waitForMetrics("ember_http_streams 1")
            #expect(try await api.status(.delete("/v1/tokens/viewer"), as: "admin") == 200)
            let last = try await other
            #expect(last == 200)
        }
    }

    @Test func `who revokes their own token gets the answer`() async throws {
        try await RunningAPI.run { api async throws in
            api.cluster.close()
            #expect(try await api.status(.delete("/v1/tokens/admin"), as: "admin") == 200)
            #expect(try await api.status(.get("/v1/whoami"), as: "admin") == 401)
        }
    }
}
