@testable import ClusterEngine
import EmberCluster
import RaftConsensus
import Testing

@Suite struct VoterPlanTests {
    /// Nodes 1...n, all alive for a minute and caught up, in these zones.
    private func nodes(_ count: UInt64, zones: [String] = []) -> [VoterPlan.Candidate] {
        (1...count).map { id in
            VoterPlan.Candidate(
                id: RaftID(id), zone: zones.isEmpty ? "" : zones[Int(id - 1) % zones.count],
                isCaughtUp: true, isInContact: true, aliveFor: .seconds(60))
        }
    }

    private func configuration(_ voters: [UInt64], _ learners: [UInt64] = []) -> RaftConfiguration {
        RaftConfiguration(
            voters: voters.map { RaftID($0) }, learners: learners.map { RaftID($0) })
    }

    private func plan(
        _ current: RaftConfiguration, _ nodes: [VoterPlan.Candidate], leader: UInt64 = 1,
        wanted: ClusterSettings.Voters = .auto
    ) -> VoterPlan {
        VoterPlan(
            current: current, candidates: nodes, leader: RaftID(leader), wanted: wanted,
            settings: VoterSettings())
    }

    /// Plans until nothing is left to do; learners catch up at once.
    private func converged(
        _ start: RaftConfiguration, _ nodes: [VoterPlan.Candidate], leader: UInt64 = 1,
        wanted: ClusterSettings.Voters = .auto
    ) -> RaftConfiguration {
        var current = start
        for _ in 0..<20 {
            let step = plan(current, nodes, leader: leader, wanted: wanted).step
            guard case .configure(let next) = step else { return current }
            #expect(next.voters.contains(RaftID(leader)), "the leader stays")
            current = next
        }
        Issue.record("the plan does not come to rest")
        return current
    }

    @Test(
        arguments: [
            (1, [1], []), (2, [1], [2]), (3, [1, 2, 3], []), (4, [1, 2, 3], [4]),
            (5, [1, 2, 3, 4, 5], []), (7, [1, 2, 3, 4, 5], [6, 7]), (19, [1, 2, 3, 4, 5], [6, 7]),
        ] as [(UInt64, [UInt64], [UInt64])])
    func `voters and standbys for each size`(
        count: UInt64, voters: [UInt64], standbys: [UInt64]
    ) {
        #expect(converged(configuration([1]), nodes(count)) == configuration(voters, standbys))
    }

    @Test func `a standby that is cut off from the leader is replaced`() {
        var nodes = nodes(8)
        nodes[5].isCutOff = true
        let voters: [UInt64] = [1, 2, 3, 4, 5]
        #expect(converged(configuration(voters, [6, 7]), nodes) == configuration(voters, [7, 8]))
    }

    @Test(
        arguments: [
            (.auto, 19, 5), (.auto, 20, 7), (.auto, 99, 7), (.auto, 100, 9), (.three, 100, 3),
            (.five, 20, 5), (.seven, 9, 7), (.nine, 9, 9), (.nine, 8, 7),
        ] as [(ClusterSettings.Voters, UInt64, Int)])
    func `the group grows or shrinks to what the size and the setting ask for`(
        wanted: ClusterSettings.Voters, count: UInt64, expected: Int
    ) {
        for start in [configuration([1]), configuration(Array(1...9))] {
            #expect(converged(start, nodes(count), wanted: wanted).voters.count == expected)
        }
    }

    @Test func `a group that lacks voters does not wait, and grows by pairs`() {
        var five = nodes(5)
        for position in 1..<5 { five[position].aliveFor = .milliseconds(10) }
        five[4].isCaughtUp = false
        let plan = plan(configuration([1], [2, 3, 4, 5]), five)
        #expect(plan.step == .configure(configuration([1, 2, 3], [4, 5])))
        #expect(plan.voterTarget == 5)
    }

