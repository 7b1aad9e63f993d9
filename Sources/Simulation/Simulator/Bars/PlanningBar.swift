// The planner is a pure function of one view, so this bar needs no engines. It is the only one that
// is measured in real time.

import ClusterEngine
import EmberCluster
import GossipProtocol
import RaftConsensus

/// The time of one plan for a large cluster, in the situations that give the planner most work.
package struct PlanningBar {
    private static let now = Instant.zero.advanced(by: .seconds(100_000))
    private static let wallTime: Int64 = 100_000_000

    /// Nine in ten nodes are in shards of three, one in each zone. The others are spares.
    private var state = ClusterState(id: ClusterID(high: 1, middle: 2, low: 3))
    private var reports = OrderedTable<MemberReport>()
    private var index: Revision = 0
    private let nodeCount: Int
    private let repetitions: Int
    private var shardCount: Int { nodeCount * 3 / 10 }

    /// - Parameter nodeCount: At least 10.
    package init(nodeCount: Int, repetitions: Int = 11) {
        self.repetitions = repetitions
        self.nodeCount = nodeCount
        (0..<nodeCount).forEach { addNode($0) }
        for (number, range) in BootstrapManifest.evenSplit(over: shardCount).enumerated() {
            formShard(number, range)
        }
    }

    /// - Parameter clock: Processor time, in seconds.
    package func measure(by clock: () -> Double) -> [Bar] {
        var usual = ClusterSpec(shardCount: shardCount, replicasPerShard: 2)
        usual.loadMode = .auto
        func measure(
            _ situation: String, of cluster: PlanningBar? = nil, skew: Double = 0,
            _ change: (inout ClusterSpec) -> Void = { _ in }
        ) -> Bar {
            var spec = usual
            change(&spec)
            return (cluster ?? self).measure(situation, spec, window(spec, skew: skew), by: clock)
        }
        var damaged = self
        for number in stride(from: 0, to: shardCount, by: 4) {
            let id = Self.members(ofShard: number)[1]
            damaged.reports[id] = MemberReport(id: id, health: .dead, since: .zero)
        }
        var withoutZone = self
        withoutZone.loseZone(usual)
        var restored = withoutZone
        restored.restoreZone()
        return [
            measure("converged"),
            measure("a quarter of the shards have lost a replica", of: damaged),
            measure("a zone is lost", of: withoutZone),
            measure("the zone is back, and the spares go", of: restored),
            measure("a tenth more shards") { $0.shardCount = shardCount * 11 / 10 },
            measure("half as many shards") { $0.shardCount = shardCount / 2 },
            measure("one replica fewer") { $0.replicasPerShard = 1 },
            measure("all primaries into one zone") { $0.preferredZones = ["a"] },
            measure("a Zipf load on all slots", skew: 1),
        ]
    }

    /// Times the work of the leader's loop: the medians of its window, and the plan.
    private func measure(
        _ situation: String, _ spec: ClusterSpec, _ window: LoadWindow, by clock: () -> Double
    ) -> Bar {
        var cluster = self
        cluster.apply(.automate(.specify(spec)))
        let view = cluster.view
        var stepCount = 0
        let times = (0..<repetitions).map { _ in
            let begin = clock()
            var readings = PlannerReadings()
            window.fill(&readings, at: Self.now)
            stepCount =
                ClusterPlan(for: spec, in: view, readings: readings, at: Self.now).steps.count
            return Int64((clock() - begin) * 1_000 + 0.5)
        }
        return Bar(
            name: "a plan for \(nodeCount) nodes, \(situation)",
            measured: times.quantile(permille: 500), limit: 100, unit: "ms",
            remark: "aim 20 ms; median of \(repetitions); \(stepCount) steps")
    }

    /// A full window in which every slot has load: all the same for a skew of 0, Zipf for 1.
    private func window(_ spec: ClusterSpec, skew: Double) -> LoadWindow {
        var weights = SlotWeights(zeroFor: .all)
        for slot in SlotSet.all.slots {
            let rank = slot.index * 7_919 % HashSlot.count
            weights[slot] = UInt64(500e6 / (1 + skew * Double(rank)))
        }
        var window = LoadWindow(for: spec)
        for age in (0...12).reversed() {
            window.record(weights, in: state, at: Self.now.advanced(by: window.interval * -age))
        }
        return window
    }

    // MARK: The cluster

    private static func id(_ number: Int) -> NodeID {
        NodeID(high: UInt64(number), middle: 0, low: 7)
    }

    /// The primary first. The zones take turns in having it.
    private static func members(ofShard number: Int) -> [NodeID] {
        (0..<3).map { id(3 * number + (number + $0) % 3) }
    }

    private mutating func apply(_ command: ClusterCommand) {
        index += 1
        if case .refused(let error) = state.apply(command, at: index) {
            preconditionFailure("\(command) is refused: \(error)")
        }
    }

    private mutating func addNode(_ number: Int) {
        let id = Self.id(number)
        let address = NodeAddress(host: "h\(number)", respPort: 1, httpPort: 2, busPort: 3)
        let admission = NodeAdmission(id: id, address: address, slots: SlotSet(), nonce: id.high)
        apply(.admitNode(admission))
        apply(.arriveNode(id, nonce: id.high))
        apply(.labelNode(id, zone: AutopilotPlan.zoneNames[number % 3]))
        reports[id] = MemberReport(id: id, since: .zero)
    }

    private mutating func formShard(_ number: Int, _ range: SlotRange) {
        let members = Self.members(ofShard: number)
        guard let shard = state.nodes[members[0]]?.shard else { return }
        for replica in members.dropFirst() { apply(.replicate(replica, shard, expecting: nil)) }
        let inSync = members.map { InSyncMember(node: $0, boot: .none) }.sorted()
        apply(.setInSync(shard, primarySince: state.shards[shard]?.primarySince ?? 0, inSync))
        apply(.assignSlots([SlotAssignment(shard: shard, slots: SlotSet([range]))]))
    }

    // MARK: A lost zone

    private var lostNodes: [NodeID] { stride(from: 2, to: nodeCount, by: 3).map(Self.id) }

    /// The nodes of the third zone die, and their shards fail over.
    private mutating func loseZone(_ spec: ClusterSpec) {
        apply(.automate(.specify(spec)))
        for id in lostNodes { reports[id] = MemberReport(id: id, health: .dead, since: .zero) }
        apply(.automate(.noteFailures(lostNodes, stopped: [], at: 0)))
        for shard in state.shards where reports[shard.primary]?.health == .dead {
            guard let heir = shard.replicas.first else { continue }
            let account = FailoverAccount(
                mode: .forced, cause: .leaseExpired, fence: .expired, candidates: [], beganAt: 0)
            let failover = Failover(
                shard: shard.id, primarySince: shard.primarySince,
                successor: NodeProcess(id: heir, boot: .none, place: .unknown),
                inSync: shard.inSync, account: account)
            apply(.failOver(failover))
        }
    }

    /// The living spares join shards, and the zone has been back for two repair waits.
    private mutating func restoreZone() {
        let spares = (shardCount * 3..<nodeCount).filter { $0 % 3 != 2 }.map(Self.id)
        for (spare, shard) in zip(spares, state.shards.filter { !$0.replicas.isEmpty }) {
            apply(.replicate(spare, shard.id, expecting: nil))
            let inSync = (shard.inSync + [InSyncMember(node: spare, boot: .none)]).sorted()
            apply(.setInSync(shard.id, primarySince: shard.primarySince, inSync))
        }
        for id in lostNodes { reports[id] = MemberReport(id: id, since: .zero) }
        apply(.automate(.noteFailures([], stopped: [], at: Self.wallTime - 120_000)))
    }

    private var view: ClusterView {
        let raft = RaftView(
            selfID: RaftID(1), role: .leader, term: Term(1), leader: RaftID(1),
            commit: LogIndex(index), applied: LogIndex(index), lastIndex: LogIndex(index),
            snapshotIndex: .zero, isJoint: false, members: [])
        var view = ClusterView(
            selfID: Self.id(0), selfAddress: .none, boot: .none, state: state, members: reports,
            raft: raft, gossip: GossipCounters(), localHealthScore: 0)
        view.wallMilliseconds = Self.wallTime
        return view
    }
}
