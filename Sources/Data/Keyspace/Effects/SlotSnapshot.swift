// The keys of one slot as they were at one moment, read in pieces while clients go on (see
// "Copies under load" in Keyspace/DESIGN.md).
//
// The reader walks the table in the order of the reversed hashes, which holds in tables of every
// size. A write to a key that the walk has not reached saves that key first, and the walk then
// passes it by. A small value is saved as its bytes. A large one is shared: a string is pinned, and
// a collection gives a `ValueSnapshot`.
//
// However slow the reader is, a snapshot keeps no more than the slot had at its moment, and the
// names of the keys that it has now. The effects that a copy keeps beside it have `CatchUpLimits`.

@_spi(Mutants) import EmberCluster
import DequeModule
import RDBFormat
import RESPCodec

/// One slot at one moment, as far as it is not read yet.
///
/// Owner: the partition of its slot. The reader holds a reference and hands it back to the
/// keyspace, which uses it under that partition's lock only (hence unchecked). The partition ends a
/// snapshot whose reader has dropped the reference.
final class SlotSnapshot: @unchecked Sendable {
    enum State: Equatable {
        case running
        /// The slot has lost all its keys since. Nothing more can be read.
        case emptied
        /// More effects have waited than ``CatchUpLimits`` allows, or the disk has lost some.
        /// Nothing more can be read.
        case outrun(byteCount: Int)
        case ended
    }

    /// The next bytes of the slot, in the form of the snapshot. A digest has none.
    struct Piece {
        var bytes: [UInt8] = []
        /// The number of keys that begin in these bytes.
        var keyCount = 0
    }

    fileprivate enum Source {
        /// The bytes of a pinned entry's value that are not read yet.
        case string(EntryPins.ID, Range<Int>, SipHash)
        case object(any ValueSnapshot, ValueOutput)
    }

    fileprivate struct LargeValue {
        let key: [UInt8]
        /// See ``CopyAlias``. Only commands have one.
        let alias: [UInt8]?
        let expiry: Int64?
        var source: Source
        var hasBegun = false
    }

    let slot: HashSlot
    let form: ValueOutput.Form
    /// A piece has about so many bytes.
    let byteLimit: Int
    fileprivate(set) var state = State.running
    /// Of the keys that were read so far, in the form of a digest.
    fileprivate(set) var digest = SlotDigest()
    /// The effects on the slot since its moment; nil unless a copy needs them.
    var catchUp: CatchUp?
    /// Has the commands of the last piece instead of it, if a large element is among them. The
    /// reader must take them before it reads on.
    var largeCommands: ValueOutput?

    /// The reversed hash at which the walk goes on; nil after its end.
    fileprivate var position: UInt32? = 0
    fileprivate var passed = PassedKeys()
    fileprivate var small = PieceQueue()
    /// The last one is read next.
    fileprivate var large: [LargeValue] = []
    /// The value whose first pieces are read.
    fileprivate var current: LargeValue?

    fileprivate init(_ slot: HashSlot, form: ValueOutput.Form, byteLimit: Int) {
        self.slot = slot
        self.form = form
        self.byteLimit = byteLimit
    }

    /// Whether all keys are read.
    var isAtEnd: Bool { position == nil && small.isEmpty && large.isEmpty && current == nil }

    /// Whether the last piece has ended within a value.
    var isWithinValue: Bool { current != nil }

    /// The bytes that are left of the string within which the last piece has ended; nil if it has
    /// not ended within a string.
    var unreadStringByteCount: Int? {
        if case .string(_, let range, _)? = current?.source { range.count } else { nil }
    }

    /// Memory of what waits for the reader, without shared values.
    var byteCount: Int { passed.byteCount + small.byteCount + (catchUp?.byteCount ?? 0) }
}

/// Pieces in the order of their arrival.
struct PieceQueue {
    private var pieces = Deque<SlotSnapshot.Piece>()
    private(set) var byteCount = 0

    var isEmpty: Bool { pieces.isEmpty }

    /// Appends to the last piece, or to a new one if that has `byteLimit` bytes.
    mutating func append(byteLimit: Int, _ write: (inout [UInt8]) -> Void) {
        if isEmpty || pieces[pieces.count - 1].bytes.count >= byteLimit {
            pieces.append(SlotSnapshot.Piece())
        }
        let last = pieces.count - 1
        byteCount -= pieces[last].bytes.count
        write(&pieces[last].bytes)
        byteCount += pieces[last].bytes.count
        pieces[last].keyCount += 1
    }

