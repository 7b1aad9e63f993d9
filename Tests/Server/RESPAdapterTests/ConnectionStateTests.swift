import ClusterService
import DataPath
import EmberCluster
import RESPCodec
import Synchronization
import Testing

@testable import RESPAdapter

/// `#expect` cannot call a mutating method of its operand.
private func expect<Value: Equatable>(
    _ value: Value, is expected: Value, sourceLocation: SourceLocation = #_sourceLocation
) {
    #expect(value == expected, sourceLocation: sourceLocation)
}

private func second(_ number: Int64) -> Instant { Instant(nanoseconds: number * 1_000_000_000) }

@Suite struct InboundStateTests {
    @Test func `a connection is idle only between its batches and flushes`() {
        var state = InboundState()
        #expect(state.isIdle)
        state.beginBatch()
        #expect(!state.isIdle)
        state.endBatch()
        #expect(state.isIdle)
        state.beginFlush()
        #expect(!state.isIdle)
        expect(state.outputDrained(), is: false)
        expect(state.endFlush(canWrite: true), is: false)
        #expect(state.isIdle)
    }

    @Test func `a late reply keeps the connection from being idle until it is flushed`() {
        var state = InboundState()
        state.beginBatch()
        state.beginWait(keepsRequest: false)
        expect(state.consumeRequest(of: 20), is: true)
        state.endBatch()
        expect(state.endTurn(canWrite: true), is: .throttle)
        expect(state.takeTurn(), is: false)
        state.endWait()
        #expect(state.acceptsRequests && !state.isIdle)
        expect(state.endTurn(canWrite: true), is: .idle)
        #expect(state.isIdle)
    }

    @Test func `a postponed request stays in the input until its turn`() {
        var state = InboundState()
        state.postpone()
        expect(state.consumeRequest(of: 14), is: false)
        expect(state.resumeBacklog(canWrite: true), is: false)
        #expect(state.isSuspended)
        expect(state.takeTurn(), is: true)
        expect(state.resumeBacklog(canWrite: true), is: true)
        expect(state.consumeRequest(of: 14), is: true)
    }

    @Test func `the end of a wait for keys gives the size of its request`() {
        var state = InboundState()
        state.beginWait(keepsRequest: true)
        expect(state.consumeRequest(of: 31), is: false)
        expect(state.endWait(), is: 31)
    }

    @Test func `a client that catches up waits for the turns of the others`() {
        var state = InboundState()
        state.outputFilled(hasMoreInput: true)
        #expect(!state.acceptsRequests)
        expect(state.endFlush(canWrite: false), is: false)
        expect(state.endFlush(canWrite: true), is: true)
        expect(state.takeTurn(), is: true)
        #expect(state.acceptsRequests && !state.keepsUp)
    }

    @Test func `reading is switched only when the decision changes`() {
        var state = InboundState()
        expect(state.throttle(isOutputFull: true, pausesReading: true), is: true)
        expect(state.throttle(isOutputFull: true, pausesReading: true), is: false)
        expect(state.outputDrained(), is: true)
        expect(state.endTurn(canWrite: true), is: .throttle)
        expect(state.throttle(isOutputFull: false, pausesReading: false), is: true)
        expect(state.endTurn(canWrite: true), is: .idle)
    }

    @Test func `a slow reader is served after its input ends, but not after the server stops`() {
        var state = InboundState()
        state.outputFilled(hasMoreInput: true)
        var stopping = state
        expect(stopping.drain(isInputClosed: false), is: true)
        expect(state.drain(isInputClosed: true), is: false)
        state.closeIfServed()
        expect(state.resumeBacklog(canWrite: true), is: true)
        state.beginBatch()
        state.endBatch()
        expect(state.endTurn(canWrite: true), is: .close)
        expect(state.takeTurn(), is: false)
    }
}

@Suite struct OutboundStateTests {
    private func lease(until end: Int64) -> ReplyLease? {
        let control = ScriptedControlPlane(
            ClusterFixture.alone().view, ScriptedControlPlane.agreeing)
        control.published.publishLease(until: second(end))
        return ServingGate(control.published.serving, at: .zero).replyLease
    }

    @Test func `unsent replies are checked once, under their first lease`() throws {
        var state = OutboundState()
        let first = try #require(lease(until: 1))
        state.write(through: 5, under: first, isOfWrite: true)
        state.write(through: 9, under: lease(until: 2), isOfWrite: false)
        #expect(!state.isIdle)
        let unsent = state.takeUnsent()
        #expect(unsent.lease == first && unsent.offset == 9 && unsent.acknowledgesWrite)
        #expect(state.isIdle)
        expect(state.takeUnsent().acknowledgesWrite, is: false)
    }

    @Test func `held replies count until the last one is written`() {
        var state = OutboundState()
        state.hold(byteCount: 5, until: 9, primarySince: 1)
        state.hold(byteCount: 7, until: 3, primarySince: 2)
        #expect(state.heldOffset == 9 && state.heldSince == 1)
        state.endHold(byteCount: 5)
        #expect(state.heldByteCount == 7 && !state.isIdle)
        state.endHold(byteCount: 7)
        #expect(state.isIdle && state.heldOffset == 0 && state.heldSince == nil)
    }

    @Test func `only the latest announcement releases a confirmation`() {
        var state = OutboundState()
        for start in [second(1), second(2)] {
            state.confirmSubscription()
            expect(state.nextAnnouncementStep(isClosing: false), is: .announce)
            state.awaitAnnouncement(since: start, hasYielded: true)
        }
        expect(state.endAnnouncement(since: second(1)), is: nil)
        expect(state.nextAnnouncementStep(isClosing: false), is: .wait)
        var closing = state
        expect(closing.nextAnnouncementStep(isClosing: true), is: .flush)
        expect(state.endAnnouncement(since: second(2)), is: true)
        #expect(state.isIdle)
    }
}

