import ClusterEngine
import EmberCluster

/// Watches the slots that a restore closes to clients (see
/// "An operation can close slots to clients" in DataPath/DESIGN.md).
///
/// From the entry that confirms a closure until the slots open, no primary executes a command of a
/// client in them. No slot stays closed when the restore has succeeded.
final class ClosureChecker: Checker {
    /// Only its state is used. No node knows of an opening that this state lacks.
    private var log = LogReplay()

    func stepped(_ node: SimNode, in world: World) {
        guard world.plan.archive?.closesSlots == true || world.plan.losesShard,
            let process = node.process,
            process.summary.identity.cluster == world.cluster
        else { return }
        _ = log.advance(to: process)
    }

    func served(_ slot: HashSlot, by node: SimNode, in world: World) {
        guard let closure = log.state?.closures.first(where: { $0.slots.contains(slot) }),
            closure.isInForce
        else { return }
        world.fail(
            .slotClosureBroken,
            "n\(node.index) has served slot \(slot), which \(closure.id) has closed")
    }

    func finished(in world: World) {
        guard let closure = log.state?.closures.first else { return }
        world.fail(
            .slotClosureBroken, "the run is over, and the slots of \(closure.id) are still closed")
    }
}
