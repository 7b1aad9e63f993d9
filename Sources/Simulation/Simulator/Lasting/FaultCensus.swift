import ClusterEngine
import ClusterService
import EmberCluster
import GossipProtocol
import RaftConsensus

/// The faults of one moment as the simulator knows them, beside the cluster's own view.
struct FaultCensus {
    /// What a fault has made of a node.
    enum Condition: Hashable {
        case dead, flapping
        case sick(Impairment.Cause)
    }

    let world: World
    /// Of the node that knows most. A node without a fault is preferred.
    let view: ClusterView
    let verdict: ClusterHealth
    let voterCount: Int
    /// Healthy nodes have no entry.
    let conditions: [NodeID: Condition]

    /// Nil if no node runs.
    init?(of world: World) {
        var conditions: [NodeID: Condition] = [:]
        for (_, fault) in world.activeFaults.sorted(by: { $0.key < $1.key }) {
            guard let (index, condition) = fault.action.condition,
                let id = world.nodes[index].identity?.node
            else { continue }
            conditions[id] = condition
        }
        let processes = world.nodes.compactMap(\.process)
        let healthy = processes.filter { conditions[$0.summary.identity.node] == nil }
        let observers = healthy.isEmpty ? processes : healthy
        guard
            let observer = observers.first(where: \.summary.isLeader)
                ?? observers.max(by: { $0.summary.applied < $1.summary.applied })
        else { return nil }
        self.world = world
        self.conditions = conditions
        view = observer.published.view
        verdict = ClusterSummary(view).health
        voterCount = view.raft.members.count(where: \.isVoter)
    }

    var state: ClusterState { view.state }

    // MARK: Nodes

    func isHealthy(_ id: NodeID) -> Bool { conditions[id] == nil }

    func sickness(of id: NodeID) -> Impairment.Cause? {
        if case .sick(let cause)? = conditions[id] { cause } else { nil }
    }

    /// Whether all nodes have the same fault.
    var isWidespread: Bool {
        conditions.count == world.nodes.count && Set(conditions.values).count == 1
    }

    /// The manual: "More than a third of the nodes are down, not counting one lost zone. No step is
    /// taken."
    var isMassFailure: Bool {
        let down = state.nodes.filter { !view.health(of: $0.id).isPresent && !isCovered($0.id) }
        let zoneSizes = Dictionary(grouping: down, by: \.zone).map { zone, nodes in
            nodes.count > 1 && nodes.count == state.nodes.count { $0.zone == zone }
                ? nodes.count : 0
        }
        let excused = zoneSizes.max() ?? 0
        return (down.count - excused) * 3 > state.nodes.count - excused
    }

    func isCovered(_ id: NodeID) -> Bool { state.nodesUnderMaintenance[id] != nil }

    /// Whether an operator has stopped the node in good order, and not started it yet.
    func isStopped(_ id: NodeID) -> Bool {
        world.activeFaults.values.contains { $0.action == index(of: id).map { .restart($0) } }
    }

    func isCut(_ first: NodeID, _ second: NodeID) -> Bool {
        guard let first = index(of: first), let second = index(of: second) else { return false }
        return world.network.isBlockedEitherWay(first, second)
    }

    func wasEverCut(_ first: NodeID, _ second: NodeID) -> Bool {
        guard let first = index(of: first), let second = index(of: second) else { return false }
        return world.network.wasEverBlocked(first, second)
    }

    private func index(of id: NodeID) -> Int? { world.nodes.firstIndex { $0.identity?.node == id } }

    // MARK: Shards

    var shards: [Shard] { world.autopilotRun.service.shards.compactMap { state.shards[$0.id] } }

    func members(of shard: Shard) -> [NodeID] { [shard.primary] + shard.replicas }

    func isServed(_ shard: Shard) -> Bool {
        world.autopilotRun.service.shards.contains {
            $0.id == shard.id && $0.isServed(at: world.time)
        }
    }

    /// The other nodes than the shard's primary whose routing says that they own its slots.
    func formerPrimariesClaiming(_ shard: Shard) -> [NodeID] {
        let slots = History.watchedSlots.filter { state.slots.owner(of: $0) == shard.id }
        return world.nodes.compactMap(\.process)
            .filter { slots.contains(where: $0.published.routing.isOwnedHere) }
            .map(\.summary.identity.node).filter { $0 != shard.primary && conditions[$0] != .dead }
    }

