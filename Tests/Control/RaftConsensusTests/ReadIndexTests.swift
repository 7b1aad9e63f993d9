import EmberCluster
import Testing

@testable import RaftConsensus

@Suite struct ReadIndexTests {
    @Test func `a read is confirmed in one round trip at the commit index`() throws {
        let group = Group(voters: [1, 2, 3])
        let leader = group.elect()
        group.converge()
        try group.read(1, at: leader)
        #expect(group.members[leader]!.reads == [])
        group.run(for: .milliseconds(2))
        let commit = group.core(leader).commitIndex
        #expect(group.members[leader]!.reads == [.ready(ReadToken(1), index: commit)])
    }

    @Test func `a sole voter confirms at once`() throws {
        let group = Group(voters: [1])
        let leader = group.elect()
        try group.read(1, at: leader)
        #expect(group.members[leader]!.reads == [.ready(ReadToken(1), index: LogIndex(1))])
    }

    @Test func `a round of an earlier term confirms no read`() throws {
        let group = Group(voters: [1, 2, 3])
        let id = group.elect()
        group.converge()
        var leader = group.core(id)
        let late = AppendReply(outcome: .stale, round: 1_000)
        leader.receive(
            RaftMessage(term: leader.term, body: .appendReply(late)),
            from: RaftID(id == RaftID(1) ? 2 : 1), at: leader.nextDeadline)
        try leader.readIndex(ReadToken(1))
        #expect(leader.takeActions().reads == [])
    }

    @Test func `reads between two drains share one round`() throws {
        let group = Group(voters: [1, 2, 3])
        var leader = group.core(group.elect())
        _ = leader.takeActions()
        for token in 1...5 { try leader.readIndex(ReadToken(UInt64(token))) }
        #expect(leader.takeActions().messages.count == 2)
    }

    @Test func `a read that can wait goes with the next heartbeat and costs no message`() throws {
        let group = Group(voters: [1, 2, 3])
        var leader = group.core(group.elect())
        _ = leader.takeActions()
        try leader.readIndex(ReadToken(1), canWait: true)
        #expect(leader.takeActions().messages == [])
        leader.tick(at: leader.nextDeadline)
        #expect(leader.takeActions().messages.count == 2)
        #expect(leader.leadership?.reads.map(\.tokens) == [[ReadToken(1)]])
    }

    @Test func `a read that can wait goes at once when it is hurried`() throws {
        let group = Group(voters: [1, 2, 3])
        var leader = group.core(group.elect())
        _ = leader.takeActions()
        leader.hurryReads()
        #expect(leader.takeActions().messages == [], "there is none")
        try leader.readIndex(ReadToken(1), canWait: true)
        _ = leader.takeActions()
        leader.hurryReads()
        #expect(leader.takeActions().messages.count == 2)
        #expect(leader.leadership?.reads.map(\.tokens) == [[ReadToken(1)]])
    }

    @Test func `answers to heartbeats lead to nothing unless a read waits for them`() throws {
        let group = Group(voters: [1, 2, 3])
        let id = group.elect()
        group.converge()
        var leader = group.core(id)
        let now = leader.nextDeadline
        func answer() {
            let reply = AppendReply(
                outcome: .accepted(match: leader.lastIndex), round: leader.leadership!.round)
            leader.receive(
                RaftMessage(term: leader.term, body: .appendReply(reply)),
                from: RaftID(id == RaftID(1) ? 2 : 1), at: now)
        }
        _ = leader.takeActions()
        answer()
        #expect(!leader.mayHaveActions)
        try leader.readIndex(ReadToken(1))
        _ = leader.takeActions()
        answer()
        #expect(leader.mayHaveActions)
        #expect(leader.takeActions().reads.count == 1)
    }

    @Test func `answers to an older round confirm nothing`() throws {
        let group = Group(voters: [1, 2, 3])
        let leader = group.elect()
        group.converge()
        let peer = group.ids.first { $0 != leader }!
        var core = group.core(leader)
        let round = core.leadership!.round
        try core.readIndex(ReadToken(1))
        _ = core.takeActions()
        func answer(_ round: UInt64) {
            let reply = AppendReply(outcome: .accepted(match: core.lastIndex), round: round)
            core.receive(
                Message(term: core.term, body: .appendReply(reply)), from: peer, at: group.now)
        }
        answer(round)
        #expect(core.takeActions().reads == [])
        answer(round + 1)
        #expect(core.takeActions().reads.count == 1)
    }

    @Test func `a deposed leader's reads are lost, not answered`() throws {
        let group = Group(voters: [1, 2, 3])
        let leader = group.elect()
        group.converge()
        group.partition([leader])
        try group.read(1, at: leader)
        group.run(for: .seconds(1))
        #expect(group.members[leader]!.reads == [.lost(ReadToken(1))])
        #expect(throws: RaftRefusal.notLeader(leader: nil)) { try group.read(2, at: leader) }
    }

    @Test func `a new leader first commits in its own term`() throws {
        var random = SplitMix64(seed: 5)
        var core = Core(
            id: RaftID(1), recovered: .founding(voters: [1, 2].map { RaftID($0) }),
            settings: RaftSettings(), at: .zero, using: &random)
        core.receive(Message(term: Term(1), body: .timeoutNow), from: RaftID(2), at: .zero)
        core.receive(
            Message(term: Term(2), body: .voteReply(VoteReply(isGranted: true))),
            from: RaftID(2), at: .zero)
        try core.readIndex(ReadToken(1))
        let write = try #require(core.takeActions().write)
        core.persisted(write.token, at: .zero)
        func answer(match: UInt64, round: UInt64) -> [ReadOutcome] {
            let reply = AppendReply(outcome: .accepted(match: LogIndex(match)), round: round)
            core.receive(
                Message(term: Term(2), body: .appendReply(reply)), from: RaftID(2), at: .zero)
            return core.takeActions().reads
        }
        #expect(answer(match: 0, round: 1) == [])
        #expect(answer(match: 1, round: 1) == [], "the round begins after the commit")
        #expect(answer(match: 1, round: 2) == [.ready(ReadToken(1), index: LogIndex(1))])
    }

    @Test func `a read can be shared only until its heartbeats have left`() throws {
        let group = Group(voters: [1, 2, 3])
        var leader = group.core(group.elect())
        try leader.readIndex(ReadToken(1), canWait: true)
        _ = leader.takeActions()
        #expect(leader.isRoundAhead(of: ReadToken(1)))
        leader.tick(at: leader.nextDeadline)
        _ = leader.takeActions()
        #expect(!leader.isRoundAhead(of: ReadToken(1)))
    }
}
