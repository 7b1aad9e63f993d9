import ClusterEngine
import EmberCluster
import RaftConsensus
import WireCodec

/// A node that has sealed itself for another cluster serves nobody until it is admitted. A member
/// that hears from a node that is removed for good notifies it, and ignores its message.
/// `autopilot.md` exempts those that the planner removes: if such a node "comes back, it joins as a
/// spare".
final class MembershipChecker: Checker {
    /// The senders that a node must notify, in this step, that they were removed.
    private var outcasts: [Int: PeerIdentity] = [:]

    func received(
        _ message: BusMessage, from peer: PeerIdentity, by node: SimNode, in world: World
    ) {
        guard let process = node.process, peer.cluster == process.summary.identity.cluster,
            process.present.hasTombstones, peer.timeline == process.present.timeline,
            let tombstone = process.engine.state.tombstones[peer.node], !tombstone.mayReturn,
            process.engine.state.nodes[peer.node] == nil, !process.logWriter.isAdopting
        else { return }
        // The sender was admitted again since. This node may learn that from the sender itself.
        if case .raft(let sender, _, _) = message, sender.rawValue > tombstone.revision { return }
        outcasts[node.index] = peer
    }

    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        guard case .message(.removed, let address) = action,
            address == outcasts[node.index]?.address
        else { return }
        outcasts[node.index] = nil
    }

    func stepped(_ node: SimNode, in world: World) {
        guard let process = node.process else { return }
        if let outcast = outcasts.removeValue(forKey: node.index) {
            world.fail(
                .removedNodeNotNotified,
                "\(world.describe(node)) hears \(outcast.node), which was removed, and does not "
                    + "notify it")
        }
        guard process.present.isSealed, let seal = process.engine.state.seal,
            process.summary.leaseDeadline > node.clock.now(at: world.time)
        else { return }
        world.fail(
            .sealedNodeServes, "\(world.describe(node)) may serve, and is sealed for \(seal.target)"
        )
    }

    func ended(_ node: SimNode, in world: World) { outcasts[node.index] = nil }
}
