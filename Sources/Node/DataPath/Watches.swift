import ClusterEngine
import EmberCluster
import Keyspace
import RESPCodec

/// The keys that one client watches.
///
/// The store sees only the writes of this node. So a key also counts as changed if another node may
/// have served it since the watch began.
struct Watches {
    /// Identifies who serves a slot. It changes when the slot moves, or its shard fails over.
    private struct Tenure: Equatable {
        let cluster: ClusterID
        let generation: Revision
        let primarySince: Revision

        init(of slot: HashSlot, _ routing: RoutingSnapshot) {
            cluster = routing.owned.cluster
            generation = routing.owned.generations[slot]
            primarySince = routing.primarySince
        }
    }

    private static let retainedCount = 8

    private(set) var keys: [WatchedKey] = []
    /// Who served each key's slot at the time of its `WATCH`.
    private var tenures: [Tenure] = []
    /// Memory of the watches. The session counts it.
    var byteCount = 0

    mutating func add(
        _ key: UnsafeRawBufferPointer, in slot: HashSlot, _ thread: some CommandThread
    ) {
        keys.append(thread.store.watch(key, in: slot, now: thread.wallMilliseconds))
        tenures.append(Tenure(of: slot, thread.gate.routing))
    }

    /// Ends all watches. The memory of a few is kept for the next ones.
    mutating func removeAll(_ thread: some CommandThread) {
        guard !keys.isEmpty else { return }
        thread.store.release(keys)
        let keepsMemory = keys.count <= Self.retainedCount
        keys.removeAll(keepingCapacity: keepsMemory)
        tenures.removeAll(keepingCapacity: keepsMemory)
        byteCount = 0
    }

    /// Whether the node will soon know who serves a watched key. `EXEC` waits for that.
    func areUndecided(at gate: ServingGate) -> Bool {
        guard gate.hasPausedSlots else { return false }
        return keys.contains {
            if case .wait = gate.admit(ServingGate.Request(.slot($0.slot))) { true } else { false }
        }
    }

    /// Whether no watched key has changed. The unit must have been created with ``keys``.
    func areUnchanged(in unit: borrowing KeyspaceUnit, _ thread: some CommandThread) -> Bool {
        guard !keys.isEmpty else { return true }
        let gate = thread.gate
        let now = thread.wallMilliseconds
        return zip(keys, tenures).allSatisfy { key, tenure in
            tenure == Tenure(of: key.slot, gate.routing) && unit.isUnchanged(key, now: now)
                && Self.isServed(key, by: gate, in: unit, now: now)
        }
    }

    /// Whether this node would answer a read of the key.
    private static func isServed(
        _ key: WatchedKey, by gate: ServingGate, in unit: borrowing KeyspaceUnit, now: Int64
    ) -> Bool {
        switch gate.admit(ServingGate.Request(.slot(key.slot), readsCopies: true)) {
        case .serve, .serveWithoutLease: return true
        case .readCopy: return unit.isCopy(of: key.slot)
        case .openSlot(let route, _):
            let read = OpenSlotRequest(key.slot, keys: [key.key], isWrite: false, isAsking: true)
            var redirect = ReplyWriter(capacity: 64)
            return gate.admitKeys(of: read, by: route, in: unit, now: now, into: &redirect)
                == .admitted
        case .wait, .refuse: return false
        }
    }
}
