import EmberCluster
import Testing

@testable import ShardReplication

@Suite struct FlowControlTests {
    private func time(_ milliseconds: Int) -> Instant {
        Instant.zero.advanced(by: .milliseconds(milliseconds))
    }

    @Test func `writers may be half a backlog ahead of the slowest link`() {
        var flow = FlowControl(backlogByteLimit: 3_200)
        let limits = flow.limits(for: [.init(sent: 900), .init(sent: 400)], end: 900, at: time(0))
        #expect((limits.retainedFrom, limits.writeLimit) == (400, 2_000))
        #expect(flow.limits(for: [], end: 900, at: time(1)) == FlowControl.Limits())
    }

    @Test func `a link with a copy gets its share`() {
        var flow = FlowControl(backlogByteLimit: 3_200)
        let limits = flow.limits(for: [.init(sent: 400, isCopying: true)], end: 900, at: time(0))
        #expect(limits.writeLimit == 500)
    }

    @Test(arguments: [false, true])
    func `a stopped link holds writers up for two seconds, unless replies wait for it`(
        isAwaited: Bool
    ) {
        var flow = FlowControl(backlogByteLimit: 3_200)
        let readers = [FlowControl.Reader(sent: 400, isAwaited: isAwaited)]
        _ = flow.limits(for: readers, end: 400, at: time(0))
        let freed = stride(from: 100, to: 10_000, by: 100).first {
            flow.limits(for: readers, end: 2_000, at: time($0)).writeLimit == .max
        }
        #expect(freed == (isAwaited ? nil : 2_100))
    }

    @Test func `a link that begins far behind and stalls is given up, too`() {
        var flow = FlowControl(backlogByteLimit: 3_200)
        let freed = stride(from: 0, to: 10_000, by: 100).first {
            flow.limits(for: [.init(sent: 400)], end: 3_000, at: time($0)).writeLimit == .max
        }
        #expect(freed == 2_100)
    }

    @Test func `a link that keeps up paces a burst of any length`() {
        var flow = FlowControl(backlogByteLimit: 3_200)
        for step in 0..<UInt64(200) {
            let sent = step * 200
            let limits = flow.limits(
                for: [.init(sent: sent)], end: sent + 1_600, at: time(Int(step) * 100))
            #expect(limits.writeLimit == sent + 1_600)
        }
    }

    @Test func `the backlog keeps what a link has yet to send`() {
        var backlog = Backlog(byteLimit: 1)
        let value = [UInt8](repeating: 7, count: 1 << 20)
        backlog.retainedFrom = 0
        for _ in 0..<4 { _ = value.withUnsafeBytes { backlog.append($0) } }
        #expect(backlog.start == 0)
        backlog.retainedFrom = .max
        _ = value.withUnsafeBytes { backlog.append($0) }
        #expect(backlog.start == 3 << 20)
    }
}
