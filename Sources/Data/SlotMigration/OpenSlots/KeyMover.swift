// Moves single keys between the primaries of an open slot (see "Migration" in
// SlotMigration/DESIGN.md). ``KeySender`` has the steps and the reason why they are safe. This file
// has the links, and follows the log.
//
// The mover does no I/O. Its owner opens and closes connections as the actions ask, passes in the
// received bytes, and sends the output of `write`.

@_spi(Mutants) package import EmberCluster
package import Keyspace
package import ShardReplication

/// Identifies a request to a ``KeyMover``, so that the answer reaches the right caller.
package typealias KeyTicket = UInt64

/// What a ``KeyMover`` asks its owner to do, in order.
package enum KeyMoverAction: Sendable {
    /// Open a connection to the node, and send what ``KeyMover/write(_:into:limit:)`` produces.
    case connect(LinkID, to: NodeID)
    /// Send these last bytes if the connection takes them at once, and close it.
    case close(LinkID, farewell: [UInt8])
    /// Propose the command to the log, and then call ``KeyMover/proposalEnded(_:at:)``.
    case propose(ClusterCommand)
    /// The answer to ``KeyMover/transfer(_:for:at:)``.
    case finish(KeyTicket, KeyTransfer.Outcome)
    /// The answer to ``KeyMover/query(about:opening:for:at:)``.
    case report(DrainReport, to: KeyTicket)
}

/// The source's link to one target.
private struct Outbound: Identifiable {
    let id: LinkID
    let peer: OpenSlotAssignment.Peer
    var link: KeyLink
    var isAccepted = false
    /// When keys of a slot were last being moved to this target.
    var usedAt: Instant
}

private struct Query {
    let ticket: KeyTicket
    let slot: HashSlot
    let opening: Revision
    let deadline: Instant
    /// Whether the slot's sender has the query. False until this node knows that the slot is open.
    var isPassedOn = false
}