@Suite struct ClientLimitTests {
    private var settings: RESPServerSettings {
        var settings = RESPServerSettings()
        settings.outputPauseBytes = 1 << 10
        settings.outputByteLimit = 4 << 20
        settings.totalHeldInputLimit = 1 << 20
        return settings
    }

    @Test func `a new large reply gets only the room that others leave`() {
        let totals = ClientMemory(settings)
        var first = MemoryAccount(totals)
        var next = MemoryAccount(totals)
        expect(first.holdOutput(5 << 20, isProtected: true), is: 4 << 20)
        expect(first.holdOutput(768 << 10, isProtected: false), is: nil)
        #expect(first.crowdsOutReplies && totals.spareReplyBytes == 256 << 10)
        expect(next.holdOutput(512 << 10, isProtected: false), is: 256 << 10)
        expect(next.holdOutput(512 << 10, isProtected: true), is: nil)
        first.releaseOutput()
        expect(totals.unreadBytes.load(ordering: .relaxed), is: 512 << 10)
    }

    @Test func `a large request is refused only because of those of others`() {
        let totals = ClientMemory(settings)
        var first = MemoryAccount(totals)
        var next = MemoryAccount(totals)
        expect(first.holdIncomplete(2 << 20, isProtected: false), is: true)
        expect(next.holdIncomplete(1 << 10, isProtected: false), is: true)
        expect(next.holdIncomplete(1 << 20, isProtected: false), is: false)
        expect(next.holdIncomplete(1 << 20, isProtected: true), is: true)
    }

    @Test func `a stall lasts from the last progress of the client`() {
        var stall = StallDetector()
        let stuck = StallDetector.Sample(unreadBytes: 9, heldBytes: 3)
        stall.start(with: stuck, at: second(1))
        expect(stall.check(stuck, at: second(4)), is: .seconds(3))
        stall.noteProgress(at: second(5))
        expect(stall.check(stuck, at: second(6)), is: .seconds(1))
        expect(stall.check(.init(unreadBytes: 8, heldBytes: 3), at: second(7)), is: nil)
    }

    @Test func `a subscriber passes the soft limit only by staying above it`() {
        let limits = PushLimits(settings)
        limits.softBytes.store(100, ordering: .relaxed)
        var pushes = UnreadPushes()
        pushes.add(200)
        expect(pushes.exceeds(limits, isHeld: false) { second(0) }, is: false)
        expect(pushes.shrink(to: 50), is: true)
        expect(pushes.exceeds(limits, isHeld: false) { second(61) }, is: false)
        pushes.add(200)
        expect(pushes.exceeds(limits, isHeld: false) { second(62) }, is: false)
        var held = pushes
        expect(held.exceeds(limits, isHeld: true) { second(123) }, is: false)
        expect(pushes.exceeds(limits, isHeld: false) { second(123) }, is: true)
    }

    @Test func `a client without a login gets few replies, and is audited once`() {
        var access = ConnectionAccess()
        expect(access.admitReplies(of: 32 << 10), is: true)
        expect(access.admitReplies(of: 1), is: false)
        expect([access.auditsRequest(), access.auditsRequest()], is: [true, false])
    }
}

@Suite struct CommandStateTests {
    @Test func `CLIENT REPLY SKIP drops the next reply, also a late one`() {
        var mode = ClientOptions.ReplyMode.skipNext
        let drops = [false, true, false, false].map { mode.dropsReply(answersLater: $0) }
        #expect(drops == [true, false, true, false])
    }

    @Test func `pushes go before EXEC until it subscribes, and are dropped if they fit nowhere`() {
        var order = PushOrder()
        order.cross(.subscribe, behind: 10, version: .two, isSubscribed: true, isTracking: false)
        order.cross(.unsubscribe, behind: 25, version: .two, isSubscribed: false, isTracking: false)
        let (ahead, dropped) = order.endTransaction()
        #expect(ahead == 10 && dropped == 15)
        order.cross(.subscribe, behind: 10, version: .three, isSubscribed: true, isTracking: true)
        expect(order.endTransaction().ahead, is: 0)
    }

    @Test func `CLIENT UNBLOCK affects only the present wait`() {
        var state = BlockedState()
        expect(state.unblock(withError: true), is: false)
        expect(state.update(isBlocked: true, on: nil), is: true)
        #expect(!state.endsWithError)
        expect(state.unblock(withError: true), is: true)
        #expect(state.endsWithError)
        expect(state.update(isBlocked: false, on: nil), is: true)
        #expect(!state.endsWithError)
    }

    @Test func `an error that a script repeats is counted once`() {
        var state = CallState()
        state.noteErrorCounted()
        expect([state.takeCountedError(), state.takeCountedError()], is: [true, false])
    }

    @Test func `a long list of names is taken in turns`() {
        var subscriptions = Subscriptions()
        let turn = Subscriber.namesPerTurn
        expect(subscriptions.takeNames(ofRequestWith: turn + 3), is: 1..<turn + 1)
        subscriptions.resumeNames(after: turn)
        expect(subscriptions.takeNames(ofRequestWith: turn + 3), is: turn + 1..<turn + 3)
        expect(subscriptions.takeNames(ofRequestWith: 2), is: 1..<2)
    }
}
