// The replication of one node: it leads its shard or follows the shard's primary, as the log says.
//
// The replicator does no I/O. Its owner opens and closes connections as the actions ask, passes in
// the received bytes, and sends the output of `write` as fast as the connection accepts it.

@_spi(Mutants) package import EmberCluster
package import Keyspace

/// The role of a node in its shard, according to the Raft log.
package struct ReplicationAssignment: Hashable, Sendable {
    package enum Role: Hashable, Sendable {
        /// - isFollowed: Whether the shard has replicas.
        case primary(isFollowed: Bool)
        case replica(of: NodeID)
    }

    package let role: Role
    package let shard: ShardID
    /// Revision at which the shard got its primary.
    package let since: Revision
    /// Identifies this node's process to the others. It changes if the node is readmitted.
    package let boot: Boot
    package let keyspace: KeyspaceKind

    package init(
        _ role: Role, of shard: ShardID, since: Revision, as boot: Boot,
        in keyspace: KeyspaceKind = .slots
    ) {
        self.keyspace = keyspace
        self.role = role
        self.shard = shard
        self.since = since
        self.boot = boot
    }

    package var isPrimary: Bool { if case .primary = role { true } else { false } }
}

package enum ReplicatorAction: Hashable, Sendable {
    /// Open a connection. ``Replicator/write(_:into:limit:at:)`` has its first bytes.
    case connect(LinkID, to: NodeID)
    /// Send these last bytes if the connection takes them at once, and close it.
    case close(LinkID, farewell: [UInt8])
}

/// A record of why a link has ended, shown to operators.
package struct EndedLink: Hashable, Sendable {
    /// The other end; nil when it has not said who it is.
    package let node: NodeID?
    package let end: LinkEnd
    package let time: Instant
}

