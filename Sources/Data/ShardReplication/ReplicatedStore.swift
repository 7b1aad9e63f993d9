package import EmberCluster
package import Keyspace

/// Who reads a primary's backlog, besides its replicas.
package enum BacklogReader: Sendable {
    /// A migration, which forwards the writes to the migrating slots to their target.
    case migration
    case export
}

/// A node's keys, together with their replication stream and replication IDs (histories).
///
/// Owner: the ``Replicator``. Threads of clients use the keyspace and the log meanwhile, which have
/// their own locks.
package final class ReplicatedStore<Partitions: PartitionAccess, Log: BacklogAccess> {
    /// How many bytes may be queued for a slow or full disk before this node stops reading from its
    /// replication and migration links.
    private static var waitingByteLimit: Int { 64 << 20 }
    /// An upper bound for the size of a value that a client can write.
    private static var valueByteLimit: Int { 600 << 20 }

    package let keyspace: EmbeddedKeyspace<Partitions>
    package let log: Log
    /// The replication IDs of the data, one for each primary that wrote it; nil if the store is
    /// empty or has only a part of a full copy.
    package internal(set) var histories: HistoryChain?
    /// Whether the keys are from this node's disk, and have not caught up with a primary since.
    /// Other members may have more.
    package internal(set) var isRecovered = false
    /// The latest process of this node whose acknowledged writes are all in the store. It is
    /// ``Boot/none`` if writes of every process may have been lost.
    package internal(set) var keptBoot = Boot.none
    /// Identifies the current process of this node. The ``Replicator`` sets this.
    package var boot = Boot.none
    /// Whether the cluster uses hash slots or numbered databases. The ``Replicator`` sets this.
    package var keyspaceKind = KeyspaceKind.slots
    /// The only nodes that may follow this store; nil: any node may.
    package var followers: [NodeID]?
    /// The approximate size of one step of a copy for a replica, another shard or the disk. Clients
    /// of the partition wait during the step.
    package var partByteLimit = LinkMessage.bodyByteLimit
    /// Set while a slow script may hold a partition. Work that would lock one is left for later.
    package var areKeysBusy = false
    /// The disk that persists the store; nil when the keys are in memory only.
    package var disk: (any StoreDisk)? {
        didSet { keyspace.setSavesOrphans(disk != nil) }
    }
    /// Whether damage has truncated the append-only log, and neither a primary nor an operator has
    /// confirmed the keys since. Such a node becomes a primary only if an operator asks for it.
    package internal(set) var isDamaged = false
    /// Whether recovery found no history on the disk, and no operator has accepted that. For a
    /// restarted primary, this means that its files are missing.
    package internal(set) var hasFoundNothing = false
    /// Records damage to this node's files: writes of primaries elected before this revision may be
    /// missing here. It is 0 if there was no damage. As a primary, this node refuses to sync a
    /// replica that still has such writes, because the sync would erase them.
    package internal(set) var cutBefore: Revision = 0
    /// Describes this process in the journal.
    var signature = JournalSignature()
    /// The state of the recovery from disk; nil outside of a recovery.
    var recovery: Recovery? = Recovery()
    /// What the files hold, while the memory is emptied for a copy; nil otherwise.
    var fallback: Fallback?
    /// Whether the memory has a part of another store's keys.
    var isCopying = false
    /// The slot that a full copy, or the loading of a snapshot, has reached; nil at other times.
    /// The slots before it are complete.
    var incompleteSlot: Int?
    /// How many copies from another store have begun.
    package private(set) var copyCount = 0
    /// Whether a replicated write could not be executed, so that this replica needs a full copy.
    var needsCopy = false
    /// Bytes of the present primary's stream that the disk had no room for; nil if it took all.
    var refusedByteCount: Int?
    /// Whether the present primary is known to have all that this store has.
    var isConfirmed = false
    /// Whether the files of a former shard have slots whose keys no running node is known to hold.
    var hasOrphanedFiles = false
    /// Whether the keys may have changed without a record in the replication stream.
    var hasUnloggedChanges = true
    /// Whether this primary has replicas, as passed to ``lead(_:isFollowed:)``; nil on a replica.
    private var isFollowed: Bool?
    private var backlogReaders: Set<BacklogReader> = []
    private var reader = EffectReader()
    /// The cluster that the data on disk belongs to, according to the recovered journal.
    package internal(set) var cluster: ClusterID?
    /// Where the rewrite of the append-only log continues; nil if none is running.
    var nextCopy: (slot: Int, cursor: SlotCursor)?

    package init(keyspace: EmbeddedKeyspace<Partitions>, log: Log) {
        self.keyspace = keyspace
        self.log = log
    }

    /// The offset in the replication stream that the keys reflect. On a replica it advances by
    /// whole commands and transactions.
    package var offset: UInt64 { log.offset }

    /// The current replication ID (history) and offset; nil while the store has none.
    package var position: HistoryPosition? {
        histories.map { HistoryPosition(history: $0.current, offset: offset) }
    }

    /// The total number of bytes queued for the disk so far.
    package var journaled: UInt64 { log.withBacklog { $0.journal?.byteCount ?? 0 } }

    /// How many bytes of the journal are persisted; `max` without a disk, so that nothing waits.
    var kept: UInt64 { disk?.kept ?? .max }

    // MARK: Roles

    /// Makes this the primary's store. Its keys are those of the shard from now on.
    ///
    /// - Parameter isFollowed: Whether there are replicas. Without them, effects go to the disk
    ///   only, if there is one. A later replica then needs a copy first.
    package func lead(_ history: History, isFollowed: Bool) {
        if isDamaged, !isFollowed, let disk { return disk.fail(Self.loneDamageMessage) }
        if isRecovered, histories?.current.shard == history.shard, let disk,
            keyspace.hasKeys(outside: keyspaceKind)
        {
            return disk.fail(otherKeyspaceMessage)
        }
        let wasIntact = !isDamaged && completeData(of: history.shard) != nil
        let isEmptied = replacePartialCopy(in: history.shard)
        // The node was promoted because its files seemed intact, but reloading them has found
        // damage. Stop, so that the next process reports what is really left.
        if wasIntact, isDamaged, let disk { return disk.fail(Self.lateDamageMessage) }
        // If the log lacks some changes, skip one offset, so that no replica can continue from its
        // old position and miss them.
        if hasUnloggedChanges || histories == nil { log.withBacklog { $0.restart(at: $0.end + 1) } }
        // Begin the new history (replication ID) before accepting writes, because they belong to
        // it.
        if histories == nil { histories = HistoryChain(history) }
        histories?.fork(to: history, at: offset)
        // Offset 0 is no position in a stream; see ``positionToContinue(in:)``.
        if offset == 0 { log.withBacklog { $0.restart(at: 1) } }
        let cut = min(cutBefore, history.since)
        markComplete()
        cutBefore = cut
        self.isFollowed = isFollowed
        log.withBacklog { $0.journal?.hasPeers = isFollowed }
        if isEmptied { noteEndOfCopy() } else { note(.position) }
        hasUnloggedChanges = !attachLog()
        keyspace.take(.primary)
        journalCluster()
    }

    /// Records all writes in the backlog if a replica, another reader or the disk needs them.
    ///
    /// - Returns: Whether the log gets all effects from now on.
    private func attachLog() -> Bool {
        let isKept = isFollowed == true || !backlogReaders.isEmpty
        let isAttached = log.withBacklog { backlog in
            backlog.isKept = isKept
            if !isKept { backlog.primaryStream = nil }
            return isKept || backlog.journal != nil
        }
        keyspace.setSink(isAttached ? log : nil)
        // Offer positions to `CHANGEDKEYS` only now that every partition sends its writes to the
        // backlog.
        log.withBacklog { [histories, cutBefore] backlog in
            if !isAttached { backlog.gapCount += 1 }
            guard isKept, let histories else { return }
            backlog.primaryStream = PrimaryStreamIdentity(
                histories: histories, gapCount: backlog.gapCount, cutBefore: cutBefore)
        }
        return isAttached
    }

    /// Sets whether a primary keeps its effects in the backlog for this reader.
    package func keepBacklog(for reader: BacklogReader, _ isNeeded: Bool) {
        guard isNeeded != backlogReaders.contains(reader) else { return }
        backlogReaders.formSymmetricDifference([reader])
        if isFollowed != nil, !attachLog() { hasUnloggedChanges = true }
    }

    /// Makes this a replica's store. Keys of the same shard stay until the primary has decided
    /// between continuing the stream and sending a copy.
    package func follow(primaryOf shard: ShardID) {
        isFollowed = nil
        refusedByteCount = nil
        defer { isConfirmed = false }
        log.withBacklog { backlog in
            backlog.journal?.hasPeers = true
            backlog.primaryStream = nil
        }
        // Offset 0 means that only the remains of a damaged snapshot are here. Clients must not
        // read them.
        let isOfShard = histories?.current.shard == shard && !hasUnloggedChanges && offset > 0
        guard isOfShard else { return forget() }
        keyspace.take(.replica)
        keyspace.setSink(nil)
        log.withBacklog { $0.isKept = true }
    }

    /// Empties the memory. The files stay as they are.
    func forget() {
        // Refuse writes before detaching the backlog, so that no write goes unrecorded.
        keyspace.take(.loading)
        keyspace.setSink(nil)
        log.withBacklog { $0.primaryStream = nil }
        if fallback == nil { fallback = Fallback(self) }
        restartFlushSwitch()
        nextCopy = nil
        isRecovered = false
        keptBoot = .none
        histories = nil
        hasUnloggedChanges = false
        keyspace.beginLoading()
        log.withBacklog { $0.isKept = true }
    }

    /// Records on disk which cluster the data belongs to. A replica's keyspace is not attached to
    /// the backlog, so it cannot record that itself.
    package func journalCluster() {
        guard let cluster = keyspace.entered else { return }
        log.withBacklog { $0.enter(cluster) }
    }

    /// Queues a record of the store's replication position for the disk.
    func note(_ kind: StoreJournal.Kind, settingAside number: UInt64? = nil) {
        var position = journalPosition
        position.setAsideNumber = number
        position.isOrphaned = number != nil && hasOrphanedFiles
        let cluster = keyspace.entered
        log.withBacklog { [position] in $0.note(kind, position, in: cluster) }
    }

    var journalPosition: JournalPosition {
        var position = JournalPosition(
            cluster: cluster, histories: histories, offset: offset, writer: signature.writer)
        position.writer?.boot = keptBoot
        position.isDamaged = isDamaged
        position.cutBefore = cutBefore
        return position
    }

    /// Records that the store has everything that this process has acknowledged so far.
    private func markComplete() {
        isRecovered = false
        keptBoot = boot
        isConfirmed = true
        isDamaged = false
        cutBefore = 0
        needsCopy = false
    }

    // MARK: What the primary says

    /// Continues the stream without a copy, because the primary has everything that this store has.
    func proceed(_ histories: HistoryChain) {
        self.histories = histories
        isDamaged = false
        refusedByteCount = nil
        note(.position)
    }

    /// Records that the store has caught up with its primary.
    func noteCaughtUp() {
        isConfirmed = true
        guard keptBoot != boot else { return }
        markComplete()
        note(.position)
    }

    /// Whether the disk would take the writes of clients.
    var hasRoom: Bool { disk?.admission.refusesWrites != true }

    /// The journal bytes that wait in memory for the disk.
    var waitingByteCount: Int { log.withBacklog { $0.journal?.waitingByteCount ?? 0 } }

    /// Empties the store. Clients read nothing until ``endCopy(_:)``.
    func beginCopy(at offset: UInt64) {
        forget()
        isCopying = true
        incompleteSlot = 0
        copyCount += 1
        log.withBacklog { $0.restart(at: offset) }
        note(.restart)
    }

    func endCopy(_ histories: HistoryChain) {
        self.histories = histories
        refusedByteCount = nil
        markComplete()
        keyspace.take(.replica)
        noteEndOfCopy()
    }

    /// Journals that the copy is complete. This record makes the earlier files obsolete.
    private func noteEndOfCopy() {
        note(.whole, settingAside: fallback?.setAsideNumber)
        fallback = nil
        hasOrphanedFiles = false
        isCopying = false
        incompleteSlot = nil
    }

    /// Executes the complete commands and transactions in these bytes of the replication stream.
    ///
    /// - Returns: The number of bytes consumed.
    func apply(effects: UnsafeRawBufferPointer) throws(LinkEnd) -> Int {
        try checkRoom()
        if !isCopying, isOutgrown(by: effects.count) {
            refusedByteCount = effects.count
            throw .outgrown
        }
        let count = try execute(effects, ignoring: failuresOfStream)
        guard count > 0 else { return 0 }
        _ = log.withBacklog { $0.append(UnsafeRawBufferPointer(rebasing: effects[..<count])) }
        return count
    }

    /// Executes the complete commands in these bytes of a full copy.
    ///
    /// - Returns: The number of bytes consumed.
    func apply(copy: UnsafeRawBufferPointer) throws(LinkEnd) -> Int {
        try checkRoom()
        let count = try execute(copy)
        guard count > 0 else { return 0 }
        let units = UnsafeRawBufferPointer(rebasing: copy[..<count])
        incompleteSlot = EffectHead.lastSlot(in: units)?.index ?? incompleteSlot
        log.withBacklog { $0.append(copy: units) }
        return count
    }

    /// Executes the complete commands that a migration's source has sent. They may only touch
    /// `slots`.
    ///
    /// - Returns: The number of bytes consumed.
    package func apply(
        arriving units: UnsafeRawBufferPointer, in slots: SlotSet
    ) throws(LinkEnd) -> Int {
        try checkRoom()
        if disk?.admission.requestByteLimit == 0 {
            throw .refused("the target's disk has no room for more keys")
        }
        do throws(EffectError) {
            return try reader.apply(units, arrivingIn: slots, to: keyspace)
        } catch {
            throw .refused("\(error)")
        }
    }

    /// Whether nothing more should be read from a link: much waits for the disk, or a rewrite needs
    /// the room that is left.
    package var isCongested: Bool {
        waitingByteCount >= Self.waitingByteLimit || disk?.admission.delaysWrites == true
    }

    /// Ends the link when too much waits for the disk, because a replica cannot refuse single
    /// writes. The limit has room for one huge value, which can exceed ``waitingByteLimit`` alone
    /// and may arrive together with later effects.
    private func checkRoom() throws(LinkEnd) {
        let count = waitingByteCount
        guard count < Self.waitingByteLimit + Self.valueByteLimit else {
            throw .diskFull(waiting: count)
        }
    }

    var failuresOfStream: ExpectedFailures { incompleteSlot.map { .fromSlot($0) } ?? .never }

    func execute(
        _ units: UnsafeRawBufferPointer, ignoring failures: ExpectedFailures = .never
    ) throws(LinkEnd) -> Int {
        do throws(EffectError) {
            return try reader.apply(units, to: keyspace, ignoring: failures)
        } catch {
            // Some units may have been executed, but we cannot know which, so a copy is needed.
            forget()
            needsCopy = true
            throw .storesDiffer("\(error)")
        }
    }

    // MARK: The disk

    /// Journals a clean shutdown. No effect follows, and the process waits until the disk has all
    /// effects. So the next process has everything, even if the machine restarts meanwhile.
    package func noteStop() {
        // Without a replication ID the store is empty or has a partial copy, so there is nothing to
        // save.
        guard histories != nil else { return }
        signature.writer?.flushesFirst = true
        note(.position)
    }

    /// Whether a rewrite of the append-only log is unfinished. An earlier process may have begun
    /// it.
    package var isRewriting: Bool { nextCopy != nil }

    /// Begins a rewrite of the append-only log. It journals a base: a copy of all keys, interleaved
    /// with the writes of clients. Older records are not needed once the base is complete.
    ///
    /// - Returns: False if the store has no history, or a base is already being written.
    package func beginBase() -> Bool {
        guard histories != nil, nextCopy == nil else { return false }
        note(.base)
        log.withBacklog { backlog in
            backlog.marks.last?.unit.withUnsafeBytes { backlog.append(copy: $0) }
        }
        nextCopy = (0, SlotCursor())
        return true
    }

    /// Copies the next keys of one slot. Clients of its partition wait while about `byteLimit`
    /// bytes are copied.
    ///
    /// - Returns: False when there is nothing more to copy.
    package func copyNext(byteLimit: Int) -> Bool {
        guard var (number, cursor) = nextCopy else { return false }
        guard let slot = HashSlot(number) else {
            nextCopy = nil
            note(.whole)
            return false
        }
        keyspace.copyKeys(
            of: slot, from: &cursor, byteLimit: byteLimit, spillingTo: disk?.spillDisk
        ) { units, large in
            log.withBacklog { backlog in
                backlog.journal?.append(.copy, units)
                if let large { backlog.journal?.append(.copy, large) }
            }
        }
        if cursor.isAtEnd {
            number += 1
            cursor = SlotCursor()
        }
        nextCopy = (number, cursor)
        return true
    }

    /// Stops the process if the store's replication state is inconsistent.
    func checkInvariants() {
        log.withBacklog { $0.checkInvariants() }
        precondition(histories != nil || !isRecovered, "keys of no history count as recovered")
        precondition(histories != nil || nextCopy == nil, "a part of a copy becomes a base")
        precondition(fallback == nil || histories == nil, "an emptied store has a history")
        precondition(!isCopying || fallback != nil, "a copy has begun in a store with keys")
        precondition(!isDamaged || cutBefore == .max, "a damaged log is cut at \(cutBefore)")
        precondition(!isDamaged || keptBoot == .none, "a damaged log has lost nothing")
    }
}
