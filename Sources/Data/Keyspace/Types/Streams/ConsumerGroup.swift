/// An entry that a group has delivered, and that nobody has acknowledged. The entry itself may be
/// deleted.
struct PendingEntry {
    let id: StreamID
    /// The name of its owner. It shares the memory of ``StreamConsumer/name``.
    var consumer: [UInt8] = []
    /// Unix milliseconds.
    var deliveryTime: Int64
    var deliveryCount: Int64 = 1

    /// Every entry is idle for 0 milliseconds, also one from a clock that is ahead.
    func isIdle(for milliseconds: Int64, at now: Int64) -> Bool {
        milliseconds == 0 || now &- deliveryTime >= milliseconds
    }
}

/// A group or a consumer. Redis lists both in the order of their names' bytes.
protocol StreamNamed {
    var name: [UInt8] { get }
}

extension StreamNamed {
    fileprivate func compareName(with other: UnsafeRawBufferPointer) -> Int {
        name.withUnsafeBytes { compareBytes($0, other) }
    }
}

struct StreamConsumer: StreamNamed {
    /// The ``activeTime`` of a consumer that has never got an entry.
    static let never: Int64 = -1

    let name: [UInt8]
    /// Unix milliseconds of its last read or claim that had an effect.
    var seenTime: Int64
    /// Unix milliseconds of a later attempt that found nothing. Only this store knows it: it is no
    /// part of effects, copies and digests, so that a consumer that polls writes nothing.
    var attemptTime: Int64 = .min
    /// Unix milliseconds of its last read or claim that made an entry pending.
    var activeTime = never
    var pending = PagedList<StreamID>()

    /// Unix milliseconds of its last attempt to read or claim, as far as this store knows.
    var lastSeenTime: Int64 { max(seenTime, attemptTime) }

    fileprivate var byteCount: Int { 48 + name.count + pending.byteCount }
}

/// Invariant: each pending entry is in the list of its consumer, and in that of no other.
struct ConsumerGroup: StreamNamed {
    typealias ConsumerIndex = PagedList<StreamConsumer>.Index
    typealias Size = (byteCount: Int, consumerCount: Int, nameByteCount: Int)

    /// The value of ``entriesRead`` when deletions or `XGROUP SETID` have made it unknown.
    static let unknownCount: Int64 = -1
    /// The longest name that a client may give a group or a consumer. Effects, copies and replies
    /// repeat these names, and each pending entry is found by one.
    static let nameByteLimit = 1 << 10

    let name: [UInt8]
    var lastDeliveredID: StreamID
    /// How many entries the stream ever had up to ``lastDeliveredID``. A count that has overflowed
    /// is unknown.
    var entriesRead: Int64 { didSet { entriesRead = max(entriesRead, Self.unknownCount) } }
    private(set) var pending = PagedList<PendingEntry>()
    private(set) var consumers = PagedList<StreamConsumer>()
    private var consumerByteCount = 0

    init(name: [UInt8], lastDeliveredID: StreamID, entriesRead: Int64) {
        self.name = name
        self.lastDeliveredID = lastDeliveredID
        self.entriesRead = max(entriesRead, Self.unknownCount)
    }

    var byteCount: Int {
        48 + name.count + pending.byteCount + consumers.byteCount + consumerByteCount
    }

    var size: Size { (byteCount, consumers.count, name.count) }

    func pendingEntry(_ id: StreamID) -> PendingEntry? {
        let index = pending.partitioningIndex { $0.id >= id }
        return index != pending.endIndex && pending[index].id == id ? pending[index] : nil
    }

    func pendingEntries(
        of consumer: StreamConsumer, from start: StreamID = .zero
    ) -> some Sequence<PendingEntry> {
        let first = consumer.pending.partitioningIndex { $0 >= start }
        return consumer.pending[first...].lazy.map { pendingEntry($0)! }
    }

    /// Sets the seen time of a consumer, and creates the consumer if it is missing.
    @discardableResult
    mutating func touchConsumer(_ name: UnsafeRawBufferPointer, at time: Int64) -> ConsumerIndex {
        if let index = consumers.index(named: name) {
            consumers[index].seenTime = time
            consumers[index].attemptTime = .min
            return index
        }
        let consumer = StreamConsumer(name: Array(name), seenTime: time)
        consumerByteCount += consumer.byteCount
        consumers.insert(consumer, at: consumers.lowerBound(named: name))
        return consumers.lowerBound(named: name)
    }

    mutating func setAttemptTime(of consumer: ConsumerIndex, to time: Int64) {
        consumers[consumer].attemptTime = time
    }

    mutating func setActiveTime(of consumer: ConsumerIndex, to time: Int64) {
        consumers[consumer].activeTime = time
    }

    /// Also removes its pending entries, and returns their number.
    mutating func removeConsumer(at index: ConsumerIndex) -> Int {
        let consumer = consumers.remove(at: index)
        consumerByteCount -= consumer.byteCount
        for id in consumer.pending.reversed() {
            pending.remove(at: pending.partitioningIndex { $0.id >= id })
        }
        return consumer.pending.count
    }

    /// Adds or replaces a pending entry, and gives it to the consumer.
    mutating func assign(_ entry: consuming PendingEntry, to owner: ConsumerIndex) {
        let id = entry.id
        entry.consumer = consumers[owner].name
        let index = pending.partitioningIndex { $0.id >= id }
        if index != pending.endIndex, pending[index].id == id {
            swap(&pending[index], &entry)
            guard entry.consumer != consumers[owner].name else { return }
            takeFromConsumer(entry)
        } else {
            pending.insert(entry, at: index)
        }
        changeIDs(of: owner) { ids in ids.insert(id, at: ids.partitioningIndex { $0 >= id }) }
    }

    /// - Returns: Whether the entry was pending.
    @discardableResult
    mutating func acknowledge(_ id: StreamID) -> Bool {
        let index = pending.partitioningIndex { $0.id >= id }
        guard index != pending.endIndex, pending[index].id == id else { return false }
        takeFromConsumer(pending.remove(at: index))
        return true
    }

    private mutating func takeFromConsumer(_ entry: PendingEntry) {
        let owner = entry.consumer.withUnsafeBytes { consumers.lowerBound(named: $0) }
        changeIDs(of: owner) { ids in ids.remove(at: ids.partitioningIndex { $0 >= entry.id }) }
    }

    private mutating func changeIDs(
        of owner: ConsumerIndex, _ change: (inout PagedList<StreamID>) -> Void
    ) {
        consumerByteCount -= consumers[owner].pending.byteCount
        change(&consumers[owner].pending)
        consumerByteCount += consumers[owner].pending.byteCount
    }
}

extension PagedList where Element: StreamNamed {
    /// The position of the name, or the position where it belongs.
    func lowerBound(named name: UnsafeRawBufferPointer) -> Index {
        partitioningIndex { $0.compareName(with: name) >= 0 }
    }

    func index(named name: UnsafeRawBufferPointer) -> Index? {
        let index = lowerBound(named: name)
        return index != endIndex && self[index].compareName(with: name) == 0 ? index : nil
    }
}
