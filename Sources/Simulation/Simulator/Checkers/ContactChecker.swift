import ClusterEngine
import ClusterService
import DataPath
import EmberCluster
import GossipProtocol
import RaftConsensus
import WireCodec

/// A replica answers no read once it has lost contact with the cluster for `max_lag_ms`
/// (`consistency.md`). The time counts across its restarts.
final class ContactChecker: Checker {
    /// For drifting clocks, and for the messages that wait for a slow process, in nanoseconds.
    private static let tolerance: Int64 = 1_500_000_000

    /// When each node has last received a message from another one, by its number.
    private var heardTimes: [Int: Int64] = [:]
    /// The same times, by the nodes' ids.
    private var timesByID: [NodeID: Int64] = [:]

    func received(
        _ message: BusMessage, from peer: PeerIdentity, by node: SimNode, in world: World
    ) {
        note(world.time, at: node)
    }

    /// A sighting of the leader passes on the contact that its sender has, and adds none. It counts
    /// only at a node that has the entries which it names.
    func received(_ packet: GossipPacket, by node: SimNode, in world: World) {
        guard let sighting = packet.sighting, let senderTime = timesByID[packet.sender],
            let committed = node.process?.engine.commitIndex,
            committed.rawValue >= sighting.committed
        else { return }
        let time = min(senderTime, world.time - Int64(sighting.ageMilliseconds) * 1_000_000)
        note(max(time, heardTimes[node.index, default: 0]), at: node)
    }

    private func note(_ time: Int64, at node: SimNode) {
        heardTimes[node.index] = time
        if let id = node.process?.identity.node { timesByID[id] = time }
    }

    /// The only voter is a quorum by itself.
    func stepped(_ node: SimNode, in world: World) {
        guard let raft = node.process?.published.view.raft, raft.role == .leader,
            raft.members.count(where: \.isVoter) == 1
        else { return }
        note(world.time, at: node)
    }

    func executed(
        _ commands: [[[UInt8]]], on database: Database?, _ reply: [UInt8], since begin: Int64,
        by node: SimNode, in world: World
    ) {
        guard let process = node.process, process.gate.routing.isReplica,
            commands.contains(where: { $0[0].elementsEqual("GET".utf8) })
        else { return }
        let silence = world.time - heardTimes[node.index, default: 0]
        let limit = process.published.view.state.settings.lagMax.wholeNanoseconds
        guard silence > limit + Self.tolerance else { return }
        world.fail(
            .staleCopyRead,
            "n\(node.index) answers a read after \(silence / 1_000_000) ms without any message")
    }
}
