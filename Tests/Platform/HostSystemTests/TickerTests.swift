import EmberCluster
import Testing

@testable import HostSystem

@Suite struct TickerTests {
    @Test func `all instants between two ticks have the same next tick`() {
        let ticker = Ticker.shared
        let tick = ticker.tick(after: NodeClock.now())
        let next = tick.advanced(by: .seconds(1))
        for offset in [Duration.zero, .milliseconds(300), .nanoseconds(999_999_999)] {
            #expect(ticker.tick(after: tick.advanced(by: offset)) == next)
        }
    }

    @Test func `a sleep does not end before its tick`() async throws {
        let ticker = Ticker(interval: .milliseconds(100))
        let first = ticker.tick(after: NodeClock.now())
        try await ticker.sleep(upTo: .milliseconds(300))
        #expect(NodeClock.now() >= first.advanced(by: .milliseconds(200)))
    }

    @Test func `a cancelled task wakes without a tick`() async {
        let ticker = Ticker(interval: .seconds(86_400))
        let task = Task { try await ticker.sleep(upTo: .seconds(86_400)) }
        await Task.yield()
        task.cancel()
        await #expect(throws: CancellationError.self) { try await task.value }
    }
}
