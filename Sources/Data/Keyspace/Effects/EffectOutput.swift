import EmberCluster
import RDBFormat
import RESPCodec

/// Composes the effects of a partition into units and hands them to the sink.
///
/// Owner: the partition, or for the time of a unit of all slots all partitions together, whose
/// locks are held then.
final class EffectOutput {
    let sink: any EffectSink
    /// Effects since the start.
    private(set) var count = 0
    private var composed = ReplyWriter(capacity: 256)
    /// The last effect, when it is a request just as a client has sent it. Its bytes are the
    /// client's, and valid until the end of the command.
    private var request: UnsafeRawBufferPointer?
    /// Where the effects of the present command begin in ``composed``.
    private var commandStart = 0
    private var arguments = CommandWriter()
    /// Units that have begun and not ended. The outermost one counts.
    private var depth = 0
    /// A unit of another store that is being executed here. It goes on as it came.
    private var original: UnsafeRawBufferPointer?
    /// Whether the unit holds all slots, so that its commands must name their databases.
    private var spansSlots = false
    /// The database of the last `SELECT` in ``composed``.
    private var selected: Database?
    /// While such a unit has effects on one database only: that one, and the end of its `SELECT`.
    private var sole: (database: Database, start: Int)?
    /// The mark for the unit's first flush, and where ``composed`` has that flush.
    private var flush: (position: Int, time: Int64, revision: Revision)?
    /// ``EmbeddedKeyspace/lastFlushMarkTime``.
    var flushMarkTime: Int64?
    /// The offset behind the last unit.
    private var end: UInt64 = 0
    /// The entries of ``WriteOffsets`` that get the offset behind the present unit. Most units have
    /// one, and need no array.
    private var firstEntry: WriteOffsets.Entry?
    private var furtherEntries: [WriteOffsets.Entry] = []

    init(_ sink: any EffectSink) { self.sink = sink }

    // MARK: Units

    /// Begins a unit of several commands.
    ///
    /// - Parameter original: The unit's effects, if they came from another store.
    func beginUnit(original: UnsafeRawBufferPointer? = nil, spansSlots: Bool = false) {
        if depth == 0 {
            self.original = original
            self.spansSlots = spansSlots
        }
        depth += 1
    }

    /// The unit from another store is refused.
    func discardOriginal() { original = nil }

    /// - Parameter slot: Of all keys; nil for several slots.
    func endUnit(slot: HashSlot?, in keyspace: KeyspaceKind) {
        depth -= 1
        guard depth == 0 else { return handOver(slot: slot, in: keyspace) }
        if let flush = flush.take() { sink.markFlush(at: flush.time, revision: flush.revision) }
        selected = nil
        guard let sole = sole.take() else { return handOver(slot: slot, in: keyspace) }
        appendComposed(from: sole.start, slot: sole.database.slot, in: .databases)
    }

    /// The size of the unit's effects, between two of its commands.
    var composedByteCount: Int { composed.count }

    /// Drops the effects since ``composedByteCount`` was `mark`, between two commands of a unit.
    func truncate(to mark: Int) {
        composed.truncate(to: mark)
        commandStart = mark
        selected = nil
        if mark == 0 { sole = nil }
        if flush?.position ?? .min >= mark { flush = nil }
    }

