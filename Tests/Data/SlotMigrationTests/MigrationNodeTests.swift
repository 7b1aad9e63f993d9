// Only public API is used here, as a user of the library would.

import EmberCluster
import SlotMigration
import Testing

/// Two nodes, their log, and one connection. Node 0 begins with all slots.
private final class Pair {
    let nodes: [MigrationNode]
    private(set) var state = ClusterState(id: ClusterID(high: 1, middle: 2, low: 3))
    private var index: Revision = 0
    private var now = Instant.zero
    /// The link at each node.
    private var links: [MigrationNode.Link] = []
    /// A node in here gets no states until ``catchUp()``.
    var lagging: Set<Int> = []

    init() {
        var random = SplitMix64(seed: 1)
        let processes = [0, 1].map { NodeProcess(id: Self.id($0), boot: 1, place: .unknown) }
        nodes = processes.map { MigrationNode($0, using: &random, wallClock: { 1_000 }) }
        commit(.found(founder: Self.id(0), address: Self.address(0), at: .highest))
        let admission = NodeAdmission(
            id: Self.id(1), address: Self.address(1), slots: SlotSet(), nonce: 1)
        commit(.admitNode(admission))
        commit(.arriveNode(Self.id(1), nonce: 1))
        for process in processes { commit(.admitProcess(process, after: .none)) }
        commit(.assignSlots([SlotAssignment(shard: shard(0), slots: .all)]))
    }

    static func id(_ number: Int) -> NodeID { NodeID(high: 0, middle: 0, low: UInt32(number)) }

    static func address(_ number: Int) -> NodeAddress {
        NodeAddress(host: "node\(number)", respPort: 1, httpPort: 2, busPort: 3)
    }

    func shard(_ number: Int) -> ShardID { state.nodes[Self.id(number)]!.shard }

    func commit(_ command: ClusterCommand) {
        index += 1
        _ = state.apply(command, at: index)
        for number in [0, 1] where !lagging.contains(number) {
            nodes[number].follow(state, at: now)
        }
    }

    func catchUp() {
        lagging = []
        for node in nodes { node.follow(state, at: now) }
    }

    func move(_ slots: SlotSet, from source: Int) -> MigrationPlan {
        let plan = MigrationPlan([SlotMove(slots, from: shard(source), to: shard(1 - source))])
        let id = JobID(high: index, low: 0)
        commit(.createJob(Job(id: id, kind: .migration(plan), createdAt: 0, createdBy: "test")))
        return plan
    }

    func endJobs() { for job in state.jobs { commit(.endJob(job.id, .succeeded, at: 0)) } }

    func send(_ arguments: String..., to number: Int) -> MigrationNode.Outcome {
        nodes[number].execute(arguments.map { Array($0.utf8) })
    }

    func cut() {
        for (node, link) in zip(nodes, links) { node.closed(link, reason: "cut", at: now) }
        links = []
    }

    func step() {
        now = now.advanced(by: .milliseconds(10))
        for (number, node) in nodes.enumerated() {
            node.tick(at: now)
            for action in node.takeActions() { carryOut(action, of: number) }
        }
        for from in links.indices {
            var bytes: [UInt8] = []
            nodes[from].write(links[from], into: &bytes, limit: 1_000, at: now)
            nodes[1 - from].receive(bytes, on: links[1 - from], at: now)
        }
    }

    private func carryOut(_ action: MigrationNode.Action, of number: Int) {
        switch action {
        case .connect(let link, _):
            let accepted = nodes[1 - number].accept(at: now)
            links = number == 0 ? [link, accepted] : [accepted, link]
        case .close(let link, _): if !links.isEmpty, links[number] == link { cut() }
        case .propose(let command):
            commit(command)
            nodes[number].proposalEnded(command, isDecided: !lagging.contains(number), at: now)
        }
    }
}

private func reply(_ text: String) -> MigrationNode.Outcome { .reply(Array(text.utf8)) }

@Suite struct MigrationNodeTests {
    private let slot = keySlot("tag")

    @Test(arguments: [nil, 2, 5, 8] as [Int?])
    func `no write is lost while a slot goes there and back`(cutAtStep: Int?) throws {
        let pair = Pair()
        for number in 0..<100 { _ = pair.send("SET", "{tag}\(number)", "value", to: 0) }
        var count = 0
        var waitCount = 0
        for source in [0, 1] {
            let plan = pair.move(SlotSet(slot), from: source)
            #expect(pair.nodes[source].progress.map(\.target) == [pair.shard(1 - source)])
            for step in 0..<200 where !pair.state.isDone(plan) {
                let outcome = pair.send("INCR", "{tag}count", to: source)
                if outcome == .wait { waitCount += 1 } else { count += 1 }
                #expect(outcome == .wait || outcome == reply(":\(count)\r\n"))
                if step == cutAtStep { pair.cut() }
                pair.step()
            }
            try #require(pair.state.isDone(plan))
            pair.endJobs()
            let redirect = MigrationNode.Outcome.moved(slot, to: Pair.address(1 - source))
            #expect(pair.send("GET", "{tag}0", to: source) == redirect)
            #expect(pair.send("DBSIZE", to: source) == reply(":0\r\n"))
            #expect(pair.send("DBSIZE", to: 1 - source) == reply(":101\r\n"))
            #expect(
                pair.send("INCRBY", "{tag}count", "0", to: 1 - source) == reply(":\(count)\r\n"))
        }
        #expect(waitCount > 0)
    }

    @Test func `clients wait at both nodes until these know who has the slot`() throws {
        let pair = Pair()
        _ = pair.send("SET", "tag", "value", to: 0)
        let plan = pair.move(SlotSet(slot), from: 0)
        for _ in 0..<100 where pair.state.pausedSlots.isEmpty { pair.step() }
        pair.lagging = [0, 1]
        for _ in 0..<10 where !pair.state.isDone(plan) { pair.step() }
        try #require(pair.state.isDone(plan))
        for number in [0, 1] {
            #expect(pair.send("GET", "tag", to: number) == .wait)
            #expect(pair.send("FLUSHALL", to: number) == .wait)
        }
        #expect(pair.send("SET", "other", "value", to: 0) == reply("+OK\r\n"))
        pair.catchUp()
        #expect(pair.send("GET", "tag", to: 1) == reply("$5\r\nvalue\r\n"))
    }

    @Test func `a command that cannot be executed gets an error`() {
        let pair = Pair()
        pair.commit(.unassignSlots(SlotSet(slot), from: nil))
        #expect(pair.send("GET", "tag", to: 0) == reply("-CLUSTERDOWN Hash slot not served\r\n"))
        let unknown = "-ERR unknown command 'MULTI', with args beginning with: \r\n"
        #expect(pair.send("MULTI", to: 0) == reply(unknown))
        #expect(
            pair.send("MGET", "a", "b", to: 0)
                == reply("-CROSSSLOT Keys in request don't hash to the same slot\r\n"))
        #expect(
            pair.send("GET", to: 0) == reply("-ERR wrong number of arguments for 'get' command\r\n")
        )
    }

    @Test func `a process that the log has not admitted serves nothing`() {
        var random = SplitMix64(seed: 2)
        let process = NodeProcess(id: Pair.id(0), boot: 2, place: .unknown)
        let node = MigrationNode(process, using: &random, wallClock: { 0 })
        node.follow(Pair().state, at: .zero)
        #expect(node.execute(["GET", "tag"].map { Array($0.utf8) }) == .wait)
    }
}
