@_spi(Mutants) import EmberCluster
import Keyspace
import ShardReplication

/// The target's end of a link: executes the requests of one source.
struct KeyReceiver: Identifiable, Sendable {
    /// A request that is not executed yet. The source sends one at a time for each slot.
    private struct Pending: Identifiable, Sendable {
        let id: HashSlot
        let opening: Revision
        let request: KeyRequest
        let markTime: Int64?
    }

    let id: LinkID
    var link: KeyLink
    /// Nil until the source has said who it is.
    var offer: KeyOffer?
    /// Requests that wait until this node learns from the Raft log that their slot is open.
    private var pending = OrderedTable<Pending>()
    /// Replies that are sent once the disk and the in-sync replicas have the stream up to `offset`.
    private var held: [(offset: UInt64, message: KeyMessage)] = []
    /// Replies about stored keys. They wait until an archive timestamp is written after those keys.
    private var unmarked: [(reply: KeyReply, slot: HashSlot, opening: Revision)] = []

    init(id: LinkID, at now: Instant) {
        self.id = id
        link = KeyLink(at: now)
    }

    mutating func add(
        _ request: KeyRequest, for slot: HashSlot, opening: Revision, markTime: Int64?
    ) {
        pending[slot] = Pending(id: slot, opening: opening, request: request, markTime: markTime)
    }

    var awaitedOffset: UInt64? { held.map(\.offset).max() }

    mutating func secured(through offset: UInt64) {
        for reply in held where reply.offset <= offset { link.send(reply.message) }
        held.removeAll { $0.offset <= offset }
    }

    /// Executes the requests for slots that are ready.
    ///
    /// - Parameters:
    ///   - imports: Returns an open slot of this target, if all I/O threads have seen its opening.
    ///   - wallClock: In Unix milliseconds.
    mutating func advance<Partitions, Log>(
        _ imports: (HashSlot) -> OpenSlotAssignment?, in store: ReplicatedStore<Partitions, Log>,
        marks: MarkWriter<Partitions, Log>, settings: KeyMoverSettings, wallClock: () -> Int64,
        evictionScope: () -> EvictionScope?, at now: Instant
    ) throws(LinkEnd) {
        guard let offer else { return }
        markArrivals(in: store, by: marks, at: now)
        for entry in pending {
            guard let open = imports(entry.id), open.entry.opening == entry.opening,
                open.peer.shard == offer.source, open.peer.since >= offer.sourceSince,
                store.keyspace.leads(entry.id)
            else { continue }
            // Keys wait for a rewrite that is about to free space, as the writes of clients do.
            if case .store(let keys, _) = entry.request, store.awaitsRewrite(for: keys) { continue }
            // Refuse a former primary of the source. Its successor decides which keys are
            // duplicates.
            guard open.peer.since == offer.sourceSince else {
                throw .refused("the primary of the source shard has changed")
            }
            pending[entry.id] = nil
            marks.markDeparture(after: entry.markTime, at: now)
            let result = try execute(
                entry, in: store, settings: settings, now: wallClock(), scope: evictionScope())
            guard let reply = result else { continue }
            let message = KeyMessage.reply(reply, entry.id, opening: entry.opening)
            var isImmediate = entry.request == .discard([]) || reply.isRefusal
            if Mutant.replyBeforeSecured.isPlanted { isImmediate = true }
            if isImmediate {
                link.send(message)
            } else if case .stored = reply {
                unmarked.append((reply, entry.id, entry.opening))
                markArrivals(in: store, by: marks, at: now)
            } else {
                held.append((store.offset, message))
            }
        }
    }

    /// Writes an archive timestamp after the stored keys. Their replies are then held until the
    /// disk and the in-sync replicas have both.
    private mutating func markArrivals<Partitions, Log>(
        in store: ReplicatedStore<Partitions, Log>, by marks: MarkWriter<Partitions, Log>,
        at now: Instant
    ) {
        guard !unmarked.isEmpty, case .marked(let time) = marks.markArrival(at: now) else { return }
        for (reply, slot, opening) in exchange(&unmarked, with: []) {
            held.append((store.offset, .reply(reply, slot, opening: opening, markTime: time)))
        }
    }

