import Keyspace
import Synchronization
import Testing

@testable import RESPAdapter

@Suite struct DefragmenterTests {
    private func usage(allocated: Int, fragmented: Int, dirty: Int = 0) -> AllocatorUsage {
        AllocatorUsage(
            allocated: allocated << 20, active: (allocated + fragmented) << 20, dirty: dirty << 20)
    }

    @Test(arguments: [(1, 8, false), (1, 9, true), (1_000, 50, false), (1_000, 51, true)])
    func `a pass starts above a twentieth of the memory, and above 8 MiB`(
        allocated: Int, fragmented: Int, starts: Bool
    ) {
        var policy = DefragmentationPolicy()
        let isStarted = policy.startsPass(usage(allocated: allocated, fragmented: fragmented))
        #expect(isStarted == starts)
    }

    @Test func `a large process is checked once a second while its memory stands still`() {
        var policy = DefragmentationPolicy()
        var usage = usage(allocated: 1_000, fragmented: 0)
        usage.resident = usage.active
        let pauses = (0...10).map { _ in policy.pause(afterCheckOf: usage) }
        #expect(pauses == Array(repeating: .milliseconds(100), count: 10) + [.seconds(1)])
        usage.dirty = 2 << 20
        let pause = policy.pause(afterCheckOf: usage)
        #expect(pause == .milliseconds(100))
    }

    @Test func `a pass that moves nothing is repeated only when more is fragmented`() {
        var policy = DefragmentationPolicy()
        _ = policy.startsPass(usage(allocated: 100, fragmented: 40))
        policy.finishPass(movedByteCount: 0, usage(allocated: 100, fragmented: 40))
        let starts = [40, 48, 49, 10, 19].map {
            policy.startsPass(usage(allocated: 100, fragmented: $0))
        }
        #expect(starts == [false, false, true, false, true])
    }

    @Test func `keys that are deleted late in a pass start another one`() {
        var policy = DefragmentationPolicy()
        _ = policy.startsPass(usage(allocated: 100, fragmented: 10))
        policy.finishPass(movedByteCount: 0, usage(allocated: 20, fragmented: 90))
        let isStarted = policy.startsPass(usage(allocated: 20, fragmented: 90))
        #expect(isStarted)
    }

    @Test func `a pass takes a fifth of the time, and half of it when much is fragmented`() {
        let pauses = [20, 100].map {
            DefragmentationPolicy().pause(after: .seconds(1), usage(allocated: 300, fragmented: $0))
        }
        #expect(pauses == [.seconds(4), .seconds(1)])
    }

    /// `Tests/Benchmarks/run memory` measures the bytes.
    @Test func `keys leave the slabs of deleted ones without a request`() async {
        // A pass depends on the memory of the whole process, so this test has its own.
        await #expect(processExitsWith: .success) {
            try await DefragmenterTests().deleteMostKeys()
        }
    }

    private func deleteMostKeys() async throws {
        try await withNode { node, client in
            let value = String(repeating: "v", count: 1_700)
            let keys = (0..<20_000).map { "{k}\($0)" }
            for start in stride(from: 0, to: keys.count, by: 500) {
                try await client.send(
                    words: ["MSET"] + keys[start..<start + 500].flatMap { [$0, value] })
                #expect(try await client.reply() == "+OK\r\n")
            }
            try await client.send(words: ["DEL"] + keys.filter { !$0.hasSuffix("0") })
            #expect(try await client.reply() == ":18000\r\n")
            let defragmenter = node.server.context.defragmenter
            try await client.wait { defragmenter.movedCount.load(ordering: .relaxed) > 1_000 }
            try await client.expect("GET", "{k}19990", is: "$1700\r\n\(value)\r\n")
        }
    }
}