    @Test func `a dead voter is replaced in one step, by a standby that is stable`() {
        var seven = nodes(7)
        seven[2].aliveFor = nil
        seven[2].deadFor = .seconds(4)
        let current = configuration([1, 2, 3, 4, 5], [6, 7])
        #expect(plan(current, seven).step == nil, "it may be back in a moment")
        seven[2].deadFor = .seconds(5)
        seven[5].aliveFor = .seconds(9)
        seven[6].isCaughtUp = false
        let early = plan(current, seven)
        #expect(early.step == nil)
        #expect(
            early.waits == [
                .stability(RaftID(6), .seconds(1)), .catchUp(RaftID(7)), .replacement(RaftID(3)),
            ])
        seven[5].aliveFor = .seconds(10)
        #expect(plan(current, seven).step == .configure(configuration([1, 2, 4, 5, 6], [7])))
    }

    @Test func `a node under maintenance gets no vote, and one that waits only if voters lack`() {
        var three = nodes(3)
        var four = nodes(4)
        three[2].maintenance = .waiting
        #expect(converged(configuration([1]), three) == configuration([1, 2, 3]))
        three[2].maintenance = .granted
        #expect(converged(configuration([1]), three) == configuration([1], [2, 3]))
        four[2].aliveFor = nil
        four[2].deadFor = .seconds(60)
        four[3].maintenance = .waiting
        #expect(plan(configuration([1, 2, 3], [4]), four).step == nil)
    }

    @Test func `fewer voters keep the quorum that granted maintenances rely on`() {
        var five = nodes(5)
        for position in [1, 2] { five[position].maintenance = .granted }
        five[4].isLeaving = true
        #expect(converged(configuration([1, 2, 3, 4, 5]), five).voters.contains(RaftID(4)))
        // Node 6 is not ready to take the vote of node 5, and four voters would need three.
        var six = nodes(6)
        for position in [1, 2] { six[position].maintenance = .granted }
        six[4].preference = .never
        six[5].isCaughtUp = false
        #expect(plan(configuration([1, 2, 3, 4, 5], [6]), six).step == nil)
    }

    @Test func `without anybody to replace it a dead voter stays`() {
        var three = nodes(3)
        three[2].aliveFor = nil
        three[2].deadFor = .seconds(60)
        let plan = plan(configuration([1, 2, 3]), three)
        #expect(plan.step == nil)
        #expect(plan.waits == [.replacement(RaftID(3))])
    }

    @Test func `two dead voters of five are replaced as standbys allow`() {
        var seven = nodes(7)
        for position in [3, 4] {
            seven[position].aliveFor = nil
            seven[position].deadFor = .seconds(60)
        }
        seven[6].isCaughtUp = false
        #expect(
            plan(configuration([1, 2, 3, 4, 5], [6, 7]), seven).step
                == .configure(configuration([1, 2, 3, 4, 6], [7])))
    }

    @Test func `no step takes away more than a minority`() {
        // Five voters, of whom two nodes are left in the cluster.
        let two = nodes(2)
        let step = plan(configuration([1, 2, 3, 4, 5]), two).step
        #expect(step == .configure(configuration([1, 2, 3])))
        #expect(converged(configuration([1, 2, 3, 4, 5]), two) == configuration([1], [2]))
    }

    @Test func `no step needs the vote of a node that has fallen silent`() {
        var nodes = nodes(3)
        nodes[1].isLeaving = true
        nodes[2].isInContact = false
        let plan = plan(configuration([1, 2, 3]), nodes)
        #expect(plan.step == nil)
        #expect(plan.waits.contains(.quorum))
        nodes[2].isInContact = true
        #expect(
            self.plan(configuration([1, 2, 3]), nodes).step == .configure(configuration([1, 3])))
    }

    @Test func `no step leaves less than a quorum alive`() {
        var three = nodes(3)
        three[2].aliveFor = nil
        three[2].deadFor = .seconds(60)
        three[1].isLeaving = true
        let plan = plan(configuration([1, 2, 3]), three)
        #expect(plan.step == nil)
        #expect(plan.waits.contains(.quorum))
    }

    @Test func `voters are spread over zones, and stay when that is so`() {
        let nine = nodes(9, zones: ["a", "a", "a", "b", "b", "b", "c", "c", "c"])
        let converged = converged(configuration([1]), nine)
        let zones = converged.voters.map { id in nine.first { $0.id == id }!.zone }
        #expect(Set(["a", "b", "c"].map { zone in zones.count { $0 == zone } }) == [1, 2])
        for leader in converged.voters {
            #expect(plan(converged, nine, leader: leader.rawValue).step == nil)
        }
    }

    @Test func `a voter gives way to a stable node in a zone that has none`() {
        var six = nodes(6, zones: ["a", "a", "b", "b", "c", "d"])
        six[5].aliveFor = .seconds(9)
        let current = configuration([1, 2, 3, 4, 5], [6])
        #expect(plan(current, six).step == nil)
        six[5].aliveFor = .seconds(10)
        #expect(plan(current, six).step == .configure(configuration([1, 2, 3, 5, 6], [4])))
    }

    @Test func `a zone with most votes gives one up after a second`() {
        var four = nodes(4, zones: ["a", "a", "b", "c"])
        four[3].aliveFor = .milliseconds(900)
        let current = configuration([1, 2, 3], [4])
        #expect(plan(current, four).step == nil)
        four[3].aliveFor = .seconds(1)
        #expect(plan(current, four).step == .configure(configuration([1, 3, 4], [2])))
    }

    @Test func `operators' preferences count before age and zone`() {
        var seven = nodes(7)
        seven[6].preference = .prefer
        seven[1].preference = .never
        let converged = converged(configuration([1, 2, 3, 4, 5], [6, 7]), seven)
        #expect(converged.voters.contains(RaftID(7)))
        #expect(!converged.contains(RaftID(2)))
        #expect(converged.voters.count == 5)
    }

    @Test func `a leader that shall not vote hands over to another voter`() {
        var three = nodes(3)
        three[0].preference = .never
        three[1].isCaughtUp = false
        #expect(plan(configuration([1, 2, 3]), three).step == .handOver(to: RaftID(3)))
        three[2].aliveFor = nil
        let waiting = plan(configuration([1, 2, 3]), three).step
        #expect(waiting == nil || waiting != .handOver(to: RaftID(3)))
        if case .configure(let next) = waiting { #expect(next.voters.contains(RaftID(1))) }
    }

    @Test func `the only voter passes its vote on when it is to go`() {
        var two = nodes(2)
        two[0].isLeaving = true
        #expect(plan(configuration([1], [2]), two).step == .configure(configuration([2])))
        two[1].isCaughtUp = false
        #expect(plan(configuration([1], [2]), two).step == nil)
    }

    @Test func `a removed voter leaves with the next step, and is replaced in it`() {
        let six = nodes(6).filter { $0.id != RaftID(3) }
        #expect(
            plan(configuration([1, 2, 3, 4, 5], [6]), six).step
                == .configure(configuration([1, 2, 4, 5, 6])))
    }

    @Test func `nothing is changed while a change is under way`() {
        let joint = RaftConfiguration(voters: [RaftID(1)], outgoingVoters: [RaftID(1), RaftID(2)])
        let plan = plan(joint, nodes(5))
        #expect(plan.step == nil)
        #expect(plan.waits == [.change])
    }

    /// The primaries are the oldest nodes.
    private func nodes(shards: Int, of size: Int) -> [VoterPlan.Candidate] {
        var all = nodes(UInt64(shards * size))
        for index in all.indices {
            all[index].shard = ShardID(high: UInt64(index % shards), middle: 0, low: 0)
            all[index].isReplica = index >= shards
        }
        return all
    }

    @Test func `voters are spread over shards, and over primaries and replicas`() {
        let all = nodes(shards: 6, of: 2)
        let converged = converged(configuration([1, 2, 3, 4, 5], [6, 7]), all)
        let voters = all.filter { converged.isVoter($0.id) }
        #expect(Set(voters.map(\.shard)).count == 5)
        #expect(voters.count(where: \.isReplica) == 2)
    }

    @Test func `no shard keeps a majority of the votes`() {
        let converged = converged(configuration([1, 2, 4, 5, 7], [8]), nodes(shards: 3, of: 3))
        #expect([1, 4, 7].count { converged.isVoter(RaftID($0)) } == 2)
    }

    @Test func `a failover in three shards of two moves no vote`() {
        for shard in 0..<3 {
            var six = nodes(shards: 3, of: 2)
            six[shard].isReplica = true
            six[shard + 3].isReplica = false
            #expect(plan(configuration([1, 2, 3, 4, 5], [6]), six).step == nil)
        }
    }

    private func concentration(
        of current: RaftConfiguration, _ nodes: [VoterPlan.Candidate]
    ) -> VoterConcentration? {
        VoterConcentration(voters: nodes.filter { current.isVoter($0.id) }, pool: nodes)
    }

    @Test func `a host with most votes loses some, without the usual wait`() {
        var all = nodes(8)
        for index in all.indices {
            all[index].host = ["a", "a", "a", "b", "b", "b", "c", "c"][index]
            all[index].aliveFor = .seconds(1)
        }
        let start = configuration([1, 2, 3, 4, 5])
        #expect(concentration(of: start, all)?.domain.host == "a")
        #expect(concentration(of: start, all)?.voteCount == 3)
        #expect(converged(start, all).voters.map(\.rawValue) == [1, 2, 4, 5, 7])
    }

    @Test func `votes are not concentrated if no better spread exists, or an operator wants them`()
    {
        let current = configuration([1, 2, 3, 4, 5])
        #expect(concentration(of: current, nodes(8)) == nil)
        #expect(concentration(of: current, nodes(8, zones: ["a", "b"])) == nil)
        var all = nodes(8)
        for index in all.indices { all[index].host = index < 3 ? "a" : "\(index)" }
        #expect(concentration(of: current, all) != nil)
        for index in 0..<3 { all[index].preference = .prefer }
        #expect(concentration(of: current, all) == nil)
    }

    @Test func `the plan ends every concentration of votes`() {
        var random = SplitMix64(seed: 4)
        var concentratedCount = 0
        for _ in 0..<300 {
            var all = nodes(.random(in: 5...12, using: &random))
            let zones = ["", "a", "b", "c"].prefix(.random(in: 1...4, using: &random))
            for index in all.indices {
                all[index].zone = zones.randomElement(using: &random) ?? ""
                all[index].host = "\(Int.random(in: 0..<3, using: &random))"
            }
            let start = configuration([1, 2, 3, 4, 5])
            if concentration(of: start, all) != nil { concentratedCount += 1 }
            #expect(concentration(of: converged(start, all), all) == nil, "\(all)")
        }
        #expect(concentratedCount > 50)
    }

    @Test func `the plan comes to rest for any mix of zones, shards and roles`() {
        var random = SplitMix64(seed: 18)
        for _ in 0..<1_000 {
            var all = nodes(
                shards: .random(in: 3...6, using: &random), of: .random(in: 2...3, using: &random))
            for index in all.indices {
                all[index].zone = "\(Int.random(in: 0..<3, using: &random))"
                all[index].isReplica = .random(using: &random)
            }
            let voters = all.map(\.id.rawValue).shuffled(using: &random).prefix(5)
            let converged = converged(configuration(voters.sorted()), all, leader: voters[0])
            #expect(converged.voters.count == 5)
        }
    }
}
