import Foundation
import TestKit
import Testing

extension RealProcesses {
    @Suite(.sharedCluster(shards: 1)) struct Metrics {
        @Test(
            .enabled(
                if: Tool.installed("promtool") != nil,
                "promtool is not installed; deploy/test installs it"))
        func `promtool has nothing to say about the metrics`() async throws {
            try await withBusyNode { client in
                let metrics = try await client.get("/metrics").text
                let check = try await run(["promtool", "check", "metrics"], input: metrics)
                #expect(check.succeeded, "\(check)")
                #expect(check.text.isEmpty && check.errors.isEmpty, "\(check)")
            }
        }

        @Test(
            .enabled(
                if: Tool.installed("promtool") != nil,
                "promtool is not installed; deploy/test installs it"))
        func `each alert rule fires when its trouble is there`() async throws {
            let folder = Repository.root
            let tests = "Tests/IntegrationTests/Fixtures/alerts-test.yml"
            let check = try await run(
                ["promtool", "test", "rules", tests], in: folder)
            #expect(check.succeeded, "\(check)")
        }

        @Test func `each alert rule has a case that expects it to fire`() throws {
            func names(_ pattern: Regex<(Substring, Substring)>, in path: String) throws -> [String]
            {
                let text = try String(
                    contentsOfFile: Repository.root + path, encoding: .utf8)
                return Set(text.matches(of: pattern).map { String($0.1) }).sorted()
            }
            let rules = try names(/- alert: (\w+)/, in: "/deploy/prometheus/alerts.yml")
            let cases = try names(
                /\n +- . labels: '.alertname="(\w+)"/,
                in: "/Tests/IntegrationTests/Fixtures/alerts-test.yml")
            #expect(rules == cases && rules.count > 20)
        }

        @Test func `alert rules ask for metrics that exist`() async throws {
            let rules = try String(
                contentsOfFile: Repository.root + "/deploy/prometheus/alerts.yml",
                encoding: .utf8)
            let asked = Set(
                rules.matches(of: /ember_[a-z_]+/).map {
                    String($0.output).replacing(/_bucket$/, with: "")
                })
            #expect(asked.count > 20)
            try await withBusyNode { client in
                let metrics = try await client.get("/metrics").text
                // This node has no certificate. `TLSCluster` scrapes one that has.
                // It has no other node that could be down either, and no archive.
                let exempt = [
                    "ember_tls_certificate_expires_in_seconds", "ember_maintenance_node_down",
                    "ember_backups", "ember_backup_last_success_timestamp_seconds",
                    "ember_backup_due_timestamp_seconds",
                    "ember_unresolved_flush_timestamp_seconds", "ember_archive_damaged",
                    "ember_archive_maintenance_failing", "ember_zone_down",
                    "ember_archive_window_end_timestamp_seconds",
                ]
                let missing = asked.subtracting(exempt).filter {
                    !metrics.contains("# TYPE \($0) ")
                }
                #expect(missing.isEmpty)
            }
        }

        @Test func `a scrape parses, and its values are those of the cluster`() async throws {
            try await withBusyNode { client in
                let reply = try await client.get("/metrics")
                #expect(reply.fields["content-type"] == "text/plain; version=0.0.4; charset=utf-8")
                var values: [String: Double] = [:]
                for line in reply.text.split(separator: "\n") where !line.hasPrefix("#") {
                    // `name{labels} value`: a label's value may hold a space, the number cannot.
                    let space = try #require(line.lastIndex(of: " "))
                    let value = try #require(Double(line[line.index(after: space)...]), "\(line)")
                    let series = String(line[..<space])
                    #expect(values.updateValue(value, forKey: series) == nil, "twice: \(series)")
                    let isOurs = ["ember_", "process_"].contains { series.hasPrefix($0) }
                    #expect(isOurs, "\(series)")
                }
                #expect(values[#"ember_cluster_slots{state="served"}"#] == 16_384)
                #expect(values[#"ember_cluster_nodes{health="alive"}"#] == 1)
                #expect(values["ember_raft_is_leader"] == 1)
                #expect(values["ember_keyspace_keys"] == 2)
                #expect(values["ember_keyspace_expiring_keys"] == 1)
                #expect(values["ember_resp_max_clients", default: 0] > 100)
            }
        }

        private func withBusyNode(_ body: (NodeClient) async throws -> Void) async throws {
            let client = try await SharedCluster.emptied()[0]
            for command in ["set a 1", "setex b 999 1", "get a", "get", "cluster nodes"] {
                let words = command.components(separatedBy: " ")
                _ = try await run(["redis-cli", "-p", "\(client.port)"] + words)
            }
            _ = try await client.get("/v1/nodes/nobody")
            try await body(client)
        }
    }
}
