import ClusterEngine
import EmberCluster
import GossipProtocol
import RaftConsensus
import Testing
import WireCodec

/// Failovers through real engines, with a model of the data.
@Suite struct FailoverTests {
    /// Node 0 is the primary of the only shard with slots, and node 1 its replica. Nodes 2 and 3
    /// vote too.
    func replicated(
        seed: UInt64, isInSync: Bool = true, durability: ClusterSettings.Durability = .sync
    ) throws -> VirtualCluster {
        var settings = EngineSettings()
        settings.durability = durability
        let cluster = VirtualCluster(nodes: 4, seed: seed, settings: settings)
        for other in 1...3 { #expect(cluster.meet(0, other) != nil, "seed \(seed)") }
        let shard = try #require(cluster.state(0)?.nodes[cluster.node(0)]?.shard)
        cluster.expectChange(.assignSlots([SlotAssignment(shard: shard, slots: .all)]))
        cluster.expectChange(.replicate(cluster.node(1), shard, expecting: nil))
        #expect(cluster.run(for: .seconds(5)) { cluster.hasLease(0) && cluster.isStable })
        guard isInSync else { return cluster }
        let record = try #require(cluster.state(0)?.shards[shard])
        let boot = try #require(cluster.nodes[1].engine?.boot)
        let members = record.inSync + [InSyncMember(node: cluster.node(1), boot: boot)]
        cluster.expectChange(
            .setInSync(
                shard, primarySince: record.primarySince, members.sorted { $0.node < $1.node }))
        let position = StreamPosition(history: record.primarySince, offset: 500)
        cluster.report = { _ in StreamReport(position: position, isComplete: true) }
        return cluster
    }

    /// Runs until the node serves. Never do two of them.
    private func expectHandover(
        to node: Int, in cluster: VirtualCluster, within limit: Duration,
        at location: SourceLocation = #_sourceLocation
    ) {
        var hadTwo = false
        let isDone = cluster.run(for: limit) {
            if cluster.hasLease(0), cluster.hasLease(1) { hadTwo = true }
            return cluster.hasLease(node)
        }
        #expect(isDone, "seed \(cluster.seed)", sourceLocation: location)
        #expect(!hadTwo, "seed \(cluster.seed)", sourceLocation: location)
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func `a dead primary is replaced when its lease is over`(seed: UInt64) throws {
        let cluster = try replicated(seed: seed, durability: .async)
        cluster.kill(0)
        expectHandover(to: 1, in: cluster, within: .seconds(6))
        let record = try #require(cluster.state(1)?.failovers.last)
        #expect(record.formerPrimary == cluster.node(0))
        #expect(record.cause == .leaseExpired)
        #expect(record.account.fence == .expired)
        #expect(record.account.lostBytes == nil)
        #expect(cluster.state(1)?.slots(servedBy: cluster.node(1)) == .all)
        cluster.start(0)
        #expect(
            cluster.run(for: .seconds(5)) {
                cluster.state(0)?.role(of: cluster.node(0)) == .replica
            })
        #expect(!cluster.hasLease(0))
    }

    @Test(arguments: 0...2, 1...4 as ClosedRange<UInt64>)
    func `nobody waits when a witness reports the death`(leader: Int, seed: UInt64) throws {
        let cluster = try replicated(seed: seed, durability: .async)
        let heir = cluster.node(leader)
        _ = cluster.answer(2, .transferLeadership(to: heir))
        #expect(cluster.run(for: .seconds(5)) { cluster.nodes[leader].engine?.isLeader == true })
        cluster.run(for: .seconds(1))
        cluster.killWithWitness(0, streamEndsAt: 620)
        expectHandover(to: 1, in: cluster, within: .milliseconds(500))
        #expect(cluster.state(1)?.failovers.last?.account.lostBytes == 120)
        #expect(cluster.state(1)?.failovers.last?.account.fence == .ended)
        #expect(cluster.state(1)?.failovers.last?.cause == .processEnded)
        #expect(cluster.view(1)?.members[cluster.node(0)]?.health == .dead)
    }

    @Test func `a primary whose disk takes no more keys is replaced`() throws {
        let cluster = try replicated(seed: 40)
        // Its threads hang, so it does not say what it has.
        cluster.filter = { message, node in
            if case .reply(_, .quiesced) = message { node != 0 } else { true }
        }
        cluster.nodes[0].engine?.keysAreWritten(since: cluster.now)
        expectHandover(to: 1, in: cluster, within: .seconds(6))
        #expect(cluster.view(0)?.condition.isDiskHanging == true)
        #expect(cluster.view(1)?.members[cluster.node(0)]?.health == .alive)
    }

    @Test func `a primary waits for its disk if nobody can take over`() throws {
        let cluster = try replicated(seed: 41, isInSync: false)
        cluster.nodes[0].engine?.keysAreWritten(since: cluster.now)
        #expect(!cluster.run(for: .seconds(5)) { !cluster.hasLease(0) })
        #expect(
            cluster.run(for: .seconds(5)) { cluster.state(3)?.outages.first?.kind == .unserved })
    }

