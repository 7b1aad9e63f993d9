import ClusterEngine
import ClusterService
import EmberCluster
import SecretHashing
import Testing

/// A rotation through the API, and the previews of changes that close connections.
@Suite(.serialized) struct PasswordTests {
    private let user = "/v1/users/shop"
    private let list = "/v1/users/shop/passwords"

    private func withShop(_ body: (RunningAPI) async throws -> Void) async throws {
        try await RunningAPI.run { api in
            Exchanges.addShop(api.cluster)
            try await body(api)
        }
    }

    private func hashes(at api: RunningAPI) -> [SecretHash]? {
        api.cluster.published.view.state.access.users["shop"]?.passwordHashes
    }

    private func ids(at api: RunningAPI) async throws -> [String] {
        try await api.send(.get(list)).json()["passwords"]?.array?.compactMap { $0["id"]?.string }
            ?? []
    }

    @Test func `a rotation needs no old password, and the last password stays`() async throws {
        try await withShop { api in
            let added = try await api.send(.post(list, #"{"password":"third"}"#)).json()
            #expect(try await api.send(.post(list, #"{"password":""}"#)).status == 400)
            let id = try #require(added["id"]?.string)
            let listed = try await api.send(.get(list)).json()
            #expect(listed["passwords"]?[2]?["id"]?.string == id)
            let counts = listed["passwords"]?.array?.map { $0["connection_count"]?.integer }
            #expect(counts == [6, 0, 0])
            #expect(listed["unreported_node_ids"]?.array?.count == 3)

            let first = try #require(try await ids(at: api).first)
            #expect(try await api.send(.delete("\(list)/\(first)")).status == 200)
            let third = SecretHash(hashing: "third".utf8)
            #expect(hashes(at: api) == [Exchanges.newPassword, third])
            #expect(try await api.send(.delete("\(list)?keep=\(first)")).status == 404)
            #expect(try await api.send(.delete("\(list)?keep=\(id)")).status == 200)

            for (query, status) in [("?dry_run", 200), ("", 422)] {
                let reply = try await api.send(.delete("\(list)/\(id)\(query)"))
                #expect(reply.status == status)
                #expect(try reply.json()["blockers"]?[0]?["code"]?.string == "locks_out")
            }
            #expect(hashes(at: api) == [third])
        }
    }

    @Test func `an id depends on the cluster secret, and each accepted secret finds it`()
        async throws
    {
        try await withShop { api in
            api.cluster.published.access.setImportPasswords(["first"])
            let former = try await ids(at: api)
            api.cluster.published.access.setImportPasswords(["second", "first"])
            // A change of the user makes sure that the node prepares a new reply.
            #expect(try await api.send(.patch(user, #"{"role":"viewer"}"#)).status == 200)
            let present = try await ids(at: api)
            #expect(Set(former + present).count == 4)
            #expect(!Exchanges.oldPassword.hex.contains(present[0]))
            #expect(try await api.send(.get("\(list)/\(former[0])")).status == 200)
        }
    }

    @Test func `the preview of a lock-out counts connections, and names silent nodes`() async throws
    {
        try await withShop { api in
            let old = try #require(try await ids(at: api).first)
            let requests: [Request] = [
                .patch(user + "?dry_run", #"{"passwords":["third"]}"#),
                .patch(user + "?dry_run", #"{"is_enabled":false}"#),
                .put(user + "?dry_run", "{}"), .delete("\(list)/\(old)?dry_run"),
            ]
            for request in requests {
                let plan = try await api.send(request).json()
                let closed = plan["closed_connections"]
                #expect(closed?["connection_count"]?.integer == 6, "\(plan)")
                let silent = StubCluster.nodeIDs.dropFirst().sorted()
                #expect(closed?["unreported_node_ids"]?.strings == silent.map(\.description))
                let warning = try #require(plan["warnings"]?.strings.last)
                #expect(warning.contains("closes 6 client connections"))
                #expect(silent.allSatisfy { warning.contains($0.short) })
            }
            let addition = Request.post(list + "?dry_run", #"{"password":"third"}"#)
            #expect(try await api.send(addition).json()["warnings"] == .array([]))
        }
    }

    @Test func `a late retry undoes no later change`() async throws {
        try await withShop { api in
            let update = Request.patch(user, #"{"role":"viewer"}"#, ["Idempotency-Key": "a"])
            let first = try await api.send(update)
            #expect(first.status == 200)
            #expect(try await api.send(.patch(user, #"{"role":"none"}"#)).status == 200)
            #expect(try await api.send(update).json()["role"]?.string == "none")
            var replacement = update
            replacement.method = "PUT"
            #expect(try await api.send(replacement).status == 422)

            let deletion = Request.delete(user, ["Idempotency-Key": "b"])
            #expect(try await api.send(deletion).status == 200)
            #expect(try await api.send(update).status == 404)
            #expect(try await api.send(.put(user, "{}")).status == 201)
            #expect(try await api.send(deletion).status == 200)
            #expect(hashes(at: api) == [])
        }
    }

    @Test func `another password under the same key is refused`() async throws {
        try await withShop { api in
            for (password, status) in [("third", 201), ("third", 200), ("fourth", 422)] {
                let body = #"{"password":"\#(password)"}"#
                let reply = try await api.send(.post(list, body, ["Idempotency-Key": "a"]))
                #expect(reply.status == status, "\(reply.text)")
            }
            for (password, status) in [("fifth", 200), ("fifth", 200), ("sixth", 422)] {
                let body = #"{"passwords":["\#(password)"]}"#
                let reply = try await api.send(.patch(user, body, ["Idempotency-Key": "b"]))
                #expect(reply.status == status, "\(reply.text)")
                // The answer does not depend on what has happened to the user since.
                #expect(try await api.send(.patch(user, #"{"role":"viewer"}"#)).status == 200)
            }
            #expect(hashes(at: api) == [SecretHash(hashing: "fifth".utf8)])
        }
    }
}
