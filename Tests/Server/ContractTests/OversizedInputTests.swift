import ClusterEngine
import ClusterService
import EmberCluster
import Testing

/// Input that is very long, or that a terminal would act on.
@Suite(.serialized) struct OversizedInputTests {
    @Test func `twenty unknown fields or parameters are listed, and the rest counted`() async throws
    {
        try await RunningAPI.run { api in
            let fields = (0..<300).map { "\"f\($0)\":0" }.joined(separator: ",")
            let query = (0..<300).map { "p\($0)" }.joined(separator: "&")
            let cases: [(Request, String)] = [
                (.patch("/v1/nodes/self", "{\(fields)}"), "Further errors, not listed: 280."),
                (.get("/v1/nodes?\(query)"), "; and 280 more"),
            ]
            for (request, end) in cases {
                let problem = try await api.send(request).json()
                #expect(problem["errors"]?.array?.count == 20)
                #expect(problem["detail"]?.string?.hasSuffix(end) == true, "\(problem)")
            }
        }
    }

    @Test func `an error quotes only the beginning of a long name`() async throws {
        try await RunningAPI.run { api in
            let name = String(repeating: "n", count: 3_000)
            let requests: [Request] = [
                .patch("/v1/nodes/self", "{\"\(name)\":0}"), .get("/v1/nodes?\(name)"),
                .get("/v1/\(name)"),
            ]
            for request in requests {
                let reply = try await api.send(request)
                #expect(reply.text.contains("nnn...") && reply.text.count < 1_500, "\(reply.text)")
            }
        }
    }

    @Test(arguments: ["a b", #"a\nb"#, #"\u001b[2J"#, "zoné"], ["", "?dry_run=true"])
    func `a zone obeys the rule of the node's option`(zone: String, query: String) async throws {
        try await RunningAPI.run { api in
            Exchanges.allowSpec(api.cluster)
            let spec = #"{"replicas_per_shard":1,"preferred_zones":["\#(zone)"]}"#
            let cases: [(Request, String)] = [
                (.patch("/v1/nodes/self\(query)", #"{"zone":"\#(zone)"}"#), "/zone"),
                (.put("/v1/cluster/spec\(query)", spec), "/preferred_zones"),
            ]
            for (request, pointer) in cases {
                let reply = try await api.send(request)
                #expect(reply.status == 400 && reply.text.contains("visible ASCII"))
                #expect(try reply.json()["errors"]?[0]?["pointer"]?.string == pointer)
            }
        }
    }

    @Test func `a change behind large cookies is audited, with its reason escaped`() async throws {
        try await RunningAPI.run { api in
            Exchanges.allowSpec(api.cluster)
            let fields = [
                "Cookie": "a=" + String(repeating: "x", count: 32 << 10),
                "X-Reason": "a\u{9B}\u{202E}b",
            ]
            let reply = try await api.send(.patch("/v1/nodes/self", #"{"zone":"a"}"#, fields))
            #expect(reply.status == 200, "\(reply.text)")
            let deadline = api.cluster.now().advanced(by: .seconds(20))
            let view = await api.cluster.published.view(by: deadline) {
                !$0.state.audit.changes.isEmpty
            }
            #expect(view.state.audit.changes.last?.reason == #"a\x9b\u{202e}b"#)
        }
    }
}
