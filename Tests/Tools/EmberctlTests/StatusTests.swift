import APIDocuments
import JSONCoding
import Testing

@testable import emberctl

struct StatusTests {
    @Test func `a local cluster with databases shows its spares, and no slots`() {
        let all = [SlotRangeDocument(start: 0, end: 16_383)]
        let nodes = [("primary", all), ("replica", all), ("spare", [])].map { role, slots in
            DevStatus.Node(number: 1, address: "a", api: "b", pid: 1, role: role, slots: slots)
        }
        let lines = DevStatus(directory: "d", nodes: nodes, hasDatabases: true).lines.prefix(4)
        let ends = lines.map {
            $0.rendered(inColor: false).split(separator: " ").suffix(2).joined(separator: " ")
        }
        #expect(ends == ["ROLE DATABASES", "primary all", "replica all", "spare -"])
    }

    /// A busy shard of two, and a spare.
    private func status(host: String, zone: String, lag: Int = 100) throws -> ClusterStatus {
        let ids = ["1", "2", "3"].map { String(repeating: $0, count: 40) }
        let nodes = ids.indices.map { index in
            """
            {"id": "\(ids[index])", "address": "\(host):700\(index)", "host": "\(host)",
             "resp_port": 700\(index), "http_port": 1, "bus_port": 1, "health": "alive",
             "shard_id": "\(index == 2 ? "b" : "a")",
             "role": "\(["primary", "replica", "spare"][index])",
             "slot_count": 0, "raft_role": "voter", "is_leader": \(index == 0), "is_self": false,
             "zone": "\(zone)", "promotion_rule": "neutral", "revision": 1, "voting": "auto"}
            """
        }
        let statistics = ids.map { id in
            """
            {"node_id": "\(id)", "usage": {"key_count": 123456789, "memory_bytes": 1073000000,
             "memory_limit_bytes": 1073000000, "commands_total": 1, "connected_clients": 1,
             "replicas": [{"node_id": "\(ids[1])", "link": "connected", "lag_ms": \(lag)}]}}
            """
        }
        let json = """
            {"cluster": {"id": "\(ids[0])", "health": "degraded", "checks": [], "node_id": "",
              "leader_id": "\(ids[0])", "term": 1, "revision": 1, "is_stale": false,
              "feature_level": 7, "durability": "async", "node_count": 1000,
              "nodes_by_health": {"alive": 999, "suspect": 0, "dead": 1, "left": 0},
              "shard_count": 2,
              "serving_shard_count": 1, "slots_assigned": 16384, "slots_unassigned": 0,
              "slots_served": 16000, "slots_suspect": 0, "slots_dead": 0, "failure_tolerance": 1,
              "active_operations": [], "pauses": []},
             "shards": [
              {"id": "a", "epoch": 1, "config_epoch": 1, "primary_id": "\(ids[0])",
               "health": "alive", "replica_ids": ["\(ids[1])"], "in_sync_replica_ids": [],
               "slot_count": 16384, "slots": [{"start": 0, "end": 16383}], "revision": 1},
              {"id": "b", "epoch": 1, "config_epoch": 1, "primary_id": "\(ids[2])",
               "health": "alive", "replica_ids": [], "in_sync_replica_ids": [], "slot_count": 0,
               "slots": [], "revision": 1}],
             "nodes": [\(nodes.joined(separator: ","))], "operations": [],
             "maintenance_windows": [], "statistics": [\(statistics.joined(separator: ","))]}
            """
        var status = try JSONReader.read(ClusterStatus.self, from: Array(json.utf8))
        status.requests_per_second = [ids[0]: 250_000, ids[1]: 1_500]
        return status
    }

    private func text(_ status: ClusterStatus) -> [String] {
        status.lines(width: 80).map { $0.rendered(inColor: false) }
    }

