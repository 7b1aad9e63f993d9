// The primary's end of a link. A replica that the backlog reaches gets the rest of the stream. Any
// other replica gets a copy of the store first: slot by slot, each part between the effects of its
// moment, so that the primary neither stops nor forks nor keeps a second copy. The next part is
// taken when the last one is on its way. So the copy needs little memory, and it ends as long as
// the link carries more than the clients write.

@_spi(Mutants) package import EmberCluster
import Keyspace

/// Names a link within one process.
package typealias LinkID = UInt64

/// One replica's connection, as its primary sees it. Invariant: `acknowledged <= sent`.
package struct PrimaryLink: Identifiable, Sendable {
    /// greeting → copying → following, or greeting → following.
    package enum Phase: Hashable, Sendable {
        /// The replica has not said yet what it has.
        case greeting
        /// The next part of the copy begins here.
        case copying(slot: Int)
        /// All parts are taken. The last ones may be on their way.
        case following
    }

    /// A part of a copy that goes between two effects.
    private struct Insert {
        let offset: UInt64
        let kind: LinkMessage.Kind
        var bytes: [UInt8] = []
        var position = 0
    }

    package let id: LinkID
    /// When the connection was accepted.
    package let since: Instant
    package private(set) var phase = Phase.greeting
    /// Nil until the replica's first message has come.
    package private(set) var replica: ReplicaRequest?
    /// Whether the replica needed a copy.
    package private(set) var isFull = false
    /// Effects up to here are handed to the transport.
    package private(set) var sent: UInt64 = 0
    /// Effects up to here are executed by the replica.
    package private(set) var acknowledged: UInt64 = 0
    /// Effects up to here are on the replica's device. Nil until it has answered a request.
    package private(set) var flushed: UInt64?
    private var awaitsFlush = false
    /// Whether the replica has all keys, and not a part of a copy.
    package private(set) var isComplete = false
    /// Whether the replica's disk would take the writes of clients.
    package private(set) var hasRoom = false
    /// Whether the answer to the request is on its way.
    private var hasAnswered = false
    /// When bytes came last. A stall of this node moves it forward.
    package private(set) var heard: Instant
    /// The stream's end at that time.
    package private(set) var endWhenHeard: UInt64 = 0
    private var isAsking = false
    private var input = LinkInput()
    private var inserts: [Insert] = []
    /// Where the next part of the copy begins in its slot.
    private var cursor = SlotCursor()
    /// The copy contains the stream up to here at least.
    private var copied: UInt64 = 0
    /// Digests that the replica has sent, in the order of the questions.
    private(set) var digests: [(slot: HashSlot, digest: SlotDigest)] = []

    init(id: LinkID, at now: Instant) {
        self.id = id
        since = now
        heard = now
    }

    /// The replica's process; nil until it has said who it is.
    package var member: InSyncMember? { replica.map { InSyncMember(node: $0.node, boot: $0.boot) } }

    // MARK: What the replica says

    /// - Throws: The link has ended.
    mutating func receive<Partitions, Log>(
        _ bytes: some Collection<UInt8>, for store: ReplicatedStore<Partitions, Log>,
        at now: Instant
    ) throws(LinkEnd) {
        (heard, endWhenHeard) = (now, store.offset)
        var input = input
        self.input = LinkInput()
        input.receive(bytes)
        while try input.next({ message throws(LinkEnd) in try receive(message, for: store) }) {}
        self.input = input
    }

    /// Does not count the time of a stall of this primary as silence of the replica.
    mutating func excuse(_ stall: Duration, end: UInt64, at now: Instant) {
        (heard, endWhenHeard) = (min(now, heard.advanced(by: stall)), end)
    }

    private mutating func receive<Partitions, Log>(
        _ message: LinkMessage, for store: ReplicatedStore<Partitions, Log>
    ) throws(LinkEnd) {
        switch message {
        case .request(let request) where phase == .greeting:
            replica = request
            try begin(request, for: store)
        case .acknowledgement(let offset, let isComplete, let hasRoom) where phase != .greeting:
            guard offset <= sent else {
                throw .malformed("\(offset) acknowledged of \(sent) bytes")
            }
            acknowledged = offset
            (self.isComplete, self.hasRoom) = (isComplete, hasRoom)
        case .digest(let slot, let digest): digests.append((slot, digest))
        case .flushed(let offset) where awaitsFlush:
            guard offset <= sent else { throw .malformed("\(offset) flushed of \(sent) bytes") }
            (flushed, awaitsFlush) = (offset, false)
        default: throw .malformed("a message that a replica does not send")
        }
    }

    private mutating func begin<Partitions, Log>(
        _ request: ReplicaRequest, for store: ReplicatedStore<Partitions, Log>
    ) throws(LinkEnd) {
        guard let histories = store.histories, histories.current.shard == request.shard,
            histories.current.since == request.since
        else { throw .notPrimary }
        let (start, end) = store.log.withBacklog { ($0.start, $0.end) }
        if let place = request.place {
            if place.history.shard == request.shard, place.history.since == request.since,
                place.history != histories.current || place.offset > end
            {
                throw .primaryLostKeys
            }
            var common = histories.commonEnd(with: place.history)
            // This primary may have started without the keys of its shard. The replica may have the
            // only copy of them, and must keep it.
            if common == nil, place.history.shard == request.shard,
                histories.mayLackKeys(of: place.history)
            {
                throw .primaryLostKeys
            }
            // The same if damage has cut this primary's log, and the replica has more of it.
            if place.history.shard == request.shard, place.history.since < store.cutBefore,
                place.offset > common ?? 0
            {
                throw .primaryLostKeys
            }
            if Mutant.forkIgnored.isPlanted, common != nil { common = .max }
            if let common, place.offset <= common, (start...end).contains(place.offset) {
                (sent, acknowledged, isComplete) = (place.offset, place.offset, true)
                if Mutant.backlogSentAgain.isPlanted { sent = start }
                if Mutant.effectsSkipped.isPlanted { sent = end }
                (phase, isAsking) = (.following, true)
                return insert(.proceed(histories), at: sent)
            }
        }
        (sent, isFull) = (end, true)
        phase = .copying(slot: 0)
        var first = end
        if Mutant.copyOffByOne.isPlanted { first += 1 }
        let byteCount = UInt64(store.keyspace.copyByteCount)
        insert(.synchronise(histories, from: first, byteCount: byteCount), at: end)
    }

    mutating func takeDigests() -> [(slot: HashSlot, digest: SlotDigest)] {
        defer { digests = [] }
        return digests
    }

    // MARK: What the replica gets

    /// Sends a message between the effects before and after this offset.
    mutating func insert(_ message: LinkMessage, at offset: UInt64) {
        var bytes: [UInt8] = []
        bytes.add(message)
        bytes.removeFirst(LinkMessage.headByteCount)
        inserts.append(Insert(offset: offset, kind: message.kind, bytes: bytes))
    }

    /// Appends what the replica shall get next, until `output` has `limit` bytes or more, or there
    /// is nothing left. In the latter case the log will say when there is more.
    ///
    /// - Parameter wantsAnswer: A client waits until replicas have acknowledged its writes.
    mutating func write<Partitions, Log>(
        into output: inout [UInt8], limit: Int, from store: ReplicatedStore<Partitions, Log>,
        wantsAnswer: Bool
    ) throws(LinkEnd) {
        let before = output.count
        while output.count < limit, try writeNext(into: &output, from: store) {}
        hasAnswered = hasAnswered || output.count > before
        guard hasAnswered, isAsking || wantsAnswer && output.count > before else { return }
        isAsking = false
        output.add(.alive(end: store.offset, wantsAnswer: true))
    }

    /// Makes the next write end with a request for an acknowledgement.
    mutating func ask() { isAsking = true }

    /// Asks the replica to flush the stream up to its end, unless it has flushed `needed` or
    /// another request is under way.
    mutating func askForFlush(through needed: UInt64, end: UInt64) {
        guard phase == .following, !awaitsFlush, flushed.map({ $0 < needed }) ?? true else {
            return
        }
        awaitsFlush = true
        insert(.flush, at: end)
    }

    /// Says that the link is alive, and how far the stream is.
    func writeHeartbeat(into output: inout [UInt8], end: UInt64) {
        guard hasAnswered else { return }
        output.add(.alive(end: end, wantsAnswer: false))
    }

    private mutating func writeNext<Partitions, Log>(
        into output: inout [UInt8], from store: ReplicatedStore<Partitions, Log>
    ) throws(LinkEnd) -> Bool {
        if let next = inserts.first {
            if Mutant.copyMissesEffects.isPlanted { sent = max(sent, next.offset) }
            // The effects before it come first.
            if sent < next.offset {
                return try writeEffects(into: &output, upTo: next.offset, from: store.log)
            }
            writeInsert(into: &output)
            return true
        }
        switch phase {
        case .greeting: return false
        case .copying where store.areKeysBusy: return false
        case .copying(let slot):
            copyNext(slot, of: store.keyspace, byteLimit: store.partByteLimit)
            return true
        case .following: return try writeEffects(into: &output, upTo: .max, from: store.log)
        }
    }

    private mutating func writeEffects(
        into output: inout [UInt8], upTo end: UInt64, from log: some BacklogAccess
    ) throws(LinkEnd) -> Bool {
        guard let slice = log.withBacklog({ $0.read(from: sent) }) else {
            throw .outrun(behind: log.offset - sent, duringCopy: !isComplete && isFull)
        }
        guard slice.count > 0 else { return false }
        let count = min(
            slice.count, LinkMessage.bodyByteLimit, Int(clamping: end - sent))
        slice.withUnsafeBytes {
            output.add(.effects, UnsafeRawBufferPointer(rebasing: $0[..<count]))
        }
        sent += UInt64(count)
        return true
    }

    /// Writes the first insert, or a part of it when it is long.
    private mutating func writeInsert(into output: inout [UInt8]) {
        let position = inserts[0].position
        let count = min(inserts[0].bytes.count - position, LinkMessage.bodyByteLimit)
        inserts[0].bytes.withUnsafeBytes {
            output.add(
                inserts[0].kind, UnsafeRawBufferPointer(rebasing: $0[position..<position + count]))
        }
        inserts[0].position += count
        if inserts[0].position == inserts[0].bytes.count { inserts.removeFirst() }
    }

    private mutating func copyNext<Partitions>(
        _ number: Int, of keyspace: EmbeddedKeyspace<Partitions>, byteLimit: Int
    ) {
        guard let slot = HashSlot(number) else {
            // A slot that was empty when it was read may have had keys before that. So the copy is
            // whole at the offset of the last read, and not earlier.
            insert(.complete, at: copied)
            (phase, isAsking) = (.following, true)
            return
        }
        var part: [UInt8] = []
        copied = keyspace.copyKeys(
            of: slot, from: &cursor, byteLimit: byteLimit, withGeneration: true,
            into: &part)
        if cursor.isAtEnd {
            phase = .copying(slot: number + 1)
            cursor = SlotCursor()
        }
        guard !part.isEmpty else { return }
        inserts.append(Insert(offset: copied, kind: .copy, bytes: part))
    }

    /// - Parameter end: Of the stream.
    func checkInvariants(end: UInt64) {
        precondition(acknowledged <= sent, "\(acknowledged) acknowledged of \(sent) bytes")
        precondition(sent <= end, "\(sent) sent of \(end) bytes")
        precondition((phase == .greeting) == (replica == nil), "the request does not fit \(phase)")
        precondition(!isComplete || phase == .following, "a replica is complete while \(phase)")
    }
}
