@_spi(Mutants) package import EmberCluster
package import RaftConsensus

/// The routing table that says, for each slot, whether this node serves a command or redirects it.
/// It is immutable and is replaced on every change, so all connections read it without a lock.
///
/// It holds sets for this node's own slots. A redirect is looked up in the cluster state when a
/// client needs it, so building a snapshot takes no longer in a large cluster.
package final class RoutingSnapshot: Sendable {
    /// Where one command goes.
    package enum Route: Equatable, Sendable {
        /// This node owns the slot; serve it while the lease holds.
        case here
        /// Redirect with `MOVED` to this node.
        case moved(RedirectTarget)
        /// The command must wait, because this node is handing over the slot or migrating one of
        /// its keys.
        case paused
        /// This node owns the slot, whose keys are being migrated one by one; see
        /// ``openRoute(_:)``.
        case open
        /// Another shard owns the slot, and no client can be sent to its primary.
        case primaryGone
        case unassigned
    }

    /// The slots whose keys this node's store keeps, as primary or as replica.
    package let owned: OwnedSlots
    /// The cluster's ``ClusterSettings/parameters``. An I/O thread applies them before it serves
    /// commands with this routing.
    package let parameters: [String: String]
    /// The keyspace as clients see it. After a restart it is known before the log is applied.
    package let keyspace: KeyspaceKind
    /// The databases that clients can select. It is 1 in the keyspace `slots`.
    package let databaseCount: Int
    /// Whether this node is joining another cluster, and therefore serves nothing.
    package let isSealed: Bool
    /// Revision at which this node became the primary of its shard; 0 while it is none.
    package let primarySince: Revision
    package let isReplica: Bool
    /// The slots of the shard that this node replicates; empty on a primary.
    private let replicated: SlotSet
    private let local: LocalSlots
    /// One bit for each slot that is served here. Every command reads it.
    private let served: [UInt64]
    private let owners: Owners
    /// The owners in a later state, which this node cannot apply.
    private let laterOwners: Owners?
    /// The slots of the whole cluster that are closed to clients. Nearly always empty.
    package let closures: [ClosedRoute]
    /// The slots that are being migrated key by key (`CLUSTER SETSLOT`) from or to this node's
    /// shard.
    private let openRoutes: OrderedTable<OpenRoute>
    /// Whether commands for some slots of this node wait.
    package let hasPausedSlots: Bool
    /// Slots that this node has proposed to take over in a migration. The source shard may learn of
    /// the commit first, and redirect clients here before this node knows that it owns them.
    package let claimed: SlotSet

    /// The slots for which this node redirects nobody.
    private struct LocalSlots {
        /// Those that it serves, unless they are ``held``.
        var free: SlotSet
        /// Those that an operation has closed to clients.
        let closed: SlotSet
        /// Those that are being handed over.
        let paused: SlotSet
        /// Those whose keys are leaving one by one.
        let open: SlotSet
        /// Those of ``free`` whose commands wait while a key is sent to another server.
        var held = SlotSet()

        /// A slot that is in several of the sets counts for the last of them.
        ///
        /// - Parameter lost: Slots that other nodes serve in a later state.
        init(owning own: SlotSet, closed: SlotSet, paused: SlotSet, open: SlotSet, lost: SlotSet) {
            var paused = paused
            if Mutant.pausedStillServes.isPlanted { paused = SlotSet() }
            let rest = own.subtracting(paused).subtracting(open).subtracting(lost)
            free = rest.subtracting(closed)
            self.closed = rest.intersection(closed)
            self.paused = paused.subtracting(open).subtracting(lost)
            self.open = open.subtracting(lost)
        }

        var servedBits: [UInt64] {
            let served = free.subtracting(held)
            return (0..<HashSlot.count / 64).map { served.word($0) }
        }
    }

    /// Finds the primary of a slot in one cluster state.
    private struct Owners {
        private let slots: SlotMap
        private let shards: OrderedTable<Shard>
        private let nodes: OrderedTable<ClusterNode>
        private let selfID: NodeID
        private let address: NodeAddress
        private let absent: Set<NodeID>

        init(in state: ClusterState, selfID: NodeID, at address: NodeAddress, absent: Set<NodeID>) {
            slots = state.slots
            shards = state.shards
            nodes = state.nodes
            self.selfID = selfID
            self.address = address
            self.absent = absent
        }

        /// The route by the slot's owner alone.
        func route(_ slot: HashSlot) -> Route {
            guard let shard = slots.owner(of: slot) else { return .unassigned }
            guard let id = shards[shard]?.primary else { return .primaryGone }
            if id == selfID { return .here }
            guard let primary = nodes[id], !absent.contains(id), primary.address != .none,
                primary.address.respPort != address.respPort || primary.address.host != address.host
            else { return .primaryGone }
            return .moved(RedirectTarget(primary))
        }
    }

    /// Builds the routing from a cluster state.
    ///
    /// No client is redirected to a primary that is gone, because its address may now belong to a
    /// node of another cluster, or to this node. Clients that keep their slot map find the primary
    /// when it returns.
    ///
    /// - Parameters:
    ///   - number: The sequence number of the topology; see ``OwnedSlots/number``.
    ///   - member: This node's id in the Raft group.
    ///   - address: The address that this node announces.
    ///   - absent: Members that are known to be gone.
    ///   - remembered: The settings on this node's disk, while `state` is older than they are.
    ///   - preview: A later state. Slots that other nodes serve in it are redirected to them.
    package init(
        state: ClusterState, selfID: NodeID, member: RaftID, number: UInt64 = 1,
        at address: NodeAddress = .none, absent: Set<NodeID> = [],
        remembered: ClusterSettings? = nil, preview: ClusterState? = nil
    ) {
        let shard = state.nodes[selfID].flatMap { state.shards[$0.shard] }
        let isPrimary = shard?.primary == selfID
        let paused = isPrimary ? state.slotsChangingHands { $0.source == shard?.id } : SlotSet()
        let expected = state.slotsChangingHands { $0.target == shard?.id }
        let open = state.openSlots.filter { $0.involves(shard?.id) }
        let imports = open.filter { $0.target == shard?.id }
        let isReplaced = isPrimary && (preview ?? state).role(of: selfID) != .primary
        let routes = open.compactMap { OpenRoute($0, of: selfID, in: state, absent: absent) }
        let openRoutes = OrderedTable(isReplaced ? [] : routes)
        self.openRoutes = openRoutes
        hasPausedSlots = !paused.isEmpty
        claimed = SlotSet()
        closures = state.closures.map { ClosedRoute($0, in: state) }
        let ofShard = shard.map { state.slots.slots(of: $0.id) } ?? SlotSet()
        let leaving = SlotSet(openRoutes.filter { $0.role == .source }.map { SlotRange($0.id) })
        let lost = preview.map { $0.slots.assigned.subtracting($0.slots(servedBy: selfID)) }
        var local = LocalSlots(
            owning: isPrimary ? ofShard : SlotSet(), closed: state.closedSlots, paused: paused,
            open: leaving, lost: lost ?? SlotSet())
        if Mutant.stagingServed.isPlanted { local.free = local.free.union(expected) }
        self.local = local
        served = local.servedBits
        owners = Owners(in: state, selfID: selfID, at: address, absent: absent)
        laterOwners = preview.map { Owners(in: $0, selfID: selfID, at: address, absent: absent) }
        parameters = state.settings.parameters
        let settings = state.hasDatabases ? state.settings : remembered ?? state.settings
        keyspace = settings.keyspace
        databaseCount = keyspace == .databases ? settings.databaseCount : 1
        isSealed = state.seal != nil
        // Use `configEpoch`, because ``Shard/primarySince`` may change without a new revision, and
        // no new routing is published then.
        primarySince = isPrimary ? shard?.configEpoch ?? 0 : 0
        isReplica = shard.map { $0.primary != selfID } ?? false
        replicated = isReplica ? ofShard : SlotSet()
        let isListed = state.nodes[selfID]?.raftID == member.rawValue
        let kept = ofShard.union(SlotSet(imports.map { SlotRange($0.slot) }))
        owned = OwnedSlots(
            number: number, cluster: state.id, keyspace: state.settings.keyspace,
            revision: state.revision, memberSince: member.rawValue,
            slots: isListed ? kept : nil, generations: state.generations.importing(imports),
            expected: expected
        ) { [own = shard?.id] slot, generation in
            own.map { state.isHeldElsewhere(slot, keysOf: generation, in: $0) } ?? false
        }
    }

    /// Returns a copy in which commands for `slots` wait while keys are being migrated (see
    /// ``isHeld(_:)``). Slots that this node does not own are ignored, and slots that were held
    /// before are released.
    package func holding(_ slots: SlotSet, claiming claimed: SlotSet) -> RoutingSnapshot {
        RoutingSnapshot(self, holding: slots, claiming: claimed)
    }

    private init(_ other: RoutingSnapshot, holding slots: SlotSet, claiming claimed: SlotSet) {
        self.claimed = claimed
        var local = other.local
        local.held = slots.intersection(local.free)
        hasPausedSlots = !local.paused.isEmpty || !local.held.isEmpty
        self.local = local
        served = local.servedBits
        owners = other.owners
        laterOwners = other.laterOwners
        owned = other.owned
        closures = other.closures
        openRoutes = other.openRoutes
        parameters = other.parameters
        keyspace = other.keyspace
        databaseCount = other.databaseCount
        isSealed = other.isSealed
        primarySince = other.primarySince
        isReplica = other.isReplica
        replicated = other.replicated
    }

    /// Whether this node is a replica of the slot's shard.
    package func isReplicatedHere(_ slot: HashSlot) -> Bool { replicated.contains(slot) }

    /// Where a command for the slot goes according to the topology. The lease is not checked.
    package func route(_ slot: HashSlot) -> Route {
        if isOwnedHere(slot) { return .here }
        if isPaused(slot) { return .paused }
        if local.open.contains(slot) { return .open }
        // A later state may only take slots from this node, or name another owner.
        if let later = laterOwners?.route(slot), later != .here, later != .unassigned {
            return later
        }
        return owners.route(slot)
    }

    /// Whether a node whose lease runs until `deadline` may serve what it owns.
    package func mayServe(at now: Instant, leaseUntil deadline: Instant) -> Bool {
        now < deadline && !isSealed
    }

    /// Whether this node owns the slot and can serve it without further routing checks. The hot
    /// path checks only this.
    @inline(__always)
    package func isServedHere(_ slot: HashSlot) -> Bool {
        served[slot.index / 64] & 1 &<< UInt64(slot.index % 64) != 0
    }

    /// Whether this node owns the slot, which may be closed to clients.
    package func isOwnedHere(_ slot: HashSlot) -> Bool {
        isServedHere(slot) || local.closed.contains(slot)
    }

    /// Whether an operation has closed the slot, to all commands or to writes.
    package func isClosed(_ slot: HashSlot) -> Bool {
        closures.contains { $0.closure.slots.contains(slot) }
    }

    /// Whether commands for this slot wait, because the slot is being handed to another shard or
    /// one of its keys is being migrated.
    package func isPaused(_ slot: HashSlot) -> Bool { local.paused.contains(slot) || isHeld(slot) }

    /// Whether the log may have given this node the slot, and the node has not heard of it yet.
    package func isClaimed(_ slot: HashSlot) -> Bool {
        !isOwnedHere(slot) && claimed.contains(slot)
    }

    /// Whether commands for this slot wait while one of its keys is sent to another server.
    package func isHeld(_ slot: HashSlot) -> Bool { local.held.contains(slot) }

    /// This node's role in the key-by-key migration of the slot; nil if there is no such migration,
    /// or it does not involve this node.
    package func openRoute(_ slot: HashSlot) -> OpenRoute? { openRoutes[slot] }

    /// The revision at which the newest key-by-key slot migration involving this node began; 0 if
    /// there is none.
    package var lastOpening: Revision { openRoutes.lazy.map(\.opening).max() ?? 0 }

    package var hasOpenSlots: Bool { !openRoutes.isEmpty }
}

