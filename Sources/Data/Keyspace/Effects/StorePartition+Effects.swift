@_spi(Mutants) import EmberCluster
import RESPCodec

/// The role of a store. It decides who removes expired keys, and keys of slots that change hands.
package enum StoreRole: Hashable, Sendable {
    /// Removes expired keys and keys of older generations, and propagates that to its sink.
    case primary
    /// A primary that refuses writes, because the leader is choosing the next one.
    case quiesced
    /// Hides expired keys and waits for the primary's `DEL`. Changes only by effects.
    case replica
    /// A replica that has a part of its primary's keys only. It refuses all commands.
    case loading
    /// Has the keys of a former process. It refuses all commands and judges no slot, until the log
    /// says what this node is.
    case recovered

    var isOfPrimary: Bool { self == .primary || self == .quiesced }

    /// Whether clients may read, if the node serves the slot.
    var isReadable: Bool { self != .loading && self != .recovered }
}

extension StorePartition {
    /// Sends the effects of all later writes to the sink, or to nobody.
    package mutating func setSink(_ sink: (any EffectSink)?) {
        effects = sink.map { EffectOutput($0) }
    }

    /// The new role judges the slots of the last topology at once, before anybody writes. A client
    /// may write before the next topology comes.
    package mutating func take(_ role: StoreRole) {
        guard role != self.role else { return }
        // Waiters stay while a handover is decided, because it may be given up.
        if !(role.isOfPrimary && self.role.isOfPrimary) {
            suspendWaiters()
            trackLossOfAll()
        }
        self.role = role
        if !role.isReadable { loadCount += 1 }
        if role == .primary {
            cancelArrivals()
            traffic.restart()
        }
        let last = keeping.startOver()
        if let last { follow(last.owned, at: last.since) { _ in nil } }
    }

    mutating func beginLoading() {
        take(.loading)
        // The copy does not show what was written and removed since this store fell behind.
        watches.changeAll { _ in true }
        keeping.forgetGenerations()
    }

    // MARK: Around a command

    /// Called before a command if the store has a sink, or takes no writes.
    ///
    /// - Returns: False if the command is refused. The error is written then.
    @inline(never)
    mutating func beginObserved(_ call: KeyspaceCall, into reply: inout ReplyWriter) -> Bool {
        if !role.isReadable {
            Self.refuseWhileLoading(into: &reply)
            return false
        }
        // The adapter sends writes to the primary. This one was on its way when the role changed.
        if !takesWrites, call.command.isWrite {
            refuseWrite(into: &reply)
            return false
        }
        if isSampled { sample(call) }
        if hasWaiters { beginSignalling(for: call) }
        events?.author = call.tracker.client
        changesBefore = changes
        effectsBefore = effects?.count ?? 0
        return true
    }

    var takesWrites: Bool { role == .primary && !lacksReplicas }

    func refuseWrite(into reply: inout ReplyWriter) {
        if role == .primary {
            reply.error("NOREPLICAS Not enough good replicas to write.")
        } else {
            // This error makes clients ask again for the slot's owner.
            reply.error("CLUSTERDOWN The cluster is down")
        }
    }

    static func refuseWhileLoading(into reply: inout ReplyWriter) {
        reply.error("LOADING Redis is loading the dataset in memory")
    }

    /// Hands the effects of the command over, with those of the waiters that it serves.
    @inline(never)
    mutating func endObserved(_ call: KeyspaceCall) {
        if let effects {
            precondition(
                (changes == changesBefore) == (effects.count == effectsBefore),
                """
                \(call.command) made \(changes &- changesBefore) changes \
                and propagated \(effects.count - effectsBefore)
                """)
        }
        if call.tracker.cachesReads { trackReads(of: call) }
        events?.author = 0
        if hasWaiters { endSignalling(in: call.slot) } else { endCommand(in: call.slot) }
    }

    /// Hands the effects since the last call to running copies. Hands effects and events to their
    /// sinks, unless they are part of a unit.
    @inline(__always)
    mutating func endCommand(in slot: HashSlot) {
        defer { events?.handOver() }
        guard let effects else { return }
        if !snapshots.isEmpty { record(effects.ofCommand, in: slot) }
        effects.handOver(slot: slot)
    }

    // MARK: Propagating