    /// Takes back the bytes that were appended since ``byteCount`` was `mark`.
    mutating func truncate(to mark: Int) {
        while byteCount > mark {
            let last = pieces.count - 1
            let count = min(byteCount - mark, pieces[last].bytes.count)
            pieces[last].bytes.removeLast(count)
            byteCount -= count
            if pieces[last].bytes.isEmpty { pieces.removeLast() }
        }
    }

    /// The bytes of up to `count` first pieces, so that `kept` bytes at least stay behind them. The
    /// last piece is never among them, so they do not change any more.
    func first(_ count: Int, leaving kept: Int) -> [[UInt8]] {
        var rest = byteCount
        return pieces.dropLast().prefix(count).prefix { piece in
            rest -= piece.bytes.count
            return rest >= kept
        }.map(\.bytes)
    }

    mutating func popFirst() -> SlotSnapshot.Piece? {
        let piece = pieces.popFirst()
        byteCount -= piece?.bytes.count ?? 0
        return piece
    }
}

// MARK: Beginning and ending

extension StorePartition {
    /// The caller reads the snapshot with ``read(_:)``, and ends it with ``end(_:)``.
    ///
    /// - Parameter byteLimit: Clients of the partition wait while about so many bytes are read. A
    ///   string may be 64 times as large, and one element of a collection has any size.
    mutating func snapshot(
        of slot: HashSlot, as form: ValueOutput.Form, byteLimit: Int
    ) -> SlotSnapshot {
        let snapshot = SlotSnapshot(slot, form: form, byteLimit: byteLimit)
        snapshots.append(snapshot)
        return snapshot
    }

    /// Does nothing for a snapshot that has ended.
    mutating func end(_ snapshot: SlotSnapshot, as state: SlotSnapshot.State = .ended) {
        guard snapshot.state == .running else { return }
        snapshot.state = state
        snapshots.removeAll { $0 === snapshot }
        if let current = snapshot.current.take() { snapshot.large.append(current) }
        for value in snapshot.large {
            if case .string(let pin, _, _) = value.source { contents.pins.remove(pin) }
        }
        snapshot.position = nil
        let isLarge = !snapshot.large.isEmpty || snapshot.byteCount > 256 << 10
        let rest = SlotSnapshot(snapshot.slot, form: snapshot.form, byteLimit: 0)
        swap(&rest.large, &snapshot.large)
        swap(&rest.passed, &snapshot.passed)
        swap(&rest.small, &snapshot.small)
        swap(&rest.catchUp, &snapshot.catchUp)
        guard isLarge else { return }
        contents.lazyFree?(1) {
            rest.large = []
            rest.passed = PassedKeys()
            rest.small = PieceQueue()
            rest.catchUp = nil
        }
    }

    /// Ends the snapshots of a slot that loses all its keys, or those of all slots.
    mutating func emptySnapshots(of slot: HashSlot?) {
        for snapshot in snapshots where snapshot.slot == slot ?? snapshot.slot {
            end(snapshot, as: .emptied)
        }
    }

    /// Ends the snapshots whose readers have gone.
    mutating func sweepSnapshots() {
        for index in snapshots.indices.reversed()
        where isKnownUniquelyReferenced(&snapshots[index]) {
            end(snapshots[index])
        }
    }

    // MARK: Writes

    /// Must be called before a key changes. The lookup of a write command does that.
    @inline(__always)
    mutating func willChange(_ entry: Entry) {
        if savesKeys { preserve(entry, isNew: false) }
    }

    @inline(never)
    mutating func preserve(_ entry: Entry, isNew: Bool) {
        let expiry = contents.expiries.when(entry)
        undoLog?.save(entry, isNew: isNew, expiry: expiry, pins: &contents.pins)
        if Mutant.newKeysCopied.isPlanted, isNew { return }
        if Mutant.keysNotSaved.isPlanted, !isNew { return }
        sweepSnapshots()
        for snapshot in snapshots where snapshot.slot.rawValue == entry.slot {
            guard let position = snapshot.position, entry.hash.bitReversed >= position,
                snapshot.passed.reason(for: entry) == nil
            else { continue }
            snapshot.passed.insert(entry, as: isNew ? .new : .saved)
            if !isNew { save(entry, in: snapshot) }
        }
    }

    /// Must be called before a key is removed. Keys that come and go leave nothing behind.
    @inline(never)
    func forgetIfNew(_ entry: Entry) {
        for snapshot in snapshots where snapshot.slot.rawValue == entry.slot {
            if snapshot.passed.reason(for: entry) == .new { snapshot.passed.remove(entry) }
        }
    }

