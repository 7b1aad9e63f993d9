// Commands for slots that an operation has closed to clients (see
// "An operation can close slots to clients" in DataPath/DESIGN.md). The routing keeps these slots
// off the usual path, so commands for other slots pay nothing.

import ClusterEngine
package import EmberCluster

/// The sender of a request. It decides whether the request may use slots that an operation, such as
/// a restore, has closed to clients.
package enum RequestAuthor: Hashable, Sendable {
    case client
    /// An operation on the data thread. It may access the slots that it has closed itself.
    case job(JobID)
    /// A connection of an import. It may access slots that any import has closed, because only one
    /// import runs at a time, and closes the connections of the former one before it writes.
    case keyImport
    /// `MIGRATE` between the two shards of an open slot. It may access all closed slots, because it
    /// changes no key, and a restore of the slot waits until all keys have moved.
    case keyTransfer

    fileprivate func passes(_ route: ClosedRoute) -> Bool {
        switch self {
        case .client: false
        case .job(let id): id == route.closure.id
        case .keyImport: route.isOfImport
        case .keyTransfer: true
        }
    }
}

extension ServingGate {
    /// The refusal of a request that touches closed slots; nil if it touches none.
    ///
    /// A request that does not name its keys touches the selected database, or else every slot
    /// whose keys this node has.
    func refusal(ofClosed request: Request) -> Refusal? {
        guard !routing.closures.isEmpty, !request.isOfChannels else { return nil }
        let touchesOthers = request.touchesAllKeys || request.selectsDatabase
        let others = touchesOthers ? request.database.map { SlotSet($0.slot) } ?? keptSlots : nil
        let route = routing.closures.first { route in
            let closure = route.closure
            guard !request.author.passes(route) else { return false }
            if let slot = request.routing.slot, closure.slots.contains(slot),
                closure.refuses(isWrite: request.isWrite)
            {
                return true
            }
            return others?.intersection(closure.slots).isEmpty == false
                && closure.refuses(isWrite: request.isWrite && request.writesAllKeys)
        }
        return route.map { .closed(by: $0.closure.id, $0.closure.mode, routing.keyspace) }
    }

    private var keptSlots: SlotSet { routing.owned.slots ?? .all }
}

extension Refusal {
    /// The error for a closed slot. Cluster clients retry after `TRYAGAIN`. Clients of a standalone
    /// Redis do not know that code, but retry after `LOADING`.
    static func line(closedBy job: JobID, _ mode: SlotClosure.Mode, _ keyspace: KeyspaceKind)
        -> String
    {
        let subject = keyspace == .databases ? "LOADING The database" : "TRYAGAIN The slot"
        return "\(subject) is closed\(mode == .writes ? " to writes" : "") by operation \(job)"
    }
}
