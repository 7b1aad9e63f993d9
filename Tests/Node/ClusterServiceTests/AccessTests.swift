import ClusterEngine
import ClusterService
import EmberCluster
import SecretHashing
import Testing

@Suite struct AccessTests {
    private static let ready = {
        var draft = ViewDraft.halfAssigned
        return draft
    }()

    private let control = ScriptedControl(ready)
    private let service: ClusterService
    private var gate: AccessGate { control.published.access }

    init() {
        service = ClusterService(control)
        control.published.access.configure(hasClusterSecret: true)
    }

    private func hash(_ secret: String) -> SecretHash { SecretHash(hashing: secret.utf8) }

    private func put(_ name: String, role: AccessRole?, password: String = "pw") async throws {
        try await service.changeUser(named: name) {
            $0.isEnabled = true
            $0.role = role
            $0.passwordHashes = [hash(password)]
        }.commit()
    }

    private func token(_ secret: String, role: AccessRole, expiresAt: Int64? = nil) -> Token {
        Token(
            name: secret, user: "ann", role: role, hash: hash(secret), createdAt: 0,
            createdBy: "ann", expiresAt: expiresAt)
    }

    private func check(_ name: String, _ password: String, from host: String = "h")
        -> Authentication
    {
        Authenticator(service).authenticate(user: name, password: password.utf8, from: host)
    }

    private func login(_ verdict: Authentication) -> Login? {
        if case .accepted(let login) = verdict { login } else { nil }
    }

    /// FIPS 180-2, appendix B.1.
    @Test func `the hash is SHA-256, and is not shown by accident`() {
        let hex = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
        #expect(hash("abc").hex == hex)
        #expect(SecretHash(hex: hex.uppercased()) == hash("abc"))
        #expect(SecretHash(hex: hex.dropLast()) == nil)
        #expect(hash("").hex.hasPrefix("e3b0c442"))
        let word = String(hash("abc").words[0])
        let shown = String(describing: AccessChange.createToken(token("abc", role: .admin)))
        #expect(shown.contains("<hash>") && !shown.contains(word))
    }

    @Test func `the plan for a user warns of its new rules`() async throws {
        let outcome = try await service.outcome(on: ChangeTerms(isDryRun: true)) {
            try await $0.changeUser(named: "app") { $0.rules = ["~app:*", "+@read", "+@write"] }
        }
        guard case .planned(let plan, _) = outcome else { throw ClusterError.internal("no plan") }
        #expect(plan.warnings == [.userCannotFindNodes, .userErasesAllKeys])
    }

    @Test func `a password is accepted while its user has it and is on`() async throws {
        try await put("ann", role: .viewer)
        let ann = try #require(login(check("ann", "pw")))
        #expect(ann.principal == Principal(name: "ann", role: .viewer))
        #expect([check("ann", "wrong"), check("bob", "pw")] == [.refused, .refused])
        try await put("ann", role: .admin)
        #expect(gate.table.renewed(ann)?.principal.role == .admin)
        try await put("ann", role: .admin, password: "new")
        #expect(gate.table.renewed(ann) == nil)
        try await service.changeUser(named: "ann") { $0.isEnabled = false }.commit()
        #expect(check("ann", "new") == .refused)
    }

    @Test func `a token has at most the role of its user, and goes with that user`() async throws {
        try await put("ann", role: .operator)
        let tokens = [token("high", role: .admin), token("low", role: .viewer)]
        control.publish { draft in
            for each in tokens { draft.apply(.changeAccess(.createToken(each))) }
        }
        let roles = ["high", "low", "none"].map {
            login(Authenticator(service).authenticate(token: $0.utf8, from: "h"))?.principal.role
        }
        #expect(roles == [.operator, .viewer, nil])
        #expect(login(check("ann", "high"))?.principal.role == .operator)
        // As a password it would bring all the rules of its user.
        #expect(check("ann", "low") == .refused)
        #expect(check("bob", "high") == .refused)
        #expect(try await service.deleteUsers(["ann", "bob", "ann"]).commit().count == 1)
        #expect(service.view.state.access.tokens.isEmpty)
    }