    private mutating func save(_ entry: Entry, in snapshot: SlotSnapshot) {
        let expiry = contents.expiries.when(entry)
        if Self.isLarge(entry, for: snapshot) {
            let alias = snapshot.form == .commands ? CopyAlias.of(entry, seed: context.seed) : nil
            let source = share(entry, as: alias, expiry: expiry, with: snapshot)
            var expiry = expiry
            if Mutant.piecesLoseExpiry.isPlanted, !entry.isObject { expiry = nil }
            if Mutant.collectionLosesExpiry.isPlanted, entry.isObject { expiry = nil }
            return snapshot.large.append(
                SlotSnapshot.LargeValue(
                    key: Array(entry.key), alias: alias, expiry: expiry, source: source))
        }
        switch snapshot.form {
        case .digest: snapshot.digest += SlotDigest(of: entry, expiry: expiry)
        case .rdb:
            snapshot.small.append(byteLimit: snapshot.byteLimit) {
                RDBFile.append(entry, expiry: expiry, to: &$0)
            }
        case .commands:
            scratch.removeAll()
            scratch.restore(entry, expiry: expiry)
            let command = scratch.bytes
            snapshot.small.append(byteLimit: snapshot.byteLimit) { $0 += command }
        }
    }

    /// Whether the value is too large to be saved at once.
    private static func isLarge(_ entry: Entry, for snapshot: SlotSnapshot) -> Bool {
        guard entry.type != .string else { return entry.valueCount / 64 > snapshot.byteLimit }
        return entry.isObject && entry.byteCount > snapshot.byteLimit
    }

    private mutating func share(
        _ entry: Entry, as alias: [UInt8]?, expiry: Int64?, with snapshot: SlotSnapshot
    ) -> SlotSnapshot.Source {
        let seed = SlotDigest.seed(of: entry, expiry: expiry)
        guard !entry.isObject else {
            let output = (alias ?? Array(entry.key)).withUnsafeBytes {
                ValueOutput(snapshot.form, key: $0, seed: seed)
            }
            // The pieces replace what the receiver has, as `RESTORE` does for a small value.
            if snapshot.form == .commands { output.command("DEL") { _ in } }
            return .object(entry.object().snapshot(for: output), output)
        }
        if Mutant.piecesMix.isPlanted { snapshot.catchUp?.isDeaf = true }
        lastPin += 1
        contents.pins.add(entry, as: lastPin)
        return .string(lastPin, 0..<entry.valueCount, SipHash(seed))
    }

    // MARK: Reading

    /// Returns the next piece, which may be empty. The snapshot must be running.
    mutating func read(_ snapshot: SlotSnapshot) -> SlotSnapshot.Piece {
        precondition(snapshot.state == .running, "slot \(snapshot.slot) is \(snapshot.state)")
        if snapshot.current == nil {
            if snapshot.small.isEmpty, snapshot.large.isEmpty { walk(snapshot) }
            if let piece = snapshot.small.popFirst() { return piece }
            snapshot.current = snapshot.large.popLast()
        }
        guard var value = snapshot.current.take() else { return SlotSnapshot.Piece() }
        var piece = SlotSnapshot.Piece(keyCount: value.hasBegun ? 0 : 1)
        let hasMore = read(&value, of: snapshot, into: &piece.bytes)
        value.hasBegun = true
        if hasMore {
            snapshot.current = value
        } else if case .object(_, let output) = value.source, output.firstExpiry != nil {
            // A hash needs all its expiry times until its last piece. Freeing them may take long.
            let rest = SlotSnapshot(snapshot.slot, form: snapshot.form, byteLimit: 0)
            rest.current = consume value
            contents.lazyFree?(0) { rest.current = nil }
        }
        return piece
    }

    /// Saves the next keys of the table.
    private mutating func walk(_ snapshot: SlotSnapshot) {
        guard let position = snapshot.position else { return }
        let table = contents.tables[layout.tableIndex(of: snapshot.slot)]
        var cursor = position.bitReversed
        var room = snapshot.byteLimit
        repeat {
            // A table that has shrunk shows keys again which lie before the position.
            cursor = table.scan(from: cursor) { entry in
                guard entry.hash.bitReversed >= position else { return }
                room -= entry.byteCount
                if !snapshot.passed.remove(entry) { save(entry, in: snapshot) }
            }
        } while cursor != 0 && room > 0
        snapshot.position = cursor == 0 ? nil : cursor.bitReversed
    }

