@_spi(Mutants) import EmberCluster

/// A leader's knowledge about one other member, and its way of sending to it.
///
///     probe ──accepted──> replicate ──refused, unreachable──> probe
///       └──needs compacted entries──> snapshot ──installed──> replicate
///
/// Invariants: `match < next`; the windows are empty outside `replicate`.
struct PeerProgress: Sendable {
    enum Phase: Equatable, Sendable {
        /// The leader searches for where the logs agree: one message with entries at a time.
        case probe(isPaused: Bool)

        /// Entries are sent without waiting for acknowledgements, up to the limits on messages in
        /// flight.
        case replicate
        case snapshot(SnapshotTransfer)
    }

    private struct Flight: Sendable {
        let last: LogIndex
        let byteCount: Int
    }

    let id: RaftID

    /// The last index up to which the peer's log is durable and agrees with the leader's.
    private(set) var match = LogIndex.zero

    /// The leader's heartbeat round when `match` last advanced. A reply to a later round was sent
    /// after that acknowledgement, so it cannot be a delayed older reply.
    private var matchRound: UInt64 = 0

    /// The first entry to send next.
    private(set) var next: LogIndex
    private(set) var phase = Phase.probe(isPaused: false)

    /// The last instant at which an answer of this term arrived; nil before the first.
    var lastContact: Instant?

    /// The newest heartbeat round the peer answered.
    var ackedRound: UInt64 = 0

    /// The highest commit index that the peer can have learned from the messages sent so far.
    var commitSent = LogIndex.zero

    private var flights: [Flight] = []
    private(set) var inflightByteCount = 0

    init(id: RaftID, next: LogIndex) {
        self.id = id
        self.next = next
    }

    var inflightMessageCount: Int { flights.count }

    var isReceivingSnapshot: Bool {
        if case .snapshot = phase { return true }
        return false
    }

    func maySendEntries(within settings: RaftSettings) -> Bool {
        switch phase {
        case .probe(let isPaused): !isPaused
        case .replicate:
            flights.count < settings.inflightMessageLimit
                && inflightByteCount < settings.inflightByteLimit
        case .snapshot: false
        }
    }

    mutating func sent(entriesThrough last: LogIndex, byteCount: Int) {
        switch phase {
        case .probe: phase = .probe(isPaused: true)
        case .replicate:
            flights.append(Flight(last: last, byteCount: byteCount))
            inflightByteCount += byteCount
            next = last.next
        case .snapshot: preconditionFailure("entries sent to \(id) during a snapshot")
        }
    }

    /// Whether the peer has the whole log up to `index`, and was sent that commit index.
    func hasEverything(through index: LogIndex) -> Bool {
        phase == .replicate && flights.isEmpty && match == index && commitSent == index
    }

    /// Records that the peer has durably stored the log up to `index`.
    mutating func accepted(through index: LogIndex, logStart: LogIndex, at round: UInt64) {
        if index > match {
            match = index
            matchRound = round
        }
        next = max(next, match.next)
        switch phase {
        case .probe: phase = .replicate
        case .replicate: freeFlights()
        case .snapshot where match >= logStart:
            // The peer has reached the entries that the log still holds, so it needs no snapshot
            // any more.
            phase = .replicate
            next = match.next
        case .snapshot(let transfer) where transfer.index.map { $0 <= match } ?? false:
            // The peer has everything in the snapshot being sent, but the log has since been
            // compacted further. Probing starts the transfer of a newer snapshot.
            probe(from: match.next)
        case .snapshot: break
        }
    }

    /// Handles a rejection at `previous`; `candidate` is the last index that may match. A rejection
    /// of another index than the one being tried is a delayed reply, and is ignored. Returns
    /// whether the rejection was used.
    mutating func refused(at previous: LogIndex, candidate: LogIndex) -> Bool {
        switch phase {
        case .probe: guard previous.next == next else { return false }
        case .replicate: break
        case .snapshot: return false
        }
        guard previous > match else { return false }
        probe(from: min(previous, candidate.next))
        return true
    }

    /// Whether the peer has lost entries: in `round` it has rejected `previous`, which it had
    /// acknowledged in an earlier round.
    func hasForgotten(_ previous: LogIndex, in round: UInt64) -> Bool {
        if Mutant.lostEntriesTolerated.isPlanted { return false }
        return previous > .zero && previous <= match && round > matchRound
    }

    mutating func unreachable() {
        if phase == .replicate { probe(from: match.next) }
    }

    mutating func beginSnapshot() {
        forgetFlights()
        phase = .snapshot(SnapshotTransfer())
    }

    mutating func continueSnapshot(_ transfer: SnapshotTransfer) {
        phase = .snapshot(transfer)
    }

    private mutating func probe(from index: LogIndex) {
        forgetFlights()
        next = max(match.next, index)
        phase = .probe(isPaused: false)
    }

    private mutating func freeFlights() {
        if Mutant.windowNeverReopens.isPlanted { return }
        while let first = flights.first, first.last <= match {
            inflightByteCount -= first.byteCount
            flights.removeFirst()
        }
    }

    private mutating func forgetFlights() {
        flights = []
        inflightByteCount = 0
    }
}

/// The progress of sending a snapshot to one peer.
struct SnapshotTransfer: Equatable, Sendable {
    /// The index of the snapshot; nil until the caller has supplied the first piece.
    var index: LogIndex?

    /// The offset of the piece that is requested or in flight.
    var offset: UInt64 = 0

    /// How many heartbeats the peer has answered since the transfer last made progress. After a
    /// few, the current piece is presumed lost and is sent again.
    var idleHeartbeatCount = 0
}
