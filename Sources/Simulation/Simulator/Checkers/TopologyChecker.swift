import ClusterEngine
import EmberCluster
import GossipProtocol

/// The topology that a node shows never gets older, unless it moves to another cluster or is let
/// into its own anew. One revision has one content everywhere, and no node says otherwise, unless
/// the run has misled that node or the one that it speaks of.
final class TopologyChecker: Checker {
    private struct Version: Hashable {
        let log: LogName
        let revision: Revision
    }

    /// Everything that the revision counts the changes of. It is compared as a value, so that a
    /// fault in the product's hash cannot hide a difference.
    private struct Content: Equatable {
        let nodes: OrderedTable<ClusterNode>
        let shards: [Shard]
        let slots: SlotMap

        init(_ state: ClusterState) {
            nodes = state.nodes
            slots = state.slots
            shards = state.shards.map { shard in
                // Clients do not see these two, so they change without the revision.
                var shard = shard
                shard.primarySince = 0
                shard.inSync = []
                shard.floor = .one
                return shard
            }
        }
    }

    private var contents: [Version: Content] = [:]
    private var shown: [Int: (generation: UInt64, version: Version)] = [:]
    private var misled: Set<NodeID> = []

    func ended(_ node: SimNode, in world: World) { shown[node.index] = nil }

    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        if node.isMisled, let id = node.identity?.node { misled.insert(id) }
        guard case .log(.topologyDiffers(let other, let hint)) = action,
            let own = node.identity?.node, misled.isDisjoint(with: [own, other])
        else { return }
        world.fail(
            .falseTopologyAlarm,
            "n\(node.index) says that \(other) has another topology at \(hint.revision)")
    }

    func stepped(_ node: SimNode, in world: World) {
        guard let process = node.process, !node.isMisled else { return }
        let generation = process.summary.identity.generation
        let version = Version(
            log: process.summary.log, revision: process.summary.revision)
        let last = shown[node.index]
        guard version != last?.version else { return }
        shown[node.index] = (generation, version)
        if let last, last.generation == generation, last.version.revision > version.revision {
            world.fail(
                .topologyGoesBack,
                "n\(node.index) goes back from \(last.version.revision) to \(version.revision)")
        }
        let content = Content(process.engine.state)
        if let other = contents[version], other != content {
            world.fail(
                .topologiesDiffer, "n\(node.index) has another topology at \(version.revision)")
        }
        contents[version] = content
    }
}
