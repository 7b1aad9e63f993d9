import ClusterService
import ClusterEngine
import EmberCluster
import SecretHashing

extension StubCluster {
    /// Makes a user for each role, and one without. Each has a token, and the name of both is also
    /// the secret. `default` stays as it is.
    func addUsers() {
        published.access.configure(hasClusterSecret: true)
        for role in [nil] + AccessRole.allCases {
            var user = User(name: role?.name ?? "none")
            user.isEnabled = true
            user.role = role
            apply(.changeAccess(.setUsers([user])))
            let token = Token(
                name: user.name, user: user.name, role: role ?? .viewer,
                hash: SecretHash(hashing: user.name.utf8), createdAt: Self.created,
                createdBy: "bootstrap", expiresAt: nil)
            apply(.changeAccess(.createToken(token)))
        }
    }

    /// The same, and clients without credentials are refused.
    func close() {
        addUsers()
        published.access.setBootstrapTokens([SecretHash(hashing: "bootstrap".utf8)])
    }
}

extension Exchanges {
    static let access: [Exchange] = {
        let user = "/v1/users/viewer"
        let token = "/v1/tokens/viewer"
        let role = #"{"role":"operator"}"#
        let stale = ["If-Match": "\"1\""]
        let new = #"{"name":"ci","user":"operator","expires_at":"2099-01-01T00:00:00Z"}"#
        let application = #"{"passwords":["pw"],"rules":["~app:*","+@read"]}"#
        let rows: [(String, Int, Request)] = [
            ("getIdentity", 200, .get("/v1/whoami")),
            ("listUsers", 200, .get("/v1/users?role=admin")),
            ("listUsers", 304, .get("/v1/users", ["If-None-Match": "*"])),
            ("getUser", 200, .get(user)), ("getUser", 404, .get("/v1/users/nobody")),
            ("getUser", 304, .get(user, ["If-None-Match": "*"])),
            ("setUser", 200, .put(user, role)),
            ("setUser", 201, .put("/v1/users/app", application)),
            ("setUser", 412, .put(user, role, stale)),
            ("updateUser", 200, .patch(user, role)),
            ("updateUser", 404, .patch("/v1/users/nobody", role)),
            ("updateUser", 412, .patch(user, role, stale)),
            ("deleteUser", 200, .delete(user)), ("deleteUser", 404, .delete("/v1/users/nobody")),
            ("deleteUser", 412, .delete(user, stale)),
            ("listTokens", 200, .get("/v1/tokens?user=admin")),
            ("listTokens", 304, .get("/v1/tokens", ["If-None-Match": "*"])),
            ("getToken", 200, .get(token)), ("getToken", 404, .get("/v1/tokens/nothing")),
            ("getToken", 304, .get(token, ["If-None-Match": "*"])),
            ("createToken", 201, .post("/v1/tokens", new)),
            ("createToken", 200, .post("/v1/tokens?dry_run=true", new)),
            ("createToken", 404, .post("/v1/tokens", #"{"name":"ci","user":"nobody"}"#)),
            ("createToken", 412, .post("/v1/tokens", new, stale)),
            ("createToken", 422, .post("/v1/tokens", #"{"name":"admin","user":"viewer"}"#)),
            ("deleteToken", 200, .delete(token)),
            ("deleteToken", 404, .delete("/v1/tokens/nothing")),
            ("deleteToken", 412, .delete(token, stale)),
        ]
        let refused: [(String, Request)] = [
            ("setUser", .put(user, role)), ("updateUser", .patch(user, role)),
            ("deleteUser", .delete(user)), ("deleteToken", .delete(token)),
        ]
        return rows.map { Exchange($0, $1, $2) { $0.addUsers() } }
            + refused.map { operation, request in
                Exchange(operation, 422, request) { cluster in
                    cluster.addUsers()
                    cluster.follow { $0.refusal = .blocked([]) }
                }
            } + passwords
    }()

    static let oldPassword = SecretHash(hashing: "old".utf8)
    static let newPassword = SecretHash(hashing: "new".utf8)

    /// Also makes the user `shop`, with ``oldPassword`` and ``newPassword``.
    @Sendable static func addShop(_ cluster: StubCluster) {
        cluster.addUsers()
        var user = User(name: "shop")
        user.isEnabled = true
        user.passwordHashes = [oldPassword, newPassword]
        cluster.apply(.changeAccess(.setUsers([user])))
    }

    private static let passwords: [Exchange] = {
        let list = "/v1/users/shop/passwords"
        let unknown = "/v1/users/nobody/passwords"
        let id = oldPassword.passwordID(of: "shop", key: "")
        let one = "\(list)/\(id)"
        let others = "\(list)?keep=\(id)"
        let body = #"{"password":"third"}"#
        let stale = ["If-Match": "\"1\""]
        let rows: [(String, Int, Request)] = [
            ("listPasswords", 200, .get(list)), ("listPasswords", 404, .get(unknown)),
            ("listPasswords", 304, .get(list, ["If-None-Match": "*"])),
            ("getPassword", 200, .get(one)), ("getPassword", 404, .get(list + "/0")),
            ("getPassword", 304, .get(one, ["If-None-Match": "*"])),
            ("createPassword", 201, .post(list, body)),
            ("createPassword", 200, .post(list, #"{"password_hash":"\#(oldPassword.hex)"}"#)),
            ("createPassword", 400, .post(list, "{}")),
            ("createPassword", 404, .post(unknown, body)),
            ("createPassword", 412, .post(list, body, stale)),
            ("deletePassword", 200, .delete(one)), ("deletePassword", 404, .delete(list + "/0")),
            ("deletePassword", 412, .delete(one, stale)),
            ("deleteOtherPasswords", 200, .delete(others)),
            ("deleteOtherPasswords", 400, .delete(list)),
            ("deleteOtherPasswords", 404, .delete(list + "?keep=0")),
            ("deleteOtherPasswords", 412, .delete(others, stale)),
        ]
        let refused: [(String, Request)] = [
            ("createPassword", .post(list, body)), ("deletePassword", .delete(one)),
            ("deleteOtherPasswords", .delete(others)),
        ]
        return rows.map { Exchange($0, $1, $2, setUp: addShop) }
            + refused.map { operation, request in
                Exchange(operation, 422, request) { cluster in
                    addShop(cluster)
                    cluster.follow { $0.refusal = .blocked([]) }
                }
            }
    }()
}
