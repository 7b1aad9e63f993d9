import ClusterEngine
package import EmberCluster
import Keyspace

/// The clients of one I/O thread that wait for keys (see "Blocked clients" in Keyspace/DESIGN.md).
///
/// A write to the key serves a blocked client inside the keyspace, which knows neither the lease
/// nor the routing. So this type decides when a wait must end because of those, and which lease the
/// reply to a served client depends on.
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

    /// Registers a client whose command has blocked, which may happen repeatedly for one command.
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

    /// Returns the blocked clients whose requests must be routed again, ordered by id. That
    /// includes all clients in a slot that moves key by key, because keys leave without a routing
    /// change. It also includes all clients in a slot closed by an operation, which may refuse only
    /// writes.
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

    /// Returns the lease that the reply to an unblocked client depends on. The node may have given
    /// that lease up since, which ``UnsentReplies`` checks as for any other reply.
    ///
    /// - Returns: Nil if another node may have been the primary since the command blocked. The
    ///   reply must not leave then.
    package func replyLease(id: UInt64, _ gate: ServingGate) -> ReplyLease? {
        let lease = gate.replyLease ?? lease
        return lease?.primarySince == entries[id]?.primarySince ? lease : nil
    }
}