    @Test(arguments: ["10.0.0.1", "192.168.100.200", "ember-12.ember.production.svc.cluster.local"])
    func `the status fits 80 columns, and still names each node`(host: String) throws {
        for zone in ["", "a", "europe-west3-c", "a zone with a name that goes on and on"] {
            let lines = text(try status(host: host, zone: zone, lag: 20_000))
            #expect(lines.allSatisfy { $0.count <= 80 }, "\(lines.joined(separator: "\n"))")
            #expect(lines.contains { $0.hasPrefix("22222222") || $0.hasPrefix("\(host):7001") })
        }
    }

    @Test func `it shows the load and the capacity, and a spare is no shard`() throws {
        let lines = text(try status(host: "a", zone: ""))
        #expect(lines[0].contains("degraded: 1 shard,"))
        #expect(lines.contains { $0.hasPrefix("33333333") && $0.contains("spare") })
        let all = lines.joined(separator: " ").split(separator: " ").joined(separator: " ")
        #expect(all.contains("primary - alive 250k 123M 1023.3 MiB 100%"))
        #expect(all.contains("Load: 251,500 requests/s."))
        #expect(all.contains("keys in 1023.3 MiB of 1023.3 MiB; fullest shard 100%."))
    }

    @Test func `totals that lack a primary say so`() throws {
        var status = try status(host: "a", zone: "")
        let note = "These totals exclude 1 shard whose primary did not respond."
        status.statistics.removeLast()
        #expect(!text(status).contains(note))
        status.statistics.removeFirst()
        #expect(text(status).contains(note))
    }

    @Test func `a node that loads its keys shows how far it is`() throws {
        var status = try status(host: "a", zone: "")
        status.statistics[1].usage?.loading = LoadProgressDocument(
            loaded_bytes: 42, total_bytes: 100, percent: 42, elapsed_ms: 900, eta_seconds: 2)
        let rows = text(status).filter { $0.contains("loading 42%") }
        #expect(rows.map { $0.prefix(8) } == ["22222222"])
    }

    @Test func `a lag shows from one second on`() throws {
        #expect(!text(try status(host: "a", zone: "", lag: 999)).joined().contains("lag"))
        #expect(text(try status(host: "a", zone: "", lag: 2_000)).joined().contains("lag 2s"))
    }

    @Test func `a node that has restarted between two readings has no rate`() {
        let start = ContinuousClock.now
        func counts(_ totals: [UInt64], after time: Duration) -> CommandCounts {
            let nodes = totals.enumerated().map { index, total in
                NodeStatisticsDocument(
                    node_id: "\(index)",
                    usage: NodeUsageDocument(
                        key_count: 0, memory_bytes: 0, memory_limit_bytes: nil,
                        commands_total: total, connected_clients: 0, replicas: []))
            }
            return CommandCounts(nodes, at: start + time)
        }
        let earlier = counts([100, 100], after: .zero)
        #expect(counts([150, 7, 9], after: .milliseconds(250)).rates(since: earlier) == ["0": 200])
    }

    @Test func `too few hosts qualify the shape, and explain no other difference`() throws {
        var status = try status(host: "h", zone: "")
        let crowded = SpecBlockerDocument(
            code: "too_few_domains", goal: "failure_domains", subject: "shard:a", message: "hosts")
        func line() -> String? {
            status.lines(width: 200).map { $0.rendered(inColor: false) }.first {
                $0.hasPrefix("Spec")
            }
        }
        status.plan = SpecPlanDocument(
            is_converged: true, differences: [], steps: [], blockers: [crowded])
        #expect(line()?.hasPrefix("Spec: converged, but there are too few zones or hosts") == true)
        status.plan?.is_converged = false
        status.plan?.differences = [.init(goal: "copies", subject: "shard:b", message: "1 copy")]
        #expect(line() == "Spec: not converged: 1 copy.")
    }

    @Test func `long lines break between words, and large numbers are short`() {
        let line: StyledText = "  \("one", .red) two three four"
        #expect(
            line.wrapped(width: 12).map { $0.rendered(inColor: false) } == [
                "  one two", "    three", "    four",
            ])
        #expect(
            [9_999, 12_345, 999_999, 1_000_000].map(Format.short) == [
                "9,999", "12.3k", "999k", "1.0M",
            ])
    }
}
