package import EmberCluster
import Keyspace

/// The replica's end of a link: executes what the primary sends, and says how far it is.
package struct ReplicaLink: Identifiable, Sendable {
    /// asking → copying → following, or asking → following.
    package enum Phase: Hashable, Sendable {
        case asking
        /// A full copy is arriving. Clients cannot read the keys until it is complete.
        case copying
        case following
    }

    package let id: LinkID
    package let primary: NodeID
    package private(set) var phase = Phase.asking
    /// When bytes were last received.
    package private(set) var heard: Instant
    /// The last end of the primary's stream that is known.
    package private(set) var primaryOffset: UInt64 = 0
    /// When the store had everything up to the end of the primary's stream; nil: not yet.
    package private(set) var caughtUpAt: Instant?
    /// An end of the primary's stream that the store has not reached, and when it was heard.
    private var goal: (end: UInt64, heard: Instant)?
    /// How many bytes of writes this replica has discarded because its new primary lacks them.
    package private(set) var givenUp: UInt64 = 0
    /// See ``Replicator/acknowledgedEnds``.
    var acknowledgedEnds: [StreamPosition] = []
    /// Bytes of the copy that this link has brought.
    package private(set) var copiedBytes = 0
    /// Whether a full copy may replace this replica's data. False during a failover, because that
    /// data may be the best that is left.
    var acceptsCopy = true
    /// Whether another thread sends the acknowledgements (``DelegatedAcknowledgements``).
    var isLent = false
    /// Whether the last heartbeat has announced a rest, and no write has come since.
    private(set) var isResting = false
    private var input = LinkInput()
    /// The received bytes of an incomplete command or transaction.
    private var unit: [UInt8] = []
    /// The primary's replication IDs, which this replica adopts when the full copy is complete.
    private var histories: HistoryChain?
    private var output: [UInt8] = []
    /// The journal bytes that the disk must have before the request is sent. The request names this
    /// node's position, and the primary relies on that position being persisted.
    private let requestNeeds: UInt64
    private var progress = KeptProgress()
    /// When the last acknowledgement was sent.
    private var acknowledged: Instant
    /// Whether the primary has asked to have the next writes acknowledged at once.
    private var wantsAnswer = false
    /// Digests that the primary has asked for, oldest first.
    private var digests: [PendingDigest] = []
    /// The primary's pending flush request: the stream offset to report, and how many journal bytes
    /// must be flushed first.
    private var flush: (offset: UInt64, journaled: UInt64)?

    init(
        id: LinkID, to primary: NodeID, asking request: ReplicaRequest, keptThrough needed: UInt64,
        at now: Instant
    ) {
        self.id = id
        self.primary = primary
        heard = now
        acknowledged = now
        requestNeeds = needed
        output.add(.request(request))
    }

    /// Removes and returns the bytes to send to the primary.
    ///
    /// - Parameter kept: How many bytes of the journal are persisted.
    mutating func takeOutput(kept: UInt64) -> [UInt8] {
        guard phase != .asking || kept >= requestNeeds else { return [] }
        return exchange(&output, with: [])
    }

    /// Whether effects that continue this store's stream may be in flight. That is possible as soon
    /// as the request is sent, because the primary's answer may not have arrived yet.
    var mayBringEffects: Bool { phase == .following || phase == .asking && output.isEmpty }

    /// Whether a command or transaction has been received only in part.
    var isWithinUnit: Bool { !unit.isEmpty }

    // MARK: What the primary says

    /// Processes bytes received from the primary.
    ///
    /// - Throws: The reason why the link must be closed.
    mutating func receive<Partitions, Log>(
        _ bytes: ArraySlice<UInt8>, into store: ReplicatedStore<Partitions, Log>,
        at now: Instant
    ) throws(LinkEnd) {
        heard = now
        var input = input
        self.input = LinkInput()
        input.receive(bytes)
        while try input.next({ message throws(LinkEnd) in
            try receive(message, into: store, at: now)
        }) {}
        self.input = input
        checkGoal(store)
        if phase != .asking {
            progress.note(store.offset, isComplete: phase == .following, needs: store.journaled)
        }
        answer(store, at: now)
    }

    private mutating func receive<Partitions, Log>(
        _ message: LinkMessage, into store: ReplicatedStore<Partitions, Log>, at now: Instant
    ) throws(LinkEnd) {
        switch (message, phase) {
        case (.proceed(let histories), .asking) where store.histories != nil:
            store.proceed(histories)
            phase = .following
            progress.begin(at: store.offset, isComplete: true)
        case (.synchronise(let histories, let offset, let byteCount), .asking):
            guard acceptsCopy else { throw .roleChanged }
            // Count first, because the store forgets its position when it prepares the copy.
            let excess = Self.byteCount(of: store, beyond: histories)
            try store.prepareCopy(
                from: histories, byteCount: byteCount, acknowledgedEnds: acknowledgedEnds)
            givenUp = excess
            progress.begin(at: offset, isComplete: false)
            store.beginCopy(at: offset)
            self.histories = histories
            phase = .copying
        case (.effects(let bytes), .copying), (.effects(let bytes), .following):
            isResting = false
            try unit.feed(bytes) { bytes throws(LinkEnd) in try store.apply(effects: bytes) }
            primaryOffset = max(primaryOffset, store.offset)
        case (.copy(let bytes), .copying):
            copiedBytes += bytes.count
            try unit.feed(bytes) { bytes throws(LinkEnd) in try store.apply(copy: bytes) }
        case (.complete, .copying):
            guard unit.isEmpty, let histories else {
                throw .malformed("the full sync is incomplete")
            }
            store.endCopy(histories)
            phase = .following
            wantsAnswer = true
        case (.alive(let end, let wantsAnswer, let isResting), .copying),
            (.alive(let end, let wantsAnswer, let isResting), .following):
            self.isResting = isResting
            noteEnd(end, store, at: now)
            self.wantsAnswer = self.wantsAnswer || wantsAnswer
        case (.compare(let slot), .following):
            guard unit.isEmpty else {
                throw .malformed(
                    "the primary requested a checksum in the middle of a replicated write")
            }
            digests.append(store.keyspace.beginDigest(of: slot))
            if digests.count == 1 { continueDigests(in: store.keyspace) }
        case (.flush, .following): flush = (store.offset, store.journaled)
        case (.refusal(let refusal), _): throw refusal.end
        default: throw .malformed("unexpected message from the primary")
        }
    }

    /// The size of the store's writes that a primary with these histories lacks.
    private static func byteCount<Partitions, Log>(
        of store: ReplicatedStore<Partitions, Log>, beyond histories: HistoryChain
    ) -> UInt64 {
        guard let position = store.position,
            let common = histories.commonEnd(with: position.history),
            store.log.effectsEnd > common
        else { return 0 }
        return store.log.effectsEnd - common
    }

    private mutating func noteEnd<Partitions, Log>(
        _ end: UInt64, _ store: ReplicatedStore<Partitions, Log>, at now: Instant
    ) {
        primaryOffset = max(primaryOffset, end)
        checkGoal(store)
        // Keep the earlier catch-up target. Under load the replica never reaches the primary's
        // latest offset, so it would never count as caught up.
        if goal == nil { goal = (end, now) }
        checkGoal(store)
    }

    private mutating func checkGoal<Partitions, Log>(_ store: ReplicatedStore<Partitions, Log>) {
        guard phase == .following, let goal, store.offset >= goal.end else { return }
        caughtUpAt = goal.heard
        self.goal = nil
        store.noteCaughtUp()
    }

    // MARK: Comparing

    var hasPendingDigest: Bool { !digests.isEmpty }

    /// Sends the requested digests in order. At the first large slot, it hashes one piece and
    /// stops.
    mutating func continueDigests<Partitions>(in keyspace: EmbeddedKeyspace<Partitions>) {
        while let pending = digests.first, let digest = keyspace.advance(pending) {
            output.add(.digest(pending.slot, digest))
            digests.removeFirst()
        }
    }

    // MARK: Flushing

    /// How many bytes of the journal must be flushed to answer the primary; nil if it has not
    /// asked.
    package var awaitedFlush: UInt64? { flush?.journaled }

    /// Answers the primary's flush request once enough of the journal is flushed to the disk.
    mutating func noteFlushed(_ byteCount: UInt64) {
        guard let flush, flush.journaled <= byteCount else { return }
        output.add(.flushed(flush.offset))
        self.flush = nil
    }

    // MARK: Acknowledging

    /// Sends an acknowledgement if none was sent for `interval`.
    mutating func acknowledge<Partitions, Log>(
        _ store: ReplicatedStore<Partitions, Log>, every interval: Duration, at now: Instant
    ) {
        guard phase != .asking, acknowledged.duration(to: now) >= interval else { return }
        progress.keep(through: store.kept)
        acknowledge(for: store, at: now)
    }

    /// Acknowledges if the primary waits for that, and the disk has more than was acknowledged.
    mutating func answer<Partitions, Log>(
        _ store: ReplicatedStore<Partitions, Log>, at now: Instant
    ) {
        guard wantsAnswer, progress.keep(through: store.kept) else { return }
        acknowledge(for: store, at: now)
    }

    private mutating func acknowledge<Partitions, Log>(
        for store: ReplicatedStore<Partitions, Log>, at now: Instant
    ) {
        output.add(progress.acknowledgement(hasRoom: store.hasRoom, persistence: store.persistence))
        acknowledged = now
        if progress.isAllKept { wantsAnswer = false }
    }

    /// The progress whose acknowledgement the primary waits for; nil if there is none, or if other
    /// output has to go first.
    var awaitedProgress: KeptProgress? {
        phase == .following && wantsAnswer && !progress.isAllKept && output.isEmpty ? progress : nil
    }

    /// Another thread has acknowledged the writes in so many bytes of the journal.
    mutating func noteAcknowledged(through kept: UInt64) {
        progress.keep(through: kept)
        if progress.isAllKept { wantsAnswer = false }
    }
}