    /// The nodes that name another primary, and those that name none although they could.
    func nodesNotNamingPrimary(of shard: Shard) -> [NodeID] {
        world.nodes.compactMap(\.process?.published.view.lastKnown)
            .filter { own in
                own.condition.isIsolated || own.isStale
                    ? isHealthy(own.selfID) && !isCut(own.selfID, view.selfID)
                    : own.state.shards[shard.id]?.primary != shard.primary
            }
            .map(\.selfID).filter { state.nodes[$0] != nil && conditions[$0] != .dead }
    }

    /// The members that are in sync, and not dead.
    func copies(of shard: Shard) -> [NodeID] {
        members(of: shard).filter {
            conditions[$0] != .dead && ($0 == shard.primary || view.isInSync($0, in: shard))
        }
    }

    /// Whether a node could be a good replica of another one.
    func canFollow(_ id: NodeID, _ primary: NodeID) -> Bool {
        id != primary && isHealthy(id) && !isCut(id, primary)
    }

    func hasSpare(for primary: NodeID) -> Bool {
        state.nodes.contains { canFollow($0.id, primary) && state.isSpare($0.id) }
    }
}

extension FaultCensus: CustomStringConvertible {
    /// The verdict, and each shard with its members, the primary first. It has no times, so the
    /// trace shows it only when something has changed.
    var description: String {
        let leader = world.nodes.filter { $0.process?.summary.isLeader == true }.map(world.describe)
        let head =
            "\(verdict), \(voterCount) voters, leader \(leader.joined(separator: " and ")), "
            + "\(state.settings.durability)\(state.settings.requiresReplicas ? " (refuse)" : ""), "
            + "persistence \(world.storage.persistence.map { "\($0)" } ?? "none")"
        let lines = state.shards.map { shard in
            let service = isServed(shard) ? "" : " UNSERVED"
            let name = state.holdsKeys(shard.id) ? "shard \(shard.id.short)\(service)" : "spare"
            let members = members(of: shard).map { describe($0, in: shard) }
            let floor = shard.floor == .one ? "" : " (floor \(shard.floor))"
            return "\(name)\(floor): \(members.joined(separator: ", "))"
        }
        return ([head] + lines).joined(separator: " | ")
    }

    /// The true condition stands in brackets. The rest is what the cluster believes.
    private func describe(_ id: NodeID, in shard: Shard) -> String {
        var words = [world.describe(id)]
        if let condition = conditions[id] {
            words.append("[\(sickness(of: id).map { "\($0)" } ?? "\(condition)")]")
        }
        if isCut(id, shard.primary) { words.append("[cut]") }
        if !view.health(of: id).isPresent { words.append("down") }
        if id != shard.primary, !view.isInSync(id, in: shard) { words.append("behind") }
        if let impairment = state.impairments[id] {
            words.append("impaired=\(impairment.cause)")
            if impairment.isWidespread { words.append("widespread") }
        }
        return words.joined(separator: " ")
    }

    /// The steps and the blockers that an operator would see. No rule depends on them.
    var shownPlan: String {
        guard let spec = state.automation.spec, let index = index(of: view.selfID) else {
            return ""
        }
        let plan = ClusterPlan(
            for: spec, in: view, at: world.nodes[index].clock.now(at: world.time))
        let blockers = plan.blockers.map { "\($0.code.rawValue): \($0.message)" }
        return "steps \(plan.steps.map(\.reason)), blockers \(blockers)"
    }
}

extension Fault.Action {
    fileprivate var condition: (node: Int, FaultCensus.Condition)? {
        switch self {
        case .destroy(let node), .kill(let node), .crash(let node), .pause(let node): (node, .dead)
        case .restart(let node), .maintain(let node, .node, _): (node, .dead)
        case .recurring(.starve, let node, _): (node, .sick(.cpuStarved))
        case .recurring(_, let node, _): (node, .flapping)
        case .fillKeys(let node, _), .full(let node): (node, .sick(.diskFull))
        case .hangFlush(let node): (node, .sick(.fsyncOverdue))
        case .slowWrites(let node, _): (node, .sick(.diskSlow))
        case .lossy(let node, _): (node, .sick(.packetLoss))
        default: nil
        }
    }
}
