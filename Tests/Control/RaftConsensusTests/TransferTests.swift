import EmberCluster
import Testing

@testable import RaftConsensus

@Suite struct TransferTests {
    private func founded() -> (Group, leader: RaftID, target: RaftID) {
        let group = Group(voters: [1, 2, 3])
        let leader = group.elect()
        group.converge()
        return (group, leader, group.ids.first { $0 != leader }!)
    }

    @Test func `leadership moves in milliseconds`() throws {
        let (group, leader, target) = founded()
        try group.transfer(from: leader, to: target)
        group.run(for: .milliseconds(10))
        #expect(group.leader == target)
        #expect(group.core(leader).leader == target)
        #expect(group.core(target).term == Term(2))
    }

    /// A group of five in which the leader's disk hangs, and those of others.
    private func hung(others count: Int) throws -> (Group, leader: RaftID, well: ArraySlice<RaftID>)
    {
        let group = Group(voters: [1, 2, 3, 4, 5])
        let leader = group.elect()
        group.converge()
        let others = group.ids.filter { $0 != leader }
        group.hangingDisks = Set([leader] + others.prefix(count))
        _ = try group.propose(1, at: leader)
        for id in group.hangingDisks {
            group.members[id]?.core?.storage(isHanging: true, at: group.now)
        }
        return (group, leader, others.dropFirst(count))
    }

    @Test func `a leader whose disk hangs hands over to a member whose disk does not`() throws {
        let (group, _, well) = try hung(others: 1)
        #expect(group.run(within: .seconds(2)) { group.leader.map(well.contains) ?? false })
        #expect(group.violations == [])
    }

    @Test func `where most disks hang nobody can be elected, so the leader stays`() throws {
        let (group, leader, _) = try hung(others: 2)
        group.run(for: .seconds(2))
        #expect(group.core(leader).isLeader)
        #expect(group.core(leader).term == Term(1))
    }

    @Test func `a member that was stopped does not take up an old transfer`() throws {
        for pause in [Duration.milliseconds(10), .seconds(2)] {
            let (group, leader, target) = founded()
            let term = group.core(leader).term
            let later = group.now.advanced(by: pause)
            let heartbeat = AppendRequest<UInt64>(
                previousIndex: group.core(target).lastIndex,
                previousTerm: group.core(target).lastPosition.term, entries: [],
                commit: group.core(target).commitIndex, round: 1_000)
            let core = { (body: RaftMessage<UInt64>.Body) in
                group.members[target]?.core?.receive(
                    RaftMessage(term: term, body: body), from: leader, at: later)
            }
            core(.append(heartbeat))
            core(.timeoutNow)
            #expect(group.core(target).term == (pause < .seconds(1) ? term.next : term))
        }
    }

    @Test func `a target behind is brought up to date first`() throws {
        let (group, leader, target) = founded()
        group.partition([target])
        for command in 1...50 { _ = try group.propose(UInt64(command), at: leader) }
        group.run(for: .milliseconds(100))
        group.heal()
        try group.transfer(from: leader, to: target)
        #expect(throws: RaftRefusal.transferring(to: target)) {
            try group.propose(51, at: leader)
        }
        #expect(group.run(within: .milliseconds(290)) { group.leader == target })
        #expect(group.violations == [])
    }

    @Test func `a transfer to a silent member is given up after a timeout`() throws {
        let (group, leader, target) = founded()
        group.crash(target)
        try group.transfer(from: leader, to: target)
        group.run(for: .milliseconds(310))
        #expect(group.core(leader).transferTarget == nil)
        #expect(group.core(leader).isLeader)
        _ = try group.propose(1, at: leader)
    }

    @Test func `a lost request is repeated`() throws {
        let (group, leader, target) = founded()
        var isLost = false
        group.filter = { _, envelope in
            guard case .timeoutNow = envelope.message.body, !isLost else { return true }
            isLost = true
            return false
        }
        try group.transfer(from: leader, to: target)
        group.run(for: .milliseconds(120))
        #expect(isLost)
        #expect(group.leader == target)
    }

    @Test func `only a voter can be given leadership, and to itself is done already`() throws {
        let (group, leader, _) = founded()
        #expect(throws: RaftRefusal.notAVoter(RaftID(9))) {
            try group.transfer(from: leader, to: RaftID(9))
        }
        try group.transfer(from: leader, to: leader)
        #expect(group.core(leader).transferTarget == nil)
    }
}
