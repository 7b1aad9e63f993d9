@testable import ClusterEngine
@testable import EmberCluster
import GossipProtocol
import RaftConsensus
import TestKit
import Testing

/// A cluster as the planner sees it, without engines. Steps go through the real log, and their
/// operations end when the test says so. A node is named by its number, from 0 on.
struct PlannedCluster {
    var state = ClusterState(id: ClusterID(high: 1, middle: 2, low: 3))
    var readings = PlannerReadings()
    /// The first one leads.
    var voters: [Int] = []
    private(set) var now = Instant.zero.advanced(by: .seconds(100_000))
    /// The steps that were taken, oldest first.
    private(set) var taken: [ClusterPlan.Step] = []
    private var reports = OrderedTable<MemberReport>()
    private var index: Revision = 0
    private var nodeCount = 0

    /// The number is the id's `middle`. It is also in the digits that messages show.
    static func id(_ number: Int) -> NodeID {
        NodeID(high: UInt64(number) << 32, middle: UInt64(number), low: 7)
    }

    /// - Parameters:
    ///   - shards: A word for each shard, with a letter for the zone of each member, the primary
    ///     first: "ab bc ca". The slots are split evenly.
    ///   - spares: A letter for the zone of each.
    init(_ shards: String, spares: String = "", _ spec: ClusterSpec) {
        let words = shards.split(separator: " ")
        var assignments: [SlotAssignment] = []
        for (word, range) in zip(words, BootstrapManifest.evenSplit(over: words.count)) {
            let members = word.map { addSpare(in: $0) }
            let shard = shard(of: members[0]).id
            for replica in members.dropFirst() {
                apply(.replicate(Self.id(replica), shard, expecting: nil))
            }
            synchronize(shard)
            assignments.append(SlotAssignment(shard: shard, slots: SlotSet([range])))
        }
        apply(.assignSlots(assignments))
        for zone in spares { addSpare(in: zone) }
        self.spec = spec
    }

    // MARK: Queries

    var spec: ClusterSpec {
        get { state.automation.spec ?? ClusterSpec(replicasPerShard: 0) }
        set { apply(.automate(.specify(newValue))) }
    }

    var wallTime: Int64 { Instant.zero.duration(to: now).wholeMilliseconds }

    /// That of a leader which is no member, so that any member can be down.
    var view: ClusterView {
        let members = voters.compactMap { state.nodes[Self.id($0)] }.map {
            RaftView.Member(id: RaftID($0.raftID), isVoter: true, match: nil, lastContact: nil)
        }
        let raft = RaftView(
            selfID: RaftID(1), role: .leader, term: Term(1), leader: members.first?.id,
            commit: LogIndex(index), applied: LogIndex(index), lastIndex: LogIndex(index),
            snapshotIndex: .zero, isJoint: false, members: members)
        var view = ClusterView(
            selfID: Self.id(1 << 20), selfAddress: .none, boot: .none, state: state,
            members: reports, raft: raft, gossip: GossipCounters(), localHealthScore: 0)
        view.wallMilliseconds = wallTime
        return view
    }

    var plan: ClusterPlan { ClusterPlan(for: spec, in: view, readings: readings, at: now) }
    var blockers: [ClusterPlan.Blocker.Code] { plan.lastingBlockers.map(\.code) }
    var servingShards: [Shard] { state.shards.filter { !state.slots.slots(of: $0.id).isEmpty } }

    /// The zones of the members of each shard with slots, all sorted: "ab ac bc".
    var shape: String {
        servingShards.map { ([$0.primary] + $0.replicas).map(zone).sorted().joined() }.sorted()
            .joined(separator: " ")
    }

    /// The zones of their primaries, sorted.
    var primaryZones: String { servingShards.map { zone(of: $0.primary) }.sorted().joined() }

    /// The taken steps, such as "add 6", "hand over 3" and "move".
    var history: [String] {
        taken.map { step in
            switch step.job {
            case .membership(let change): "\(change.action) \(change.node.middle)"
            case .failover(let request): "hand over \(request.successor?.middle ?? 0)"
            default: "move"
            }
        }
    }

    func zone(of node: NodeID) -> String { state.nodes[node]?.zone ?? "" }

