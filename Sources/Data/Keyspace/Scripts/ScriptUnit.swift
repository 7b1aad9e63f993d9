// The unit of a script (see "Scripts" in DataPath/DESIGN.md). A script without keys finds its slot
// while it runs, inside a call from Lua. So this unit takes and releases its locks by two calls,
// and not around a closure.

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

    private let ownSavepoint = Savepoint()
    /// ``ownSavepoint``, or that of a transaction, which is undone together with its scripts.
    private var savepoint: Savepoint

    package init(_ partitions: any LockablePartitions) {
        self.partitions = partitions
        layout = partitions.layout
        ownHeld = .allocate(capacity: layout.partitionCount)
        ownHeld.initialize(repeating: HeldPartition(isWanted: false))
        held = ownHeld
        savepoint = ownSavepoint
    }

    deinit {
        ownHeld.deinitialize()
        ownHeld.deallocate()
    }

    // MARK: Beginning and ending

    /// Locks the partitions of the scope, in their order.
    package func hold(_ scope: UnitScope) {
        precondition(self.scope == nil, "a script holds \(scope) beside another scope")
        self.scope = scope
        held = ownHeld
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
    ///
    /// - Parameter savepoint: Of the transaction; nil if each script is undone by itself.
    package func join(_ unit: borrowing KeyspaceUnit, savepoint: Savepoint?) {
        self.savepoint = savepoint ?? ownSavepoint
        precondition(scope == nil, "a script joins a transaction while it holds a scope")
        scope = unit.scope
        held = unit.keyspace.partitions.held
    }

    package func leave() {
        scope = nil
        savepoint = ownSavepoint
    }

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

    // MARK: Commands

    /// Executes a command on keys of a slot within the scope.
    package func execute(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        withUnit { savepoint.execute(call, in: $0, into: &reply) }
        if Mutant.scriptSplitsUnit.isPlanted, case .slot(let slot) = scope {
            let effects = held[layout.partition(of: slot)].partition!.pointee.effects
            effects?.endUnit(slot: slot, in: call.database == nil ? .slots : .databases)
            effects?.beginUnit()
            savepoint.effectMark = 0
        }
    }

    /// Executes a command that names no key. In a unit of one slot it sees only that slot, and
    /// in one of a database it must concern that database.
    package func executeWithoutKeys(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        switch scope {
        case nil: EmbeddedKeyspace(AnyPartitions(base: partitions)).execute(call, into: &reply)
        case .allSlots: execute(call, into: &reply)
        case .slot(let slot) where call.command.isKeyed:
            // The request has a wrong number of keys, and gets the error of its command.
            let own = KeyspaceCall(
                call.command, call.arguments, slot: slot, in: call.database, now: call.time)
            execute(own, into: &reply)
        case .slot(let slot) where call.soleDatabase?.slot == slot: execute(call, into: &reply)
        case .slot where call.database != nil:
            reply.error("ERR Script attempted to access keys of another database")
        case .slot(let slot):
            withUnit { $0.keyspace.execute(call, within: slot, into: &reply) }
        }
    }

    // MARK: The budget

    private var isShared: Bool { savepoint !== ownSavepoint }

    /// Call this before each script. One that is part of a transaction goes on with its budget.
    package func begin(with budget: UnitBudget) {
        if !isShared { savepoint.budget = budget }
    }

    /// The size of the unit's effects so far.
    package var effectByteCount: Int { savepoint.budget.effectByteCount }

    /// Why the script must end; nil while it is within its budget.
    package var shortage: UnitBudget.Shortage? { savepoint.budget.shortage }

    /// The script goes on, because the refusal has met no earlier write.
    package func forgiveShortage() {
        if !isShared { savepoint.budget.shortage = nil }
    }

    /// Counts a message that waits for the end of the unit.
    package func countMessage(of byteCount: Int) { savepoint.budget.spend(messages: byteCount) }

    // MARK: Undoing

    /// The changes of the script stay. Call this or ``undo()`` at the end of every script.
    package func commit() {
        guard !isShared, scope != nil else { return }
        withUnit { savepoint.commit(in: $0) }
    }

    /// Takes the changes of the script back, or leaves that to its transaction.
    package func undo() {
        if isShared {
            savepoint.isAbandoned = true
        } else if scope != nil {
            withUnit { savepoint.undo(in: $0) }
        }
    }
}
