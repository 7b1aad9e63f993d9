package import ClusterEngine
package import EmberCluster

/// Decides whether this node may execute a command now: it must own the slot and hold the lease of
/// its shard (see "Leases" in ClusterEngine/DESIGN.md). ``admit(_:)`` has the rules.
///
/// Each I/O thread has a gate of its own. The thread brings it up to date before each batch of
/// commands, and again within long batches, so that a batch stops when the lease ends.
@usableFromInline
package struct ServingGate {
    /// Number of request and reply bytes between two refreshes. 16 KiB are several hundred small
    /// commands or one large one: about a tenth of a millisecond.
    private static let refreshInterval = 16 << 10

    /// The routing as of the last refresh. All other properties are from that refresh too.
    package private(set) var routing: RoutingSnapshot
    /// The version of the cached routing. Versions begin at 1, so the first refresh loads the
    /// routing.
    private var generation: UInt64 = 0
    /// This thread's id in ``TopologyReaders``; nil if it does not report there.
    private var reader: TopologyReaders.ID?
    private var term = ServingTerm(leaseDeadline: .zero, waitDeadline: .zero)
    /// The time of the last refresh, on the lease clock.
    package private(set) var refreshedAt = Instant.zero
    /// Whether the lease was valid at the last refresh.
    package private(set) var holdsLease = false
    /// Whether this node will soon have a lease, or know who has it. Commands wait for that and are
    /// not refused.
    package private(set) var mustWait = false
    /// The role that clients see in a cluster with numbered databases; nil with hash slots.
    package private(set) var standalone: StandaloneRole?
    /// Whether the keyspace is `databases`. With a getter in place of this stored property, each
    /// command would copy the gate.
    package private(set) var hasDatabases = false
    /// Whether this node serves nothing, because full coverage is required and some slots are down.
    private(set) var isHeldBack = false
    /// The writes that the disk has room for.
    package private(set) var disk = DiskAdmission.unlimited
    /// The size of the largest write request that the disk has room for.
    package private(set) var writeByteLimit = Int.max
    /// Whether it has room for any write, or the keys are in memory only.
    package private(set) var isDiskUnlimited = true
    /// Whether the keys are being read from the disk.
    private(set) var isLoading = false
    /// Whether `cluster-allow-reads-when-down` is set, so that a primary serves reads without a
    /// lease.
    private(set) var readsWhenDown = false
    /// Whether this node, as a replica, refuses reads because it has lost contact with the cluster.
    private(set) var refusesCopyReads = false
    /// Whether this node may serve reads of the slots it owns.
    package private(set) var mayRead = false
    /// Whether this node may serve the slots it owns.
    package private(set) var mayServe = false
    /// Whether writes must wait, because replication lags or the append-only log needs a rewrite
    /// first. They are not refused.
    package private(set) var isThrottled = false
    /// Whether commands for owned slots run at once: the node may serve, and is not throttled.
    package private(set) var servesAtOnce = false
    /// Number of request and reply bytes in the batch at which the thread refreshes the gate. A
    /// command that may have taken long sets it to 0.
    package var nextRefresh = 0
    /// Whether the client of the present batch speaks TLS, so that redirects name such ports.
    package var isClientTLS = false

    /// The gate admits nothing until its first refresh.
    package init(_ serving: ServingState) {
        routing = serving.routing
    }

    /// Creates a gate that is refreshed once, without applying the topology to the store.
    package init(_ serving: ServingState, at now: Instant) {
        self.init(serving)
        refresh(serving, clock: { now }, follow: { _, _ in })
    }

    /// From now on each refresh reports which topology this thread uses.
    package mutating func report(as reader: TopologyReaders.ID) {
        self.reader = reader
        generation = 0
    }

    /// Answers request number `round` for all I/O threads to refresh their lease and routing. The
    /// thread must have read that number before its last refresh.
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
        while !refreshLease(serving, at: progress, clock: clock) {
            generation = serving.routingGeneration
            routing = serving.routing
            follow(routing.owned, refreshedAt)
            if let reader { serving.readers.saw(generation, by: reader) }
        }
    }

    /// The fast path of ``refresh(_:at:clock:follow:)``, for an unchanged routing.
    ///
    /// - Returns: False if the routing has changed. Only the clock is up to date then.
    package mutating func refreshLease(
        _ serving: ServingState, at progress: Int, clock: () -> Instant
    ) -> Bool {
        refreshedAt = clock()
        // An extended lease is published after the routing that it belongs to. So if the routing
        // has changed since this gate read it, the lease may belong to the new routing.
        let latest = serving.servingTerm
        guard serving.routingGeneration == generation else { return false }
        term = latest
        isHeldBack = serving.isHeldBack
        holdsLease = holdsLease(at: refreshedAt)
        mustWait = term.leaseDeadline <= refreshedAt && refreshedAt < term.waitDeadline
        standalone = StandaloneRole(routing, holdsLease: holdsLease, mustWait: mustWait)
        hasDatabases = standalone != nil
        disk = serving.effects.diskAdmission
        writeByteLimit = disk.requestByteLimit
        isDiskUnlimited = disk.rawValue == DiskAdmission.unlimited.rawValue
        isLoading = serving.effects.isLoading
        readsWhenDown = serving.allowsReadsWhenDown
        refusesCopyReads = serving.refusesCopyReads(at: refreshedAt)
        mayRead = holdsLease && !isHeldBack
        mayServe = mayRead && (!disk.refusesWrites || disk.admitsDeletions)
        isThrottled = mayServe && (serving.effects.isThrottled || disk.delaysWrites)
        servesAtOnce = mayServe && !isThrottled
        nextRefresh = progress &+ Self.refreshInterval
        return true
    }

    /// Brings the next refresh nearer by the time of a command whose bytes say nothing about its
    /// work. `APPEND`, for example, sometimes copies the whole value. 4 ns count as a byte.
    package mutating func noteCommand(nanoseconds: Int64) {
        nextRefresh &-= Int(truncatingIfNeeded: nanoseconds &>> 2)
    }

    /// Whether the lease that was found at the last refresh is still valid.
    package func holdsLease(at now: Instant) -> Bool {
        routing.mayServe(at: now, leaseUntil: term.leaseDeadline)
    }

    /// For how long commands have waited because the lease has run out, which can take seconds. Nil
    /// during a handover, which takes milliseconds.
    package var renewalWait: Duration? {
        guard mustWait, term.lastDeadline > .zero, term.lastDeadline <= refreshedAt else {
            return nil
        }
        return term.lastDeadline.duration(to: refreshedAt)
    }

    package var awaitsRenewal: Bool { renewalWait != nil }

    /// The lease under which commands are executed since the last refresh; nil without one.
    package var replyLease: ReplyLease? {
        guard holdsLease else { return nil }
        return ReplyLease(until: term.leaseDeadline, primarySince: routing.primarySince)
    }

    /// Whether commands for some slots wait, because of a cutover or because `MIGRATE` is sending a
    /// key.
    package var hasPausedSlots: Bool {
        mayRead && (routing.hasPausedSlots || !routing.claimed.isEmpty)
    }

    /// Whether `MIGRATE` may remove keys from a slot that it has put on hold.
    package func admitsRemoval(from slot: HashSlot) -> Bool { mayServe && routing.isHeld(slot) }

    /// Whether the slot's sharded channels are here: this node's shard owns the slot. In the
    /// keyspace `databases` every node has all channels.
    package func hasChannels(of slot: HashSlot) -> Bool {
        if hasDatabases { return true }
        return switch routing.route(slot) {
        case .here, .paused, .open: true
        case .moved, .primaryGone, .unassigned: routing.isReplicatedHere(slot)
        }
    }
}