    func shard(of number: Int) -> Shard {
        guard let shard = state.nodes[Self.id(number)].flatMap({ state.shards[$0.shard] }) else {
            preconditionFailure("node \(number) is no member")
        }
        return shard
    }

    /// The members that are up and in sync.
    func copyCount(of shard: Shard) -> Int { shard.inSync.count { isUp($0.node) } }

    /// Whether the loss of one host would stop the shard's writes.
    func dependsOnOneHost(_ shard: Shard) -> Bool {
        let hosts = ([shard.primary] + shard.replicas).compactMap { state.nodes[$0]?.host }
        let floor = state.requiresReplica(shard) ? 2 : 1
        return hosts.contains { lost in hosts.count { $0 != lost } < floor }
    }

    private func isUp(_ node: NodeID) -> Bool { reports[node]?.health == .alive }

    // MARK: What happens to it

    @discardableResult
    mutating func apply(_ command: ClusterCommand) -> ApplyOutcome {
        index += 1
        return state.apply(command, at: index)
    }

    /// Each node has a host of its own, and has been up for long.
    @discardableResult
    mutating func addSpare(in zone: Character) -> Int {
        let id = Self.id(nodeCount)
        let address = NodeAddress(host: "h\(nodeCount)", respPort: 1, httpPort: 2, busPort: 3)
        let admission = NodeAdmission(id: id, address: address, slots: SlotSet(), nonce: id.high)
        index += 1
        _ = state.apply(.addNode(admission), at: index)
        apply(.labelNode(id, zone: String(zone)))
        reports[id] = MemberReport(id: id, since: .zero)
        nodeCount += 1
        return nodeCount - 1
    }

    mutating func describe(_ number: Int, _ change: (inout NodeDescription) -> Void) {
        var description = NodeDescription()
        change(&description)
        apply(.describeNode(Self.id(number), description))
    }

    /// Puts the nodes on hosts, with one character for each node. Spaces are skipped.
    mutating func assignHosts(_ hosts: String) {
        for (number, host) in hosts.filter({ $0 != " " }).enumerated() {
            describe(number) { $0.host = "m\(host)" }
        }
    }

    mutating func useSync() {
        #expect(apply(.configure(SettingsChange(\.durability, .sync))) == .changed)
    }

    /// Gives the cluster the durability of a new one.
    mutating func useFloors() {
        apply(.raiseLevel(.eighth, seen: .max))
        apply(.configure(SettingsChange(founding: .sync)))
        for shard in state.shards {
            guard let pending = state.pendingSwitch(of: shard.id) else { continue }
            apply(.automate(.confirmSwitch(pending, primarySince: shard.primarySince)))
        }
    }

    /// Starts a planned failover to the node, as an operator.
    mutating func promote(_ number: Int) {
        let shard = shard(of: number).id
        start(.failover(FailoverRequest(shard: shard, successor: Self.id(number), mode: .graceful)))
    }

    /// A replica takes over from a primary. The log goes on listing the node as in sync.
    mutating func kill(_ number: Int) {
        let id = Self.id(number)
        let shard = shard(of: number)
        reports[id] = MemberReport(id: id, health: .dead, since: now)
        if shard.primary == id, let heir = shard.inSync.first(where: { isUp($0.node) }) {
            failOver(shard.id, to: heir.node, .leaseExpired)
        }
        noteFailures()
    }

    /// A replica or a spare exits cleanly.
    mutating func stop(_ number: Int) {
        reports[Self.id(number)] = MemberReport(id: Self.id(number), health: .left, since: now)
        noteFailures()
    }

    /// - Parameter boot: Another one than that of the log is a process that may have no keys.
    mutating func revive(_ number: Int, boot: Boot = .none) {
        reports[Self.id(number)] = MemberReport(id: Self.id(number), boot: boot, since: now)
        noteFailures()
    }

    /// - Parameter cause: Nil ends the impairment.
    mutating func impair(_ number: Int, _ cause: Impairment.Cause?, isWidespread: Bool = false) {
        var impairment = cause.map { Impairment(of: Self.id(number), $0, noticedAt: wallTime) }
        impairment?.isWidespread = isWidespread
        state.impairments[Self.id(number)] = impairment
        if cause == .outOfSync || cause == .primaryLostKeys { synchronize(shard(of: number).id) }
        noteFailures()
    }

