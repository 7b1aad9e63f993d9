@testable import ClusterEngine
import EmberCluster
import RaftConsensus
import Testing
import WireCodec

/// Nodes that join together share their entries.
@Suite struct SharedEntryTests {
    private let zones = (0..<70).map { "zone-\($0 % 3)" }

    private func commands(of cluster: VirtualCluster) -> [ClusterCommand] {
        let engine = cluster.nodes[0].engine!
        return engine.logEntries(from: LogIndex(1), through: engine.applied).compactMap {
            if case .command(let command) = $0.payload { command } else { nil }
        }
    }

    private func count(_ name: String, in cluster: VirtualCluster) -> Int {
        commands(of: cluster).count { $0.name == name }
    }

    @Test func `a join takes one entry of its own, which has the zone and the process`() throws {
        let cluster = VirtualCluster.bootstrapped(40, seed: 1, zones: Array(zones.prefix(40)))
        let state = try #require(cluster.state(0))
        #expect(count("admit_node", in: cluster) == 39)
        #expect(count("label_node", in: cluster) == 1, "only the founder reports its zone")
        #expect(count("admit_process", in: cluster) == 1)
        #expect(commands(of: cluster).count <= 39 + 20)
        for index in cluster.nodes.indices {
            #expect(state.nodes[cluster.id(index)]?.zone == zones[index])
            #expect(
                state.processes[cluster.id(index)]?.boot == cluster.nodes[index].engine?.local.boot)
        }
    }

    @Test func `a large cluster forms with a long lease, and serves with the usual one`() throws {
        let cluster = VirtualCluster.bootstrapped(33, seed: 10)
        let lengths = commands(of: cluster).compactMap { command in
            if case .automate(.adaptLease(let length)) = command.action { length } else { nil }
        }
        #expect(lengths.first == .seconds(5))
        #expect(cluster.run(for: .seconds(1)) { cluster.state(0)?.settings.raisedLease == nil })
        #expect(count("adapt_lease", in: VirtualCluster.bootstrapped(5, seed: 10)) == 0)
    }

    @Test func `the stalls of a large cluster count only once it has slots`() throws {
        func asksForLongerLease(_ cluster: VirtualCluster) throws -> Bool {
            var engine = try #require(cluster.nodes[0].engine)
            for number in 1...3 {
                let due = cluster.now.advanced(by: .seconds(20 * number))
                engine.holder.delays.history.expectTurn(by: due)
                engine.noteStall(at: due.advanced(by: .seconds(4)))
            }
            return engine.holder.delays.neededLease(isStarved: false) != nil
        }
        let cluster = VirtualCluster.bootstrapped(33, seed: 10)
        #expect(try asksForLongerLease(cluster))
        let forming = VirtualCluster(nodes: 33, seed: 10)
        forming.run(for: .milliseconds(200))
        for index in 1..<33 { _ = forming.meet(0, index) }
        #expect(forming.state(0)?.nodes.count == 33)
        #expect(try !asksForLongerLease(forming))
    }

    @Test(arguments: [5, 33])
    func `only a node of a large cluster slows down, and only while it stalls`(count: Int) throws {
        let cluster = VirtualCluster.bootstrapped(count, seed: 10)
        var engine = try #require(cluster.nodes[0].engine)
        func stall(from milliseconds: Int) {
            let due = cluster.now.advanced(by: .milliseconds(milliseconds))
            engine.holder.delays.history.expectTurn(by: due)
            engine.noteStall(at: due.advanced(by: .milliseconds(150)))
        }
        stall(from: 0)
        #expect(!engine.isSlowedDown)
        stall(from: 1_000)
        #expect(engine.isSlowedDown == (count == 33))
        engine.updateSlowdown(at: cluster.now.advanced(by: .seconds(6)))
        #expect(!engine.isSlowedDown)
    }

    @Test func `the lease stays long after forming if the machines stall`() {
        var settings = ClusterSettings()
        settings.leaseLength = .milliseconds(1_500)
        var controller = LeaseController()
        let now = Instant(nanoseconds: 1_000_000_000)
        #expect(
            controller.nextLength(needed: .zero, isForming: true, settings, at: now) == .seconds(5))
        settings.raisedLease = .seconds(5)
        #expect(controller.nextLength(needed: .seconds(3), settings, at: now) == .seconds(3))
        settings.raisedLease = .seconds(3)
        #expect(controller.nextLength(needed: .seconds(3), settings, at: now) == nil)
        #expect(controller.nextLength(needed: .zero, settings, at: now) == nil)
    }

    @Test func `a cluster of level 7 gets no batch and no profile`() throws {
        var settings = EngineSettings.brisk
        settings.featureLevels = [.seventh]
        let cluster = VirtualCluster.bootstrapped(
            6, seed: 2, settings: settings, zones: Array(zones.prefix(6)))
        #expect(commands(of: cluster).allSatisfy { $0.level == .seventh })
        #expect(try #require(cluster.state(0)).nodes.allSatisfy { !$0.zone.isEmpty })
    }

    @Test func `an earlier build of level 8 cannot join a cluster that shares entries`() throws {
        let cluster = VirtualCluster(nodes: 2, seed: 7)
        cluster.run(for: .milliseconds(200))
        let joiner = try #require(cluster.nodes[1].engine).peerIdentity
        let admission = NodeAdmission(
            id: joiner.node, address: joiner.address, slots: SlotSet(), nonce: 1)
        let target = try #require(cluster.state(0)).id
        cluster.deliver(.request(id: 1, .join(admission, into: target)), to: 0, from: joiner)
        cluster.run(for: .milliseconds(200))
        #expect(count("admit_node", in: cluster) == 0)
    }

    @Test func `each change of a shared entry has its own outcome`() throws {
        let cluster = VirtualCluster.bootstrapped(5, seed: 3)
        cluster.run(for: .seconds(3))
        let leader = cluster.leaders[0]
        let shard = try #require(cluster.state(leader)).shards[0].id
        let unknown = NodeID(high: 1, middle: 2, low: 3)
        let changes: [ClusterCommand] = [
            .arriveNode(unknown, nonce: 1), .arriveNode(unknown, nonce: 2),
            .replicate(unknown, shard, expecting: nil), .formation(.finish(unknown)),
        ]
        // The first change begins a pause, in which the others come.
        let calls = changes.map { cluster.call(leader, .propose($0)) }
        #expect(cluster.run(for: .seconds(1)) { calls.allSatisfy { cluster.answers[$0] != nil } })
        let last = try #require(cluster.nodes[leader].engine).applied.rawValue
        let outcomes: [ApplyOutcome] = [.unchanged, .refused(.unknownNode(unknown)), .unchanged]
        for (call, outcome) in zip(calls.dropFirst(), outcomes) {
            #expect(cluster.answers[call] == .success(.applied(outcome, revision: last)))
        }
    }

    @Test func `only the leader makes a batch`() {
        let cluster = VirtualCluster.bootstrapped(3, seed: 4)
        guard case .failure(.unsupported)? = cluster.answer(1, .propose(.batch([]))) else {
            Issue.record("a caller's batch was taken")
            return
        }
    }

    @Test func `a joiner that asks again and again is admitted by one entry`() {
        let cluster = VirtualCluster(nodes: 2, seed: 5)
        cluster.run(for: .milliseconds(200))
        cluster.hangDisk(of: 0, for: .milliseconds(1_200))
        #expect(cluster.meet(1, 0) == .success(.met(cluster.id(0))))
        #expect(count("admit_node", in: cluster) == 1)
    }

    @Test func `a new member gets the state in place of a long log`() throws {
        let cluster = VirtualCluster.bootstrapped(3, seed: 6)
        cluster.run(for: .seconds(3))
        for _ in 0..<70 { _ = cluster.change(through: 0) }
        var entryCount = 0
        var hasState = false
        cluster.filter = { message, _ in
            guard case .reply(_, .topology(let reply)) = message else { return true }
            switch reply.content {
            case .entries(_, let entries): entryCount += entries.count
            case .state: hasState = true
            }
            return true
        }
        let joiner = cluster.addNode()
        cluster.run(for: .milliseconds(200))
        #expect(cluster.meet(joiner, 0) == .success(.met(cluster.id(0))))
        #expect(hasState)
        #expect(entryCount < 10)
        #expect(cluster.run(for: .seconds(2)) { cluster.isAgreed && cluster.holdsLease(joiner) })
    }

    @Test(arguments: [(200, 64), (1_500, 16)])
    func `the waves follow the time of a join`(milliseconds: Int, nextWave: Int) throws {
        let own = try #require(VirtualCluster(nodes: 1, seed: 8).nodes[0].engine).peerIdentity
        let targets = (0..<200).map { JoinTarget(host: "host-\($0)", respPort: 1, busPort: 2) }
        var gathering = NodeGathering(targets, own: own)
        let start = Instant(nanoseconds: 1_000_000_000)
        #expect(gathering.beginMeetings(limit: 256, at: start).count == 32)
        for position in 0..<32 { gathering.meetingEnded(at: position, .success(own.node)) }
        let later = start.advanced(by: .milliseconds(milliseconds))
        #expect(gathering.beginMeetings(limit: 256, at: later).count == nextWave)
    }

    @Test func `the next replicas wait until half of a wave is in sync`() {
        var settings = EngineSettings.brisk
        settings.concurrentJoinLimit = 2
        // Its nodes have no data path, so no replica ever gets in sync.
        let cluster = VirtualCluster(nodes: 12, seed: 11, settings: settings)
        cluster.run(for: .milliseconds(200))
        let targets = cluster.nodes.map(\.address).map {
            JoinTarget(host: $0.host, respPort: $0.respPort, busPort: $0.busPort)
        }
        let manifest = BootstrapManifest(nodes: targets, replicasPerShard: 2)
        let job = Job(
            id: JobID(high: 1, low: 1), kind: .bootstrap(manifest), createdAt: 0, createdBy: "test")
        _ = cluster.answer(0, .propose(.createJob(job)))
        cluster.run(for: .seconds(10))
        #expect(cluster.state(0)?.shards.map(\.replicas.count).reduce(0, +) == 4)
    }

    @Test func `a joiner whose contact is slow asks it a few times a second`() {
        let cluster = VirtualCluster.bootstrapped(3, seed: 9)
        let joiner = cluster.addNode()
        cluster.run(for: .milliseconds(200))
        var requestCount = 0
        cluster.filter = { message, sender in
            switch message {
            case .request(_, .topology), .request(_, .standing):
                if sender == joiner { requestCount += 1 }
                return sender != joiner
            default: return true
            }
        }
        _ = cluster.answer(
            joiner,
            .meet(
                JoinTarget(
                    host: cluster.nodes[0].address.host,
                    respPort: cluster.nodes[0].address.respPort,
                    busPort: cluster.nodes[0].address.busPort), .meet), within: .seconds(4))
        #expect((1...10).contains(requestCount))
    }

    @Test func `the first change after a quiet time is due at once, and the next ones wait`() {
        let start = Instant(nanoseconds: 1_000_000_000)
        var queue = ProposalQueue()
        #expect(queue.deadline == nil)
        queue.add(1)
        #expect(queue.deadline == .zero)
        #expect(queue.take(nodeCount: 40, at: start) == [1])
        queue.add(2)
        queue.add(3)
        #expect(queue.deadline == start.advanced(by: .milliseconds(40)))
        #expect(queue.take(nodeCount: 2_000, at: start) == [2, 3])
        queue.add(4)
        #expect(queue.deadline == start.advanced(by: .milliseconds(100)))
    }
}
