import APIDocuments
import ClusterEngine
import ClusterService
import EmberCluster
import Foundation
@testable import HTTPAdapter
import HTTPServer
import HostSystem
import JSONCoding
import TestKit
import Testing

@Suite(.serialized) struct MetricsTests {
    private static func page(after requests: [Request] = []) async throws -> String {
        var text = ""
        try await RunningAPI.run { api in
            for request in requests { _ = try await api.send(request) }
            text = try await api.send(.get("/metrics")).text
        }
        return text
    }

    /// The value of the sample with these labels, as it is written.
    private static func value(_ sample: String, in page: String) -> String? {
        page.split(separator: "\n").first { $0.hasPrefix(sample + " ") }
            .map { String($0.dropFirst(sample.count + 1)) }
    }

    /// The series of a node with this role, in a cluster with so many more shards than the stub's.
    private static func series(of role: RaftView.Role, adding count: Int) async throws -> [String] {
        var text = ""
        try await RunningAPI.run { api in
            api.cluster.publish { view in
                var state = view.state
                for number in 100..<100 + count {
                    let admission = NodeAdmission(
                        id: NodeID(high: UInt64(number), middle: 0, low: 7),
                        address: StubCluster.address(number), slots: SlotSet(), nonce: 1)
                    _ = state.apply(.addNode(admission), at: UInt64(number))
                }
                return StubCluster.view(state, applied: state.revision)
                    .losing(StubCluster.nodeIDs[1])
                    .with {
                        $0.role = role
                        $0.leader = nil
                    }
            }
            text = try await api.send(.get("/metrics")).text
        }
        return text.split(separator: "\n").filter { $0.hasPrefix("ember_") }.map { String($0) }
    }

    @Test func `a node outside the Raft group has as many series in a larger cluster`() async throws
    {
        let small = try await Self.series(of: .observer, adding: 10)
        let large = try await Self.series(of: .observer, adding: 100)
        #expect(large.count == small.count)
        #expect(large.count { $0.hasPrefix("ember_shard_has_primary") } == 1)
    }

    @Test(arguments: [RaftView.Role.follower, .candidate, .learner])
    func `the Raft group reports every shard, also a dead one and without a leader`(
        role: RaftView.Role
    ) async throws {
        let small = try await Self.series(of: role, adding: 10)
        let large = try await Self.series(of: role, adding: 100)
        let seriesPerShard = 9
        #expect(large.count - small.count == 90 * seriesPerShard)
        #expect(large.contains(#"ember_shard_has_primary{shard_id="\#(Exchanges.otherShard)"} 0"#))
    }

    @Test func `promtool finds nothing to complain about`() async throws {
        let promtool = "/usr/bin/promtool"
        let page = try await Self.page(after: [.get("/v1/cluster"), .get("/nothing")])
        #expect(page.hasSuffix("\n"))
        guard FileManager.default.isExecutableFile(atPath: promtool) else { return }
        let directory = try TemporaryDirectory()
        try directory.write(Array(page.utf8), to: "page")
        let result = try Tool([promtool, "check", "metrics"], input: directory("page")).finish()
        #expect(result == (0, ""))
    }

