import EmberCluster
import RESPCodec

/// All that a command can do with its partition. The commands of a data type are extensions of this
/// type in other files, so they cannot reach the tables, the sinks, the copies or the counters.
///
/// A command looks its keys up first, which removes expired ones and lets a running copy save them.
/// It ends each change with ``didChange(_:)`` or ``discard(_:)``. Then it propagates an effect, if
/// and only if something has changed.
///
/// A view is never made: ``StorePartition/withView(_:)`` lends the partition itself under this
/// type. So it costs nothing, and it must not get a second stored property.
struct PartitionView: ~Copyable {
    typealias Lookup = StorePartition.Lookup

    private var partition: StorePartition

    /// The limits of encodings, and the seed for the next table.
    var context: ValueContext { partition.context }
    var clock: AccessClock { partition.clock }
    /// A replica draws other numbers, so an effect must name what was drawn.
    var generator: SplitMix64 {
        get { partition.generator }
        set { partition.generator = newValue }
    }

    /// Differs between stores whose values have different orders.
    func elementCursorFormat(in slot: HashSlot) -> CursorFormat {
        partition.elementCursorFormat(in: slot)
    }

    /// Whether a read may also change its key, as `PFCOUNT` does.
    func mayWriteOnRead(in slot: HashSlot) -> Bool {
        partition.authority.mayWriteUnasked && partition.openSlots[slot] == nil
    }

    // MARK: Lookups

    /// Looks up the key at a position of the request. That is no access, no hit and no miss.
    @inline(__always)
    mutating func locate(_ call: KeyspaceCall, _ position: Int, isRead: Bool) -> Lookup {
        let hash = call.hashedKey.position == position ? call.hashedKey.hash : nil
        return partition.find(
            call.arguments[position], hash: hash, in: call.slot, now: call.time, isRead: isRead,
            hasDiskRoom: call.diskByteLimit > 0)
    }

    /// Whether it pays to prefetch keys.
    var outgrowsCaches: Bool { partition.outgrowsCaches }

    /// Brings the keys at these positions into the processor's caches.
    ///
    /// - Parameter lookups: Gets the hash of each key.
    mutating func prefetch(
        _ positions: StrideTo<Int>, of call: KeyspaceCall,
        into lookups: UnsafeMutableBufferPointer<KeyPrefetch.Lookup>
    ) {
        partition.prefetch(positions, of: call, into: lookups)
    }

    /// Whether some keys of the slot may be on another node, because they are being moved.
    func isOpen(_ slot: HashSlot) -> Bool { partition.openSlots[slot] != nil }

    /// Looks up a key of the request's slot that the request does not name, in order to read it.
    mutating func read(_ key: UnsafeRawBufferPointer, _ call: KeyspaceCall) -> Entry? {
        let lookup = partition.find(
            key, in: call.slot, now: call.time, isRead: true, hasDiskRoom: call.diskByteLimit > 0)
        countRead(at: lookup, of: key)
        if call.tracker.touchesKeys, let entry = lookup.entry { touch(entry) }
        return lookup.entry
    }

    /// Records an access to the key.
    @inline(__always)
    mutating func touch(_ entry: Entry) {
        guard partition.clock.countsFrequency else {
            entry.clock = partition.clock.seconds
            return
        }
        clock.countAccess(to: entry, using: &partition.generator)
    }

    /// Counts a hit or a miss. With a key, a miss is also an event.
    @inline(__always)
    mutating func countRead(at lookup: Lookup, of key: UnsafeRawBufferPointer?) {
        guard lookup.location == nil else {
            partition.counters.hits &+= 1
            return
        }
        partition.counters.misses &+= 1
        if let key { notify(.keyMiss, "keymiss", key) }
    }

    // MARK: Values

    /// Gives an absent key an empty packed value. The caller fills it, and calls ``didChange(_:)``.
    ///
    /// - Parameter room: The bytes that the value is about to have.
    mutating func create(
        _ type: ValueType, _ key: UnsafeRawBufferPointer, in slot: HashSlot, room: Int
    ) -> Entry {
        partition.create(type, key, in: slot, room: room)
    }

