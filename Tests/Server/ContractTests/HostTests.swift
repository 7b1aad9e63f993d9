import HTTPServer
import Testing

@testable import HTTPAdapter

/// No web page reaches the API.
@Suite(.serialized) struct HostTests {
    private func request(
        _ method: String = "GET", _ target: String = "/v1/cluster", host: String?,
        origin: String? = nil
    ) -> Request {
        let fields = origin.map { ["Origin": $0] } ?? [:]
        return Request(method: method, target: target, fields: fields, host: host)
    }

    @Test func `every operation but the probes refuses a foreign name, as documented`() async throws
    {
        let contract = try Contract.load()
        try await RunningAPI.run { api in
            for operation in contract.operations {
                let path = operation.path.filter { $0 != "{" && $0 != "}" }
                let reply = try await api.send(
                    request(operation.method, path, host: "evil.example:8001"))
                let isProbe = ["/livez", "/readyz"].contains(path) || path.hasPrefix("/role/")
                #expect((reply.status == 403) == !isProbe, "\(operation.id): \(reply.status)")
                #expect(isProbe || reply.text.contains("--http-hosts"))
                #expect(contract.issues(reply, to: operation) == [])
            }
        }
    }

    @Test func `a host is an address, localhost, an announced name or an allowed one`() async throws
    {
        let served: [String?] = [
            nil, "10.1.2.3", "127.0.0.1:8001", "[::1]", "[::1]:8001", "localhost", "LOCALHOST:1",
            "localhost.", "node-1.internal:8001", "ember.example",
        ]
        let refused = [
            "evil.example", "127.0.0.1.evil.example", "localhost.evil.example", "1.2.3.com",
            "a.ember.example", "localhost:80@evil.example", "[evil.example]",
            "localhost\r\nHost: evil.example",
        ]
        try await RunningAPI.run { api in
            for host in served {
                let reply = try await api.send(request(host: host))
                #expect(reply.status == 200, "\(host ?? "none")")
            }
            for host in refused {
                #expect(try await api.send(request(host: host)).status == 403, "\(host)")
            }
        }
    }

    @Test func `the names of other members are announced names`() {
        let policy = HostPolicy(allowed: [], own: [])
        for (host, refusal) in [("b.internal:1", nil), ("c", HTTPRefusal.foreignHost("c"))] {
            let found = policy.refusal(.get, path: "/v1/nodes", host: host, origin: nil) {
                ["B.internal"]
            }
            #expect(found == refusal)
        }
    }

    @Test(arguments: [
        ("http://localhost:8001", true), ("https://ember.example", true),
        ("http://evil.example", false), ("http://203.0.113.5:8001", false), ("null", false),
        ("http://localhost:3000", false), ("http://node-1.internal", false), ("", false),
    ])
    func `a change comes from the API's own origin or an allowed one`(
        origin: String, isAllowed: Bool
    ) async throws {
        try await RunningAPI.run { api in
            let host = "localhost:8001"
            let change = try await api.send(
                request("DELETE", "/v1/cluster/pauses/failover", host: host, origin: origin))
            #expect((change.status != 403) == isAllowed, "\(change.text)")
            #expect(isAllowed || change.text.contains("--http-hosts"))
            // The browser keeps the reply from the page.
            #expect(try await api.send(request(host: host, origin: origin)).status == 200)
        }
    }
}
