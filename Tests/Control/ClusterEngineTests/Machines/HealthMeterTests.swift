@testable import ClusterEngine
import EmberCluster
import Testing

@Suite struct HealthMeterTests {
    private func time(_ milliseconds: Int) -> Instant {
        Instant.zero.advanced(by: .milliseconds(milliseconds))
    }

    /// The causes that reach their threshold in a minute of an otherwise idle node.
    private func causes(
        lease: Int = 1_500, processorShare: Double = 0, isStopped: (Int) -> Bool = { _ in false },
        sample: (Int) -> HealthMeter.Sample = { _ in HealthMeter.Sample() }
    ) -> Set<Impairment.Cause> {
        let limits = HealthLimits(lease: .milliseconds(lease))
        var meter = HealthMeter()
        var found: Set<Impairment.Cause> = []
        var due = 0
        for now in 1...60_000 where now >= due && !isStopped(now) {
            meter.processorTime = Duration.milliseconds(now) * processorShare
            meter.take(sample(now), limits, at: time(now))
            due = now + (meter.wantsMoreSamples(limits, at: time(now)) ? 51 : 201)
            meter.expectTurn(by: time(due))
            guard meter.endInterval(following: 0, limits) else { continue }
            found.formUnion(
                Impairment.Cause.allCases.filter { meter.report[$0] >= limits.threshold(of: $0) })
        }
        return found
    }

    /// A write of this length begins in each period.
    private func writing(_ length: Int, every period: Int, at now: Int) -> HealthMeter.Sample {
        HealthMeter.Sample(blockedSince: now % period < length ? time(now - now % period) : nil)
    }

    @Test func `a starved process does not blame the writes that it has interrupted`() {
        let found = causes(
            isStopped: { $0 % 420 < 400 }, sample: { writing(410, every: 420, at: $0) })
        #expect(found == [.cpuStarved])
    }

    @Test func `a process that uses up a quota of half a processor is busy, and not starved`() {
        #expect(causes(processorShare: 0.5, isStopped: { $0 % 140 < 130 }) == [])
        #expect(causes(processorShare: 0.1, isStopped: { $0 % 140 < 130 }) == [.cpuStarved])
        #expect(causes(processorShare: 0.5, isStopped: { $0 % 420 < 400 }) == [.cpuStarved])
    }

    @Test func `single freezes and single long writes do not count`() {
        #expect(causes(isStopped: { $0 % 15_000 > 9_000 }) == [])
        #expect(causes(sample: { writing(3_000, every: 15_000, at: $0) }) == [])
    }

    @Test func `slow writes count, unless the lease is long`() {
        #expect(causes(sample: { writing(100, every: 160, at: $0) }) == [.diskSlow])
        #expect(causes(lease: 7_500, sample: { writing(90, every: 90, at: $0) }) == [])
    }

    @Test func `a disk that is busy with fsyncs or with a large copy is not slow`() {
        let flushing = causes(sample: { now in
            var sample = writing(30, every: 30, at: now)
            sample.keyDisk.flushingSince = sample.blockedSince
            return sample
        })
        let copying = causes(sample: { now in
            var sample = writing(100, every: 100, at: now)
            sample.keyDisk.writtenByteCount = UInt64(now) * 50_000
            return sample
        })
        #expect(flushing == [] && copying == [])
    }

    @Test func `large values do not hide a slow disk`() {
        let found = causes(sample: { now in
            var sample = writing(100, every: 100, at: now)
            sample.keyDisk.writtenByteCount = UInt64(now) * 8_000
            return sample
        })
        #expect(found == [.diskSlow])
    }
}
