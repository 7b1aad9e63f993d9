import ClusterEngine
import ClusterService
import EmberCluster
import Testing

/// What the API says about a `FLUSHALL`.
@Suite(.serialized) struct FlushTests {
    private let findings = Request.get("/v1/cluster/findings?code=keys_flushed")

    @Test func `the finding names the moment, and its dismissal ends the metric`() async throws {
        try await RunningAPI.run { api in
            let subject = Exchanges.flushKeys(api.cluster)
            let finding = try await api.send(findings).json()["findings"]?[0]
            let body = #"{"at":"2026-10-02T09:14:05.120Z","on_conflict":"keep"}"#
            #expect(finding?["requests"]?[0]?["body"]?.string == body)
            #expect(finding?["commands_kind"]?.string == "alternatives")
            let metric = "ember_unresolved_flush_timestamp_seconds"
            #expect(try await api.send(.get("/metrics")).text.contains(metric))
            let dismissal = Request.delete("/v1/cluster/findings/keys_flushed:\(subject)")
            #expect(try await api.send(dismissal).status == 200)
            #expect(try await api.send(dismissal).status == 404)
            #expect(try await api.send(.get("/metrics")).text.contains(metric) == false)
        }
    }

    @Test func `a ninth flush takes no flush out of the findings`() async throws {
        try await RunningAPI.run { api in
            Exchanges.flushKeys(api.cluster)
            for minutes in 1...Int64(9) {
                Exchanges.addFlush(to: api.cluster, at: StubCluster.created - minutes * 60_000)
            }
            let found = try await api.send(findings)
            #expect(try found.json()["findings"]?.array?.count == 9)
            #expect(found.text.contains("2 more FLUSHALL or FLUSHDB commands have removed 20 keys"))
        }
    }

    @Test(arguments: [(23, 1), (24, 0)] as [(Int64, Int)])
    func `the finding ends after a day`(hours: Int64, count: Int) async throws {
        try await RunningAPI.run { api in
            Exchanges.flushKeys(api.cluster, at: StubCluster.created - hours * 3_600_000)
            let found = try await api.send(findings).json()["findings"]?.array
            #expect(found?.count == count)
        }
    }
}

extension Exchanges {
    static let dismissals = [(200, 1), (404, 2)].map { status, number in
        Exchange(
            "dismissFinding", status, .delete("/v1/cluster/findings/keys_flushed:flush:\(number)")
        ) {
            flushKeys($0)
        }
    }

    /// Turns the archive on, and flushes the second shard.
    ///
    /// - Returns: The subject of the finding.
    @discardableResult
    static func flushKeys(_ cluster: StubCluster, at time: Int64 = StubCluster.created) -> String {
        cluster.archive.fill(cluster)
        addFlush(to: cluster, at: time)
        return cluster.published.view.state.archive.flushes.last?.subject ?? ""
    }

    static func addFlush(to cluster: StubCluster, at time: Int64) {
        var record = AuditRecord(
            .change, at: time, on: StubCluster.nodeIDs[1], user: "app", address: "10.0.0.9:4000",
            action: "FLUSHALL", reason: "", subject: "", detail: "")
        record.flush = KeyFlush(of: StubCluster.shardIDs[1], at: time, keyCount: 10)
        cluster.apply(.audit([record]))
    }

    /// Turns the archive on, and records that slots were assigned without their keys.
    ///
    /// - Returns: The subject of the finding.
    @discardableResult
    static func emptySlots(_ cluster: StubCluster) -> String {
        cluster.archive.fill(cluster)
        let record = AuditRecord(
            .change, at: StubCluster.created, on: StubCluster.nodeIDs[1], user: "admin",
            address: "10.0.0.9:4000", action: "assignSlots", reason: "", subject: "",
            detail: "empty_slots 0-9")
        cluster.apply(.audit([record]))
        return "loss:\(cluster.published.view.state.audit.changes.last?.id ?? 0)"
    }
}
