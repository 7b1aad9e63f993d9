import EmberCluster
import RaftConsensus
import WireCodec

/// Fetches committed log entries from peers, on a node to which the Raft leader does not replicate
/// (see "One Raft group" in ClusterEngine/DESIGN.md).
///
///     content ──later revision heard──▶ waiting (0–50 ms) ──▶ asking one node ──┐
///        ▲                                 ▲                                     │
///        │                                 └─ no answer, or not all of it ◀──────┤
///        └───────────────── committed >= wanted ◀────────────────────────────────┘
///
/// If the node's state is wrong (``Dispute``), the follower asks the leader for the whole state.
struct LogFollower: Sendable {
    /// Exists while the leader has a different topology at the same revision, which means that this
    /// node's state is wrong.
    struct Dispute: Sendable {
        /// The leader's state at an index that is not applied here yet.
        var remedy: (index: LogIndex, state: ClusterState)?
    }

    private struct Request: Sendable {
        let id: UInt64
        let address: NodeAddress
        let at: Instant
        /// Whether it went to a node with entries that a caller or client here waits for.
        let isUrgent: Bool
    }

    /// The highest index that is committed, as far as this node has heard.
    private var wanted = LogIndex.zero
    /// A node that has `wanted`. It is asked first.
    private(set) var source: NodeAddress?
    /// Whether somebody waits here for entries that `source` has.
    private(set) var isSourceUrgent = false
    private(set) var notBefore = Instant.zero
    /// The request in flight. There is at most one at a time.
    private var request: Request?
    /// The last request that was dropped before its timeout. Its answer does not count as late.
    private var droppedID: UInt64?
    /// The latest requests that have timed out. Their answers may still bring what is wanted.
    private var overdueIDs: [UInt64] = []
    /// Attempts in a row that brought nothing.
    private(set) var failureCount = 0
    private var parts = StateAssembler()
    private(set) var dispute: Dispute?
    /// Denies this node's vote to a member that has reported a different topology.
    var voteVeto = VoteVeto()
    var preview = TopologyPreview()
    /// How long an answer may take before somebody else is asked. Each late answer doubles it, so
    /// that a slow link or a busy machine cannot keep this node from the log forever.
    private(set) var timeout = LogFollower.shortestTimeout

    private static let shortestTimeout = Duration.milliseconds(300)
    private static let longestTimeout = Duration.seconds(5)
    /// The longest random delay before a request, so that nodes which hear of a change together do
    /// not all ask at once.
    private static let jitter = Duration.milliseconds(50)
    /// After this many failed attempts, `wanted` is assumed to be wrong and is reset. If it was
    /// right, this node will hear of the entries again.
    private static let failureLimit = 12

    // MARK: Wanting

    /// Notes that the entries up to `index` are committed, and plans a request if this node lacks
    /// some.
    ///
    /// - Parameters:
    ///   - source: A node that has the entries; nil if any node may be asked.
    ///   - isUrgent: Whether a caller or client on this node waits for them.
    ///   - isFed: Whether the leader itself sends entries to this node.
    /// - Returns: Whether a request is planned for ``notBefore``.
    mutating func want(
        _ index: LogIndex, from source: NodeAddress?, isUrgent: Bool, isFed: Bool,
        committed: LogIndex, at now: Instant, using random: inout some RandomNumberGenerator
    ) -> Bool {
        guard index > committed, index > wanted || isUrgent else { return false }
        if !isPulling(committed: committed) {
            // Reset the state of the previous fetch. It is left over if the leader sent those
            // entries before the fetch completed.
            isSourceUrgent = false
            dropRequest()
            dropState()
        }
        wanted = max(index, wanted)
        if let source, isUrgent || !isSourceUrgent {
            self.source = source
            isSourceUrgent = isUrgent
        }
        if isSourceUrgent { dropRoutineRequest() }
        guard request == nil, !isFed else { return false }
        let delay =
            isUrgent ? 0 : Int64.random(in: 0..<Self.jitter.wholeNanoseconds, using: &random)
        let start = now.advanced(by: .nanoseconds(delay))
        // Another attempt may be planned already.
        let isPlanned = notBefore > now && failureCount == 0
        notBefore = isPlanned ? min(start, notBefore) : start
        return true
    }

    /// Drops a routine request in favour of an urgent one. It may have gone to a node that has just
    /// stopped, and clients must not wait for its timeout. An urgent request is never dropped, or a
    /// series of them could prevent every answer.
    private mutating func dropRoutineRequest() {
        guard let request, !request.isUrgent, request.address != source, dispute == nil,
            parts.nextPart == nil
        else { return }
        dropRequest()
    }

    private mutating func dropRequest() {
        if let request { droppedID = request.id }
        request = nil
    }

