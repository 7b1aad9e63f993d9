// Decides whether a request may run on this node now. Commands, transactions, scripts, blocked
// clients and scans all use these rules, and only carry out the verdict (see "One driver" in
// NodeDriver/DESIGN.md).

package import ClusterEngine
@_spi(Mutants) package import EmberCluster
package import Keyspace
package import RESPCodec

extension ServingGate {
    /// The properties of a client's request that decide whether this node may execute it.
    package struct Request {
        var routing: KeyRouting
        var isWrite: Bool
        /// `READONLY`: the client reads from replicas, and knows that they may be behind.
        var readsCopies: Bool
        /// Whether it reads or writes keys without naming them, as `KEYS` does.
        var touchesAllKeys = false
        /// Whether it asks about the whole selected database. `DBSIZE` does, and touches no keys.
        var spansDatabase = false
        /// Whether it may write keys of any slot, as `FLUSHALL` does. Such a request waits while
        /// any slot changes owner, because it could not remove the keys that the target already
        /// has.
        var writesAllKeys = false
        /// The only database that ``touchesAllKeys`` concerns; nil if there may be others.
        var database: Database?
        /// Whether it is a transaction with `SELECT`, whose keys may be in any database.
        var selectsDatabase = false
        package var author = RequestAuthor.client
        /// Whether it runs scripts, which may touch keys that it does not name.
        var hasScripts = false
        /// Whether its keys are sharded channels. Messages change no data, so they need no lease.
        /// Redis too serves them in a cluster that is down.
        package var isOfChannels = false
        /// The size of the write, to check disk space and replication lag; nil if it writes nothing
        /// now.
        package var write: WriteSize?

        package init(_ routing: KeyRouting, isWrite: Bool = false, readsCopies: Bool = false) {
            self.routing = routing
            self.isWrite = isWrite
            self.readsCopies = readsCopies
        }

        /// Describes a single command that is about to be executed.
        ///
        /// - Parameter selected: The client's database; nil in the keyspace `slots`.
        package init(
            _ id: CommandID, _ frame: CommandFrame, at routing: KeyRouting, readsCopies: Bool,
            in selected: Database? = nil
        ) {
            self.init(routing, isWrite: id.isWrite, readsCopies: readsCopies)
            touchesAllKeys = !id.isKeyed && id.touchesAllKeys
            spansDatabase = !id.isKeyed && id.staysInDatabase
            if spansDatabase { database = selected }
            writesAllKeys = touchesAllKeys && isWrite
            if isWrite { write = WriteSize(id, frame) }
        }
    }

    /// The decision on a request: execute it, make it wait, or refuse it.
    package enum Verdict {
        /// This node is the primary, and holds the lease.
        case serve
        /// The slot is moving key by key, so the answer depends on where the request's keys are.
        ///
        /// - isDiskFull: The request is refused if it turns out to be for this node.
        case openSlot(OpenRoute, isDiskFull: Bool)
        /// This node is a replica and may answer the read, provided that its copy is complete.
        case readCopy
        /// The request touches no keys, or `cluster-allow-reads-when-down` is set. Another node may
        /// have become the primary, so the data may be old.
        case serveWithoutLease
        case wait(RequestWait)
        case refuse(Refusal)

        /// Whether the reply needs a valid lease, and must wait until the writes so far are safe.
        /// That includes an `ASK` redirect, because a failover could undo the key's move.
        package var dependsOnKeys: Bool {
            switch self {
            case .serve: true
            case .openSlot(let route, _): route.role != .replica
            case .readCopy, .serveWithoutLease, .wait, .refuse: false
            }
        }

        /// Whether to refuse the request instead if an operation has closed its slot to clients. A
        /// redirect is kept, because the owner may know that the slot has reopened. The error for
        /// an unassigned slot is replaced, because a closed slot without an owner is about to get
        /// one.
        fileprivate var yieldsToClosure: Bool {
            switch self {
            case .serve, .openSlot, .readCopy, .serveWithoutLease, .refuse(.unassigned): true
            case .wait, .refuse: false
            }
        }
    }

