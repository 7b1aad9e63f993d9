// The slot of a script (see "Scripts" in DataPath/DESIGN.md) is that of its declared keys, or else
// of the first key that it touches. Lease, pause and redirect are checked for that slot, as for any
// command.
//
// If the node cannot go on with a script, it undoes the script and answers for the whole request.
// So a client may follow `MOVED`, `ASK` and `TRYAGAIN` without doing anything twice.
//
// In the keyspace `databases` the slot is the selected database (see "Databases" in
// Keyspace/DESIGN.md). Partitions are locked in their order, so a script that needs a second one is
// undone, and runs again with all of them.

import ClusterEngine
@_spi(Mutants) import EmberCluster
import Keyspace
import RESPCodec

extension ScriptRun {
    private static let crossSlotError: StaticString =
        "ERR Script attempted to access keys that do not hash to the same slot"
    private static let foreignKeyError: StaticString =
        "ERR Script attempted to access a non local key in a cluster node"

    // MARK: The request

    /// Checks that this node serves the script's declared keys, without locking anything.
    func admitRequest(at routing: KeyRouting, into reply: inout ReplyWriter) -> Bool {
        switch verdict(at: routing, isWrite: traits.declaresWrites) {
        case .serve, .openSlot, .readCopy, .serveWithoutLease: return true
        case .wait(let reason): return wait(for: reason, into: &reply)
        case .refuse(let refusal): return refuse(refusal, into: &reply)
        }
    }

    /// Checks and locks the slot of the declared keys. Returns false if the script must not start.
    func enter(
        _ slot: HashSlot, declaring frame: CommandFrame, _ keyCount: Int,
        into reply: inout ReplyWriter
    ) -> Bool {
        let verdict = verdict(at: .slot(slot), isWrite: traits.declaresWrites)
        guard enter(slot, by: verdict, into: &reply) else { return false }
        if case .openSlot(let route, _) = verdict {
            let keys = (3..<3 + keyCount).map { Array(frame[$0]) }
            // `EXEC` has checked the declared keys of all its commands.
            if isInTransaction { admittedKeys.formUnion(keys) }
            guard admit(keys, by: route, into: &reply) else { return false }
        }
        guard traits.declaresWrites, unit.withUnit({ $0.lacksReplicas }) else { return true }
        reply.error("NOREPLICAS Not enough good replicas to write.")
        return false
    }

    // MARK: Commands

    /// Whether this node may execute a command of the script now. If not, the script gets the error
    /// that is written, or it is interrupted.
    func admit(
        _ id: CommandID, _ frame: CommandFrame, at routing: KeyRouting,
        into reply: inout ReplyWriter
    ) -> Bool {
        switch routing {
        case .crossSlot:
            reply.error(Self.crossSlotError)
            return false
        case .anywhere:
            if gate.lacksDatabases, id.staysInDatabase { return refuse(.notPrimary, into: &reply) }
            if database != nil, id.isExecutedByKeyspace, !widen() { return false }
            guard !id.touchesAllKeys || admitAllKeys(for: id, into: &reply) else {
                return false
            }
        case .slot(let slot):
            guard slot == current?.slot || move(to: slot, isWrite: id.isWrite, into: &reply),
                admit(id, frame, in: slot, into: &reply)
            else { return false }
        }
        return !id.isWrite
            || admitGrowth(WriteSize(id, frame), mayNeedMemory: id.mayNeedMemory, into: &reply)
    }

    /// Checks a command in the current slot. If a script on a replica turns out to write, the
    /// client is redirected to the primary.
    private func admit(
        _ id: CommandID, _ frame: CommandFrame, in slot: HashSlot, into reply: inout ReplyWriter
    ) -> Bool {
        // Check each write: the script may have begun by reading a slot that is closed only to
        // writes.
        if id.isWrite, let refusal = gate.refusal(ofClosed: .init(.slot(slot), isWrite: true)) {
            return refuse(refusal, into: &reply)
        }
        switch current?.verdict {
        case .serve: return true
        case .openSlot(let route, _) where !id.isWrite || route.role != .replica:
            guard id.isKeyed else { return true }
            return admit(thread.commands[id].keyNames(in: frame), by: route, into: &reply)
        default: return !id.isWrite || refuse(gate.refusal(of: slot), into: &reply)
        }
    }

    /// Checks that each key of a slot that moves key by key is on this node. A key is checked at
    /// its first use, and stays valid until the script or its transaction ends.
    private func admit(
        _ keys: [[UInt8]], by route: OpenRoute, into reply: inout ReplyWriter
    ) -> Bool {
        let new = keys.filter { !admittedKeys.contains($0) }
        guard !new.isEmpty else { return true }
        var request = OpenSlotRequest(
            route.id, keys: new, isWrite: traits.mayWrite, isAsking: route.accepts(thread.asking))
        request.isUndeclared = !admittedKeys.isEmpty || hasWritten || isInTransaction
        request.isTransaction = request.isUndeclared
        let mark = reply.count
        let admission = unit.withUnit {
            gate.admitKeys(of: request, by: route, in: $0, now: now, into: &reply)
        }
        switch admission {
        case .admitted:
            admittedKeys.formUnion(new)
            return true
        case .postponed: return wait(for: .service, into: &reply)
        case .refused: return interrupt(since: mark, &reply)
        }
    }