    @Test func `a token ends at its expiry, also for those who have logged in`() async throws {
        try await put("ann", role: .admin)
        let now = ScriptedControl.wallTime
        let tokens = [
            token("old", role: .admin, expiresAt: now),
            token("new", role: .admin, expiresAt: now + 1),
        ]
        control.publish { draft in
            for each in tokens { draft.apply(.changeAccess(.createToken(each))) }
        }
        #expect(Authenticator(service).authenticate(token: "old".utf8, from: "h") == .refused)
        let held = try #require(
            login(Authenticator(service).authenticate(token: "new".utf8, from: "h")))
        var view = service.view
        var generation = gate.generation
        view.wallMilliseconds = now + 1
        control.published.publish(view, at: control.now())
        #expect(gate.generation > generation && gate.table.renewed(held) == nil)
        generation = gate.generation
        control.published.publish(view, at: control.now())
        #expect(gate.generation == generation)
    }

    @Test func `a bootstrap token turns default off, and the first user makes that last`()
        async throws
    {
        #expect(gate.table.anonymous?.principal == .anonymous)
        gate.setBootstrapTokens([hash("boot")])
        #expect(gate.table.anonymous == nil && check("default", "") == .refused)
        let admin = try #require(login(check("bootstrap", "boot")))
        #expect(admin.principal.role == .admin)
        try await put("ann", role: .admin)
        #expect(service.view.state.access.users["default"]?.isEnabled == false)
        gate.setBootstrapTokens(nil)
        #expect(gate.table.anonymous == nil && gate.table.renewed(admin) == nil)
        try await service.changeUser(named: "default") { $0.isEnabled = true }.commit()
        #expect(gate.table.anonymous?.principal == Principal(name: "default", role: nil))
    }

    @Test func `an open default with restricted rules is an admin only on request`() async throws {
        var fields = UserFields()
        fields.rules = ["+ping"]
        try await service.setUser(named: "default", to: fields, isReplacing: false).commit()
        #expect(gate.table.anonymous?.principal == Principal(name: "default", role: nil))
        fields.role = .some(.admin)
        try await service.setUser(named: "default", to: fields, isReplacing: false).commit()
        #expect(gate.table.anonymous?.principal.role == .admin)
    }

    @Test func `ten failures throttle one user at one host, and never a valid token`()
        async throws
    {
        try await put("ann", role: .admin)
        try await put("bob", role: .admin)
        gate.setBootstrapTokens([hash("boot")])
        for _ in 0..<10 {
            #expect(check("ann", "guess") == .refused)
            #expect(Authenticator(service).authenticate(token: "guess".utf8, from: "h") == .refused)
        }
        let throttled = Authentication.throttled(retryAfter: .seconds(1))
        #expect(check("ann", "pw") == throttled)
        #expect(Authenticator(service).authenticate(token: "guess".utf8, from: "h") == throttled)
        #expect(login(Authenticator(service).authenticate(token: "boot".utf8, from: "h")) != nil)
        #expect(login(check("bob", "pw")) != nil && login(check("ann", "pw", from: "i")) != nil)
        // A flood of other names does not make the record go.
        for number in 0..<9_000 { _ = check("u\(number)", "guess") }
        #expect(check("ann", "pw") == throttled)
        control.advance(by: .seconds(1))
        #expect([check("ann", "guess"), check("ann", "guess")] == [.refused, throttled])
    }

    @Test func `the service refuses a caller without the role, or with a revoked login`()
        async throws
    {
        try await put("ann", role: .viewer)
        let ann = service.acting(
            for: Caller(try #require(login(check("ann", "pw"))), address: "h:1", action: "test"))
        let calls = control.calls
        let changes: [() async throws -> Void] = [
            { try await ann.addSlotsHere(slots(9_000, 9_000)) },
            { try await ann.meet(host: "10.0.0.9", respPort: 7_009) },
            { try await ann.withdrawJoin().commit() },
            { try await ann.transferLeadership(to: nil).commit() },
            { try await ann.removeNode(node(2)) },
        ]
        for change in changes {
            await #expect(throws: ClusterError.forbidden(needs: .operator)) { try await change() }
        }
        #expect(control.calls == calls)
        try await put("ann", role: .operator)
        try await changes[0]()
        await #expect(throws: ClusterError.forbidden(needs: .admin)) {
            try await ann.changeUser(named: "ann") { $0.role = .admin }.commit()
        }
        control.published.parseParameters { name, value in (name, value) }
        for name in ["maxmemory", "maxmemory-policy"] {
            await #expect(throws: ClusterError.forbidden(needs: .admin)) {
                try await ann.change(.configure(SettingsChange(parameters: [name: "1"]))).commit()
            }
        }
        try await service.deleteUsers(["ann"]).commit()
        await #expect(throws: ClusterError.unauthenticated) { try await changes[0]() }
    }

    @Test func `a change that meets another one is made on top of it`() async throws {
        try await put("ann", role: .viewer)
        var attempts = 0
        try await service.changeUser(named: "ann") { user in
            attempts += 1
            var other = user
            other.rules = ["+get"]
            if attempts == 1 { control.publish { $0.apply(.changeAccess(.setUsers([other]))) } }
            user.role = .admin
        }.commit()
        let ann = service.view.state.access.users["ann"]
        #expect(attempts == 2 && ann?.rules == ["+get"] && ann?.role == .admin)
    }

    @Test func `users need a cluster secret, and a name that is free`() async throws {
        for name in ["", "a b", "é", "bootstrap", "node"] {
            await #expect(throws: ClusterError.self) { try await put(name, role: nil) }
        }
        gate.configure(hasClusterSecret: false)
        let error = await #expect(throws: ClusterError.self) { try await put("ann", role: nil) }
        let text = error.map(String.init(describing:)) ?? ""
        #expect(text.contains("--cluster-secret-file"))
        try await service.changeUser(named: "default") { $0.needsNoPassword = true }.commit()
        #expect(control.calls.isEmpty)
    }

    @Test func `a node does not open while it replays its log, or after its removal`()
        async throws
    {
        try await service.changeUser(named: "default") { $0.isEnabled = false }.commit()
        let closed = service.view
        var blank = Self.ready
        blank.state = ClusterState(id: blank.state.id)
        let restarted = PublishedState(view: blank.view)
        restarted.access.configure(hasClusterSecret: true)
        #expect(!restarted.access.table.isKnown && restarted.access.table.anonymous == nil)
        let replaying = ClusterView(
            selfID: closed.selfID, selfAddress: closed.selfAddress, boot: 2, state: blank.state,
            members: closed.members, raft: blank.view.raft, gossip: closed.gossip,
            localHealthScore: 0, remembered: closed.state)
        var alone = Self.ready
        alone.state = .singleNode(try #require(closed.selfNode))
        for (view, revision) in [
            (replaying, closed.state.access.revision),
            (Self.ready.view, closed.state.access.revision),
            (alone.view, 0),
        ] {
            restarted.publish(view, at: .zero)
            let table = restarted.access.table
            #expect(table.isKnown && table.anonymous == nil)
            #expect(table.user(named: "default")?.revision == revision)
        }
    }
}
