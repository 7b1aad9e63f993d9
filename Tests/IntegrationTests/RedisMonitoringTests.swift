import Foundation
import TestKit
import Testing

extension RealProcesses {
    /// The tools that watch a Redis, against a node.
    @Suite struct RedisMonitoring {
        @Test func `the manual names every family that redis_exporter finds only on Redis`()
            async throws
        {
            let redis = try RedisServer(options: ["--appendonly", "yes"])
            try await withNodes(1, options: ["--persistence", "everysec"]) { nodes in
                let ports = [Int(redis.port), nodes[0].client.port]
                for port in ports { try await use(port) }
                let pages = try await scrape(ports)
                let missing = families(in: pages[0]).subtracting(families(in: pages[1]))
                // The manual's list is that of Debian 12's Redis and exporter.
                if RedisServer.isVersion70 {
                    #expect(try missing.symmetricDifference(documented()) == [])
                }
                for line in [
                    "redis_up 1", #"redis_exporter_last_scrape_error{err=""} 0"#,
                    #"redis_commands_total{cmd="get"} 2"#, "redis_keyspace_hits_total 1",
                    #"redis_commands_rejected_calls_total{cmd="get"} 1"#,
                    "redis_keyspace_misses_total 1",
                ] {
                    #expect(pages.allSatisfy { $0.contains("\n\(line)\n") }, "\(line)")
                }
            }
        }

        @Test func `the metrics have the commands, and RESETSTAT does not set them back`()
            async throws
        {
            try await withNodes(1) { nodes in
                let client = nodes[0].client
                try await use(client.port)
                #expect(try await client.redis("config", "resetstat") == "OK")
                #expect(try await client.redis("client", "pause", "600000", "write") == "OK")
                let page = try await client.get("/metrics").text
                for line in [
                    #"ember_resp_command_calls_total{command="get"} 2"#,
                    #"ember_resp_command_errors_total{command="get",outcome="rejected"} 1"#,
                    #"ember_resp_command_duration_seconds_count{kind="read"} 2"#,
                    #"ember_resp_errors_total{code="ERR"} 1"#, "ember_keyspace_hits_total 1",
                    "ember_keyspace_misses_total 1", "ember_resp_paused 1",
                ] {
                    #expect(page.contains("\n\(line)\n"), "\(line)")
                }
                for probe in ["/livez", "/readyz", "/role/primary"] {
                    #expect(try await client.get(probe).status == 200)
                }
                for scan in ["--memkeys", "--bigkeys"] {
                    #expect(try await client.redis(scan).contains("Biggest string found"))
                }
            }
        }

        /// Gives the server all slots, a key, a hit, a miss, an error and slow commands.
        private func use(_ port: Int) async throws {
            func ask(_ line: String) async throws -> String {
                let words = line.split(separator: " ").map(String.init)
                return try await run(["redis-cli", "-p", "\(port)"] + words).line
            }
            #expect(try await ask("cluster addslotsrange 0 16383") == "OK")
            // Redis serves its slots only two seconds after its start.
            try await eventually("the slots are served") {
                try await ask("cluster info").contains("cluster_state:ok")
            }
            #expect(try await ask("set a 1 ex 1000") == "OK")
            for line in ["config set slowlog-log-slower-than 0", "get a", "get b", "get"] {
                _ = try await ask(line)
            }
        }

        private func scrape(_ ports: [Int]) async throws -> [String] {
            let port = try Ports.base(for: 1)
            let null = try #require(FileHandle(forWritingAtPath: "/dev/null"))
            let exporter = try ChildProcess(
                ["prometheus-redis-exporter", "-web.listen-address", "127.0.0.1:\(port)"], in: "/",
                output: null, errors: null)
            defer { exporter.destroy() }
            var pages: [String] = []
            for target in ports {
                let url = "http://127.0.0.1:\(port)/scrape?target=redis://127.0.0.1:\(target)"
                pages.append(
                    try await eventually("a scrape") { () -> String? in
                        let output = try await run(["curl", "-sf", url])
                        return output.succeeded ? output.text : nil
                    })
            }
            return pages
        }

        private func families(in page: String) -> Set<String> {
            Set(page.matches(of: /# TYPE (redis_\w+)/).map { String($0.1) })
        }

        /// The first column of the table in the manual.
        private func documented() throws -> Set<String> {
            let page = try String(
                contentsOfFile: Repository.root + "/deploy/docs/monitoring.md",
                encoding: .utf8)
            let cells = page.split(separator: "\n").filter { $0.hasPrefix("| `redis_") }
                .map { $0.split(separator: "|")[0] }
            return Set(cells.joined(separator: " ").matches(of: /redis_\w+/).map { String($0.0) })
        }
    }
}