    func isPulling(committed: LogIndex) -> Bool { wanted > committed || dispute != nil }

    /// When the next request or its timeout is due, while something is wanted.
    var deadline: Instant { request?.at.advanced(by: timeout) ?? notBefore }

    // MARK: Asking

    /// Whether a node must be asked now. A request without an answer is given up.
    mutating func isRequestDue(at now: Instant) -> Bool {
        if let request {
            guard request.at.advanced(by: timeout) <= now else { return false }
            overdueIDs = overdueIDs.suffix(Self.failureLimit - 1) + [request.id]
            failed(at: now)
        }
        return notBefore <= now
    }

    /// - Parameter applied: Last applied index. In a dispute, the state must be at least as new:
    ///   the entries after an older one may be compacted here.
    /// - Returns: The part of a whole state to ask for; nil to ask for entries.
    mutating func ask(
        _ address: NodeAddress, as id: UInt64, applied: LogIndex, at now: Instant
    ) -> StatePosition? {
        precondition(request == nil, "request \(id) while another one is under way")
        request = Request(id: id, address: address, at: now, isUrgent: isSourceUrgent)
        if let next = parts.nextPart { return next }
        return dispute == nil ? nil : StatePosition(index: applied, offset: 0)
    }

    /// The attempt has brought nothing. Another node is asked after a pause.
    mutating func failed(at now: Instant) {
        if isSourceUrgent, dispute == nil, let request, request.address != source {
            // Another node has the urgent entries and has not been asked yet, so ask it at once.
            self.request = nil
            notBefore = now
            return
        }
        request = nil
        source = nil
        isSourceUrgent = false
        failureCount += 1
        notBefore = now.advanced(by: .milliseconds(25 << min(failureCount, 5)))
        if failureCount >= Self.failureLimit {
            wanted = .zero
            failureCount = 0
        }
    }

    mutating func unreachable(_ address: NodeAddress, at now: Instant) {
        if request?.address == address { failed(at: now) }
    }

    // MARK: Answers

    /// Whether the answer belongs to the present request, which ends with it.
    mutating func takeAnswer(_ id: UInt64, at now: Instant) -> Bool {
        guard let request, request.id == id else {
            if id != droppedID { timeout = min(timeout * 2, Self.longestTimeout) }
            return false
        }
        timeout = min(timeout, max(request.at.duration(to: now) * 2, Self.shortestTimeout))
        self.request = nil
        return true
    }

    /// Whether the answer belongs to a request that has timed out, and is still of use. Without
    /// such answers, a node whose source is slower than its timeout would get nothing at all.
    mutating func takeOverdueAnswer(_ id: UInt64) -> Bool {
        guard let position = overdueIDs.firstIndex(of: id) else { return false }
        overdueIDs.remove(at: position)
        return dispute == nil && parts.nextPart == nil
    }

    /// A node that has just joined knows only its contact, which may be answering many others.
    mutating func expectFirstState() { timeout = .seconds(2) }

    /// The number of bytes of a snapshot that have been received so far.
    var gatheredByteCount: Int { parts.byteCount }

    /// Notes that an answer has brought progress. The same node is asked again at once, unless
    /// another node has urgent entries.
    mutating func progressed(with source: NodeAddress, at now: Instant) {
        failureCount = 0
        if !isSourceUrgent || parts.nextPart != nil { self.source = source }
        notBefore = now
    }

    /// Everything that was wanted is here.
    mutating func caughtUp() {
        source = nil
        isSourceUrgent = false
        failureCount = 0
        dropState()
    }

    /// Discards a partly received snapshot, for example because log entries have arrived instead.
    mutating func dropState() { parts = StateAssembler() }

    /// - Returns: The whole state, when this was its last part.
    mutating func gather(_ chunk: SnapshotChunk, byteLimit: Int) -> SnapshotToInstall? {
        parts.gather(chunk, byteLimit: byteLimit)
    }

    // MARK: Disputes

    /// This node's state is wrong: the leader's whole state is needed.
    mutating func beginDispute(at now: Instant) {
        precondition(dispute == nil, "the state is disputed already")
        dispute = Dispute()
        request = nil
        overdueIDs = []
        dropState()
        notBefore = now
    }

    /// Keeps the leader's state, which will replace this node's diverged one, until this node has
    /// applied the log up to `index`.
    mutating func keepRemedy(_ state: ClusterState, at index: LogIndex) {
        dispute?.remedy = (index, state)
    }

    mutating func endDispute() { dispute = nil }

    /// Stops the process if the follower contradicts itself.
    func checkInvariants() {
        precondition(failureCount < Self.failureLimit, "\(failureCount) failures are counted")
        if let request {
            precondition(request.address != .none, "request \(request.id) went to nobody")
        }
    }
}
