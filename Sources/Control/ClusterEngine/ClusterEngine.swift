// The whole control plane of one node as one value: Raft, gossip, joining, leases and the leader's
// duties, composed. One input in, one ordered batch of effects out; time and randomness are
// arguments, so the simulator runs this very code.

package import EmberCluster
package import GossipProtocol
package import RaftConsensus
package import WireCodec

/// The engine passes inputs to machines, and what they return into one batch of effects. Each
/// machine owns its state, and none of them knows another one.
///
/// Invariants (`checkInvariants()`): `applied` is the index that `state` stands at; every call gets
/// one answer; nothing is sent for a cluster other than `identity.cluster`, except to join it.
package struct ClusterEngine: Sendable {
    package let settings: EngineSettings
    package internal(set) var identity: NodeIdentity
    package internal(set) var boot: Boot
    let place: BootPlace
    package let address: NodeAddress

    // MARK: What the log has decided

    /// The result of all entries up to `applied`.
    package internal(set) var state: ClusterState
    package internal(set) var applied = LogIndex.zero
    /// Revision and hash of the topology, for other nodes. Both change together, after a batch of
    /// entries has been applied.
    var topologyHint = TopologyHint.none
    var history = LogHistory()
    /// After a restart: the state from the snapshot and the log on disk. Some of its entries may
    /// never have been committed. It is only displayed, until the committed entries are applied.
    var remembered: ClusterState?
    /// The processes that the log on disk names. Some of these entries may not be committed.
    var foundProcesses: OrderedTable<NodeProcess> = OrderedTable()

    // MARK: Machines

    var raft: RaftCore<ClusterCommand>
    var gossip: GossipCore
    var calls: CallBook
    var meetings = MeetingBook()
    var transfers: LeadershipTransfers
    var addresses = AddressBook()
    var follower = LogFollower()
    var guide = LeaderGuide()
    var snapshots = SnapshotShelf()
    var holder: LeaseHolder
    var granter: LeaseGranter
    var controllers: LeaderControllers
    /// Where the stream of each shard ended when a primary last died, by the word of its witness.
    var streamEnds: [ShardID: StreamPosition] = [:]
    /// The last open slot of each shard that this process has seen close.
    var closings: [ShardID: CatchUpRule.Closing] = [:]
    /// Set while the keys of this node are being read from its disk.
    var isLoading = false
    /// Set while the data of this node stands still.
    var dataPause: DataPause?
    /// Until then this node expects a lease, because it has just become the primary, or because its
    /// data stood still for a handover.
    var expectsLeaseUntil = Instant.zero
    var clientDeadline = ClientDeadline()
    var joiner = Joiner()
    var clones: CloneWatch
    var disk = DiskWatch()
    var watchdog = ThreadWatchdog()
    var levels: LevelWatch
    var queries: [Query] = []
    /// Of the running import; in memory only.
    var importAccess: ImportAccess?
    /// Set while this node is not what its disk says.
    var readmission: Readmission?
    /// The last process of an earlier life that spoke.
    var lastOutdated: PeerIdentity?
    /// An operator has made this node the only voter, while it was stopped.
    var isForced: Bool
    var secondLeaders: [SecondLeader] = []
    var poll = LeaderPoll()

    // MARK: This process

    /// Set between the decision to move to another cluster and the disk's word that it is recorded.
    var isAdopting = false
    /// Whether this process has applied all that was decided before it began.
    enum Past { case unknown, asked, known }
    var past = Past.unknown
    /// This node has announced its shutdown and serves nothing any more.
    var hasLeft = false
    /// Whether no leader has been heard of for a lease length.
    var isWithoutLeader = true
    var random: SplitMix64
    /// Drawn by each process, to be told from all others of this node.
    private let processNumber: UInt64
    /// Requests to other nodes and calls share their numbers. They begin somewhere else in each
    /// process: a late answer to an earlier process must not be taken for one to this one.
    private var lastRequestNumber: UInt64
    private var lastReadToken: UInt64 = 0
    /// The topology that the slowest I/O thread of this node uses.
    private var topologyInUse: TopologyVersion?
    /// End of the stream of this node's shard.
    private(set) var streamOffset: UInt64 = 0
    /// Calls of the service layer.
    var tally = (begun: 0, answered: 0)
    /// The latest reading of both clocks, to date jobs.
    private var wallClock: (milliseconds: Int64, at: Instant)

    var actions: [EngineAction] = []
    /// When the last input came that no effects were taken after.
    private var dirtySince: Instant?
    /// Whether the view that the service layer reads is out of date.
    package internal(set) var isViewStale = true
    var nextHousekeeping: Instant
    private var lastHousekeeping = Instant.zero

    /// - Parameters:
    ///   - stored: The identity on disk, with this process recorded in it.
    ///   - place: Where this process runs.
    ///   - recovered: Log and votes on disk for this identity; empty when there are none.
    ///   - hasForgotten: The disk does not hold all that this member has promised.
    ///   - isForced: An operator has made this node the only voter.
    ///   - snapshotBytes: The state that `recovered.snapshot` stands for; nil when there is none.
    /// - Throws: `WireError` when the snapshot is not one of this version.
    package init(
        _ stored: StoredIdentity, at place: BootPlace, address: NodeAddress,
        recovered: RecoveredState<ClusterCommand>, hasForgotten: Bool = false,
        isForced: Bool = false, snapshotBytes: [UInt8]?,
        settings: EngineSettings = EngineSettings(), seed: UInt64, now: Instant, wallClock: Int64
    ) throws(WireError) {
        self.settings = settings
        identity = stored.identity
        boot = stored.boot
        self.place = place
        self.address = address
        self.isForced = isForced
        levels = LevelWatch(recorded: stored.level)
        self.wallClock = (wallClock, now)
        random = SplitMix64(seed: seed)
        // Short enough to be sent in seven bytes, and counted up from for ever.
        processNumber = random.next() >> 16
        lastRequestNumber = processNumber
        state = ClusterState(id: identity.cluster)
        if let snapshotBytes {
            state = try ClusterState(wireBytes: snapshotBytes)
            applied = recovered.snapshot.index
        }
        raft = RaftCore(
            id: identity.raftID, recovered: recovered, settings: settings.raft, at: now,
            using: &random)
        gossip = GossipCore(
            selfID: identity.node, boot: boot, address: address,
            settings: settings.gossip, using: &random)
        calls = CallBook(
            client: ProposalClient(
                member: stored.identity.raftID.rawValue, process: processNumber),
            settings: settings)
        transfers = LeadershipTransfers(settings: settings)
        holder = LeaseHolder(settings: settings)
        granter = LeaseGranter(settings: settings)
        controllers = LeaderControllers(settings: settings)
        clones = CloneWatch(settings: settings)
        nextHousekeeping = now
        // Entries up to here were logged by an earlier process.
        history = LogHistory(through: raft.lastIndex)
        shareMembership(at: now)
        learnAddresses(from: recovered.entries)
        if stored.place != .unknown, !place.provesEnd(ofProcessAt: stored.place) {
            clones.begin(isSilent: true, at: now)
        }
        let isMissing = recovered.isEmpty && recovered.snapshot.configuration.voters.isEmpty
        if hasForgotten || isMissing { missingLog(at: now) }
        // An entry shows that it has led since.
        if recovered.entries.isEmpty { delayElection(at: now) }
    }

    // MARK: Inputs

    /// Time has passed; to be called at ``nextDeadline`` or soon after.
    package mutating func tick(at now: Instant, wallClock milliseconds: Int64) {
        wallClock = (milliseconds, now)
        guard !isAdopting else { return }
        if isSilent {
            seekClone(at: now)
            return markDirty(at: now)
        }
        raft.tick(at: now)
        gossip.tick(at: now)
        // An idle node keeps house when it is awake anyway.
        let earliest = lastHousekeeping.advanced(by: Self.idleTickInterval.lowerBound)
        if now >= min(nextHousekeeping, earliest) { keepHouse(at: now) }
        markDirty(at: now)
    }

    package mutating func receive(_ packet: GossipPacket, at now: Instant) {
        guard !isAdopting, !isSilent else { return }
        if let end = packet.streamEnd { streamEnded(at: end, of: packet.sender, packet.boot) }
        gossip.receive(packet, at: now)
        markDirty(at: now)
    }

    /// - Returns: Whether a turn must follow. A leader's peers mostly say that they are there, and
    ///   ask for leases that can wait for the next heartbeat.
    @discardableResult
    package mutating func receive(
        _ message: BusMessage, from peer: PeerIdentity, at now: Instant
    ) -> Bool {
        guard !isAdopting else { return false }
        let deadline = nextDeadline
        dispatch(message, from: peer, at: now)
        if message.isOftenIdle, !hasNews, nextDeadline >= deadline { return false }
        markDirty(at: now)
        return true
    }

    private var hasNews: Bool {
        raft.mayHaveActions || gossip.hasActions || !actions.isEmpty || isViewStale
    }

    /// A write, and every one before it, is durable: what waited for it may leave.
    package mutating func persisted(
        _ token: WriteToken, releasing messages: [RaftEnvelope<ClusterCommand>], at now: Instant
    ) {
        guard !isAdopting else { return }
        for message in messages { post(message, at: now) }
        raft.persisted(token, at: now)
        disk.finished(through: token)
        watchDisk(at: now)
        markDirty(at: now)
    }

    /// - Parameter cluster: The one that the call is meant for, which this node may have left
    ///   since; nil for any.
    package mutating func call(
        _ id: CallID, _ call: EngineCall, in cluster: ClusterID? = nil, at now: Instant
    ) {
        if cluster == nil || cluster == identity.cluster {
            begin(call, for: id, at: now)
        } else {
            actions.append(.answer(id, .failure(.joining(target: identity.cluster))))
        }
        markDirty(at: now)
    }

    /// The disk of the log has no room for more, or has room again.
    package mutating func storage(isFull: Bool, at now: Instant) {
        guard !isAdopting else { return }
        raft.storage(isFull: isFull, at: now)
        disk.isFull = isFull
        note(.storageFull(isFull))
        isViewStale = true
        markDirty(at: now)
    }

    /// A datagram to an address could not be sent.
    package mutating func sendFailed(to address: NodeAddress, at now: Instant) {
        guard !isAdopting, let node = state.nodes.first(where: { $0.address == address }) else {
            return
        }
        gossip.sendFailed(to: node.id, at: now)
        markDirty(at: now)
    }

    /// The stream to an address broke, or could not be opened.
    package mutating func unreachable(
        _ address: NodeAddress, _ failure: ReachFailure = .closed, at now: Instant
    ) {
        guard !isAdopting else { return }
        if let node = state.nodes.first(where: { $0.address == address }) {
            raft.reportUnreachable(RaftID(node.raftID))
        }
        followingUnreachable(address, at: now)
        meetingsUnreachable(address, failure, at: now)
        if state.seal != nil { joiner.unreachable(address) }
        markDirty(at: now)
    }

    /// The topology that the slowest I/O thread of this node uses. Slots that were taken from this
    /// node are free when every thread has seen it, so the leader hears of that at once.
    package mutating func threadsUse(_ version: TopologyVersion, at now: Instant) {
        let before = seenRevision
        topologyInUse = version
        let seen = seenRevision
        guard seen > before, let key = leaseKey,
            state.quarantine.contains(where: {
                $0.shard == key.shard && $0.revision > before && $0.revision <= seen
            })
        else { return }
        holder.askSoon()
        nextHousekeeping = now
    }

    /// The stream of this node's shard has come this far.
    package mutating func streamCame(to offset: UInt64) { streamOffset = offset }

    /// The revision that every I/O thread of this node has seen.
    var seenRevision: Revision {
        guard let version = topologyInUse, version.cluster == identity.cluster else { return 0 }
        // Entries after the last change of the topology mean nothing to the threads.
        return version.revision >= state.revision ? applied.rawValue : version.revision
    }

    /// Tells the others that this node is going, so that they need not suspect it first, and hands
    /// leadership on, so that nobody waits for an election time-out.
    package mutating func leave(at now: Instant) {
        hasLeft = true
        if let heir = raft.bestHeir(at: now) { try? raft.transferLeadership(to: heir, at: now) }
        gossip.leave(at: now)
        markDirty(at: now)
    }

    // MARK: Outputs

    /// When ``tick(at:wallClock:)`` must be called at the latest.
    package var nextDeadline: Instant {
        if isAdopting { return .distantFuture }
        if isSilent, let search = clones.search { return search.nextRound }
        // A leader sends its probes with its heartbeats, and wakes once for both.
        let leeway = raft.isLeader ? settings.gossip.probeInterval / 2 : .zero
        return min(raft.nextDeadline, gossip.nextDeadline(probeLeeway: leeway), nextHousekeeping)
    }

    /// Everything that the inputs since the last call have led to. Calls, messages and finished
    /// writes that come between two calls share one write, one message to each peer and one round
    /// of heartbeats.
    package mutating func takeActions() -> [EngineAction] {
        if let now = dirtySince { runUntilIdle(at: now) }
        dirtySince = nil
        defer { actions = [] }
        return actions
    }

    // MARK: Steps

    /// To be called at the end of every input.
    mutating func markDirty(at now: Instant) { dirtySince = now }

    /// Folds the machines' effects into one batch until none is left.
    private mutating func runUntilIdle(at now: Instant) {
        repeat {
            // The machines of the old cluster may still want to write. That would end up in the log
            // of the new cluster.
            if isAdopting { return }
            drainGossip(at: now)
            advanceCalls(at: now)
        } while drainRaft(at: now)
    }

    /// Time between two looks while nothing waits.
    static let idleTickInterval = Duration.milliseconds(200)...Duration.milliseconds(300)

    /// Does the regular work that follows no input: retries, deadlines, leases, duties.
    private mutating func keepHouse(at now: Instant) {
        lastHousekeeping = now
        watchDisk(at: now)
        watchThreads(at: now)
        watchLease(until: leaseDeadline, at: now)
        retryCalls(at: now)
        snapshots.forget(isSending: raft.isSendingSnapshot, at: now)
        forgetGuide(at: now)
        renewLease(at: now)
        continueJoin(at: now)
        readPast(at: now)
        reportSelf(at: now)
        watchSecondLeaders(at: now)
        seekLeader(at: now)
        pullTopology(at: now)
        seekClone(at: now)
        followLevel()
        endLateSurvey(at: now)
        endLateQueries(at: now)
        forgetEndedImport()
        endLatePause(at: now)
        if readmission != nil { requestReadmission(at: now) }
        nextHousekeeping = .distantFuture
        runControllers(at: now)
        watchLeader(at: now)
        scheduleTick(
            by: now.advanced(
                by: isBusy(at: now) ? .milliseconds(50) : Self.idleTickInterval.upperBound))
        scheduleTick(by: followerDeadline(at: now))
        if let until = dataPause?.until { scheduleTick(by: until) }
        if holder.nextRequest > now { scheduleTick(by: holder.nextRequest) }
        isViewStale = true
    }

    /// Whether something waits that only the next look moves on.
    private func isBusy(at now: Instant) -> Bool {
        !calls.isEmpty || !meetings.isEmpty || !transfers.isEmpty || state.seal != nil
            || controllers.jobs.isBusy || controllers.failovers.isBusy || isSeeking(at: now)
            || !isFed(at: now) && holder.unansweredSince != nil || lacksLease(at: now)
    }

    /// Whether this node could serve if the leader answered.
    private func lacksLease(at now: Instant) -> Bool {
        leader != nil && leaseKey.map { holder.deadline(for: $0) <= now } ?? false
    }

    /// The next look comes at this instant, or before.
    mutating func scheduleTick(by deadline: Instant) {
        nextHousekeeping = min(nextHousekeeping, deadline)
    }

    mutating func nextRequestNumber() -> UInt64 {
        lastRequestNumber += 1
        return lastRequestNumber
    }

    mutating func nextReadToken() -> ReadToken {
        lastReadToken += 1
        return ReadToken(lastReadToken)
    }

    /// The name of this process in the stamps of its changes.
    package var proposalClient: ProposalClient {
        ProposalClient(member: identity.raftID.rawValue, process: processNumber)
    }

    mutating func emit(_ message: BusMessage, to address: NodeAddress) {
        // This member has no known address, because another node has taken it over.
        if address == .none { return }
        actions.append(.message(message, to: address))
    }

    mutating func note(_ event: EngineEvent) {
        actions.append(.log(event))
    }

    /// How this node introduces itself on a stream.
    package var peerIdentity: PeerIdentity {
        PeerIdentity(
            node: identity.node, cluster: identity.cluster, boot: boot, address: address,
            level: settings.highestLevel.number)
    }

    /// Milliseconds since 1970, carried forward from the last tick.
    func wallMilliseconds(at now: Instant) -> Int64 {
        wallClock.milliseconds + wallClock.at.duration(to: now).wholeMilliseconds
    }
}

extension RecoveredState {
    /// Whether the disk holds nothing that a member has ever promised.
    fileprivate var isEmpty: Bool {
        entries.isEmpty && snapshot.index == .zero && hardState == HardState()
    }
}
