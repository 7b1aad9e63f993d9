// The steps of a restore in the live store (see "The archive" in KeyArchive/DESIGN.md). It writes
// keys by the commands that a client would send, so replicas, files, migrations, watches and
// waiters see nothing special.

package import EmberCluster
package import RDBFormat
import RESPCodec

/// Writes whole values into a primary's store, one after the other. It evicts no key.
///
/// A small value is one `RESTORE`. A large one takes many steps: it is assembled under a
/// ``StagingKey``, and renamed when it is whole. That key is watched between the steps, so the
/// value begins again if somebody else changes it. It also expires soon after the last step, so it
/// goes away wherever a failover or a move leaves it.
///
/// The chunks of a very large collection are added to the same staging key. Earlier chunks are not
/// kept, so the caller has to begin such a value again.
package final class KeyRestorer {
    /// The result of one step on a key.
    package enum Step: Hashable, Sendable {
        case created
        case replaced
        case kept
        /// The time of the key, or of all its fields, has passed. Nothing was replaced.
        case expired
        /// A large value needs more steps.
        case unfinished
        /// The chunk is done. Another chunk of its value has the result for the key.
        case chunkDone
        /// The store takes no write now. The text is a clause with the reason.
        case blocked(String)
        /// A large value was lost too often while it was assembled. The text is a clause.
        case disturbed(String)
        /// No store takes the value. The text is the error of a command.
        case refused(String)
    }

    /// A large value that is not whole yet.
    private struct Assembly {
        let name: [UInt8]
        let slot: HashSlot
        var pieces: ValuePieces
        /// The next piece; empty after the last one.
        var commands: [UInt8]
        /// The staging key after the last piece; nil before the first one.
        var last: (watch: WatchedKey, expiry: Int64, expiredFields: UInt64)?
        /// The index of the next chunk, between two chunks.
        var awaitedChunk: Int?
    }

    /// Milliseconds that a staging key lives after a step. A slow script may delay the next one.
    package static let stagingLifetime: Int64 = 60_000
    /// A large value begins again at most so often.
    private static let restartLimit = 3
    /// The elements of a piece take at most about so many bytes more in the store.
    private static let pieceOverhead = 256 << 10
    private static let fullMemory =
        "its memory is full; raise maxmemory, or add a shard if the cluster is sharded"

    private var request = ReplyWriter(capacity: 256)
    private var reply = ReplyWriter(capacity: 64)
    private var parser = RequestParser(limits: EffectReader.limits)
    private var assembly: Assembly?
    private var restartCount = 0
    /// The key that was kept or had expired, and whose further chunks are not needed.
    private var skippedName: [UInt8]?
    /// The arguments of the present step.
    private var present = (time: Int64(0), diskByteLimit: 0, eviction: EvictionScope?.none)
    private var now: Int64 { present.time }

    package init() {}

    /// The bytes that the disk must have room for before the next step on the key.
    package func neededByteCount(for key: ImportedKey) -> Int {
        if let assembly, !awaitsChunk { return assembly.commands.count }
        return key.name.count + Self.valueByteCount(of: key)
    }

    /// Whether a value is between two of its chunks. A step on any other key gives it up.
    package var awaitsChunk: Bool { assembly?.awaitedChunk != nil }

    /// Takes the next step on the key. The caller has checked that this node serves the slot alone.
    /// After ``Step/unfinished`` and ``Step/blocked(_:)`` it goes on with the same key, or calls
    /// ``abandon(in:removing:now:)``.
    ///
    /// - Parameters:
    ///   - now: Unix milliseconds.
    ///   - diskByteLimit: See ``KeyspaceCall/diskByteLimit``.
    ///   - eviction: Nil if no key may be evicted to make room.
    package func step(
        _ key: ImportedKey, in slot: HashSlot, of keyspace: EmbeddedKeyspace<some PartitionAccess>,
        replacing: Bool, now: Int64, diskByteLimit: Int, eviction: EvictionScope?
    ) -> Step {
        present = (now, diskByteLimit, eviction)
        guard let payload = key.payload, !payload.isEmpty else {
            return .refused("ERR Bad data format")
        }
        if key.isContinuation, key.name == skippedName { return .chunkDone }
        skippedName = nil
        if let awaited = assembly?.awaitedChunk, awaited != key.chunk?.index {
            abandon(in: keyspace, removing: stagingSlot == slot, now: now)
        }
        let step: Step
        if key.expiry != 0, key.expiry <= now {
            step = .expired
        } else if assembly == nil, key.chunk == nil, !ValuePieces.areNeeded(for: key) {
            return writeWhole(key, payload, in: slot, of: keyspace, replacing: replacing)
        } else {
            do {
                step = try writePiece(key, in: slot, of: keyspace, replacing: replacing)
            } catch {
                step = .refused("ERR Bad data format")
            }
        }
        if step == .kept || step == .expired { skippedName = key.name }
        switch step {
        case .unfinished, .chunkDone, .blocked: break
        default: abandon(in: keyspace, removing: true, now: now)
        }
        return step
    }

    /// The slot of the large value that is not whole yet; nil between two values.
    package var stagingSlot: HashSlot? { assembly?.slot }

    /// Gives up the present key.
    ///
    /// - Parameter removing: Whether this node may write to ``stagingSlot``. Otherwise the staging
    ///   key expires, unless the next large value of the slot replaces it first.
    package func abandon(
        in keyspace: EmbeddedKeyspace<some PartitionAccess>, removing: Bool, now: Int64
    ) {
        restartCount = 0
        present.time = now
        guard let ended = assembly.take(), let watch = ended.last?.watch else { return }
        keyspace.withPartition(of: ended.slot) { partition in
            partition.watches.remove(watch)
            guard removing, partition.blockerToRestore(in: ended.slot) == nil else { return }
            partition.events?.isMuted = true
            run("UNLINK", on: ended, in: &partition)
            partition.events?.isMuted = false
        }
    }

    private static func valueByteCount(of key: ImportedKey) -> Int {
        key.valueByteCount(ifAbove: ValuePieces.wholeByteLimit) ?? key.payload?.count ?? 0
    }

    /// Whether so many bytes fit below `maxmemory`, perhaps after an eviction.
    private func makeRoom(
        for byteCount: Int, in keyspace: EmbeddedKeyspace<some PartitionAccess>
    ) -> Bool {
        guard let scope = present.eviction else { return keyspace.hasRoom(for: byteCount) }
        return keyspace.makeRoom(for: byteCount, in: scope) == .enough
    }

    // MARK: Small values

    private func writeWhole(
        _ key: ImportedKey, _ payload: [UInt8], in slot: HashSlot,
        of keyspace: EmbeddedKeyspace<some PartitionAccess>, replacing: Bool
    ) -> Step {
        if key.hasExpiringFields, haveExpired(fieldsOf: payload) { return .expired }
        request.removeAll()
        key.name.withUnsafeBytes { name in
            payload.withUnsafeBytes { request.restore(name, $0, expiry: key.expiry) }
        }
        guard let (call, _) = nextCall(of: request.bytes, in: slot) else {
            return .refused("ERR cannot restore a key whose name is longer than 512 MiB")
        }
        /// Nil if the value does not fit into the memory share of its partition.
        func write(hasRoom: Bool) -> Step? {
            keyspace.withPartition(of: slot) { partition -> Step? in
                if let blocker = partition.blockerToRestore(in: slot) {
                    return .blocked(blocker)
                }
                let exists = partition.contains(key.name, in: slot, now: now)
                if exists, !replacing { return .kept }
                if hasRoom {
                    partition.execute(call, into: &reply)
                } else if !partition.executeWithinShare(call, into: &reply) {
                    return nil
                }
                return failure ?? (exists ? .replaced : .created)
            }
        }
        if let step = write(hasRoom: false) { return step }
        let stored = payload.withUnsafeBytes { try? ValuePayload.storedByteCount(of: $0) } ?? 0
        let fits = makeRoom(for: stored + key.name.count + ImportedKey.storeOverhead, in: keyspace)
        return (fits ? write(hasRoom: true) : nil) ?? .blocked(Self.fullMemory)
    }

    /// `RESTORE` would replace a key by such a hash, which is gone at once.
    private func haveExpired(fieldsOf payload: [UInt8]) -> Bool {
        var last = Int64.min
        let isValid: Void? = payload.withUnsafeBytes { bytes in
            try? ValuePayload.read(bytes) { type, reader throws(ValuePayloadError) in
                try ElementDecoder.read(type, &reader) { element throws(ValuePayloadError) in
                    last = max(last, element.expiry ?? .max)
                }
            }
        }
        return isValid != nil && last < now
    }

    // MARK: Large values

    private func writePiece(
        _ key: ImportedKey, in slot: HashSlot, of keyspace: EmbeddedKeyspace<some PartitionAccess>,
        replacing: Bool
    ) throws(ValuePayloadError) -> Step {
        if assembly == nil {
            guard !key.isContinuation else { return .disturbed("parts of the value were lost") }
            return try begin(key, in: slot, of: keyspace, replacing: replacing)
        }
        if awaitsChunk { try resume(with: key) }
        let byteCount = assembly!.commands.count
        if byteCount == 0, let chunk = key.chunk, !chunk.isLast {
            assembly!.awaitedChunk = chunk.index + 1
            return .chunkDone
        }
        guard byteCount == 0 || makeRoom(for: byteCount + Self.pieceOverhead, in: keyspace) else {
            return .blocked(Self.fullMemory)
        }
        // A piece and its expiry time are one unit, so no replica has the one without the other.
        let step = keyspace.withUnit(.slot(slot)) { unit in
            unit.keyspace.withPartition(of: slot) { partition -> Step in
                if let blocker = partition.blockerToRestore(in: slot) {
                    return .blocked(blocker)
                }
                partition.events?.isMuted = true
                defer { partition.events?.isMuted = false }
                guard isIntact(in: &partition) else {
                    return restart(
                        in: &partition,
                        "a partly restored value was evicted or modified by a client")
                }
                return byteCount == 0
                    ? finish(key, in: &partition, replacing: replacing) : add(in: &partition)
            }
        }
        if step == .unfinished, assembly != nil {
            let commands = try assembly!.pieces.next()
            assembly!.commands = commands ?? []
        }
        return step
    }

    private func begin(
        _ key: ImportedKey, in slot: HashSlot, of keyspace: EmbeddedKeyspace<some PartitionAccess>,
        replacing: Bool
    ) throws(ValuePayloadError) -> Step {
        let name = StagingKey.name(in: slot, of: "restore")
        // A backup that was made during a restore has a part of a value under this name.
        // The key expires within a minute, so it is skipped as expired.
        guard key.name != name else { return .expired }
        let early = keyspace.withPartition(of: slot) { partition -> Step? in
            if let blocker = partition.blockerToRestore(in: slot) { return .blocked(blocker) }
            return !replacing && partition.contains(key.name, in: slot, now: now) ? .kept : nil
        }
        if let early { return early }
        guard makeRoom(for: Self.valueByteCount(of: key), in: keyspace) else {
            return .blocked(Self.fullMemory)
        }
        var pieces = try ValuePieces(of: name, payload: key.payload ?? [])
        guard let commands = try pieces.next() else { throw .badFormat }
        assembly = Assembly(name: name, slot: slot, pieces: pieces, commands: commands)
        return .unfinished
    }

    private func resume(with chunk: ImportedKey) throws(ValuePayloadError) {
        var pieces = try ValuePieces(of: assembly!.name, payload: chunk.payload ?? [])
        guard let commands = try pieces.next() else { throw .badFormat }
        assembly!.pieces = pieces
        assembly!.commands = commands
        assembly!.awaitedChunk = nil
    }

    /// Whether the staging key is as the last piece has left it. Ends its watch.
    private func isIntact(in partition: inout StorePartition) -> Bool {
        guard let assembly, let last = assembly.last else { return true }
        defer { partition.watches.remove(last.watch) }
        if partition.isUnchanged(last.watch, now: now) { return true }
        // Fields that expire change the key, too. Its expiry time shows that it was not removed.
        guard assembly.pieces.hasExpiringFields, now <= last.expiry,
            partition.counters.expiredFields != last.expiredFields
        else { return false }
        let entry = assembly.name.withUnsafeBytes {
            partition.storedEntry(of: $0, in: assembly.slot)
        }
        return entry.flatMap { partition.contents.expiries.when($0) } == last.expiry
    }

    private func add(in partition: inout StorePartition) -> Step {
        let staged = assembly!
        if staged.last == nil { run("UNLINK", on: staged, in: &partition) }
        if let failure = staged.commands.withUnsafeBytes({ run($0, staged.slot, in: &partition) }) {
            return fail(by: failure, in: &partition)
        }
        let expiry = now + Self.stagingLifetime
        run("PEXPIREAT", on: staged, with: Array("\(expiry)".utf8), in: &partition)
        let watch = staged.name.withUnsafeBytes {
            partition.watchWhole($0, in: staged.slot, now: now)
        }
        assembly!.last = (watch, expiry, partition.counters.expiredFields)
        return .unfinished
    }

    /// Gives the whole value its name. Clients hear of it as of a `RESTORE`.
    private func finish(
        _ key: ImportedKey, in partition: inout StorePartition, replacing: Bool
    ) -> Step {
        let staged = assembly!
        guard partition.contains(staged.name, in: staged.slot, now: now) else { return .expired }
        let exists = partition.contains(key.name, in: staged.slot, now: now)
        if exists, !replacing { return .kept }
        let time = key.expiry == 0 ? nil : Array("\(key.expiry)".utf8)
        if let failure = run(
            time == nil ? "PERSIST" : "PEXPIREAT", on: staged, with: time, in: &partition)
            ?? run("RENAME", on: staged, with: key.name, in: &partition)
        {
            return fail(by: failure, in: &partition)
        }
        assembly = nil
        partition.events?.isMuted = false
        key.name.withUnsafeBytes { name in
            if partition.tracksKeys {
                partition.trackChange(of: name, hash: partition.hash(of: name), in: staged.slot)
            }
            partition.notify(.newKey, "new", name)
            partition.notify(.generic, "restore", name)
        }
        return exists ? .replaced : .created
    }

    /// A command has failed, so the staging key has an unknown part of its piece.
    private func fail(by failure: Step, in partition: inout StorePartition) -> Step {
        if case .blocked(let reason) = failure { return restart(in: &partition, reason) }
        if let ended = assembly.take() { run("UNLINK", on: ended, in: &partition) }
        return failure
    }

    private func restart(in partition: inout StorePartition, _ reason: String) -> Step {
        if let ended = assembly.take() { run("UNLINK", on: ended, in: &partition) }
        restartCount += 1
        return restartCount > Self.restartLimit ? .disturbed(reason) : .unfinished
    }

    // MARK: Commands

    /// Executes a command on the staging key.
    ///
    /// - Returns: Nil unless it has failed.
    @discardableResult
    private func run(
        _ name: StaticString, on staged: Assembly, with argument: [UInt8]? = nil,
        in partition: inout StorePartition
    ) -> Step? {
        request.removeAll()
        request.array(argument == nil ? 2 : 3)
        request.bulk(name)
        staged.name.withUnsafeBytes { request.bulk($0) }
        argument?.withUnsafeBytes { request.bulk($0) }
        return run(request.bytes, staged.slot, in: &partition)
    }

    /// Executes the commands up to the first that fails.
    private func run(
        _ commands: UnsafeRawBufferPointer, _ slot: HashSlot, in partition: inout StorePartition
    ) -> Step? {
        var rest = commands
        while !rest.isEmpty {
            guard let (call, byteCount) = nextCall(of: rest, in: slot) else {
                return .refused(
                    "ERR cannot restore a key that contains an element larger than 512 MiB")
            }
            partition.execute(call, into: &reply)
            if let failure { return failure }
            rest = UnsafeRawBufferPointer(rebasing: rest[byteCount...])
        }
        return nil
    }

    /// The first command of the bytes, and its size. It is valid until the next call.
    private func nextCall(
        of bytes: UnsafeRawBufferPointer, in slot: HashSlot
    ) -> (call: KeyspaceCall, byteCount: Int)? {
        reply.removeAll()
        guard case .request(let frame, let byteCount) = parser.next(bytes),
            let id = CommandTable.standard.resolve(frame, into: &reply)
        else {
            parser = RequestParser(limits: EffectReader.limits)
            return nil
        }
        var call = KeyspaceCall(
            id, frame, slot: slot, now: now, diskByteLimit: present.diskByteLimit)
        call.isImported = true
        return (call, byteCount)
    }

    /// Nil unless the last command has failed.
    private var failure: Step? {
        guard reply.bytes.first == UInt8(ascii: "-") else { return nil }
        let line = String(decoding: reply.bytes.dropFirst().dropLast(2), as: UTF8.self)
        if line.hasPrefix("OOM") { return .blocked(Self.fullMemory) }
        return line.hasPrefix("MISCONF") ? .blocked("its disk is full") : .refused(line)
    }
}

extension StorePartition {
    /// Why a restore must wait, as a clause. `CLIENT PAUSE` stops it as it stops a key job.
    fileprivate func blockerToRestore(in slot: HashSlot) -> String? {
        if authority.lacksReplicas { return "it has no replica in sync" }
        guard authority.mayWriteUnasked else { return "its writes are paused" }
        // The store or the data thread is about to hear of another entry of the log.
        let isServed = keeping.isServed(layout.tableIndex(of: slot)) && openSlots[slot] == nil
        return isServed ? nil : "a slot is moving to another shard"
    }

    /// Whether the key exists. That is no access, no hit and no miss.
    fileprivate func contains(_ key: [UInt8], in slot: HashSlot, now: Int64) -> Bool {
        let entry = key.withUnsafeBytes { storedEntry(of: $0, in: slot) }
        return entry.map { !isExpired($0, now: now) } ?? false
    }
}
