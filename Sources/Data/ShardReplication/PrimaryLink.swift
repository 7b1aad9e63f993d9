// The primary's end of a link. A replica whose position is still in the backlog gets the rest of
// the stream. Any other replica first gets a copy of the store, slot by slot. Each part of the copy
// is inserted into the stream at the offset at which it was read, so the primary neither pauses nor
// forks nor keeps a snapshot. The next part is read only when the previous one has been sent. So
// the copy needs little memory, and finishes if the link is faster than the clients' writes.

@_spi(Mutants) package import EmberCluster
import Keyspace

/// Identifies a connection to another node. It is unique within this process.
package typealias LinkID = UInt64

/// One replica's connection, as its primary sees it. Invariant: `acknowledged <= sent`.
package struct PrimaryLink: Identifiable, Sendable {
    /// greeting → copying → following, or greeting → following.
    package enum Phase: Hashable, Sendable {
        /// The replica has not sent its replication position yet.
        case greeting
        /// The replica is getting a full copy, whose next part begins at this slot.
        case copying(slot: Int)
        /// The replica gets only the stream. The last parts of a copy may still be in flight.
        case following
    }

    package let id: LinkID
    /// When the connection was accepted.
    package let since: Instant
    package private(set) var phase = Phase.greeting
    /// The replica's request; nil until its first message has arrived.
    package private(set) var replica: ReplicaRequest?
    /// Whether the replica needed a copy.
    package private(set) var isFullSync = false
    /// The unsent output. While the I/O threads send on this link (``isLent``), this is only a
    /// copy; see `Replicator.withLinks`.
    var output = LinkOutput()
    /// Whether the I/O threads send directly to this replica, through ``ReplicaFeeds``. They do so
    /// while the replica keeps up.
    package internal(set) var isLent = false
    /// The offset up to which the replica has acknowledged the stream.
    package private(set) var acknowledged: UInt64 = 0
    /// The offset up to which the replica has flushed the stream to its disk. Nil until it has
    /// answered a flush request.
    package private(set) var flushed: UInt64?
    private var awaitsFlush = false
    /// Whether the replica has all keys, and not a part of a copy.
    package private(set) var isComplete = false
    /// Whether the replica's disk would take the writes of clients.
    package private(set) var hasRoom = false
    /// How the replica keeps the writes that it acknowledges; nil until it has said so.
    package private(set) var persistence: PersistenceMode?
    /// When bytes were last received. A stall or a rest of this node moves the time forward.
    package private(set) var heard: Instant
    /// The end offset of the replication stream when the replica last sent something.
    package private(set) var endWhenHeard: UInt64 = 0
    /// Whether the replica has sent nothing since a rest was announced.
    private(set) var owesAnswer = false
    private var input = LinkInput()
    /// Where the next part of the copy begins in its slot.
    private var cursor = SlotCursor()
    /// The stream's offset when the latest part of the full copy was read.
    private var copied: UInt64 = 0
    /// The slot checksums that the replica has sent, in the order in which they were requested.
    private(set) var digests: [(slot: HashSlot, digest: SlotDigest)] = []

    init(id: LinkID, at now: Instant) {
        self.id = id
        since = now
        heard = now
    }

    /// The offset up to which the stream has been passed to the connection. It may be outdated
    /// while the I/O threads send on this link.
    package var sent: UInt64 { output.sent }

    /// The replica's process; nil until it has said who it is.
    package var member: InSyncMember? { replica.map { InSyncMember(node: $0.node, boot: $0.boot) } }

    /// Whether the replica knows rests. 0.8.0 does not, and would take them for lag. It is also the
    /// only release that does not report its persistence.
    var canRest: Bool { persistence != nil }

    mutating func beginRest() {
        output.isRestDue = true
        owesAnswer = true
    }

    // MARK: What the replica says

    /// Processes bytes received from the replica.
    ///
    /// - Throws: The reason why the link must be closed.
    mutating func receive<Partitions, Log>(
        _ bytes: ArraySlice<UInt8>, for store: ReplicatedStore<Partitions, Log>,
        at now: Instant
    ) throws(LinkEnd) {
        heard = now
        owesAnswer = false
        endWhenHeard = store.offset
        var input = input
        self.input = LinkInput()
        input.receive(bytes)
        while try input.next({ message throws(LinkEnd) in try receive(message, for: store) }) {}
        self.input = input
    }

    /// Does not count a stall or a rest of this primary as silence of the replica.
    mutating func excuse(_ stall: Duration, end: UInt64, at now: Instant) {
        heard = min(now, heard.advanced(by: stall))
        endWhenHeard = end
    }

    private mutating func receive<Partitions, Log>(
        _ message: LinkMessage, for store: ReplicatedStore<Partitions, Log>
    ) throws(LinkEnd) {
        switch message {
        case .request(let request) where phase == .greeting:
            replica = request
            try begin(request, for: store)
        case .acknowledgement(let offset, let isComplete, let hasRoom, let persistence)
        where phase != .greeting:
            guard offset <= sent else {
                throw .malformed(
                    "the replica acknowledged offset \(offset), but only \(sent) bytes were sent")
            }
            acknowledged = offset
            self.isComplete = isComplete
            self.hasRoom = hasRoom
            self.persistence = persistence
        case .digest(let slot, let digest): digests.append((slot, digest))
        case .flushed(let offset) where awaitsFlush:
            guard offset <= sent else {
                throw .malformed(
                    "the replica fsynced offset \(offset), but only \(sent) bytes were sent")
            }
            flushed = offset
            awaitsFlush = false
        default: throw .malformed("unexpected message from the replica")
        }
    }

    private mutating func begin<Partitions, Log>(
        _ request: ReplicaRequest, for store: ReplicatedStore<Partitions, Log>
    ) throws(LinkEnd) {
        guard let histories = store.histories, histories.current.shard == request.shard,
            histories.current.since == request.since
        else { throw .notPrimary }
        guard store.followers?.contains(request.node) ?? true else {
            throw .refused("the primary does not currently list the node as a replica")
        }
        // A bootstrap attaches the replicas before it chooses the keyspace. A replica tries again.
        guard request.keyspace == store.keyspaceKind else {
            throw .refused(
                """
                the primary uses keyspace '\(store.keyspaceKind)', but the replica uses \
                '\(request.keyspace)'; the replica will retry until the cluster bootstrap has \
                reached both nodes
                """)
        }
        let (start, end, mark) = store.log.withBacklog { ($0.start, $0.end, $0.marks.last) }
        if let position = request.position {
            if position.history.shard == request.shard, position.history.since == request.since,
                position.history != histories.current || position.offset > end
            {
                throw .primaryLostKeys
            }
            var common = histories.commonEnd(with: position.history)
            // This primary may have started without the keys of its shard. The replica may have the
            // only copy of them, so refuse it instead of overwriting its keys.
            if common == nil, position.history.shard == request.shard,
                histories.mayLackKeys(of: position.history)
            {
                throw .primaryLostKeys
            }
            // Also refuse if damage has truncated this primary's log, and the replica has more.
            if position.history.shard == request.shard, position.history.since < store.cutBefore,
                position.offset > common ?? 0
            {
                throw .primaryLostKeys
            }
            if Mutant.forkIgnored.isPlanted, common != nil { common = .max }
            if let common, position.offset <= common, (start...end).contains(position.offset) {
                output.sent = position.offset
                acknowledged = position.offset
                isComplete = true
                if Mutant.backlogSentAgain.isPlanted { output.sent = start }
                if Mutant.effectsSkipped.isPlanted { output.sent = end }
                phase = .following
                output.isAsking = true
                return output.insert(.proceed(histories), at: sent)
            }
        }
        output.sent = end
        isFullSync = true
        phase = .copying(slot: 0)
        var first = end
        if Mutant.copyOffByOne.isPlanted { first += 1 }
        let byteCount = UInt64(store.keyspace.copyByteCount)
        output.insert(.synchronise(histories, from: first, byteCount: byteCount), at: end)
        if let mark { output.insert(.copy, mark.unit, at: end) }
    }

    mutating func takeDigests() -> [(slot: HashSlot, digest: SlotDigest)] {
        exchange(&digests, with: [])
    }

    // MARK: What the replica gets

    /// Appends the next messages for the replica, until `bytes` has at least `limit` bytes or
    /// nothing is left. In the latter case the backlog wakes its reader when there is more.
    ///
    /// - Parameter wantsAnswer: A client waits until replicas have acknowledged its writes.
    mutating func write<Partitions, Log>(
        into bytes: inout [UInt8], limit: Int, from store: ReplicatedStore<Partitions, Log>,
        wantsAnswer: Bool
    ) throws(LinkEnd) {
        let before = bytes.count
        while bytes.count < limit, try writeNext(into: &bytes, from: store) {}
        guard phase != .greeting else { return }
        output.finish(&bytes, end: store.offset, wantsAnswer: wantsAnswer && bytes.count > before)
    }

    /// Asks the replica to flush the stream up to its end, unless it has flushed `needed` or
    /// another request is under way.
    mutating func askForFlush(through needed: UInt64, end: UInt64) {
        guard phase == .following, !awaitsFlush, flushed.map({ $0 < needed }) ?? true else {
            return
        }
        awaitsFlush = true
        output.insert(.flush, at: end)
    }

    private mutating func writeNext<Partitions, Log>(
        into bytes: inout [UInt8], from store: ReplicatedStore<Partitions, Log>
    ) throws(LinkEnd) -> Bool {
        if phase == .following || output.hasInserts {
            return try output.writeNext(
                into: &bytes, from: store.log, upTo: .max, duringCopy: isFullSync && !isComplete)
        }
        guard case .copying(let slot) = phase, !store.areKeysBusy else { return false }
        copyNext(slot, of: store)
        return true
    }

    private mutating func copyNext<Partitions, Log>(
        _ number: Int, of store: ReplicatedStore<Partitions, Log>
    ) {
        guard let slot = HashSlot(number) else {
            // A slot that was empty when it was read may have had keys before that. So the copy is
            // consistent only from the offset at which the last slot was read.
            output.insert(.complete, at: copied)
            phase = .following
            output.isAsking = true
            return
        }
        var part: [UInt8] = []
        copied = store.keyspace.copyKeys(
            of: slot, from: &cursor, byteLimit: store.partByteLimit, withGeneration: true,
            spillingTo: store.disk?.spillDisk, into: &part)
        if cursor.isAtEnd {
            phase = .copying(slot: number + 1)
            cursor = SlotCursor()
        }
        if !part.isEmpty { output.insert(.copy, part, at: copied) }
    }

    /// Spills the effects that wait for the copy of a large slot to the disk, so that they do not
    /// fill the memory while the replica reads nothing.
    mutating func spill<Partitions, Log>(from store: ReplicatedStore<Partitions, Log>) {
        if !store.areKeysBusy { store.keyspace.spill(&cursor, to: store.disk?.spillDisk) }
    }

    /// Stops the process if the link's offsets or phase are inconsistent. `end` is the stream's
    /// end.
    func checkInvariants(end: UInt64) {
        precondition(acknowledged <= sent, "\(acknowledged) acknowledged of \(sent) bytes")
        precondition(sent <= end, "\(sent) sent of \(end) bytes")
        precondition((phase == .greeting) == (replica == nil), "the request does not fit \(phase)")
        precondition(!isComplete || phase == .following, "a replica is complete while \(phase)")
        precondition(!isLent || phase == .following, "a link is lent while \(phase)")
    }
}