    /// Lets the script use every database.
    ///
    /// - Returns: False if the script has already locked one database, and must start again.
    private func widen() -> Bool {
        usesAllSlots = true
        guard case .slot = unit.scope else { return true }
        precondition(!isInTransaction, "a transaction with a script holds only one database")
        interruption = .needsAllSlots
        return false
    }

    /// Checks a command that names no keys: `KEYS`, `SCAN`, `RANDOMKEY` or `FLUSHALL`. If the
    /// script has locked only one slot, a read sees only that slot, and a write is refused.
    private func admitAllKeys(for id: CommandID, into reply: inout ReplyWriter) -> Bool {
        let isWrite = id.isWrite
        if case .slot = unit.scope {
            if isWrite { reply.error(Self.crossSlotError) }
            return !isWrite
        }
        // The script may write a key of any slot later, when it cannot always wait, so check now.
        let mayWriteAll = traits.flags == nil && traits.mayWrite && !isInTransaction
        var request = ServingGate.Request(.anywhere, isWrite: isWrite)
        request.touchesAllKeys = true
        if id.staysInDatabase { request.database = database }
        request.writesAllKeys = isWrite || mayWriteAll
        switch gate.admit(request) {
        case .serve:
            thread.dependOnKeys()
            // Forbid later redirects: another primary has other keys, so repeating the script there
            // would report a false success.
            if traits.flags == nil { mayRepeat = false }
            return enterAllSlots(isWrite: isWrite)
        // No check is needed here: a replica's store itself refuses reads while its copy is
        // incomplete.
        case .openSlot, .readCopy, .serveWithoutLease: return enterAllSlots(isWrite: false)
        case .wait(let reason): return wait(for: reason, into: &reply)
        case .refuse(let refusal): return refuse(refusal, into: &reply)
        }
    }

    // MARK: Slots

    /// Lets the script use all slots of this node. As in Redis, a script without a shebang may use
    /// any key that it has found here.
    private func enterAllSlots(isWrite: Bool) -> Bool {
        if traits.flags == nil { usesAllSlots = true }
        if unit.scope == nil, isWrite || usesAllSlots { unit.hold(.allSlots) }
        return true
    }

    /// Checks and enters a slot, when the script touches its first slot or changes to another.
    private func move(to slot: HashSlot, isWrite: Bool, into reply: inout ReplyWriter) -> Bool {
        let isFirst = current == nil
        if database != nil, !isFirst, !widen() { return false }
        guard isFirst || usesAllSlots,
            unit.scope == nil || unit.scope == .allSlots || unit.scope == .slot(slot)
        else {
            reply.error(Self.crossSlotError)
            return false
        }
        var verdict = verdict(at: .slot(slot), isWrite: isWrite)
        if Mutant.keylessScriptNotRouted.isPlanted { verdict = .serve }
        if case .refuse(.closed) = verdict { return enter(slot, by: verdict, into: &reply) }
        // Do not redirect: this slot's owner would redirect the client back for the first slot.
        if case .refuse = verdict, !isFirst, database == nil {
            reply.error(Self.foreignKeyError)
            return false
        }
        return enter(slot, by: verdict, into: &reply)
    }

    private func enter(
        _ slot: HashSlot, by verdict: ServingGate.Verdict, into reply: inout ReplyWriter
    ) -> Bool {
        switch verdict {
        case .wait(let reason): return wait(for: reason, into: &reply)
        case .refuse(let refusal): return refuse(refusal, into: &reply)
        case .serve, .openSlot, .readCopy, .serveWithoutLease: break
        }
        if verdict.dependsOnKeys { thread.dependOnKeys() }
        if unit.scope == nil {
            unit.hold(usesAllSlots ? .allSlots : .slot(slot))
        }
        if case .readCopy = verdict, !unit.withUnit({ $0.isCopy(of: slot) }) {
            return refuse(gate.refusal(ofCopyAt: .slot(slot)), into: &reply)
        }
        current = (slot, verdict)
        return true
    }

    /// Decides whether this node may serve the slot now. Disk space is not checked here, because a
    /// full disk refuses only the individual writes of a script.
    private func verdict(at routing: KeyRouting, isWrite: Bool) -> ServingGate.Verdict {
        gate.admit(ServingGate.Request(routing, isWrite: isWrite, readsCopies: thread.readsCopies))
    }

    // MARK: Interruptions

    // These return false, so that a check can end with them.

    /// Interrupts the script so that its request is retried later. Within `EXEC` it gets an error
    /// instead.
    func wait(for reason: RequestWait, into reply: inout ReplyWriter) -> Bool {
        guard isInTransaction else {
            interruption = .waits(reason)
            return false
        }
        let mark = reply.count
        reply.error(
            "TRYAGAIN The keys that the script accesses are temporarily unavailable on this node")
        return interrupt(since: mark, &reply)
    }

    private func refuse(_ refusal: Refusal, into reply: inout ReplyWriter) -> Bool {
        let mark = reply.count
        reply.refuse(refusal)
        return interrupt(since: mark, &reply)
    }

    /// Ends the script, and makes the error written from position `mark` on the whole request's
    /// reply. If a retry would be unsafe, as in a transaction with other commands, it becomes a
    /// plain error.
    private func interrupt(since mark: Int, _ reply: inout ReplyWriter) -> Bool {
        if !mayRepeat, database == nil {
            reply.truncate(to: mark)
            reply.error(Self.foreignKeyError)
        }
        interruption = .refused(Array(reply.bytes[mark...]))
        reply.truncate(to: mark)
        return false
    }
}
