// `/v1/users/{name}/passwords`. A reply names a password by its id, and never shows its hash.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import SecretHashing

extension ControlHandlers {
    func listPasswords(_ request: HTTPRequest) async throws(Problem) -> HTTPResponse {
        _ = try request.listQuery()
        let reading = localReading
        let user = try user(named: request.parameter("name"), in: reading)
        let page = try request.page(of: user.passwordHashes.indices) { PageKey(UInt64($0)) }
        let logins = await service.passwordLogins(of: user, in: reading.view)
        let passwords = page.items.map { position in
            var password = document(of: user.passwordHashes[position], of: user)
            password.connection_count = logins.counts[position]
            return password
        }
        let list = PasswordListDocument(
            passwords: passwords, unreported_node_ids: logins.unreported.map(\.description),
            next_page_token: page.nextToken)
        return try reply(list, from: reading)
    }

    func getPassword(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        _ = try request.query("consistency")
        let user = try user(named: request.parameter("name"), in: reading)
        guard let hash = service.password(withID: request.parameter("id"), of: user) else {
            throw missingPassword
        }
        return try reply(document(of: hash, of: user), from: reading, taggedBy: user.revision)
    }

    func createPassword(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        let name = request.parameter("name")
        let hash = try request.json(PasswordRequestDocument.self).hash
        return try await service.addPassword(hash, to: name).replying { outcome in
            let reading = localReading
            let user = try user(named: name, in: reading)
            guard user.passwordHashes.contains(hash) else { throw missingPassword }
            var password = document(of: hash, of: user)
            password.pending_node_ids = outcome.pendingIDs
            let location = "/v1/users/\(PercentCoding.encode(name))/passwords/\(password.id)"
            return try reply(
                password, status: outcome.count > 0 ? 201 : 200, from: reading,
                headers: [("Location", location)])
        }
    }

    func deletePassword(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        return try await remove(.only(id: request.parameter("id")), by: request)
    }

    func deleteOtherPasswords(_ request: HTTPRequest) async throws -> Change {
        guard let id = try request.query("keep").text("keep"), !id.isEmpty else {
            throw Problem(parameter: "keep", "is required, and is the ID of the password to keep")
        }
        return try await remove(.allExcept(id: id), by: request)
    }

    private func remove(_ removal: PasswordRemoval, by request: HTTPRequest) async throws -> Change
    {
        try await service.removePasswords(removal, of: request.parameter("name")).replying {
            guard let outcome = $0 else { throw missingPassword }
            return try revocation(outcome)
        }
    }

    private func document(of hash: SecretHash, of user: User) -> PasswordDocument {
        PasswordDocument(id: service.id(ofPassword: hash, of: user.name), user: user.name)
    }

    /// It does not repeat the id, because somebody may have sent the password in its place.
    private var missingPassword: Problem {
        missing(
            """
            The user has no password with this ID. List the user's passwords to get their IDs, \
            which change when the cluster secret is rotated.
            """)
    }
}

extension PasswordRequestDocument {
    fileprivate var hash: SecretHash {
        get throws(Problem) {
            switch (password, password_hash) {
            case (let password?, nil): return try SecretHash(password: password, at: "/password")
            case (nil, let digits?): return try SecretHash(digits: digits, at: "/password_hash")
            case (nil, nil), (_?, _?):
                throw Problem(fault: "must have either password or password_hash", at: "")
            }
        }
    }
}

extension SecretHash {
    init(password: String, at pointer: String) throws(Problem) {
        guard !password.isEmpty else { throw Problem(fault: "must not be empty", at: pointer) }
        self.init(hashing: password.utf8)
    }

    init(digits: String, at pointer: String) throws(Problem) {
        guard let hash = SecretHash(hex: digits) else {
            throw Problem(fault: "must be 64 hexadecimal digits", at: pointer)
        }
        self = hash
    }
}
