// Serve, MOVED or ASK (Redis Cluster specification, "Redirection and resharding").
//
// The server shares the rules for open slots, in `OpenSlotVerdict`. It reads the owners of slots
// from a precomputed table, `RoutingSnapshot`, which a test compares with `route`.

/// What a node does with a command for the keys of one slot.
public enum SlotRoute: Hashable, Sendable {
    /// Execute the command.
    case serve
    /// Reply `MOVED`: the node at this address owns the slot.
    case moved(to: NodeAddress)
    /// Reply `ASK`: the slot is migrating to the node at this address, and the keys are not here.
    case ask(NodeAddress)
    /// Reply `TRYAGAIN`, or hold the command and route it again later. Its keys may be divided
    /// between two nodes, or the slot is paused while its owner changes.
    case tryAgain
    /// Reply `CLUSTERDOWN`: no node owns the slot.
    case unassigned
}

/// How many of a command's keys a node has. A key that the command names twice counts once.
public struct KeyPresence: Hashable, Sendable {
    /// The number of keys that exist in the node's store.
    public let present: Int
    /// The number of keys that do not.
    public let missing: Int

    /// Neither number may be negative.
    public init(present: Int, missing: Int) {
        precondition(min(present, missing) >= 0, "\(present) keys present, \(missing) missing")
        self.present = present
        self.missing = missing
    }
}

extension ClusterState {
    /// Decides whether a node executes a command or redirects the client. It is a pure function.
    ///
    /// Replicas redirect to their primary. The answer is only as current as this state: a primary
    /// that is cut off from the cluster does not see that it was replaced. A server therefore also
    /// needs a lease or another form of fencing before it serves.
    ///
    /// - Parameters:
    ///   - slot: The slot of all keys of the command.
    ///   - node: The node that has received the command.
    ///   - keys: Evaluated only if the slot is one of ``openSlots``, so other commands need no
    ///     extra lookup. The keys must not move until the command has been executed.
    ///   - isAsking: Whether the client has sent `ASKING` just before the command.
    public func route(
        _ slot: HashSlot, at node: NodeID, keys: @autoclosure () -> KeyPresence,
        isAsking: Bool = false
    ) -> SlotRoute {
        guard let owner = primary(of: slot) else { return .unassigned }
        guard let open = openSlots[slot], let shard = shards[open.target],
            let target = nodes[shard.primary]
        else {
            guard owner.id == node else { return .moved(to: owner.address) }
            let isPaused = pausedSlots.contains { $0.move.slots.contains(slot) }
            return isPaused ? .tryAgain : .serve
        }
        var verdict = OpenSlotVerdict.moved
        if node == owner.id {
            verdict = .atSource(keys())
        } else if node == target.id, !open.isReturning {
            verdict = .atTarget(keys(), isAsking: isAsking)
        }
        switch verdict {
        case .serve: return .serve
        case .moved: return .moved(to: owner.address)
        // While a cancelled migration moves the keys back, the target would only redirect the
        // client here again. So answer `TRYAGAIN` instead of `ASK`.
        case .ask: return open.isReturning ? .tryAgain : .ask(target.address)
        case .mixed, .wait, .stalled: return .tryAgain
        }
    }
}

/// What a primary does with a request for keys of a slot that is being migrated key by key.
package enum OpenSlotVerdict: Hashable, Sendable {
    case serve
    /// `ASK`: the source has none of the keys.
    case ask
    /// `MOVED`: the target sends the client to the source.
    case moved
    /// `TRYAGAIN`: some of the keys may be on the other side.
    case mixed
    /// Hold the request, because the answer will be known within milliseconds.
    case wait
    /// `TRYAGAIN`: the answer needs the other shard, or the disk or replicas of this one.
    case stalled

    /// The source of a migrating slot serves the keys that it still has. A missing key has either
    /// moved, or must be created at the target.
    package static func atSource(_ keys: KeyPresence) -> OpenSlotVerdict {
        if keys.missing == 0 { return .serve }
        return keys.present == 0 ? .ask : .mixed
    }

    /// The target serves only clients that the source has sent. A command for several keys needs
    /// all of them, because a missing one may still be at the source.
    package static func atTarget(_ keys: KeyPresence, isAsking: Bool) -> OpenSlotVerdict {
        guard isAsking else { return .moved }
        let hasSeveral = keys.present + keys.missing > 1
        return hasSeveral && keys.missing > 0 ? .mixed : .serve
    }
}
