import ClusterEngine
import ClusterService
import EmberCluster
import Testing

/// The reply of a `GET` is a valid body for the `PUT` of that resource, and changes nothing.
/// ``SpecTests`` has the spec.
@Suite(.serialized) struct RoundTripTests {
    private let config = "/v1/cluster/config"
    private let user = "/v1/users/app"

    private static let resources = [
        ("/v1/cluster/config", #"{"max_lag_ms":2000,"parameters":{"maxmemory":"100"}}"#),
        ("/v1/cluster/config", #"{"voters":"7"}"#),
        ("/v1/users/app", #"{"role":"viewer","passwords":["a","b"],"rules":["allkeys","+GET"]}"#),
        ("/v1/users/open", #"{"is_enabled":false,"needs_password":false}"#),
        ("/v1/users/idle", #"{"rules":["-@all"]}"#),
        ("/v1/users/default", #"{"role":"admin","needs_password":false,"rules":["+@read"]}"#),
        (
            "/v1/function_libraries/queue",
            #"{"code":"#
                + ##""#!lua name=queue\nredis.register_function('pop', function() end)"}"##
        ),
    ]

    private func withAPI(_ body: (RunningAPI) async throws -> Void) async throws {
        try await RunningAPI.run { api in
            api.cluster.addUsers()
            api.cluster.published.parseParameters { name, value in (name.lowercased(), value) }
            try await body(api)
        }
    }

    @Test(arguments: resources)
    func `a reply is a request that changes nothing`(path: String, body: String) async throws {
        let contract = try Contract.load()
        let template = path == config ? path : path[...path.lastIndex(of: "/")!] + "{name}"
        let put = contract.operations.first { $0.method == "PUT" && $0.path == template }
        let request = put?.definition["requestBody"]?["content"]?["application/json"]?["schema"]
        let fields = try #require(contract.resolved(request ?? .null)["properties"]?.object)
        try await withAPI { api in
            let made = try await api.send(.put(path, body))
            try #require(made.status < 300, "\(made.text)")
            let read = try await api.send(.get(path))
            #expect(try read.json().object?.keys.filter { fields[$0] == nil } == [])
            let plan = try await api.send(.put(path + "?dry_run", read.text))
            #expect(try plan.json()["steps"]?.array == [], "\(plan.text)")
            let tag = try #require(read.fields["etag"])
            let again = try await api.send(.put(path, read.text, ["If-Match": tag]))
            #expect(again.status == 200, "\(again.text)")
            #expect(try await api.send(.get(path)).fields["etag"] == tag)
        }
    }

    @Test func `an edited user keeps its passwords, unless the request says otherwise`()
        async throws
    {
        try await withAPI { api in
            func count(after body: String) async throws -> Int64? {
                try await api.send(.put(user, body)).json()["password_count"]?.integer
            }
            _ = try await count(after: #"{"passwords":["a","b"]}"#)
            #expect(try await count(after: #"{"role":"viewer","password_count":2}"#) == 2)
            #expect(try await count(after: #"{"passwords":["c"],"password_count":2}"#) == 1)
            #expect(try await count(after: "{}") == 0)
        }
    }

    @Test(arguments: [
        ("/v1/users/copy", #"{"name":"viewer"}"#, "/name"),
        ("/v1/users/copy", #"{"password_count":1}"#, "/password_count"),
        ("/v1/function_libraries/copy", ##"{"name":"queue","code":"#!lua name=copy"}"##, "/name"),
    ])
    func `the reply about another resource is refused`(
        path: String, body: String, pointer: String
    ) async throws {
        try await withAPI { api in
            let reply = try await api.send(.put(path, body))
            #expect(try reply.json()["errors"]?[0]?["pointer"]?.string == pointer, "\(reply.text)")
        }
    }

    @Test func `settings that a PUT leaves out get their defaults`() async throws {
        try await withAPI { api in
            let first = #"{"max_lag_ms":2000,"parameters":{"timeout":"5","maxclients":"9"}}"#
            #expect(try await api.send(.put(config, first)).status == 200)
            let second = #"{"automatic_failover":false,"parameters":{"TIMEOUT":"5"}}"#
            let settings = try await api.send(.put(config, second)).json()
            #expect(settings["max_lag_ms"]?.integer == 10_000)
            #expect(settings["automatic_failover"]?.bool == false)
            #expect(settings["parameters"]?.object?.keys.sorted() == ["timeout"])
        }
    }

    @Test func `an operator may send back a parameter that only an admin may change`() async throws
    {
        try await withAPI { api in
            let limit = #""parameters":{"maxmemory":"100"}"#
            let login = ["Authorization": "Bearer operator"]
            _ = try await api.send(.put(config, "{\(limit)}"))
            let edited = "{\"max_lag_ms\":2000,\(limit)}"
            #expect(try await api.send(.put(config, edited, login)).status == 200)
            #expect(try await api.send(.put(config, "{}", login)).status == 403)
        }
    }
}
