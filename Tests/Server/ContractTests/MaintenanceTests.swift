import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import Testing

/// Maintenances in JSON, in findings and in metrics. The stub grants only when a test says so.
@Suite(.serialized) struct MaintenanceTests {
    private let path = "/v1/maintenance_windows"
    private let own = "/v1/maintenance_windows/\(Exchanges.job)"
    private let body = Exchanges.replicaMaintenance

    @Test func `a request waits for its grant, and a repeat finds the same maintenance`()
        async throws
    {
        try await RunningAPI.run { [path, own, body] api in
            _ = Provocation(api.cluster)
            Exchanges.askForMaintenance(api.cluster)
            let blocker = JobBlocker(address: "127.0.0.1:7004", reason: .notReady("it is needed"))
            api.cluster.apply(.blockJob(Exchanges.job, [blocker]))
            let early = try await api.send(.post(path + "?wait=20ms", body))
            #expect(early.status == 202 && early.fields["location"] == own)
            #expect(try early.json()["blockers"]?[0]?["message"]?.string == "it is needed")
            let node = Request.get("/v1/nodes/127.0.0.1:7004")
            #expect(try await api.send(node).json()["maintenance_window_id"] == nil)

            async let posted = api.send(.post(path + "?wait=60s", body))
            async let read = api.send(.get(own + "?wait=60s"))
            Exchanges.grantMaintenance(api.cluster)
            let reply = try await posted
            let shown = try await read
            let granted = try reply.json()
            #expect(reply.status == 201 && granted["state"]?.string == "granted")
            #expect(granted["granted_at"]?.string == "2026-10-02T09:14:06.120Z")
            #expect(granted["expires_at"]?.string == "2026-10-02T09:29:06.120Z")
            #expect(granted["blockers"] == .array([]))
            #expect(try shown.json() == granted)
            #expect(try await api.send(node).json()["maintenance_window_id"] == granted["id"])
            let operation = try await api.send(.get("/v1/operations/\(Exchanges.job)")).json()
            #expect(operation["kind"]?.string == "maintenance")
            #expect(operation["maintenance"] == granted)
            #expect(operation["request"]?["maintenance"]?["node_ids"] == granted["node_ids"])
        }
    }

    @Test func `a wait succeeds only for a grant that the leader confirms`() async throws {
        try await RunningAPI.run { [own] api in
            _ = Provocation(api.cluster)
            Exchanges.askForMaintenance(api.cluster)
            let early = try await api.send(.get(own + "?wait=0s"))
            #expect(early.status == 202)
            Exchanges.grantMaintenance(api.cluster)
            #expect(try await api.send(.get(own + "?wait=0s")).status == 200)
            let end = ClusterCommand.endJob(Exchanges.job, .succeeded, at: StubCluster.created)
            api.cluster.follow { $0.unapplied = end }
            #expect(try await api.send(.get(own + "?wait=1s")).status == 409)
        }
    }

    @Test func `an end can be repeated, and no request succeeds on it afterwards`() async throws {
        try await RunningAPI.run { [path, own, body] api in
            _ = Provocation(api.cluster)
            Exchanges.grantMaintenance(api.cluster)
            let keyed = Request.post(path, body, ["Idempotency-Key": "k"])
            #expect(try await api.send(keyed).status == 201)
            let renewed = try await api.send(.post(own + "/renew", "")).json()
            #expect(renewed["expires_at"]?.string == "2026-10-02T09:29:05.120Z")
            for _ in 0..<2 {
                #expect(try await api.send(.delete(own)).status == 200)
                let ended = try await api.send(.get(own)).json()
                #expect(ended["state"]?.string == "ended" && ended["expires_at"] == nil)
            }
            for request in [keyed, .post(own + "/renew", "")] {
                #expect(try await api.send(request).json()["code"]?.string == "operation_ended")
            }
            let next = try await api.send(.post(path, body)).json()
            #expect(next["state"]?.string == "waiting")
            let open = try await api.send(.get(path + "?open=true")).json()
            #expect(open["maintenance_windows"] == .array([next]))
            #expect(try await api.send(.get(path)).json()["maintenance_windows"]?.array?.count == 2)
        }
    }

