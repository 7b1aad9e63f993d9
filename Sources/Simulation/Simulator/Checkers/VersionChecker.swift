import ClusterEngine
import EmberCluster
import WireCodec

/// Versions live together (see "Versions" in EmberCluster/DESIGN.md). No node is sent what its
/// binary cannot read. No node finds its cluster above the levels that its binary knows. No file
/// has a format that a binary of the cluster's level cannot read. That the level rises in the end
/// is a condition of convergence (`notConverged`).
final class VersionChecker: Checker {
    /// Whether a member has applied the rise to the imaginary next level.
    private var hasRisen = false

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

    func stepped(_ node: SimNode, in world: World) {
        guard world.plan.startsOld, !hasRisen, let state = node.process?.engine.state else {
            return
        }
        // A spare that has not joined yet is alone in a cluster of its own highest level.
        hasRisen = state.featureLevel >= .upcoming && state.nodes.count > 1
    }

    /// An operator may start the former binary now.
    func ended(_ node: SimNode, in world: World) {
        guard world.plan.startsOld, world.attacker == nil, !hasRisen else { return }
        if !node.hadKeyDamage, world.members.contains(where: { $0 === node }) {
            // Byte 8 of a segment is its version.
            for (name, head) in node.volume.keys.heads(count: 9) where name.hasPrefix("keys-") {
                check(name, head.dropFirst(8).first, of: .keyLog, in: world)
            }
        }
        guard let run = world.storage.archive, run.damagedObjects.isEmpty else { return }
        // Byte 4 of an object is its version.
        for name in run.bucket.objects.names {
            check(name, run.bucket.objects[name]?.dropFirst(4).first, of: .archive, in: world)
        }
    }

    private func check(_ name: String, _ version: UInt8?, of known: FormatVersions, in world: World)
    {
        guard let version, Int(version) == known.newest + 1 else { return }
        world.fail(.formatAboveLevel, "\(name) has version \(version) before the level has risen")
    }
}
