// Reads from and writes to links, which are the connections that carry replication and migration
// data between two nodes.

import ClusterService
import DataPath
@_spi(Mutants) package import EmberCluster
import ShardReplication
import SlotMigration

extension DataDriver {
    /// The most chunks that are written to one link in a row. The kernel may accept data without
    /// end, and other links and tasks must have their turn.
    private static var chunkLimit: Int { 4 }
    /// The pause after `chunkLimit` chunks. It is long enough for an event loop to poll its
    /// sockets.
    static var yieldTime: Duration { .microseconds(100) }

    /// How many bytes of a bulk copy of keys are produced before the thread yields the processor:
    /// about 0.2 ms of work. A client that needs the same processor would otherwise wait for a time
    /// slice of the kernel, 3 ms.
    private var copyStepByteCount: Int { min(chunkByteCount, 16 << 10) }

    // MARK: Events

    /// Accepts a connection that another node has opened.
    ///
    /// - Returns: The new link; nil if the connection must be closed. That happens when a replica
    ///   learns of its role before this node does, and the replica then retries.
    package func accept(_ kind: DataLink.Kind, at now: Instant) -> DataLink? {
        switch kind {
        case .replication:
            guard case .primary(isFollowed: true)? = replicator.assignment?.role else { return nil }
            return DataLink(kind, replicator.accept(at: now))
        case .migration:
            defer { step(at: now) }
            return DataLink(kind, mover.accept(at: now))
        case .keys:
            defer { step(at: now) }
            return DataLink(kind, keyMover.accept(at: now))
        }
    }

    /// Whether the driver still needs a connection that it asked to open earlier.
    package func wants(_ link: DataLink) -> Bool {
        switch link.kind {
        case .replication: link.id == replicator.primary?.id
        case .migration: link.id == mover.sender?.id
        case .keys: keyMover.wants(link.id)
        }
    }

    /// After its primary has died, a replica reads the rest of the connection until a deadline.
    /// This extends that deadline while input is still unread. Otherwise, after a stall or a slow
    /// script, writes that arrived in time would be dropped.
    func prolongDrain(at now: Instant) {
        guard let end = replicator.drainEnd, end <= now, let id = replicator.primary?.id,
            postponed.byteCount > 0 || ports.hasInput(DataLink(.replication, id))
        else { return }
        replicator.noteUnreadInput(at: now)
    }

    /// Handles bytes received on a link. They need not end at a message boundary.
    package func receive(_ bytes: [UInt8], on link: DataLink, at now: Instant) {
        takeInput(at: now) {
            guard store.areKeysBusy, needsKeys(link) else {
                return take(bytes, on: link, heardAt: now, at: now)
            }
            postponed.byteCount += bytes.count
            if !postponed.hasRoom { ports.setReading(false, on: link) }
            postponed.inputs.append { [unowned self] later in
                guard !isStopped else { return }
                ports.setReading(true, on: link)
                take(bytes, on: link, heardAt: now, at: later)
            }
        }
    }

    private func take(_ bytes: [UInt8], on link: DataLink, heardAt heard: Instant, at now: Instant)
    {
        switch link.kind {
        case .replication:
            var rest = bytes[...]
            while replicator.primary?.phase == .copying, rest.count > copyStepByteCount {
                replicator.receive(rest.prefix(copyStepByteCount), on: link.id, at: heard)
                rest = rest.dropFirst(copyStepByteCount)
                ports.giveWay()
            }
            replicator.receive(rest, on: link.id, at: heard)
            admitReplicas(at: now)
            // A resting replica needs no timer of its own while the heartbeats come.
            if replicator.isPrimaryResting {
                timers.postpone(.tick)
                tick(at: now)
            }
            return step(at: now, mayDeferCommit: replicator.assignment?.isPrimary == true)
        case .migration:
            // A new shard should write its first timestamp for point-in-time recovery while it is
            // still empty, so before any migrated keys arrive.
            writeMark(at: now)
            mover.receive(bytes, on: link.id, at: now)
        case .keys: keyMover.receive(bytes, on: link.id, at: now)
        }
        step(at: now)
    }

    /// Reports that the connection has been opened, or can accept more bytes.
    package func becameWritable(_ link: DataLink, at now: Instant) {
        // If `step` is running, one of its own writes has caused this event, and it will check the
        // connection again by itself.
        if !isStepping { step(at: now) }
    }

    /// Handles a connection that was closed, or could not be opened.
    package func closed(_ link: DataLink, _ reason: String, at now: Instant) {
        guard needsKeys(link) else { return takeInput(at: now) { end(link, reason, at: now) } }
        takeInputOnKeys(at: now) { [unowned self] in end(link, reason, at: $0) }
    }

    private func end(_ link: DataLink, _ reason: String, at now: Instant) {
        switch link.kind {
        case .replication:
            member.closed(link.id, reason, at: now)
            linksChanged(at: now)
        case .migration: mover.closed(link.id, reason, at: now)
        case .keys: keyMover.closed(link.id, reason, at: now)
        }
        step(at: now)
    }

    // MARK: Writing

    /// Writes to the replicas that are behind or in a full sync. A link that has caught up is lent
    /// to the I/O threads, which then write to it directly.
    ///
    /// - Parameter isCommitDeferred: Whether the lent links get the latest writes with their group.
    func writeToReplicas(at now: Instant, isCommitDeferred: Bool) {
        guard !replicator.replicas.isEmpty else { return }
        replicator.hasWaitingWrites = areReplicasAwaited
        if !isCommitDeferred { feedReplicas() }
        for id in replicator.replicas.compactMap({ $0.isLent ? nil : $0.id }) {
            let link = DataLink(.replication, id)
            write(to: link, at: now)
            guard hasCaughtUp(id), let outlet = ports.lend(link) else { continue }
            if Mutant.fullLinkNeverFed.isPlanted, id == lastFullLink { continue }
            replicator.lend(id, through: outlet)
            feedReplicas()
        }
    }

