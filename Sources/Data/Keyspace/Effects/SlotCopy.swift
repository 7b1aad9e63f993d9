// A copy of one slot while clients write: for a new replica, a migration, or a base of the
// append-only log (see "Copies under load" in Keyspace/DESIGN.md). The source sends a snapshot of
// the slot, and then the effects on the slot since that moment. The receiver executes no other
// effect on the slot until the last part has come. So every effect meets the keys that it met at
// the source, and a copy is right for every command.
//
// A migration leaves the other effects out. Replicas and the append-only log get the whole stream:
//
// - An effect on a slot whose copy has not begun may do anything, or fail. The first part of the
//   copy empties the slot. On a slot that is whole, an effect that fails is an error.
// - After a unit of the kind `copyPart`, the receiver skips effects on the slot until `copyEnd`.

@_spi(Mutants) package import EmberCluster

/// How far the keys of one slot are copied. A copy may be given up at any time.
package struct SlotCursor: Sendable {
    fileprivate var snapshot: SlotSnapshot?
    /// Whether the receiver may have a part of the slot.
    fileprivate var hasBegun = false
    fileprivate var isOfBase = false
    /// How often the slot has begun again.
    fileprivate var restartCount = 0
    /// These come before the effects that wait in memory.
    fileprivate var spilled = SpilledEffects()
    /// Spilled effects that were read for the next part.
    fileprivate var restored: [[UInt8]] = []
    package fileprivate(set) var isAtEnd = false
    /// Set, and no part is made, if too many effects have waited for a copy without generations.
    /// Its receiver must drop the slot. A copy with generations begins the slot again by itself.
    package fileprivate(set) var outrunByteCount: Int?

    /// Begins with the first key.
    package init() {}
}

/// The effects on a slot since its snapshot.
struct CatchUp {
    fileprivate let limits: CatchUpLimits
    /// A planted bug.
    var isDeaf = false
    fileprivate var effects = PieceQueue()
    /// Bytes that have come since the last part.
    fileprivate var newByteCount = 0
    /// Bytes of older effects, which the reader has moved to the disk.
    fileprivate var spilledByteCount = 0

    /// Of the effects in memory.
    var byteCount: Int { effects.byteCount }
    fileprivate var waitingByteCount: Int { byteCount + spilledByteCount }
    fileprivate var isOutrun: Bool { waitingByteCount > limits.outrun }

    /// Forgets the effects that have come since ``byteCount`` was `mark`.
    mutating func truncate(to mark: Int) {
        newByteCount -= byteCount - mark
        effects.truncate(to: mark)
    }
}

extension EmbeddedKeyspace {
    /// Upper estimate of the bytes of a copy of all slots. A key's command has up to 96 bytes more
    /// than its memory, large collections know their own surplus, and a slot's generation has 16.
    package var copyByteCount: Int {
        var count = 16 * HashSlot.count
        forEachPartition { count += $0.copyByteCount }
        return count
    }

    /// Appends the units of the next part of the slot's copy.
    ///
    /// Go on until the cursor is at its end, and apply each part where its offset is in the stream.
    /// Clients may write between two parts. Nobody may read the keys before the last part.
    ///
    /// - Parameters:
    ///   - byteLimit: Clients of the partition wait while about so many bytes are copied.
    ///   - withGeneration: The receiver gets the whole stream. The first part empties the slot and
    ///     says of which generation its keys are, if it has ever had one. Otherwise the receiver's
    ///     slot must be empty, and it must get no effect on it from before the last part.
    ///   - disk: Takes effects that wait for the copy; the same one for all parts.
    /// - Returns: The offset of the sink at which the part belongs.
    package func copyKeys(
        of slot: HashSlot, from cursor: inout SlotCursor, byteLimit: Int,
        withGeneration: Bool = false, spillingTo disk: (any SpillDisk)? = nil,
        into stream: inout [UInt8]
    ) -> UInt64 {
        exchangeSpilled(&cursor, with: disk, isBeforePart: true)
        return withPartition(of: slot) { partition in
            let large = partition.copy(
                slot, &cursor, byteLimit, withGeneration: withGeneration, into: &stream)
            if let large { withExtendedLifetime(large) { stream += large.bytes } }
            return partition.effects?.sink.offset ?? 0
        }
    }

    /// Whether no rate limit may delay the next part of the slot's copy: it holds effects, or too
    /// many of them wait. Otherwise a busy slot would never be whole.
    package func isUrgent(_ cursor: SlotCursor) -> Bool {
        guard let snapshot = cursor.snapshot else { return false }
        return withPartition(of: snapshot.slot) { _ in
            guard let catchUp = snapshot.catchUp, !snapshot.isAtEnd else { return true }
            return catchUp.waitingByteCount > catchUp.limits.urgent
        }
    }