    /// Creates a key or replaces its value, drops its expiry, and calls ``didChange(_:)``.
    mutating func put(
        _ value: StoredValue, of key: UnsafeRawBufferPointer, in slot: HashSlot
    ) -> Entry {
        partition.put(value, of: key, in: slot)
    }

    /// Like ``put(_:of:in:)``, for a string that `fill` writes while the old value is still there.
    mutating func putString(
        count: Int, of key: UnsafeRawBufferPointer, in slot: HashSlot,
        fill: (UnsafeMutableRawBufferPointer) -> Void
    ) -> Entry {
        partition.putString(count: count, of: key, in: slot, fill: fill)
    }

    /// Sets the key's value to a string, making the key if need be. The expiry stays as it is.
    @inline(__always) @discardableResult
    mutating func setValue(
        _ value: UnsafeRawBufferPointer, of key: UnsafeRawBufferPointer, in slot: HashSlot,
        at lookup: Lookup
    ) -> Entry {
        partition.setValue(value, of: key, in: slot, at: lookup)
    }

    /// Replaces some bytes of a string or a packed value. The entry may move.
    ///
    /// - Returns: The position of `count` bytes, which the caller fills.
    @discardableResult
    mutating func splice(
        _ entry: inout Entry, _ range: Range<Int>, count: Int
    ) -> UnsafeMutableRawPointer {
        partition.splice(&entry, range, count: count)
    }

    /// Replaces a packed value by an object with the same elements. The entry moves.
    mutating func convert(_ entry: inout Entry, to object: ValueObject) {
        partition.convert(&entry, to: object)
    }

    /// Removes the entry from its table and the expiry queue, and frees it. The effect of the
    /// command must remove the key too.
    mutating func discard(_ entry: Entry) { partition.discard(entry) }

    // MARK: Changes

    /// Must be called before a key changes that no write has looked up.
    mutating func willChange(_ entry: Entry) { partition.willChange(entry) }

    /// Counts a change of the value and its memory, and marks the key's watches as changed.
    mutating func didChange(_ entry: Entry) { partition.didChange(entry) }

    /// Counts a change of a string or of an expiry time, which needs no count of memory.
    mutating func noteChange(of entry: Entry) { partition.noteChange(of: entry) }

    /// Counts a change of a stream's groups or counters. As in Redis, `WATCH` and client-side
    /// caching do not see it, so consumers do not disturb producers.
    mutating func didChangeGroups(of stream: Entry, signalsWaiters: Bool = true) {
        partition.didChangeGroups(of: stream, signalsWaiters: signalsWaiters)
    }

    /// Accounts for the present size of an object.
    mutating func countMemory(of entry: Entry) { partition.countMemory(of: entry) }

    /// Records a keyspace notification, if its class is switched on.
    @inline(__always)
    func notify(_ kind: NotificationClasses, _ name: StaticString, _ key: UnsafeRawBufferPointer) {
        partition.notify(kind, name, key)
    }

    // MARK: Expiry

    /// In Unix milliseconds; nil if the key does not expire.
    func expiry(of entry: Entry) -> Int64? { partition.contents.expiries.when(entry) }

    /// Sets or changes when the key expires, in Unix milliseconds.
    mutating func setExpiry(of entry: Entry, to when: Int64) {
        partition.setExpiry(of: entry, to: when)
    }

    /// Does nothing when the key does not expire.
    @inline(__always)
    mutating func removeExpiry(of entry: Entry) { partition.removeExpiry(of: entry) }

    mutating func countExpiredFields(_ count: Int) {
        partition.counters.expiredFields += UInt64(count)
    }

    // MARK: Effects

    /// False in a store without a sink, where nothing has to be composed.
    var propagatesEffects: Bool { partition.effects != nil }

    /// Propagates the request as it came. It must be deterministic, and executed in full.
    @inline(__always)
    func propagate(_ call: KeyspaceCall) {
        guard let effects = partition.effects else { return }
        effects.add(call.arguments)
    }

