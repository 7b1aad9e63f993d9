@testable import ClusterEngine
@testable import EmberCluster
import Testing

/// The rules of maintenances, through the real log (see "Maintenances" in ClusterEngine/DESIGN.md).
@Suite struct MaintenanceTests {
    private func cluster(
        _ shards: String, spares: String = "", isSync: Bool = false
    ) -> PlannedCluster {
        let replicas = shards.prefix { $0 != " " }.count - 1
        var cluster = PlannedCluster(
            shards, spares: spares, ClusterSpec(replicasPerShard: replicas))
        if isSync { cluster.useSync() }
        return cluster
    }

    // MARK: Grants

    @Test func `a replica may stop at once, and a primary after its handover`() {
        var cluster = cluster("ab ab")
        let replica = cluster.ask(.of(1))
        let primary = cluster.ask(.of(2))
        #expect(cluster.plan(of: replica).isGrantable)
        #expect(!cluster.plan(of: primary).isGrantable)
        cluster.serve()
        #expect(cluster.statuses == [.granted, .granted])
        #expect(cluster.shard(of: 2).primary == PlannedCluster.id(3))
    }

    @Test func `a zone is one maintenance, and the next zone waits for it`() {
        var cluster = cluster("abc bca cab", isSync: true)
        let first = cluster.ask(MaintenanceRequest(.zone("a")))
        let second = cluster.ask(MaintenanceRequest(.zone("b")))
        cluster.serve()
        #expect(cluster.statuses == [.granted, .waiting])
        #expect(!cluster.primaryZones.contains("a"))
        #expect(cluster.reasons(of: second).count == 3)
        #expect(
            cluster.reasons(of: second).allSatisfy { $0.contains("in maintenance window \(first)") }
        )
        cluster.end(first)
        cluster.serve()
        #expect(cluster.statuses == [.granted])
    }

    @Test func `a rolling restart hands a shard to a node that has had its turn`() {
        var cluster = cluster("abc")
        let first = cluster.ask(.of(2))
        cluster.serve()
        cluster.end(first)
        cluster.ask(.of(0))
        cluster.serve()
        #expect(cluster.shard(of: 0).primary == PlannedCluster.id(2))
    }

    @Test func `a later maintenance passes only if it cannot delay an earlier one`() {
        var cluster = cluster("abc abc", isSync: true)
        let first = cluster.ask(.of(1))
        cluster.serve()
        for number in [2, 0, 4] { cluster.ask(.of(number)) }
        cluster.serve()
        #expect(cluster.statuses == [.granted, .waiting, .waiting, .granted])
        cluster.end(first)
        cluster.serve()
        #expect(cluster.statuses == [.granted, .waiting, .granted])
    }

    @Test func `two maintenances never share a node, whatever they accept`() {
        var cluster = cluster("abc")
        let first = cluster.ask(.of(1))
        let second = cluster.ask(.of(1, accepting: .outage))
        cluster.serve()
        #expect(
            cluster.reasons(of: second).first?.contains("in maintenance window \(first)") == true)
    }

    @Test func `an owner who asks again gets the same maintenance`() {
        var cluster = cluster("abc")
        var request = MaintenanceRequest.of(1)
        request.owner = "ansible"
        let first = cluster.ask(request)
        #expect(cluster.ask(request) == first)
        cluster.end(first)
        #expect(cluster.ask(request) != first)
    }

    @Test func `a repeat is refused if its zone has got another node since the grant`() {
        var cluster = cluster("ab")
        var request = MaintenanceRequest(.zone("b"))
        request.owner = "ansible"
        let id = cluster.ask(request)
        cluster.serve()
        cluster.addSpare(in: "b")
        #expect(cluster.start(.maintenance(request)) == .refused(.conflictingJob(id)))
    }

    @Test func `a node counts as gone if it is down, silent or another process`() {
        var cluster = cluster("ab")
        let id = cluster.ask(.of(1))
        let primary = PlannedCluster.id(0)
        var readings = MaintenanceReadings()
        for (boot, isGrantable) in [(Boot?.some(.none), true), (nil, false), (7, false)] {
            readings.boots = boot.map { [primary: $0] } ?? [:]
            #expect(cluster.plan(of: id, readings).isGrantable == isGrantable)
        }
        cluster.end(id)
        cluster.kill(1)
        let next = cluster.ask(.of(0))
        #expect(cluster.reasons(of: next).first?.hasSuffix("is not responding") == true)
    }

    @Test func `with sync, the replica that stays must have a link to its primary`() {
        var cluster = cluster("abc abc", isSync: true)
        // The leader does not ask for the links of voters in other shards.
        cluster.voters = [4, 5, 1]
        let id = cluster.ask(.of(1))
        var readings = MaintenanceReadings()
        readings.linkedReplicas = [PlannedCluster.id(1)]
        #expect(!cluster.plan(of: id, readings).isGrantable)
        readings.linkedReplicas = [PlannedCluster.id(1), PlannedCluster.id(2)]
        #expect(cluster.plan(of: id, readings).isGrantable)
    }

    @Test func `with sync, a replica is not granted before it has connected to its primary`() {
        var cluster = cluster("abc", isSync: true)
        let id = cluster.ask(.of(1))
        var readings = MaintenanceReadings()
        readings.linkedReplicas = [PlannedCluster.id(2)]
        #expect(cluster.plan(of: id, readings).blockers.map(\.node) == [PlannedCluster.id(1)])
    }

    @Test func `a node that would come back worse is not granted, but its peers are`() {
        var cluster = cluster("abc")
        let id = cluster.ask(.of(1))
        var readings = MaintenanceReadings()
        readings.restartRisks = [PlannedCluster.id(2): "would fail"]
        #expect(cluster.plan(of: id, readings).isGrantable)
        readings.restartRisks = [PlannedCluster.id(1): "would fail"]
        #expect(cluster.plan(of: id, readings).blockers.map(\.node) == [PlannedCluster.id(1)])
    }

    @Test func `a restarted replica is no copy until it is in sync`() {
        var cluster = cluster("ab")
        cluster.revive(1, boot: 7)
        let id = cluster.ask(.of(0))
        #expect(cluster.reasons(of: id).first?.hasSuffix("is not in sync") == true)
    }

    @Test func `a shard is not handed to a replica whose memory is full`() {
        var cluster = cluster("abc")
        let id = cluster.ask(.of(0))
        let full = NodeMemory(byteCount: 200, limit: NodeMemory.Limit(byteCount: 100))
        var readings = MaintenanceReadings()
        readings.memory[PlannedCluster.id(1)] = full
        var request = FailoverRequest(
            shard: cluster.shard(of: 0).id, successor: PlannedCluster.id(2), mode: .graceful)
        request.expectedPrimary = PlannedCluster.id(0)
        #expect(cluster.plan(of: id, readings).steps == [.handOver(request)])
        readings.memory[PlannedCluster.id(2)] = full
        #expect(cluster.plan(of: id, readings).blockers.count == 1)
    }

    @Test func `the node that runs an import waits for its end`() {
        var cluster = cluster("ab")
        let id = cluster.ask(.of(1))
        let request = ImportRequest(from: .file("dump.rdb"), by: PlannedCluster.id(1), boot: 1)
        guard case .job(let job) = cluster.start(.keyImport(request)) else {
            Issue.record("no import has begun")
            return
        }
        #expect(cluster.plan(of: id).blockers.map(\.error) == [.conflictingJob(job)])
        #expect(cluster.grant(id, at: cluster.state.revision) == .refused(.conflictingJob(job)))
    }

    // MARK: Voters

    @Test func `the quorum counts the voters of other maintenances as gone`() {
        var cluster = cluster("ab ab ab")
        cluster.voters = [0, 3, 5]
        cluster.ask(.of(3))
        let second = cluster.ask(.of(5))
        cluster.ask(.of(1))
        cluster.serve()
        #expect(cluster.statuses == [.granted, .waiting, .granted])
        #expect(cluster.reasons(of: second).first?.contains("only 1 of 3 voters") == true)
    }

    @Test func `the leader leaves before its grant`() {
        var cluster = cluster("ab ab ab")
        cluster.voters = [1, 2, 4]
        let id = cluster.ask(.of(1))
        #expect(cluster.plan(of: id).steps == [.transferLeadership(to: PlannedCluster.id(2))])
    }

    // MARK: What waiting cannot help

    @Test func `risk that no waiting avoids needs its override`() {
        var cluster = cluster("ab ab", isSync: true)
        cluster.voters = [0, 1, 2]
        #expect(cluster.refusals(of: .of(3)) == [.stopsWrites])
        #expect(cluster.refusals(of: .of(3, accepting: .refusedWrites)) == [])
        #expect(cluster.refusals(of: .of(2, 3, accepting: .refusedWrites)) == [.stopsServing])
        #expect(cluster.refusals(of: .of(0, 2, accepting: .refusedWrites)) == [.stopsServing])
        #expect(cluster.refusals(of: .of(0, 1, 2, accepting: .outage)) == [])
        cluster.ask(.of(3, accepting: .refusedWrites))
        cluster.serve()
        #expect(cluster.statuses == [.granted])
    }

    @Test(arguments: [("ab", true), ("a", false)])
    func `a spare becomes a replica first, and is released afterwards`(
        shard: String, isSync: Bool
    ) {
        var cluster = cluster(shard, spares: "c", isSync: isSync)
        #expect(cluster.refusals(of: .of(0)) == [])
        let id = cluster.ask(.of(0))
        cluster.serve()
        #expect(cluster.statuses == [.waiting])
        cluster.run()
        cluster.serve()
        cluster.run()
        #expect(cluster.statuses == [.granted] && cluster.shape == shard + "c")
        cluster.end(id)
        cluster.run()
        #expect(cluster.shape.count == shard.count && cluster.plan.isConverged)
    }

    @Test(arguments: [1, 4])
    func `a request waits for a spare that another maintenance has`(number: Int) {
        var cluster = cluster("ab ab", spares: "c", isSync: true)
        cluster.ask(.of(number))
        cluster.run()
        cluster.serve()
        cluster.kill(number)
        #expect(cluster.statuses == [.granted])
        #expect(cluster.refusals(of: .of(3)) == [])
        #expect(cluster.refusals(of: .of(2, 3)) == [.stopsWrites])
    }

    @Test func `a later maintenance does not keep the spare that an earlier one needs`() {
        var cluster = cluster("ab ab", spares: "c", isSync: true)
        let first = cluster.ask(.of(1))
        cluster.run()
        cluster.serve()
        cluster.ask(.of(3))
        // It shares a node with the second, so it cannot pass.
        cluster.ask(.of(1, 3))
        cluster.run()
        #expect(cluster.history == ["add 4"])
        cluster.end(first)
        cluster.run()
        cluster.serve()
        #expect(cluster.statuses == [.granted, .waiting])
    }

    @Test func `the spare is kept while another copy is silent after its maintenance`() {
        var cluster = cluster("ab", spares: "b", isSync: true)
        let id = cluster.ask(.of(1))
        cluster.run()
        cluster.serve()
        cluster.end(id)
        guard case .membership(let release)? = cluster.plan.steps.first?.job else {
            Issue.record("the shard keeps its surplus")
            return
        }
        let answer = NodeMemory(byteCount: 0, limit: NodeMemory.Limit())
        for node in [PlannedCluster.id(0), release.node] { cluster.readings.memory[node] = answer }
        #expect(cluster.plan.steps.map(\.isReady) == [false])
        for node in cluster.state.nodes { cluster.readings.memory[node.id] = answer }
        #expect(cluster.plan.steps.map(\.isReady) == [true])
    }

    @Test func `a spare does not help without a spec in auto`() {
        var cluster = cluster("ab", spares: "c", isSync: true)
        cluster.spec.shapeMode = .advise
        #expect(cluster.refusals(of: .of(0)) == [.stopsWrites])
    }

    // MARK: While it holds

    @Test func `its node is replaced only when the maintenance is over`() {
        var cluster = cluster("ab ab", spares: "b")
        let id = cluster.ask(.of(1))
        cluster.serve()
        cluster.kill(1)
        cluster.wait(seconds: 3_600)
        cluster.run()
        #expect(cluster.history == [])
        cluster.end(id)
        cluster.run()
        #expect(cluster.history.filter { !$0.hasPrefix("hand") } == ["add 4", "release 1"])
    }

    @Test(arguments: [false, true])
    func `with sync, a borrowed spare that fails is replaced within five seconds`(isImpaired: Bool)
    {
        var cluster = cluster("ab", spares: "ccc", isSync: true)
        cluster.ask(.of(1))
        cluster.run()
        cluster.serve()
        cluster.stop(1)
        #expect(cluster.history == ["add 4"])
        if isImpaired { cluster.impair(4, .outOfSync) } else { cluster.kill(4) }
        cluster.wait(seconds: 4)
        #expect(cluster.plan.steps.isEmpty)
        cluster.wait(seconds: 1)
        cluster.run()
        #expect(cluster.history.prefix(2) == ["add 4", "add 3"])
        #expect(cluster.copyCount(of: cluster.shard(of: 0)) == 2)
    }

    @Test func `a borrowed spare that is lost is replaced while the node still runs`() {
        var cluster = cluster("ab", spares: "ccc", isSync: true)
        cluster.ask(.of(1))
        cluster.run()
        cluster.serve()
        cluster.kill(4)
        cluster.wait(seconds: 60)
        cluster.run()
        #expect(cluster.history.prefix(2) == ["add 4", "add 3"])
    }

    @Test(arguments: [false, true])
    func `a shard whose window lets it refuse writes still asks for a spare`(isDown: Bool) {
        var cluster = cluster("ab", isSync: true)
        cluster.ask(.of(1, accepting: .refusedWrites))
        cluster.serve()
        if isDown { cluster.stop(1) } else { cluster.impair(1, .outOfSync) }
        #expect(cluster.blockers == [])
        cluster.wait(seconds: 5)
        #expect(cluster.blockers == [.needsNodes])
        cluster.addSpare(in: "c")
        cluster.run()
        #expect(cluster.history == ["add 2"])
    }

    @Test func `a shard that refuses writes gets the last spare`() {
        var cluster = cluster("abc abc", isSync: true)
        cluster.ask(.of(4, 5, accepting: .refusedWrites))
        cluster.serve()
        for node in [4, 5] { cluster.stop(node) }
        cluster.kill(1)
        cluster.wait(seconds: 60)
        let spare = cluster.addSpare(in: "b")
        cluster.run()
        #expect(cluster.shard(of: spare).id == cluster.shard(of: 3).id)
    }

    @Test func `the log gives its nodes no slots, no shard and no handover`() {
        var cluster = cluster("ab ab", spares: "c")
        let id = cluster.ask(.of(1, 4))
        cluster.serve()
        let own = cluster.shard(of: 0).id
        let other = cluster.shard(of: 2).id
        let slots = cluster.state.slots.slots(of: other)
        let kinds: [Job.Kind] = [
            .migration(MigrationPlan([SlotMove(slots, from: other, to: cluster.shard(of: 4).id)])),
            .membership(MemberChange(.add, PlannedCluster.id(4), shard: other)),
            .failover(
                FailoverRequest(shard: own, successor: PlannedCluster.id(1), mode: .graceful)),
        ]
        for kind in kinds { #expect(cluster.start(kind) == .refused(.conflictingJob(id))) }
    }

    @Test func `only a primary that stops may hand over to its only replica`() {
        var cluster = cluster("ab")
        let id = cluster.ask(.of(1))
        cluster.serve()
        let request = FailoverRequest(shard: cluster.shard(of: 0).id, mode: .graceful)
        #expect(cluster.start(.failover(request)) == .refused(.conflictingJob(id)))
        cluster.start(.failover(request), by: "shutdown:0")
        #expect(cluster.state.runningFailover(of: request.shard) != nil)
    }

    @Test func `a failover prefers another replica, and its choice is handed over again`() {
        var cluster = cluster("abc")
        let id = cluster.ask(.of(1))
        cluster.serve()
        let present = [PlannedCluster.id(1): Boot.none, PlannedCluster.id(2): .none]
        let forecast = FailoverForecast(of: cluster.shard(of: 0), among: present, in: cluster.state)
        #expect(forecast.successor == PlannedCluster.id(2))
        cluster.kill(0)
        #expect(cluster.shard(of: 0).primary == PlannedCluster.id(1))
        #expect(cluster.plan(of: id).steps.count == 1)
    }

    @Test func `the log refuses a grant that has missed another one, or a handover`() {
        var cluster = cluster("abc")
        let first = cluster.ask(.of(1))
        let second = cluster.ask(.of(2))
        let seen = cluster.state.revision
        #expect(cluster.grant(first, at: seen) == .changed)
        let failure = ClusterError.preconditionFailed(
            expected: seen, actual: cluster.state.revision)
        #expect(cluster.grant(second, at: seen) == .refused(failure))
        let request = FailoverRequest(shard: cluster.shard(of: 0).id, mode: .graceful)
        guard case .job(let job) = cluster.start(.failover(request)) else {
            Issue.record("no handover has begun")
            return
        }
        #expect(cluster.grant(second, at: cluster.state.revision) == .refused(.conflictingJob(job)))
        let reason = "shard \(cluster.shard(of: 0).id.short) is failing over (operation \(job))"
        let errors = cluster.plan(of: second).blockers.map(\.error)
        #expect(errors.contains(ClusterError.notReady(reason)))
    }

    // MARK: Its end

    @Test func `it is over when a later process of each node is in sync`() throws {
        var cluster = cluster("ab")
        let id = cluster.ask(.of(1))
        cluster.serve()
        let grant = try #require(cluster.state.maintenance(id)?.record.grant)
        #expect(!cluster.view.hasRestarted(grant))
        cluster.revive(1, boot: 7)
        #expect(!cluster.view.hasRestarted(grant))
        let shard = cluster.shard(of: 1)
        let members = [shard.inSync[0], InSyncMember(node: PlannedCluster.id(1), boot: 7)]
        cluster.apply(.setInSync(shard.id, primarySince: shard.primarySince, members))
        #expect(cluster.view.hasRestarted(grant))
    }

    @Test func `the time to live begins again with the grant and with each renewal`() {
        var cluster = cluster("ab")
        var timers = MaintenanceTimers()
        let id = cluster.ask(.of(1))
        func hasExpired(after seconds: Int) -> Bool {
            _ = timers.expired(among: cluster.state.openMaintenances, at: cluster.now)
            cluster.wait(seconds: seconds)
            return !timers.expired(among: cluster.state.openMaintenances, at: cluster.now).isEmpty
        }
        #expect(!hasExpired(after: 899))
        cluster.serve()
        #expect(!hasExpired(after: 899))
        // The wall clock of the node that renews is far behind.
        cluster.apply(.updateJob(id, .maintenance(.renew(at: 0))))
        #expect(!hasExpired(after: 899))
        #expect(hasExpired(after: 1))
    }
}

