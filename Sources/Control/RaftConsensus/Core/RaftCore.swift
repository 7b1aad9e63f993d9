@_spi(Mutants) public import EmberCluster

/// One member's side of Raft (Ongaro and Ousterhout 2014; "thesis": Ongaro 2014), as a value.
///
/// Inputs are messages, ticks, proposals and reports of finished disk writes; they return at once.
/// The resulting actions are drained with ``takeActions()``, after one input or after many:
/// proposals and reads that arrive between two drains share their messages, write and heartbeat
/// round. The core reads no clock, sends nothing, and has no randomness but what it is seeded with.
///
///     follower ──timeout──> preCandidate ──quorum──> candidate ──quorum──> leader
///        ^                       │  ^                  │  │                   │
///        └──────leader heard─────┴──└─────timeout──────┘──┴──higher term, ────┘
///                                                            quorum silent
///
/// Always: `applied <= min(committed, durable) <= lastIndex`, except while a received snapshot is
/// being written, when `durable` has fallen back.
///
/// Deviations from the paper: pre-vote and leader stickiness are always on (thesis 9.6, 4.2.3); a
/// leader without a quorum's answers steps down (6.2); configurations are joint and in force when
/// appended (4.3); a tick that comes later than the election timeout blames this node and not the
/// leader; the election timeout backs off while leaders keep changing.
public struct RaftCore<Command: Sendable & Equatable>: Sendable {
    /// The ID of this member. It need not be in the configuration: a new member waits until a
    /// leader adds it.
    public let id: RaftID
    /// The timing and limits. Only ``setTiming(heartbeatInterval:electionTimeout:at:)`` changes
    /// them.
    public internal(set) var settings: RaftSettings

    var hardState: HardState
    var log: RaftLog<Command>
    var configurations: ConfigurationHistory

    /// The newest snapshot of the state machine, which stands for the log up to its index.
    var snapshot: SnapshotPoint

    var role = MemberRole.follower(leader: nil)
    var committed: LogIndex

    /// The last index that was handed to the caller to apply.
    var applied: LogIndex

    /// The last index up to which the log on disk equals the log in memory.
    var durable: LogIndex

    /// The randomized election timeout, in [T, 2T). It is drawn again at each timeout and for each
    /// term. Otherwise a member that lost an election because of a long timeout would keep it, and
    /// be slow to notice the loss of the next leader.
    var electionTimeout: Duration
    var timeouts: SplitMix64
    var electionDeadline: Instant
    var backoff = ElectionBackoff()

    /// When a leader was last heard; nil when never since the start or when it was deposed.
    var leaderContact: Instant?

    /// Whether the last leader's process is known to have died. The next election then does not
    /// count towards lengthening the election timeout.
    var hasLeaderEnded = false

    /// The last answer to a heartbeat. The same one is not sent twice.
    var lastAnswer: (term: Term, reply: AppendReply)?

    var incomingSnapshot: IncomingSnapshot?

    /// Whether this member may have lost votes or acknowledged entries; see ``abstain(at:)``.
    var isAbstaining = false

    /// Whether the disk is too full for new entries. Writes that are already queued, and votes, may
    /// still succeed.
    var isStorageFull = false

    /// Whether a disk write is taking far too long; see ``storage(isHanging:at:)``.
    var isStorageHanging = false
    /// When this node last noticed that its process had stalled.
    var awokeAt: Instant?

    var pendingWrite = PendingWrite<Command>()
    var issuedWrites: [IssuedWrite] = []
    var lastToken = WriteToken(0)
    var outbox = RaftActions<Command>()

    /// Whether ``takeActions()`` may return any work, because an input has arrived since its last
    /// call.
    public internal(set) var mayHaveActions = true