    /// Propagates another command on the key, with the arguments that follow the key.
    @inline(__always)
    func propagate(
        _ name: StaticString, _ key: UnsafeRawBufferPointer,
        _ addArguments: (inout CommandWriter) -> Void = { _ in }
    ) {
        partition.effects?.add(name, key, addArguments)
    }

    /// Propagates the key's present string and expiry as a `SET`.
    @inline(__always)
    func propagateString(of entry: Entry) {
        guard let effects = partition.effects else { return }
        effects.add(string: entry.value, of: entry.key, expiry: expiry(of: entry))
    }

    func propagateRestore(of entry: Entry, from payload: UnsafeRawBufferPointer) {
        partition.effects?.add(payload: payload, of: entry.key, expiry: expiry(of: entry))
    }

    func propagateExpiry(of entry: Entry, at time: Int64) {
        partition.effects?.addExpiry(of: entry.key, at: time)
    }

    func propagateRemoval(of entry: Entry) { partition.effects?.addRemoval(of: entry.key) }

    // MARK: Limits

    /// Whether memory and disk have room for so many more bytes. Otherwise writes the error, and
    /// the command must end without a change. It may then run again with a larger share.
    ///
    /// - Parameter copyOverhead: The bytes that a copy of the store grows by beyond `byteCount`.
    mutating func admitGrowth(
        _ byteCount: Int, copyOverhead: Int = 0, _ call: KeyspaceCall,
        into reply: inout ReplyWriter
    ) -> Bool {
        partition.admitGrowth(byteCount, copyOverhead: copyOverhead, call, into: &reply)
    }

    /// The same for more pending entries and consumers of a consumer group.
    mutating func admitDelivery(_ call: KeyspaceCall, into reply: inout ReplyWriter) -> Bool {
        partition.admitDelivery(call, into: &reply)
    }

    /// The bytes of effects that the unit of the command can still afford.
    func effectRoom(of call: KeyspaceCall) -> Int { partition.budget(of: call).effectRoom }

    /// Whether the unit can afford so many bytes of effects. Otherwise writes the error, and the
    /// command must end without a change.
    mutating func admitEffects(
        _ byteCount: Int, _ call: KeyspaceCall, into reply: inout ReplyWriter
    ) -> Bool {
        let budget = partition.budget(of: call)
        if call.isEffect || byteCount <= budget.effectRoom { return true }
        partition.refuse(for: budget.effectShortage, into: &reply)
        return false
    }

    // MARK: Blocking

    /// Makes the client wait for the keys at these positions, and writes no reply. A client that
    /// cannot wait, as within `EXEC`, gets the reply of a timeout.
    ///
    /// The handler runs again when one of the keys has a value of this type. For a stream it runs
    /// after every change of the key, also after its removal.
    ///
    /// - Parameter rewritten: The request to run again, with its keys at the same positions.
    mutating func block(
        _ call: KeyspaceCall, on keys: Range<Int>, for type: ValueType, until deadline: Int64,
        retrying rewritten: [[UInt8]]? = nil, into reply: inout ReplyWriter
    ) {
        partition.block(
            call, on: keys, for: type, until: deadline, retrying: rewritten, into: &reply)
    }

    /// The positions of the keys that a blocking pop looks at. A waiter that is being served looks
    /// only at the key whose turn it has, so that it overtakes nobody at another key.
    func readyKeys(among keys: Range<Int>) -> Range<Int> {
        partition.waiters.readyPosition.map { $0..<$0 + 1 } ?? keys
    }
}

extension StorePartition {
    /// Calls `body` with this partition as a command sees it. Nothing is copied or moved: a
    /// structure has the layout of its only stored property.
    @inline(__always)
    mutating func withView<Result>(_ body: (inout PartitionView) -> Result) -> Result {
        withUnsafeMutablePointer(to: &self) { partition in
            partition.withMemoryRebound(to: PartitionView.self, capacity: 1) { body(&$0.pointee) }
        }
    }
}
