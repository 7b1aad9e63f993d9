// Kills a node when a migration reaches a certain step. Kills at random times mostly meet the long
// steps.

import ClusterEngine
import EmberCluster
import Keyspace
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

/// The faults that wait for their moment. Of each kind, only the first one can strike.
struct Ambushes {
    var ofMoves: [Ambush] = []
    /// They wait for copies, with the nanoseconds until the victims are started again.
    var ofCopies: [(failure: CopyFailure, absence: Int64)] = []
    private var nextKillAfterWrite: Int64 = 0

    /// Whether a node may die after a write now. That happens every two seconds at most.
    fileprivate mutating func admitKillAfterWrite(at time: Int64) -> Bool {
        guard time >= nextKillAfterWrite else { return false }
        nextKillAfterWrite = time + 2_000_000_000
        return true
    }
}

/// Remembers what the mover of one process had done when it was last checked.
struct MoveTracker {
    private var lastTarget: NodeID?
    private var movedSlotCount = 0

    /// The target of the move, if the mover has reached the step.
    fileprivate mutating func target(
        at step: MoveStep, of mover: SlotMover<UnguardedPartitions, UnguardedBacklog>
    ) -> NodeID? {
        if let sender = mover.sender { lastTarget = sender.move.node }
        let hasMoved = mover.totals.slotCount > movedSlotCount
        movedSlotCount = mover.totals.slotCount
        let isReached = step == .moved ? hasMoved : mover.sender?.phase.step == step
        return isReached ? lastTarget : nil
    }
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
        guard plan.killsAfterWrites, !network.isHealed,
            node.process?.replicator.replicas.isEmpty == false,
            ambushes.admitKillAfterWrite(at: time)
        else { return }
        counters.ambushes += 1
        schedule(.ambushed(Fault(at: time, .kill(node.index), for: 500_000_000)), at: time)
    }

    /// The node has begun to flush keys. A cut at a random moment would hardly ever meet that.
    func cutOverwrite(at node: SimNode) {
        guard plan.disk.cutsOverwrites, counters.operations > 0, !network.isHealed,
            node.volume.keys.hasUnflushedOverwrite, faultRandom.chance(300),
            ambushes.admitKillAfterWrite(at: time)
        else { return }
        counters.ambushes += 1
        schedule(.ambushed(Fault(at: time, .crash(node.index), for: 500_000_000)), at: time)
    }

    /// The mover of the node may have reached the step that the first ambush waits for.
    func springAmbush(at node: SimNode, _ process: SimProcess) {
        guard let ambush = ambushes.ofMoves.first,
            let target = process.moves.target(at: ambush.step, of: process.mover)
        else { return }
        let victims =
            switch ambush.party {
            case .source: [node]
            case .target: nodes.filter { $0.isUp && $0.identity?.node == target }
            case .leader: Array(nodes.filter { $0.process?.present.isLeader == true }.prefix(1))
            case .everybody: nodes.filter(\.isUp)
            }
        guard !victims.isEmpty else { return }
        ambushes.ofMoves.removeFirst()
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
