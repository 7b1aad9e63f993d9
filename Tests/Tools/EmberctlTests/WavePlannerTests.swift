import Testing

@testable import emberctl

struct WavePlannerTests {
    /// Member `m` of shard `s` is called `s.m`. Member 0 is the primary, and the zones take turns.
    private func cluster(shards: Int, size: Int, voters: [String]) -> [WavePlanner.Node] {
        (0..<shards * size).map { index in
            let (shard, member) = index.quotientAndRemainder(dividingBy: size)
            let id = "\(shard).\(member)"
            return WavePlanner.Node(
                id: id, shard: "\(shard)", zone: ["a", "b", "c"][(shard + member) % 3],
                isPrimary: member == 0, isVoter: voters.contains(id))
        }
    }

    /// Checks what holds for every plan, without the planner's own rules.
    private func plan(
        _ nodes: [WavePlanner.Node], requiredMembers: Int = 1
    ) -> (waves: [[String]], handovers: Int) {
        let planner = WavePlanner(nodes, requiredMembers: requiredMembers)
        let waves = planner.waves
        #expect(waves.joined().sorted() == nodes.filter { !$0.isDone }.map(\.id).sorted())
        for wave in waves {
            let running = nodes.filter { !wave.contains($0.id) }
            #expect(running.count(where: \.isVoter) * 2 > nodes.count(where: \.isVoter))
            for shard in Set(nodes.compactMap(\.shard)) {
                let size = nodes.count { $0.shard == shard }
                #expect(running.count { $0.shard == shard } >= min(requiredMembers, size - 1))
            }
            #expect(planner.allows(wave))
        }
        return (waves, planner.handoverCount(of: waves))
    }

    @Test(arguments: [1, 2])
    func `24 nodes take three waves, and one handover for each shard`(requiredMembers: Int) {
        let nodes = cluster(shards: 8, size: 3, voters: ["0.0", "1.0", "2.1", "3.1", "4.2"])
        let result = plan(nodes, requiredMembers: requiredMembers)
        #expect(result.waves.map(\.count) == [8, 8, 8])
        #expect(result.handovers == 8)
    }

    @Test func `nodes without zones take no more waves`() {
        var nodes = cluster(shards: 12, size: 2, voters: ["0.0", "1.0", "2.0", "3.1", "4.1"])
        for index in nodes.indices { nodes[index].zone = "" }
        let result = plan(nodes)
        #expect(result.waves.count == 3)
        #expect(result.handovers == 12)
    }

    @Test func `the replicas that restart last are spread over the zones like the primaries`() {
        var nodes = cluster(shards: 9, size: 3, voters: [])
        nodes += (0..<3).map { WavePlanner.Node(id: "spare\($0)", isPrimary: true, isVoter: true) }
        let wave = plan(nodes).waves[1]
        let zones = nodes.filter { $0.shard != nil && wave.contains($0.id) }.map(\.zone)
        #expect(zones.sorted().joined() == "aaabbbccc")
    }

    @Test func `if all voters are primaries, only the first wave's are handed over twice`() {
        let result = plan(cluster(shards: 5, size: 2, voters: ["0.0", "1.0", "2.0", "3.0", "4.0"]))
        #expect(result.waves.count == 3)
        #expect(result.handovers == 6)
    }

    @Test func `no choice of three voters costs a fourth wave or an avoidable handover`() {
        let ids = cluster(shards: 3, size: 2, voters: []).map(\.id)
        for mask in 0..<64 where mask.nonzeroBitCount == 3 {
            let voters = ids.indices.filter { mask >> $0 & 1 == 1 }.map { ids[$0] }
            let result = plan(cluster(shards: 3, size: 2, voters: voters))
            #expect(result.waves.count == 3)
            // Each wave has a voter, so a primary is in the first or a replica in the last.
            let haveOneRole = Set(voters.map(\.last)).count == 1
            #expect(result.handovers == (haveOneRole ? 4 : 3))
        }
    }

    @Test func `a replica that must not take over does not count as a successor`() throws {
        var nodes = cluster(shards: 3, size: 3, voters: ["0.0", "1.0", "2.1"])
        for index in [1, 5] { nodes[index].mayTakeOver = false }
        let result = plan(nodes)
        #expect(result.handovers == 3)
        #expect(result.waves[0].contains("0.2"))
        #expect(result.waves[0].contains("1.1"))
    }

    @Test func `nodes that are done are left out, and take the shards at once`() {
        var nodes = cluster(shards: 3, size: 2, voters: ["0.0", "1.1", "2.1"])
        for index in nodes.indices { nodes[index].isDone = !nodes[index].isPrimary }
        let result = plan(nodes)
        #expect(result.waves == [["0.0", "1.0", "2.0"]])
        #expect(result.handovers == 3)
    }

    @Test func `spares go first and alone if a shard has to borrow one`() {
        let nodes = cluster(shards: 2, size: 2, voters: ["0.0", "0.1", "1.1"])
        let spare = WavePlanner.Node(id: "spare", isPrimary: true)
        #expect(plan(nodes + [spare], requiredMembers: 2).waves.first == ["spare"])
        #expect(plan(nodes + [spare]).waves.count == 3)
    }

    @Test func `a wave borrows no more spares than there are`() {
        let nodes = cluster(shards: 2, size: 2, voters: ["0.0", "0.1", "1.1"])
        let spares = (0..<2).map { WavePlanner.Node(id: "spare\($0)", isPrimary: true) }
        let one = nodes + [spares[0]]
        #expect(plan(one, requiredMembers: 2).waves.map(\.count) == [1, 1, 1, 1, 1])
        #expect(!WavePlanner(one, requiredMembers: 2).allows(["0.1", "1.0"]))
        #expect(WavePlanner(nodes + spares, requiredMembers: 2).allows(["0.1", "1.0"]))
        let borrowed = nodes + [WavePlanner.Node(id: "0.2", shard: "0")]
        #expect(!WavePlanner(borrowed, requiredMembers: 2).allows(["0.1", "1.0"]))
    }

    @Test func `each shard keeps as many members as its own floor asks for`() {
        var nodes = cluster(shards: 2, size: 3, voters: [])
        for position in 0..<3 { nodes[position].floor = 2 }
        let planner = WavePlanner(nodes, requiredMembers: 1)
        #expect(!planner.allows(["0.1", "0.2"]))
        #expect(planner.allows(["0.1", "1.1", "1.2"]))
    }

    @Test func `a wave with too many voters or members is not allowed`() {
        let nodes = cluster(shards: 2, size: 3, voters: ["0.0", "0.1", "1.0"])
        #expect(!WavePlanner(nodes, requiredMembers: 1).allows(["0.0", "1.0"]))
        #expect(WavePlanner(nodes, requiredMembers: 1).allows(["1.1", "1.2"]))
        #expect(!WavePlanner(nodes, requiredMembers: 2).allows(["1.1", "1.2"]))
    }
}