    /// The effects of the present command.
    var ofCommand: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) {
        (
            UnsafeRawBufferPointer(rebasing: composed.bytes[commandStart...]),
            request ?? UnsafeRawBufferPointer(start: nil, count: 0)
        )
    }

    /// Whether ``handOver(slot:in:)`` has nothing to do, as after most reads.
    @inline(__always)
    var isIdle: Bool {
        composed.isEmpty && request == nil && original == nil && firstEntry == nil
    }

    /// Hands the effects of one command over, unless it is part of a unit. Commands call
    /// ``StorePartition/endCommand(in:)``.
    func handOver(slot: HashSlot?, in keyspace: KeyspaceKind) {
        guard depth == 0 else {
            copyRequest()
            if spansSlots, let database = slot.flatMap(keyspace.database) { select(database) }
            commandStart = composed.count
            return
        }
        if let original {
            self.original = nil
            let isLarge = original.count >= EffectBlock.byteCountMin
            return isLarge ? append(EffectBlock(copying: original)) : append(original)
        }
        appendComposed(from: 0, slot: slot, in: keyspace)
    }

    /// Puts a `SELECT` before the effects of the present command, if they need one.
    private func select(_ database: Database) {
        let end = composed.count
        guard database != selected, end > commandStart else { return }
        composed.select(database)
        composed.bringForward(from: end, to: commandStart)
        selected = database
        sole = commandStart == 0 ? (database, composed.count - end) : nil
    }

    @inline(__always)
    private func appendComposed(from start: Int, slot: HashSlot?, in keyspace: KeyspaceKind) {
        let parts = (
            UnsafeRawBufferPointer(rebasing: composed.bytes[start...]),
            request ?? UnsafeRawBufferPointer(start: nil, count: 0)
        )
        let byteCount = parts.0.count + parts.1.count
        guard byteCount > 0 else { return forgetEntries() }
        let head = EffectHead(.commands, slot: slot, in: keyspace, bodyByteCount: byteCount)
        guard byteCount < EffectBlock.byteCountMin else { return appendLarge(head, from: start) }
        append(EffectUnit(head: head, parts: parts))
        composed.removeAll()
        request = nil
        commandStart = 0
    }

    /// Completes the unit in ``composed``, and gives that memory to the sink.
    @inline(never)
    private func appendLarge(_ head: EffectHead, from start: Int) {
        composed.insert(head, at: start)
        copyRequest()
        let storage = exchange(&composed, with: ReplyWriter(capacity: 256))
        commandStart = 0
        append(EffectBlock(adopting: storage, from: start))
    }

    private func append(_ block: EffectBlock) {
        withExtendedLifetime(block) { append(block.bytes, in: .passUnretained(block)) }
    }

    private func append(_ unit: UnsafeRawBufferPointer, in block: Unmanaged<EffectBlock>? = nil) {
        guard let head = EffectHead(unit) else { preconditionFailure("a unit without a head") }
        let body = UnsafeRawBufferPointer(rebasing: unit[EffectHead.byteCount...])
        let nothing = UnsafeRawBufferPointer(start: nil, count: 0)
        append(EffectUnit(head: head, parts: (body, nothing), block: block))
    }

    @inline(__always)
    private func append(_ unit: EffectUnit) {
        let end = sink.append(unit)
        self.end = end
        firstEntry?.pointee = end
        for entry in furtherEntries { entry.pointee = end }
        forgetEntries()
    }

    /// Copies the request, because another effect follows or the command ends.
    private func copyRequest() {
        guard let bytes = request else { return }
        composed.raw(bytes)
        request = nil
    }

    // MARK: Offsets of writes

    /// The offset behind the last command's effects; `UInt64.max` while their unit has not ended.
    var endOfCommand: UInt64 { depth == 0 ? end : .max }

    /// The entry's partition must be held until the unit ends.
    @inline(__always)
    func setAtEndOfUnit(_ entry: WriteOffsets.Entry) {
        guard let first = firstEntry else {
            firstEntry = entry
            return
        }
        if entry != first { addFurther(entry) }
    }

    @inline(never)
    private func addFurther(_ entry: WriteOffsets.Entry) {
        if entry != furtherEntries.last { furtherEntries.append(entry) }
    }

    /// The unit has ended. If it has no effects, its changes were undone.
    @inline(__always)
    private func forgetEntries() {
        guard firstEntry != nil else { return }
        firstEntry = nil
        guard !furtherEntries.isEmpty else { return }
        furtherEntries.removeAll(keepingCapacity: furtherEntries.count <= 1_024)
    }

    // MARK: Effects

    /// Counts an effect; whether it must be composed.
    private func begin() -> Bool {
        count += 1
        guard original == nil else { return false }
        copyRequest()
        return true
    }

    /// The request itself is deterministic.
    func add(_ frame: CommandFrame) {
        guard begin() else { return }
        request = frame.encoded
        if request == nil { composed.command(frame) }
    }

    @inline(__always)
    func add(
        _ name: StaticString, _ key: UnsafeRawBufferPointer,
        _ addArguments: (inout CommandWriter) -> Void
    ) {
        guard begin() else { return }
        addArguments(&arguments)
        arguments.finish(name, key, into: &composed)
    }

    func addRemoval(of key: UnsafeRawBufferPointer) {
        guard begin() else { return }
        composed.array(2)
        composed.bulk("DEL")
        composed.bulk(key)
    }

    func addExpiry(of key: UnsafeRawBufferPointer, at time: Int64) {
        guard begin() else { return }
        composed.array(3)
        composed.bulk("PEXPIREAT")
        composed.bulk(key)
        composed.bulk(decimal: UInt64(time))
    }

    /// The key has this string, and expires at this time or not at all.
    func add(string: UnsafeRawBufferPointer, of key: UnsafeRawBufferPointer, expiry: Int64?) {
        guard begin() else { return }
        composed.set(key, to: string, expiry: expiry)
    }

    /// The key has the value in this payload.
    func add(payload: UnsafeRawBufferPointer, of key: UnsafeRawBufferPointer, expiry: Int64?) {
        guard begin() else { return }
        composed.restore(key, payload, expiry: expiry)
    }

    func addRemovalOfAll(at now: Int64, revision: Revision) {
        addFlush("FLUSHALL", at: now, revision: revision)
        commandStart = composed.count
        sole = nil
    }

    /// The database is that of the command, as for an effect on keys.
    func addRemovalOfDatabase(at now: Int64, revision: Revision) {
        addFlush("FLUSHDB", at: now, revision: revision)
    }

    private func addFlush(_ name: StaticString, at now: Int64, revision: Revision) {
        guard begin() else { return }
        flush = flush ?? sink.flushMarkTime(at: now).map { (composed.count, $0, revision) }
        flushMarkTime = flush?.time
        composed.array(1)
        composed.bulk(name)
    }

    /// A unit of its own. Never within another one, because topologies do not change there.
    func addGeneration(
        _ generation: Revision?, of slot: HashSlot, in keyspace: KeyspaceKind, isEmptied: Bool
    ) {
        count += 1
        guard original == nil else { return }
        precondition(depth == 0, "the generation of slot \(slot) changes in a unit")
        withUnsafeBytes(of: (generation ?? 0).littleEndian) { bytes in
            let body = UnsafeRawBufferPointer(rebasing: bytes[..<(generation == nil ? 0 : 8)])
            let head = EffectHead(
                isEmptied ? .slotEmptied : .slotKept, slot: slot, in: keyspace,
                bodyByteCount: body.count)
            let nothing = UnsafeRawBufferPointer(start: nil, count: 0)
            append(EffectUnit(head: head, parts: (body, nothing)))
        }
    }
}