extension MaintenanceRequest {
    static func of(_ numbers: Int..., accepting tolerance: Tolerance = .none) -> Self {
        var request = Self(.nodes(numbers.map(PlannedCluster.id)))
        request.tolerance = tolerance
        return request
    }
}

extension PlannedCluster {
    /// Of the open maintenances, in order.
    fileprivate var statuses: [Maintenance.State] { state.openMaintenances.map(\.state) }

    fileprivate func plan(
        of id: JobID, _ readings: MaintenanceReadings = MaintenanceReadings()
    ) -> MaintenancePlan {
        MaintenancePlan(for: state.maintenance(id)!, in: view, readings: readings)
    }

    fileprivate func reasons(of id: JobID) -> [String] {
        plan(of: id).blockers.map { "\($0.error)" }
    }

    fileprivate func refusals(of request: MaintenanceRequest) -> [Blocker.Code] {
        MaintenanceProspect(of: request, in: view).blockers.map(\.code)
    }

    @discardableResult
    mutating func ask(_ request: MaintenanceRequest) -> JobID {
        let outcome = start(.maintenance(request))
        guard case .job(let id) = outcome else { preconditionFailure("the log answers \(outcome)") }
        return id
    }

    fileprivate mutating func end(_ id: JobID) { apply(.endJob(id, .succeeded, at: wallTime)) }

    fileprivate mutating func grant(_ id: JobID, at revision: Revision) -> ApplyOutcome {
        let processes = plan(of: id).nodes.map { InSyncMember(node: $0, boot: .none) }
        let condition = Precondition(cluster: state.id, subject: .topology, revisions: [revision])
        let update = MaintenanceUpdate.grant(processes, at: wallTime)
        return apply(.updateJob(id, .maintenance(update)).expecting(condition))
    }

    /// Makes the handovers of each maintenance that waits, and grants it if it may be.
    mutating func serve() {
        for id in state.openMaintenances.filter({ $0.state == .waiting }).map(\.id) {
            for case .handOver(let request) in plan(of: id).steps {
                start(.failover(request), by: "maintenance")
                finish()
            }
            if plan(of: id).isGrantable { #expect(grant(id, at: state.revision) == .changed) }
        }
    }
}