/// Moves keys one by one from and to this primary, for the slots that `CLUSTER SETSLOT` has opened.
/// Owner: the data thread.
package final class KeyMover<Partitions: PartitionAccess, Log: BacklogAccess> {
    private typealias Sender = KeySender<Partitions, Log>

    private let store: ReplicatedStore<Partitions, Log>
    private let marks: MarkWriter<Partitions, Log>
    private let settings: KeyMoverSettings
    private let wallClock: () -> Int64
    /// Returns where this node may evict now, to make room for arriving keys.
    package var evictionScope: () -> EvictionScope? = { nil }
    private var assignment: MigrationAssignment?
    /// All I/O threads have seen the slots that were opened up to this revision.
    private var barrier: Revision = 0
    /// One sender for each open slot of which this node is the source, sorted by slot.
    private var senders: [Sender] = [] { didSet { hasSenders = !senders.isEmpty } }
    /// Caches `!senders.isEmpty`. The data thread checks that in every step, and each access to the
    /// generic array would cost a lookup of type metadata.
    private var hasSenders = false
    private var imports = OrderedTable<OpenSlotAssignment>()
    private var outbound = OrderedTable<Outbound>()
    private var receivers = OrderedTable<KeyReceiver>()
    /// The newest offer of each source. Older links are refused, so that their stale requests
    /// cannot run after those of the newest link.
    private var offers: [ShardID: KeyOffer] = [:]
    private var nextConnect: [ShardID: Instant] = [:]
    private var queries: [Query] = []
    /// Messages wait here while writes are paused for a restore point. Otherwise a key could arrive
    /// after the point on one shard and leave before it on the other, and a restore would lose it.
    private var inbox: [(link: LinkID, message: KeyMessage)] = []
    private var lastLink: LinkID = 0
    private var lastHeartbeat = Instant.zero
    private var actions: [KeyMoverAction] = []

    /// - Parameter wallClock: In Unix milliseconds.
    package init(
        _ store: ReplicatedStore<Partitions, Log>, marks: MarkWriter<Partitions, Log>,
        settings: KeyMoverSettings = KeyMoverSettings(), wallClock: @escaping () -> Int64
    ) {
        self.store = store
        self.marks = marks
        self.settings = settings
        self.wallClock = wallClock
    }

    /// Returns the actions since the last call. Call this after each input.
    package func takeActions() -> [KeyMoverAction] { exchange(&actions, with: []) }

    /// Whether ``tick(at:)`` has work.
    package var isBusy: Bool {
        hasSenders || !imports.elements.isEmpty || !outbound.elements.isEmpty
            || !receivers.elements.isEmpty || !queries.isEmpty
    }

    /// All open links, in both directions. Call ``write(_:into:limit:)`` for each.
    package var links: [LinkID] { outbound.map { $0.id } + receivers.map { $0.id } }

    /// Whether this link was asked for by ``KeyMoverAction/connect(_:to:)``, and is still wanted.
    package func wants(_ link: LinkID) -> Bool { outbound[link] != nil }

    // MARK: The log

    /// Applies the open slots that the log lists; nil if this node is not a primary.
    package func follow(_ assignment: MigrationAssignment?, at now: Instant) {
        let isSamePrimary =
            assignment?.shard == self.assignment?.shard
            && assignment?.since == self.assignment?.since
        if !isSamePrimary {
            assign([], isInherited: false)
            for id in links { end(id, .roleChanged, at: now) }
            barrier = 0
            offers = [:]
            nextConnect = [:]
        }
        self.assignment = assignment
        assign(assignment?.openSlots ?? [], isInherited: !isSamePrimary)
        for link in outbound {
            let peer = senders.first { $0.assignment.peer.shard == link.peer.shard }?.assignment
                .peer
            if let peer, peer != link.peer { end(link.id, .roleChanged, at: now) }
        }
        advance(at: now)
    }

    /// - Parameter isInherited: Whether a former primary may already have moved keys of new slots.
    private func assign(_ all: [OpenSlotAssignment], isInherited: Bool) {
        let all = OrderedTable(all)
        var kept: [HashSlot: Sender] = [:]
        for sender in senders {
            let old = sender.assignment
            if all[old.id]?.entry.opening == old.entry.opening {
                kept[old.id] = sender
            } else {
                sender.end()
                collect(from: sender)
            }
        }
        for old in imports where all[old.id]?.entry.opening != old.entry.opening {
            store.keyspace.setRules(nil, of: old.id)
        }
        for open in all
        where !open.isSource && imports[open.id]?.entry.opening != open.entry.opening {
            // A former primary may have given keys back already.
            let mode: OpenSlotRules.Mode = open.entry.isReturning ? .frozen : .importing
            var rules = OpenSlotRules(opening: open.entry.opening, mode: mode)
            rules.pinsAll = isInherited
            store.keyspace.setRules(rules, of: open.id)
        }
        imports = OrderedTable(all.filter { !$0.isSource })
        senders = all.filter(\.isSource).map { open in
            kept[open.id]?.follow(open)
            return kept[open.id]
                ?? Sender(
                    open, isInherited: isInherited, since: assignment?.since ?? 0, store: store,
                    marks: marks, settings: settings, wallClock: wallClock)
        }
    }

    /// Reports that all I/O threads have seen the slots that were opened up to this revision.
    package func barrierPassed(through revision: Revision, at now: Instant) {
        barrier = max(barrier, revision)
        advance(at: now)
    }

    /// Call this when the log has decided and ``follow(_:at:)`` was called with the result, or when
    /// the outcome is unknown.
    package func proposalEnded(_ command: ClusterCommand, at now: Instant) {
        guard case .closeSlot(let closing) = command else { return }
        sender(of: closing.slot, closing.opening)?.closingEnded(at: now)
    }

    // MARK: Callers

    /// Moves keys to the target of their slot. ``KeyMoverAction/finish(_:_:)`` answers.
    package func transfer(_ transfer: KeyTransfer, for ticket: KeyTicket, at now: Instant) {
        guard let sender = sender(of: transfer.slot, transfer.opening) else {
            let reason = "the slot's migration has ended, or a failover has interrupted it"
            return actions.append(.finish(ticket, .interrupted(reason)))
        }
        sender.add(transfer, for: ticket, at: now)
        advance(at: now)
    }

    /// Asks whether keys of a slot are left here. ``KeyMoverAction/report(_:to:)`` answers.
    ///
    /// - Parameter opening: 0 for a slot that is not open.
    package func query(
        about slot: HashSlot, opening: Revision, for ticket: KeyTicket, at now: Instant
    ) {
        guard opening == 0 else {
            let deadline = now.advanced(by: settings.stallTimeout)
            queries.append(
                Query(ticket: ticket, slot: slot, opening: opening, deadline: deadline))
            return advance(at: now)
        }
        guard let assignment, assignment.slots.contains(slot) else {
            return actions.append(.report(.unknown, to: ticket))
        }
        let isEmpty = store.keyspace.keyCount(in: slot) == 0
        actions.append(
            .report(isEmpty ? .drained(primarySince: assignment.since) : .hasKeys, to: ticket))
    }

    // MARK: Safety

    /// The offset up to which the mover waits for the disk and the in-sync replicas; nil if it does
    /// not wait. The owner answers with ``secured(through:at:)``.
    package var awaitedOffset: UInt64? {
        // This is a hot path. It uses closures, because a generic key path is rebuilt each time.
        guard hasSenders || !receivers.isEmpty else { return nil }
        return (senders.compactMap { $0.awaitedOffset } + receivers.compactMap { $0.awaitedOffset })
            .max()
    }

    /// The disk and all replicas in sync have the stream up to this offset. The mover may await a
    /// later one, or the same one again, afterwards.
    package func secured(through offset: UInt64, at now: Instant) {
        repeat {
            for sender in senders { sender.secured(through: offset, at: now) }
            receivers.updateAll { $0.secured(through: offset) }
            advance(at: now)
        } while senders.contains(where: { $0.awaitedOffset.map { $0 <= offset } ?? false })
    }

    // MARK: Connections

    /// A node has opened a connection to this one.
    package func accept(at now: Instant) -> LinkID {
        lastLink += 1
        receivers[lastLink] = KeyReceiver(id: lastLink, at: now)
        return lastLink
    }

    /// Processes bytes received on a link, which may be split at any point. An error ends the link.
    package func receive(_ bytes: some Collection<UInt8>, on id: LinkID, at now: Instant) {
        do throws(LinkEnd) {
            inbox += try read(bytes, on: id, at: now).map { (id, $0) }
        } catch {
            end(id, error, at: now)
        }
        advance(at: now)
    }

    /// Handles the queued messages, except during the pause for a restore point. Messages of a link
    /// that has ended meanwhile are dropped.
    private func takeInbox(at now: Instant) {
        guard !marks.isPaused else { return }
        for (id, message) in exchange(&inbox, with: []) {
            do throws(LinkEnd) {
                if outbound[id] != nil {
                    try receive(fromTarget: message, on: id, at: now)
                } else if receivers[id] != nil {
                    try receive(fromSource: message, on: id, at: now)
                }
            } catch {
                end(id, error, at: now)
            }
        }
    }

    private func read(
        _ bytes: some Collection<UInt8>, on id: LinkID, at now: Instant
    ) throws(LinkEnd) -> [KeyMessage] {
        var result = Result<[KeyMessage], LinkEnd>.success([])
        withLink(id) { link in
            do throws(LinkEnd) {
                result = .success(try link.receive(bytes, at: now))
            } catch {
                result = .failure(error)
            }
        }
        return try result.get()
    }

    private func receive(fromTarget message: KeyMessage, on id: LinkID, at now: Instant)
        throws(LinkEnd)
    {
        switch message {
        case .heartbeat: outbound.update(id) { $0.isAccepted = true }
        case .refusal(let reason): throw .refused(reason)
        case .reply(let reply, let slot, let opening, let time):
            marks.markDeparture(after: time, at: now)
            // Without a sender, the slot was closed meanwhile.
            try sender(of: slot, opening)?.receive(reply, at: now)
        case .offer, .request: throw .malformed("unexpected message from the migration target")
        }
    }

    private func receive(fromSource message: KeyMessage, on id: LinkID, at now: Instant)
        throws(LinkEnd)
    {
        switch message {
        case .heartbeat: break
        case .refusal(let reason): throw .refused(reason)
        case .offer(let offer):
            guard offer.target == assignment?.shard, offer.targetSince == assignment?.since else {
                throw .notPrimary
            }
            guard offers[offer.source].map(offer.isNewer) ?? true else {
                throw .refused("the migration source has replaced this connection with a new one")
            }
            offers[offer.source] = offer
            for other in receivers where other.offer?.source == offer.source {
                end(
                    other.id,
                    .refused(
                        "the migration source has replaced this connection with a new one"), at: now
                )
            }
            receivers.update(id) { receiver in
                receiver.offer = offer
                receiver.link.send(.heartbeat)
            }
        case .request(let request, let slot, let opening, let time):
            receivers.update(id) { $0.add(request, for: slot, opening: opening, markTime: time) }
        case .reply: throw .malformed("unexpected message from the migration source")
        }
    }

    /// The connection is closed, or could not be opened.
    package func closed(_ id: LinkID, _ reason: String, at now: Instant) {
        end(id, .disconnected(reason), at: now)
        advance(at: now)
    }

    /// Appends the next bytes to send on a link. Call it after each input and whenever the
    /// connection is writable, until it appends nothing.
    package func write(_ id: LinkID, into output: inout [UInt8], limit: Int) {
        withLink(id) { $0.write(into: &output, limit: limit) }
    }

    private func withLink(_ id: LinkID, _ body: (inout KeyLink) -> Void) {
        outbound.update(id) { body(&$0.link) }
        receivers.update(id) { body(&$0.link) }
    }

    private func end(_ id: LinkID, _ reason: LinkEnd, at now: Instant) {
        if let peer = outbound[id]?.peer {
            for sender in senders where sender.assignment.peer.shard == peer.shard {
                sender.linkEnded(reason)
            }
            nextConnect[peer.shard] =
                reason == .roleChanged ? nil : now.advanced(by: settings.retryDelay)
        } else if receivers[id] == nil {
            return
        }
        outbound[id] = nil
        receivers[id] = nil
        var last = KeyLink(at: now)
        var farewell: [UInt8] = []
        last.send(.refusal(reason.farewell))
        last.write(into: &farewell, limit: .max)
        actions.append(.close(id, farewell: farewell))
    }

    // MARK: Steps

    private func sender(of slot: HashSlot, _ opening: Revision) -> Sender? {
        senders.first { $0.assignment.id == slot && $0.assignment.entry.opening == opening }
    }

    /// Does the work that is due. Call this to retry after ``MarkWriter`` has postponed a
    /// timestamp.
    package func advance(at now: Instant) {
        takeInbox(at: now)
        for index in queries.indices where !queries[index].isPassedOn {
            let query = queries[index]
            guard let sender = sender(of: query.slot, query.opening) else { continue }
            queries[index].isPassedOn = true
            sender.query(for: query.ticket)
        }
        for sender in senders { advance(sender, at: now) }
        for id in receivers.map(\.id) { advanceReceiver(id, at: now) }
    }

    private func advance(_ sender: Sender, at now: Instant) {
        let entry = sender.assignment.entry
        let id = link(to: sender.assignment.peer, at: now)
        var isBehindBarrier = entry.opening <= barrier
        if Mutant.openedWithoutBarrier.isPlanted { isBehindBarrier = true }
        sender.advance(
            isLinked: id.flatMap { outbound[$0]?.isAccepted } ?? false,
            isBehindBarrier: isBehindBarrier, at: now)
        for request in sender.takeRequests() {
            guard let id else { preconditionFailure("a request for \(entry.slot) without a link") }
            withLink(id) { $0.send(request) }
        }
        collect(from: sender)
    }

    private func collect(from sender: Sender) {
        for action in sender.takeActions() {
            if case .report(_, let ticket) = action { queries.removeAll { $0.ticket == ticket } }
            actions.append(action)
        }
    }

    private func advanceReceiver(_ id: LinkID, at now: Instant) {
        let imports = imports
        let barrier = barrier
        var failure: LinkEnd?
        receivers.update(id) { receiver in
            do throws(LinkEnd) {
                try receiver.advance(
                    { imports[$0].flatMap { $0.entry.opening <= barrier ? $0 : nil } }, in: store,
                    marks: marks, settings: settings, wallClock: wallClock,
                    evictionScope: evictionScope, at: now)
            } catch {
                failure = error
            }
        }
        if let failure { end(id, failure, at: now) }
    }

    /// Opens a link if there is none, unless the last one has just failed.
    private func link(to peer: OpenSlotAssignment.Peer, at now: Instant) -> LinkID? {
        if let id = outbound.first(where: { $0.peer == peer })?.id {
            outbound.update(id) { $0.usedAt = now }
            return id
        }
        guard let assignment, nextConnect[peer.shard] ?? .zero <= now else { return nil }
        lastLink += 1
        var link = KeyLink(at: now)
        link.send(
            .offer(
                KeyOffer(
                    source: assignment.shard, sourceSince: assignment.since, target: peer.shard,
                    targetSince: peer.since, number: UInt64(lastLink))))
        outbound[lastLink] = Outbound(id: lastLink, peer: peer, link: link, usedAt: now)
        actions.append(.connect(lastLink, to: peer.node))
        return lastLink
    }

    // MARK: Time

    /// Call this about ten times a second while ``isBusy``.
    package func tick(at now: Instant) {
        for sender in senders { sender.tick(at: now) }
        for open in imports {
            store.keyspace.updateRules(of: open.id) {
                $0.checkPins(timeout: settings.stallTimeout, at: now)
            }
        }
        advance(at: now)
        for query in queries where query.deadline <= now {
            sender(of: query.slot, query.opening)?.withdraw(query.ticket)
            actions.append(.report(.unknown, to: query.ticket))
        }
        queries.removeAll { $0.deadline <= now }
        for id in outbound.filter({ $0.usedAt.duration(to: now) > settings.idleTimeout }).map(\.id)
        {
            end(id, .disconnected("the slot migration connection was idle for too long"), at: now)
        }
        let heard =
            outbound.map { ($0.id, $0.link.heard) } + receivers.map { ($0.id, $0.link.heard) }
        for (id, time) in heard where time.duration(to: now) > settings.silenceTimeout {
            end(id, .silent(settings.silenceTimeout), at: now)
        }
        guard lastHeartbeat.duration(to: now) >= settings.heartbeatInterval else { return }
        lastHeartbeat = now
        outbound.updateAll { $0.link.send(.heartbeat) }
        receivers.updateAll { if $0.offer != nil { $0.link.send(.heartbeat) } }
    }

    /// Stops the process if the mover contradicts itself.
    package func checkInvariants() {
        for sender in senders {
            precondition(imports[sender.assignment.id] == nil, "a slot is open in both directions")
            sender.checkInvariants()
        }
        let sources = receivers.compactMap { $0.offer?.source }
        precondition(Set(sources).count == sources.count, "a source has two links")
        precondition(
            Set(outbound.map(\.peer.shard)).count == outbound.count, "a target has two links")
    }
}