    mutating func cut(_ one: Int, from other: Int) {
        let link = CutLink(Self.id(one), Self.id(other))
        state.cutLinks[link] = link
    }

    private mutating func noteFailures() {
        if let update = view.failureUpdate(at: now) { apply(update) }
    }

    mutating func wait(seconds: Int) {
        now = now.advanced(by: .seconds(seconds))
        noteFailures()
    }

    /// Starts a job, as a client by default.
    @discardableResult
    mutating func start(
        _ kind: Job.Kind, by author: String = "rest:test", for purpose: Job.Purpose? = nil
    ) -> ApplyOutcome {
        var job = Job(
            id: JobID(high: index, low: 0), kind: kind, createdAt: wallTime, createdBy: author)
        job.purpose = purpose
        return apply(.createJob(job))
    }

    /// Takes the step that the autopilot would take, and checks what no step may do.
    ///
    /// - Returns: Whether there was one.
    @discardableResult
    mutating func step() -> Bool {
        let due = plan.steps.first { $0.isReady && state.isAutomatic($0.goal, by: spec) }
        guard let due else { return false }
        let before = servingShards.map { (id: $0.id, copyCount: copyCount(of: $0)) }
        let dependent = servingShards.filter(dependsOnOneHost).map(\.id)
        let outcome = start(
            due.job, by: Job.Creator.autopilot.text, for: .step(due.goal, reason: due.reason))
        taken.append(due)
        guard case .job = outcome else {
            Issue.record("the log answers \(outcome) after \(history)")
            return false
        }
        for (id, count) in before {
            let left = state.shards[id].map(copyCount) ?? 0
            let mayExchange =
                dependent.contains(id)
                && (!state.settings.requiresReplicas || spec.replicasPerShard > 1)
            let needed = spec.replicasPerShard + (mayExchange ? 0 : 1)
            #expect(left >= min(count, needed), "after \(history)")
        }
        return true
    }

    /// Ends the operations under way but plans and maintenances. All replicas that are up catch up.
    mutating func finish(as status: Job.Status = .succeeded) {
        for shard in state.shards where !shard.replicas.isEmpty { synchronize(shard.id) }
        for job in state.jobs where job.status == .running {
            switch job.kind {
            case .plan, .maintenance, .shardRecovery, .archive: continue
            case .failover(let request) where status == .succeeded:
                if let successor = request.successor {
                    failOver(request.shard, to: successor, .requested)
                }
            case .migration(let plan) where status == .succeeded:
                for move in plan.moves { state.slots.assign(move.slots, to: move.target) }
            default: break
            }
            apply(.endJob(job.id, status, at: wallTime))
        }
    }

    /// Takes all steps that are ready and ends their operations, until none is left.
    mutating func run() {
        for _ in 0..<40 {
            finish()
            guard step() else { return }
            guard (0..<100).contains(where: { _ in !step() }) else { break }
        }
        Issue.record("the planner does not rest: \(history.suffix(20))")
    }

    private mutating func synchronize(_ id: ShardID) {
        guard let shard = state.shards[id], isUp(shard.primary) else { return }
        let members = ([shard.primary] + shard.replicas)
            .filter { isUp($0) || shard.isInSync(anyOf: [$0]) }
            .filter { state.impairments[$0]?.cause != .outOfSync && !state.holdsLostKeys($0) }
            .map { InSyncMember(node: $0, boot: .none) }
        apply(.setInSync(id, primarySince: shard.primarySince, members.sorted()))
    }

    private mutating func failOver(
        _ id: ShardID, to successor: NodeID, _ cause: FailoverAccount.Cause
    ) {
        guard let shard = state.shards[id] else { return }
        let account = FailoverAccount(
            mode: .forced, cause: cause, fence: .expired, candidates: [], beganAt: wallTime)
        let failover = Failover(
            shard: id, primarySince: shard.primarySince,
            successor: NodeProcess(id: successor, boot: .none, place: .unknown),
            inSync: shard.inSync, account: account)
        #expect(apply(.failOver(failover)) == .changed)
    }
}
