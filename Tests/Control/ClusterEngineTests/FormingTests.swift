import EmberCluster
import RaftConsensus
import Testing
import WireCodec

@testable import ClusterEngine

/// Nodes form and grow their cluster by themselves, without a spec. The scenario `founders` adds
/// faults.
@Suite struct FormingTests {
    private static func settings(_ count: Int, replicas: Int = 0) -> EngineSettings {
        var settings = EngineSettings.brisk
        settings.forming.founders = (0..<count).map { founder($0) }
        settings.forming.replicasPerShard = replicas
        settings.forming.graceTime = .milliseconds(500)
        settings.forming.writesSpec = false
        // No replica of these nodes gets in sync. `FirstShardsTests` has shards that wait for that.
        if replicas >= 2 { settings.durability = .async }
        return settings
    }

    private static func founder(_ index: Int, host: String = "127.0.0.1") -> JoinTarget {
        JoinTarget(host: host, respPort: UInt16(7_001 + index), busPort: UInt16(17_001 + index))
    }

    private func formed(_ count: Int, replicas: Int, zones: [String] = []) -> VirtualCluster {
        let settings = Self.settings(count, replicas: replicas)
        let cluster = VirtualCluster(nodes: count, seed: 1, settings: settings, zones: zones)
        #expect(cluster.runUntilAssigned(0..<count), "\(cluster.trace)")
        return cluster
    }

