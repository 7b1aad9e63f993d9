// Handles open slots, whose keys a client moves one by one with `CLUSTER SETSLOT` and `MIGRATE`.
// This file keeps the waiting clients, and carries out the actions of the key mover.

import ClusterEngine
package import EmberCluster
package import Keyspace
import SlotMigration

/// The callers that wait for a key-by-key move (`MIGRATE`), indexed by the number of their request.
struct KeyCallers {
    var lastTicket: KeyTicket = 0
    var transfers: [KeyTicket: (KeyTransfer.Outcome) -> Void] = [:]
    var queries: [KeyTicket: QueryOrigin] = [:]

    mutating func nextTicket() -> KeyTicket {
        lastTicket += 1
        return lastTicket
    }
}

extension DataDriver {
    /// Implements `MIGRATE`: moves keys to the shard that is importing their slot.
    package func transfer(
        _ transfer: KeyTransfer, at now: Instant, answer: @escaping (KeyTransfer.Outcome) -> Void
    ) {
        takeInputOnKeys(at: now) { [unowned self] now in
            guard !isStopped else { return answer(.stopped) }
            let ticket = keyCallers.nextTicket()
            keyCallers.transfers[ticket] = answer
            keyMover.transfer(transfer, for: ticket, at: now)
            step(at: now)
        }
    }

    func queryDrain(
        of slot: HashSlot, opening: Revision, for origin: QueryOrigin, at now: Instant
    ) {
        let ticket = keyCallers.nextTicket()
        keyCallers.queries[ticket] = origin
        keyMover.query(about: slot, opening: opening, for: ticket, at: now)
    }

    func dismissTransfers() {
        for ticket in keyCallers.transfers.keys.sorted() { carryOut(.finish(ticket, .stopped)) }
    }

    func carryOut(_ action: KeyMoverAction) {
        switch action {
        case .connect(let id, let node): ports.connect(DataLink(.keys, id), to: node)
        case .close(let id, let bytes): ports.close(DataLink(.keys, id), farewell: bytes)
        case .propose(let command): ports.propose(command)
        case .finish(let ticket, let outcome):
            keyCallers.transfers.removeValue(forKey: ticket)?(outcome)
        case .report(let report, let ticket):
            guard let origin = keyCallers.queries.removeValue(forKey: ticket) else { return }
            ports.report(.answer(.drain(report), for: origin))
        }
    }

    /// Reports to the key mover how far moved keys are safe. The move of a single key is not
    /// recorded in the Raft log, so a failover cannot take it into account. The key must therefore
    /// be on every replica that may be promoted, not just on one.
    func secureKeys(at now: Instant) {
        var secured: UInt64?
        // Loop, because the key mover may react by waiting for a later offset.
        while let offset = keyMover.awaitedOffset {
            if let disk = ports.disk { advanceFlush(to: offset, on: disk) }
            let next = safeOffset
            guard next != secured else { return }
            secured = next
            keyMover.secured(through: next, at: now)
        }
    }
}