/// The offset that a replica may acknowledge (see "Replicas and failover" in
/// ShardReplication/DESIGN.md). The store may be ahead of its disk, and the primary relies on each
/// acknowledgement.
struct KeptProgress: Sendable {
    private struct Step {
        let offset: UInt64
        let isComplete: Bool
        /// How many bytes of the journal must be persisted before this offset is acknowledged.
        let needed: UInt64
    }

    /// Bounds the memory while the disk is slow. Further steps are merged, so the replica
    /// acknowledges less often.
    private static let stepLimit = 64

    private(set) var offset: UInt64 = 0
    private(set) var isComplete = false
    /// Progress of the store that the disk may lack, oldest first.
    private var steps: [Step] = []

    var isAllKept: Bool { steps.isEmpty }

    func acknowledgement(hasRoom: Bool, persistence: PersistenceMode) -> LinkMessage {
        .acknowledgement(offset, isComplete: isComplete, hasRoom: hasRoom, persistence: persistence)
    }

    mutating func begin(at offset: UInt64, isComplete: Bool) {
        self.offset = offset
        self.isComplete = isComplete
        steps = []
    }

    mutating func note(_ offset: UInt64, isComplete: Bool, needs needed: UInt64) {
        let last = steps.last.map { ($0.offset, $0.isComplete) } ?? (self.offset, self.isComplete)
        guard last != (offset, isComplete) else { return }
        if steps.count == Self.stepLimit { steps.removeLast() }
        steps.append(Step(offset: offset, isComplete: isComplete, needed: needed))
    }

    /// Advances ``offset`` over the steps that the first `kept` bytes of the journal cover.
    ///
    /// - Returns: Whether to acknowledge now: a step was completed, or none is pending.
    @discardableResult
    mutating func keep(through kept: UInt64) -> Bool {
        let count = steps.firstIndex { $0.needed > kept } ?? steps.count
        guard count > 0 else { return steps.isEmpty }
        offset = steps[count - 1].offset
        isComplete = steps[count - 1].isComplete
        steps.removeFirst(count)
        return true
    }
}