    private func execute<Partitions, Log>(
        _ entry: Pending, in store: ReplicatedStore<Partitions, Log>, settings: KeyMoverSettings,
        now: Int64, scope: EvictionScope?
    ) throws(LinkEnd) -> KeyReply? {
        let slot = entry.id
        let keyspace = store.keyspace
        switch entry.request {
        case .store(let keys, let replaces):
            keyspace.updateRules(of: slot) { $0.pin(only: keys.map(\.key)) }
            guard store.hasDiskRoom(for: keys) else {
                return .stored(errors: keys.map { _ in "MISCONF No space left on device" })
            }
            let fitsWhole = keyspace.makeRoom(forArrivalOf: keys.byteCount, in: scope)
            return .stored(
                errors: keys.map { key in
                    guard fitsWhole || keyspace.makeRoom(forArrivalOf: [key].byteCount, in: scope)
                    else {
                        return "OOM \(LinkEnd.noMemory)"
                    }
                    return keyspace.restore(key, in: slot, replaces: replaces, now: now) ?? ""
                })
        case .discard(let keys):
            let copies = keys.filter { keyspace.contains($0, in: slot, now: now) }
            if let error = keyspace.remove(copies, in: slot, now: now) { throw .refused(error) }
            return .discarded
        case .fetch(let wanted):
            keyspace.updateRules(of: slot) { rules in
                if Mutant.returnNotFrozen.isPlanted { return }
                rules.mode = .frozen
            }
            let (keys, count) = keyspace.dump(
                wanted + keyspace.keys(in: slot, limit: settings.batchKeyLimit), in: slot,
                byteLimit: settings.batchByteLimit, now: now)
            return .fetched(
                keys, answered: min(count, wanted.count),
                isEmpty: keys.isEmpty && keyspace.keyCount(in: slot) == 0)
        case .release:
            keyspace.updateRules(of: slot) { $0.pin(only: []) }
            return nil
        case .drained:
            keyspace.updateRules(of: slot) { if $0.mode == .importing { $0.mode = .drained } }
            return nil
        }
    }
}

extension KeyReply {
    /// Whether the target has stored none of the keys. Such a reply does not wait for the disk or
    /// the replicas, because they may be the cause, and the source blocks writes to the keys until
    /// then.
    fileprivate var isRefusal: Bool {
        guard case .stored(let errors) = self else { return false }
        return !errors.contains("")
    }
}

extension [DumpedKey] {
    fileprivate var byteCount: Int { reduce(0) { $0 + $1.key.count + $1.payload.count } }
}

extension OpenSlotRules {
    fileprivate mutating func pin(only keys: [[UInt8]]) {
        pinned = Set(keys)
        pinsAll = false
        pinnedSince = nil
        isStalled = false
    }

    /// Marks the slot as stalled if arrived keys stay pinned for `timeout`. Transactions on several
    /// keys wait for pinned ones, and must not wait forever for a source that is gone.
    mutating func checkPins(timeout: Duration, at now: Instant) {
        guard pinsAll || !pinned.isEmpty else { return }
        let since = pinnedSince ?? now
        pinnedSince = since
        isStalled = since.duration(to: now) >= timeout
    }
}

extension ReplicatedStore {
    /// Whether the disk takes these keys as it takes the writes of clients.
    func hasDiskRoom(for keys: [DumpedKey]) -> Bool {
        keys.isEmpty || keys.byteCount < disk?.admission.requestByteLimit ?? .max
    }

    /// Whether these keys do not fit, and a rewrite of the log is about to free space.
    fileprivate func awaitsRewrite(for keys: [DumpedKey]) -> Bool {
        disk?.admission.isRewriting == true && !hasDiskRoom(for: keys)
    }
}
