import ClusterEngine
import ClusterService
import EmberCluster
import Testing

/// `/v1/cluster/findings` and `/v1/discovery/prometheus`.
@Suite(.serialized) struct MonitoringTests {
    private let nodes = StubCluster.nodeIDs

    private func findings(_ api: RunningAPI, _ query: String = "") async throws -> [JSONValue] {
        let reply = try await api.send(.get("/v1/cluster/findings?\(query)"))
        let contract = try Contract.load()
        let operation = try #require(contract.operation("listFindings"))
        #expect(contract.issues(reply, to: operation) == [])
        return try reply.json()["findings"]?.array ?? []
    }

    private func subjects(_ api: RunningAPI, _ code: Finding.Code) async throws -> [String] {
        try await findings(api, "code=\(code.rawValue)").compactMap { $0["subject"]?.string }
    }

    @Test(arguments: Finding.Code.allCases)
    func `a finding appears with its cause, and the API takes its commands`(code: Finding.Code)
        async throws
    {
        try await RunningAPI.run { api in
            let provocation = Provocation(api.cluster)
            let before = try await subjects(api, code)
            let (subject, isFixed) = provocation.provoke(code)
            #expect(!before.contains(subject) || code == .noCredentials)
            let found = try await findings(api, "code=\(code.rawValue)")
            let finding = try #require(found.first { $0["subject"]?.string == subject }, "\(found)")
            // This cluster has slots, so a node that waits for its role is only a warning.
            var severity = code == .notFormed ? .warning : code.severity
            // The lost zone has two primaries without replicas.
            if code == .domainDown { severity = .critical }
            #expect(finding["severity"]?.string == severity.rawValue)
            try await api.runCommands(of: finding)
            let after = try await subjects(api, code)
            #expect(!isFixed || !after.contains(subject))
        }
    }

    @Test func `the contract has all codes and severities`() throws {
        let contract = try Contract.load()
        #expect(contract.enumeration("FindingCode") == Set(Finding.Code.allCases.map(\.rawValue)))
        #expect(
            contract.enumeration("FindingSeverity")
                == Set(Finding.Severity.allCases.map(\.rawValue)))
    }

    @Test func `the worst come first, and the checks of the cluster agree`() async throws {
        try await RunningAPI.run { api in
            let found = try await findings(api)
            let severities = found.compactMap { $0["severity"]?.string }
            #expect(severities.first == "critical" && severities.last == "warning")
            #expect(try await findings(api, "severity=critical") == [found[0]])
            let evidence = try #require(found[0]["evidence"]?.string)
            #expect(evidence == "384 slots have no owner")
            #expect(try await api.send(.get("/v1/cluster")).text.contains(evidence))
        }
    }

    @Test func `a finding is dated by the node that has it, or by the log`() async throws {
        try await RunningAPI.run { api in
            let provocation = Provocation(api.cluster)
            for code in [Finding.Code.diskNearlyFull, .failoverPaused] {
                _ = provocation.provoke(code)
                let found = try await findings(api, "code=\(code.rawValue)")
                #expect(found.map { $0["started_at"]?.string } == ["2026-10-02T09:13:05.120Z"])
            }
        }
    }

    @Test func `one open node is found among those that need credentials`() async {
        let cluster = StubCluster()
        let provocation = Provocation(cluster)
        let service = ClusterService(control: cluster, keys: StubKeys())
        func evidence() async -> [String] {
            await service.findings(in: service.view, release: "1.2.3").filter {
                $0.code == .noCredentials
            }
            .map(\.evidence)
        }
        cluster.published.access.setBootstrapTokens([])
        for position in 1...2 { provocation.report(of: position) { $0.failures = [] } }
        let one = await evidence()
        let node = "node 40000000 at 127.0.0.1:7004"
        #expect(one == ["clients can connect without authentication to \(node)"])
        provocation.report(of: 3) { $0.failures = [] }
        let none = await evidence()
        #expect(none == [])
    }

    @Test func `a check that has failed for a moment is no finding`() async throws {
        try await RunningAPI.run { api in
            Provocation(api.cluster).fail(["lease"], for: 4_000)
            let found = try await subjects(api, .nodeCheckFailed)
            #expect(found == [])
        }
    }

    @Test func `an impaired node shows in its document and in the metrics`() async throws {
        try await RunningAPI.run { api in
            _ = Provocation(api.cluster).provoke(.nodeImpaired)
            let reply = try await api.send(.get("/v1/nodes/\(nodes[0])"))
            let contract = try Contract.load()
            #expect(contract.issues(reply, to: try #require(contract.operation("getNode"))) == [])
            #expect(try reply.json()["impairment"]?["cause"]?.string == "disk_slow")
            let metrics = try await api.send(.get("/metrics")).text
            #expect(metrics.contains(#"ember_cluster_impaired_nodes{cause="disk_slow"} 1"#))
        }
    }

    @Test func `a spare node is offered to one shard, and becomes its replica`() async throws {
        try await RunningAPI.run { api in
            api.cluster.publish { $0.reviving(StubCluster.nodeIDs[3]) }
            let found = try await findings(api, "code=no_promotable_replica")
            let offers = found.filter { $0["commands"]?.strings.count == 1 }
            #expect(found.count == 3 && offers.count == 1)
            try await api.runCommands(of: try #require(offers.first))
            #expect(api.cluster.published.view.state.role(of: nodes[3]) == .replica)
        }
    }

    @Test func `two replicas in the zones of their primaries are exchanged`() async throws {
        try await RunningAPI.run { api in
            _ = Provocation(api.cluster)
            let shards = StubCluster.shardIDs
            let freed = SlotSet([StubCluster.range(10_923, 16_383)])
            api.cluster.apply(.unassignSlots(freed, from: nil))
            api.cluster.apply(.replicate(nodes[2], shards[1], expecting: nil))
            for (node, zone) in zip(nodes, ["a", "b", "b", "a"]) {
                api.cluster.apply(.labelNode(node, zone: zone))
            }
            let found = try await findings(api, "code=replica_in_primary_zone")
            #expect(found.count == 2)
            try await api.runCommands(of: try #require(found.first))
            #expect(try await subjects(api, .replicaInPrimaryZone) == [])
            #expect(api.cluster.published.view.state.shards.map(\.replicas.count) == [1, 1])
        }
    }

    @Test func `discovery lists dead members too, and a lone blank node lists none`() async throws {
        try await RunningAPI.run { api in
            let groups = try await api.send(.get("/v1/discovery/prometheus")).json().array ?? []
            #expect(
                groups.map { $0["targets"]?.strings } == (1...4).map { ["127.0.0.1:800\($0)"] })
            #expect(groups.first?["labels"]?["__scheme__"]?.string == "http")
            let provocation = Provocation(api.cluster)
            api.cluster.apply(.announceTLS(nodes[0], TLSPorts(resp: 7_101, http: 8_101)))
            let secure = try await api.send(.get("/v1/discovery/prometheus")).json()[0]
            #expect(secure?["targets"]?.strings == ["127.0.0.1:8101"])
            #expect(secure?["labels"]?["__scheme__"]?.string == "https")
            _ = provocation.provoke(.joining)
            #expect(try await api.send(.get("/v1/discovery/prometheus")).status == 503)
        }
    }
}