    /// Propagates the request as it came. It must be deterministic, and executed in full.
    @inline(__always)
    func propagate(_ call: KeyspaceCall) {
        guard let effects else { return }
        effects.add(call.arguments)
    }

    /// Propagates another command on the key, with the arguments that follow the key.
    @inline(__always)
    func propagate(
        _ name: StaticString, _ key: UnsafeRawBufferPointer,
        _ addArguments: (inout CommandWriter) -> Void = { _ in }
    ) {
        effects?.add(name, nil, key, addArguments)
    }

    @inline(__always)
    func propagate(
        _ name: StaticString, _ subcommand: StaticString, _ key: UnsafeRawBufferPointer,
        _ addArguments: (inout CommandWriter) -> Void = { _ in }
    ) {
        effects?.add(name, subcommand, key, addArguments)
    }

    /// Propagates a command on the key for all names of a ``Pack``. It is repeated as often as the
    /// limits of a request demand, and has at least as many bytes of names as of the key.
    func propagate(_ command: StaticString, _ key: UnsafeRawBufferPointer, names: [UInt8]) {
        guard effects != nil else { return }
        names.withUnsafeBytes { names in
            var pack = Pack(names)
            while !pack.isAtEnd {
                var part = pack
                let end = pack.position + max(256 << 10, key.count)
                for _ in 0..<CommandWriter.argumentLimit {
                    guard !pack.isAtEnd, pack.position < end else { break }
                    _ = pack.next()
                }
                propagate(command, key) {
                    while part.position < pack.position { $0.add(part.next()) }
                }
            }
        }
    }

    /// Propagates the key's present string and expiry as a `SET`.
    @inline(__always)
    func propagateString(of entry: Entry) {
        guard let effects else { return }
        effects.add(string: entry.value, of: entry.key, expiry: contents.expiries.when(entry))
    }

    func propagateExpiry(of entry: Entry, at time: Int64) {
        effects?.addExpiry(of: entry.key, at: time)
    }

    /// Propagates the generation that the slot's record has now.
    func propagateGeneration(at tableIndex: Int, isEmptied: Bool) {
        effects?.addGeneration(
            keeping.records[tableIndex].generation,
            of: layout.slot(partition: index, tableIndex: tableIndex),
            isEmptied: isEmptied)
    }

    // MARK: Effects of a primary

    /// Executes a command from a primary's stream. No key expires meanwhile: the primary still had
    /// it, whatever the time is here.
    ///
    /// - Parameter isOfCopy: Whether the command is in a unit of the kind `copyPart`.
    mutating func apply(
        _ command: CommandID, _ arguments: CommandFrame, in slot: HashSlot, isOfCopy: Bool = false,
        into reply: inout ReplyWriter
    ) {
        if Mutant.partialSlotTakesEffects.isPlanted { partialSlot = nil }
        guard partialSlot != slot || isOfCopy else { return }
        events?.isMuted =
            role != .replica || isOfCopy
            || keeping.records[layout.tableIndex(of: slot)].generation == SlotKeeping.arriving
        dispatch(KeyspaceCall(command, arguments, slot: slot, now: .min), into: &reply)
        events?.isMuted = false
        events?.handOver()
        guard !snapshots.isEmpty, reply.bytes.first != UInt8(ascii: "-") else { return }
        scratch.removeAll()
        scratch.command(arguments)
        record((scratch.bytes, UnsafeRawBufferPointer(start: nil, count: 0)), in: slot)
    }

    /// - Parameter isEmptied: The slot's keys are of an older generation, and go.
    mutating func apply(generation: Revision?, of slot: HashSlot, isEmptied: Bool) {
        let tableIndex = layout.tableIndex(of: slot)
        if isEmptied { drop(tableIndex) }
        if isEmptied, partialSlot == slot { partialSlot = nil }
        setGeneration(generation, at: tableIndex, isEmptied: isEmptied)
    }

    /// Replaces the slot's record, and propagates its new generation to replicas and the disk.
    mutating func setGeneration(_ generation: Revision?, at tableIndex: Int, isEmptied: Bool) {
        keeping.records[tableIndex] = SlotKeeping.Record(generation: generation)
        propagateGeneration(at: tableIndex, isEmptied: isEmptied)
    }
}
