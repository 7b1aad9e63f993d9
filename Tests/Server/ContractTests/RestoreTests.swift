import ClusterEngine
import ClusterService
import EmberCluster
import SecretHashing
import Synchronization
import Testing

/// The rules of uploads and of restored users. The stub has three keys, in slot 5061.
@Suite(.serialized) struct RestoreTests {
    private static func upload(
        _ name: String = "monday", _ fields: String = "", merges: Bool = false
    ) -> Request {
        .post(
            "/v1/imports",
            #"{"upload":{"name":"\#(name)","byte_count":10,"key_count":100\#(fields)},"#
                + #""merge":\#(merges)}"#)
    }

    private func withFormedCluster(_ body: (RunningAPI) async throws -> Void) async throws {
        try await RunningAPI.run { api in
            Exchanges.prepare(api.cluster)
            api.cluster.follow { $0.holdsJobs = true }
            try await body(api)
        }
    }

    /// The blocker of the dry run must also refuse the request.
    private func expect(
        _ request: Request, blockedBy code: String?, warnings: [String] = [], at api: RunningAPI,
        _ location: SourceLocation = #_sourceLocation
    ) async throws {
        var dryRun = request
        dryRun.target += "?dry_run"
        let plan = try await api.send(dryRun).json()
        #expect(plan["blockers"]?.array != nil, "\(plan)", sourceLocation: location)
        #expect(plan["blockers"]?.array?.first?["code"]?.string == code, sourceLocation: location)
        let shown = plan["warnings"]?.strings ?? []
        // The other nodes of the stub do not say how many connections a restore of users closes.
        let isUncertain = plan["closed_connections"]?["unreported_node_ids"]?[0] != nil
        let warnings = warnings + (isUncertain ? ["did not respond"] : [])
        #expect(shown.elementsEqual(warnings) { $0.contains($1) }, sourceLocation: location)
        let reply = try await api.send(request)
        #expect((reply.status < 300) == (code == nil), "\(reply.text)", sourceLocation: location)
    }

    // MARK: Uploads

    @Test func `an upload needs empty slots, unless it merges`() async throws {
        try await withFormedCluster { api in
            try await expect(Self.upload(), blockedBy: "holds_keys", at: api)
            try await expect(
                Self.upload("a", #","slots":[5061]"#), blockedBy: "holds_keys", at: api)
            try await expect(Self.upload("a", #","slots":["0-5060"]"#), blockedBy: nil, at: api)
        }
        try await withFormedCluster { api in
            try await expect(
                Self.upload(merges: true), blockedBy: nil, warnings: ["already contain 3 keys"],
                at: api)
        }
    }

    @Test(arguments: [false, true])
    func `only the upload that has filled an empty cluster may be repeated`(merged: Bool)
        async throws
    {
        try await RunningAPI.run { api in
            Exchanges.startUpload(in: api.cluster, at: 1, merges: merged)
            let same = Self.upload("monday", #","close_slots":false"#)
            try await expect(same, blockedBy: nil, warnings: ["resumes"], at: api)
            #expect(api.cluster.published.view.state.jobs.count == 1)
            try await expect(Self.upload("tuesday"), blockedBy: "conflicting_operation", at: api)
            api.cluster.apply(.endJob(Exchanges.job, .failed(.noLeader), at: StubCluster.created))
            try await expect(Self.upload("tuesday"), blockedBy: "holds_keys", at: api)
            // The slots were open, so a restore that closes them cannot trust their keys.
            try await expect(Self.upload(), blockedBy: "holds_keys", at: api)
            try await expect(
                same, blockedBy: merged ? "holds_keys" : nil,
                warnings: merged ? [] : ["will be loaded again"], at: api)
        }
    }

    @Test func `an upload that has succeeded is not repeated`() async throws {
        try await RunningAPI.run { api in
            Exchanges.startUpload(in: api.cluster)
            api.cluster.apply(.endJob(Exchanges.job, .succeeded, at: StubCluster.created))
            try await expect(Self.upload(), blockedBy: "holds_keys", at: api)
            #expect(try await api.send(Self.upload()).text.contains("already imported this"))
        }
    }

    @Test(arguments: [(1_000, nil), (1_001, "no_memory")] as [(Int, String?)])
    func `the keys of a shard may take all its memory, and no more`(size: Int, code: String?)
        async throws
    {
        try await withFormedCluster { api in
            api.uploads.info.withLock { $0 = "maxmemory:1000" }
            let sizes = (0..<HashSlot.count).map { $0 == 9_000 ? "\(size)" : "0" }
            let fields = #","slots":[9000],"slot_byte_counts":[\#(sizes.joined(separator: ","))]"#
            try await expect(Self.upload("a", fields), blockedBy: code, at: api)
        }
    }

    @Test func `a cache evicts for an upload only if that is allowed, and no other keys`()
        async throws
    {
        try await withFormedCluster { api in
            api.uploads.info.withLock { $0 = "maxmemory:1\nmaxmemory_policy:allkeys-lru" }
            func upload(to slot: Int, evicts: Bool) -> Request {
                .post(
                    "/v1/imports",
                    #"{"upload":{"name":"a","byte_count":10,"key_count":1,"#
                        + #""slots":[\#(slot)]},"allow_eviction":\#(evicts)}"#
                )
            }
            // Only the primary of the first slot has other keys.
            try await expect(upload(to: 5_000, evicts: true), blockedBy: "no_memory", at: api)
            try await expect(upload(to: 9_000, evicts: false), blockedBy: "no_memory", at: api)
            try await expect(
                upload(to: 9_000, evicts: true), blockedBy: nil, warnings: ["would evict"], at: api)
        }
    }

    @Test(arguments: [(1_000, nil), (1_001, "no_memory"), (nil, "no_memory")] as [(Int?, String?)])
    func `a volatile cache needs room for the keys without an expiry time`(
        persistent: Int?, code: String?
    ) async throws {
        try await withFormedCluster { api in
            api.uploads.info.withLock { $0 = "maxmemory:1000\nmaxmemory_policy:volatile-lru" }
            let field = persistent.map {
                #","slot_persistent_byte_counts":\#(Array(repeating: $0, count: HashSlot.count))"#
            }
            let body =
                #"{"allow_eviction":true,"upload":{"name":"a","byte_count":5000,"key_count":9,"#
                + #""slots":[9000]\#(field ?? "")}}"#
            try await expect(
                .post("/v1/imports", body), blockedBy: code,
                warnings: code == nil ? ["would evict"] : [], at: api)
        }
    }

    @Test func `a dry run plans under the settings that it is given`() async throws {
        try await withFormedCluster { api in
            let body =
                #"{"upload":{"name":"a","byte_count":10,"key_count":1,"slots":[9000]},"#
                + #""settings":{"durability":"sync"}}"#
            let plan = try await api.send(.post("/v1/imports?dry_run", body)).json()
            #expect(plan["blockers"]?.array?.first?["code"]?.string == "no_candidate")
            #expect(try await api.send(.post("/v1/imports", body)).status == 400)
        }
    }

    @Test func `an upload needs primaries that answer and take writes`() async throws {
        let request = Self.upload("a", #","slots":["0-99"]"#)
        try await withFormedCluster { api in
            api.cluster.follow { $0.reportedSlots = SlotSet() }
            #expect(try await api.send(request).status == 503)
            api.cluster.follow { $0.reportedSlots = .all }
            api.uploads.info.withLock { $0 = nil }
            try await expect(request, blockedBy: "node_unreachable", at: api)
            api.cluster.apply(.configure(SettingsChange(\.durability, .sync)))
            try await expect(request, blockedBy: "no_candidate", at: api)
        }
        try await RunningAPI.run { api in
            try await expect(request, blockedBy: "slot_unassigned", at: api)
        }
    }

    @Test func `pieces are taken in order, and within the announced size`() async throws {
        try await RunningAPI.run { api in
            Exchanges.startUpload(in: api.cluster)
            for (bytes, offset, next) in [("ab", 0, 2), ("ab", 0, 2), ("x", 5, 2), ("cd", 2, 4)] {
                let reply = try await api.send(Exchanges.piece(bytes, at: offset)).json()
                #expect(reply["import"]?["next_offset"]?.integer == Int64(next))
            }
            #expect(try await api.send(Exchanges.piece("1234567", at: 4)).status == 400)
            var text = Exchanges.piece("e", at: 4)
            text.fields["Content-Type"] = "text/plain"
            #expect(try await api.send(text).text.contains("application/octet-stream"))
            var huge = Exchanges.piece("", at: 4)
            huge.body = nil
            huge.fields["Content-Length"] = "\((2 << 20) + 1)"
            #expect(try await api.send(huge).status == 413)
            #expect(api.uploads.bytes == Array("abcd".utf8))
        }
    }

    // MARK: Users

    private static func user(_ name: String, _ role: AccessRole?, isOpen: Bool = false) -> User {
        var user = User(name: name)
        user.isEnabled = true
        user.role = role
        user.needsNoPassword = isOpen
        return user
    }

    private static func token(_ name: String, secret: String) -> Token {
        Token(
            name: name, user: name, role: .admin, hash: SecretHash(hashing: secret.utf8),
            createdAt: 0, createdBy: "bootstrap", expiresAt: nil)
    }

    private func status(of token: String?, at api: RunningAPI) async throws -> Int {
        let fields = token.map { ["Authorization": "Bearer \($0)"] } ?? [:]
        return try await api.send(.get("/v1/users", fields)).status
    }

    @Test func `users need a cluster secret, and so does a backup that was only closed`()
        async throws
    {
        try await withFormedCluster { api in
            for request in [
                Exchanges.restoreUsers([Self.user("app", nil)]),
                Exchanges.restoreUsers([], wasClosed: true),
            ] {
                try await expect(request, blockedBy: "no_cluster_secret", at: api)
            }
            try await expect(Exchanges.restoreUsers([]), blockedBy: nil, at: api)
        }
    }

    @Test func `the backup of a closed cluster closes this one, but not for its operator`()
        async throws
    {
        try await RunningAPI.run { api in
            api.cluster.addUsers()
            var request = Exchanges.restoreUsers([], wasClosed: true)
            try await expect(request, blockedBy: "locks_out", at: api)
            #expect(try await status(of: nil, at: api) == 200)
            request.fields["Authorization"] = "Bearer admin"
            try await expect(request, blockedBy: nil, at: api)
            #expect(try await status(of: nil, at: api) == 401)
            #expect(try await status(of: "admin", at: api) == 200)
        }
    }

    @Test func `the backup of an open cluster does not open this one`() async throws {
        try await RunningAPI.run { api in
            api.cluster.close()
            var request = Exchanges.restoreUsers(
                [Self.user("default", .admin, isOpen: true), Self.user("old", .admin)],
                [Self.token("old", secret: "kept")])
            request.fields["Authorization"] = "Bearer bootstrap"
            let warnings = [
                "unauthenticated access",
                "creates these users: old (admin)", "creates these tokens: old (admin)",
            ]
            try await expect(request, blockedBy: nil, warnings: warnings, at: api)
            #expect(try await status(of: nil, at: api) == 401)
            #expect(try await status(of: "kept", at: api) == 200)
        }
    }

    @Test func `by default a missing user comes back disabled, and without its token`() async throws
    {
        try await RunningAPI.run { api in
            api.cluster.close()
            var request = Exchanges.restoreUsers(
                [Self.user("old", .admin)], [Self.token("old", secret: "revoked")], revives: false)
            request.fields["Authorization"] = "Bearer admin"
            var dryRun = request
            dryRun.target += "?dry_run"
            let warnings = try await api.send(dryRun).json()["warnings"]?.strings ?? []
            let expected = [
                "old (admin); enable each", "since: old; create new tokens", "did not respond",
            ]
            #expect(warnings.elementsEqual(expected) { $0.contains($1) }, "\(warnings)")
            #expect(try await api.send(request).json()["disabled_users"]?.strings == ["old"])
            let access = api.cluster.published.view.state.access
            #expect(access.users["old"]?.isEnabled == false && access.tokens["old"] == nil)
            #expect(try await status(of: "revoked", at: api) == 401)
        }
    }

    @Test func `by default a present user gets no former right, and keeps its token`() async throws
    {
        try await RunningAPI.run { api in
            api.cluster.close()
            let before = api.cluster.published.view.state.access
            var request = Exchanges.restoreUsers(
                [Self.user("admin", .viewer), Self.user("viewer", .admin, isOpen: true)],
                [Self.token("viewer", secret: "former")], revives: false)
            request.fields["Authorization"] = "Bearer admin"
            let warnings = ["the backup's: admin, viewer;", "not restored"]
            try await expect(request, blockedBy: nil, warnings: warnings, at: api)
            #expect(api.cluster.published.view.state.access == before)
        }
    }

    @Test func `the former password of default closes an open cluster, but does not log in`()
        async throws
    {
        try await RunningAPI.run { api in
            api.cluster.addUsers()
            var anybody = Self.user("default", .admin)
            anybody.passwordHashes = [SecretHash(hashing: "former".utf8)]
            var request = Exchanges.restoreUsers([anybody], wasClosed: true, revives: false)
            let refusal = try await api.send(request)
            #expect(refusal.text.contains("locks_out"))
            request.fields["Authorization"] = "Bearer admin"
            #expect(try await api.send(request).json()["disabled_users"]?.strings == ["default"])
            #expect(api.cluster.published.view.state.access.users["default"]?.isEnabled == false)
            #expect(try await status(of: nil, at: api) == 401)
        }
    }

    @Test func `the plan names the users that are replaced`() async throws {
        try await RunningAPI.run { api in
            api.cluster.close()
            var request = Exchanges.restoreUsers([Self.user("viewer", .operator)])
            request.fields["Authorization"] = "Bearer admin"
            try await expect(request, blockedBy: nil, warnings: ["replaced: viewer"], at: api)
        }
    }

    @Test func `the plan warns that users of slots can use every database`() async throws {
        try await RunningAPI.run { api in
            api.cluster.close()
            api.cluster.chooseDatabases()
            let app = Self.user("app", nil)
            for (users, warnings) in [([], []), ([app], ["db=0", "these users: app (no role)"])] {
                var request = Exchanges.restoreUsers(users)
                request.fields["Authorization"] = "Bearer admin"
                try await expect(request, blockedBy: nil, warnings: warnings, at: api)
            }
        }
    }

    @Test func `the operator keeps token and role`() async throws {
        try await RunningAPI.run { api in
            api.cluster.close()
            for (role, code) in [(AccessRole.viewer, "locks_out"), (.admin, nil)] {
                var request = Exchanges.restoreUsers(
                    [Self.user("admin", role)], [Self.token("admin", secret: "former")])
                request.fields["Authorization"] = "Bearer admin"
                try await expect(
                    request, blockedBy: code, warnings: code == nil ? ["is skipped"] : [], at: api)
            }
            #expect(try await status(of: "admin", at: api) == 200)
            #expect(try await status(of: "former", at: api) == 401)
        }
    }
}