extension ReplyWriter {
    mutating func insert(_ head: EffectHead, at position: Int) {
        let end = count
        withUnsafeBytes(of: head.word) { raw($0) }
        bringForward(from: end, to: position)
    }

    mutating func select(_ database: Database) {
        array(2)
        bulk("SELECT")
        bulk(decimal: UInt64(database.index))
    }

    mutating func command(_ frame: CommandFrame) {
        array(frame.count)
        for position in 0..<frame.count { bulk(frame[position]) }
    }

    /// The command that makes a key what this entry is.
    mutating func restore(_ entry: Entry, expiry: Int64?) {
        ValuePayload.dump(entry, isForNode: true).withUnsafeBytes {
            restore(entry.key, $0, expiry: expiry)
        }
    }

    mutating func set(
        _ key: UnsafeRawBufferPointer, to string: UnsafeRawBufferPointer, expiry: Int64?
    ) {
        array(expiry == nil ? 3 : 5)
        bulk("SET")
        bulk(key)
        bulk(string)
        guard let expiry else { return }
        bulk("PXAT")
        bulk(decimal: UInt64(expiry))
    }

    mutating func append(_ string: UnsafeRawBufferPointer, to key: UnsafeRawBufferPointer) {
        array(3)
        bulk("APPEND")
        bulk(key)
        bulk(string)
    }

    /// The command that makes a key what it is, whatever was there.
    mutating func restore(
        _ key: UnsafeRawBufferPointer, _ payload: UnsafeRawBufferPointer, expiry: Int64?
    ) {
        array(6)
        bulk("RESTORE")
        bulk(key)
        bulk(decimal: UInt64(expiry ?? 0))
        bulk(payload)
        bulk("REPLACE")
        bulk("ABSTTL")
    }
}