/// The address of a node in a redirect. TLS clients are sent to its TLS port, and others to its
/// plain port.
package struct RedirectTarget: Equatable, Sendable {
    private let plain: NodeAddress
    private let tls: NodeAddress

    package init(_ node: ClusterNode) {
        let node = node.forClients
        plain = node.address
        tls = node.address(forTLS: true)
    }

    /// The address as `host:port`.
    package func text(forTLS isTLS: Bool) -> String { isTLS ? tls.resp : plain.resp }
}

/// Slots that an operation has closed to clients.
package struct ClosedRoute: Sendable {
    package let closure: SlotClosure
    /// Whether the operation is an import, which sends its writes as a Redis client does.
    package let isOfImport: Bool

    fileprivate init(_ closure: SlotClosure, in state: ClusterState) {
        self.closure = closure
        isOfImport = state.jobs[closure.id]?.importRequest != nil
    }
}

/// A node's role in the key-by-key migration of one slot, as started by `CLUSTER SETSLOT`.
package struct OpenRoute: Identifiable, Sendable {
    package enum Role: Sendable {
        /// The primary of the source.
        case source
        /// The primary of the target.
        case target
        /// A replica of the source.
        case replica
    }

    package let id: HashSlot
    /// The revision at which this migration of the slot began, which distinguishes it from earlier
    /// ones; see ``OpenSlot/opening``.
    package let opening: Revision
    package let role: Role
    /// The target's primary; nil if it is gone.
    package let target: RedirectTarget?

    fileprivate init?(
        _ open: OpenSlot, of node: NodeID, in state: ClusterState, absent: Set<NodeID>
    ) {
        let isSource = state.nodes[node]?.shard == open.source
        let isPrimary = state.role(of: node) == .primary
        guard isSource || isPrimary else { return nil }
        id = open.slot
        opening = open.opening
        role = isSource ? (isPrimary ? .source : .replica) : .target
        let primary = state.shards[open.target].flatMap { state.nodes[$0.primary] }
        target = primary.flatMap {
            absent.contains($0.id) || $0.address == .none ? nil : RedirectTarget($0)
        }
    }
}

extension ClusterState {
    fileprivate func slotsChangingHands(where isWanted: (SlotMove) -> Bool) -> SlotSet {
        pausedSlots.lazy.map(\.move).filter(isWanted).reduce(SlotSet()) { $0.union($1.slots) }
    }
}
