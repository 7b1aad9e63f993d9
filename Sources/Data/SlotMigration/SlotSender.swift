// The source's end of a move. It sends slots in batches. A batch is copied interleaved with the
// stream's effects, as for a new replica, and later effects on its slots are forwarded. When little
// is left, the log pauses the slots, the rest is sent, and the log gives them to the target.
//
// If the cut-over has to wait, the batch is all slots of the move. They later change owner in
// smaller groups, called portions.

@_spi(Mutants) package import EmberCluster
import Keyspace
package import ShardReplication

package struct SlotSender: Identifiable, Sendable {
    /// copying → securing → pausing → draining → finishing → complete, and again for the next
    /// batch. The next portion of a batch begins with securing, and so does a cut-over that had to
    /// wait.
    package enum Phase: Hashable, Sendable {
        /// The next part of the copy begins here.
        case copying(slot: Int)
        /// The target replicates and persists what it has received, so that little is left to do
        /// during the pause, when clients wait.
        case securing(round: Int)
        /// The target has all keys and receives further writes, until the cutover is allowed.
        case ready
        /// The log is asked to pause the slots.
        case pausing
        /// The log has paused the slots, but an I/O thread may still be executing a command.
        case draining(Revision)
        /// The slots are paused, and their last writes, up to the offset `end`, are being sent.
        case finishing(Revision, end: UInt64)
        /// The target has been sent everything, and requests ownership of the slots from the Raft
        /// log.
        case complete(Revision)
    }

    private struct Part {
        /// The offset of the replication stream at which this part of the copy was read.
        let offset: UInt64
        let bytes: [UInt8]
        /// The slot whose copy ends with this part.
        let completed: HashSlot?
        var position = 0
    }

    package let id: LinkID
    package private(set) var move: MigrationAssignment.Move
    package private(set) var phase = Phase.copying(slot: 0)
    /// Slots whose keys are at the target, or on their way there.
    package private(set) var batch = SlotSet()
    /// The slots of the batch that are paused and handed over together.
    package private(set) var portion = SlotSet()
    package private(set) var heard: Instant
    /// How many bytes have been copied since the link was opened.
    package private(set) var copiedByteCount = 0
    private var slots: [HashSlot] = []
    /// Where the next part of the copy begins in its slot.
    private var cursor = SlotCursor()
    /// Bytes of the current slot that are copied.
    private(set) var slotByteCount = 0
    private var filter = EffectFilter(for: SlotSet())
    /// The offset of the replication stream up to which writes have been forwarded.
    package private(set) var sent: UInt64 = 0
    private var part: Part?
    private var allowance: CopyAllowance
    private(set) var rate: CopyRate
    /// The number of keys in the slots being cut over, counted once those slots are paused.
    private(set) var keyCount = 0
    private var sample: SlotSample?
    /// Queued messages, which are sent before any further keys or writes.
    private var output: [UInt8] = []
    private var input = LinkInput()

    init(id: LinkID, for move: MigrationAssignment.Move, _ offer: MoveOffer, at now: Instant) {
        self.id = id
        self.move = move
        heard = now
        allowance = CopyAllowance(at: now)
        rate = CopyRate(at: now)
        output.add(.offer(offer))
    }

    /// The revision of the Raft log entry that paused the slots for the cutover; nil before that.
    package var pause: Revision? {
        switch phase {
        case .copying, .securing, .ready, .pausing: nil
        case .draining(let pause), .finishing(let pause, _), .complete(let pause): pause
        }
    }

    /// Slots of the move whose keys are still to be copied, with the one that is being copied.
    var uncopied: SlotSet {
        let rest = move.slots.subtracting(batch)
        guard case .copying(let position) = phase else { return rest }
        return slots[min(position, slots.count)...].reduce(into: rest) { $0.insert($1) }
    }

    /// Stops the process if the batch, phase or offsets are inconsistent. `end` is the stream's
    /// end.
    func checkInvariants(streamEnd end: UInt64) {
        precondition(!batch.isEmpty, "link \(id) has no batch")
        precondition(batch.subtracting(move.slots).isEmpty, "\(batch) are not of \(move.slots)")
        precondition(sent <= end, "\(sent) bytes of \(end) are sent")
        precondition(part?.offset ?? sent >= sent, "effects up to \(sent) have overtaken a part")
        filter.checkInvariants()
        switch phase {
        case .copying(let slot):
            precondition(slot <= slots.count, "slot \(slot) of \(slots.count) is copied")
        case .securing, .ready: precondition(part == nil, "a part is unsent while \(phase)")
        case .pausing, .draining, .finishing, .complete:
            precondition(part == nil, "a part is unsent while \(phase)")
            precondition(!portion.isEmpty, "no slots are \(phase)")
            precondition(portion.subtracting(batch).isEmpty, "\(portion) are not copied")
        }
    }

    // MARK: Steps

    /// Begins to copy a batch.
    ///
    /// - Parameters:
    ///   - byteCount: Memory of the batch's keys.
    ///   - end: The end of the stream, from which effects are forwarded.
    mutating func begin(_ batch: SlotSet, byteCount: UInt64, at end: UInt64) {
        self.batch = batch
        portion = SlotSet()
        slots = Array(batch.slots)
        filter = EffectFilter(for: batch)
        sent = end
        part = nil
        cursor = SlotCursor()
        slotByteCount = 0
        phase = .copying(slot: 0)
        output.add(.begin(batch))
        output.add(.size(byteCount))
    }

    mutating func awaitCutOver() { phase = .ready }

    /// Records that a pause of these slots has been proposed, to begin their cutover.
    mutating func askForPause(of portion: SlotSet) {
        self.portion = portion
        phase = .pausing
    }

    mutating func paused(at pause: Revision) { phase = .draining(pause) }

    /// Begins to send the last writes of the paused slots, up to the offset `end`.
    mutating func finish(
        _ pause: Revision, keyCount: Int, sample: SlotSample?, at end: UInt64
    ) {
        self.keyCount = keyCount
        self.sample = sample
        phase = .finishing(pause, end: end)
    }

    /// Removes the slots that were just cut over from the batch, because the target owns them now.
    ///
    /// - Returns: Whether the batch has more slots.
    mutating func finishPortion() -> Bool {
        batch = batch.subtracting(portion)
        guard !batch.isEmpty else { return false }
        secure(inRound: 0)
        return true
    }

    /// Applies the move's current slots and options, which may allow a waiting cut-over.
    mutating func follow(_ move: MigrationAssignment.Move) {
        self.move = move
        if case .ready = phase, move.options.allowsCutOver { secure(inRound: 0) }
    }

    // MARK: What the target says

    /// Processes bytes from the target.
    ///
    /// - Returns: Whether the target has confirmed the current `secure` request.
    mutating func receive(
        _ bytes: some Collection<UInt8>, at now: Instant
    ) throws(LinkEnd) -> Bool {
        heard = now
        input.receive(bytes)
        var isSecured = false
        var input = input
        while try input.nextMessage({ (kind, body) throws(LinkEnd) in
            switch try MoveMessage.read(kind: kind, body) {
            case .secured(let number)?:
                if case .securing(let round) = phase, number == round { isSecured = true }
            case .heartbeat?, nil: break
            case .noMemory?: throw .noMemory
            case .refusal(let reason)?: throw .refused(reason)
            default: throw .malformed("unexpected message from the migration target")
            }
        }) {}
        self.input = input
        return isSecured
    }

    /// Bytes of the stream that the target has not been sent.
    func lag(behind end: UInt64) -> UInt64 { end - min(end, sent) }

    mutating func secure(inRound round: Int) {
        phase = .securing(round: round)
        output.add(.secure(UInt64(round)))
    }

    // MARK: What the target gets

    /// Says that the link is alive.
    mutating func heartbeat() { output.add(.heartbeat) }

    /// Appends the next messages for the target, until `output` has at least `limit` bytes or
    /// nothing is left.
    mutating func write<Partitions, Log>(
        into output: inout [UInt8], limit: Int, from store: ReplicatedStore<Partitions, Log>,
        at now: Instant
    ) throws(LinkEnd) {
        allowance.refill(move.options.rateLimit, at: now)
        rate.note(copiedByteCount, at: now)
        while output.count < limit, try writeNext(into: &output, from: store) {}
    }

    private mutating func writeNext<Partitions, Log>(
        into output: inout [UInt8], from store: ReplicatedStore<Partitions, Log>
    ) throws(LinkEnd) -> Bool {
        if !self.output.isEmpty {
            output += self.output
            self.output = []
            return true
        }
        if let part {
            // First send the writes that happened before this part of the copy was read.
            guard sent >= part.offset else {
                return try forward(into: &output, upTo: part.offset, from: store)
            }
            writePart(into: &output)
            return true
        }
        switch phase {
        case .copying(let slot):
            let isUrgent = store.keyspace.isUrgent(cursor)
            guard isUrgent || !allowance.isUsedUp else {
                return try forward(into: &output, from: store)
            }
            try copyNext(slot, of: store, isLimited: !isUrgent)
            return true
        case .securing, .ready, .pausing, .draining:
            return try forward(into: &output, from: store)
        case .finishing(let pause, let end):
            if sent < end { return try forward(into: &output, upTo: end, from: store) }
            phase = .complete(pause)
            if let sample { output.add(.sample(sample)) }
            output.add(
                .complete(FinishedSlots(pause: pause, keyCount: keyCount, slots: portion)))
            filter.forget(portion)
            return true
        case .complete:
            guard batch != portion else { return false }
            return try forward(into: &output, from: store)
        }
    }

    /// Sends the next effects on the slots of the batch.
    private mutating func forward<Partitions, Log>(
        into output: inout [UInt8], upTo end: UInt64 = .max,
        from store: ReplicatedStore<Partitions, Log>
    ) throws(LinkEnd) -> Bool {
        guard let slice = store.log.withBacklog({ $0.read(from: sent) }) else {
            // A former primary may have begun a shorter stream before it hears of the move's end.
            throw .outrun(behind: lag(behind: store.offset), duringCopy: true)
        }
        guard slice.count > 0 else { return false }
        let count = min(slice.count, LinkMessage.bodyByteLimit, Int(clamping: end - sent))
        var units: [UInt8] = []
        slice.withUnsafeBytes {
            filter.pass(UnsafeRawBufferPointer(rebasing: $0[..<count]), into: &units)
        }
        sent += UInt64(count)
        if Mutant.moveMissesWrites.isPlanted { units = [] }
        if filter.isVoid {
            try beginAgain(at: store.offset)
        } else if !units.isEmpty {
            units.withUnsafeBytes { output.add(.units($0)) }
        }
        return true
    }

    /// `FLUSHALL` has removed the keys here, but not at the target. The batch starts again.
    private mutating func beginAgain(at end: UInt64) throws(LinkEnd) {
        switch phase {
        case .copying, .securing, .ready: begin(batch, byteCount: 0, at: end)
        case .pausing, .draining, .finishing, .complete:
            throw .disconnected("all keys were flushed while slot ownership was being transferred")
        }
    }

    private mutating func writePart(into output: inout [UInt8]) {
        guard var part else { return }
        // Send a large value in pieces, so that a full connection can stop the writing.
        let count = min(part.bytes.count - part.position, LinkMessage.bodyByteLimit)
        part.bytes.withUnsafeBytes {
            guard count > 0 else { return }
            output.add(
                .units(UnsafeRawBufferPointer(rebasing: $0[part.position..<part.position + count])))
        }
        part.position += count
        self.part = part.position < part.bytes.count ? part : nil
        if self.part == nil, let slot = part.completed { filter.noteCopied(slot) }
    }

    private mutating func copyNext<Partitions, Log>(
        _ position: Int, of store: ReplicatedStore<Partitions, Log>, isLimited: Bool
    ) throws(LinkEnd) {
        guard position < slots.count else { return secure(inRound: 0) }
        var bytes: [UInt8] = []
        let offset = store.keyspace.copyKeys(
            of: slots[position], from: &cursor, byteLimit: store.partByteLimit,
            spillingTo: store.disk?.spillDisk, into: &bytes)
        if let byteCount = cursor.outrunByteCount {
            throw .outrun(behind: UInt64(byteCount), duringCopy: true)
        }
        part = Part(offset: offset, bytes: bytes, completed: cursor.isAtEnd ? slots[position] : nil)
        if isLimited {
            slotByteCount += bytes.count
            copiedByteCount += bytes.count
            allowance.spend(bytes.count)
        }
        guard cursor.isAtEnd else { return }
        phase = .copying(slot: position + 1)
        cursor = SlotCursor()
        slotByteCount = 0
    }
}
