// The plans of runs whose faults last to the end (see "Impaired members" in
// ClusterEngine/DESIGN.md). The cluster is converged when they begin, and no operator helps it.

import ClusterEngine
import EmberCluster

/// How a run with lasting faults is checked, beside the usual rules of safety.
enum LastingMode: Equatable, Sendable {
    /// ``LastingFaultChecker`` compares the cluster with the faults.
    case judged
    /// The same checker compares it with the links that are cut (see "A second route" in
    /// ClusterEngine/DESIGN.md).
    case cutLinks
    /// The same checker applies ``EvictionRules``, with this limit in seconds.
    case evictions(outageLimit: Int64)
    /// ``StallChecker`` expects that nodes which stall only make the cluster slow (see
    /// "Timeouts follow the machines" in ClusterEngine/DESIGN.md).
    case stalls
    /// ``FloorChecker`` expects that a shard with a floor of two outlives a machine.
    case lostMachine
    /// ``LastingFaultChecker`` applies ``LostZoneRules``. In some runs another node fails too.
    case lostZone(isAlone: Bool)
    /// The run is repeated as ``baseline``, and the results are compared.
    case compared
    /// The cluster has its spec, but no node runs the autopilot.
    case baseline
}

extension Plan {
    var lasting: LastingMode? { autopilot?.lasting }

    private static let second: Int64 = 1_000_000_000

    private static let lastingLayouts: [(shards: Int, replicas: Int, spares: Int)] = [
        (1, 1, 1), (1, 1, 1), (1, 1, 1), (1, 1, 2), (1, 2, 0), (1, 2, 2), (2, 1, 1), (2, 1, 1),
        (3, 1, 0), (3, 1, 1),
    ]

    static func lastingFaults(_ mode: LastingMode, _ random: inout SplitMix64) -> Plan {
        var plan = converged(random.pick(lastingLayouts), mode, &random)
        plan.addLastingFaults(&random)
        return plan
    }

    /// A cluster without faults yet. The primaries are the first nodes. The spares follow, and then
    /// the replicas.
    static func converged(
        _ layout: (shards: Int, replicas: Int, spares: Int), _ mode: LastingMode,
        _ random: inout SplitMix64
    ) -> Plan {
        var plan = varied(nodeCount: layout.shards, &random)
        plan.drawReplicas(&random)
        plan.replicaCount = layout.shards * layout.replicas
        plan.spareCount = layout.spares + plan.replicaCount
        plan.promisingShare = 500
        plan.hasWitness = random.chance(700)
        plan.makeOrdinary()

        var spec = ClusterSpec(shardCount: nil, replicasPerShard: layout.replicas)
        // The longest wait outlasts the returns of a flapping node.
        spec.repairWait = .seconds(random.pick([3, 6, 15]))
        spec.loadMode = .off
        // The planner needs a reason to give a shard back. With three shards, it spreads them.
        if random.chance(600) {
            spec.preferredZones = Array(AutopilotPlan.zoneNames.prefix(layout.shards))
        }
        let spares = (0..<layout.spares).map { 2 + $0 }
        let replicas = (0..<plan.replicaCount).map { $0 % layout.shards + $0 / layout.shards + 1 }
        let numbers = Array(0..<layout.shards) + spares + replicas
        plan.autopilot = AutopilotPlan(
            spec: spec, zones: numbers.map { AutopilotPlan.zoneNames[$0 % 3] },
            hosts: numbers.indices.map { "host\($0)" }, lasting: mode, hasEqualShards: true)
        return plan
    }

    /// A node without a fault must be healthy beyond doubt. The load is light, because the run is
    /// long.
    private mutating func makeOrdinary() {
        network.loss = min(network.loss, 3)
        network.corruption = min(network.corruption, 1)
        settings.raft = EngineSettings().raft
        keyDiskByteCount = 64 << 20
        backlogByteLimit = 1 << 20
        connectionRoom = 200_000
        clients.data = 2
        clients.thinkTime = 200_000_000
        workload.largeUnitByteLimit = 2_000
        invariantInterval = 64
    }

    private mutating func addLastingFaults(_ random: inout SplitMix64) {
        let all = nodeCount + spareCount
        let firstReplica = all - replicaCount
        let leader = random.below(all)
        var at = 2 * Self.second + Int64(random.below(2_000)) * 1_000_000
        faultDuration = 50 * Self.second
        switch random.below(10) {
        case 0:
            keepingShare = 1_000
            let latency = random.pick([100_000, 150_000])
            for node in 0..<all { schedule.add(Fault(at: at, .slowWrites(node, latency))) }
        case 1:
            schedule.add(Fault(at: at, .split(1, 1 << UInt64(firstReplica))))
        default:
            let victim = random.chance(400) ? random.below(nodeCount) : random.below(all)
            addLastingFault(of: victim, at: at, &random)
            // A majority stays healthy. The second victim is no spare: it would hold keys only in
            // the run with the autopilot, which could not have known better.
            guard all >= 5, random.chance(400) else { break }
            let members = Array(0..<nodeCount) + Array(firstReplica..<all)
            at += Int64(random.below(random.pick([2_000, 20_000]))) * 1_000_000
            addLastingFault(of: random.pick(members.filter { $0 != victim }), at: at, &random)
        }
        schedule.add(Fault(at: 0, .transfer(leader)))
        faultDuration += at
    }

    private mutating func addLastingFault(of node: Int, at: Int64, _ random: inout SplitMix64) {
        let absence = 3_000 + random.below(2_000)
        let action: Fault.Action = random.pick([
            .destroy(node), .fillKeys(node, leaving: 0), .hangFlush(node),
            .slowWrites(node, random.pick([100_000, 100_000, 300_000, 1_000_000])),
            .recurring(.starve, node, milliseconds: 400),
            .recurring(random.pick([.flap, .flap, .crashLoop]), node, milliseconds: absence),
            .lossy(node, random.pick([300, 300, 400])),
        ])
        schedule.add(Fault(at: at, action))
        switch action {
        case .fillKeys:
            keepingShare = 1_000
            // Another program may take the reserve of the Raft log too.
            if random.chance(300) { schedule.add(Fault(at: at, .full(node))) }
        case .hangFlush, .slowWrites: keepingShare = 1_000
        // Five failovers block the sixth.
        case .recurring(let kind, _, _) where kind != .starve: faultDuration = 90 * Self.second
        default: break
        }
    }
}
