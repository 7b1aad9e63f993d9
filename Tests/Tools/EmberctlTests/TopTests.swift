import APIDocuments
import JSONCoding
import Testing

@testable import emberctl

struct TopTests {
    private func lines(_ json: String) throws -> [String] {
        let load = try JSONReader.read(ClusterLoad.self, from: Array(json.utf8))
        return TopScreen(load, name: { "node-\($0)" }, rowLimit: 2).lines(width: 80).map {
            $0.rendered(inColor: false).split(separator: " ").joined(separator: " ")
        }
    }

    private func node(_ id: String, p99: Int, isSlow: Bool = false) -> String {
        """
        {"node_id": "\(id)", "address": "", "p50_us": 40, "p99_us": \(p99), "max_us": 2500000,
         "is_slow": \(isSlow), "threads": [{"name": "io-0", "busy": 0.5}], "causes": [],
         "commands": [{"name": "get", "calls_per_second": 1, "time_share": 0.25}]}
        """
    }

    private func group(_ name: String, time: Double, commands: Int = 1, bytes: Int = 1) -> String {
        """
        {"host": "h", "name": "\(name)", "user": "u", "connection_count": 1, "idle_count": 0,
         "disconnects_per_second": 0, "usage": {"commands_per_second": \(commands),
          "received_bytes_per_second": 0, "sent_bytes_per_second": \(bytes), "time_share": \(time),
          "unread_bytes": 0, "idle_ms": 0, "age_ms": 0}}
        """
    }

    private func clients(_ groups: [String], unreported: String = "") -> String {
        """
        "clients": {"connection_count": 0, "connections": [],
         "groups": [\(groups.joined(separator: ","))], "unreported_node_ids": [\(unreported)]}
        """
    }

    private func command(_ name: String, at time: String, milliseconds: Int, port: Int) -> String {
        """
        {"node_id": "a", "kinds": ["slow"], "is_running": false, "command": "\(name)",
         "started_at": "2026-01-01T\(time).000Z", "duration_us": \(milliseconds * 1_000),
         "script": null, "slot": \(port), "request_bytes": 1, "reply_bytes": 1, "client_id": 1,
         "client_address": "10.0.0.9:\(port)", "client_name": "", "user": "u"}
        """
    }

    @Test func `a node that stays slow comes first, and silent nodes are named`() throws {
        let nodes = [node("a", p99: 12_345), node("b", p99: 900), node("c", p99: 80, isSlow: true)]
        let json = """
            {"warnings": [], \(clients([], unreported: #""d", "e""#)),
             "latency": {"window_ms": 10000, "threshold_ms": 100, "unreported_node_ids": ["d"],
              "nodes": [\(nodes.joined(separator: ","))]}}
            """
        #expect(
            try lines(json) == [
                "1 slow node. Highest p99 in the last 10s: 12ms (threshold 100ms).",
                "warning: no timely response from node-d; missing: latency, clients",
                "warning: no timely response from node-e; missing: clients",
                "",
                "NODE P50 P99 MAX BUSY COMMANDS BY TIME",
                "node-c 40us 80us 2.5s 50% get 25%",
                "node-a 40us 12ms 2.5s 50% get 25%",
                "",
                "No client is connected.",
            ])
    }

    @Test func `the clients with the most commands or bytes are shown beyond the limit`() throws {
        let groups = [
            group("first", time: 0.9), group("second", time: 0.5), group("third", time: 0.2),
            group("flood", time: 0.1, commands: 900), group("reader", time: 0, bytes: 900),
        ]
        let names = try lines(#"{"warnings": [], \#(clients(groups))}"#).map {
            String($0.prefix { $0 != " " })
        }
        #expect(names == ["CLIENT", "first", "second", "flood", "reader"])
    }

    @Test func `the name of a client neither steers the terminal nor fills it`() throws {
        let name = #"\u001b[2J"# + String(repeating: "x", count: 1_000)
        let row = try lines(#"{"warnings": [], \#(clients([group(name, time: 1)]))}"#)[1]
        #expect(row.hasPrefix(#"\x1b[2Jxxx"#))
        #expect(row.count < 80)
    }

    @Test func `repeats are one row, and an earlier incident is left out`() throws {
        let commands = [
            command("keys", at: "10:00:09", milliseconds: 50, port: 1),
            command("hvals", at: "10:00:08", milliseconds: 30, port: 2),
            command("hvals", at: "10:00:07", milliseconds: 40, port: 3),
            command("sort", at: "09:00:00", milliseconds: 9_000, port: 4),
        ]
        let json = """
            {"warnings": [], "slow_commands": {"unreported_node_ids": [],
             "commands": [\(commands.joined(separator: ","))]}}
            """
        let rows = try lines(json).dropFirst()
        #expect(
            rows.map { $0.split(separator: " ").prefix(3) } == [
                ["hvals", "2", "40ms"], ["keys", "1", "50ms"],
            ])
        #expect(rows.first?.hasSuffix("node-a 10.0.0.9 (in slot 3) and others") == true)
        #expect(rows.last?.hasSuffix("node-a 10.0.0.9 (in slot 1)") == true)
    }
}
