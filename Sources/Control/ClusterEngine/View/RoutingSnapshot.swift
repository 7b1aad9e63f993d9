@_spi(Mutants) package import EmberCluster
package import RaftConsensus

/// The routing table that says, for each slot, whether this node serves a command or redirects it.
/// It is immutable and is replaced on every change, so all connections read it without a lock.
package final class RoutingSnapshot: Sendable {
    /// Where one command goes.
    package enum Route: Equatable, Sendable {
        /// This node owns the slot; serve it while the lease holds.
        case here
        /// Redirect with `MOVED` to the node that ``target(_:)`` returns for this index.
        case moved(Int)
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
    /// One bit for each slot of the shard that this node replicates; empty on a primary.
    private let replicated: [UInt64]
    /// The route of each slot: 0 if it is unassigned, 1 if it is served here, one of the special
    /// codes below, or else 2 plus an index into ``targets``.
    private let owners: [UInt16]
    /// One bit for each slot that is served here. Every command reads it, and unlike ``owners`` it
    /// is small enough to stay in the processor's caches.
    private let served: [UInt64]
    private static let pausedCode = UInt16.max
    private static let heldCode = UInt16.max - 1
    private static let openCode = UInt16.max - 2
    private static let goneCode = UInt16.max - 3
    /// The value in ``owners`` for a slot that this node owns, but that an operation has closed to
    /// clients (see ``closures``).
    private static let closedCode = UInt16.max - 4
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
    /// The other primaries, to which clients are redirected.
    private let targets: [RedirectTarget]

    /// Makes the values of ``owners``, and collects the targets that they refer to.
    private struct OwnerCoder {
        let selfID: NodeID
        let address: NodeAddress
        let absent: Set<NodeID>
        var targets: [RedirectTarget] = []

        mutating func codes(
            of runs: [(range: SlotRange, shard: ShardID)], in state: ClusterState
        ) -> [(slots: ClosedRange<Int>, code: UInt16)] {
            var known: [ShardID: UInt16] = [:]
            return runs.map { range, shard in
                let code = known[shard] ?? makeCode(of: state.shards[shard]?.primary, in: state)
                known[shard] = code
                return (range.start.index...range.end.index, code)
            }
        }

        private mutating func makeCode(of id: NodeID?, in state: ClusterState) -> UInt16 {
            if id == selfID { return 1 }
            guard let id, let primary = state.nodes[id], !absent.contains(id),
                primary.address != .none, primary.address.resp != address.resp
            else { return goneCode }
            let code = UInt16(2 + targets.count)
            targets.append(RedirectTarget(primary))
            return code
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
        let runs = state.slots.runs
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
        var coder = OwnerCoder(selfID: selfID, address: address, absent: absent)
        let codes = coder.codes(of: runs, in: state)
        let laterCodes = preview.map { coder.codes(of: $0.slots.runs, in: $0) } ?? []
        owners = [UInt16](unsafeUninitializedCapacity: HashSlot.count) { owners, count in
            owners.initialize(repeating: 0)
            for (slots, code) in codes { owners[slots].update(repeating: code) }
            for slot in state.closedSlots.slots where owners[slot.index] == 1 {
                owners[slot.index] = Self.closedCode
            }
            var waiting = paused
            if Mutant.pausedStillServes.isPlanted { waiting = SlotSet() }
            for slot in waiting.slots { owners[slot.index] = Self.pausedCode }
            for route in openRoutes where route.role == .source {
                owners[route.id.index] = Self.openCode
            }
            for (slots, code) in laterCodes where code != 1 {
                owners[slots].update(repeating: code)
            }
            if Mutant.stagingServed.isPlanted {
                for slot in expected.slots { owners[slot.index] = 1 }
            }
            count = HashSlot.count
        }
        served = Self.servedBits(of: owners)
        targets = coder.targets
        parameters = state.settings.parameters
        let settings = state.hasDatabases ? state.settings : remembered ?? state.settings
        keyspace = settings.keyspace
        databaseCount = keyspace == .databases ? settings.databaseCount : 1
        isSealed = state.seal != nil
        // Use `configEpoch`, because ``Shard/primarySince`` may change without a new revision, and
        // no new routing is published then.
        primarySince = isPrimary ? shard?.configEpoch ?? 0 : 0
        isReplica = shard.map { $0.primary != selfID } ?? false
        replicated = isReplica ? Self.bits(of: runs, in: shard?.id) : []
        let isListed = state.nodes[selfID]?.raftID == member.rawValue
        let kept = Self.keptSlots(of: shard?.id, importing: imports, in: state)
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
        var owners = other.owners
        for index in owners.indices where owners[index] == Self.heldCode { owners[index] = 1 }
        for slot in slots.slots where owners[slot.index] == 1 {
            owners[slot.index] = Self.heldCode
        }
        hasPausedSlots = owners.contains { $0 >= Self.heldCode }
        self.owners = owners
        served = Self.servedBits(of: owners)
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
        targets = other.targets
    }

    /// The slots whose keys this node keeps: those of its shard, and those that the shard is
    /// importing key by key.
    private static func keptSlots(
        of shard: ShardID?, importing imports: [OpenSlot], in state: ClusterState
    ) -> SlotSet {
        var kept = shard.map { state.slots.slots(of: $0) } ?? SlotSet()
        for open in imports { kept.insert(open.slot) }
        return kept
    }

    private static func bits(
        of runs: [(range: SlotRange, shard: ShardID)], in shard: ShardID?
    ) -> [UInt64] {
        var bits = [UInt64](repeating: 0, count: HashSlot.count / 64)
        for run in runs where run.shard == shard {
            for index in run.range.start.index...run.range.end.index {
                bits[index / 64] |= 1 << UInt64(index % 64)
            }
        }
        return bits
    }

    private static func servedBits(of owners: [UInt16]) -> [UInt64] {
        (0..<HashSlot.count / 64).map { word in
            var bits: UInt64 = 0
            for bit in 0..<64 where owners[word * 64 + bit] == 1 { bits |= 1 &<< UInt64(bit) }
            return bits
        }
    }

    /// Whether this node is a replica of the slot's shard.
    package func isReplicatedHere(_ slot: HashSlot) -> Bool {
        !replicated.isEmpty && replicated[slot.index / 64] & 1 << UInt64(slot.index % 64) != 0
    }

    /// Where a command for the slot goes according to the topology. The lease is not checked.
    package func route(_ slot: HashSlot) -> Route {
        switch owners[slot.index] {
        case 0: .unassigned
        case 1, Self.closedCode: .here
        case Self.heldCode...: .paused
        case Self.openCode: .open
        case Self.goneCode: .primaryGone
        case let code: .moved(Int(code) - 2)
        }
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
        isServedHere(slot) || owners[slot.index] == Self.closedCode
    }

    /// Whether an operation has closed the slot, to all commands or to writes.
    package func isClosed(_ slot: HashSlot) -> Bool {
        closures.contains { $0.closure.slots.contains(slot) }
    }

    /// Whether commands for this slot wait, because the slot is being handed to another shard or
    /// one of its keys is being migrated.
    package func isPaused(_ slot: HashSlot) -> Bool { owners[slot.index] >= Self.heldCode }

    /// Whether the log may have given this node the slot, and the node has not heard of it yet.
    package func isClaimed(_ slot: HashSlot) -> Bool {
        !isOwnedHere(slot) && claimed.contains(slot)
    }

    /// Whether commands for this slot wait while one of its keys is sent to another server.
    package func isHeld(_ slot: HashSlot) -> Bool { owners[slot.index] == Self.heldCode }

    /// This node's role in the key-by-key migration of the slot; nil if there is no such migration,
    /// or it does not involve this node.
    package func openRoute(_ slot: HashSlot) -> OpenRoute? { openRoutes[slot] }

    /// The revision at which the newest key-by-key slot migration involving this node began; 0 if
    /// there is none.
    package var lastOpening: Revision { openRoutes.lazy.map(\.opening).max() ?? 0 }

    package var hasOpenSlots: Bool { !openRoutes.isEmpty }

    package func target(_ index: Int) -> RedirectTarget { targets[index] }
}

/// The address of a node in a redirect. TLS clients are sent to its TLS port, and others to its
/// plain port.
package struct RedirectTarget: Sendable {
    private let plain: String
    private let tls: String

    package init(_ node: ClusterNode) {
        let node = node.forClients
        plain = node.address.resp
        tls = node.address(forTLS: true).resp
    }

    /// The address as `host:port`.
    package func text(forTLS isTLS: Bool) -> String { isTLS ? tls : plain }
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
