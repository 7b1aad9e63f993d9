// Kills a node when a migration reaches a certain step. Kills at random times mostly meet the long
// steps.

import ClusterEngine
import EmberCluster
import ShardReplication
import SlotMigration

/// The steps of a batch of slots on its way to another shard, in their order.
package enum MoveStep: String, Hashable, Sendable, CaseIterable {
    case copying, securing, pausing, draining, finishing, complete
    /// The log has given the slots to the target.
    case moved
}

/// The victim of an ambush. Schedules use the raw values.
package enum MoveParty: String, Hashable, Sendable, CaseIterable {
    case source, target, leader
    /// All machines lose power.
    case everybody

    /// Those that are one process.
    package static let processes = [source, target, leader]
}

/// Waits for the next migration.
struct Ambush {
    let step: MoveStep
    let party: MoveParty
    /// Nanoseconds until the killed node is started again.
    let absence: Int64
}

extension SlotSender.Phase {
    /// Nil while the cut-over has to wait.
    fileprivate var step: MoveStep? {
        switch self {
        case .copying: .copying
        case .securing: .securing
        case .ready: nil
        case .pausing: .pausing
        case .draining: .draining
        case .finishing: .finishing
        case .complete: .complete
        }
    }
}

extension World {
    /// The node has acknowledged a write, whose effect is on its way to the replicas.
    func killAfterWrite(_ node: SimNode) {
        guard plan.killsAfterWrites, !isHealed, time >= nextKillAfterWrite,
            node.process?.replicator.replicas.isEmpty == false
        else { return }
        nextKillAfterWrite = time + 2_000_000_000
        counters.ambushes += 1
        schedule(.ambushed(Fault(at: time, .kill(node.index), for: 500_000_000)), at: time)
    }

    /// The mover of the node may have reached the step that the first ambush waits for.
    func springAmbush(at node: SimNode, _ process: SimProcess) {
        guard let ambush = ambushes.first else { return }
        let (mover, last) = (process.mover, process.lastTarget)
        if let sender = mover.sender { process.lastTarget = sender.move.node }
        let count = mover.totals.slotCount
        let hasMoved = count > process.movedSlotCount
        process.movedSlotCount = count
        let isReached =
            ambush.step == .moved ? hasMoved : mover.sender?.phase.step == ambush.step
        guard isReached, let target = mover.sender?.move.node ?? last else { return }
        let victims =
            switch ambush.party {
            case .source: [node]
            case .target: nodes.filter { $0.isUp && $0.identity?.node == target }
            case .leader: Array(nodes.filter { $0.process?.engine.isLeader == true }.prefix(1))
            case .everybody: nodes.filter(\.isUp)
            }
        guard !victims.isEmpty else { return }
        ambushes.removeFirst()
        counters.ambushes += 1
        log.add(.fault, node: node.index, at: time, UInt64(victims[0].index)) {
            "ambush: \(ambush.party) at \(ambush.step)"
        }
        for index in victims.map(\.index) {
            let action: Fault.Action = ambush.party == .everybody ? .crash(index) : .kill(index)
            // The caller still needs the process.
            schedule(.ambushed(Fault(at: time, action, for: ambush.absence)), at: time)
        }
    }
}
