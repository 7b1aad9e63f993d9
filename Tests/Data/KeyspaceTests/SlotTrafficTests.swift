import EmberCluster
import Testing

@testable import Keyspace

@Suite struct SlotTrafficTests {
    private func instant(_ seconds: Int64) -> Instant {
        Instant(nanoseconds: seconds * 1_000_000_000)
    }

    @Test func `the average follows the traffic and forgets it`() {
        var traffic = SlotTraffic(slotCount: 2)
        var total: UInt64 = 1_000_000
        traffic.sample(at: instant(100)) { $0 == 0 ? total : 0 }
        // What came before the first sample has no time.
        #expect(traffic.bytesPerSecond(at: 0) == 0)
        for step in 1...60 {
            total += 50_000
            traffic.sample(at: instant(100 + Int64(step) * 5)) { $0 == 0 ? total : 0 }
        }
        #expect((9_800...10_000).contains(traffic.bytesPerSecond(at: 0)))
        #expect(traffic.bytesPerSecond(at: 1) == 0)
        for step in 1...300 {
            traffic.sample(at: instant(400 + Int64(step) * 5)) { $0 == 0 ? total : 0 }
        }
        #expect(traffic.bytesPerSecond(at: 0) == 0)
    }

    @Test func `a slot that was just taken over soon has its traffic`() {
        var traffic = SlotTraffic(slotCount: 1)
        for step in 0...20 { traffic.sample(at: instant(Int64(step) * 5)) { _ in 0 } }
        traffic.restart(at: 0)
        // Served for a moment only.
        traffic.sample(at: instant(105)) { _ in 1 }
        traffic.sample(at: instant(110)) { _ in 26 }
        #expect(traffic.bytesPerSecond(at: 0) == 5)
    }

    @Test func `a new table begins at zero`() {
        var traffic = SlotTraffic(slotCount: 1)
        traffic.sample(at: instant(0)) { _ in 500 }
        traffic.sample(at: instant(60)) { _ in 60 }
        #expect(traffic.bytesPerSecond(at: 0) == 1)
    }
}