    /// Decides what becomes of a request, from the routing, lease and disk space as of the last
    /// refresh. It takes no lock.
    ///
    /// The verdict is ``Verdict/serve`` if ``servesAtOnce`` holds, the slot is owned here and not
    /// closed, and a write is below ``writeByteLimit``. The path of `GET` and `SET` tests that by
    /// itself.
    package func admit(_ request: Request) -> Verdict {
        if request.writesAllKeys, hasPausedSlots { return .wait(.service) }
        let verdict: Verdict =
            switch request.routing {
            case .slot(let slot): route(request, to: slot)
            case .anywhere: routeWithoutSlot(request)
            case .crossSlot: .refuse(.crossSlot)
            }
        if verdict.yieldsToClosure, let refusal = refusal(ofClosed: request) {
            return .refuse(refusal)
        }
        guard let write = request.write, verdict.dependsOnKeys else { return verdict }
        if isThrottled { return .wait(.links) }
        switch room(for: write) {
        case .enough: return verdict
        case .afterRewrite: return .wait(.service)
        case .exhausted:
            guard case .openSlot(let route, _) = verdict else { return .refuse(.diskFull) }
            return .openSlot(route, isDiskFull: true)
        }
    }

    /// Whether this node alone serves the slot now, as its primary.
    package func serves(_ slot: HashSlot, isWrite: Bool = false) -> Bool {
        if case .serve = admit(Request(.slot(slot), isWrite: isWrite)) { true } else { false }
    }

    /// Whether the cluster has databases, and this node is neither their primary nor a replica.
    package var lacksDatabases: Bool { standalone == .spare }

    private func route(_ request: Request, to slot: HashSlot) -> Verdict {
        if Mutant.servedWithoutLease.isPlanted, routing.isOwnedHere(slot) { return .serve }
        if mayRead, routing.isPaused(slot) || routing.isClaimed(slot) { return .wait(.service) }
        if request.isOfChannels {
            return hasChannels(of: slot) ? .serveWithoutLease : .refuse(refusal(of: slot))
        }
        if mayRead, routing.isOwnedHere(slot) { return .serve }
        // A standalone replica needs no `READONLY`.
        let readsCopy =
            (request.readsCopies || hasDatabases) && !request.isWrite && mayReadCopy(of: slot)
        if readsCopy, refusesCopyReads { return .refuse(cutOff) }
        if let open = routing.openRoute(slot), open.role == .replica ? readsCopy : mayRead {
            return .openSlot(open, isDiskFull: false)
        }
        if readsCopy { return .readCopy }
        if !request.isWrite, mayReadWhenDown, routing.isOwnedHere(slot) {
            return .serveWithoutLease
        }
        return mustWait && !isOfOtherShard(slot) ? .wait(.service) : .refuse(refusal(of: slot))
    }

    /// Whether the slot belongs to another shard, so that a redirect is right with or without a
    /// lease.
    private func isOfOtherShard(_ slot: HashSlot) -> Bool {
        guard case .moved = routing.route(slot) else { return false }
        return !routing.isReplicatedHere(slot) && !routing.isClaimed(slot)
    }

    private func routeWithoutSlot(_ request: Request) -> Verdict {
        if mayRead {
            // A spare holds a lease too, so the lease alone does not prove that this is a primary.
            let needsKeys = request.touchesAllKeys || request.spansDatabase
            let isSecondary = standalone == .spare || standalone == .replica
            return needsKeys && isSecondary ? .refuse(.notPrimary) : .serve
        }
        guard request.touchesAllKeys || request.spansDatabase && lacksDatabases else {
            return request.hasScripts && mustWait ? .wait(.service) : .serveWithoutLease
        }
        // As in Redis, a replica answers `SCAN` and similar commands without `READONLY`.
        if !request.isWrite, routing.isReplica, !routing.isSealed {
            return refusesCopyReads ? .refuse(cutOff) : .readCopy
        }
        if !request.isWrite, mayReadWhenDown { return .serveWithoutLease }
        if mustWait { return .wait(.service) }
        return .refuse(request.isWrite && routing.isReplica && !isLoading ? .readOnly : outage)
    }

