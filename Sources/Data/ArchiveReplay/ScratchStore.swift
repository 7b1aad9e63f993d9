// A restore replays whole slots here, as a replica does: no key expires, and no client sees them
// (see "The archive" in KeyArchive/DESIGN.md). A slot takes the units of the stream from the offset
// of its base on, or from the unit that begins its copy. It takes none after it has left the shard.

@_spi(Mutants) import EmberCluster
import KeyArchive
import Keyspace
import RDBFormat

/// The keys of some slots of one shard, on their way to one moment.
final class ScratchStore {
    private struct Progress {
        /// The first offset whose units the slot takes; nil until its content is known.
        var start: UInt64?
        /// The generation that the slot has at the moment of the restore.
        var generation: Revision = 0
        /// Whether the keys here are of that generation.
        var isOfGeneration = false
        /// Whether the slot has left the shard.
        var isFrozen = false

        func takes(unitAt offset: UInt64) -> Bool { !isFrozen && start ?? .max <= offset }
    }

    /// The slots that are here.
    private(set) var slots = SlotSet()
    /// The most memory that these slots were seen to need.
    var peakByteCount = 0
    private let source: RestoreSource
    private let keyspace: EmbeddedKeyspace<UnguardedPartitions>
    private let kind: KeyspaceKind
    private let emptyByteCount: Int
    private var progress = [Progress](repeating: Progress(), count: HashSlot.count)
    private var leaving: [RestoreSource.Share]
    private var reader = EffectReader()
    /// Of the present unit.
    private var offset: UInt64 = 0

    /// - Parameter seed: Random, because clients have chosen the keys.
    init(for source: RestoreSource, in kind: KeyspaceKind, seed: UInt64) {
        self.source = source
        self.kind = kind
        keyspace = EmbeddedKeyspace(
            UnguardedPartitions(partitionCount: 1, seed: HashSeed(low: seed, high: ~seed)))
        emptyByteCount = keyspace.bytesUsed()
        leaving = source.shares.filter { $0.until != .max }
        for share in source.shares {
            for slot in share.slots.slots { progress[slot.index].generation = share.generation }
        }
    }

    var byteCount: Int { keyspace.bytesUsed() - emptyByteCount }

    // MARK: The base

    /// Takes a slot whose keys the stream brings.
    func add(_ slot: HashSlot) {
        slots.insert(slot)
        if source.beginsEmpty { progress[slot.index].start = 0 }
    }

    /// Takes a slot whose keys the base has, as they were at this offset.
    func add(_ slot: HashSlot, from part: BackupPart, at offset: UInt64) {
        slots.insert(slot)
        progress[slot.index].start = offset
        if Mutant.baseOffsetIgnored.isPlanted { progress[slot.index].start = 0 }
        progress[slot.index].isOfGeneration = progress[slot.index].generation <= part.revision
    }

    /// Keys that have expired are loaded too, because later effects may need them.
    func load(_ keys: [ImportedKey], into slot: HashSlot) throws(ArchiveError) {
        for key in keys {
            var now: Int64 = 0
            if Mutant.expiredKeysLeaveBase.isPlanted { now = .max }
            if let refusal = keyspace.load(key, into: slot, now: now) {
                throw .refused("cannot load a value in slot \(slot) from the backup: \(refusal)")
            }
        }
    }

    /// Gives slots up, to make room. A slot that has most of the memory stays alone, because it
    /// would crowd out the others in each later pass. Otherwise the lower half stays.
    func shrink() throws(ArchiveError) {
        let half = byteCount / 2
        let largest = slots.slots.first { keyspace.load(of: $0).memoryBytes > half }
        let kept = largest.map { SlotSet($0) } ?? slots.first((slots.count + 1) / 2)
        peakByteCount = 0
        try empty(slots.subtracting(kept))
        slots = kept
    }

    // MARK: The stream

    /// Takes the next unit of the stream.
    func replay(
        _ head: EffectHead, _ unit: UnsafeRawBufferPointer, at offset: UInt64
    ) throws(ArchiveError) {
        self.offset = offset
        try take(head, unit)
    }