    @Test func `requests are counted by route, method and code`() async throws {
        let page = try await Self.page(after: [
            .get("/v1/nodes/\(Exchanges.node)"), .get("/v1/nodes/\(Exchanges.unknown)"),
            Request(method: "BREW", target: "/v1/nodes"),
        ])
        let name = "ember_http_requests_total"
        #expect(
            Self.value(
                #"\#(name){route="/v1/nodes/{id}",method="GET",code="200"}"#, in: page) == "1")
        #expect(
            Self.value(
                #"\#(name){route="/v1/nodes/{id}",method="GET",code="404"}"#, in: page) == "1")
        #expect(
            Self.value(#"\#(name){route="/v1/nodes",method="other",code="405"}"#, in: page) == "1")
        // What was never asked for begins at 0.
        #expect(
            Self.value(#"\#(name){route="/v1/shards",method="GET",code="200"}"#, in: page) == "0")
        let count = #"ember_http_request_duration_seconds_count{method="GET"}"#
        #expect(Self.value(count, in: page) == "2")
        let time = #"ember_http_request_seconds_total{route="/v1/nodes/{id}",method="GET"}"#
        #expect(try #require(Self.value(time, in: page).flatMap { Double($0) }) > 0)
    }

    @Test func `the times of requests take at most 283 series when every route was used`()
        async throws
    {
        let methods = ["HEAD", "OPTIONS", "BREW"]
        let page = try await Self.page(after: methods.map { Request(method: $0, target: "/livez") })
        let lines = page.split(separator: "\n")
        let routes = Set(
            lines.filter { $0.hasPrefix("ember_http_requests_total") }
                .map { $0.split(separator: ",code=")[0] })
        let histograms = lines.count { $0.hasPrefix("ember_http_request_duration_seconds") }
        #expect(histograms > 0 && histograms + routes.count <= 283)
    }

    @Test func `the cluster, Raft and the process are on the page`() async throws {
        let page = try await Self.page()
        #expect(Self.value(#"ember_cluster_health{state="degraded"}"#, in: page) == "0")
        #expect(Self.value(#"ember_cluster_health{state="failing"}"#, in: page) == "1")
        #expect(Self.value(#"ember_cluster_slots{state="unassigned"}"#, in: page) == "384")
        #expect(Self.value("ember_raft_is_leader", in: page) == "1")
        let peer = StubCluster.nodeIDs[2]
        #expect(Self.value(#"ember_raft_peer_lag_entries{peer="\#(peer)"}"#, in: page) == "1")
        #expect(Self.value(#"ember_gossip_members{state="suspect"}"#, in: page) == "1")
        let memory = try #require(Self.value("process_resident_memory_bytes", in: page))
        #expect(try #require(Int(memory)) > 1_000_000)
        let start = try #require(Self.value("process_start_time_seconds", in: page))
        #expect(abs(try #require(Double(start)) - Date.now.timeIntervalSince1970) < 86_400)
        #expect(Self.value("ember_http_requests_in_flight", in: page) == "1")
    }

    @Test func `the distance from the spec is on the page, and is 0 without one`() async throws {
        try await RunningAPI.run { api in
            let provocation = Provocation(api.cluster)
            let samples = [
                "ember_cluster_has_spec", #"ember_spec_differences{goal="copies"}"#,
                #"ember_spec_blockers{code="needs_nodes"}"#,
                #"ember_spec_steps{goal="copies",mode="advise"}"#, "ember_cluster_spares",
            ]
            func values() async throws -> [String?] {
                let page = try await api.send(.get("/metrics")).text
                return samples.map { Self.value($0, in: page) }
            }
            #expect(try await values() == ["0", "0", "0", "0", "0"])
            _ = provocation.provoke(.specBlocked)
            #expect(try await values() == ["1", "2", "2", "0", "0"])
            _ = provocation.provoke(.stepsAdvised)
            #expect(try await values() == ["1", "1", "0", "1", "0"])

            let shards = api.cluster.published.view.state.shards
            let primary = try #require(shards.first { !$0.replicas.isEmpty })
            let release = MemberChange(
                .release, StubCluster.nodeIDs[3], shard: primary.id,
                remaining: primary.inSync.filter { $0.node == primary.primary })
            var job = Job(
                id: Exchanges.job, kind: .membership(release), createdAt: StubCluster.created,
                createdBy: Job.Creator.autopilot.text)
            job.purpose = .step(.copies, reason: "one too many")
            api.cluster.apply(.createJob(job))
            #expect(try await values() == ["1", "0", "0", "0", "1"])
            let ended = #"ember_autopilot_operations_total{goal="copies",outcome="succeeded"}"#
            #expect(Self.value(ended, in: try await api.send(.get("/metrics")).text) == "1")
        }
    }

    @Test func `label values are escaped, and histograms add up`() {
        var page = MetricsText()
        page.family("a_total", .counter, "Help.")
        page.sample(["x": "q\"b\\n\nend"], 3)
        page.family("t_seconds", .histogram, "Help.")
        page.histogram([:], bounds: [0.1, 1], counts: [1, 2, 3], sum: 9.5)
        page.family("empty", .gauge, "Help.")
        #expect(
            page.text == """
                # HELP a_total (beta) Help.
                # TYPE a_total counter
                a_total{x="q\\"b\\\\n\\nend"} 3
                # HELP t_seconds (beta) Help.
                # TYPE t_seconds histogram
                t_seconds_bucket{le="0.1"} 1
                t_seconds_bucket{le="1.0"} 3
                t_seconds_bucket{le="+Inf"} 6
                t_seconds_sum 9.5
                t_seconds_count 6

                """)
    }
}
