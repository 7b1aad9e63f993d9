// The unit of a script (DESIGN D21). A script without keys finds its slot while it runs, inside a
// call from Lua. So this unit takes and releases its locks by two calls, and not around a closure.

@_spi(Mutants) import EmberCluster
package import RESPCodec

/// Executes the commands of one script after the other as one unit, and can undo them.
///
///     idle → holding → idle    by `hold` and `release`
///     idle → joined → idle     by `join` and `leave`, inside the unit of a transaction
///
/// Owner: one I/O thread, which uses it for all its scripts.
package final class ScriptUnit {
    private let partitions: any LockablePartitions
    private let layout: PartitionLayout
    private let ownHeld: UnsafeMutableBufferPointer<HeldPartition>
    /// ``ownHeld``, or the partitions of a transaction.
    private var held: UnsafeMutableBufferPointer<HeldPartition>
    /// Nil while the unit is idle.
    package private(set) var scope: UnitScope?

    private let log = UndoLog()
    private var isLogging = false
    /// The bytes of effects from before the script: in the unit, and in each running copy.
    private var effectMark = 0
    private var eventMark: KeyEvents.Mark?
    private var copyMarks: [(snapshot: SlotSnapshot, byteCount: Int)] = []

    package init(_ partitions: any LockablePartitions) {
        self.partitions = partitions
        layout = partitions.layout
        ownHeld = .allocate(capacity: layout.partitionCount)
        ownHeld.initialize(repeating: HeldPartition(isWanted: false))
        held = ownHeld
    }

    deinit {
        ownHeld.deinitialize()
        ownHeld.deallocate()
    }

    // MARK: Beginning and ending

    /// Locks the partitions of the scope, in their order.
    package func hold(_ scope: UnitScope) {
        precondition(self.scope == nil, "a script holds \(scope) beside another scope")
        (self.scope, held) = (scope, ownHeld)
        for index in indices { held[index].partition = partitions.lock(index) }
        withUnit { $0.begin(original: nil) }
    }

    /// Serves the waiters, hands the effects over, and unlocks.
    package func release() {
        guard scope != nil else { return }
        withUnit { $0.end() }
        for index in indices {
            held[index] = HeldPartition(isWanted: false)
            partitions.unlock(index)
        }
        scope = nil
    }

    /// The following scripts are part of this unit, which must last until ``leave()``.
    package func join(_ unit: borrowing KeyspaceUnit) {
        precondition(scope == nil, "a script joins a transaction while it holds a scope")
        (scope, held) = (unit.scope, unit.keyspace.partitions.held)
    }

    package func leave() { scope = nil }

    /// The unit must not be idle.
    package func withUnit<Result>(_ body: (borrowing KeyspaceUnit) -> Result) -> Result {
        guard let scope else { preconditionFailure("the script holds no partition") }
        return body(KeyspaceUnit(scope, HeldPartitions(layout: layout, held: held)))
    }

    private var indices: Range<Int> {
        guard case .slot(let slot) = scope else { return scope == nil ? 0..<0 : held.indices }
        let index = layout.partition(of: slot)
        return index..<index + 1
    }

    private var effects: EffectOutput? { indices.first.flatMap { partition($0).pointee.effects } }

    private var events: KeyEventOutput? { indices.first.flatMap { partition($0).pointee.events } }

    private func partition(_ index: Int) -> UnsafeMutablePointer<StorePartition> {
        held[index].partition!
    }

    // MARK: Commands

    /// Executes a command on keys of a slot within the scope.
    package func execute(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        if call.command.isKeyspaceWrite, !isLogging { beginLogging() }
        partition(layout.partition(of: call.slot)).pointee.execute(call, into: &reply)
        if Mutant.scriptSplitsUnit.isPlanted, case .slot(let slot) = scope {
            effects?.endUnit(slot: slot)
            effects?.beginUnit()
            effectMark = 0
        }
    }

    /// Executes a command that names no key. In a unit of one slot it sees only that slot.
    package func executeWithoutKeys(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        switch scope {
        case nil: EmbeddedKeyspace(AnyPartitions(base: partitions)).execute(call, into: &reply)
        case .allSlots:
            if call.command.isWrite, !call.command.isKeyed {
                if !isLogging { beginLogging() }
                log.isComplete = false
            }
            withUnit { $0.execute(call, into: &reply) }
        case .slot(let slot) where call.command.isKeyed:
            // The request has a wrong number of keys, and gets the error of its command.
            execute(
                KeyspaceCall(call.command, call.arguments, slot: slot, now: call.time), into: &reply
            )
        case .slot(let slot):
            withUnit { $0.keyspace.execute(call, within: slot, into: &reply) }
        }
    }

    /// The size of all effects of the unit so far; 0 if the store has no sink.
    package var effectByteCount: Int { effects?.composedByteCount ?? 0 }

    // MARK: Undoing

    /// Whether ``undo()`` can restore all keys that the script has changed.
    package var canUndo: Bool { log.isComplete }

    /// From now on large values are saved too, until the script ends.
    package func saveLargeValues() { log.savesLargeValues = true }

    /// The changes of the script stay. Call this or ``undo()`` at the end of every script.
    package func commit() {
        if isLogging {
            endLogging()
            for index in indices { partition(index).pointee.watches.endJournal(undoing: false) }
        }
        log.removeAll()
    }

    /// Drops the effects and events of the script's writes, and restores their keys if ``canUndo``
    /// holds. Otherwise the store is ahead of its effects, and nobody may see it again.
    package func undo() {
        defer { log.removeAll() }
        guard isLogging else { return }
        for (snapshot, byteCount) in copyMarks { snapshot.catchUp?.truncate(to: byteCount) }
        endLogging()
        if Mutant.stoppedScriptNotUndone.isPlanted { log.removeAll() }
        log.forEach { slot, key, value, expiry in
            partition(layout.partition(of: slot)).pointee
                .reinstate(key, in: slot, value: value, expiry: expiry)
        }
        for index in indices { partition(index).pointee.watches.endJournal(undoing: true) }
        if let eventMark { events?.pending.truncate(to: eventMark) }
        if Mutant.stoppedScriptPropagated.isPlanted { return }
        effects?.truncate(to: effectMark)
    }

    /// Reads before the first write may have removed expired keys. Those effects stay.
    private func beginLogging() {
        isLogging = true
        (effectMark, eventMark) = (effectByteCount, events?.pending.mark)
        for index in indices {
            partition(index).pointee.undoLog = log
            partition(index).pointee.watches.beginJournal()
            for snapshot in partition(index).pointee.snapshots {
                copyMarks.append((snapshot, snapshot.catchUp?.byteCount ?? 0))
            }
        }
    }

    private func endLogging() {
        isLogging = false
        if !copyMarks.isEmpty { copyMarks = [] }
        for index in indices { partition(index).pointee.undoLog = nil }
    }
}
