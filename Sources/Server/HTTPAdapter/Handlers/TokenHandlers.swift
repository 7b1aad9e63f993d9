// `/v1/tokens`. A secret is drawn here and stands in one reply; the service gets only its hash.

import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer
import HostSystem
import SecretHashing

extension ControlHandlers {
    func listTokens(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        let user = try request.listQuery("consistency", "user").text("user")
        let tokens = reading.view.state.access.tokens.filter { user.admits(name: $0.user) }
        let page = try request.page(of: tokens) { PageKey($0.name) }
        let list = TokenListDocument(
            tokens: page.items.map { document(of: $0) }, next_page_token: page.nextToken)
        return try reply(list, from: reading)
    }

    func getToken(_ request: HTTPRequest, _ reading: Reading) throws(Problem) -> HTTPResponse {
        _ = try request.query("consistency")
        let token = try token(named: request.parameter("name"), in: reading)
        return try reply(document(of: token), from: reading, taggedBy: token.revision)
    }

    func createToken(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        let body = try request.json(TokenRequestDocument.self)
        let secret = Secrets.newToken()
        let tokenRequest = TokenRequest(
            name: body.name, user: body.user,
            role: try body.role?.choice(\AccessRole.name, at: "/role"),
            expiresAt: try body.expiry, hash: SecretHash(hashing: secret.utf8))
        return try await service.createToken(tokenRequest).replying { outcome in
            let reading = localReading
            let token = try token(named: body.name, in: reading)
            let isNew = token.hash == tokenRequest.hash
            var created = document(of: token)
            created.secret = isNew ? secret : nil
            created.pending_node_ids = outcome.pendingIDs
            return try reply(
                created, status: isNew ? 201 : 200, from: reading,
                headers: [("Location", "/v1/tokens/\(token.name)"), ("Cache-Control", "no-store")])
        }
    }

    func deleteToken(_ request: HTTPRequest) async throws -> Change {
        _ = try request.query()
        return try await service.deleteToken(named: request.parameter("name")).replying { outcome in
            guard let outcome else { throw missingToken }
            return try revocation(outcome)
        }
    }

    private func token(named name: String, in reading: Reading) throws(Problem) -> Token {
        guard let token = reading.view.state.access.tokens[name] else { throw missingToken }
        return token
    }

    private func document(of token: Token) -> TokenDocument {
        TokenDocument(token, at: service.wallMilliseconds())
    }

    private var missingToken: Problem {
        missing("Token not found; 'emberctl token list' (GET /v1/tokens) lists the tokens.")
    }
}

extension TokenRequestDocument {
    fileprivate var expiry: Int64? {
        get throws(Problem) {
            try expires_at?.time(at: "/expires_at")
        }
    }
}