    /// Creates a member from the state that was recovered from its disk.
    ///
    /// A sole voter is elected by its first tick; others wait for a whole election timeout.
    public init(
        id: RaftID, recovered: RecoveredState<Command>, settings: RaftSettings, at now: Instant,
        using generator: inout some RandomNumberGenerator
    ) {
        self.id = id
        self.settings = settings
        hardState = recovered.hardState
        snapshot = recovered.snapshot
        log = RaftLog(snapshot: recovered.snapshot, entries: recovered.entries)
        configurations = ConfigurationHistory(snapshot: recovered.snapshot)
        for entry in log.entries { configurations.record(entry) }
        committed = snapshot.index
        applied = snapshot.index
        durable = log.lastIndex
        timeouts = SplitMix64(seed: generator.next())
        electionTimeout = timeouts.drawElectionTimeout(from: settings.electionTimeout)
        electionDeadline = now
        if !isSoleVoter { electionDeadline = now.advanced(by: electionTimeout) }
        precondition(
            log.lastTerm <= hardState.term, "log of \(log.lastTerm) with term \(hardState.term)")
    }
}

/// The content of a member's disk at the start.
public struct RecoveredState<Command: Sendable & Equatable>: Equatable, Sendable {
    /// The term and vote that a ``RaftWrite`` last made durable.
    public var hardState: HardState
    /// The newest durable snapshot. The caller restores its state machine from it; entries after it
    /// are applied again.
    public var snapshot: SnapshotPoint

    /// The log's entries, with consecutive indexes. They may overlap the snapshot, but must not
    /// leave a gap after it.
    public var entries: [RaftEntry<Command>]

    /// Creates a recovered state. The defaults describe the empty disk of a member that will be
    /// added to a group.
    public init(
        hardState: HardState = HardState(), snapshot: SnapshotPoint = .origin,
        entries: [RaftEntry<Command>] = []
    ) {
        self.hardState = hardState
        self.snapshot = snapshot
        self.entries = entries
    }

    /// Returns the initial state for the founding members of a new group with these voters. A
    /// member that joins later begins with an empty state instead.
    public static func founding(voters: [RaftID]) -> RecoveredState {
        RecoveredState(
            snapshot: SnapshotPoint(
                index: .zero, term: .zero, configuration: RaftConfiguration(voters: voters)))
    }
}

// MARK: - Inputs

extension RaftCore {
    /// When the caller should next call ``tick(at:)``. Any input may change it.
    public var nextDeadline: Instant {
        switch role {
        case .leader(let leadership):
            if leadership.peers.isEmpty { return .distantFuture }
            guard let transfer = leadership.transfer else { return leadership.heartbeatDeadline }
            return min(leadership.heartbeatDeadline, transfer.deadline)
        case .follower, .preCandidate, .candidate:
            return mayCampaign ? electionDeadline : .distantFuture
        }
    }

    /// Advances the clock, which may start an election or a heartbeat. A tick before
    /// ``nextDeadline`` does nothing.
    public mutating func tick(at now: Instant) {
        guard now >= nextDeadline else { return }
        mayHaveActions = true
        if isLeader { return tickLeader(at: now) }
        drawElectionTimeout()
        let lateness = electionDeadline.duration(to: now)
        noteStall(at: now)
        electionDeadline = now.advanced(by: electionTimeout)
        // This process was stalled, so do not campaign: the leader's messages may be waiting to be
        // read.
        if lateness > settings.electionTimeout, !isSoleVoter { return }
        // Do not campaign with a full or hanging disk, so that a member whose disk works is
        // elected.
        if !isFitToLead, !isSoleVoter { return }
        beginPreVote(at: now)
    }

    /// Handles a message from `peer`. Messages may be late, duplicated or out of order.
    public mutating func receive(
        _ message: RaftMessage<Command>, from peer: RaftID, at now: Instant
    ) {
        if !isRoutine(message, from: peer) { mayHaveActions = true }
        noteStall(at: now)
        switch message.body {
        case .preVote(let request):
            return answerPreVote(request, for: message.term, from: peer, at: now)
        case .preVoteReply(let reply) where reply.isGranted:
            return countPreVote(isGranted: true, for: message.term, from: peer, at: now)
        case .vote(let request)
        where message.term > term && !request.isTransfer && hasLiveLeader(at: now):
            return
        default: break
        }
        if case .vote(let request) = message.body, !request.isTransfer, message.term > term {
            noteElection(for: message.term, at: now)
        }
        if message.term > term { follow(nil, in: message.term, at: now) }
        guard message.term == term else { return answerStale(message, from: peer) }
        receiveInTerm(message.body, from: peer, at: now)
    }

