@_spi(Mutants) import EmberCluster
import RESPCodec

extension StorePartition {
    /// Sends the effects of all later writes to the sink, or to nobody.
    package mutating func setSink(_ sink: (any EffectSink)?) {
        if let sink {
            // The keys of a new primary have come by a stream whose end may not be safe yet.
            if effects?.sink !== sink { writeOffsets.restart(at: sink.offset) }
        } else {
            writeOffsets.barrier.pointee = .max
        }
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
        authority.take(role)
        if role == .primary {
            cancelArrivals()
            rates.restart()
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

    /// Executes a command in a store that has a sink or waiters, or takes no writes. Hands its
    /// effects over, with those of the waiters that it serves.
    @inline(never)
    mutating func executeObserved(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard authority.admit(call.command, in: call.database, into: &reply) else { return }
        if hasWaiters { beginSignalling(for: call) }
        events?.author = call.tracker.client
        beginEvents(in: call.slot)
        writeOffsets.beginCommand()
        let changesBefore = changes
        let effectsBefore = effects?.count ?? 0
        if samplers.isEmpty {
            dispatch(call, into: &reply)
        } else {
            dispatchSampled(call, into: &reply)
        }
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
        // The command's own effects are later than all that it has seen.
        reply.depend(
            on: changes == changesBefore ? writeOffsets.seen : effects?.endOfCommand ?? .max)
    }

    /// Hands the effects since the last call to running copies. Hands effects and events to their
    /// sinks, unless they are part of a unit.
    @inline(__always)
    mutating func endCommand(in slot: HashSlot) {
        defer { events?.handOver() }
        guard effects?.isIdle == false || !snapshots.isEmpty, let effects else { return }
        if !snapshots.isEmpty { record(effects.ofCommand, in: slot) }
        effects.handOver(slot: slot, in: keyspace(of: slot))
    }

    /// Propagates the generation that the slot's record has now.
    func propagateGeneration(at tableIndex: Int, isEmptied: Bool) {
        effects?.addGeneration(
            keeping.records[tableIndex].generation,
            of: layout.slot(partition: index, tableIndex: tableIndex),
            in: keeping.keyspaces[tableIndex], isEmptied: isEmptied)
    }

    // MARK: Effects of a primary

    /// Executes a command from a primary's stream. No key expires meanwhile: the primary still had
    /// it, whatever the time is here.
    ///
    /// - Parameter isOfCopy: Whether the command is in a unit of the kind `copyPart`.
    mutating func apply(
        _ command: CommandID, _ arguments: CommandFrame, in slot: HashSlot, database: Database?,
        isOfCopy: Bool = false, into reply: inout ReplyWriter
    ) {
        if Mutant.partialSlotTakesEffects.isPlanted { partialSlot = nil }
        guard partialSlot != slot || isOfCopy else { return }
        // A replica and a recovery may have no topology yet, or an old one.
        keeping.keyspaces[layout.tableIndex(of: slot)] = database == nil ? .slots : .databases
        beginEvents(in: slot)
        events?.isMuted =
            role != .replica || isOfCopy
            || keeping.records[layout.tableIndex(of: slot)].generation == SlotKeeping.arriving
        dispatch(
            KeyspaceCall(command, arguments, slot: slot, in: database, now: .min), into: &reply)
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