    /// Clients do not wait for the log of the cluster.
    @Test func `a primary whose log hangs goes on while its keys are written`() throws {
        let cluster = try replicated(seed: 42)
        cluster.hangDisk(of: 0, for: .seconds(30))
        let shard = try #require(cluster.state(2)?.shards.first?.id)
        _ = cluster.call(2, .propose(.bumpEpoch(shard)))
        let isLost = cluster.run(for: .seconds(5)) {
            cluster.nodes[0].engine?.keysAreWritten(since: cluster.now)
            return !cluster.hasLease(0)
        }
        #expect(!isLost)
        #expect(cluster.view(0)?.condition.isDiskHanging == true)
    }

    @Test func `a process is not taken for the dead one before it`() throws {
        let cluster = try replicated(seed: 10)
        let late = try #require(cluster.nodes[0].engine?.deathNotice).packet
        cluster.kill(0)
        cluster.start(0)
        #expect(cluster.run(for: .seconds(5)) { cluster.hasLease(0) || cluster.hasLease(1) })
        let count = cluster.state(1)?.failovers.count
        for node in 1...3 { cluster.deliver(late, to: node) }
        cluster.run(for: .seconds(3))
        #expect(cluster.view(1)?.members[cluster.node(0)]?.health == .alive)
        #expect(cluster.state(1)?.failovers.count == count)
    }

    @Test(arguments: 1...4 as ClosedRange<UInt64>)
    func `a primary that is cut off has stopped before another one begins`(seed: UInt64) throws {
        let cluster = try replicated(seed: seed)
        for other in 1...3 { cluster.cuts.insert([0, other]) }
        expectHandover(to: 1, in: cluster, within: .seconds(6))
        cluster.cuts = []
        cluster.run(for: .seconds(3))
        #expect(!cluster.hasLease(0))
        #expect(cluster.hasLease(1))
    }

    /// The replica is 200 bytes behind the last end of the stream that it has heard of.
    func lostBytes(in cluster: VirtualCluster) throws -> UInt64? {
        let whole = cluster.report(1)
        cluster.report = { _ in
            StreamReport(position: whole.position, isComplete: true, primaryOffset: 700)
        }
        cluster.kill(0)
        expectHandover(to: 1, in: cluster, within: .seconds(6))
        return try #require(cluster.state(1)?.failovers.last).account.lostBytes
    }

    @Test func `what clients have heard of is lost in async only`() throws {
        #expect(try lostBytes(in: try replicated(seed: 11, durability: .async)) == nil)
        let cluster = try replicated(seed: 12)
        // The primary hears of the rule before it renews its lease.
        cluster.run(for: .seconds(1))
        #expect(try lostBytes(in: cluster) == 0)
    }