    private mutating func receiveInTerm(
        _ body: RaftMessage<Command>.Body, from peer: RaftID, at now: Instant
    ) {
        switch body {
        case .preVote: break
        case .preVoteReply:
            countPreVote(isGranted: false, for: term.next, from: peer, at: now)
        case .vote(let request): answerVote(request, from: peer, at: now)
        case .voteReply(let reply): countVote(isGranted: reply.isGranted, from: peer, at: now)
        case .append(let request): receiveAppend(request, from: peer, at: now)
        case .appendReply(let reply): receiveAppendReply(reply, from: peer, at: now)
        case .timeoutNow: receiveTimeoutNow(from: peer, at: now)
        case .snapshot(let chunk): receiveSnapshot(chunk, from: peer, at: now)
        case .snapshotReply(let reply): receiveSnapshotReply(reply, from: peer, at: now)
        }
    }

    /// Answers a request of an older term with the current term. Otherwise a member whose term
    /// advanced while it was cut off would ignore the leader forever, and the leader would never
    /// learn why.
    private mutating func answerStale(_ message: RaftMessage<Command>, from peer: RaftID) {
        if Mutant.staleTermUnanswered.isPlanted { return }
        switch message.body {
        case .vote: send(.voteReply(VoteReply(isGranted: false)), to: peer)
        case .append, .snapshot:
            send(.appendReply(AppendReply(outcome: .stale, round: 0)), to: peer)
        case .preVote, .preVoteReply, .voteReply, .appendReply, .timeoutNow, .snapshotReply: break
        }
    }
}

// MARK: - Queries

extension RaftCore {
    /// The latest term that this member has seen. It may not be durable yet.
    public var term: Term { hardState.term }
    /// The end of the log in memory, committed or not.
    public var lastIndex: LogIndex { log.lastIndex }
    /// The highest index that this member knows to be committed. After a restart it begins at the
    /// snapshot.
    public var commitIndex: LogIndex { committed }

    /// The base election timeout that this member uses now: ``RaftSettings/electionTimeout``, or up
    /// to ``RaftSettings/electionTimeoutMax`` while leaders keep changing.
    public var effectiveElectionTimeout: Duration { backoff.timeout(settings) }

    /// The configuration in force: the latest in the log, whether committed or not.
    public var configuration: RaftConfiguration { configurations.latest.configuration }

    /// The leader that this member knows, which may be itself; nil if it knows none.
    public var leader: RaftID? {
        switch role {
        case .follower(let leader): leader
        case .leader: id
        case .preCandidate, .candidate: nil
        }
    }

    /// Whether this member believes that it leads. A deposed leader may not know yet, so use
    /// ``readIndex(_:canWait:)`` for reads.
    public var isLeader: Bool {
        if case .leader = role { return true }
        return false
    }

    /// Whether this member leads and has applied everything that is committed. Until a new leader
    /// commits its first entry, its state may lack entries that earlier leaders committed.
    public var leadsWithFullKnowledge: Bool {
        leadership.map { committed >= $0.firstIndex && applied == committed } ?? false
    }

    /// Term of a log entry; nil when it is compacted or not yet there.
    public func term(at index: LogIndex) -> Term? { log.term(at: index) }

    var isSoleVoter: Bool {
        configuration.voters == [id]
            && (!configuration.isJoint || configuration.outgoingVoters == [id])
    }

    /// The leader's state, to be changed in place. Nil, and ignoring changes, in every other role.
    var leadership: Leadership? {
        get {
            if case .leader(let leadership) = role { return leadership }
            return nil
        }
        _modify {
            var leadership: Leadership? = nil
            if case .leader(let current) = role {
                leadership = current
                role = .follower(leader: nil)
            }
            defer { if let leadership { role = .leader(leadership) } }
            yield &leadership
        }
    }
}

/// The present role of a member. The leader's state is part of it, so that it cannot outlive the
/// leadership.
enum MemberRole: Sendable {
    case follower(leader: RaftID?)
    case preCandidate(Ballot)
    case candidate(Ballot)
    case leader(Leadership)
}

extension SplitMix64 {
    mutating func drawElectionTimeout(from timeout: Duration) -> Duration {
        let base = timeout.wholeNanoseconds
        return .nanoseconds(base + Int64.random(in: 0..<max(base, 1), using: &self))
    }
}