    /// - Returns: Whether the value has more pieces.
    private mutating func read(
        _ value: inout SlotSnapshot.LargeValue, of snapshot: SlotSnapshot, into bytes: inout [UInt8]
    ) -> Bool {
        switch value.source {
        case .string(let pin, let range, var hash):
            // SipHash takes whole words until its last piece.
            let part = range.prefix(8 * (snapshot.byteLimit / 2 + 1))
            let base = contents.pins.entry(of: pin)!.valueBase + part.lowerBound
            let piece = UnsafeRawBufferPointer(start: base, count: part.count)
            let hasMore = part.count < range.count
            if snapshot.form != .digest {
                write(piece, of: value, as: snapshot.form, byteCount: range.upperBound, to: &bytes)
            } else if hasMore {
                hash.add(words: piece)
            } else {
                let sum = hash.finish(with: piece, byteCount: range.upperBound)
                snapshot.digest += SlotDigest(keyCount: 1, sum: sum)
            }
            value.source = .string(pin, part.upperBound..<range.upperBound, hash)
            if !hasMore { contents.pins.remove(pin) }
            if !hasMore { value.appendRename(to: &bytes) }
            return hasMore
        case .object(var source, let output):
            // The source must be the only reference, or its first write would copy it.
            value.source = .string(0, 0..<0, SipHash(context.seed))
            var hasMore = true
            while hasMore, output.pendingByteCount < snapshot.byteLimit {
                hasMore = source.write(to: output)
            }
            value.source = .object(source, output)
            if snapshot.form == .rdb, !value.hasBegun {
                value.appendHead(output.rdbType, to: &bytes)
            }
            if snapshot.form == .commands, !hasMore {
                let key = value.alias == nil ? nil : value.key
                output.finishKey(expiry: value.expiry, renamingTo: key)
            }
            if snapshot.form == .digest, !hasMore {
                snapshot.digest += SlotDigest(keyCount: 1, sum: output.digest)
            }
            if snapshot.form == .commands, output.pendingByteCount >= EffectBlock.byteCountMin {
                snapshot.largeCommands = output
            } else {
                bytes += output.take()
            }
            return hasMore
        }
    }

    /// - Parameter byteCount: Of the whole string.
    private mutating func write(
        _ piece: UnsafeRawBufferPointer, of value: SlotSnapshot.LargeValue,
        as form: ValueOutput.Form, byteCount: Int, to bytes: inout [UInt8]
    ) {
        guard form == .commands else {
            if !value.hasBegun {
                value.appendHead(.string, to: &bytes)
                RDBString.appendLength(byteCount, to: &bytes)
            }
            bytes += piece
            return
        }
        scratch.removeAll()
        (value.alias ?? value.key).withUnsafeBytes { key in
            guard !value.hasBegun else { return scratch.append(piece, to: key) }
            scratch.set(key, to: piece, expiry: value.expiry)
        }
        bytes += scratch.bytes
    }
}

extension EmbeddedKeyspace {
    /// Reads a snapshot to its end, and ends it. `take` gets each piece under no lock.
    ///
    /// - Returns: False if the slot has lost its keys before the end.
    func drain<Failure>(
        _ snapshot: SlotSnapshot, _ take: ([UInt8]) throws(Failure) -> Void
    ) throws(Failure) -> Bool {
        defer { withPartition(of: snapshot.slot) { $0.end(snapshot) } }
        while true {
            let step = withPartition(of: snapshot.slot) { partition -> ([UInt8], Bool)? in
                guard snapshot.state == .running else { return nil }
                return (partition.read(snapshot).bytes, snapshot.isAtEnd)
            }
            guard let (bytes, isLast) = step else { return false }
            try take(bytes)
            if isLast { return true }
        }
    }
}

extension SlotSnapshot.LargeValue {
    /// Appends the command that gives a string its key, if it has an alias.
    func appendRename(to bytes: inout [UInt8]) {
        guard let output = alias?.withUnsafeBytes({ ValueOutput(.commands, key: $0) }) else {
            return
        }
        output.finishKey(expiry: nil, renamingTo: key)
        bytes += output.take()
    }

    /// Appends what stands before the value in an RDB file.
    func appendHead(_ type: RDBType, to bytes: inout [UInt8]) {
        RDBFile.appendHead(type, expiry: expiry, to: &bytes)
        key.withUnsafeBytes { RDBString.append($0, to: &bytes) }
    }
}