    @Test func `what the old primary had reported is known to be lost`() throws {
        let cluster = try replicated(seed: 14, durability: .async)
        _ = cluster.answer(2, .transferLeadership(to: cluster.node(2)))
        let whole = cluster.report(1)
        let position = try #require(whole.position)
        cluster.report = { node in
            guard node == 0 else { return whole }
            let end = StreamPosition(history: position.history, offset: position.offset + 200)
            return StreamReport(position: end, isComplete: true)
        }
        cluster.run(for: .seconds(2))
        cluster.kill(0)
        expectHandover(to: 1, in: cluster, within: .seconds(6))
        let record = try #require(cluster.state(1)?.failovers.last)
        #expect(record.account.lostBytes == nil)
        #expect(record.knownLostBytes == 200)
        let estimate = try #require(cluster.state(1)?.failoverEstimates[record.id])
        #expect((200...1_000).contains(estimate.lostBytes ?? 0))
        #expect((1_500...1_600).contains(estimate.silenceMilliseconds))
        #expect(record.account.candidates.last?.node == cluster.node(0))
    }

    @Test func `the in-sync set stays as it is while the next primary is chosen`() throws {
        let cluster = try replicated(seed: 13)
        let whole = cluster.report(0)
        cluster.report = { $0 == 0 ? whole : .empty }
        let job = try requestFailover(.graceful, in: cluster)
        let shard = try #require(cluster.state(1)?.nodes[cluster.node(1)]?.shard)
        let record = try #require(cluster.state(1)?.shards[shard])
        let own = record.inSync.filter { $0.node == cluster.node(0) }
        cluster.expectChange(.setInSync(shard, primarySince: record.primarySince, own))
        #expect(status(job, in: cluster)?.isEnded == true)
        #expect(cluster.state(0)?.shards[shard]?.inSync == own)
    }

    @Test func `a primary that comes back without data does not serve`() throws {
        let cluster = try replicated(seed: 5)
        let replica = cluster.report(1)
        cluster.report = { $0 == 0 ? .empty : replica }
        cluster.kill(0)
        cluster.start(0)
        expectHandover(to: 1, in: cluster, within: .seconds(6))
        #expect(cluster.state(1)?.failovers.last?.account.cause == .restarted)
        #expect(cluster.state(1)?.failovers.last?.account.fence == .ended)
    }

    @Test func `when everything was lost the primary goes on`() throws {
        let cluster = try replicated(seed: 6)
        cluster.report = { _ in .empty }
        for node in 0...3 { cluster.kill(node) }
        for node in 0...3 { cluster.start(node) }
        expectHandover(to: 0, in: cluster, within: .seconds(8))
        let shard = cluster.state(0)?.shards.first { $0.primary == cluster.node(0) }
        #expect(shard?.inSync.map(\.node) == [cluster.node(0)])
        #expect(shard?.replicas == [cluster.node(1)])
    }

    @Test func `without a replica in sync the dead primary is waited for`() throws {
        let cluster = try replicated(seed: 7, isInSync: false)
        cluster.kill(0)
        cluster.run(for: .seconds(5))
        #expect(cluster.state(1)?.failovers.isEmpty == true)
        cluster.start(0)
        expectHandover(to: 0, in: cluster, within: .seconds(5))
    }

    @Test func `a request for one primary does not replace the next`() throws {
        let cluster = try replicated(seed: 21)
        let shard = try #require(cluster.state(2)?.shards.first { !$0.replicas.isEmpty })
        var request = FailoverRequest(shard: shard.id, mode: .graceful)
        request.expectedPrimary = shard.primary
        func ask(_ number: UInt64) -> ApplyOutcome? {
            let job = Job(
                id: JobID(high: 7, low: number), kind: .failover(request), createdAt: 0,
                createdBy: "test")
            guard
                case .success(.applied(let outcome, _))? = cluster.answer(
                    2, .propose(.createJob(job)))
            else { return nil }
            return outcome
        }
        #expect(ask(1) == .job(JobID(high: 7, low: 1)))
        expectHandover(to: 1, in: cluster, within: .seconds(5))
        cluster.run(for: .seconds(1))
        #expect(ask(2) == .refused(.otherPrimary(cluster.node(1))))
        #expect(cluster.state(2)?.failovers.count == 1)
    }

