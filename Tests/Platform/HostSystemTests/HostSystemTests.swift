import EmberCluster
import Glibc
import Testing

@testable import HostSystem

@Suite struct DescriptorTests {
    @Test func `with many descriptors everybody has what was asked for`() {
        let budget = DescriptorBudget(limit: 20_000, clients: 10_000, http: 1_024)
        #expect(budget.clients == 10_000)
        #expect(budget.http == 1_024)
    }

    @Test(arguments: [64, 128, 256, 512, 1_024, 4_096, 10_000])
    func `with few, the log, the bus and HTTP keep their part`(limit: Int) {
        let budget = DescriptorBudget(limit: limit, clients: 10_000, http: 1_024)
        #expect(budget.clients >= 1 && budget.http >= 4 && budget.bus >= 8)
        // What a node holds when nobody is connected.
        #expect(limit - budget.clients - budget.http - budget.bus >= min(limit / 2, 48))
    }

    @Test func `the soft limit is raised to the hard one`() {
        let limit = DescriptorBudget.raiseLimit()
        var now = rlimit()
        getrlimit(__rlimit_resource_t(RLIMIT_NOFILE.rawValue), &now)
        #expect(now.rlim_cur == now.rlim_max)
        #expect(limit == Int(clamping: now.rlim_max))
    }
}

@Suite struct ClockTests {
    /// Years 1900, 1969, 1970, 2262 and 300,000.
    @Test(arguments: [-2_208_988_800, -1, 0, 9_223_372_037, 9_404_784_000_000])
    func `a clock may be set to any year`(seconds: Int) {
        let time = timespec(tv_sec: seconds, tv_nsec: 5_000_000)
        #expect(NodeClock.milliseconds(of: time) == (seconds < 0 ? 0 : Int64(seconds) * 1_000 + 5))
    }

    @Test func `what recurs is said once a minute, with its count`() {
        var recurrence = Recurrence()
        let start = Instant(nanoseconds: 1)
        #expect(recurrence.happened(at: start) == 1)
        for second in 1...59 {
            #expect(recurrence.happened(at: start.advanced(by: .seconds(second))) == nil)
        }
        #expect(recurrence.happened(at: start.advanced(by: .seconds(60))) == 60)
    }
}
