// Keys of one slot as they are at one point of the effect stream: for a new replica, a migration, a
// snapshot; and a digest, to compare two stores there.

@_spi(Mutants) package import EmberCluster
import RESPCodec

/// A sum over the keys of a slot. Two stores with the same keys, values and expiry times have the
/// same digest, whatever the order in which they got them.
package struct SlotDigest: Hashable, Sendable {
    package fileprivate(set) var keyCount: Int
    package fileprivate(set) var sum: UInt64

    package init(keyCount: Int = 0, sum: UInt64 = 0) {
        self.keyCount = keyCount
        self.sum = sum
    }

    package static func += (left: inout SlotDigest, right: SlotDigest) {
        left.keyCount += right.keyCount
        left.sum &+= right.sum
    }
}

/// How far the keys of one slot are copied.
package struct SlotCursor: Sendable {
    /// Clients must not wait until a large value is copied, so it is copied in pieces.
    fileprivate struct LargeValue: Sendable {
        let key: [UInt8]
        /// Number of bytes that are copied.
        var position = 0
        /// Detects whether clients change the value between two pieces.
        var watch: WatchedKey?
        /// Number of bytes that were copied in vain, because the value has changed.
        var wastedByteCount = 0
    }

    /// Where the table goes on; nil after its end.
    fileprivate var next: UInt32? = 0
    /// Large values in the last part of the table. They are copied next.
    fileprivate var large: [LargeValue] = []

    /// Begins with the first key.
    package init() {}

    package var isAtEnd: Bool { next == nil && large.isEmpty }
}

extension EmbeddedKeyspace {
    /// Upper estimate of the bytes of a copy of all slots. A key's command has up to 64 bytes more
    /// than its memory, and a slot's generation has 16.
    package var copyByteCount: Int { bytesUsed() + 64 * storedKeyCount() + 16 * HashSlot.count }

    /// The digest of the slot's keys, and the sink's offset at which they were so. O(bytes of the
    /// slot), and clients of its partition wait meanwhile.
    package func digest(of slot: HashSlot) -> (digest: SlotDigest, offset: UInt64) {
        withPartition(of: slot) { partition in
            (partition.digest(of: slot), partition.effects?.sink.offset ?? 0)
        }
    }

    /// Appends a unit of effects that makes some keys of the slot what they are here.
    ///
    /// Go on until the cursor is at its end, and apply each part where its offset is in the stream.
    /// Clients may write between two parts. The stream may have effects on keys that have not
    /// arrived yet; the part that brings them replaces them. Nobody may read the keys before the
    /// last part, because a large value comes in pieces.
    ///
    /// - Parameters:
    ///   - byteLimit: Clients of the partition wait while about so many bytes are copied. A value
    ///     may be 64 times as large.
    ///   - withGeneration: The first part also empties the slot and says of which generation its
    ///     keys are, if it has ever had one.
    /// - Returns: The keys contain all effects up to this offset of the sink, and none beyond.
    package func copyKeys(
        of slot: HashSlot, from cursor: inout SlotCursor, byteLimit: Int,
        withGeneration: Bool = false, into stream: inout [UInt8]
    ) -> UInt64 {
        withPartition(of: slot) { partition in
            if withGeneration, cursor.next == 0 {
                partition.copyGeneration(of: slot, into: &stream)
            }
            partition.copyKeys(of: slot, from: &cursor, byteLimit: byteLimit, into: &stream)
            return partition.effects?.sink.offset ?? 0
        }
    }

    /// As above, with generations. `deliver` gets the units, if there are any, before anybody can
    /// change the keys: so the place in the stream is right.
    package func copyKeys(
        of slot: HashSlot, from cursor: inout SlotCursor, byteLimit: Int,
        deliver: (UnsafeRawBufferPointer) -> Void
    ) {
        withPartition(of: slot) { partition in
            var stream: [UInt8] = []
            if cursor.next == 0 { partition.copyGeneration(of: slot, into: &stream) }
            partition.copyKeys(of: slot, from: &cursor, byteLimit: byteLimit, into: &stream)
            if !stream.isEmpty { stream.withUnsafeBytes { deliver($0) } }
        }
    }
}

