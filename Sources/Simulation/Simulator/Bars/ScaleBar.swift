// A large cluster of whole nodes without keys: three zones, a host for each node, shards of three,
// default settings and the autopilot. It forms, idles, grows by a tenth, and loses the zone of its
// leader.
//
// Only the checkers for leaders and leases watch, because the others compare whole states or logs
// after each step. Whatever this file asks while the cluster runs takes time linear in the nodes.

import ClusterEngine
import ClusterService
import EmberCluster
import RaftConsensus
import WireCodec

/// What a cluster of a given size costs, and how soon it recovers from the loss of a zone.
package struct ScaleBar: Sendable {
    /// A smaller cluster has no node outside the Raft group.
    package static let nodeCountRange = 12...BootstrapManifest.nodeLimit

    private let nodeCount: Int
    private let seed: UInt64

    package init(nodeCount: Int, seed: UInt64 = 1) {
        precondition(Self.nodeCountRange.contains(nodeCount), "\(nodeCount) nodes")
        self.nodeCount = nodeCount
        self.seed = seed
    }

    /// - Parameter progress: Receives a line for each phase, and for every ten simulated seconds.
    package func measure(progress: @escaping (String) -> Void = { _ in }) -> ScaleReport {
        let world = World(plan: plan, seed: seed)
        world.checkers = [LeaderChecker(), LeaseChecker()]
        defer { world.close() }
        let run = ScaleRun(world, progress: progress)
        var report = ScaleReport(nodeCount: nodeCount)
        do {
            report.forming = try run.form()
            try run.idle(into: &report)
            report.growing = try run.grow()
            try run.loseZone(into: &report)
        } catch {
            report.failure = error.text
        }
        return report
    }

    private var plan: Plan {
        var plan = Plan(nodeCount: nodeCount)
        plan.spareCount = max(ScaleRun.shardSize, nodeCount / 10)
        plan.settings.keepsEvents = true
        plan.hasWitness = true
        plan.synchronousShare = 0
        plan.promisingShare = 1_000
        let indexes = 0..<nodeCount + plan.spareCount
        let zones = AutopilotPlan.zoneNames
        plan.autopilot = AutopilotPlan(
            spec: ClusterSpec(replicasPerShard: ScaleRun.shardSize - 1),
            zones: indexes.map { zones[$0 % zones.count] }, hosts: indexes.map { "host-\($0)" })
        return plan
    }
}

/// The phases of a ``ScaleBar``. Times are in nanoseconds.
private final class ScaleRun {
    struct Failure: Error {
        let text: String
    }

    static let shardSize = 3
    private static let second: Int64 = 1_000_000_000
    /// The log is at rest after so long without an entry. Voters move after ten seconds.
    private static let restTime = 12 * second
    private static let idleTime = 30 * second

    private let world: World
    private let progress: (String) -> Void
    private var random: SplitMix64
    private var phase = ""
    private var nextProgress: Int64 = 0
    /// The nodes that run, in the order of their start.
    private var running: [SimNode] = []
    private var nodesByID: [NodeID: SimNode] = [:]

    init(_ world: World, progress: @escaping (String) -> Void) {
        self.world = world
        self.progress = progress
        random = world.streams.stream("workload")
    }

    // MARK: Phases

    /// One bootstrap request names all nodes.
    func form() throws(Failure) -> ScaleReport.Change {
        enter("forming")
        startNodes(upTo: world.plan.nodeCount)
        let first = running[0]
        try wait("the first node is ready") { first.process?.summary.nodeCount == 1 }
        world.cluster = first.identity?.cluster
        let manifest = BootstrapManifest(
            nodes: running.map { JoinTarget($0.address) }, replicasPerShard: Self.shardSize - 1,
            writesSpec: true)
        submit(.bootstrap(manifest))
        try wait("the bootstrap is complete") { isComplete }
        return try rest(since: 0, entry: 0)
    }

    func idle(into report: inout ScaleReport) throws(Failure) {
        enter("idle")
        let before = world.network.traffic
        let end = world.time + Self.idleTime
        try wait("the idle time is over") { world.time >= end }
        let connections = world.network.connectionCounts
        func load(of nodes: [SimNode]) -> ScaleReport.Load {
            func mean(_ value: (Int) -> Int) -> Int64 {
                Int64((nodes.reduce(0) { $0 + value($1.index) } + nodes.count / 2) / nodes.count)
            }
            let after = world.network.traffic
            let seconds = Self.idleTime / Self.second
            return ScaleReport.Load(
                messagesPerMinute: mean { after[$0].messageCount - before[$0].messageCount } * 60
                    / seconds,
                bytesPerSecond: mean { after[$0].byteCount - before[$0].byteCount }
                    / seconds,
                connectionCount: mean { connections[$0] })
        }
        let leader = try requireLeader()
        let group = leader.process?.summary.raftConfiguration
        let members: [RaftID?] = (group?.voters ?? []) + (group?.learners ?? [])
        report.ordinary = load(of: running.filter { !members.contains($0.identity?.raftID) })
        report.leader = load(of: [leader])
    }

    /// The nodes join as spares. Then the spec gets more shards, and the autopilot makes them.
    func grow() throws(Failure) -> ScaleReport.Change {
        enter("growing")
        let begin = world.time
        let entry = entryCount
        let count = world.nodes.count
        let former = running.count
        startNodes(upTo: count)
        for node in running[former...] { submit(.join(JoinTarget(node.address))) }
        try wait("all nodes have joined") { leader?.process?.summary.nodeCount == count }
        guard var spec = state?.automation.spec else { throw Failure(text: "there is no spec") }
        spec.shardCount = count / Self.shardSize
        world.propose(.automate(.specify(spec)), at: running[0])
        try wait("the new shards are complete") { isComplete }
        return try rest(since: begin, entry: entry)
    }

