import ClusterEngine
import ClusterService
import DataPath
import EmberCluster

/// No two nodes hold the lease of one shard, and no two would serve one slot, at one true instant,
/// whatever their clocks show. A reply that had to wait leaves only from the primary that executed
/// its command, under a lease.
///
/// A node that a recovery has left behind is compared only with the nodes of its own log.
final class LeaseChecker: Checker {
    /// The slots that a node serves while its lease lasts.
    private struct Grant {
        let cluster: ClusterID
        let timeline: Timeline
        let shard: ShardID
        let slots: SlotSet
        let generation: UInt64
        var until: Instant

        func covers(_ other: Grant) -> Bool {
            cluster == other.cluster && timeline == other.timeline && shard == other.shard
                && slots == other.slots
        }
    }

    private var grants: [Int: Grant] = [:]

    func ended(_ node: SimNode, in world: World) { grants[node.index] = nil }

    func stepped(_ node: SimNode, in world: World) {
        guard let process = node.process else { return }
        let published = process.published
        let deadline = published.leaseDeadline
        let generation = published.serving.routingGeneration
        if var grant = grants[node.index], grant.generation == generation {
            let wasHeld = node.clock.now(at: world.time) < grant.until
            guard deadline != grant.until else { return }
            grant.until = deadline
            grants[node.index] = grant
            if !wasHeld { compare(node, in: world) }
            return
        }
        let state = published.view.state
        guard let own = state.nodes[process.summary.identity.node], state.seal == nil else {
            grants[node.index] = nil
            return
        }
        var paused = state.pausedSlots.reduce(SlotSet()) { $0.union($1.move.slots) }
        // Two nodes serve an open slot. ``OpenSlotChecker`` follows each of its keys.
        for open in state.openSlots { paused.insert(open.slot) }
        let grant = Grant(
            cluster: state.id, timeline: state.timeline, shard: own.shard,
            slots: state.slots(servedBy: own.id).subtracting(paused),
            generation: generation, until: deadline)
        let former = grants.updateValue(grant, forKey: node.index)
        // An overlap begins when one of two nodes gains something, and that node compares itself
        // with all others. Only a recovery can make two grants conflict that have not changed.
        let isContinued = former.map { $0.covers(grant) && isHeld($0, by: node, in: world) } == true
        if !isContinued || world.recovery.isOn { compare(node, in: world) }
    }

    func released(since revision: Revision, by node: SimNode, in world: World) {
        guard let process = node.process else { return }
        let state = process.published.view.state
        let shard = state.nodes[process.summary.identity.node].flatMap { state.shards[$0.shard] }
        let isHeld = node.clock.now(at: world.time) < process.published.leaseDeadline
        let lease = isHeld ? "with a lease" : "without a lease"
        // The next primary has the effects of a handover's last replies.
        let mayLeave = isHeld || process.published.effects.marks.handedOver > 0
        if !mayLeave || shard?.configEpoch != revision || state.seal != nil {
            world.fail(
                .heldReplyWithoutLease, "n\(node.index) lets a reply of \(revision) go, \(lease)")
        }
    }

    /// The process may have been stopped since it executed the command.
    func released(under lease: ReplyLease, by node: SimNode, in world: World) {
        let now = node.clock.now(at: world.time)
        guard let process = node.process, now >= lease.until,
            now >= process.published.leaseDeadline
        else { return }
        world.fail(.replyAfterLease, "n\(node.index) lets a reply go after its lease")
    }

    /// A thread may serve a slot with an older topology than the control plane's. Nobody else may
    /// have the slot by then.
    func served(_ slot: HashSlot, by node: SimNode, in world: World) {
        guard let state = node.process?.published.view.state else { return }
        for other in world.nodes where other !== node {
            guard let theirs = grants[other.index], theirs.cluster == state.id,
                theirs.slots.contains(slot), isHeld(theirs, by: other, in: world),
                !world.recovery.separates(
                    node, in: state.timeline, from: other, in: theirs.timeline)
            else { continue }
            world.fail(
                .leasesOverlap, "n\(node.index) serves slot \(slot), which n\(other.index) has")
        }
    }

    private func compare(_ node: SimNode, in world: World) {
        guard let grant = grants[node.index], isHeld(grant, by: node, in: world) else { return }
        for other in world.nodes where other !== node {
            guard let theirs = grants[other.index], theirs.cluster == grant.cluster,
                isHeld(theirs, by: other, in: world),
                !world.recovery.separates(
                    node, in: grant.timeline, from: other, in: theirs.timeline)
            else { continue }
            if theirs.shard == grant.shard {
                world.fail(
                    .leasesOverlap,
                    "n\(node.index) and n\(other.index) both hold the lease of \(grant.shard)")
            }
            let shared = theirs.slots.intersection(grant.slots)
            if !shared.isEmpty {
                world.fail(
                    .leasesOverlap, "n\(node.index) and n\(other.index) both serve \(shared)")
            }
        }
    }

    private func isHeld(_ grant: Grant, by node: SimNode, in world: World) -> Bool {
        node.clock.now(at: world.time) < grant.until
    }
}
