// A transaction or a script that runs out of its budget, or is stopped, must leave no trace (see
// "Effects" in Keyspace/DESIGN.md). So its writes go through a savepoint, which counts them and can
// take them back.

@_spi(Mutants) import EmberCluster
package import RESPCodec

/// The state of a unit's keys and outputs before its first write, and the budget of the unit.
///
/// All calls between two ends get the same unit. ``commit(in:)`` or ``undo(in:)`` must come before
/// that unit ends.
package final class Savepoint {
    /// Replace it only between two units.
    package var budget: UnitBudget
    /// Whether a script of a transaction was stopped, so that the transaction must be undone.
    package internal(set) var isAbandoned = false
    private let log = UndoLog()
    private var isLogging = false
    /// The bytes of effects from before the first write: in the unit, and in each running copy.
    var effectMark = 0
    private var eventMark: KeyEvents.Mark?
    private var copyMarks: [(snapshot: SlotSnapshot, byteCount: Int)] = []

    package init(_ budget: UnitBudget = UnitBudget()) { self.budget = budget }

    /// Prepares a savepoint that has ended for another transaction.
    package func renew(with budget: UnitBudget) {
        precondition(!isLogging, "a savepoint is used again before its end")
        self.budget = budget
        isAbandoned = false
    }

    /// Executes a command of the keyspace. ``UnitBudget/shortage`` says whether it was too much.
    package func execute(
        _ call: KeyspaceCall, in unit: borrowing KeyspaceUnit, into reply: inout ReplyWriter
    ) {
        guard call.command.isKeyspaceWrite else { return unit.execute(call, into: &reply) }
        if !isLogging { begin(in: unit) }
        guard call.command.isKeyed else { return unit.execute(call, into: &reply) }
        write(call, to: &unit.partition(of: call.slot).pointee, into: &reply)
        if log.isFull, budget.shortage == nil { budget.shortage = .effects }
    }

    private func write(
        _ call: KeyspaceCall, to partition: inout StorePartition, into reply: inout ReplyWriter
    ) {
        let changes = partition.changes
        let size = partition.copyByteCount
        let composed = partition.effects?.composedByteCount ?? 0
        budget.prepare(for: call, memoryLimit: partition.memory.limitOfStore)
        partition.unitBudget = budget
        reply.withoutLoans { partition.execute(call, into: &$0) }
        budget = partition.unitBudget.take() ?? budget
        guard partition.changes != changes else { return }
        // In a store without a sink the request stands for its effects.
        let effects = partition.effects.map { $0.composedByteCount - composed }
        budget.spend(
            effects: effects ?? call.arguments.byteCount, growth: partition.copyByteCount - size)
    }

    /// Reads before the first write may have removed expired keys. Those effects stay.
    private func begin(in unit: borrowing KeyspaceUnit) {
        isLogging = true
        unit.forEachPartitionInScope { partition in
            // The partitions of a unit share their outputs.
            effectMark = partition.effects?.composedByteCount ?? 0
            eventMark = partition.events?.pending.mark
            partition.undoLog = log
            partition.watches.beginJournal()
            // A mark would keep an abandoned copy alive, and it would go on collecting effects.
            partition.sweepSnapshots()
            for snapshot in partition.snapshots {
                copyMarks.append((snapshot, snapshot.catchUp?.byteCount ?? 0))
            }
        }
    }

    // MARK: Ending

    /// The changes stay.
    package func commit(in unit: borrowing KeyspaceUnit) {
        log.flush.take()?.commit(unit.keyspace.partitions.held)
        for saved in log.flushedDatabases {
            saved.commit(in: &unit.partition(of: saved.slot).pointee)
        }
        end(in: unit, undoing: false)
    }

    /// Restores the keys, and drops the effects and events of the writes.
    package func undo(in unit: borrowing KeyspaceUnit) {
        guard isLogging else { return }
        log.flush.take()?.undo(unit.keyspace.partitions.held)
        for saved in log.flushedDatabases {
            saved.undo(in: &unit.partition(of: saved.slot).pointee)
        }
        for (snapshot, byteCount) in copyMarks { snapshot.catchUp?.truncate(to: byteCount) }
        unit.forEachPartitionInScope {
            $0.undoLog = nil
            $0.contents.pins.revertPatches()
        }
        if Mutant.stoppedScriptNotUndone.isPlanted { log.removeAll(freeing: nil) }
        log.restore { unit.partition(of: $0) }
        end(in: unit, undoing: true)
        unit.forEachPartitionInScope { partition in
            if let eventMark { partition.events?.pending.truncate(to: eventMark) }
            if Mutant.stoppedScriptPropagated.isPlanted { return }
            partition.effects?.truncate(to: effectMark)
        }
    }

    private func end(in unit: borrowing KeyspaceUnit, undoing: Bool) {
        guard isLogging else { return }
        isLogging = false
        if !copyMarks.isEmpty { copyMarks = [] }
        unit.forEachPartitionInScope { partition in
            partition.undoLog = nil
            if partition.savesKeys { partition.endOutrunCopies() }
            partition.watches.endJournal(undoing: undoing)
            partition.contents.pins.removeUndoPins()
            log.removeAll(freeing: partition.lazyFree)
        }
        while let saved = log.flushedDatabases.popLast() {
            unit.partition(of: saved.slot).pointee.contents.freeFlushed()
        }
    }
}

extension KeyspaceUnit {
    /// Leaves out the partitions that the unit holds only for watched keys.
    fileprivate func forEachPartitionInScope(_ body: (inout StorePartition) -> Void) {
        guard case .slot(let slot) = scope else { return keyspace.forEachPartition(body) }
        body(&partition(of: slot).pointee)
    }
}
