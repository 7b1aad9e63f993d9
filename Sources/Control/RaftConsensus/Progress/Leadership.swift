import EmberCluster

/// The state that only a leader keeps. Each term has a new one.
struct Leadership: Sendable {
    struct ReadBatch: Sendable {
        let round: UInt64
        let index: LogIndex
        let tokens: [ReadToken]
    }

    struct Transfer: Sendable {
        let target: RaftID
        var deadline: Instant
    }

    /// The index of the empty entry that this leader appended when it was elected. Once that is
    /// committed, the leader knows the group's true commit index.
    let firstIndex: LogIndex

    /// The replication progress of every other member, sorted by ID.
    var peers: [PeerProgress] = []

    var uncommittedByteCount = 0
    var heartbeatDeadline: Instant

    /// Whether the next `takeActions()` should send a heartbeat to all peers.
    var isHeartbeatDue = false
    var round: UInt64 = 0

    /// Whether the last heartbeat was a reduced one, as every other heartbeat is. It skips learners
    /// that are up to date, and in an idle group followers do not answer it.
    var isBeatLight = false
    /// Whether the next heartbeat reuses the last round number, so that followers need not answer
    /// it.
    var repeatsRound = false

    /// The quorum check ignores silence before this instant.
    var graceStart: Instant

    /// Reads that were accepted, but whose heartbeat round has not begun.
    var newReads: [ReadToken] = []
    /// Whether one of `newReads` needs a round now, instead of at the next heartbeat.
    var isReadRoundDue = false

    /// Reads that wait for a quorum to answer their round, oldest round first.
    var reads: [ReadBatch] = []
    var transfer: Transfer?
    /// Members that did not take over when asked. The list is cleared after all were asked.
    var decliners: [RaftID] = []
    /// A leader with a full or hanging disk does not retry a leadership transfer before this time.
    var handsOverAfter = Instant.zero

    init(firstIndex: LogIndex, at now: Instant, heartbeatInterval: Duration) {
        self.firstIndex = firstIndex
        heartbeatDeadline = now.advanced(by: heartbeatInterval)
        graceStart = now
    }

    func position(of peer: RaftID) -> Int? { peers.firstIndex { $0.id == peer } }
}