    // MARK: Without being asked

    @Test func `a paused failover is recorded as skipped, and happens when the pause ends`() throws
    {
        let cluster = try replicated(seed: 13)
        let pause = AutomationPause(
            .failover, reason: "r", createdBy: "t", createdAt: 1_700_000_000_000,
            expiresAt: 1_700_000_600_000)
        cluster.expectChange(.automate(.pause(pause)))
        cluster.kill(0)
        #expect(
            cluster.run(for: .seconds(12)) { cluster.state(1)?.skippedFailovers.isEmpty == false })
        cluster.run(for: .seconds(3))
        let skipped = try #require(cluster.state(1)?.skippedFailovers)
        #expect(skipped.map(\.reason) == [.paused])
        #expect(skipped.first?.primary == cluster.node(0))
        #expect(skipped.first?.candidates.map(\.verdict) == [.fit])
        #expect(!cluster.hasLease(1))
        #expect(cluster.answer(2, .propose(.automate(.resume(.failover)))) != nil)
        expectHandover(to: 1, in: cluster, within: .seconds(3))
    }

    @Test func `a failover without a candidate is recorded with what speaks against each`() throws {
        let cluster = try replicated(seed: 14, isInSync: false)
        // The replica has a whole copy, and has never caught up.
        let since = try #require(cluster.state(1)?.shards.first { !$0.replicas.isEmpty })
            .primarySince
        let position = StreamPosition(history: since, offset: 500)
        cluster.report = { _ in StreamReport(position: position, isComplete: true) }
        cluster.kill(0)
        #expect(
            cluster.run(for: .seconds(12)) { cluster.state(1)?.skippedFailovers.isEmpty == false })
        let skipped = try #require(cluster.state(1)?.skippedFailovers.first)
        #expect(skipped.reason == .noCandidate)
        #expect(skipped.candidates.map(\.verdict) == [.notInSync])
        #expect(skipped.cause == .leaseExpired)
    }

    @Test func `clients do not wait for long, and all nodes hear that nobody serves the shard`()
        throws
    {
        let cluster = try replicated(seed: 43)
        cluster.run(for: .seconds(1))
        let replica = cluster.report(1)
        cluster.report = { $0 == 0 ? .empty : replica }
        let shard = try #require(cluster.state(0)?.nodes[cluster.node(0)]?.shard)
        for node in 0...1 { cluster.kill(node) }
        cluster.start(0)
        #expect(
            cluster.run(for: .seconds(20)) { cluster.state(3)?.outages[shard]?.kind == .unserved })
        let record = try #require(cluster.state(3)?.shards[shard])
        #expect(cluster.view(3)?.service(of: record) == .dead)
        func areClientsHeld() -> Bool {
            cluster.nodes[0].engine.map { $0.waitDeadline > cluster.now } ?? true
        }
        #expect(cluster.run(for: .seconds(1)) { !areClientsHeld() })
        let isHeldAgain = cluster.run(for: .seconds(5), until: areClientsHeld)
        #expect(!isHeldAgain)

        cluster.start(1)
        expectHandover(to: 1, in: cluster, within: .seconds(6))
        #expect(cluster.run(for: .seconds(5)) { cluster.state(3)?.outages.isEmpty == true })
    }

    @Test(arguments: [Outage.Kind.diskFull, .memoryFull])
    func `all nodes hear that a primary has no room for keys`(kind: Outage.Kind) throws {
        let cluster = try replicated(seed: 44)
        for expected in [kind, nil] {
            cluster.nodes[0].engine?.keysAreWritten(since: nil, isFull: expected == .diskFull)
            cluster.nodes[0].engine?.memory(isFull: expected == .memoryFull)
            #expect(
                cluster.run(for: .seconds(5)) { cluster.state(3)?.outages.first?.kind == expected })
        }
    }

    @Test func `a paused failover names a replica that is gone, too, as what it is`() throws {
        let cluster = try replicated(seed: 15)
        cluster.expectChange(.configure(SettingsChange(\.failsOver, false)))
        cluster.kill(1)
        // Another node votes in its place, so a quorum is left without the primary.
        let replica = try #require(cluster.state(2)?.nodes[cluster.node(1)]).raftID
        #expect(
            cluster.run(for: .seconds(120)) {
                cluster.view(0)?.raft.members.contains {
                    $0.id.rawValue == replica && $0.isVoter
                } == false && cluster.isStable
            })
        cluster.kill(0)
        #expect(
            cluster.run(for: .seconds(20)) { cluster.state(2)?.skippedFailovers.isEmpty == false })
        let skipped = try #require(cluster.state(2)?.skippedFailovers.first)
        #expect(skipped.reason == .turnedOff)
        #expect(skipped.candidates.map(\.verdict) == [.silent])
    }

    // MARK: On request

    private func requestFailover(
        _ mode: FailoverAccount.Mode, in cluster: VirtualCluster
    ) throws -> JobID {
        let shard = try #require(cluster.state(1)?.nodes[cluster.node(1)]?.shard)
        let job = Job(
            id: JobID(high: 7, low: 1),
            kind: .failover(FailoverRequest(shard: shard, successor: cluster.node(1), mode: mode)),
            createdAt: 0, createdBy: "test")
        #expect(cluster.answer(2, .propose(.createJob(job))) != nil)
        return job.id
    }

    private func status(_ job: JobID, in cluster: VirtualCluster) -> Job.Status? {
        // An operation waits some seconds for a replica that could take over.
        cluster.run(for: .seconds(10)) { cluster.state(2)?.jobs[job]?.status.isEnded == true }
        return cluster.state(2)?.jobs[job]?.status
    }

    @Test func `a primary hands over without waiting for its lease`() throws {
        let cluster = try replicated(seed: 8)
        let job = try requestFailover(.graceful, in: cluster)
        expectHandover(to: 1, in: cluster, within: .milliseconds(600))
        #expect(status(job, in: cluster) == .succeeded)
        let account = cluster.state(1)?.failovers.last?.account
        #expect(account?.job == job)
        #expect(account?.fence == .released)
        #expect(account?.lostBytes == 0)
    }

    @Test func `an operation makes one failover, and the old primary can take over again at once`()
        throws
    {
        let cluster = try replicated(seed: 11)
        let whole = cluster.report(0)
        let shard = try #require(cluster.state(1)?.nodes[cluster.node(1)]?.shard)
        let job = Job(
            id: JobID(high: 7, low: 2),
            kind: .failover(FailoverRequest(shard: shard, successor: nil, mode: .graceful)),
            createdAt: 0, createdBy: "test")
        #expect(cluster.answer(2, .propose(.createJob(job))) != nil)
        #expect(status(job.id, in: cluster) == .succeeded)
        cluster.run(for: .seconds(2))
        #expect(cluster.state(2)?.failovers.count == 1)
        #expect(cluster.state(2)?.shards[shard]?.inSync.map(\.node).count == 2)

        // The data of the old primary ends where the new history began.
        cluster.report = { _ in whole }
        cluster.kill(1)
        expectHandover(to: 0, in: cluster, within: .seconds(6))
        #expect(cluster.state(0)?.failovers.last?.account.candidates.first?.verdict == .fit)
    }

    @Test func `clients wait for the next primary on both sides of a handover`() throws {
        let cluster = try replicated(seed: 12)
        _ = try requestFailover(.graceful, in: cluster)
        var gap = 0
        let isDone = cluster.run(for: .seconds(1)) {
            let engines = [0, 1].compactMap { cluster.nodes[$0].engine }
            let state = cluster.state(0)
            let isPrimary = state?.role(of: cluster.node(0)) == .primary
            if isPrimary, !cluster.hasLease(0), engines[0].waitDeadline <= cluster.now { gap += 1 }
            let takesOver = cluster.state(1)?.role(of: cluster.node(1)) == .primary
            if takesOver, !cluster.hasLease(1), engines[1].waitDeadline <= cluster.now { gap += 1 }
            return cluster.hasLease(1)
        }
        #expect(isDone)
        #expect(gap == 0)
    }

    @Test func `clients wait until a handover that is given up has ended`() throws {
        let cluster = try replicated(seed: 15)
        let whole = cluster.report(0)
        cluster.report = { $0 == 0 ? whole : .empty }
        let job = try requestFailover(.graceful, in: cluster)
        var gap = 0
        let isOver = cluster.run(for: .seconds(10)) {
            let waitDeadline = cluster.nodes[0].engine?.waitDeadline ?? .zero
            if !cluster.hasLease(0), waitDeadline <= cluster.now { gap += 1 }
            return cluster.hasLease(0) && cluster.state(0)?.jobs[job]?.status.isEnded == true
        }
        #expect(isOver)
        #expect(gap == 0)
    }

    @Test func `a late report about an earlier pause is not passed on`() throws {
        let cluster = try replicated(seed: 16)
        let peer = try #require(cluster.nodes[2].engine?.peerIdentity)
        let shard = try #require(cluster.state(1)?.nodes[cluster.node(1)]?.shard)
        let since = try #require(cluster.state(1)?.shards[shard]?.primarySince)
        let request = QuiesceRequest(shard: shard, primarySince: since)
        let term = try #require(cluster.view(1)?.raft.term)
        func quiesce() -> DataPauseID? {
            cluster.actions(of: 1) {
                $0.receive(.request(id: 5, .quiesce(request, term)), from: peer, at: $1)
            }.compactMap { if case .quiesce(_, let id) = $0 { id } else { nil } }.first
        }
        func reportCount(after id: DataPauseID) -> Int {
            cluster.actions(of: 1) { $0.quiesced(id, .empty, at: $1) }.count {
                if case .message(.reply(_, .quiesced), _) = $0 { true } else { false }
            }
        }
        let first = try #require(quiesce())
        _ = cluster.actions(of: 1) {
            $0.receive(.request(id: 6, .resume(shard, term)), from: peer, at: $1)
        }
        let second = try #require(quiesce())
        #expect(reportCount(after: first) == 0)
        #expect(reportCount(after: second) == 1)
    }

    @Test func `a handover to a replica that lags is given up, and the primary goes on`() throws {
        let cluster = try replicated(seed: 9)
        let whole = cluster.report(0)
        let since = try #require(whole.position?.history)
        cluster.report = { node in
            node == 0
                ? whole
                : StreamReport(
                    position: StreamPosition(history: since, offset: 499), isComplete: true)
        }
        let job = try requestFailover(.graceful, in: cluster)
        guard case .failed(.notReady(let reason))? = status(job, in: cluster) else {
            return #expect(Bool(false), "\(String(describing: status(job, in: cluster)))")
        }
        #expect(reason.contains("is not responding"))
        expectHandover(to: 0, in: cluster, within: .seconds(2))
        #expect(cluster.state(1)?.failovers.isEmpty == true)
    }

    @Test func `an operator may insist on a replica without data, but not on two primaries`()
        throws
    {
        let cluster = try replicated(seed: 10, isInSync: false)
        let job = try requestFailover(.unsafe, in: cluster)
        expectHandover(to: 1, in: cluster, within: .seconds(6))
        #expect(status(job, in: cluster) == .succeeded)
        #expect(cluster.state(1)?.failovers.last?.account.candidates.first?.verdict == .incomplete)
    }
}

extension VirtualCluster {
    func expectChange(
        _ command: ClusterCommand, at location: SourceLocation = #_sourceLocation
    ) {
        guard case .success(.applied(.changed, _))? = answer(0, .propose(command)) else {
            Issue.record("\(command.name) changes nothing, seed \(seed)", sourceLocation: location)
            return
        }
    }

    /// Whether there are enough voters that one may be lost.
    fileprivate var isStable: Bool {
        view(0)?.raft.members.count(where: \.isVoter) == 3 && view(0)?.raft.isJoint == false
    }
}
