import EmberCluster
import RaftConsensus

/// Tracks the snapshot that is being saved to disk, and holds the one that is being sent to other
/// nodes.
struct SnapshotShelf: Sendable {
    /// Whether a snapshot is being written. The next one waits for it.
    private(set) var isSaving = false
    /// Whether the last saved snapshot holds a state that was found to differ from the leader's,
    /// and must be replaced.
    private(set) var isWrong = false
    /// The bytes of the entries that were applied after the last snapshot began.
    private(set) var newByteCount = 0
    /// The state that is being sent. Nodes that need one at the same time get the same.
    private var outgoing: SnapshotSource?
    /// When a node outside of the Raft group last asked for a part of it.
    private var askedAt = Instant.zero

    /// How long the outgoing state is kept after the last such request.
    private static let keepingTime = Duration.seconds(2)

    mutating func beginSaving() {
        precondition(!isSaving, "two snapshots are being written")
        isSaving = true
        isWrong = false
        newByteCount = 0
    }

    mutating func applied(byteCount: Int) { newByteCount += byteCount }

    mutating func distrust() { isWrong = true }

    /// A received snapshot has taken the place of the wrong one.
    mutating func trust() { isWrong = false }

    mutating func saved() { isSaving = false }

    mutating func asked(at now: Instant) { askedAt = now }

    /// Returns the cached outgoing snapshot if it suits this request: the receiver has begun to
    /// fetch it, or it is at least as new as requested and the log still has the entries after it.
    func source(
        for request: SnapshotRequest, term: (LogIndex) -> Term?
    ) -> SnapshotSource? {
        guard let outgoing else { return nil }
        let point = outgoing.point
        let isContinued = request.offset > 0 && point.index == request.index
        let isLater = point.index >= request.index ?? .zero && term(point.index) == point.term
        return isContinued || isLater ? outgoing : nil
    }

    mutating func keep(_ source: SnapshotSource?) { outgoing = source }

    mutating func forget(isSending: Bool, at now: Instant) {
        guard !isSending, askedAt.advanced(by: Self.keepingTime) <= now else { return }
        outgoing = nil
    }
}
