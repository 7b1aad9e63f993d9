// The data thread's use of the key files on disk: it flushes the keys of slots that migrate to this
// node, and drives the rewrite, a fresh copy of all keys that replaces older files. It also makes
// flushes follow the cluster's durability.

@_spi(Mutants) import EmberCluster
import ShardReplication
import SlotMigration

/// How much of the current primary's stream is flushed to disk.
struct FlushProgress {
    var offset: UInt64 = 0
    /// The replication offset, and the number of bytes written for the append-only log, at the time
    /// of the last flush request.
    var requested: (offset: UInt64, journaled: UInt64)?
}

extension DataDriver {
    /// Limits how much one step of a rewrite of the key files copies. The step ends at whichever
    /// limit comes first. It takes about 0.3 ms, unless it has to put data in a temporary file.
    private var rewriteStepLimit: (parts: Int, bytes: UInt64) {
        (512, 2 * UInt64(store.partByteLimit))
    }

    /// Handles an event of the key files. Returns whether the connections to other nodes may have
    /// something to send or read as a result.
    func handle(_ event: KeyDiskEvent) -> Bool {
        guard case .rewriteMayContinue = event else { return true }
        isRewriteStepDue = false
        if mayRewrite, store.isRewriting || store.beginBase() { continueRewrite() }
        requestRewriteStep()
        return false
    }

    private var mayRewrite: Bool {
        store.histories != nil && ports.disk?.mayRewrite == true && !store.areKeysBusy
    }

    func requestRewriteStep() {
        guard !isRewriteStepDue, mayRewrite else { return }
        isRewriteStepDue = true
        ports.disk?.requestRewriteStep()
    }

    /// Copies the next batch of keys into the rewritten key files. Clients' writes go on between
    /// batches.
    private func continueRewrite() {
        let limit = rewriteStepLimit
        let end = store.journaled + limit.bytes
        for _ in 0..<limit.parts {
            let goesOn = store.copyNext(byteLimit: min(chunkByteCount, store.partByteLimit))
            guard goesOn, store.journaled < end else { break }
        }
        ports.disk?.commit()
        ports.giveWay()
    }

    /// Reports to the incoming migrations up to which offset the received keys are on disk and on
    /// replicas. The cutover may happen only when the disk, and replicas that could take over, have
    /// the keys.
    func secureArrivals(at now: Instant) {
        guard let offset = mover.awaitedOffset else { return }
        let disk = ports.disk
        if let disk { advanceFlush(to: offset, on: disk) }
        mover.secured(
            replicated: member.securedOffset, flushed: disk == nil ? .max : flush.offset, at: now)
    }

    /// Requests the disk flushes that `WAITAOF` needs, for clients of this node or of its primary.
    func flushForWaiters() {
        if let offset = waiters.awaitedFlush {
            replicator.askReplicasToFlush(through: offset)
            if let disk = ports.disk { advanceFlush(to: offset, on: disk) }
        }
        guard let byteCount = replicator.primary?.awaitedFlush, let disk = ports.disk else {
            return
        }
        if disk.flushed < byteCount { disk.requestFlush(through: byteCount) }
        replicator.noteFlushed(disk.flushed)
    }

    /// The offset up to which the stream is on this node's disk and on every replica that may be
    /// promoted.
    var safeOffset: UInt64 {
        min(member.offsetOfAllInSync, ports.disk == nil ? .max : flush.offset)
    }

    func advanceFlush(to offset: UInt64, on disk: any KeyDiskPort) {
        while flush.offset < offset {
            // `journaled` is read after `offset`, so that flushing that many bytes covers all
            // writes up to that offset.
            let requested = flush.requested ?? (store.offset, store.journaled)
            if flush.requested == nil { disk.requestFlush(through: requested.journaled) }
            flush.requested = requested
            guard disk.flushed >= requested.journaled else { return }
            let hasAdvanced = requested.offset > flush.offset
            flush = FlushProgress(offset: requested.offset)
            guard hasAdvanced else { return }
        }
    }

    // MARK: The cluster's durability

    /// A node without an option of its own flushes before it acknowledges, unless it knows that the
    /// cluster is `async`.
    func followDurability(of assignment: MemberAssignment) {
        guard let disk = ports.disk, disk.followsCluster else { return }
        let flushesFirst = assignment.settings.durability == .sync || assignment.mayBeOutdated
        if Mutant.syncWithoutFlushes.isPlanted, flushesFirst { return }
        store.beginFlushSwitch(to: flushesFirst, on: disk)
    }

    func continueFlushSwitch() {
        guard let disk = ports.disk else { return }
        store.continueFlushSwitch(on: disk)
        if !store.isSwitchingFlushes { ports.note(.statusChanged) }
    }

    // MARK: A full disk

    /// How long the disk must be full before the primary asks for a handover. If lower, a shard
    /// whose disk is full for a moment changes its primary. If higher, clients get errors for
    /// longer.
    private static var fullDiskTimeout: Duration { .seconds(2) }
    /// The minimum time between two requests for a handover, because each adds an entry to the log.
    private static var handoverInterval: Duration { .seconds(10) }

    /// A primary whose disk refuses writes asks for a handover to a replica that has room.
    func handOverIfFull(at now: Instant) {
        guard let assignment = replicator.assignment, assignment.isPrimary,
            store.disk?.admission.refusesWrites == true
        else {
            handoverDue = nil
            return
        }
        let due = handoverDue ?? now.advanced(by: Self.fullDiskTimeout)
        handoverDue = due
        let wallClock = ports.wallMilliseconds
        guard due <= now, let successor = member.successorWithRoom(at: wallClock) else { return }
        handoverDue = now.advanced(by: Self.handoverInterval)
        var generator = SplitMix64(
            seed: assignment.boot.rawValue ^ UInt64(bitPattern: now.nanoseconds))
        let request = FailoverRequest(
            shard: assignment.shard, successor: successor, mode: .graceful)
        ports.propose(
            .createJob(
                Job(
                    id: JobID(at: wallClock, using: &generator), kind: .failover(request),
                    createdAt: wallClock, createdBy: Job.Creator.fullDisk(replicator.node).text)))
    }
}