    private func take(_ head: EffectHead, _ unit: UnsafeRawBufferPointer) throws(ArchiveError) {
        let body = UnsafeRawBufferPointer(rebasing: unit[EffectHead.byteCount...])
        if head.kind == .mark { return take(markAt: TimeMark(body: body)?.revision ?? 0) }
        guard let slot = head.slot else { return try takeSeveralSlots(body) }
        guard slots.contains(slot) else { return }
        if head.kind == .slotEmptied || head.kind == .slotKept {
            note(
                head.kind, generation: body.count == 8 ? UInt64(littleEndianBytes: body) : nil, slot
            )
        }
        if progress[slot.index].takes(unitAt: offset) { try execute(unit) }
    }

    private func note(_ kind: EffectHead.Kind, generation: Revision?, _ slot: HashSlot) {
        var state = progress[slot.index]
        if kind == .slotEmptied, state.start == nil { state.start = offset }
        guard state.takes(unitAt: offset) else { return }
        // The drop at the source of a move is no client's write.
        state.isFrozen =
            kind == .slotEmptied && state.isOfGeneration && generation != state.generation
        state.isOfGeneration = generation == state.generation
        progress[slot.index] = state
    }

    private func take(markAt revision: Revision) {
        // An empty store has the generations of the topology that it follows.
        if source.beginsEmpty, offset == source.ranges.first?.listed.start {
            for slot in slots.slots where progress[slot.index].generation <= revision {
                progress[slot.index].isOfGeneration = true
            }
        }
        for share in leaving where share.until <= revision {
            for slot in share.slots.slots { progress[slot.index].isFrozen = true }
        }
        leaving.removeAll { $0.until <= revision }
    }

    private func takeSeveralSlots(_ body: UnsafeRawBufferPointer) throws(ArchiveError) {
        let (units, removesAll) = reader.divideAfterFlush(body, over: slots)
        if Mutant.flushNotReplayed.isPlanted, removesAll { return }
        if removesAll {
            let taking = slots.slots.filter { progress[$0.index].takes(unitAt: offset) }
            try empty(SlotSet(taking.map { SlotRange($0) }))
        }
        try units.withUnsafeBufferPointer { all throws(ArchiveError) in
            var rest = UnsafeRawBufferPointer(all)
            while let head = EffectHead(rest) {
                try take(head, UnsafeRawBufferPointer(rebasing: rest[..<head.unitByteCount]))
                rest = UnsafeRawBufferPointer(rebasing: rest[head.unitByteCount...])
            }
        }
    }

    private func empty(_ slots: SlotSet) throws(ArchiveError) {
        let units = slots.slots.filter { keyspace.keyCount(in: $0) > 0 }
            .flatMap(EffectHead.unit(emptying:))
        try units.withUnsafeBufferPointer { units throws(ArchiveError) in
            try execute(UnsafeRawBufferPointer(units))
        }
        freeDropped()
    }

    /// Frees the keys of the slots that were emptied.
    func freeDropped() { while keyspace.dropOutdated(since: .zero, count: 1 << 16) > 0 {} }

    private func execute(_ units: UnsafeRawBufferPointer) throws(ArchiveError) {
        do { _ = try reader.apply(units, to: keyspace) } catch {
            throw .refused(
                """
                a write to shard \(source.shard.short) at offset \(offset) cannot be replayed: \
                \(error); choose an earlier time
                """)
        }
    }

    // MARK: The result

    /// The keys of the slot; nil if it has none.
    func drain(_ slot: HashSlot, wholeByteLimit: Int) throws(ArchiveError) -> SlotDrain? {
        guard progress[slot.index].start != nil else {
            throw .refused(
                "the archive contains no complete copy of slot \(slot); choose another time")
        }
        guard keyspace.keyCount(in: slot) > 0 else { return nil }
        return SlotDrain(
            slot, of: keyspace, database: kind.database(of: slot), wholeByteLimit: wholeByteLimit)
    }
}
