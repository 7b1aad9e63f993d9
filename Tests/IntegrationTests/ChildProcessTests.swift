import Foundation
import TestKit
import Testing

@Suite struct ChildProcessTests {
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