    /// The machines fall silent: no witness reports a death, and no kernel ends a connection. Their
    /// processes are stopped and not ended, so that ``LeaseChecker`` still counts their leases.
    func loseZone(into report: inout ScaleReport) throws(Failure) {
        enter("losing a zone")
        let zone = world.zone(of: try requireLeader())
        let begin = world.time
        let entry = entryCount
        for node in running where world.zone(of: node) == zone {
            node.isPaused = true
            world.network.unplug(node.index)
        }
        running.removeAll(where: \.isPaused)
        nodesByID = nodesByID.filter { !$0.value.isPaused }
        try wait("all shards serve", within: 60 * Self.second) { allShards(satisfy: isServed) }
        report.zoneLoss.duration = world.time - begin
        try wait("no shard waits for a lost replica", within: 60 * Self.second) {
            allShards { isServed($0) && $0.inSync.allSatisfy { nodesByID[$0.node] != nil } }
        }
        report.recoveryTime = world.time - begin
        report.zoneLoss.entryCount = entryCount - entry
        enter("done")
    }

    // MARK: Requests of the operator

    private func startNodes(upTo count: Int) {
        for node in world.nodes[running.count..<count] {
            world.start(node)
            running.append(node)
            if let id = node.identity?.node { nodesByID[id] = node }
        }
    }

    private func submit(_ kind: Job.Kind) {
        let job = world.makeJob(kind, at: running[0], using: &random)
        world.propose(.createJob(job), at: running[0])
    }

    // MARK: The state of the cluster

    private var leader: SimNode? {
        running.first { node in
            node.process.map { $0.summary.isLeader && $0.summary.identity.cluster == world.cluster }
                == true
        }
    }

    private func requireLeader() throws(Failure) -> SimNode {
        guard let leader else { throw Failure(text: "\(phase): there is no leader") }
        return leader
    }

    private var state: ClusterState? { leader?.process?.published.view.state }

    private var entryCount: Int64 { Int64(leader?.process?.summary.commitIndex.rawValue ?? 0) }

    /// Whether there is a leader, and the claim holds for all shards to which it has given slots.
    private func allShards(satisfy claim: (Shard) -> Bool) -> Bool {
        guard let state, state.slots.isComplete else { return false }
        return state.slots.runs.allSatisfy { state.shards[$0.shard].map(claim) == true }
    }

    private func isServed(_ shard: Shard) -> Bool {
        guard let node = nodesByID[shard.primary], let process = node.process else { return false }
        return process.serves(shard, at: node.clock.now(at: world.time))
    }

    /// Whether every node has the leader's topology, in which the nodes fill as many shards as they
    /// can, each shard is served and has all its copies, and no operation runs.
    private var isComplete: Bool {
        guard let state, state.nodes.count == running.count,
            state.jobs.allSatisfy(\.status.isEnded),
            running.allSatisfy({ $0.process?.summary.revision == state.revision })
        else { return false }
        return Set(state.slots.runs.map(\.shard)).count == running.count / Self.shardSize
            && allShards { isServed($0) && $0.inSync.count == Self.shardSize }
    }

    // MARK: Time

    /// Ends a phase that began at this time and entry, and has just reached its goal.
    private func rest(since begin: Int64, entry: Int64) throws(Failure) -> ScaleReport.Change {
        enter("resting")
        var end = world.time
        var lastEntry = entryCount
        var quietSince = world.time
        try wait("the log is at rest") {
            // The cluster also looks complete between two steps of the autopilot.
            if !isComplete { end = world.time }
            if entryCount != lastEntry {
                lastEntry = entryCount
                quietSince = world.time
            }
            return world.time - quietSince >= Self.restTime
        }
        guard isComplete else { throw Failure(text: "the cluster has not stayed complete") }
        guard Set(running.map { $0.process?.published.view.state.hash64 }).count == 1 else {
            throw Failure(text: "the nodes have different topologies at one revision")
        }
        return ScaleReport.Change(entryCount: lastEntry - entry, duration: end - begin)
    }

    /// - Parameter limit: By default a minute, and a second more for each node.
    private func wait(
        _ goal: String, within limit: Int64? = nil, until isDone: () -> Bool
    ) throws(Failure) {
        let limit = limit ?? Int64(60 + running.count) * Self.second
        let isReached = world.run(for: limit) {
            if world.time >= nextProgress { showProgress() }
            return isDone()
        }
        if let violation = world.violation {
            throw Failure(text: "\(phase): \(violation.rule): \(violation.message)")
        }
        guard isReached else {
            throw Failure(text: "\(phase): not within \(limit / Self.second) s: \(goal)")
        }
    }

    private func enter(_ phase: String) {
        self.phase = phase
        showProgress()
    }

    private func showProgress() {
        nextProgress = world.time + 10 * Self.second
        let summary = leader?.process?.summary
        progress(
            "\(phase) at \(world.time / Self.second) s: \(summary?.nodeCount ?? 0) members, "
                + "term \(summary?.term.rawValue ?? 0), \(entryCount) entries, "
                + "\(world.counters.events) events")
    }
}
