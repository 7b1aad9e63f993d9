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

    /// Index of the no-op; once it is committed the leader's commit index is that of the group.
    let firstIndex: LogIndex

    /// Everybody but the leader, ascending by id.
    var peers: [PeerProgress] = []

    var uncommittedByteCount = 0
    var heartbeatDeadline: Instant

    /// A heartbeat to everybody leaves with the next actions.
    var isHeartbeatDue = false
    var round: UInt64 = 0

    /// Whether the last heartbeat was a light one. Every other one is: learners that lack nothing
    /// do not get it, and in a quiet group nobody answers it.
    var isBeatLight = false
    /// The heartbeat that is due repeats the last round, so it needs no answer.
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
    /// Until this time, an unfit leader does not try to hand over again.
    var handsOverAfter = Instant.zero

    init(firstIndex: LogIndex, at now: Instant, heartbeatInterval: Duration) {
        self.firstIndex = firstIndex
        heartbeatDeadline = now.advanced(by: heartbeatInterval)
        graceStart = now
    }

    func position(of peer: RaftID) -> Int? { peers.firstIndex { $0.id == peer } }
}
