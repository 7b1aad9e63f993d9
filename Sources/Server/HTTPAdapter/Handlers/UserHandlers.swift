// `/v1/users` and `/v1/whoami`. No reply shows a password or its hash.

import APIDocuments
import AccessControl
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem

extension ControlHandlers {
    func getIdentity(_ request: HTTPRequest) throws(Problem) -> HTTPResponse {
        _ = try request.query()
        guard let login = request.login else { throw problem(.unauthenticated) }
        var credential = "none"
        var token: Token?
        if login.credential == .certificate { credential = "certificate" }
        if case .token(let hash) = login.credential {
            token = service.published.access.table.token(withHash: hash)
            credential = login.principal.name == User.bootstrapName ? "bootstrap_token" : "token"
        }
        let document = IdentityDocument(
            user: login.principal.name, role: login.principal.role.nameOrNone,
            credential: credential, token_name: token?.name,
            expires_at: token?.expiresAt.map { RFC3339.string(milliseconds: $0) })
        return try reply(document, from: localReading)
    }

    func listUsers(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        let query = try request.listQuery("consistency", "role")
        var users = service.users(in: reading.view.state)
        if let name = try query.text("role") {
            let role = try name.roleOrNone(at: "role")
            users.removeAll { $0.role != role }
        }
        let page = try request.page(of: users) { PageKey($0.name) }
        let document = UserListDocument(
            users: page.items.map { UserDocument($0) }, next_page_token: page.nextToken)
        return try reply(document, from: reading)
    }

    func getUser(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        _ = try request.query("consistency")
        let user = try user(named: request.parameter("name"), in: reading)
        return try reply(UserDocument(user), from: reading, taggedBy: user.revision)
    }

    func setUser(_ request: HTTPRequest) async throws -> Change {
        try await changeUser(request, isReplacing: true)
    }

    func updateUser(_ request: HTTPRequest) async throws -> Change {
        try await changeUser(request, isReplacing: false)
    }

    func deleteUser(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        return try await service.deleteUser(named: request.parameter("name")).replying(revocation)
    }

    func restoreUsers(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        let body = try request.json(UserRestoreRequestDocument.self)
        let backup = try body.snapshot.restoredState
        let change = try await service.restoreUsers(
            of: backup, wasClosed: body.was_closed ?? false,
            trusting: body.revive_credentials == true ? backup.access : AccessState())
        return change.replying { outcome in
            var result = ChangeResultDocument(pending_node_ids: outcome.pendingIDs)
            if !outcome.disabledUsers.isEmpty { result.disabled_users = outcome.disabledUsers }
            return try reply(result, from: localReading)
        }
    }

    /// The reply to a deletion. It names the nodes that have not applied it yet.
    func revocation(_ outcome: AccessOutcome) throws(Problem) -> HTTPResponse {
        try changeResult(pending: outcome.pendingIDs)
    }

    private func changeUser(_ request: HTTPRequest, isReplacing: Bool) async throws -> Change {
        _ = try request.query()
        let body = try request.json(UserRequestDocument.self)
        let name = try request.name(repeatedAs: body.name)
        let fields = try body.fields(in: service.view.lastKnown.state)
        let change = try await service.setUser(named: name, to: fields, isReplacing: isReplacing)
        return change.replying { outcome in
            let reading = localReading
            let user = try user(named: name, in: reading)
            var document = UserDocument(user)
            document.pending_node_ids = outcome.pendingIDs
            return try reply(
                document, status: outcome.count > 0 ? 201 : 200, from: reading,
                taggedBy: user.revision,
                headers: isReplacing
                    ? [("Location", "/v1/users/\(PercentCoding.encode(name))")] : [])
        }
    }

    func user(named name: String, in reading: Reading) throws(Problem) -> User {
        guard let user = service.user(named: name, in: reading.view.state) else {
            throw problem(.unknownUser(name))
        }
        return user
    }
}

extension UserRequestDocument {
    fileprivate func fields(in state: ClusterState) throws(Problem) -> UserFields {
        var fields = UserFields()
        if let role { fields.role = .some(try role.roleOrNone(at: "/role")) }
        fields.isEnabled = is_enabled
        fields.needsNoPassword = needs_password.map { !$0 }
        if passwords != nil || password_hashes != nil { fields.passwordHashes = try hashes }
        fields.keptPasswordCount = fields.passwordHashes == nil ? password_count : nil
        if needs_password == false, fields.passwordHashes?.isEmpty == false {
            throw Problem(fault: "cannot be false when passwords are set", at: "/needs_password")
        }
        do throws(RuleError) {
            try RuleSet.checkDatabases(of: (rules ?? []).map { Array($0.utf8) }, in: state)
            if let rules { fields.rules = try RuleSet(parsing: rules).rules }
        } catch {
            throw problem(error)
        }
        return fields
    }

    /// It names the position of the rule, and not its text, which may be a password.
    private func problem(_ error: RuleError) -> Problem {
        let rules = rules ?? []
        let marks: [Character?] = [">", "<", "#", "!"]
        if let position = rules.firstIndex(where: { marks.contains($0.first) }) {
            return Problem(
                fault: "must not be a password; use the field passwords or password_hashes",
                at: "/rules/\(position)")
        }
        guard let position = rules.firstIndex(of: error.rule) else {
            return Problem(
                fault: "contains an invalid rule: \(error.reason.rawValue)", at: "/rules")
        }
        return Problem(fault: "is invalid: \(error.reason.rawValue)", at: "/rules/\(position)")
    }

    private var hashes: [SecretHash] {
        get throws(Problem) {
            var hashes: [SecretHash] = []
            for (position, password) in (passwords ?? []).enumerated() {
                hashes.append(try SecretHash(password: password, at: "/passwords/\(position)"))
            }
            for (position, text) in (password_hashes ?? []).enumerated() {
                hashes.append(try SecretHash(digits: text, at: "/password_hashes/\(position)"))
            }
            var seen = Set<SecretHash>()
            return hashes.filter { seen.insert($0).inserted }
        }
    }
}

extension HTTPRequest {
    /// The name in the path. A body that was read with `GET` has it too, and must not differ.
    func name(repeatedAs inBody: String?) throws(Problem) -> String {
        let name = parameter("name")
        guard inBody == nil || inBody == name else {
            throw Problem(fault: "must match the name in the path, or be omitted", at: "/name")
        }
        return name
    }
}

extension AccessOutcome {
    var pendingIDs: [String] { pending.map(\.description) }
}

extension String {
    fileprivate func roleOrNone(at location: String) throws(Problem) -> AccessRole? {
        if let role = AccessRole.allCases.first(where: { $0.name == self }) { return role }
        guard self == "none" else {
            throw Problem(fault: "must be one of none, viewer, operator, admin", at: location)
        }
        return nil
    }
}
