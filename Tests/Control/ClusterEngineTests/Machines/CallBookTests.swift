@testable import ClusterEngine
import EmberCluster
import RaftConsensus
import Testing
import WireCodec

struct CallBookTests {
    private let change = ClusterCommand.unseal(nonce: 1)
    private let caller = PendingCall.Origin.service(CallID(rawValue: 1))
    private let start = Instant(nanoseconds: 1_000_000_000)

    private func book() -> CallBook {
        CallBook(client: ProposalClient(member: 1, process: 2), settings: EngineSettings())
    }

    private func after(_ milliseconds: Int64) -> Instant {
        start.advanced(by: .milliseconds(milliseconds))
    }

    private func peer() -> PeerIdentity {
        let node = NodeID(high: 2, middle: 2, low: 2)
        let cluster = ClusterID(high: 3, middle: 3, low: 3)
        return PeerIdentity(node: node, cluster: cluster, boot: 1, address: .none)
    }

    /// The command of the next attempt.
    private func attempt(
        _ id: UInt64, in book: inout CallBook, with leadership: CallBook.Leadership,
        at now: Instant
    ) -> ClusterCommand? {
        switch book.nextAttempt(for: id, with: leadership, applied: LogIndex(4), at: now) {
        case .propose(let command), .forward(.propose(let command), _): command
        case .forward, .confirmLeadership, .giveUp, nil: nil
        }
    }

    @Test func `a change that is handed in again carries the same stamp`() throws {
        var book = book()
        book.begin(.change(change), as: 7, for: caller, at: start)
        let first = attempt(7, in: &book, with: .elsewhere(RaftID(2)), at: start)
        let isNothingDue = book.dueSteps(leader: RaftID(3), at: after(10)).isEmpty
        #expect(isNothingDue)
        let woken = book.readySteps(applied: LogIndex(4))
        #expect(woken == [.attempt(7)], "the leader is another one")
        let second = attempt(7, in: &book, with: .here, at: after(20))
        #expect(try #require(first?.stamp) == second?.stamp)
        book.checkInvariants()
    }

    @Test func `what counts on the end of a lease is never handed to the next leader`() {
        var book = book()
        let process = NodeProcess(id: NodeID(high: 2, middle: 2, low: 2), boot: 2, place: .unknown)
        let command = ClusterCommand.admitProcess(process, after: 1)
        book.begin(.change(command), as: 7, for: .engine, at: start)
        #expect(attempt(7, in: &book, with: .here, at: start) != nil)
        book.proposed([7], at: LogPosition(index: LogIndex(5), term: Term(1)))
        _ = book.lostLeadership(of: Term(1))
        #expect(book.isEmpty)
        book.begin(.change(command), as: 8, for: .engine, at: start)
        #expect(attempt(8, in: &book, with: .elsewhere(RaftID(2)), at: start) == nil)
        #expect(book.isEmpty)
    }

    @Test func `an answer waits until the change is applied here`() {
        var book = book()
        book.begin(.change(change), as: 7, for: caller, at: start)
        _ = attempt(7, in: &book, with: .elsewhere(RaftID(2)), at: start)
        let answer = EngineAnswer.applied(.changed, revision: 9)
        let early = book.decided(7, answer, at: LogIndex(9), applied: LogIndex(8))
        #expect(early == nil)
        let isNothingReady = book.readySteps(applied: LogIndex(8)).isEmpty
        #expect(isNothingReady)
        let result = CallBook.Answer(
            origin: caller, request: .change(change), result: .success(answer))
        let ready = book.readySteps(applied: LogIndex(9))
        #expect(ready == [.answer(result)])
        #expect(book.isEmpty)
    }

    @Test func `another entry at the index of a lost proposal answers nothing`() {
        var book = book()
        book.begin(.change(change), as: 7, for: caller, at: start)
        _ = attempt(7, in: &book, with: .here, at: start)
        book.proposed([7], at: LogPosition(index: LogIndex(5), term: Term(1)))
        let other = LogPosition(index: LogIndex(5), term: Term(2))
        let isUnanswered = book.applied(other, nil, .changed, madeAt: LogIndex(5)).isEmpty
        #expect(isUnanswered)
        #expect(!book.isEmpty)
    }

    @Test func `whether a lost change was made is unknown, whatever a later attempt gets`() {
        var book = book()
        book.begin(.change(change), as: 7, for: caller, at: start)
        _ = attempt(7, in: &book, with: .elsewhere(RaftID(2)), at: start)
        book.leaderChanged()
        _ = book.readySteps(applied: .zero)
        _ = attempt(7, in: &book, with: .elsewhere(RaftID(3)), at: after(1))
        let answer = book.refused(7, .overloaded, at: after(2))
        #expect(answer == nil)
        let late = CallBook.Answer(
            origin: caller, request: .change(change), result: .failure(.outcomeUnknown))
        let due = book.dueSteps(leader: RaftID(3), at: after(60_000))
        #expect(due == [.answer(late)])
    }

    @Test func `a request of a peer is not forwarded, unless it is a joiner's`() {
        var book = book()
        let peer = peer()
        book.begin(.read, as: 7, for: .peer(request: 1, peer), at: start)
        let refusal = CallBook.Answer(
            origin: .peer(request: 1, peer), request: .read, result: .failure(.noLeader))
        let leader = CallBook.Leadership.elsewhere(RaftID(2))
        let step = book.nextAttempt(for: 7, with: leader, applied: .zero, at: start)
        #expect(step == .giveUp(refusal))
        let admission = NodeAdmission(id: peer.node, address: .none, slots: SlotSet(), nonce: 1)
        book.begin(.admission(admission), as: 8, for: .peer(request: 2, peer), at: start)
        #expect(attempt(8, in: &book, with: leader, at: start) != nil)
        book.checkInvariants()
    }

    @Test func `the engine has one change of its own under way at a time`() {
        var book = book()
        #expect(!book.hasEngineChange)
        book.begin(.change(change), as: 7, for: .engine, at: start)
        #expect(book.hasEngineChange && book.hasEngineChange(of: change) && book.isSealing)
        #expect(!book.hasEngineChange(of: .unseal(nonce: 2)))
        _ = book.end(7, .failure(.noLeader))
        #expect(!book.hasEngineChange)
    }
}
