// How a store gets its keys from its files: at the start of a process, and when it falls back from
// a copy that did not reach its end.

import EmberCluster
package import Keyspace

/// The state of loading a store from the records on its disk.
struct Recovery {
    /// The last position that was read; nil before the first.
    var position: JournalPosition?
    /// The slot that the snapshot being loaded has reached. The slots before it are complete.
    var copiedSlot = 0
    /// Whether the records belong to an unfinished log rewrite. Its copies of keys are skipped,
    /// because they only repeat earlier records.
    var skipsCopies = false
    /// The size that this process's journal had before the recovery; 0 at the process's start.
    var journaled: UInt64 = 0
}

extension ReplicatedStore {
    static var loneDamageMessage: String {
        """
        the append-only log is damaged or missing, and the shard has no other member to sync \
        from; if the 'keys' directory was moved or is not mounted, replace the whole directory \
        with the original or mount it; otherwise start the node once with --repair-keys to \
        continue with the remaining keys, if any, and then restore a backup
        """
    }

    static var lateDamageMessage: String {
        """
        this node cannot act as primary, because its append-only log is damaged; restart it so \
        that a replica can take over, or, if no other node has the keys, restart it with \
        --repair-keys
        """
    }

    var otherKeyspaceMessage: String {
        """
        the cluster uses keyspace '\(keyspaceKind)', but the append-only log was written with a \
        different keyspace; replace the 'keys' directory with one from this cluster, or move it \
        away, start the node once with --repair-keys and restore a backup
        """
    }

    /// Empties the store and drops its journal, so that the files can be read again. A recovery
    /// that is under way starts over.
    package func beginRecovery() {
        forget()
        keyspace.takeRecovered(in: nil)
        recovery = Recovery(journaled: recovery?.journaled ?? journaled)
        log.withBacklog { backlog in
            backlog.journal = nil
            backlog.restart(at: 0)
        }
        fallback = nil
        isCopying = false
        incompleteSlot = nil
        cluster = nil
    }

    /// Executes a record of the journal that is on the disk. The store was empty before the first
    /// one.
    ///
    /// - Parameter others: Executes whole units instead of this thread, and returns their number of
    ///   bytes. It may do so later, but keeps the order of effects on one partition.
    package func recover(
        _ kind: StoreJournal.Kind, _ body: UnsafeRawBufferPointer,
        by others: ((UnsafeRawBufferPointer, ExpectedFailures) throws(LinkEnd) -> Int)? = nil
    ) throws(LinkEnd) {
        switch kind {
        case .effects, .copy:
            if kind == .copy, let slot = EffectHead.lastSlot(in: body) {
                recovery?.copiedSlot = slot.index
                if incompleteSlot != nil { incompleteSlot = slot.index }
            }
            if kind == .copy, recovery?.skipsCopies == true { return }
            let failures = kind == .copy ? .never : failuresOfStream
            let count =
                if let others { try others(body, failures) } else {
                    try execute(body, ignoring: failures)
                }
            guard count == body.count else { throw .malformed("truncated write record") }
            log.withBacklog { backlog in
                if kind == .copy { backlog.append(copy: body) } else { _ = backlog.append(body) }
            }
        case .position, .restart, .base, .whole:
            let position = try JournalPosition(body)
            if kind == .base, recovery?.position != nil {
                recovery?.skipsCopies = true
                recovery?.copiedSlot = 0
            }
            if recovery?.position == nil, kind == .base || kind == .restart { incompleteSlot = 0 }
            if kind == .whole { incompleteSlot = nil }
            recovery?.position = position
            histories = position.histories
            cluster = position.cluster
            if position.offset != offset { log.withBacklog { $0.restart(at: position.offset) } }
        }
    }

    /// Ends the recovery, and journals all changes from now on. Unless the store is new, clients
    /// and timers change nothing until the cluster's log has given this node a role.
    ///
    /// - Parameters:
    ///   - writer: Describes this process, so that the next one can find out whether records are
    ///     missing. Nil if that is not needed. A reload keeps the description that the store has,
    ///     because the process may have started or stopped flushing since.
    ///   - acceptsLoss: Whether an operator wants damaged keys to be served as they are.
    package func endRecovery(
        as writer: JournalWriter? = nil, lacking loss: JournalLoss = .nothing,
        acceptsLoss: Bool = false
    ) {
        guard let found = recovery.take() else { preconditionFailure("no recovery has begun") }
        if signature.writer == nil { signature = JournalSignature(writer) }
        incompleteSlot = nil
        judge(found.position, lacking: loss)
        let isAccepted = isDamaged && acceptsLoss
        if isAccepted { isDamaged = false }
        let journal = StoreJournal(at: journalPosition, byteCount: found.journaled)
        log.withBacklog { backlog in
            backlog.journal = journal
            // After a restart, keep the whole stream on disk until the Raft log says how much is
            // archived.
            if found.journaled == 0, backlog.marks.last != nil { backlog.marks.keptFrom = 0 }
        }
        hasUnloggedChanges = false
        isRecovered = histories != nil
        hasFoundNothing = histories == nil && !acceptsLoss
        if found.skipsCopies, histories != nil { nextCopy = (found.copiedSlot, SlotCursor()) }
        let isNew = histories == nil && cluster == nil && !isDamaged
        if !isNew { keyspace.takeRecovered(in: cluster) }
        if loss == .slots {
            endBase(before: found.copiedSlot)
        } else if loss != .nothing || isAccepted {
            // Journal the loss, because the next process could not detect it from the files.
            note(.position)
        }
        keyspace.setSink(log)
        guard isNew else { return }
        // A new store takes writes at once. It may know its slots already.
        keyspace.take(.primary)
        journalCluster()
    }

    /// Determines which acknowledged writes the recovered data may lack.
    private func judge(_ last: JournalPosition?, lacking loss: JournalLoss) {
        isDamaged = last?.isDamaged ?? false
        cutBefore = last?.cutBefore ?? 0
        if loss == .flushed || loss == .slots {
            isDamaged = true
            cutBefore = .max
        }
        if loss == .unknown {
            cutBefore = .max
            return
        }
        guard histories != nil, !isDamaged, let writer = signature.writer, let former = last?.writer
        else { return }
        // A torn end shows that unflushed data was lost. So treat the files as after a reboot, when
        // only flushed effects count.
        keptBoot = former.boot(keptAt: loss == .unflushed ? .unknown : writer.place)
    }

    /// Finishes loading a snapshot that damage has truncated. The slots from `first` on would have
    /// only parts of their keys and values, so they are emptied.
    private func endBase(before first: Int) {
        let units = (first..<HashSlot.count).compactMap { HashSlot($0) }
            .flatMap(EffectHead.unit(emptying:))
        units.withUnsafeBytes { units in
            let count = try? execute(units)
            precondition(count == units.count, "the slots from \(first) on cannot be emptied")
            log.withBacklog { $0.journal?.append(.copy, units) }
        }
        log.withBacklog { $0.restart(at: 0) }
        note(.whole)
    }
}
