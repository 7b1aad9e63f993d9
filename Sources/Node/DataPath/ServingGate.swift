package import ClusterEngine
@_spi(Mutants) package import EmberCluster
package import Keyspace
package import RESPCodec

/// Decides whether this node may execute a command now: it must own the slot and hold the lease of
/// its shard (DESIGN D5).
///
/// Each I/O thread has a gate of its own. The thread brings it up to date before each batch of
/// commands, and again within long batches, so that a batch stops when the lease ends.
package struct ServingGate {
    /// Number of request and reply bytes between two refreshes. 16 KiB are several hundred small
    /// commands or one large one: about a tenth of a millisecond.
    private static let refreshInterval = 16 << 10

    /// As of the last refresh, like all other properties.
    package private(set) var routing: RoutingSnapshot
    /// No routing has generation 0, so the first refresh loads the topology.
    private var generation: UInt64 = 0
    /// The name of this thread among those that follow the topology.
    private var reader: TopologyReaders.ID?
    private var term = ServingTerm(leaseDeadline: .zero, waitDeadline: .zero)
    /// The time of the last refresh, on the lease clock.
    package private(set) var refreshedAt = Instant.zero
    /// Whether the lease was valid at the last refresh.
    package private(set) var holdsLease = false
    /// Whether this node will soon have a lease, or know who has it. Commands wait for that and are
    /// not refused.
    package private(set) var mustWait = false
    /// Whether this node serves nothing because others do not serve their slots.
    private var isHeldBack = false
    /// The writes that the disk has room for.
    package private(set) var disk = DiskAdmission.unlimited
    /// ``DiskAdmission/requestByteLimit``, which each write is compared with.
    package private(set) var writeByteLimit = Int.max
    /// Whether the keys are being read from the disk.
    private var isLoading = false
    /// Whether operators want reads of this primary without a lease.
    private var readsWhenDown = false
    /// Whether this node may serve reads of the slots it owns.
    package private(set) var mayRead = false
    /// Whether this node may serve the slots it owns.
    package private(set) var mayServe = false
    /// Whether writes wait, because links have too much to send or the disk needs a rewrite first.
    /// They are not refused.
    package private(set) var isThrottled = false
    /// Whether every command for these slots is executed at once.
    package private(set) var isClear = false
    /// Number of request and reply bytes in the batch at which the thread refreshes the gate. A
    /// command that may have taken long sets it to 0.
    package var nextRefresh = 0
    /// Whether the client of the present batch speaks TLS, so that redirects name such ports.
    package var isClientTLS = false

    /// The gate admits nothing until its first refresh.
    package init(_ serving: ServingState) {
        routing = serving.routing
    }

    /// A gate for one moment, for a thread that does not make the store follow the topology.
    package init(_ serving: ServingState, at now: Instant) {
        self.init(serving)
        refresh(serving, clock: { now }, follow: { _, _ in })
    }

    /// From now on each refresh reports which topology this thread uses.
    package mutating func report(as reader: TopologyReaders.ID) {
        self.reader = reader
        generation = 0
    }

    /// Reports that the thread has refreshed the gate since it read the number of this round.
    package func acknowledgeRound(to serving: ServingState, in round: Int) {
        if let reader { serving.readers.acknowledge(by: reader, in: round) }
    }

    /// Brings clock, lease and routing up to date.
    ///
    /// - Parameters:
    ///   - progress: Number of bytes of this batch so far.
    ///   - follow: Applies a new topology to the store.
    package mutating func refresh(
        _ serving: ServingState, at progress: Int = 0, clock: () -> Instant,
        follow: (OwnedSlots, Instant) -> Void
    ) {
        refreshedAt = clock()
        // A lease that grows is published after the routing that it belongs to. If the routing has
        // moved since it was read, the lease may be that of the next one.
        repeat {
            if serving.routingGeneration != generation {
                generation = serving.routingGeneration
                routing = serving.routing
                follow(routing.owned, refreshedAt)
                if let reader { serving.readers.saw(generation, by: reader) }
                // Loading the topology may have taken some time.
                refreshedAt = clock()
            }
            term = serving.servingTerm
        } while serving.routingGeneration != generation
        isHeldBack = serving.isHeldBack
        holdsLease = holdsLease(at: refreshedAt)
        mustWait = !holdsLease && refreshedAt < term.waitDeadline
        disk = serving.effects.diskAdmission
        writeByteLimit = disk.requestByteLimit
        isLoading = serving.effects.isLoading
        readsWhenDown = serving.allowsReadsWhenDown
        mayRead = holdsLease && !isHeldBack
        mayServe = mayRead && (!disk.refusesWrites || disk.admitsDeletions)
        isThrottled = mayServe && (serving.effects.isThrottled || disk.delaysWrites)
        isClear = mayServe && !isThrottled
        nextRefresh = progress &+ Self.refreshInterval
    }

    /// Whether the lease that was found at the last refresh is still valid.
    package func holdsLease(at now: Instant) -> Bool {
        routing.mayServe(at: now, leaseUntil: term.leaseDeadline)
    }

    // MARK: Replies

    /// The lease under which commands are executed since the last refresh; nil without one.
    package var replyLease: ReplyLease? {
        guard holdsLease else { return nil }
        return ReplyLease(until: term.leaseDeadline, primarySince: routing.primarySince)
    }

    /// Whether replies of commands that were executed under this lease may leave now (DESIGN D5).
    ///
    /// A process can be stopped between execution and release, and another node can be the primary
    /// when it resumes. No other node is the primary while the lease lasts, unless this node has
    /// returned the lease; then the successor has all writes that the replies depend on.
    package func mayRelease(_ lease: ReplyLease, at now: Instant) -> Bool {
        if Mutant.repliesLeaveLate.isPlanted { return true }
        if now < lease.until { return true }
        return holdsLease(at: now) && routing.primarySince == lease.primarySince
    }

    /// Whether a command for this slot may be executed.
    @inline(__always)
    package func admits(_ slot: HashSlot) -> Bool { mayServe && routing.isOwnedHere(slot) }

    /// Whether keys of a slot that this node holds may be taken out of it.
    package func admitsRemoval(from slot: HashSlot) -> Bool { mayServe && routing.isHeld(slot) }

    /// Whether commands for this slot wait, because it changes hands or one of its keys leaves.
    package func isPaused(_ slot: HashSlot) -> Bool {
        mayRead && (routing.isPaused(slot) || routing.isClaimed(slot))
    }

    /// Whether a command or a transaction waits for slots that change hands.
    ///
    /// - Parameter writesAllKeys: As `FLUSHALL` does. It waits for every slot, because it could not
    ///   remove keys that the other shard has by now.
    package func isPaused(_ route: KeyRouting, writesAllKeys: Bool) -> Bool {
        guard mayRead, routing.hasPausedSlots || !routing.claimed.isEmpty else { return false }
        guard case .slot(let slot) = route else { return writesAllKeys }
        return writesAllKeys || isPaused(slot)
    }

    /// Whether a client that accepts old data may read the slot here. The store must have a whole
    /// copy, too.
    package func mayReadCopy(of slot: HashSlot) -> Bool {
        !routing.isSealed && routing.isReplicatedHere(slot)
    }

    /// Whether the slot's sharded channels are here: this node's shard owns the slot.
    package func hasChannels(of slot: HashSlot) -> Bool {
        switch routing.route(slot) {
        case .here, .paused, .open: true
        case .moved, .unassigned: routing.isReplicatedHere(slot)
        }
    }

    /// Whether the slot may be read although this node does not serve it now: it is the primary as
    /// far as it knows, and `cluster-allow-reads-when-down` is set. Another node may have become
    /// the primary since, so the data may be old.
    package func mayReadWhenDown(_ slot: HashSlot) -> Bool {
        readsWhenDown && !routing.isSealed && routing.isOwnedHere(slot)
    }

    /// Whether a command without keys, such as `SCAN`, may read the whole store. As in Redis, a
    /// replica answers it without `READONLY`.
    package func mayReadAll(of keyspace: EmbeddedKeyspace<some PartitionAccess>) -> Bool {
        if mayRead { return true }
        guard !routing.isSealed else { return false }
        return routing.isReplica ? keyspace.isCopy : readsWhenDown
    }

    /// Like ``admits(_:)``, but a full disk does not refuse a read.
    package func admits(_ slot: HashSlot, isWrite: Bool) -> Bool {
        (isWrite ? mayServe : mayRead) && routing.isOwnedHere(slot)
    }

    /// Whether a command that touches keys of any slot may be executed.
    package func admitsAnySlot(isWrite: Bool) -> Bool { isWrite ? mayServe : mayRead }

    /// Writes why a command for keys of any slot is not admitted.
    package func refuseAnySlot(isWrite: Bool, into reply: inout ReplyWriter) {
        if isWrite, routing.isReplica, !isLoading { return reply.refuseWriteToReplica() }
        guard mayRead else { return refuseAll(into: &reply) }
        refuseWrite(into: &reply)
    }

    /// What becomes of a write that this node may serve, for the room on its disk.
    ///
    /// - Parameter byteCount: Of the request.
    func room(forWriteOf byteCount: Int, isDeletion: Bool) -> WriteRoom {
        if byteCount < writeByteLimit || isDeletion && disk.admitsDeletions { return .enough }
        return disk.isRewriting ? .afterRewrite : .exhausted
    }

    /// A compressed value counts with its full size, which it has in the next base.
    package func room(for id: CommandID, _ frame: CommandFrame) -> WriteRoom {
        room(forWriteOf: frame.byteCount + frame.uncompressedByteCount, isDeletion: id.isDeletion)
    }

    /// Writes the error for a full disk.
    package func refuseWrite(into reply: inout ReplyWriter) {
        reply.refuseForFullDisk()
    }

    /// This node serves nothing now.
    private func refuseAll(into reply: inout ReplyWriter) {
        reply.error(
            isLoading
                ? "LOADING Redis is loading the dataset in memory"
                : "CLUSTERDOWN The cluster is down")
    }

    /// Writes who serves the slot, or why nobody does. For slots that are not admitted.
    package func refuse(_ slot: HashSlot, into reply: inout ReplyWriter) {
        if mayRead, routing.isOwnedHere(slot) { return refuseWrite(into: &reply) }
        if isPaused(slot) {
            return reply.error("TRYAGAIN The slot is being handed to another node")
        }
        guard !isHeldBack else { return reply.error("CLUSTERDOWN The cluster is down") }
        switch routing.verdict(on: slot, mayServe: false) {
        case .unassigned: reply.error("CLUSTERDOWN Hash slot not served")
        case .down, .serve: refuseAll(into: &reply)
        case .moved(let index):
            let target = routing.target(index).text(forTLS: isClientTLS)
            reply.error(text: "MOVED \(slot) \(target)")
        }
    }
}

/// The lease that a node had when it executed a command.
package struct ReplyLease: Hashable, Sendable {
    /// The end of the lease, on the lease clock.
    package let until: Instant
    /// ``RoutingSnapshot/primarySince`` at that time.
    package let primarySince: Revision
}

/// Whether the disk has room for a write.
package enum WriteRoom: Hashable, Sendable {
    case enough
    /// The write waits, because a rewrite of the log is about to free space.
    case afterRewrite
    /// The write is refused.
    case exhausted
}

extension ReplyWriter {
    mutating func refuseWriteToReplica() {
        error("READONLY You can't write against a read only replica.")
    }
}
