// A restore replays whole slots here, as a replica does: no key expires, and no client sees them
// (DESIGN D28). A slot takes the units of the stream from the offset of its base on, or from the
// unit that begins its copy. It takes none after it has left the shard.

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
    private let source: RestoreSource
    private let keyspace: EmbeddedKeyspace<UnguardedPartitions>
    private let kind: KeyspaceKind
    private let emptyByteCount: Int
    private var progress = [Progress](repeating: Progress(), count: HashSlot.count)
    private var leaving: [RestoreSource.Share]
    private var reader = EffectReader()
    /// The beginning of the next unit, and its offset.
    private var pending: [UInt8] = []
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

    /// The slots that have keys.
    var usedSlots: SlotSet {
        SlotSet(slots.slots.filter { keyspace.keyCount(in: $0) > 0 }.map { SlotRange($0) })
    }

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
            let dumped = DumpedKey(key.name, payload: key.payload ?? [], expiry: key.expiry)
            var now: Int64 = 0
            if Mutant.expiredKeysLeaveBase.isPlanted { now = .max }
            if let refusal = keyspace.restore(dumped, in: slot, replaces: true, now: now) {
                throw .refused("a value of the backup in slot \(slot) is refused: \(refusal)")
            }
        }
    }

    /// Gives the higher half of the slots up, to make room. At least one stays.
    func shrink() throws(ArchiveError) {
        let kept = slots.first((slots.count + 1) / 2)
        try empty(slots.subtracting(kept))
        slots = kept
    }

    // MARK: The stream

    /// The next bytes begin at this offset.
    func beginRange(at offset: UInt64) {
        pending = []
        self.offset = offset
    }

    /// Takes the next bytes of the stream, cut anywhere.
    ///
    /// - Parameter name: Of their object, for errors.
    func replay(_ bytes: ArraySlice<UInt8>, of name: String) throws(ArchiveError) {
        var units = exchange(&pending, with: [])
        units += bytes
        let count = try units.withUnsafeBufferPointer { all throws(ArchiveError) in
            var rest = UnsafeRawBufferPointer(all)
            while rest.count >= EffectHead.byteCount {
                guard let head = EffectHead(rest) else {
                    throw .damaged(name, "has bytes that are no effects")
                }
                guard head.unitByteCount <= rest.count else { break }
                try take(head, UnsafeRawBufferPointer(rebasing: rest[..<head.unitByteCount]))
                offset += UInt64(head.unitByteCount)
                rest = UnsafeRawBufferPointer(rebasing: rest[head.unitByteCount...])
            }
            return all.count - rest.count
        }
        units.removeFirst(count)
        pending = units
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
                "an effect of shard \(source.shard.short) at offset \(offset) cannot be replayed: "
                    + "\(error); choose an earlier time")
        }
    }

    // MARK: The result

    /// Calls `body` with the keys of the slot, some at a time.
    func readKeys(
        of slot: HashSlot, _ body: ([ImportedKey]) async throws(ArchiveError) -> Void
    ) async throws(ArchiveError) {
        guard progress[slot.index].start != nil else {
            throw .refused("the archive has no whole copy of slot \(slot); choose another time")
        }
        let database = kind.database(of: slot)
        var cursor: UInt64 = 0
        guard keyspace.keyCount(in: slot) > 0 else { return }
        repeat {
            let page = keyspace.keys(in: slot, from: cursor, limit: 1_024, byteLimit: 1 << 20)
            var names = page.keys[...]
            while !names.isEmpty {
                let (keys, count) = keyspace.dump(names, in: slot, byteLimit: 256 << 10, now: 0)
                names = names.dropFirst(count)
                try await body(
                    keys.map {
                        ImportedKey($0.key, in: database, payload: $0.payload, expiry: $0.expiry)
                    })
            }
            cursor = page.next
        } while cursor != 0
    }
}