    private func mayReadCopy(of slot: HashSlot) -> Bool {
        !routing.isSealed && routing.isReplicatedHere(slot)
    }

    private var mayReadWhenDown: Bool { readsWhenDown && !routing.isSealed }

    // MARK: Refusals

    /// The refusal for a slot that this node does not serve: a redirect, or why nobody serves it.
    package func refusal(of slot: HashSlot) -> Refusal {
        if hasDatabases { return routing.isReplica && !isLoading ? .readOnly : outage }
        guard !isHeldBack else { return .down }
        switch routing.route(slot) {
        case .unassigned: return .unassigned
        case .moved(let target) where !routing.isSealed:
            return .moved(slot, to: target.text(forTLS: isClientTLS))
        case .here, .moved, .paused, .open, .primaryGone: return outage
        }
    }

    /// The error for a read on a replica whose copy of the data is incomplete.
    func refusal(ofCopyAt routing: KeyRouting) -> Refusal {
        hasDatabases ? .loading : routing.slot.map(refusal(of:)) ?? outage
    }

    private var cutOff: Refusal {
        isLoading ? .loading : .cutOff(hasDatabases ? .databases : .slots)
    }

    private var outage: Refusal { isLoading ? .loading : hasDatabases ? .notPrimary : .down }
}

/// The reason why a request is tried again later.
package enum RequestWait: Hashable, Sendable {
    /// The node expects a lease, a slot, or room in its memory or on its disk.
    case service
    /// The replication links have too much to send, or the data thread needs the partition that a
    /// slow script holds.
    case links
    /// `CLIENT PAUSE` holds the request back.
    case pause
}

/// The reason why this node does not execute a request.
package enum Refusal: Hashable, Sendable {
    case crossSlot
    /// - to: The primary of the slot, as `host:port`.
    case moved(HashSlot, to: String)
    /// No shard has the slot.
    case unassigned
    /// The primary is gone, or has no lease.
    case down
    case loading
    case readOnly
    /// This node is a spare, or a primary without a lease, in a cluster with numbered databases.
    case notPrimary
    /// This node is a replica that has lost contact with the cluster, so its data may be old.
    case cutOff(KeyspaceKind)
    case diskFull
    /// An operation has closed the slot to clients.
    case closed(by: JobID, SlotClosure.Mode, KeyspaceKind)
}

extension ReplyWriter {
    /// Writes the Redis error reply for this refusal.
    package mutating func refuse(_ refusal: Refusal) {
        switch refusal {
        case .crossSlot: error("CROSSSLOT Keys in request don't hash to the same slot")
        case .moved(let slot, let target): error(text: "MOVED \(slot) \(target)")
        case .unassigned: error("CLUSTERDOWN Hash slot not served")
        case .down: error("CLUSTERDOWN The cluster is down")
        case .loading: error("LOADING Redis is loading the dataset in memory")
        case .readOnly: error("READONLY You can't write against a read only replica.")
        // The code `READONLY` makes Sentinel clients reconnect and find the primary.
        case .notPrimary:
            error("READONLY This node is not an active primary; connect to the primary.")
        // Clients know these two codes, with which Redis refuses stale reads in each mode.
        case .cutOff(let keyspace):
            let code = keyspace == .databases ? "MASTERDOWN" : "CLUSTERDOWN"
            error(
                text: """
                    \(code) This replica has lost contact with the cluster, so its data may be \
                    stale; read from another node.
                    """)
        case .diskFull: refuseForFullDisk()
        case .closed(let job, let mode, let keyspace):
            error(text: Refusal.line(closedBy: job, mode, keyspace))
        }
    }
}
