import ClusterEngine
import EmberCluster
import ShardReplication
import WireCodec

/// Nodes with the same founders never make two clusters, and a founding has the promise of every
/// founder. The first layout spreads each shard over the zones. A node that was removed stays out.
/// A later node becomes the primary of slots only after it has copied their keys.
final class FormingChecker: Checker {
    /// The cluster of each node that is more than blank, by the identity on its disk.
    private var homes: [Int: (node: NodeID, cluster: ClusterID)] = [:]
    private var removed: Set<NodeID> = []
    /// The nodes of the first layout, and those that have copied a primary's keys.
    private var holders: Set<NodeID> = []
    private var laidOut: Set<ClusterID> = []
    /// The latest revision of each cluster whose primaries were checked.
    private var checked: [ClusterID: Revision] = [:]
    /// The bus ports of the nodes that have each promise on their disks.
    private var promises: [FoundingAttempt: Set<UInt16>] = [:]

    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        guard world.plan.settings.forming.isOn else { return }
        switch action.change?.command.action {
        case .formation(.promise(let attempt)):
            promises[attempt, default: []].insert(node.address.busPort)
        case .formation(.decide(let attempt)):
            let promised = promises[attempt] ?? []
            let founders = world.plan.settings.forming.founders
            guard let missing = founders.first(where: { !promised.contains($0.busPort) }) else {
                return
            }
            world.fail(
                .unsafeForming, "a cluster is founded without the promise of \(missing.resp)")
        default: break
        }
        // Wiped founders could make a second cluster with it.
        if case .message(.request(_, .formation(let status, _)), _) = action, status.stage.isBlank,
            let id = node.identity?.node, removed.contains(id)
        {
            world.fail(
                .unsafeForming, "\(world.describe(node)) was removed, and calls itself blank")
        }
    }

    func dataStepped(_ node: SimNode, in world: World) {
        guard world.plan.settings.forming.isOn, let process = node.process,
            let id = node.identity?.node, !holders.contains(id),
            process.engine.state.role(of: id) == .replica, process.replicator.store.position != nil
        else { return }
        holders.insert(id)
    }

    func stepped(_ node: SimNode, in world: World) {
        guard world.plan.settings.forming.isOn, let engine = node.process?.engine else { return }
        let identity = engine.identity
        if identity.isFounder, identity.generation > 1 {
            removed.insert(identity.node)
            homes[node.index] = nil
        } else if removed.contains(identity.node) {
            world.fail(.unsafeForming, "\(world.describe(node)) was removed, and has joined again")
        } else if !identity.isFounder || !engine.state.isBlank {
            homes[node.index] = (identity.node, identity.cluster)
            checkOneCluster(node, identity.cluster, in: world)
        }
        checkLayout(engine.state, in: world)
        checkPrimaries(engine.state, in: world)
    }

    /// The replacement of a wiped node has no keys but those that it has copied.
    private func checkPrimaries(_ state: ClusterState, in world: World) {
        guard state.formation.isLaidOut, checked[state.id, default: 0] < state.revision else {
            return
        }
        checked[state.id] = state.revision
        for shard in Set(state.slots.runs.map(\.shard)).sorted() {
            guard let primary = state.shards[shard]?.primary, !holders.contains(primary),
                world.nodes.contains(where: { $0.identity?.node == primary })
            else { continue }
            world.fail(
                .unsafeForming,
                "\(primary.short) is the primary of \(shard) without a copy of its keys")
        }
    }

    private func checkOneCluster(_ node: SimNode, _ cluster: ClusterID, in world: World) {
        for other in world.nodes {
            guard let home = homes[other.index], home.cluster != cluster,
                other.identity?.node == home.node, other.identity?.cluster == home.cluster
            else { continue }
            world.fail(
                .unsafeForming,
                "\(world.describe(node)) and \(world.describe(other)) are in two clusters")
        }
    }

    private func checkLayout(_ state: ClusterState, in world: World) {
        guard state.formation.isLaidOut, laidOut.insert(state.id).inserted else { return }
        holders.formUnion(state.nodes.map(\.id))
        for shard in state.shards {
            let zones = ([shard.primary] + shard.replicas).compactMap { state.nodes[$0]?.zone }
            if Set(zones).count < zones.count {
                world.fail(
                    .layoutIgnoresZones,
                    "the members of shard \(shard.id) are in the zones \(zones)")
            }
        }
    }
}
