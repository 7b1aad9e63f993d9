import ClusterEngine
package import EmberCluster
import Keyspace

/// The clients of one I/O thread that wait for keys (see "Blocked clients" in Keyspace/DESIGN.md).
///
/// Their waiters lie in the partitions, where writes serve them. A partition knows neither the
/// lease nor the routing. So this type decides when a wait must end because of them, and under
/// which lease the reply of a served waiter leaves.
package struct BlockedClients<Client> {
    private struct Entry {
        let client: Client
        let slot: HashSlot
        /// Whether a replica may answer the command.
        let readsCopy: Bool
        let primarySince: Revision
    }

    /// How often the thread calls ``displaced(by:)``, besides at each new topology. Lower: more
    /// work on an idle node. Higher: clients of a primary that is cut off hear of it later.
    package static var checkInterval: Duration { .milliseconds(100) }

    private var entries: [UInt64: Entry] = [:]
    /// The last lease that the thread has seen.
    private var lease: ReplyLease?

    package init() {}

    package var isEmpty: Bool { entries.isEmpty }

    /// A command has blocked, perhaps not for the first time.
    ///
    /// - Parameters:
    ///   - readsCopy: Whether the command only reads, and the client has said `READONLY`.
    ///   - gate: The gate that has admitted the command.
    package mutating func add(
        _ client: Client, id: UInt64, in slot: HashSlot, readsCopy: Bool, _ gate: ServingGate
    ) {
        lease = gate.replyLease ?? lease
        entries[id] = Entry(
            client: client, slot: slot, readsCopy: readsCopy,
            primarySince: gate.routing.primarySince)
    }

    package mutating func remove(id: UInt64) { entries[id] = nil }

    /// The clients whose requests must be routed again, in the order of their ids. That includes
    /// all clients in an open slot, whose rules change without a new routing, and all clients in a
    /// closed slot, where only the request itself shows whether it is a write.
    package mutating func displaced(by gate: ServingGate) -> [Client] {
        lease = gate.replyLease ?? lease
        let displaced = entries.filter { !Self.mayStay($0.value, gate) }
        return displaced.sorted { $0.key < $1.key }.map(\.value.client)
    }

    private static func mayStay(_ entry: Entry, _ gate: ServingGate) -> Bool {
        guard entry.primarySince == gate.routing.primarySince, !gate.routing.isClosed(entry.slot)
        else { return false }
        switch gate.admit(ServingGate.Request(.slot(entry.slot), readsCopies: entry.readsCopy)) {
        case .serve, .readCopy: return true
        // Keep waiting during a handover: nothing is written meanwhile, and the clients keep their
        // order if the handover is given up.
        case .wait: return gate.routing.isOwnedHere(entry.slot) || gate.routing.isPaused(entry.slot)
        case .openSlot, .serveWithoutLease, .refuse: return false
        }
    }

    /// The lease that the reply of a served waiter depends on. It may have been returned since, as
    /// for any other reply; see ``UnsentReplies``.
    ///
    /// - Returns: Nil if another node may have been the primary since the command blocked. The
    ///   reply must not leave then.
    package func replyLease(id: UInt64, _ gate: ServingGate) -> ReplyLease? {
        let lease = gate.replyLease ?? lease
        return lease?.primarySince == entries[id]?.primarySince ? lease : nil
    }
}
