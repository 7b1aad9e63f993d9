package import EmberCluster
package import Keyspace

/// A node's store with the stream of its effects, and the histories of its keys.
///
/// Owner: the ``Replicator``. Threads of clients use the keyspace and the log meanwhile, which have
/// their own locks.
package final class ReplicatedStore<Partitions: PartitionAccess, Log: BacklogAccess> {
    /// Memory for what a full disk does not take.
    private static var waitingByteLimit: Int { 64 << 20 }
    /// More than the largest value of a client.
    private static var valueByteLimit: Int { 600 << 20 }

    package let keyspace: EmbeddedKeyspace<Partitions>
    package let log: Log
    /// Nil when the keys are of no history: there are none, or a part of a copy.
    package private(set) var lineage: Lineage?
    /// Whether the keys are from this node's disk, and have not caught up with a primary since.
    /// Other members may have more.
    package private(set) var isRecovered = false
    /// The newest process of this node that has lost nothing it acknowledged. ``Boot/none``: each
    /// may have lost something.
    package private(set) var keptBoot = Boot.none
    /// The process that has the store. Its ``Replicator`` sets this.
    package var boot = Boot.none
    /// Nil when the keys are in memory only.
    package var disk: (any StoreDisk)?
    /// The writer of the last record of a former process.
    private var formerWriter: JournalWriter?
    /// Whether the keys may have changed without an effect in the log.
    private var hasUntoldChanges = true
    /// The role of the last call of ``lead(_:isFollowed:)``; nil while the store follows.
    private var isFollowed: Bool?
    /// Whether slots go to another shard, which needs the effects on them.
    private var feedsMoves = false
    private var reader = EffectReader()
    /// Whose generations the slots have, by the records of a former process.
    package private(set) var cluster: ClusterID?
    /// Where the next copy for the disk begins; nil when none is being made.
    private var nextCopy: (slot: Int, cursor: SlotCursor)?

    package init(keyspace: EmbeddedKeyspace<Partitions>, log: Log) {
        self.keyspace = keyspace
        self.log = log
    }

    /// Up to where the keys contain the stream. On a replica this changes by whole units.
    package var offset: UInt64 { log.offset }

    package var place: StreamPlace? {
        lineage.map { StreamPlace(history: $0.current, offset: offset) }
    }

    /// Bytes that the journal has had so far.
    package var journaled: UInt64 { log.withBacklog { $0.journal?.byteCount ?? 0 } }

    /// ``StoreDisk/kept``. What is in memory only is as safe as it gets.
    var kept: UInt64 { disk?.kept ?? .max }

    // MARK: Roles

    /// The store is that of the primary from now on, and what it has is the shard's.
    ///
    /// - Parameter isFollowed: Whether there are replicas. Without them the effects are told to the
    ///   disk only, if to anybody: a later replica needs a copy first.
    package func lead(_ history: History, isFollowed: Bool) {
        // The log lacks some changes. No replica can continue from here if one offset is skipped.
        if hasUntoldChanges || lineage == nil { log.withBacklog { $0.restart(at: $0.end + 1) } }
        // Writes that are told from now on belong to the new history, so the fork comes first.
        if lineage == nil { lineage = Lineage(history) }
        lineage?.fork(to: history, at: offset)
        haveEverything()
        self.isFollowed = isFollowed
        note(.place)
        hasUntoldChanges = !tell()
        keyspace.take(.primary)
        tellCluster()
    }

    /// - Returns: Whether the log hears of all effects from now on.
    private func tell() -> Bool {
        let isTold = log.withBacklog { backlog in
            backlog.isKept = isFollowed == true || feedsMoves
            return backlog.isKept || backlog.journal != nil
        }
        keyspace.setSink(isTold ? log : nil)
        return isTold
    }

    /// A primary keeps its effects for other shards from now on, or does not any more.
    package func feedMoves(_ isNeeded: Bool) {
        guard isNeeded != feedsMoves else { return }
        feedsMoves = isNeeded
        if isFollowed != nil, !tell() { hasUntoldChanges = true }
    }

    /// The store follows a primary from now on. What it has of the same shard stays until the
    /// primary has judged it.
    package func follow(primaryOf shard: ShardID) {
        isFollowed = nil
        let isOfShard = lineage?.current.shard == shard && !hasUntoldChanges
        guard isOfShard else { return forget() }
        keyspace.take(.replica)
        keyspace.setSink(nil)
        log.withBacklog { $0.isKept = true }
    }

    private func forget() {
        nextCopy = nil
        isRecovered = false
        keptBoot = .none
        lineage = nil
        hasUntoldChanges = false
        // Writes are refused before the sink is removed, so that it gets all their effects.
        keyspace.take(.loading)
        keyspace.setSink(nil)
        keyspace.beginLoading()
        log.withBacklog { $0.isKept = true }
        note(.restart)
    }

    /// Tells the disk whose generations the slots have. A replica's store does not tell it itself.
    package func tellCluster() {
        guard let cluster = keyspace.entered else { return }
        log.withBacklog { $0.enter(cluster) }
    }

    private func note(_ kind: StoreJournal.Kind) {
        let (lineage, cluster, boot) = (lineage, keyspace.entered, keptBoot)
        log.withBacklog {
            $0.journal?.writer?.boot = boot
            $0.note(kind, lineage, in: cluster)
        }
    }

    /// All that this process has acknowledged so far is in the store.
    private func haveEverything() { (isRecovered, keptBoot) = (false, boot) }

    // MARK: What the primary says

    /// The primary has what this store has, and goes on from there.
    func proceed(_ lineage: Lineage) {
        self.lineage = lineage
        note(.place)
    }

    /// The store has had everything that the primary had.
    func noteCaughtUp() {
        guard keptBoot != boot else { return }
        haveEverything()
        note(.place)
    }

    /// The keys that are there would be lost for a copy that does not come to its end.
    ///
    /// - Parameter byteCount: About the size of the copy; 0 if it is not known.
    func checkRoom(forCopyOf byteCount: UInt64) throws(LinkEnd) {
        guard let disk, lineage != nil else { return }
        if disk.isFull { throw .diskFull(waiting: waitingByteCount) }
        guard disk.hasRoom(for: Int(clamping: byteCount)) else { throw .noRoom(for: byteCount) }
    }

    /// Memory of what the disk has not taken.
    var waitingByteCount: Int { log.withBacklog { $0.journal?.waitingByteCount ?? 0 } }

    /// Empties the store. Clients read nothing until ``endCopy(_:)``.
    func beginCopy(at offset: UInt64) {
        forget()
        log.withBacklog { $0.restart(at: offset) }
        note(.restart)
    }

    func endCopy(_ lineage: Lineage) {
        self.lineage = lineage
        haveEverything()
        keyspace.take(.replica)
        note(.whole)
    }

    /// Executes the whole units of a part of the stream.
    ///
    /// - Returns: Their number of bytes.
    func apply(effects: UnsafeRawBufferPointer) throws(LinkEnd) -> Int {
        try checkRoom()
        let count = try execute(effects)
        guard count > 0 else { return 0 }
        _ = log.withBacklog { $0.append(UnsafeRawBufferPointer(rebasing: effects[..<count])) }
        return count
    }

    /// Executes the whole units of a part of the copy.
    ///
    /// - Returns: Their number of bytes.
    func apply(copy: UnsafeRawBufferPointer) throws(LinkEnd) -> Int {
        try checkRoom()
        let count = try execute(copy)
        guard count > 0 else { return 0 }
        let units = UnsafeRawBufferPointer(rebasing: copy[..<count])
        log.withBacklog { $0.journal?.append(.copy, units) }
        return count
    }

    /// Executes the whole units that another shard sends with its keys. They may touch these slots
    /// only.
    ///
    /// - Returns: Their number of bytes.
    package func apply(
        arriving units: UnsafeRawBufferPointer, in slots: SlotSet
    ) throws(LinkEnd) -> Int {
        try checkRoom()
        do throws(EffectError) {
            return try reader.apply(units, arrivingIn: slots, to: keyspace)
        } catch {
            throw .refused("\(error)")
        }
    }

    /// Whether so much waits for the disk that nothing more should be read from a link.
    package var isCongested: Bool { waitingByteCount >= Self.waitingByteLimit }

    /// A replica cannot refuse writes, so it stops to follow when too much waits for its disk. A
    /// value can be larger than all that may wait, and what follows it may be there already.
    private func checkRoom() throws(LinkEnd) {
        let count = waitingByteCount
        guard count < Self.waitingByteLimit + Self.valueByteLimit else {
            throw .diskFull(waiting: count)
        }
    }

    private func execute(_ units: UnsafeRawBufferPointer) throws(LinkEnd) -> Int {
        do throws(EffectError) {
            return try reader.apply(units, to: keyspace)
        } catch {
            // Some units may be executed, and nobody knows which.
            forget()
            throw .storesDiffer("\(error)")
        }
    }

    // MARK: The disk

    /// Executes a record of the journal that a former process has left. The store was empty before
    /// the first one.
    ///
    /// - Parameter others: Executes whole units instead of this thread, and returns their number of
    ///   bytes. It may do so later, but keeps the order of effects on one partition.
    package func recover(
        _ kind: StoreJournal.Kind, _ body: UnsafeRawBufferPointer,
        by others: ((UnsafeRawBufferPointer) throws(LinkEnd) -> Int)? = nil
    ) throws(LinkEnd) {
        switch kind {
        case .effects, .copy:
            let count = if let others { try others(body) } else { try execute(body) }
            guard count == body.count else { throw .malformed("a unit that is cut") }
            if kind == .effects { _ = log.withBacklog { $0.append(body) } }
        case .place, .restart, .base, .whole:
            let place = try JournalPlace(body)
            lineage = place.lineage
            cluster = place.cluster
            formerWriter = place.writer
            if place.offset != offset { log.withBacklog { $0.restart(at: place.offset) } }
        }
    }

    /// From now on everything goes to the disk. Clients and timers change nothing before the log
    /// says what this node is, unless the store is new.
    ///
    /// - Parameter writer: This process, as the next one will judge it. Nil: nobody does.
    package func endRecovery(as writer: JournalWriter? = nil) {
        if lineage != nil, let writer, let formerWriter {
            keptBoot = formerWriter.boot(keptAt: writer.place)
        }
        var place = JournalPlace(cluster: cluster, lineage: lineage, offset: offset)
        place.writer = writer
        place.writer?.boot = keptBoot
        log.withBacklog { [place] in $0.journal = StoreJournal(at: place) }
        hasUntoldChanges = false
        isRecovered = lineage != nil
        if lineage != nil || cluster != nil { keyspace.takeRecovered(in: cluster) }
        keyspace.setSink(log)
        guard lineage == nil, cluster == nil else { return }
        // A new store takes writes at once. It may know its slots already.
        keyspace.take(.primary)
        tellCluster()
    }

    /// The process ends in order: no effect follows, and it waits until the disk has all of them.
    /// So the next process has everything, whatever happens to the machine meanwhile.
    package func noteStop() {
        // Without a lineage there is a part of a copy, or nothing.
        guard lineage != nil else { return }
        log.withBacklog { $0.journal?.writer?.flushesFirst = true }
        note(.place)
    }

    /// Begins to copy all keys into the journal, between the effects of clients. What is older is
    /// not needed when the copy is whole.
    ///
    /// - Returns: False when the keys are not whole now.
    package func beginBase() -> Bool {
        guard lineage != nil, nextCopy == nil else { return false }
        note(.base)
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
        keyspace.copyKeys(of: slot, from: &cursor, byteLimit: byteLimit) { units in
            log.withBacklog { $0.journal?.append(.copy, units) }
        }
        if cursor.isAtEnd { (number, cursor) = (number + 1, SlotCursor()) }
        nextCopy = (number, cursor)
        return true
    }

    /// Stops the process if the store claims more than it has.
    func checkInvariants() {
        log.withBacklog { $0.checkInvariants() }
        precondition(lineage != nil || !isRecovered, "keys of no history count as recovered")
        precondition(lineage != nil || nextCopy == nil, "a part of a copy becomes a base")
    }
}
