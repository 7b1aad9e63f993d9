package import ClusterEngine
package import EmberCluster
package import GossipProtocol

/// The three-level answer to "how is the cluster?", by the conditions of `/v1/cluster`.
package enum ClusterHealth: String, Hashable, Sendable, CaseIterable {
    /// Neither degraded nor failing.
    case healthy
    /// Not failing, but a node is not alive or is impaired, a shard lacks a replica or one is not
    /// in sync, a shard is on one of several hosts, a link is cut, a node is slow or locks clients
    /// out, a node is joining or waits for its role, or an import or an export has closed slots to
    /// writes.
    case degraded
    /// No leader is known, or there are two, or some slot has no owner, is not served, is closed to
    /// all commands, or is on a shard that takes no writes.
    case failing
}

/// The slots of one view, by how well they are served. It takes one step for each shard.
package struct SlotCoverage: Hashable, Sendable {
    /// The number of slots that are served, according to ``ClusterView/service(of:)``.
    package private(set) var served = 0
    package private(set) var suspect = 0
    package private(set) var dead = 0
    /// Shards that own at least one slot.
    package private(set) var shardCount = 0

    package init(_ view: ClusterView) {
        for shard in view.state.shards {
            let count = view.state.slots.count(of: shard.id)
            guard count > 0 else { continue }
            shardCount += 1
            switch view.service(of: shard) {
            case .alive: served += count
            case .suspect: suspect += count
            case .dead, .left: dead += count
            }
        }
    }
}

/// Counts of the cluster's slots, nodes and shards, from one view.
package struct ClusterSummary: Hashable, Sendable {
    package let health: ClusterHealth
    package let slotsAssigned: Int
    /// The number of slots that are served, according to ``ClusterView/service(of:)``.
    package let slotsServed: Int
    /// Those of ``slotsServed`` that an operation has closed to all commands.
    package let slotsClosed: Int
    package let slotsSuspect: Int
    package let slotsDead: Int
    /// The number of nodes in each state, indexed by the raw value of `MemberHealth`.
    package let nodesByHealth: [Int]
    /// Shards that own at least one slot.
    package let shardsWithSlots: Int
    /// The number of shards that own slots and are serving them, including those that are only
    /// suspected of having failed.
    package let servingShards: Int
    /// How many voters can fail without the loss of the quorum.
    package let failureTolerance: Int
    package let replicaCount: Int
    /// Replicas that lack a part of their primary's data, so that they could not take over.
    package let replicasBehind: [NodeID]
    /// The number of replicas that each shard should have; see ``Impact/wantedReplicaCount``.
    package let wantedReplicaCount: Int
    /// Shards with slots that have fewer replicas than ``wantedReplicaCount``.
    package let shardsLackingReplicas: [ShardID]
    /// Shards with slots and replicas whose members are all on one host. Empty if the cluster has
    /// no other host.
    package let shardsOnOneHost: [ShardID]
    /// The zone or host that has half of the votes without need; nil if there is none.
    package let voterConcentration: VoterConcentration?
    /// The live members for each `host:port` that more than one of them announces to clients.
    package let sharedClientAddresses: [String: [NodeID]]
    /// Shards that serve slots and refuse writes.
    package let readOnlyShards: [ShardID]

    package func nodeCount(_ health: MemberHealth) -> Int { nodesByHealth[Int(health.rawValue)] }

    package init(_ view: ClusterView) {
        let coverage = SlotCoverage(view)
        let owners = view.state.shards.filter { view.state.slots.hasSlots($0.id) }
        let readOnly = owners.filter { view.state.writeRefusal(of: $0) != nil }.map(\.id)
        var nodes = [Int](repeating: 0, count: MemberHealth.allCases.count)
        for node in view.state.nodes { nodes[Int(view.health(of: node.id).rawValue)] += 1 }
        slotsAssigned = view.state.slots.assignedCount
        slotsServed = coverage.served
        slotsClosed = view.closedSlotCount
        slotsSuspect = coverage.suspect
        slotsDead = coverage.dead
        readOnlyShards = readOnly
        nodesByHealth = nodes
        shardsWithSlots = coverage.shardCount
        servingShards = owners.count { view.service(of: $0).isPresent }
        let impact = Impact(in: view)
        failureTolerance = impact.failureTolerance
        wantedReplicaCount = impact.wantedReplicaCount
        shardsLackingReplicas = impact.shardsLackingReplicas
        shardsOnOneHost = impact.shardsOnOneHost
        voterConcentration = view.voterConcentration
        sharedClientAddresses = view.sharedClientAddresses
        replicaCount = view.state.shards.reduce(0) { $0 + $1.replicas.count }
        replicasBehind = view.state.shards.flatMap { shard in
            shard.replicas.filter { !view.isInSync($0, in: shard) }
        }
        if view.raft.leader == nil || view.condition.secondLeader != nil || slotsDead > 0
            || !readOnly.isEmpty || !view.state.slots.isComplete
            || view.state.closures.contains(where: { $0.mode == .all })
        {
            health = .failing
        } else if nodes[0] < view.state.nodes.count || !shardsLackingReplicas.isEmpty
            || view.state.seal != nil || !replicasBehind.isEmpty || !view.impairments.isEmpty
            || view.condition.notFormed != nil || !view.state.waitingNewcomers.isEmpty
            || !view.state.cutLinks.isEmpty || !shardsOnOneHost.isEmpty
            || !view.state.clientProblems.isEmpty || !view.state.closures.isEmpty
            || !sharedClientAddresses.isEmpty || voterConcentration != nil
        {
            health = .degraded
        } else {
            health = .healthy
        }
    }
}

extension ClusterView {
    /// The number of served slots that an operation has closed to all commands.
    fileprivate var closedSlotCount: Int {
        let closures = state.closures.filter { $0.mode == .all }
        guard !closures.isEmpty else { return 0 }
        let alive = Set(state.shards.filter { service(of: $0) == .alive }.map(\.id))
        let served = SlotSet(state.slots.runs.filter { alive.contains($0.shard) }.map(\.range))
        return closures.reduce(0) { $0 + served.intersection($1.slots).count }
    }

    /// The client addresses that several live members announce. A dead member does not count,
    /// because its replacement may use the same public address.
    fileprivate var sharedClientAddresses: [String: [NodeID]] {
        // Only separate client addresses can collide, because the log ensures that the addresses
        // for peers are unique.
        guard state.nodes.contains(where: { $0.clientAddress != .same }) else { return [:] }
        var members: [String: [NodeID]] = [:]
        for node in state.nodes where node.address != .none && health(of: node.id) == .alive {
            let addresses = [false, true].map { node.forClients.address(forTLS: $0).respAuthority }
            for address in Set(addresses) { members[address, default: []].append(node.id) }
        }
        return members.filter { $0.value.count > 1 }
    }
}

extension ClusterState {
    /// The members that have joined by themselves, and do not have their roles yet.
    var waitingNewcomers: [NodeID] { formation.newcomers.map(\.id).filter { nodes[$0] != nil } }
}
