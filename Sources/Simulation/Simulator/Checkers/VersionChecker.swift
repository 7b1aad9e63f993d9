import ClusterEngine
import EmberCluster
import WireCodec

/// Versions live together (see "Versions" in EmberCluster/DESIGN.md). No node is sent what its
/// binary cannot read. No node finds its cluster above the levels that its binary knows. That the
/// level rises in the end is a condition of convergence (`notConverged`).
final class VersionChecker: Checker {
    func refused(_ error: WireError, by node: SimNode, in world: World) {
        guard world.attacker == nil else { return }
        switch error.reason {
        case .unknownKind, .trailing, .unknownVersion:
            world.fail(.messageUnreadable, "n\(node.index) cannot read what it was sent: \(error)")
        default: break
        }
    }

    func decided(_ action: EngineAction, by node: SimNode, in world: World) {
        // Members that lie can have the level raised early.
        guard world.attacker == nil, case .log(.levelUnknown(let level)) = action else { return }
        world.fail(
            .featureLevelTooHigh, "n\(node.index) is below the level \(level.number) of its cluster"
        )
    }
}
