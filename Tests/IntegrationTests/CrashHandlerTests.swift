import Foundation
import Glibc
import TestKit
import Testing

extension RealProcesses {
    @Suite struct CrashReports {
        /// Whether the process has dumped core, by any kind of handler. It stays a zombie.
        private func dumpsCore(_ pid: pid_t) async throws -> Bool {
            var code: Int32 = 0
            try await eventually("the node has ended") {
                var info = siginfo_t()
                waitid(P_PID, id_t(pid), &info, WEXITED | WNOWAIT | WNOHANG)
                code = info.si_code
                return code != 0
            }
            return code != CLD_KILLED
        }

        private func dumpedMappings(of pid: pid_t) throws -> String {
            try String(contentsOfFile: "/proc/\(pid)/coredump_filter", encoding: .utf8)
        }

        @Test func `a crash is logged and proved to the cluster, and dumps no core`() async throws {
            try await withShard(options: ["--lease-ms", "30000"]) { nodes in
                #expect(try await nodes[0].client.redis("SET", "kept", "1") == "OK")
                #expect(try await nodes[0].client.redis("WAIT", "2", "30000") == "2")
                let pid = try #require(nodes[0].pid)
                for process in [pid] + nodes[0].children {
                    #expect(try dumpedMappings(of: process) == "00000000\n")
                }
                // As a piped handler would, this overrides the limit that the node has set.
                _ = try await run(["prlimit", "--pid", "\(pid)", "--core=unlimited"])
                kill(pid, SIGILL)
                #expect(try await !dumpsCore(pid))
                #expect(try await nodes[0].waitForEnd() == .killed(bySignal: SIGILL))
                let log = nodes[0].logText
                #expect(log.contains(#" critical the node has crashed signal="SIGILL""#))
                #expect(log.contains(" critical backtrace of the crash frames="))

                let client = try await currentPrimary(among: nodes[1...]).client
                #expect(try await client.redis("GET", "kept") == "1")
                let records = try await client.get("/v1/failovers").json["operations"].list
                let record = try #require(records.first { $0["state"].string == "succeeded" })
                // Only the death notice has the offset at which the primary has ended.
                #expect(record["failover"]["lost_bytes_accuracy"].string == "exact")
            }
        }

        @Test func `with core dumps the system decides what is dumped`() async throws {
            try await withNodes(1, options: ["--core-dumps", "yes"]) { nodes in
                let pid = try #require(nodes[0].pid)
                #expect(try dumpedMappings(of: pid) == dumpedMappings(of: getpid()))
            }
        }

        @Test func `each kind of fault is logged, also on a thread without stack`() async throws {
            try await withFolder { folder in
                let sources = Repository.root + "/Sources/Platform/CWitness"
                let files =
                    ["crash", "crash_report", "crash_stacks"].map { "\(sources)/\($0).c" }
                    + [Repository.root + "/Tests/IntegrationTests/Fixtures/crashes.c"]
                let program = folder + "/crashes"
                let build = try await run(
                    ["clang", "-I", sources + "/include", "-o", program] + files)
                try #require(build.ending == .exited(0), "\(build.errors)")
                let signals = [
                    ("trap", [SIGILL, SIGTRAP]), ("abort", [SIGABRT]), ("null", [SIGSEGV]),
                    ("overflow", [SIGSEGV]),
                ]
                for (kind, expected) in signals {
                    let output = try await run([program, kind], in: folder)
                    #expect(expected.map(Ending.killed).contains(output.ending), "\(kind)")
                    let lines = try output.errors.split(separator: "\n").map {
                        try JSONDecoder().decode([String: String].self, from: Data($0.utf8))
                    }
                    try #require(lines.count == 2, "\(kind): \(output.errors)")
                    #expect(lines[0]["message"] == "the node has crashed")
                    #expect(lines[1]["frames"]?.contains("crashes+0x") == true, "\(kind)")
                }
            }
        }
    }
}
