package import EmberCluster
import RESPCodec

/// Collects the events of a partition until its command or unit ends.
///
/// Owner: the partition, or all partitions together during a unit of all slots.
final class KeyEventOutput {
    private let sink: any KeyEventSink
    /// The notifications that are published.
    fileprivate let classes: NotificationClasses
    /// Whether clients cache keys, so that they must hear of changes.
    fileprivate let tracksKeys: Bool
    var pending = KeyEvents()
    /// Units that have begun and not ended.
    private var depth = 0
    /// ``Tracker/client`` of the present command.
    var author: UInt64 = 0
    /// Of the present command, or of the key that expires or is evicted.
    fileprivate var database: Database?
    /// Set while keys arrive from another store or from the disk. They have not changed.
    var isMuted = false

    /// Nil if there is nothing to report.
    fileprivate init?(_ sink: any KeyEventSink, classes: NotificationClasses, tracksKeys: Bool) {
        guard tracksKeys || !classes.isEmpty else { return nil }
        self.sink = sink
        self.classes = classes
        self.tracksKeys = tracksKeys
    }

    @inline(never)
    func add(_ event: KeyEvent, _ key: UnsafeRawBufferPointer = .init(start: nil, count: 0)) {
        if !isMuted { pending.append(event, key) }
    }

    func beginUnit() { depth += 1 }

    func endUnit() {
        depth -= 1
        handOver()
    }

    /// Does nothing within a unit.
    func handOver() {
        guard depth == 0, !pending.isEmpty else { return }
        sink.append(pending)
        pending.removeAll()
    }
}

extension StorePartition {
    // MARK: Notifications

    /// The next notifications concern keys of this slot.
    @inline(__always)
    func beginEvents(in slot: HashSlot) { events?.database = keyspace(of: slot).database(of: slot) }

    /// Records a keyspace notification, if its class is switched on.
    @inline(__always)
    func notify(_ kind: NotificationClasses, _ name: StaticString, _ key: UnsafeRawBufferPointer) {
        guard (events?.classes.rawValue ?? 0) & kind.rawValue != 0 else { return }
        events?.add(.notification(name, in: events?.database), key)
    }

    /// Removes a key for which ``isExpired(_:now:)`` holds, and propagates a `DEL`.
    mutating func removeExpired(_ entry: Entry, now: Int64) {
        beginEvents(in: HashSlot(Int(entry.slot))!)
        if let when = contents.expiries.when(entry), now > when {
            notify(.expired, "expired", entry.key)
        } else {
            notify(.hash, "hexpired", entry.key)
            notify(.generic, "del", entry.key)
        }
        // The client whose command has found the key has not changed it.
        let author = events?.author ?? 0
        events?.author = 0
        remove(entry)
        events?.author = author
        counters.expiredKeys &+= 1
    }

    // MARK: Tracking

    @inline(__always) var tracksKeys: Bool { events?.tracksKeys == true }

    /// Records the keys of a read whose client may cache them.
    func trackReads(of call: KeyspaceCall) {
        guard tracksKeys, !call.command.isWrite else { return }
        let frame = call.arguments
        for position in CommandTable.standard[call.command].keyPositions(in: frame) ?? [] {
            trackRead(of: frame[position], in: call.slot, by: call.tracker.client)
        }
    }

    fileprivate func trackRead(of key: UnsafeRawBufferPointer, in slot: HashSlot, by id: UInt64) {
        let tracked = TrackedKey(slot: slot, hash: hash(of: key))
        events?.add(.read(tracked, by: id), key)
        // An earlier topology has admitted the read, and the loss of the slot is already reported.
        if !keeping.isServed(layout.tableIndex(of: slot)), openSlots[slot] == nil {
            events?.add(.change(tracked, by: 0), key)
        }
    }

    @inline(never)
    func trackChange(of key: UnsafeRawBufferPointer, hash: UInt32, in slot: HashSlot) {
        guard let events else { return }
        events.add(.change(TrackedKey(slot: slot, hash: hash), by: events.author), key)
    }

    /// Reports that this store does not see all changes of the slot from now on.
    func trackLoss(of slot: HashSlot) {
        guard tracksKeys else { return }
        events?.add(.slotLost(slot))
        events?.handOver()
    }

    /// Reports that all keys are gone or have a new source. That happens to all partitions
    /// together, so the first one reports it.
    func trackLossOfAll() {
        if index == 0 { trackFlush() }
    }

    /// As in Redis, a flush of one database empties the caches of all clients.
    func trackFlush() {
        guard tracksKeys else { return }
        events?.add(.allLost)
        events?.handOver()
    }
}

extension KeyspaceUnit {
    /// The events of the unit leave together. A unit of all slots has one output for their order.
    func beginEvents() {
        let held = keyspace.partitions.held
        if scope == .allSlots, let shared = events {
            for index in held.indices {
                held[index].events = held[index].partition!.pointee.events
                held[index].partition!.pointee.events = shared
            }
        }
        events?.beginUnit()
    }

    func endEvents() {
        guard let events else { return }
        events.endUnit()
        guard scope == .allSlots else { return }
        let held = keyspace.partitions.held
        for index in held.indices { held[index].partition!.pointee.events = held[index].events }
    }

    /// Records that the client may cache a key which no command of the unit has read.
    package func trackRead(of key: UnsafeRawBufferPointer, in slot: HashSlot, by tracker: Tracker) {
        guard tracker.cachesReads else { return }
        keyspace.withPartition(of: slot) { $0.trackRead(of: key, in: slot, by: tracker.client) }
    }

    private var events: KeyEventOutput? {
        var index = 0
        if case .slot(let slot) = scope { index = keyspace.layout.partition(of: slot) }
        return keyspace.partitions.held[index].partition!.pointee.events
    }
}

extension EmbeddedKeyspace {
    /// Sends events to the sink from now on. A store that reports nothing has no cost for events.
    ///
    /// - Parameter tracksKeys: Whether clients cache keys, so that they must hear of changes.
    package func reportEvents(
        to sink: any KeyEventSink, notifying classes: NotificationClasses, tracksKeys: Bool
    ) {
        forEachPartition {
            $0.events = KeyEventOutput(sink, classes: classes.published, tracksKeys: tracksKeys)
        }
    }
}