/// The state machine for one node's replication links, as a primary or as a replica.
///
/// Owner: the data thread. Call ``takeActions()`` after each input.
package final class Replicator<Partitions: PartitionAccess, Log: BacklogAccess> {
    package let store: ReplicatedStore<Partitions, Log>
    package let node: NodeID
    /// Identifies this node's process, as of its latest role.
    package var boot: Boot { store.boot }
    package let settings: ReplicationSettings
    /// This node's role in its shard; nil until the log has given this process a role.
    package private(set) var assignment: ReplicationAssignment?
    /// The links to replicas. They are few, so a linear search is fast.
    package internal(set) var replicas: [PrimaryLink] = []
    /// The link to the primary; nil on a primary, and between two attempts.
    package internal(set) var primary: ReplicaLink?
    /// When the store last had everything that its primary had; nil: never.
    package private(set) var caughtUpAt: Instant?
    /// The last end of the primary's stream that is known.
    package private(set) var primaryOffset: UInt64 = 0
    package internal(set) var clock = OffsetClock()
    package private(set) var totals = ReplicationTotals()
    /// The last 16 links that have ended, the newest last.
    package private(set) var ended: [EndedLink] = []
    /// Whether this replica was refused with ``LinkEnd/primaryLostKeys``, and not accepted since.
    package private(set) var hasPrimaryLostKeys = false
    /// The revision at which this process became the primary with files that may lack acknowledged
    /// writes; nil if it never did.
    package private(set) var uncleanSince: Revision?
    /// A comparison of the stores that is under way, or the last one.
    package var verification: Verification?
    /// For the shard's former primaries, the position beyond which they acknowledged no write. A
    /// copy replaces later writes without setting them aside.
    package var acknowledgedEnds: [StreamPosition] = []
    /// Whether clients are waiting for replicas to acknowledge their writes.
    package var hasWaitingWrites = false

    private static var endedLimit: Int { 16 }

    private var actions: [ReplicatorAction] = []
    private var lastLink: LinkID = 0
    private var backoff = LinkBackoff()
    private var nextAttempt = Instant.zero
    var ticks = TickHistory()
    private struct Pause {
        /// The offset up to which the replica still accepts writes; 0 if the primary has named
        /// none.
        let target: UInt64
        /// Without a target, effects that are in flight are accepted until this time.
        var drainEnd: Instant
        /// The latest time to which ``drainEnd`` is extended while effects keep arriving.
        var drainEndMax: Instant
        /// Whether effects have arrived since ``drainEnd`` was set.
        var hasProgress = false
        let end: Instant
    }

    /// Set while the leader compares the members of the shard, to choose a primary.
    private var pause: Pause?

    package init(
        _ store: ReplicatedStore<Partitions, Log>, node: NodeID, boot: Boot,
        settings: ReplicationSettings = ReplicationSettings()
    ) {
        self.store = store
        self.node = node
        self.settings = settings
        store.boot = boot
    }

    /// Returns the actions since the last call. Call this after each input.
    package func takeActions() -> [ReplicatorAction] { exchange(&actions, with: []) }

    // MARK: The log

    /// Takes a new role in the shard, and closes all replication links.
    package func follow(_ assignment: ReplicationAssignment, at now: Instant) {
        if assignment.isPrimary || assignment.shard != self.assignment?.shard {
            hasPrimaryLostKeys = false
        }
        self.assignment = assignment
        ticks.restOffset = nil
        store.boot = assignment.boot
        store.keyspaceKind = assignment.keyspace
        // Close the links first, so that they carry no writes that were made in the new role.
        endAll(.roleChanged, at: now)
        backoff = LinkBackoff()
        nextAttempt = now
        pause = nil
        switch assignment.role {
        case .primary(let isFollowed):
            let history = History(shard: assignment.shard, since: assignment.since, boot: boot)
            let found = store.completeData(of: assignment.shard)
            if found?.isRecovered == true, found?.keptBoot == Boot.none {
                uncleanSince = assignment.since
            }
            store.lead(history, isFollowed: isFollowed)
        case .replica:
            store.follow(primaryOf: assignment.shard)
            connect(at: now)
        }
    }

    private func endAll(_ reason: LinkEnd, at now: Instant) {
        for link in replicas { end(link.id, reason, at: now) }
        if let primary { end(primary.id, reason, at: now) }
    }

    private func connect(at now: Instant) {
        guard let assignment, case .replica(let target) = assignment.role, primary == nil,
            pause == nil, !store.areKeysBusy
        else { return }
        store.abandonCopy(in: assignment.shard)
        guard now >= nextAttempt else { return }
        // Do not connect while the disk is stalled. The request is sent only when the disk has the
        // journal, so the primary would wait for it in vain.
        if store.disk?.admission.isStalled == true {
            return noteFullDisk(linkingTo: target, at: now)
        }
        let request = ReplicaRequest(
            node: node, boot: boot, shard: assignment.shard, since: assignment.since,
            position: store.positionToContinue(in: assignment.shard), keyspace: assignment.keyspace)
        lastLink += 1
        primary = ReplicaLink(
            id: lastLink, to: target, asking: request, keptThrough: store.journaled, at: now)
        primary?.acknowledgedEnds = acknowledgedEnds
        actions.append(.connect(lastLink, to: target))
    }

    /// Records a full disk as the reason for the missing link, unless it is the latest reason.
    private func noteFullDisk(linkingTo target: NodeID, at now: Instant) {
        if case .diskFull? = ended.last?.end { return }
        note(
            EndedLink(
                node: target, end: .diskFull(waiting: store.waitingByteCount), time: now))
    }

    // MARK: Quiescing

    /// Pauses replication for a failover. A replica accepts effects up to `target` and no more,
    /// until the leader ends the pause or has been silent for ``ReplicationSettings/pauseLimit``.
    ///
    /// - Parameter target: Zero if the primary did not say where its stream ends. The last effects
    ///   of a process that has died are still on their way then, and the connection ends behind
    ///   them. Call ``endTaking(at:)`` again at ``drainEnd``.
    package func quiesce(at target: UInt64 = 0, now: Instant) {
        pause = Pause(
            target: target, drainEnd: pause?.drainEnd ?? now.advanced(by: settings.drainLimit),
            drainEndMax: pause?.drainEndMax ?? now.advanced(by: settings.drainLimitMax),
            hasProgress: pause?.hasProgress ?? false, end: now.advanced(by: settings.pauseLimit))
        // An I/O thread may still be executing a batch of commands. Refuse writes from now on, so
        // that no write follows the offset that is reported to the leader.
        if case .primary? = assignment?.role { store.keyspace.take(.quiesced) }
        endTaking(at: now)
    }

    /// Whether the next primary is being chosen. Meanwhile, the effects that the old primary has
    /// already sent must still be read.
    package var isPaused: Bool { pause != nil }

    /// Until when a paused replica waits for more effects of a primary that named no target.
    package var drainEnd: Instant? { pause?.target == 0 && primary != nil ? pause?.drainEnd : nil }

    /// Gives a paused replica more time to read the old primary's last writes, because some were
    /// still unread at ``drainEnd``. The time since then does not count against the limit.
    package func noteUnreadInput(at now: Instant) {
        guard var moved = pause else { return }
        moved.drainEndMax = moved.drainEndMax.advanced(by: moved.drainEnd.duration(to: now))
        moved.drainEnd = now
        moved.hasProgress = true
        pause = moved
    }

    /// Whether this replica declines a handover because its disk would refuse clients' writes. Only
    /// a handover has a target offset. In other failovers, keeping the keys matters more than free
    /// disk space.
    package var declinesHandover: Bool {
        pause?.target ?? 0 > 0 && assignment?.isPrimary == false && !store.hasRoom
    }

    /// Whether replication is paused for a failover, and no more writes can arrive.
    package var isQuiesced: Bool {
        if Mutant.reportedDataMoves.isPlanted { return isPaused }
        return isPaused && primary == nil
    }

    /// During a failover, closes the link to the old primary once its last writes have arrived, or
    /// the time to wait for them is over.
    package func endTaking(at now: Instant) {
        if let pause, pause.hasProgress, pause.drainEnd <= now {
            self.pause?.drainEnd = min(pause.drainEndMax, now.advanced(by: settings.drainLimit))
            self.pause?.hasProgress = false
        }
        guard let pause, let link = primary, !store.areKeysBusy else { return }
        var isDone = pause.target == 0 ? pause.drainEnd <= now : store.offset >= pause.target
        if Mutant.lastEffectsUnread.isPlanted, pause.target == 0 { isDone = true }
        let mayGain = pause.target == 0 ? link.mayBringEffects : link.phase == .following
        guard isDone || !mayGain else { return }
        end(link.id, .roleChanged, at: now)
    }

    /// Ends a pause: a primary takes writes again, and a replica reconnects at once.
    package func resume(at now: Instant) {
        guard pause != nil else { return }
        pause = nil
        nextAttempt = now
        if case .primary? = assignment?.role { store.keyspace.take(.primary) }
        connect(at: now)
    }

    // MARK: Connections

    /// A node has opened a connection to this one.
    package func accept(at now: Instant) -> LinkID {
        lastLink += 1
        replicas.append(PrimaryLink(id: lastLink, at: now))
        return lastLink
    }

    /// Processes bytes received on a link, which may be split at any point. An error ends the link;
    /// see ``ended``.
    package func receive(_ bytes: ArraySlice<UInt8>, on id: LinkID, at now: Instant) {
        do throws(LinkEnd) {
            if primary?.id == id {
                // After such a long gap, this process has probably been suspended. Heartbeats that
                // were buffered meanwhile would make its data seem up to date.
                if let heard = primary?.heard, heard.duration(to: now) > settings.silenceLimit {
                    throw .silent(settings.silenceLimit)
                }
                recallAcknowledgements()
                let givenUp = primary?.givenUp ?? 0
                defer { totals.givenUpBytes += (primary?.givenUp ?? givenUp) - givenUp }
                let offset = store.offset
                primary?.acceptsCopy = pause == nil
                try primary?.receive(bytes, into: store, at: now)
                if primary?.phase != .asking { hasPrimaryLostKeys = false }
                if primary?.phase == .following { backoff = LinkBackoff() }
                caughtUpAt = primary?.caughtUpAt ?? caughtUpAt
                primaryOffset = primary?.primaryOffset ?? primaryOffset
                // Socket buffers may still hold megabytes from a dead primary. `now` was read
                // before these effects were executed, so only note the progress here, and extend
                // the drain at the next call of `endTaking`.
                if pause?.target == 0, store.offset != offset || primary?.isWithinUnit == true {
                    pause?.hasProgress = true
                } else {
                    endTaking(at: now)
                }
            } else if let index = replicas.firstIndex(where: { $0.id == id }) {
                // The replica may acknowledge bytes that an I/O thread has sent, so update `sent`
                // first.
                if let sent = store.log.fedOffset(of: id) { replicas[index].output.sent = sent }
                let wasKnown = replicas[index].replica != nil
                let wasCopying = replicas[index].isFullSync && !replicas[index].isComplete
                try replicas[index].receive(bytes, for: store, at: now)
                if wasCopying, replicas[index].isComplete {
                    totals.fullTime += replicas[index].since.duration(to: now)
                }
                if !replicas[index].digests.isEmpty { continueVerification(at: now) }
                // This may remove an older link. The index is not valid after that.
                if !wasKnown { noteSynchronisation(on: replicas[index]) }
            }
        } catch {
            end(id, error, at: now)
        }
    }

    private func noteSynchronisation(on new: PrimaryLink) {
        guard let replica = new.replica else { return }
        if new.isFullSync { totals.fullCount += 1 } else { totals.partialCount += 1 }
        // Keep only the replica's most recently accepted link. An older connection may not have
        // been noticed as broken yet, and its request may even arrive last.
        for link in replicas.filter({ $0.replica?.node == replica.node }).dropLast() {
            end(
                link.id,
                .disconnected("the replica has replaced this connection with a new one"),
                at: link.heard)
        }
    }

    /// The connection is closed, or could not be opened.
    package func closed(_ id: LinkID, _ reason: String, at now: Instant) {
        end(id, .disconnected(reason), at: now)
    }

    /// Appends the next bytes to send on a link. Call it whenever the connection is writable, until
    /// it appends nothing. Call it again after each input, and when the backlog wakes its reader.
    package func write(
        _ id: LinkID, into output: inout [UInt8], limit: Int, at now: Instant
    ) {
        if primary?.id == id {
            recallAcknowledgements()
            output += primary?.takeOutput(kept: store.kept) ?? []
        } else if let index = replicas.firstIndex(where: { $0.id == id && !$0.isLent }) {
            do throws(LinkEnd) {
                try replicas[index].write(
                    into: &output, limit: limit, from: store, wantsAnswer: hasWaitingWrites)
            } catch {
                end(id, error, at: now)
            }
        }
    }

    /// Call this when the disk may have persisted more writes. A replica then acknowledges them if
    /// its primary is waiting.
    package func diskHasMore(at now: Instant) {
        recallAcknowledgements()
        primary?.answer(store, at: now)
    }

    private func end(_ id: LinkID, _ reason: LinkEnd, at now: Instant) {
        var farewell: [UInt8] = []
        if let link = primary, link.id == id {
            if reason == .primaryLostKeys { hasPrimaryLostKeys = true }
            if reason != .roleChanged { planRetry(after: link, at: now) }
            recallAcknowledgements()
            primary = nil
            note(EndedLink(node: link.primary, end: reason, time: now))
        } else if let index = replicas.firstIndex(where: { $0.id == id }) {
            let link = replicas.remove(at: index)
            if link.isLent { store.log.withFeeds { $0.remove(id) } }
            farewell.add(.refusal(LinkRefusal(reason, at: store.log.withBacklog { $0.level })))
            if link.isFullSync, !link.isComplete { totals.failedCount += 1 }
            if let node = link.replica?.node { verification?.lose(node, reason) }
            note(EndedLink(node: link.replica?.node, end: reason, time: now))
        } else {
            return
        }
        actions.append(.close(id, farewell: farewell))
    }

    private func planRetry(after link: ReplicaLink, at now: Instant) {
        let delay = backoff.linkFailed(duringCopy: link.phase == .copying, settings: settings)
        nextAttempt = now.advanced(by: delay)
    }

    private func note(_ link: EndedLink) {
        ended.append(link)
        ended.removeFirst(max(0, ended.count - Self.endedLimit))
    }

    // MARK: Time

    /// Call this when ``nextTick(after:)`` says so, and write to the links then.
    package func tick(at now: Instant) {
        excuseReplicas(at: now)
        clock.note(store.log.effectsEnd, at: now)
        if let pause, pause.end <= now, !store.areKeysBusy { resume(at: now) }
        endTaking(at: now)
        if let link = primary, !store.areKeysBusy,
            link.heard.duration(to: now) > settings.silenceLimit
        {
            // Nothing is read from the primary while too much waits for the disk.
            let reason: LinkEnd =
                store.isCongested
                ? .diskFull(waiting: store.waitingByteCount) : .silent(settings.silenceLimit)
            end(link.id, reason, at: now)
        }
        for link in replicas where link.heard.duration(to: now) > settings.silenceLimit {
            end(link.id, .silent(settings.silenceLimit), at: now)
        }
        for index in replicas.indices { replicas[index].spill(from: store) }
        withLinks { for index in $0.indices { $0[index].output.isHeartbeatDue = true } }
        recallAcknowledgements()
        primary?.acknowledge(store, every: settings.heartbeatInterval, at: now)
        verification?.loseSilent(at: now)
        continueDigests(at: now)
        connect(at: now)
    }

    /// Asks all replicas how far they are, because a client waits for that.
    package func askReplicas() {
        withLinks { for index in $0.indices { $0[index].output.isAsking = true } }
    }

    /// Asks the replicas to flush the stream at least up to this offset.
    package func askReplicasToFlush(through offset: UInt64) {
        withLinks { links in
            let end = store.offset
            for index in links.indices { links[index].askForFlush(through: offset, end: end) }
        }
    }

    /// Reports that `byteCount` bytes of the journal are flushed to the device. The primary may be
    /// waiting for that.
    package func noteFlushed(_ byteCount: UInt64) { primary?.noteFlushed(byteCount) }

    // MARK: Invariants

    /// Stops the process if the links do not fit the role or the stream.
    package func checkInvariants() {
        store.checkInvariants()
        let isPrimary = assignment?.isPrimary == true
        precondition(isPrimary || replicas.isEmpty, "replicas follow a node that is no primary")
        precondition(!isPrimary || store.histories != nil, "a primary has no history")
        if let primary {
            precondition(
                assignment?.role == .replica(of: primary.primary), "a link to a former primary")
            precondition(
                primary.phase != .following || store.histories != nil, "a part of a copy follows")
        }
        checkRest()
        let nodes = replicas.compactMap { $0.replica?.node }
        precondition(Set(nodes).count == nodes.count, "a replica has two links")
        for link in replicas {
            link.checkInvariants(end: store.offset)
            let isFed = store.log.fedOffset(of: link.id) != nil
            precondition(link.isLent == isFed, "link \(link.id) does not know who has it")
        }
    }
}
