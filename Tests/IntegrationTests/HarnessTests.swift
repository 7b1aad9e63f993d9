import Foundation
import Glibc
import TestKit
import Testing

@Suite struct HarnessTests {
    @Test func `eventually polls for state, but fails at the first other error`() async {
        var count = 0
        await #expect(throws: TestFailure.self) {
            try await eventually { () -> Bool? in
                count += 1
                if count == 1 { return false }
                if count == 2 { throw NotYet("the state has not arrived") }
                if count == 3 { throw TestFailure("a wrong reply") }
                return true
            }
        }
        #expect(count == 3)
    }

    /// The trait keeps the stall mode away from these nodes.
    @Test(.defaultTimings)
    func `a stall stops only marked nodes, and resumes none that the test has stopped`()
        async throws
    {
        try await withFolder { folder in
            let null = try #require(FileHandle(forWritingAtPath: "/dev/null"))
            var nodes: [ChildProcess] = []
            defer { nodes.forEach { $0.destroy() } }
            for (index, mark) in [folder, folder, "other"].enumerated() {
                let data = "\(folder)/\(index)"
                let node = try ChildProcess(
                    [Environment.node, "--data-dir", data, "--port", "0"], in: "/",
                    environment: ["MARK": mark], output: null, errors: null)
                nodes.append(node)
                try await eventually("the node listens") { access(data + "/ports.json", F_OK) == 0 }
            }
            func stopped() -> [Bool] { nodes.map { Stalls.isStopped($0.pid) } }
            let count = Stalls.stall(marker: "MARK=\(folder)") {
                for _ in 0..<60_000 {
                    if stopped() == [true, true, false] { break }
                    usleep(1_000)
                }
                nodes[1].send(SIGSTOP)
            }
            #expect(count == 2)
            #expect(stopped() == [false, true, false])
        }
    }

    @Test func `a background job ends with its script, even if it ignores SIGTERM`() async throws {
        let output = try await run(["bash", "-c", "trap '' TERM; sleep 300 & echo $!"])
        let pid = try #require(Int(output.line))
        try await eventually(
            "process \(pid) has ended",
            holds: {
                // It stays a zombie where the first process of a container reaps no orphans.
                let status = try? String(contentsOfFile: "/proc/\(pid)/stat", encoding: .utf8)
                return status?.contains(") Z ") ?? true
            })
    }
}
