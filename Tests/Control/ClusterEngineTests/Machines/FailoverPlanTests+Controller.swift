@testable import ClusterEngine
@testable import EmberCluster
import Testing
import WireCodec

/// The controller that collects the reports, and carries the plan out.
extension FailoverPlanTests {
    private func view(
        _ shard: Shard, leaseEnd: Instant = .distantFuture, hasEnded: Bool = false, job: Job? = nil,
        ready: [NodeID] = []
    ) -> FailoverController.View {
        FailoverController.View(
            shard: shard, leaseEnd: leaseEnd, hasEnded: hasEnded, job: job, ready: ready,
            isAppended: false, fork: nil, wallClock: 0)
    }

    private func failoverJob(_ mode: FailoverAccount.Mode, to successor: NodeID? = nil) -> Job {
        Job(
            id: JobID(high: 1, low: 1),
            kind: .failover(FailoverRequest(shard: shard.id, successor: successor, mode: mode)),
            createdAt: 0, createdBy: "test")
    }

    @Test func `a primary serves on while nobody could take over`() {
        var controller = FailoverController(restartWait: .seconds(10))
        let job = failoverJob(.graceful, to: Self.node(3))
        var now = Instant(nanoseconds: 1_000_000_000)
        #expect(
            controller.nextSteps(for: view(shard, job: job, ready: [Self.node(2)]), at: now) == [])
        #expect(!controller.isDeciding(shard.id, since: 20))
        now = now.advanced(by: FailoverController.readyWait)
        let steps = controller.nextSteps(for: view(shard, job: job, ready: []), at: now)
        guard case .end(job.id, .failed(.notReady(let reason)))? = steps.first else {
            Issue.record("\(steps)")
            return
        }
        #expect(reason.contains(Self.node(3).short))
        #expect(!controller.isDeciding(shard.id, since: 20))
    }

    @Test func `an operation begins when its replica is ready, or does not need one`() {
        let now = Instant(nanoseconds: 1_000_000_000)
        for (mode, ready) in [(FailoverAccount.Mode.graceful, [Self.node(2)]), (.unsafe, [])] {
            var controller = FailoverController(restartWait: .seconds(10))
            let steps = controller.nextSteps(
                for: view(shard, job: failoverJob(mode), ready: ready), at: now)
            #expect(steps.count == 1)
            #expect(controller.isDeciding(shard.id, since: 20))
        }
    }

    /// Seed 34858 of `databases`.
    @Test(arguments: [true, false])
    func `a handover fails without its primary, and the replica with the most data takes over`(
        hasEnded: Bool
    ) {
        let job = failoverJob(.graceful, to: Self.node(2))
        let view = view(shard, leaseEnd: .zero, hasEnded: hasEnded, job: job, ready: [Self.node(2)])
        let steps = self.steps(in: view, answers: [answer(2, 5), answer(3, 9), answer(4, 1)])
        let error = ClusterError.notReady(
            """
            the planned failover was abandoned, because the primary did not complete the handover; \
            check the primary, and try again
            """)
        #expect(steps.contains(.end(job.id, .failed(error))))
        guard case .append(let failover)? = steps.last else {
            return #expect(Bool(false), "\(steps)")
        }
        #expect(failover.successor.id == Self.node(3))
        #expect(failover.account.mode == .forced)
    }

    @Test(arguments: [FailoverAccount.Mode.graceful, .forced])
    func `a primary that has restarted does not hand over`(mode: FailoverAccount.Mode) {
        let job = failoverJob(mode, to: Self.node(2))
        var view = view(shard, job: job, ready: [Self.node(2)])
        view.state = ClusterState(id: ClusterID(high: 1, middle: 1, low: 1))
        view.state?.processes[Self.node(1)] = answer(1, 5).process
        func handsOver(as boot: Boot) -> Bool {
            let answers = [answer(1, 5, boot: boot), answer(2, 5), answer(3, 5), answer(4, 1)]
            if case .append? = steps(in: view, answers: answers).last { return true }
            return false
        }
        #expect(handsOver(as: 1))
        #expect(!handsOver(as: 2))
    }

    /// The steps of at most 1.2 s in which these members answer, up to the entry of a failover.
    private func steps(
        in view: FailoverController.View, answers: [FailoverPlan.Answer]
    ) -> [FailoverStep] {
        var controller = FailoverController(restartWait: .seconds(10))
        let request = QuiesceRequest(shard: shard.id, primarySince: 20, target: nil)
        var steps: [FailoverStep] = []
        for step in 0..<24 {
            let now = Instant(nanoseconds: 50_000_000_000).advanced(by: .milliseconds(50 * step))
            steps += controller.nextSteps(for: view, at: now)
            if case .append? = steps.last { break }
            for answer in answers { controller.quiesced(answer, of: request, at: now) }
        }
        return steps
    }

    /// Seeds 21912 of `restores` and 22172 of `archive`.
    @Test func `a handover gives the archive time to pass the copy of a new replica`() {
        let start = Instant(nanoseconds: 9_000_000_000)
        let end = start.advanced(by: FailoverController.archiveWait)
        for mode in [FailoverAccount.Mode.graceful, .forced] {
            var controller = FailoverController(restartWait: .seconds(10))
            var view = view(shard, job: failoverJob(mode), ready: [Self.node(2)])
            view.lastJoining = start
            #expect(controller.nextSteps(for: view, at: start).isEmpty == (mode == .graceful))
            // Replicas that come and go do not put it off for ever.
            view.lastJoining = end
            _ = controller.nextSteps(for: view, at: end)
            #expect(controller.isDeciding(shard.id, since: 20))
        }
    }

    @Test func `who came back to a shard that has another primary now decides nothing`() {
        var controller = FailoverController(restartWait: .seconds(10))
        controller.returned(to: shard, hasProof: true, at: .zero)
        var next = shard
        next.primary = Self.node(2)
        next.primarySince = 30
        #expect(controller.nextSteps(for: view(next), at: .zero).isEmpty)
        #expect(!controller.isDeciding(shard.id, since: 20))
    }

    @Test func `an answer to a request of an earlier attempt is worth nothing`() {
        var controller = FailoverController(restartWait: .seconds(10))
        controller.returned(to: shard, hasProof: true, at: .zero)
        _ = controller.nextSteps(for: view(shard), at: .zero)
        #expect(!controller.isAnswer(to: 8, in: shard.id))
        for number in [8, 9] as [UInt64] { controller.asked(shard.id, under: number) }
        #expect(
            [7, 8, 9].map { controller.isAnswer(to: $0, in: shard.id) } == [false, true, true])
    }

    @Test func `an attempt ends when the log refuses its entry`() {
        var controller = FailoverController(restartWait: .seconds(10))
        let now = Instant(nanoseconds: 1_000_000_000)
        controller.returned(to: shard, hasProof: true, at: now)
        #expect(!controller.nextSteps(for: view(shard), at: now).isEmpty)
        let request = QuiesceRequest(shard: shard.id, primarySince: 20, target: nil)
        for answer in [answer(1, nil, boot: 2), answer(2, 5), answer(3, 4), answer(4, 3)] {
            controller.quiesced(answer, of: request, at: now)
        }
        let steps = controller.nextSteps(for: view(shard), at: now)
        #expect(steps.contains { if case .append = $0 { true } else { false } })
        #expect(!controller.nextSteps(for: view(shard), at: now).isEmpty)
        #expect(!controller.isDeciding(shard.id, since: 20))
    }

    /// The time from the leader's first question until it goes on with these answers alone.
    private func wait(
        in view: FailoverController.View, answers: [FailoverPlan.Answer], hasReturned: Bool = false
    ) -> Duration? {
        var controller = FailoverController(restartWait: .seconds(10))
        let begin = Instant(nanoseconds: 50_000_000_000)
        if hasReturned { controller.returned(to: shard, hasProof: true, at: begin) }
        let request = QuiesceRequest(shard: shard.id, primarySince: 20, target: nil)
        var asked: Instant?
        for step in 0..<200 {
            let now = begin.advanced(by: .milliseconds(50 * step))
            let steps = controller.nextSteps(for: view, at: now)
            let isOver = steps.contains { if case .quiesce = $0 { false } else { true } }
            if let asked, isOver { return asked.duration(to: now) }
            if !steps.isEmpty { asked = asked ?? now }
            for answer in answers { controller.quiesced(answer, of: request, at: now) }
        }
        return nil
    }

    /// - Parameter milliseconds: Until the leader goes on without the silent replica.
    @Test(arguments: [(5, false, 1_000), (9, false, 100), (5, true, 100)] as [(UInt64, Bool, Int)])
    func `a silent replica is waited for while it may have more`(
        answered: UInt64, isSynchronous: Bool, milliseconds: Int
    ) {
        var view = view(shard, leaseEnd: .zero, ready: [2, 3].map(Self.node))
        view.streamEnd = StreamPosition(history: 20, offset: 9)
        view.isSynchronous = isSynchronous
        #expect(wait(in: view, answers: [answer(2, answered)]) == .milliseconds(milliseconds))
    }

    @Test func `a silent replica is waited for if the successor takes no writes without it`() {
        var view = view(shard, leaseEnd: .zero, ready: [2, 3].map(Self.node))
        view.isSynchronous = true
        view.requiresReplicas = true
        #expect(wait(in: view, answers: [answer(2, 5)]) == .seconds(1))
        // Node 4 is not in sync.
        #expect(wait(in: view, answers: [answer(2, 5), answer(4, 5)]) == .seconds(1))
        #expect(wait(in: view, answers: [answer(2, 5), answer(3, 5)]) == .milliseconds(100))
    }

    @Test func `an unsafe failover waits a second for each replica that it could promote`() {
        for (named, milliseconds) in [(nil, 1_000), (Self.node(4), 1_000), (Self.node(2), 100)] {
            let view = view(shard, leaseEnd: .zero, job: failoverJob(.unsafe, to: named))
            #expect(wait(in: view, answers: [answer(2, 5)]) == .milliseconds(milliseconds))
        }
    }

    @Test func `a handover waits a second only for a replica that is in sync`() {
        let view = view(shard, job: failoverJob(.graceful), ready: [2, 3].map(Self.node))
        // The primary answers after 50 ms. Node 3 is in sync, and node 4 is not.
        #expect(wait(in: view, answers: [1, 2, 4].map { answer($0, 5) }) == .milliseconds(1_050))
        #expect(wait(in: view, answers: [1, 2, 3].map { answer($0, 5) }) == .milliseconds(150))
    }

    @Test func `a primary that has come back is waited for if no replica could take over`() {
        #expect(wait(in: view(shard), answers: [], hasReturned: true) == .seconds(1))
        let replaceable = view(shard, ready: [Self.node(2)])
        #expect(
            wait(in: replaceable, answers: [answer(2, 5)], hasReturned: true) == .milliseconds(100))
    }

    @Test func `a slow replica that has restarted is waited for while it is alive`() {
        var view = view(shard, leaseEnd: .zero)
        let intact = [recovered(1, 5)]
        let afterPowerCut = [answer(1, 5, boot: 2, isRecovered: true)]
        #expect(wait(in: view, answers: []) == .milliseconds(100))
        view.alive = [Self.node(3)]
        #expect(wait(in: view, answers: []) == .seconds(1))
        #expect(wait(in: view, answers: afterPowerCut, hasReturned: true) == .seconds(1))
        #expect(wait(in: view, answers: intact, hasReturned: true) == .milliseconds(100))
    }

    @Test func `a slow member is waited for if the ready replica lags too much`() {
        var view = view(shard, leaseEnd: .zero, ready: [Self.node(2)])
        view.leastOffset = 100
        #expect(wait(in: view, answers: [answer(2, 5)], hasReturned: true) == .seconds(1))
        view.alive = [2, 3].map(Self.node)
        #expect(wait(in: view, answers: [answer(2, 5)]) == .seconds(1))
        #expect(wait(in: view, answers: [answer(2, 100)]) == .milliseconds(100))
    }

    @Test func `a slow replica is waited for if the operator has named it`() {
        for (named, milliseconds) in [(Self.node(3), 1_000), (Self.node(2), 100)] {
            let job = failoverJob(.forced, to: named)
            var view = view(shard, leaseEnd: .zero, job: job, ready: [2, 3].map(Self.node))
            view.isSynchronous = true
            view.alive = view.ready
            #expect(wait(in: view, answers: [answer(2, 5)]) == .milliseconds(milliseconds))
        }
    }

    /// - Parameter loadTime: For so many seconds the primary's load advances. Then it hangs.
    @Test(arguments: [0, 25])
    func `restarted replicas wait ten seconds for the last primary`(loadTime: Int) {
        var evidence = FailoverEvidence()
        var controller = FailoverController(restartWait: .seconds(10))
        var now = Instant(nanoseconds: 50_000_000_000)
        let begin = now
        let request = QuiesceRequest(shard: shard.id, primarySince: 20, target: nil)
        let answers = [2, 3].map { recovered($0, 100) }
        while now < begin.advanced(by: .seconds(60)) {
            let loaded = min(begin.duration(to: now), .seconds(loadTime)).wholeMilliseconds
            evidence.loaded(UInt64(loaded), by: shard.primary, 2, at: now)
            var seen = view(shard, leaseEnd: .zero)
            seen.loadAdvancedAt = evidence.lastLoadAdvance(of: [shard.primary])
            let steps = controller.nextSteps(for: seen, at: now)
            if steps.contains(where: { if case .append = $0 { true } else { false } }) { break }
            for answer in answers { controller.quiesced(answer, of: request, at: now) }
            now = now.advanced(by: .milliseconds(50))
        }
        let time = begin.duration(to: now) - .seconds(loadTime)
        #expect(time >= .seconds(10) && time < .seconds(12), "\(time)")
    }

    @Test func `a restarted load advances, unless the node keeps crashing`() {
        var evidence = FailoverEvidence()
        let starts = [0, 20, 40, 60, 80, 200]
        let counted = starts.enumerated().map { number, second in
            let now = Instant.zero.advanced(by: .seconds(second))
            let boot = Boot(epoch: BootEpoch(number + 1), nonce: 1)
            evidence.loaded(UInt64(900 - number), by: shard.primary, boot, at: now)
            return evidence.lastLoadAdvance(of: [shard.primary]) == now
        }
        #expect(counted == [true, true, true, false, false, true])
    }

    @Test func `an old failure does not make an empty primary win`() {
        var controller = FailoverController(restartWait: .seconds(10))
        let later = Instant(nanoseconds: 100_000_000_000)
        var steps: [FailoverStep] = []
        func check(at now: Instant) {
            steps = controller.nextSteps(for: view(shard), at: now)
        }
        controller.returned(to: shard, hasProof: true, at: later)
        check(at: later)
        let request = QuiesceRequest(shard: shard.id, primarySince: 20, target: nil)
        controller.quiesced(answer(1, nil, boot: 2), of: request, at: later)
        check(at: later.advanced(by: .seconds(1)))
        #expect(!steps.contains { if case .append = $0 { true } else { false } })
        // Everybody else has had ten seconds.
        controller.returned(to: shard, hasProof: true, at: later.advanced(by: .seconds(11)))
        check(at: later.advanced(by: .seconds(11)))
        controller.quiesced(answer(1, nil, boot: 2), of: request, at: later)
        check(at: later.advanced(by: .seconds(12)))
        #expect(steps.contains { if case .append = $0 { true } else { false } })
    }
}