    /// Whether a step may leave the latest writes to the next flush. Only clients' writes wait for
    /// their group: callers and migrations do not, nor does a new request to the replicas.
    func defersCommit() -> Bool {
        waiters.isEmpty && !mover.isBusy && !keyMover.isBusy
            && replicator.hasWaitingWrites == areReplicasAwaited && replies.effects.defersCommit()
    }

    /// Whether the link is at most one chunk behind. Requiring no lag at all would never succeed
    /// under load, because clients have always added a little since the last write.
    private func hasCaughtUp(_ id: LinkID) -> Bool {
        replicator.replicas.contains {
            $0.id == id && $0.phase == .following && store.offset - $0.sent <= chunkByteCount
        }
    }

    /// Sends new writes on the replica connections that are lent to the I/O threads, and takes back
    /// those whose buffers are full. The driver asks to be woken after a quarter of the flow
    /// control window, so that it raises the write limit long before clients reach it.
    ///
    /// During a rest it asks to be woken by the next write. A write that has come before this
    /// request is seen at the end of the step, when the timers are set.
    private func feedReplicas() {
        let byteCount = replicator.isResting ? 1 : max(1, flow.replicas.windowByteCount / 4)
        for id in replicator.feed(wakingAfter: byteCount) {
            if Mutant.fullLinkNeverFed.isPlanted { lastFullLink = id }
            ports.takeBack(DataLink(.replication, id))
            // The connection may have accepted the remaining bytes by now. It then reports no
            // event, so another step is needed.
            isStepDue = true
        }
    }

    /// Writes to the link to the primary, and stops reading from it while this replica's disk is
    /// congested.
    func writeToPrimary(at now: Instant) {
        guard let link = replicator.primary.map({ DataLink(.replication, $0.id) }) else { return }
        // A replica that has no usable data and is asking for a full sync never rewrites its files,
        // so only that sync can free its disk. It must keep reading even if the disk is congested.
        let needsCopy = store.histories == nil && replicator.primary?.phase == .asking
        let hasRoom = replicator.isPaused || needsCopy || !store.isCongested
        ports.setReading(hasRoom && postponed.hasRoom, on: link)
        replicator.diskHasMore(at: now)
        ports.takeBack(link)
        write(to: link, at: now)
        replicator.delegateAcknowledgements { ports.lend(link) }
    }

    func writeToMigrations(at now: Instant) {
        if let id = mover.sender?.id { write(to: DataLink(.migration, id), at: now) }
        for id in mover.receivers.map(\.id) { write(to: DataLink(.migration, id), at: now) }
        for id in keyMover.links { write(to: DataLink(.keys, id), at: now) }
    }

    /// Applies back pressure: clients wait while links have too much to send. Incoming migrations
    /// are throttled too, but only by the replicas. If outgoing migrations throttled them, two
    /// shards that exchange slots would wait for each other.
    func limitWriters(at now: Instant) {
        let end = store.offset
        if let offset = replicator.restOffset { flow.replicas.noteRest(at: offset, until: now) }
        let replicas = flow.replicas.limits(
            for: member.readers, end: end, delayLimit: member.delayLimit, at: now)
        for id in mover.receivers.map(\.id) {
            ports.setReading(
                end < replicas.writeLimit && postponed.hasRoom, on: DataLink(.migration, id))
        }
        let sender = mover.sender.flatMap {
            $0.isComplete ? nil : FlowControl.Reader(sent: $0.sent)
        }
        var limits = replicas.combined(
            with: flow.migration.limits(for: sender.map { [$0] } ?? [], end: end, at: now))
        if marks.isPaused { limits.writeLimit = 0 }
        guard limits != flowLimits else { return }
        flowLimits = limits
        store.log.withBacklog { $0.retainedFrom = limits.retainedFrom }
        replies.effects.limitWrites(to: limits.writeLimit)
    }

    /// Writes as much as the connection takes.
    private func write(to link: DataLink, at now: Instant) {
        guard !yielding.contains(link) else { return }
        for _ in 0..<Self.chunkLimit {
            guard ports.isWritable(link) else { return }
            chunk.removeAll(keepingCapacity: true)
            switch link.kind {
            case .replication: fillChunk(for: link.id, at: now)
            case .migration: mover.write(link.id, into: &chunk, limit: chunkByteCount, at: now)
            case .keys: keyMover.write(link.id, into: &chunk, limit: chunkByteCount)
            }
            guard !chunk.isEmpty else { return }
            ports.send(chunk, on: link)
        }
        yielding.append(link)
        timers.set(.step, to: now.advanced(by: Self.yieldTime))
    }

    private func fillChunk(for id: LinkID, at now: Instant) {
        while chunk.count < chunkByteCount {
            let isCopying = replicator.replicas.contains { $0.id == id && $0.phase != .following }
            let limit = isCopying ? chunk.count + copyStepByteCount : chunkByteCount
            replicator.write(id, into: &chunk, limit: limit, at: now)
            guard isCopying, chunk.count >= limit else { return }
            ports.giveWay()
        }
    }
}

extension SlotSender {
    /// Whether the source has sent all data of the migrating slots. It may then have nothing more
    /// to read until the Raft log has decided the cutover.
    fileprivate var isComplete: Bool { if case .complete = phase { true } else { false } }
}
