// The target's part of a move: it stages the keys that arrive, waits until they are replicated and
// persisted, and then asks the log for their slots.

@_spi(Mutants) package import EmberCluster
import Keyspace
import ShardReplication

extension SlotMover {
    func receive(
        _ message: MoveMessage, from index: Int, at now: Instant
    ) throws(LinkEnd) {
        switch message {
        case .offer(let offer):
            guard let assignment, offer.target == assignment.shard,
                offer.targetSince == assignment.since
            else {
                throw .notPrimary
            }
            receivers[index].offer = offer
        case .begin(let slots):
            try begin(slots, from: index)
        case .size(let byteCount):
            // Refuse before the copy if the keys cannot fit.
            if byteCount > 0, byteCount > max(0, store.keyspace.roomForArrivals() ?? .max) {
                throw .noMemory
            }
            try checkDisk(for: byteCount)
        case .units(let bytes):
            try makeRoom(for: receivers.reduce(bytes.count) { $0 + $1.bufferedByteCount })
            try receivers[index].execute(bytes, in: store)
            // Check again, because keys can take more memory in the store than on the wire.
            try makeRoom(for: 0)
        case .secure(let number):
            try checkMemory()
            receivers[index].secureRequests.append(
                SlotReceiver.SecureRequest(number: number, offset: store.offset))
        case .sample(let sample):
            // A later link may have taken the slot over, and brought newer keys.
            guard receivers[index].batch.contains(sample.slot) else {
                throw .malformed("received a checksum for a slot that is not being transferred")
            }
            guard store.keyspace.digest(of: sample.slot).digest == sample.digest else {
                throw mismatch(
                    "the keys of slot \(sample.slot) differ between source and target",
                    in: sample.slot)
            }
        case .complete(let finished): try finish(finished, from: index)
        case .heartbeat: break
        case .secured, .noMemory, .refusal:
            throw .malformed("unexpected message from the migration source")
        }
    }

    private func finish(_ finished: FinishedSlots, from index: Int) throws(LinkEnd) {
        let slots = finished.slots
        guard let first = slots.ranges.first?.start,
            slots.subtracting(receivers[index].batch).isEmpty,
            receivers[index].isBetweenUnits
        else {
            throw .malformed(
                "the migration source ended a slot transfer that was incomplete or had not started")
        }
        let count = keyCount(in: slots)
        guard count == finished.keyCount else {
            throw mismatch("received \(count) of \(finished.keyCount) keys", in: first)
        }
        guard store.keyspace.endArrival(in: slots, as: finished.pause) else {
            throw .refused(
                """
                the migration target lost some of the transferred keys before it could take over \
                the slots
                """)
        }
        receivers[index].finish(slots)
        takeovers.add(finished, at: store.offset)
    }

    /// Returns the error for keys that differ from the source's. It counts as a mismatch only if
    /// the slot is still arriving, because a `FLUSHALL` here cancels arrivals and removes their
    /// keys.
    private func mismatch(_ reason: String, in slot: HashSlot) -> LinkEnd {
        if store.keyspace.isArriving(slot) { totals.mismatchCount += 1 }
        return .refused(reason)
    }

    private func begin(_ slots: SlotSet, from index: Int) throws(LinkEnd) {
        guard let offer = receivers[index].offer else {
            throw .malformed("the source sent data before the migration handshake")
        }
        try checkMemory()
        // A former primary of the source may not know that the slots have moved here. Check the
        // assignment, because the store learns of that from the I/O threads, which can be late.
        guard assignment?.slots.intersection(slots).isEmpty == true else {
            throw .refused("the target shard already owns some of these slots")
        }
        // An earlier takeover is undecided, so this shard may already own these slots.
        guard !takeovers.overlap(slots) else {
            throw .refused(
                """
                the target is still waiting for the result of an earlier attempt to migrate these \
                slots
                """)
        }
        for other in receivers.indices
        where other != index && !receivers[other].batch.intersection(slots).isEmpty {
            // Replace the other link if it is a broken one, or from a former primary of the source.
            guard let last = receivers[other].offer, last.source == offer.source,
                last.sourceSince <= offer.sourceSince
            else {
                throw .refused(
                    "some of these slots are already being received over another connection")
            }
            store.keyspace.cancelArrival(in: receivers[other].batch)
            receivers[other].begin(SlotSet())
        }
        store.keyspace.cancelArrival(in: receivers[index].batch.subtracting(slots))
        receivers[index].begin(slots)
        guard store.keyspace.beginArrival(in: slots) else {
            throw .refused(
                """
                the target node cannot import the slots, because it already serves one of them, \
                is not a primary, or must first save their orphaned keys to set-aside files
                """)
        }
    }

    /// Refuses the move if the memory is full, because this node would refuse writes to the slots.
    private func checkMemory() throws(LinkEnd) {
        guard store.keyspace.makeRoom(for: 0) != .exhausted else { throw .noMemory }
    }

    /// Refuses a batch that does not fit on the disk. The source retries until there is room.
    private func checkDisk(for byteCount: UInt64) throws(LinkEnd) {
        guard byteCount > 0, let disk = store.disk else { return }
        // The limit keeps a peer's number from overflowing the sums.
        let arriving = min(Int(clamping: byteCount), Int.max / 4)
        let space = ArrivalSpace(keyByteCount: store.keyspace.copyByteCount)
        guard disk.hasRoom(for: space.neededByteCount(for: arriving)) else {
            throw .refused(
                "the target's disk has no room for the keys; free some space on it, or cancel "
                    + "the operation")
        }
    }

    /// Makes room for arriving keys, and keeps a part of the memory free for this node's clients.
    private func makeRoom(for byteCount: Int) throws(LinkEnd) {
        guard store.keyspace.makeRoom(forArrivalOf: byteCount, in: evictionScope()) else {
            throw .noMemory
        }
    }

    /// Drops migrated keys that still wait for the cutover, if this node's own clients need the
    /// memory.
    func dropArrivalsIfFull(at now: Instant) {
        for receiver in receivers where store.keyspace.roomForArrivals() ?? 0 < 0 {
            if keyCount(in: receiver.batch) > 0 { end(receiver.id, .noMemory, at: now) }
        }
    }

    /// The offset up to which the mover waits for the disk and for the replicas that could take
    /// over; nil if it does not wait.
    package var awaitedOffset: UInt64? {
        guard isMoving else { return nil }
        let secureRequests = receivers.flatMap { $0.secureRequests.map { $0.offset } }
        return (secureRequests + takeovers.awaitedOffsets).max()
    }

    /// Reports up to which offsets the promotable replicas and the disk have the replication
    /// stream.
    package func secured(replicated: UInt64, flushed: UInt64, at now: Instant) {
        var offset = min(replicated, flushed)
        if Mutant.commitBeforeReplicas.isPlanted { offset = flushed }
        if Mutant.commitBeforeFlush.isPlanted { offset = replicated }
        for index in receivers.indices { receivers[index].secured(through: offset) }
        actions += takeovers.secured(through: offset, timeout: settings.pauseLimit, at: now)
    }
}
