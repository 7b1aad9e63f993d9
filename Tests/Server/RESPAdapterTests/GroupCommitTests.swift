import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import Synchronization
import Testing

/// Which writes share a flush (see "Group commit" in DataPath/DESIGN.md).
@Suite struct GroupCommitTests {
    /// A primary whose flushes take 800 µs, and that has timed one of them.
    private final class Primary {
        private var policy = GroupCommit()
        private(set) var now = Instant(nanoseconds: 1_000_000_000)

        init() {
            _ = defers(1)
            flush()
        }

        /// How long the next flush may wait; nil if it waits for a commit.
        var wait: Duration? { policy.deadline.map { max(.zero, now.duration(to: $0)) } }

        var turnLimit: Duration { policy.turnLimit }

        func defers(_ writerCount: Int) -> Bool { policy.defersCommit(addingWriters: writerCount) }

        func awaitDeadline() { now = now.advanced(by: wait ?? .zero) }

        func flush(for time: Duration = .microseconds(800), meanwhile writerCount: Int = 0) {
            _ = policy.beginFlush(at: now)
            if writerCount > 0 { #expect(defers(writerCount)) }
            now = now.advanced(by: time)
            policy.endFlush(at: now)
        }
    }

    @Test func `a lone client never waits`() {
        let primary = Primary()
        for _ in 0..<10 {
            #expect(primary.wait == nil)
            #expect(!primary.defers(1))
            primary.flush()
        }
    }

    @Test func `a turn is cut when it has taken as long as a usual flush`() {
        let primary = Primary()
        func turnLimit(afterFlushOf time: Duration) -> Duration {
            _ = primary.defers(1)
            primary.flush(for: time)
            return primary.turnLimit
        }
        #expect(turnLimit(afterFlushOf: .milliseconds(50)) == .microseconds(800))
        #expect(turnLimit(afterFlushOf: .milliseconds(60)) == .milliseconds(50))
        #expect(turnLimit(afterFlushOf: .microseconds(10)) == .microseconds(250))
    }

    @Test func `two groups of writers become one, and stay one`() {
        let primary = Primary()
        #expect(!primary.defers(20))
        primary.flush(meanwhile: 30)
        #expect(primary.wait == .microseconds(700))
        #expect(primary.defers(19))
        #expect(!primary.defers(1))
        for _ in 0..<10 {
            primary.flush()
            #expect(primary.defers(49))
            #expect(!primary.defers(1))
        }
    }

    @Test func `writers that do not return are waited for ever more rarely`() {
        let primary = Primary()
        _ = primary.defers(5)
        var waits: [Int] = []
        for number in 0..<100 {
            primary.flush(meanwhile: 5)
            if primary.wait != .zero { waits.append(number) }
            primary.awaitDeadline()
        }
        #expect(waits == [0, 1, 3, 7, 15, 31, 63, 95])
    }

    @Test func `one slow flush causes no long wait, and no wait exceeds its limit`() {
        let primary = Primary()
        _ = primary.defers(2)
        primary.flush(for: .seconds(1))
        #expect(primary.wait == .microseconds(700))
        _ = primary.defers(2)
        primary.flush(for: .seconds(1))
        #expect(primary.wait == .milliseconds(20))
    }

    @Test func `writes that were left to the next flush get it without another commit`() {
        let effects = EffectProgress()
        let sendCount = Atomic(0)
        effects.onUnsent { sendCount.add(1, ordering: .relaxed) }
        effects.flush(through: 0)
        effects.beginFlush(at: .zero) { Issue.record("nothing was deferred") }
        effects.write(through: 10)
        #expect(effects.defersCommit())
        effects.endFlush(at: .zero)
        #expect(effects.flushDeadline == .zero)
        var sendCountAtCommit = 0
        effects.beginFlush(at: .zero) { sendCountAtCommit = sendCount.load(ordering: .relaxed) }
        #expect(sendCountAtCommit == 1)
        effects.endFlush(at: .zero)
        #expect(effects.flushDeadline == nil)
    }

    @Test func `a flush that begins in the middle of a turn sends its writes to the replicas`() {
        let effects = EffectProgress()
        let sendCount = Atomic(0)
        effects.onUnsent { sendCount.add(1, ordering: .relaxed) }
        effects.noteSent(through: 0)
        effects.flush(through: 0)
        effects.release(through: 0)
        effects.write(through: 10)
        effects.beginFlush(at: .zero) {}
        let count = sendCount.load(ordering: .relaxed)
        #expect(count == 1)
    }

    @Test func `no commit is deferred if replies do not wait for the disk, or for many bytes`() {
        let effects = EffectProgress()
        effects.beginFlush(at: .zero) {}
        effects.write(through: 10)
        #expect(!effects.defersCommit(addingWriters: 1))
        effects.flush(through: 0)
        #expect(effects.defersCommit(addingWriters: 1))
        effects.write(through: 1 << 20)
        #expect(!effects.defersCommit(addingWriters: 1))
    }

    @Test(arguments: [UInt64(10), 11])
    func `a reply commits later writes only if its own are not flushed`(offset: UInt64) {
        let effects = EffectProgress()
        effects.write(through: 20)
        effects.flush(through: 10)
        var unsent = UnsentReplies(acknowledgesWrite: true, offset: offset)
        let gate = ServingGate(PublishedState(view: ClusterFixture.alone().view).serving)
        let verdict = unsent.release(after: effects, isCommitted: false, clock: { .zero }) { gate }
        #expect(verdict == (offset == 10 ? .send : .close))
    }

    @Test(arguments: [false, true])
    func `only the later of disk and replicas wakes the waiting threads`(isDiskFirst: Bool) {
        let effects = EffectProgress()
        effects.flush(through: 5)
        effects.release(through: 5)
        let wakeCount = Atomic(0)
        effects.onRelease { wakeCount.add(1, ordering: .relaxed) }
        var counts: [Int] = []
        for isDisk in [isDiskFirst, !isDiskFirst] {
            if isDisk { effects.flush(through: 9) } else { effects.release(through: 9) }
            counts.append(wakeCount.load(ordering: .relaxed))
        }
        #expect(counts == [0, 1])
    }
}