    /// Like the other `copyKeys`, for a base of the append-only log. `deliver` gets the units, if
    /// there are any, before anybody can change the keys: so the position in the stream is right.
    /// A block, which it may keep, follows the other units.
    package func copyKeys(
        of slot: HashSlot, from cursor: inout SlotCursor, byteLimit: Int,
        spillingTo disk: (any SpillDisk)? = nil,
        deliver: (UnsafeRawBufferPointer, _ large: EffectBlock?) -> Void
    ) {
        exchangeSpilled(&cursor, with: disk, isBeforePart: true)
        withPartition(of: slot) { partition in
            var stream: [UInt8] = []
            cursor.isOfBase = true
            let large = partition.copy(
                slot, &cursor, byteLimit, withGeneration: true, into: &stream)
            if !stream.isEmpty || large != nil { stream.withUnsafeBytes { deliver($0, large) } }
        }
    }

    /// Each part of a copy moves waiting effects to the disk. This does it for a copy that stands
    /// still.
    package func spill(_ cursor: inout SlotCursor, to disk: (any SpillDisk)?) {
        exchangeSpilled(&cursor, with: disk, isBeforePart: false)
    }

    /// Moves the oldest waiting effects to the disk, and reads those of the next part from it.
    /// The disk works under no lock of a partition.
    private func exchangeSpilled(
        _ cursor: inout SlotCursor, with disk: (any SpillDisk)?, isBeforePart: Bool
    ) {
        guard let disk, let snapshot = cursor.snapshot else { return }
        let (surplus, room) = withPartition(of: snapshot.slot) { _ -> ([[UInt8]], Int) in
            guard isBeforePart, snapshot.isAtEnd else { return (snapshot.surplus, 0) }
            guard snapshot.catchUp?.spilledByteCount ?? 0 > 0 else { return ([], 0) }
            return (snapshot.surplus, snapshot.takeRoomForEffects())
        }
        let writtenCount = surplus.prefix { cursor.spilled.append($0, on: disk) }.count
        guard writtenCount > 0 || room > 0 else { return }
        let restored = cursor.spilled.take(byteCount: room, from: disk)
        cursor.restored = restored ?? []
        withPartition(of: snapshot.slot) { partition in
            for _ in 0..<writtenCount { _ = snapshot.catchUp?.effects.popFirst() }
            snapshot.catchUp?.spilledByteCount = cursor.spilled.byteCount
            if restored == nil { partition.endAsOutrun(snapshot) }
        }
    }
}

extension SlotSnapshot {
    /// The oldest effects in memory that belong on the disk. They stay in the queue.
    fileprivate var surplus: [[UInt8]] {
        guard let catchUp else { return [] }
        let kept = min(catchUp.limits.urgent, CatchUpLimits.keptPieceCount * byteLimit)
        return catchUp.effects.first(CatchUpLimits.spillStepPieceCount, leaving: kept)
    }

    /// The bytes of the next part. It has more effects than have come since the last one, so the
    /// copy ends.
    fileprivate func takeRoomForEffects() -> Int {
        defer { catchUp?.newByteCount = 0 }
        return byteLimit + (catchUp?.newByteCount ?? 0)
    }
}

extension StorePartition {
    /// This partition's part of ``EmbeddedKeyspace/copyByteCount``.
    var copyByteCount: Int { bytesUsed + 96 * keyCount + contents.copyOverhead }