    @Test func `risk that no waiting avoids is refused until the request names it`() async throws {
        try await RunningAPI.run { [path] api in
            _ = Provocation(api.cluster)
            let body = #"{"node_ids":["127.0.0.1:7002"]}"#
            for (query, status) in [("?dry_run", 200), ("", 422), ("?override=stops_writes", 422)] {
                let reply = try await api.send(.post(path + query, body))
                #expect(reply.status == status, "\(query)")
                #expect(try reply.json()["blockers"]?[0]?["override"]?.string == "stops_serving")
            }
            let made = try await api.send(.post(path + "?override=stops_serving", body)).json()
            #expect(made["overrides"]?.strings == ["stops_writes", "stops_serving"])
            #expect(made["owner"]?.string == "rest:127.0.0.1")
            // Two scripts on one machine must not share a maintenance.
            let other = try await api.send(.post(path + "?override=stops_serving", body)).json()
            #expect(other["id"]?.string != made["id"]?.string)
        }
    }

    @Test func `a dry run has a blocker for each reason to wait`() async throws {
        try await RunningAPI.run { [path] api in
            _ = Provocation(api.cluster)
            api.cluster.publish { $0.with { $0.isJoint = true } }
            let plan = try await api.send(.post(path + "?dry_run", #"{"node_ids":["self"]}"#))
                .json()
            let codes = plan["blockers"]?.array?.compactMap { $0["code"]?.string } ?? []
            #expect(codes.contains("not_ready"), "\(plan)")
        }
    }

    @Test(arguments: [
        ("{}", "/node_ids"), (#"{"zone":"a","host":"h"}"#, "/node_ids"),
        (#"{"node_ids":[]}"#, "/node_ids"),
        (#"{"node_ids":["self","me"]}"#, "/node_ids/1"), (#"{"zone":"nowhere"}"#, "/zone"),
        (#"{"host":""}"#, "/host"), (#"{"node_ids":["self"],"owner":""}"#, "/owner"),
        (#"{"node_ids":["self"],"ttl_ms":999}"#, "/ttl_ms"),
        (#"{"node_ids":["self"],"ttl_ms":9223372036854775807}"#, "/ttl_ms"),
    ])
    func `a wrong field is named`(body: String, pointer: String) async throws {
        try await RunningAPI.run { [path] api in
            _ = Provocation(api.cluster)
            let reply = try await api.send(.post(path, body))
            #expect(try reply.json()["errors"]?[0]?["pointer"]?.string == pointer, "\(reply.text)")
        }
    }

    @Test(arguments: [Finding.Code.underMaintenance, .maintenanceExpired])
    func `a node that is down under a maintenance makes one finding, and one series`(
        code: Finding.Code
    ) async throws {
        try await RunningAPI.run { api in
            let findings = Request.get("/v1/cluster/findings")
            let provocation = Provocation(api.cluster)
            let before = try await api.send(findings).json()["findings"]?.array ?? []
            _ = provocation.provoke(code)
            let after = try await api.send(findings).json()["findings"]?.array ?? []
            let new = after.filter { found in !before.contains { $0["id"] == found["id"] } }
            #expect(new.map { $0["code"]?.string } == [code.rawValue])
            let state = code == .underMaintenance ? "granted" : "expired"
            let page = try await api.send(.get("/metrics")).text
            #expect(page.contains("ember_maintenance_windows{state=\"\(state)\"} 1\n"))
            #expect(page.contains("health=\"dead\",state=\"\(state)\"} 1\n"))

            api.cluster.publish { $0.reviving(StubCluster.nodeIDs[3]) }
            let back = try await api.send(findings).text
            #expect(!back.contains(code.rawValue))
        }
    }

    @Test func `the longest wait is that of the oldest maintenance without a grant`() async throws {
        try await RunningAPI.run { api in
            _ = Provocation(api.cluster)
            let request = MaintenanceRequest(.nodes([StubCluster.nodeIDs[3]]))
            let job = Job(
                id: Exchanges.job, kind: .maintenance(request),
                createdAt: StubCluster.created - 90_000, createdBy: "test")
            api.cluster.apply(.createJob(job))
            let waiting = try await api.send(.get("/metrics")).text
            #expect(waiting.contains("\nember_maintenance_longest_wait_seconds 90"))
            Exchanges.grantMaintenance(api.cluster)
            let granted = try await api.send(.get("/metrics")).text
            #expect(granted.contains("\nember_maintenance_longest_wait_seconds 0"))
        }
    }

    @Test func `the contract and the documents have the statuses of the log`() throws {
        let names = Maintenance.State.allCases.map(\.rawValue)
        #expect(MaintenanceState.allCases.map(\.rawValue) == names)
        #expect(try Contract.load().enumeration("MaintenanceState") == Set(names))
    }
}