    @Test func `founders make shards over zones, and later nodes make a shard without slots`()
        throws
    {
        let cluster = formed(4, replicas: 1, zones: ["a", "a", "b", "b", "a", "b"])
        #expect(cluster.runUntilAssigned([cluster.addNode(), cluster.addNode()]))
        let state = try #require(cluster.state(5))
        #expect(
            state.shards.map { state.slots.slots(of: $0.id).count }.sorted() == [0, 8192, 8192])
        for shard in state.shards {
            let zones = ([shard.primary] + shard.replicas).compactMap { state.nodes[$0]?.zone }
            #expect(zones.sorted() == ["a", "b"])
        }
    }

    /// The last two nodes are no founders, but the quorum needs one of them.
    @Test(arguments: [true, false])
    func `members that have all moved find each other through the new founders`(isListed: Bool) {
        let cluster = formed(3, replicas: 0)
        #expect(cluster.runUntilAssigned([cluster.addNode(), cluster.addNode()]))
        #expect(cluster.convergeVoters(5, standbys: 0))
        for index in 0..<5 { cluster.kill(index) }
        if isListed { cluster.settings.forming.founders = (500..<503).map { Self.founder($0) } }
        let running = 1..<5
        for index in running { cluster.move(index, to: "127.0.0.1", port: UInt16(7_501 + index)) }
        let isWell = cluster.run(for: .seconds(10)) {
            running.allSatisfy { index in
                running.allSatisfy {
                    cluster.state(index)?.nodes[cluster.id($0)]?.address
                        == cluster.nodes[$0].address
                }
            }
        }
        #expect(isWell == isListed, "\(cluster.trace)")
    }

    @Test func `founders of databases make one shard, and take only nodes with that keyspace`()
        throws
    {
        var settings = Self.settings(3, replicas: 1)
        settings.forming.keyspace = .databases
        let cluster = VirtualCluster(nodes: 3, seed: 1, settings: settings)
        #expect(cluster.runUntilAssigned(0..<3), "\(cluster.trace)")
        #expect(cluster.runUntilAssigned([cluster.addNode()]))
        let state = try #require(cluster.state(3))
        #expect(state.hasDatabases && state.slots.runs.map(\.range) == [.all])
        #expect(state.nodes.count { state.isSpare($0.id) } == 2)
        cluster.settings.forming.keyspace = .slots
        let other = cluster.addNode()
        cluster.run(for: .seconds(2))
        #expect(cluster.blocker(other)?.hasSuffix("this node with --keyspace databases") == true)
    }

    @Test(arguments: ["blank", "has slots", "had slots", "databases", "two nodes"], [0, 1])
    func `a cluster with databases meets only a blank node`(other: String, asker: Int) throws {
        let cluster = VirtualCluster(nodes: 3, seed: 1, settings: .brisk)
        cluster.run(for: .milliseconds(200))
        for node in other == "databases" ? [0, 1] : [0] {
            _ = cluster.answer(node, .propose(.formation(.layOutDatabases([cluster.id(node)]))))
        }
        if other.hasSuffix("slots") {
            let shard = try #require(cluster.state(1)?.shards.first).id
            _ = cluster.answer(1, .propose(.assignSlots([.init(shard: shard, slots: .all)])))
        }
        if other == "had slots" { _ = cluster.answer(1, .propose(.unassignSlots(.all, from: nil))) }
        if other == "two nodes" { _ = cluster.meet(2, 1) }
        var refusal: ClusterError?
        if case .failure(let error) = try #require(cluster.meet(asker, 1 - asker)) {
            refusal = error
        }
        cluster.run(for: .seconds(1))
        #expect(refusal == (other == "blank" ? nil : .joinsDatabases))
        #expect(cluster.state(0)?.nodes.count == (other == "blank" ? 2 : 1))
        #expect(cluster.state(0)?.hasDatabases == true)
    }

    @Test func `a silent founder blocks the others, which say so and take no change`() {
        let cluster = VirtualCluster(nodes: 3, seed: 2, settings: Self.settings(3))
        cluster.kill(2)
        cluster.run(for: .seconds(10))
        let reason = """
            founder 127.0.0.1:7003 is not responding: connection refused by 127.0.0.1:17003 \
            (cluster bus)
            """
        #expect(cluster.blocker(0) == reason)
        #expect(cluster.events.count { $0.node == 1 && $0.event == .notFormed(reason) } == 1)
        let answer = cluster.answer(1, .propose(.labelNode(cluster.id(1), zone: "a")))
        #expect("\(String(describing: answer))".contains("--founders"))
        #expect("\(String(describing: cluster.meet(0, 1)))".contains("--founders"))
        cluster.start(2)
        #expect(cluster.runUntilAssigned(0..<3))
    }

    @Test(arguments: [
        "different --founders", "different --replicas-per-shard", "without --founders",
        "different --keyspace", "a --bootstrap-token-file", "different --durability",
    ])
    func `a founder with other settings is named`(fault: String) {
        let cluster = VirtualCluster(nodes: 2, seed: 3, settings: Self.settings(2))
        cluster.kill(1)
        switch fault {
        case "different --founders": cluster.settings = Self.settings(3)
        case "different --replicas-per-shard": cluster.settings = Self.settings(2, replicas: 1)
        case "different --keyspace": cluster.settings.forming.keyspace = .databases
        case "different --durability": cluster.settings.durability = .async
        case "without --founders": cluster.settings = .brisk
        default: break
        }
        cluster.start(1)
        if fault.hasSuffix("file") { cluster.nodes[1].engine?.setPosture(.closedByFile) }
        cluster.run(for: .seconds(5))
        #expect(cluster.blocker(0)?.contains("7002") == true)
        #expect(cluster.blocker(0)?.contains(fault) == true, "\(cluster.trace)")
        #expect(cluster.state(0)?.isBlank == true && cluster.state(1)?.isBlank == true)
    }

    @Test(arguments: ClusterSettings.Durability.allCases)
    func `founders use the durability that they agree on, and keep it`(
        durability: ClusterSettings.Durability
    ) {
        let other: ClusterSettings.Durability = durability == .sync ? .async : .sync
        var settings = Self.settings(3)
        settings.durability = other
        let cluster = VirtualCluster(nodes: 2, seed: 3, settings: settings)
        cluster.run(for: .seconds(2))
        #expect(cluster.state(0)?.settings.durability == other)
        func restart(_ nodes: Range<Int>, with value: ClusterSettings.Durability) {
            cluster.settings.durability = value
            for node in nodes { cluster.kill(node) }
            for node in nodes { cluster.start(node) }
        }
        restart(0..<2, with: durability)
        _ = cluster.addNode()
        #expect(cluster.runUntilAssigned(0..<3), "\(cluster.trace)")
        restart(0..<3, with: other)
        cluster.run(for: .seconds(5))
        for node in 0..<3 { #expect(cluster.state(node)?.settings.durability == durability) }
    }

    @Test func `a founder finds itself under another name, but not under two`() {
        var settings = Self.settings(2)
        settings.forming.founders = (0..<2).map { Self.founder($0, host: "localhost") }
        #expect(VirtualCluster(nodes: 2, seed: 4, settings: settings).runUntilAssigned(0..<2))
        settings.forming.founders.append(Self.founder(1))
        let cluster = VirtualCluster(nodes: 2, seed: 4, settings: settings)
        cluster.run(for: .seconds(5))
        for node in 0..<2 {
            let text = "localhost:7002 and 127.0.0.1:7002 are the same node"
            #expect(cluster.blocker(node)?.hasPrefix(text) == true, "\(cluster.trace)")
        }
    }

    @Test func `a removed node stays out, and a new one takes its place`() throws {
        let cluster = formed(4, replicas: 1)
        let shard = try #require(cluster.state(0)?.nodes[cluster.id(3)]?.shard)
        _ = cluster.answer(0, .propose(.removeNode(cluster.id(3))))
        cluster.run(for: .seconds(3))
        cluster.kill(3)
        cluster.start(3)
        cluster.run(for: .seconds(10))
        #expect(cluster.state(0)?.nodes.count == 3)
        #expect(cluster.view(3)?.condition.hasLeft == true)
        let new = cluster.addNode()
        #expect(cluster.runUntilAssigned([new]))
        #expect(cluster.state(new)?.nodes[cluster.id(new)]?.shard == shard)
    }

    @Test func `a wiped primary without a replica serves nothing until its slots are given up`()
        throws
    {
        let cluster = formed(3, replicas: 0)
        let former = cluster.id(0)
        let slots = try #require(cluster.state(1)).slots(servedBy: former)
        cluster.wipe(0)
        cluster.run(for: .seconds(20))
        #expect(cluster.state(0)?.slots(servedBy: former) == slots)
        #expect(cluster.blocker(0)?.contains("run 'emberctl recover shard'") == true)
        _ = cluster.answer(1, .propose(.unassignSlots(slots, from: nil)))
        #expect(cluster.runUntilAssigned([0]), "\(cluster.trace)")
        #expect(cluster.state(0)?.nodes.count == 3)
    }

    @Test func `a wiped primary stays a member while its recovery can be undone`() throws {
        let cluster = formed(3, replicas: 0)
        let former = try #require(cluster.state(1)?.nodes[cluster.id(0)])
        cluster.wipe(0)
        cluster.run(for: .seconds(20))
        var state = try #require(cluster.state(1))
        let spare = try #require(state.nodes[cluster.id(0)])
        var part = ShardRecoveryRequest.Part(of: former.shard, after: state.revision, at: 1)
        part.nodes = [former.id]
        part.slots = state.lostSlots(of: former.shard)
        part.receivers = [.init(spare.shard, of: part.slots)]
        let job = Job(
            id: JobID(high: 1, low: 1),
            kind: .shardRecovery(ShardRecoveryRequest([part], from: .archive)), createdAt: 1,
            createdBy: "test")
        let outcome = state.apply(.createJob(job), at: state.revision + 1_000)
        #expect(outcome == .job(job.id))
        let alive = Set(state.nodes.map(\.id)).subtracting([former.id])
        #expect(NewcomerPlan(state: state, alive: alive).commands.isEmpty)
    }

    @Test func `a wiped primary without slots gets its replicas back, though none can take over`()
        throws
    {
        let cluster = formed(3, replicas: 2)
        let primary = cluster.addNode()
        #expect(cluster.runUntilAssigned([primary]))
        let replicas = [cluster.addNode(), cluster.addNode()]
        #expect(cluster.runUntilAssigned(replicas))
        _ = cluster.answer(0, .propose(.configure(SettingsChange(\.failsOver, false))))
        let former = cluster.id(primary)
        cluster.wipe(primary)
        #expect(cluster.runUntilAssigned([primary]), "\(cluster.trace)")
        let state = try #require(cluster.state(primary))
        let shard = state.shards.first { $0.primary == cluster.id(primary) }
        #expect(shard.map { Set($0.replicas) } == Set(replicas.map(cluster.id)))
        #expect(state.nodes[former] == nil)
    }

    @Test func `replicas stay with the keys of unassigned slots when their primary is wiped`()
        throws
    {
        let cluster = formed(6, replicas: 1)
        let state = try #require(cluster.state(0))
        let shard = try #require(state.shards.first { $0.primary != cluster.id(0) })
        let primary = try #require((0..<6).first { cluster.id($0) == shard.primary })
        _ = cluster.answer(0, .propose(.configure(SettingsChange(\.failsOver, false))))
        let slots = state.slots.slots(of: shard.id)
        _ = cluster.answer(0, .propose(.unassignSlots(slots, from: nil)))
        cluster.wipe(primary)
        cluster.run(for: .seconds(20))
        #expect(cluster.state(0)?.formation.newcomers[cluster.id(primary)] != nil)
        #expect(cluster.state(0)?.shards[shard.id]?.replicas == shard.replicas)
    }

    /// A formed cluster, and a shard without slots whose first node is the primary. No failover
    /// happens by itself.
    private func grown(replicas: Int) -> (cluster: VirtualCluster, shard: [Int]) {
        let cluster = formed(3 * (replicas + 1), replicas: replicas)
        let shard = (0...replicas).map { _ in
            let node = cluster.addNode()
            #expect(cluster.runUntilAssigned([node]))
            return node
        }
        _ = cluster.answer(0, .propose(.configure(SettingsChange(\.failsOver, false))))
        return (cluster, shard)
    }

    @Test(arguments: ["slots", "failover"])
    func `a shard stays whole whatever comes between the moves of its replicas`(event: String)
        throws
    {
        let (cluster, members) = grown(replicas: 2)
        let former = try #require(cluster.state(0)?.nodes[cluster.id(members[0])])
        cluster.wipe(members[0])
        let id = cluster.id(members[0])
        let isSplit = cluster.run(for: .seconds(30)) {
            cluster.state(0)?.shards[former.shard]?.replicas.count == 1
        }
        var state = try #require(isSplit ? cluster.state(0) : nil)
        var index = state.revision + 1_000
        func apply(_ command: ClusterCommand) {
            index += 1
            #expect(state.apply(command, at: index) == .changed, "\(command)")
        }
        let old = try #require(state.shards[former.shard])
        if event == "slots" {
            let slot = try #require(HashSlot(0))
            let owner = try #require(state.slots.owner(of: slot))
            let own = try #require(state.nodes[id]).shard
            apply(.unassignSlots(SlotSet(slot), from: owner))
            apply(.releaseSlots(owner, upTo: index))
            apply(.assignSlots([SlotAssignment(shard: own, slots: SlotSet(slot))]))
        } else {
            let successor = try #require(state.processes[old.replicas[0]])
            apply(.failOver(Self.takeover(of: old, by: successor)))
        }
        let alive = Set(state.nodes.map(\.id)).subtracting([former.id])
        for _ in 0..<4 {
            if let next = NewcomerPlan(state: state, alive: alive).commands.first { apply(next) }
        }
        #expect(Set(members.map { state.nodes[cluster.id($0)]?.shard }).count == 1)
    }

    private static func takeover(of shard: Shard, by successor: NodeProcess) -> Failover {
        let account = FailoverAccount(
            mode: .unsafe, cause: .requested, fence: .expired, candidates: [], beganAt: 0)
        return Failover(
            shard: shard.id, primarySince: shard.primarySince, successor: successor,
            inSync: [InSyncMember(node: successor.id, boot: successor.boot)], account: account)
    }

    @Test func `a wiped replica names the primary that it waits for, and a way on`() {
        let (cluster, members) = grown(replicas: 1)
        let former = cluster.id(members[1])
        cluster.kill(members[0])
        cluster.wipe(members[1])
        cluster.run(for: .seconds(10))
        let text = "node \(cluster.id(members[0]).short)) is down; start that node"
        #expect(cluster.blocker(members[1])?.contains(text) == true, "\(cluster.trace)")
        #expect(cluster.blocker(members[1])?.hasSuffix("remove member \(former.short)") == true)
        _ = cluster.answer(0, .propose(.removeNode(former)))
        #expect(cluster.runUntilAssigned([members[1]]))
    }

    @Test func `a member with a long lease keeps wiped founders from making a second cluster`() {
        var settings = Self.settings(1)
        settings.forming.graceTime = FormingSettings().graceTime
        let cluster = VirtualCluster(nodes: 2, seed: 8, settings: settings) { node, settings in
            guard node == 1 else { return }
            settings.leaseLength = .seconds(30)
            settings.raft.electionTimeout = .seconds(10)
        }
        #expect(cluster.runUntilAssigned(0..<2))
        cluster.wipe(0)
        cluster.run(for: .seconds(10))
        #expect(cluster.state(0)?.isBlank == true, "\(cluster.trace)")
    }

    @Test func `a replacement does not take its predecessor's removal for its own`() throws {
        let cluster = formed(6, replicas: 1)
        let state = try #require(cluster.state(0))
        let node = try #require((1..<6).first { state.role(of: cluster.id($0)) == .replica })
        let former = try #require(cluster.nodes[node].engine?.peerIdentity)
        cluster.wipe(node)
        #expect(
            cluster.run(for: .seconds(20)) {
                cluster.state(node)?.role(of: cluster.id(node)) == .replica
            })
        _ = cluster.answer(0, .propose(.removeNode(former.node)))
        #expect(cluster.run(for: .seconds(5)) { cluster.state(0)?.nodes[former.node] == nil })
        cluster.deliver(.streamPing(1), to: 0, from: former)
        cluster.run(for: .seconds(1))
        #expect(cluster.nodes[node].disk.identity.cluster == state.id)
    }

    @Test func `a node without a token file does not join closed ones`() {
        let cluster = formed(1, replicas: 0)
        cluster.nodes[0].engine?.setPosture(.closedByFile)
        let new = cluster.addNode()
        cluster.run(for: .seconds(5))
        #expect(cluster.blocker(new)?.contains("--bootstrap-token-file") == true)
        cluster.nodes[new].engine?.setPosture(.closedByFile)
        #expect(cluster.runUntilAssigned([new]))
    }

    @Test func `founders can be named for a cluster that an operator has formed`() {
        let cluster = VirtualCluster.bootstrapped(3, seed: 5)
        cluster.settings = Self.settings(2, replicas: 1)
        let new = cluster.addNode()
        #expect(cluster.runUntilAssigned([new]))
        #expect(cluster.state(new)?.role(of: cluster.id(new)) == .replica)
    }

    @Test(arguments: [JoinIntent.meet, .invite])
    func `a non-member does not take a waiting founder away`(intent: JoinIntent) {
        let cluster = VirtualCluster(nodes: 2, seed: 6, settings: Self.settings(2))
        cluster.kill(1)
        cluster.settings = .brisk
        let outsider = cluster.addNode()
        cluster.run(for: .seconds(1))
        let answer = cluster.answer(outsider, .meet(Self.founder(0), intent))
        #expect("\(String(describing: answer))".contains("--founders and accepts no joins"))
        #expect(cluster.state(0)?.isBlank == true && cluster.state(outsider)?.isBlank == true)
        cluster.settings = Self.settings(2)
        cluster.start(1)
        #expect(cluster.runUntilAssigned(0..<2))
        #expect(cluster.state(0)?.slots.isComplete == true)
        #expect(cluster.meet(outsider, 0) == .success(.met(cluster.id(0))))
    }

    @Test func `a replacement that is given slots leaves its predecessor in its shard`() throws {
        let cluster = formed(4, replicas: 1)
        var state = try #require(cluster.state(0))
        let former = try #require(state.nodes.first { state.role(of: $0.id) == .replica })
        var random = SplitMix64(seed: 7)
        let id = NodeID.random(using: &random)
        var revision = state.revision + 1_000
        func apply(_ command: ClusterCommand) {
            revision += 1
            #expect(state.apply(command, at: revision) == .changed, "\(command)")
        }
        let newcomer = Newcomer(
            id: id, address: former.address, replicasPerShard: 1, predecessors: [former.id])
        let admission = NodeAdmission(id: id, address: former.address, slots: SlotSet(), nonce: 9)
        apply(.formation(.enroll(newcomer)))
        apply(.admitNode(admission))
        apply(.arriveNode(id, nonce: 9))
        let slots = SlotSet(state.slots.slots(of: former.shard).ranges[0].start)
        let shard = try #require(state.nodes[id]).shard
        apply(.unassignSlots(slots, from: former.shard))
        apply(.releaseSlots(former.shard, upTo: revision))
        apply(.assignSlots([SlotAssignment(shard: shard, slots: slots)]))
        let plan = NewcomerPlan(state: state, alive: Set(state.nodes.map(\.id)))
        #expect(plan.commands == [.formation(.finish(id))])
    }

    @Test func `a replacement is removed if its predecessor takes the address back`() throws {
        var state = try #require(formed(4, replicas: 1).state(0))
        let former = try #require(state.nodes.first { state.role(of: $0.id) == .replica })
        let alive = Set(state.nodes.map(\.id))
        var random = SplitMix64(seed: 7)
        let id = NodeID.random(using: &random)
        let newcomer = Newcomer(
            id: id, address: former.address, replicasPerShard: 1, predecessors: [former.id])
        let admission = NodeAdmission(id: id, address: former.address, slots: SlotSet(), nonce: 9)
        let commands: [ClusterCommand] = [
            .formation(.enroll(newcomer)), .admitNode(admission),
            .updateNode(former.id, former.address), .updateNode(id, .none),
        ]
        for command in commands { _ = state.apply(command, at: state.revision + 1_000) }
        #expect(NewcomerPlan(state: state, alive: alive).commands == [.removeNode(id)])
    }
}

extension VirtualCluster {
    fileprivate func blocker(_ node: Int) -> String? { nodes[node].engine?.formingBlocker }

    /// Until each of these nodes has its role in a cluster.
    fileprivate func runUntilAssigned(_ indices: some Collection<Int>) -> Bool {
        run(for: .seconds(30)) {
            indices.allSatisfy { index in
                guard let state = state(index) else { return false }
                return !state.isBlank && state.nodes[id(index)] != nil && blocker(index) == nil
            }
        }
    }

    fileprivate func wipe(_ index: Int) {
        var random = SplitMix64(seed: ~seed)
        let identity = NodeIdentity.founder(.random(using: &random), using: &random)
        restore(index, from: Disk(identity: identity))
    }
}