extension StorePartition {
    /// The keys of the hash are fixed, so that all stores agree.
    fileprivate func digest(of slot: HashSlot) -> SlotDigest {
        var digest = SlotDigest()
        contents.tables[layout.place(of: slot)].forEach { entry in
            let expiry = UInt64(bitPattern: contents.expiries.when(entry) ?? .max)
            let key = SipHash.hash(entry.key, seed: HashSeed(low: 0, high: expiry))
            let seed = HashSeed(low: 1 + UInt64(entry.type.rawValue), high: key)
            digest += SlotDigest(keyCount: 1, sum: entry.type.codec!.digest(entry.value, seed))
        }
        return digest
    }

    fileprivate func copyGeneration(of slot: HashSlot, into stream: inout [UInt8]) {
        let generation = keeping.records[layout.place(of: slot)].generation
        guard generation != 0 || keyCount(in: slot) > 0 else { return }
        let head = EffectHead(.slotEmptied, slot: slot, bodyByteCount: generation == nil ? 0 : 8)
        withUnsafeBytes(of: head.word) { stream += $0 }
        guard let generation else { return }
        withUnsafeBytes(of: generation.littleEndian) { stream += $0 }
    }

    fileprivate mutating func copyKeys(
        of slot: HashSlot, from cursor: inout SlotCursor, byteLimit: Int,
        into stream: inout [UInt8]
    ) {
        var commands = ReplyWriter()
        if cursor.large.isEmpty {
            copyTable(of: slot, from: &cursor, byteLimit: byteLimit, into: &commands)
        } else {
            copyPiece(of: slot, from: &cursor, byteCount: 4 * byteLimit, into: &commands)
        }
        guard !commands.isEmpty else { return }
        let head = EffectHead(.commands, slot: slot, bodyByteCount: commands.count)
        withUnsafeBytes(of: head.word) { stream += $0 }
        stream += commands.bytes
    }

    private func copyTable(
        of slot: HashSlot, from cursor: inout SlotCursor, byteLimit: Int,
        into commands: inout ReplyWriter
    ) {
        guard var next = cursor.next else { return }
        var large: [SlotCursor.LargeValue] = []
        repeat {
            next = contents.tables[layout.place(of: slot)].scan(from: next) { entry in
                if entry.type == .string, entry.valueCount / 64 > byteLimit {
                    large.append(SlotCursor.LargeValue(key: Array(entry.key)))
                } else {
                    copy(entry, into: &commands)
                }
            }
        } while next != 0 && commands.count < byteLimit && large.isEmpty
        cursor.next = next == 0 ? nil : next
        cursor.large = large
    }

    func copy(_ entry: Entry, into commands: inout ReplyWriter) {
        ValuePayload.dump(entry.value, as: entry.type).withUnsafeBytes { payload in
            commands.restore(entry.key, payload, expiry: contents.expiries.when(entry))
        }
    }

    /// The first piece of a value replaces what the other store has, and the others are appended to
    /// it. If clients change the value meanwhile, it begins again.
    private mutating func copyPiece(
        of slot: HashSlot, from cursor: inout SlotCursor, byteCount: Int,
        into commands: inout ReplyWriter
    ) {
        guard var value = cursor.large.popLast() else { return }
        let entry = value.key.withUnsafeBytes { key in
            contents.tables[layout.place(of: slot)].find(key, hash: hash(of: key))?.entry
        }
        // The key is gone, and the stream has its removal.
        guard let entry else { return }
        if Mutant.piecesMix.isPlanted, value.position < entry.valueCount {
            value.watch = watch(entry.key, in: slot, now: .min)
        }
        if let watch = value.watch, !isUnchanged(watch, now: .min) {
            value.wastedByteCount += value.position
            (value.position, value.watch) = (0, nil)
        }
        // A value that changes all the time is copied as a whole in the end. Clients wait for that.
        guard value.wastedByteCount <= 2 * entry.valueCount, entry.type == .string else {
            return copy(entry, into: &commands)
        }
        let end = min(value.position + byteCount, entry.valueCount)
        let piece = UnsafeRawBufferPointer(rebasing: entry.value[value.position..<end])
        if value.position == 0 {
            value.watch = watch(entry.key, in: slot, now: .min)
            commands.set(entry.key, to: piece, expiry: contents.expiries.when(entry))
            if Mutant.piecesLoseExpiry.isPlanted { commands.set(entry.key, to: piece, expiry: nil) }
        } else {
            commands.append(piece, to: entry.key)
        }
        value.position = end
        if end < entry.valueCount {
            cursor.large.append(value)
        } else if let watch = value.watch {
            watches.remove(watch)
        }
    }
}