    /// - Returns: A large unit that follows those of `stream`. It is never in the last part.
    fileprivate mutating func copy(
        _ slot: HashSlot, _ cursor: inout SlotCursor, _ byteLimit: Int, withGeneration: Bool,
        into stream: inout [UInt8]
    ) -> EffectBlock? {
        // The stream has emptied the receiver's slot too.
        if cursor.snapshot?.state == .emptied {
            cursor.snapshot = nil
            cursor.isAtEnd = true
        }
        guard !cursor.isAtEnd else { return nil }
        if case .outrun(let byteCount)? = cursor.snapshot?.state, !withGeneration {
            cursor.outrunByteCount = byteCount
            return nil
        }
        if cursor.snapshot?.state != .running {
            if withGeneration { copyGeneration(of: slot, isDue: cursor.hasBegun, into: &stream) }
            if cursor.snapshot != nil { cursor.restartCount += 1 }
            cursor.snapshot = nil
            cursor.hasBegun = false
            cursor.spilled = SpilledEffects()
            cursor.restored = []
            guard keyCount(in: slot) > 0 else {
                cursor.isAtEnd = true
                return nil
            }
            cursor.snapshot = snapshot(of: slot, as: .commands, byteLimit: byteLimit)
            let limits = catchUpLimits(
                of: slot, restartsOfBase: cursor.isOfBase ? cursor.restartCount : nil)
            cursor.snapshot?.catchUp = CatchUp(limits: limits)
        }
        guard let snapshot = cursor.snapshot else { return nil }
        let restored = exchange(&cursor.restored, with: [])
        let pieces = restored.isEmpty ? nextPieces(of: snapshot) : restored
        cursor.isAtEnd = snapshot.isAtEnd && snapshot.catchUp?.waitingByteCount ?? 0 == 0
        if Mutant.catchUpCut.isPlanted { cursor.isAtEnd = snapshot.isAtEnd }
        let large = snapshot.largeCommands.take()
        if large != nil { cursor.isAtEnd = false }
        let keyspace = keyspace(of: slot)
        let isMarked = withGeneration && (cursor.hasBegun || !cursor.isAtEnd)
        let kind: EffectHead.Kind = isMarked ? .copyPart : .commands
        for piece in pieces where isMarked || !piece.isEmpty {
            stream.addUnit(kind, in: slot, of: keyspace, piece)
        }
        cursor.hasBegun = true
        guard cursor.isAtEnd else { return large?.takeUnit(kind, in: slot, of: keyspace) }
        if isMarked { stream.addUnit(.copyEnd, in: slot, of: keyspace, []) }
        end(snapshot)
        cursor.snapshot = nil
        return nil
    }

    private mutating func nextPieces(of snapshot: SlotSnapshot) -> [[UInt8]] {
        var room = snapshot.takeRoomForEffects()
        guard snapshot.isAtEnd else { return [read(snapshot).bytes] }
        precondition(snapshot.catchUp?.spilledByteCount ?? 0 == 0, "older effects are on the disk")
        var pieces: [[UInt8]] = []
        while room > 0, let piece = snapshot.catchUp?.effects.popFirst() {
            pieces.append(piece.bytes)
            room -= piece.bytes.count
        }
        return pieces
    }

    /// - Parameter isDue: Whether the receiver may have keys, although this slot never had any.
    private func copyGeneration(of slot: HashSlot, isDue: Bool, into stream: inout [UInt8]) {
        let tableIndex = layout.tableIndex(of: slot)
        let generation = keeping.records[tableIndex].generation
        guard generation != 0 || contents.tables[tableIndex].hasHadKeys || isDue else { return }
        let body = generation.map { withUnsafeBytes(of: $0.littleEndian, Array.init) }
        stream.addUnit(.slotEmptied, in: slot, of: keyspace(of: slot), body ?? [])
    }

    /// Keeps effects on the slot for the copies that are running.
    ///
    /// - Parameter parts: Whole commands.
    @inline(never)
    mutating func record(
        _ parts: (UnsafeRawBufferPointer, UnsafeRawBufferPointer), in slot: HashSlot
    ) {
        sweepSnapshots()
        guard parts.0.count + parts.1.count > 0 else { return }
        for snapshot in snapshots where snapshot.slot == slot && snapshot.catchUp?.isDeaf == false {
            snapshot.catchUp?.newByteCount += parts.0.count + parts.1.count
            snapshot.catchUp?.effects.append(byteLimit: snapshot.byteLimit) {
                $0 += parts.0
                $0 += parts.1
            }
        }
        // Effects that may still be undone are judged at the end of their unit.
        if undoLog == nil { endOutrunCopies() }
    }

    mutating func endOutrunCopies() {
        for snapshot in snapshots where snapshot.catchUp?.isOutrun == true { endAsOutrun(snapshot) }
    }

    fileprivate mutating func endAsOutrun(_ snapshot: SlotSnapshot) {
        end(snapshot, as: .outrun(byteCount: snapshot.catchUp?.waitingByteCount ?? 0))
    }
}

extension [UInt8] {
    mutating func addUnit(
        _ kind: EffectHead.Kind, in slot: HashSlot, of keyspace: KeyspaceKind = .slots,
        _ body: [UInt8]
    ) {
        let head = EffectHead(kind, slot: slot, in: keyspace, bodyByteCount: body.count)
        Swift.withUnsafeBytes(of: head.word) { self += $0 }
        self += body
    }
}
