public import EmberCluster
public import RESPCodec

/// The embedded store as a keyspace: routes each call to its partition, and answers what spans
/// partitions by visiting them one after the other, never holding two.
///
/// `Partitions` is generic so that the lock and the call behind it are compiled in; the functions
/// on the way of a request are inlinable for that reason.
public struct EmbeddedKeyspace<Partitions: PartitionAccess>: KeyspacePort {
    /// The partitions behind their locks. Copies of a keyspace share them.
    public let partitions: Partitions

    /// Allocates nothing: a keyspace is only a view of the partitions.
    @inlinable
    public init(_ partitions: Partitions) {
        self.partitions = partitions
    }

    /// Which partition holds each slot. It never changes.
    public var layout: PartitionLayout { partitions.layout }

    /// Executes a resolved command, and appends exactly one reply in the form of Redis.
    ///
    /// A refusal is an error reply: `OOM` above the memory limit, `LOADING` during a copy, and
    /// `NOREPLICAS` or `CLUSTERDOWN` for a write that the store may not take. The caller has
    /// checked that this node serves the slot. No key is evicted.
    @inlinable @inline(__always)
    public func execute(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        if !executeWithinShare(call, into: &reply) { executeWithoutEviction(call, into: &reply) }
    }

    /// Like ``execute(_:into:)``, unless the command needs more memory than its partition's share.
    ///
    /// - Returns: Whether it was executed.
    @inlinable @inline(__always)
    public func executeWithinShare(_ call: KeyspaceCall, into reply: inout ReplyWriter) -> Bool {
        guard call.command.isKeyed else {
            executeSpanning(call, into: &reply)
            return true
        }
        return partitions.withPartition(partitions.layout.partition(of: call.slot)) { partition in
            partition.executeWithinShare(call, into: &reply)
        }
    }

    @usableFromInline
    func executeSpanning(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let index = call.soleDatabase.map { layout.partition(of: $0.slot) } ?? 0
        guard partitions.withPartition(index, { $0.role.isReadable }) else {
            return reply.refuseWhileLoading()
        }
        let keyspace = EmbeddedKeyspace<AnyPartitions>(AnyPartitions(base: partitions))
        let mark = reply.count
        CommandTable.standard.handler(of: call.command)(keyspace, call, &reply)
        // The errors of these commands, such as `NOREPLICAS`, show no key.
        if reply.bytes.dropFirst(mark).first != UInt8(ascii: "-") { reply.dependOnAllWrites() }
    }

    // MARK: Maintenance

    /// The number of stored keys in the slot, served or not, in O(1). It includes expired keys that
    /// are not removed yet.
    public func keyCount(in slot: HashSlot) -> Int {
        withPartition(of: slot) { $0.keyCount(in: slot) }
    }

    /// Keys, memory and traffic of the slot, even if another node serves it.
    package func load(of slot: HashSlot) -> SlotLoad {
        withPartition(of: slot) { $0.load(of: slot) }
    }

    /// The same for many slots, by number.
    package func statistics(of slots: SlotSet) -> [SlotStatistics] {
        var loads: [SlotLoad?] = Array(repeating: nil, count: HashSlot.count)
        forEachSlot(of: slots) { partition, slot in loads[slot.index] = partition.load(of: slot) }
        return SlotStatistics.list(slots) { loads[$0.index]! }
    }

    /// Weighs the slots that this node serves. One whose time is not measured yet is left out.
    package func weights(of slots: SlotSet, by measure: SlotMeasure) -> SlotWeights {
        var weights = SlotWeights()
        forEachSlot(of: slots) { partition, slot in
            if measure != .cpu {
                weights[slot] = measure.weight(of: partition.load(of: slot))
            } else if let time = partition.processorTime(of: slot) {
                weights[slot] = time
            }
        }
        return weights
    }

    /// To be called every few seconds, for ``SlotLoad/bytesPerSecond`` and ``SlotMeasure/cpu``.
    ///
    /// - Parameter processorTime: The nanoseconds of all commands on a slot so far. The threads
    ///   count them, because a command's time is known only when its partition is free again.
    package func watchTraffic(at now: Instant, processorTime: (HashSlot) -> UInt64) {
        forEachPartition { $0.watchTraffic(at: now, processorTime: processorTime) }
    }

    /// Up to `limit` keys of the slot, served or not, in no particular order. Clients of its
    /// partition wait meanwhile.
    public func keys(in slot: HashSlot, limit: Int) -> [[UInt8]] {
        withPartition(of: slot) { partition in
            var keys: [[UInt8]] = []
            partition.keys(in: slot, limit: limit) { keys.append(Array($0)) }
            return keys
        }
    }

    /// A page of the slot's keys. It ends after `limit` keys, or with the key by which it exceeds
    /// `byteLimit`. A key that exists from the first page to the last is in exactly one.
    ///
    /// - Parameter cursor: 0, or `next` of the page before. One of another store counts as 0.
    /// - Returns: `next` is 0 after the last page.
    package func keys(
        in slot: HashSlot, from cursor: UInt64, limit: Int, byteLimit: Int
    ) -> (keys: [[UInt8]], next: UInt64) {
        withPartition(of: slot) {
            $0.keys(in: slot, from: cursor, limit: limit, byteLimit: byteLimit)
        }
    }

    /// The reply to `DBSIZE`: keys in served slots. The partitions are counted one after the other,
    /// so the sum is not of one moment.
    public func totalKeyCount() -> Int {
        sum { $0.servedKeyCount }
    }

    /// The same for one database; nil stands for all slots.
    func keyCount(of database: Database?) -> Int {
        guard let slot = database?.slot else { return totalKeyCount() }
        return withPartition(of: slot) {
            $0.keeping.isServed(layout.tableIndex(of: slot)) ? $0.keyCount(in: slot) : 0
        }
    }

    /// Whether the store has keys of its cluster that were written in another keyspace.
    package func hasKeys(outside keyspace: KeyspaceKind) -> Bool {
        sum { $0.hasKeys(outside: keyspace) ? 1 : 0 } > 0
    }

    /// Keys in all slots, served or not.
    package func storedKeyCount() -> Int { sum { $0.keyCount } }

    /// Empties all partitions at one moment, so that a single effect describes it.
    public func removeAll() {
        // The keys are freed here, when the partitions serve others again.
        _ = withUnit(.allSlots) { $0.detachAll() }
    }

    /// Sends the effects of all later writes to the sink, or to nobody.
    package func setSink(_ sink: (any EffectSink)?) {
        forEachPartition { $0.setSink(sink) }
    }

    /// Gives all partitions the role. A new primary judges the slots of the last topology at once.
    package func take(_ role: StoreRole) {
        guard role == .primary else {
            return withUnit(.allSlots, original: nil, mayFlush: false) { $0.take(role) }
        }
        resetMemoryShares()
        // A primary propagates the generation of each slot that has changed hands, in a unit of its
        // own.
        forEachPartition { $0.take(role) }
    }

    /// Whether the store has a whole copy of another one. All partitions have one role.
    package var isCopy: Bool { partitions.withPartition(0) { $0.role == .replica } }

    /// Whether the store has all its keys, so that clients may see them.
    package var isWhole: Bool { partitions.withPartition(0) { $0.role.isReadable } }

    /// Refuses writes with `-NOREPLICAS` from now on, or takes them again.
    package func setLacksReplicas(_ lacksReplicas: Bool) {
        forEachPartition { $0.authority.lacksReplicas = lacksReplicas }
    }

    /// Executes a read on a replica.
    ///
    /// - Returns: False, and nothing is written, if the store has no whole copy of the keys.
    package func readCopy(_ call: KeyspaceCall, into reply: inout ReplyWriter) -> Bool {
        guard call.command.isKeyed else {
            guard isCopy else { return false }
            executeSpanning(call, into: &reply)
            return true
        }
        return partitions.withPartition(layout.partition(of: call.slot)) { partition in
            guard partition.isCopy(of: call.slot) else { return false }
            partition.execute(call, into: &reply)
            return true
        }
    }

    /// Empties the store for a copy of another one, without an effect for the sink. Commands are
    /// refused until the copy is whole, which the caller says by ``take(_:)``.
    package func beginLoading() {
        // The keys are freed here, when the partitions serve others again.
        _ = withUnit(.allSlots, original: nil, mayFlush: false) { $0.beginLoading() }
    }

    /// Memory of keys, values and tables, in bytes.
    package func bytesUsed() -> Int {
        sum { $0.bytesUsed }
    }

    /// The number of served keys that have an expiry time.
    package func expiringKeyCount() -> Int {
        sum { $0.servedExpiringKeyCount }
    }

    /// The hashes of the served slots that have a field with an expiry time.
    package func expiringHashCount() -> Int {
        sum { $0.servedExpiringHashCount }
    }

    /// Removes keys whose time has come, up to `limit` of each partition; the number removed. A
    /// result of `limit` or more means that there may be more to do at once.
    package func expireSome(now: Int64, limit: Int) -> Int {
        sum { $0.expireSome(now: now, limit: limit) }
    }

    /// While expiry is paused, expired keys are hidden, and only writes remove them.
    package func setExpiryPaused(_ isPaused: Bool) {
        forEachPartition { $0.authority.isExpiryPaused = isPaused }
    }

    /// When the next key expires, in Unix milliseconds: until then the active step has nothing to
    /// do.
    package func nextExpiry() -> Int64? {
        var next: Int64?
        forEachPartition { if let when = $0.nextExpiry { next = min(next ?? when, when) } }
        return next
    }

    // MARK: Slots that come and go

    /// Serves the slots of this topology from now on. Call this before any command that this
    /// topology allows. If threads pass different topologies, the latest one wins.
    package func follow(_ owned: OwnedSlots, at now: Instant) {
        // Almost always all partitions have followed the same topology before this one.
        var known: (before: UInt64, changes: SlotSet?)?
        forEachPartition { partition in
            partition.follow(owned, at: now) { before in
                if known?.before != before.number {
                    known = (before.number, owned.changes(since: before))
                }
                return known?.changes
            }
        }
        guard let entered, let sink = partitions.withPartition(0, { $0.effects?.sink }) else {
            return
        }
        sink.enter(entered)
    }

    /// The cluster whose generations all slots have; nil while that is not so.
    package var entered: EnteredCluster? {
        var common: EnteredCluster?
        for index in 0..<layout.partitionCount {
            let own = partitions.withPartition(index) { $0.keeping.entered }
            guard let own, common == nil || common?.id == own.id else { return nil }
            common = common.flatMap { $0.number < own.number ? $0 : own } ?? own
        }
        return common
    }

    /// The store has keys of a former process, whose generations are of this cluster.
    package func takeRecovered(in cluster: ClusterID?) {
        forEachPartition {
            $0.keeping.cluster = cluster
            $0.take(.recovered)
        }
    }

    /// Returns the keys that have been outdated since `limit` or longer, once.
    package func takeFoundOutdated(since limit: Instant) -> OutdatedKeys {
        var found = OutdatedKeys()
        forEachPartition { found += $0.takeFound(since: limit) }
        return found
    }

    /// Whether outdated keys still have to be dropped or freed.
    package func hasOutdated() -> Bool { sum { $0.hasOutdated ? 1 : 0 } > 0 }

    /// Drops keys that have been outdated since `limit` or longer. Frees up to `count` keys per
    /// partition.
    ///
    /// - Returns: The number of freed keys.
    package func dropOutdated(since limit: Instant, count: Int) -> Int {
        sum { $0.dropOutdated(since: limit, count: count) }
    }

    /// Holds the lock of one partition at a time, so other threads may see a change in part.
    func forEachPartition(_ body: (inout StorePartition) -> Void) {
        for index in 0..<layout.partitionCount { partitions.withPartition(index) { body(&$0) } }
    }

    /// Locks each partition at most once. With a lock for each slot, the caller would wait up to a
    /// thousand times for a client that repeats a slow command.
    private func forEachSlot(of slots: SlotSet, _ body: (inout StorePartition, HashSlot) -> Void) {
        var groups = [[HashSlot]](repeating: [], count: layout.partitionCount)
        for slot in slots.slots { groups[layout.partition(of: slot)].append(slot) }
        for (index, group) in groups.enumerated() where !group.isEmpty {
            partitions.withPartition(index) { partition in
                for slot in group { body(&partition, slot) }
            }
        }
    }

    /// Calls `body` under the lock of the slot's partition.
    func withPartition<Result>(
        of slot: HashSlot, _ body: (inout StorePartition) -> sending Result
    ) -> sending Result {
        partitions.withPartition(layout.partition(of: slot), body)
    }

    private func sum(_ count: (inout StorePartition) -> Int) -> Int {
        (0..<layout.partitionCount).reduce(0) { total, index in
            total + partitions.withPartition(index) { count(&$0) }
        }
    }
}

extension EmbeddedKeyspace: Sendable where Partitions: Sendable {}

// MARK: Commands that span partitions

/// The reply to a command of Redis Cluster in the keyspace `databases`.
package let noClusterError = "ERR This instance has cluster support disabled"

extension EmbeddedKeyspace {
    /// `KEYS pattern`. Each partition is seen at one moment, the whole is not.
    func keys(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        if let slot = call.database?.slot {
            return withPartition(of: slot) { $0.writeKeys(of: slot, call, into: &reply) }
        }
        let mark = reply.count
        var matcher = GlobMatcher()
        let count = sum {
            $0.writeKeys(matching: call.arguments[1], by: &matcher, now: call.time, into: &reply)
        }
        matcher.finishArray(of: count, since: mark, into: &reply)
    }

    /// A key drawn from a partition that is drawn by its share of all keys.
    func randomKey(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        if let slot = call.database?.slot {
            return withPartition(of: slot) {
                if !$0.writeRandomKey(in: slot, now: call.time, into: &reply) { reply.null() }
            }
        }
        let counts = (0..<layout.partitionCount).map { index in
            partitions.withPartition(index) { $0.servedKeyCount }
        }
        let total = counts.reduce(0, +)
        guard total > 0 else { return reply.null() }
        var rest = partitions.withPartition(0) { $0.generator.next(upperBound: UInt64(total)) }
        var start = 0
        while rest >= counts[start] {
            rest -= UInt64(counts[start])
            start += 1
        }
        // The other partitions are tried only if this one had nothing but expired keys.
        for offset in 0..<layout.partitionCount {
            let index = (start + offset) % layout.partitionCount
            let isFound = partitions.withPartition(index) { partition in
                partition.writeRandomKey(now: call.time, into: &reply)
            }
            if isFound { return }
        }
        reply.null()
    }

    /// `FLUSHALL`, `FLUSHDB`: removes all stored keys, served or not. Otherwise a slot that comes
    /// back would bring old values into an emptied store. In a database, `FLUSHDB` empties that.
    func flush(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let arguments = call.arguments
        guard
            arguments.count == 1
                || arguments.count == 2
                    && (equalsIgnoringCase(arguments[1], "async")
                        || equalsIgnoringCase(arguments[1], "sync"))
        else { return reply.error("ERR syntax error") }
        if let database = call.soleDatabase {
            return withUnit(.slot(database.slot)) {
                $0.partition(of: database.slot).pointee.flush(database, by: call, into: &reply)
            }
        }
        // The keys are freed here, when the partitions serve others again.
        let removed = withUnit(.allSlots) { unit -> DetachedContents? in
            guard unit.takesWrites else { return nil }
            let report = call.flushReport?.takeUnretainedValue()
            report?.keyCount = unit.keyspace.storedKeyCount()
            defer { report?.markTime = unit.keyspace.lastFlushMarkTime }
            return unit.detachAll(at: call.time)
        }
        guard removed != nil else {
            return partitions.withPartition(0) {
                $0.authority.refuseWrite(in: call.database, into: &reply)
            }
        }
        reply.ok()
    }

    /// `CLUSTER COUNTKEYSINSLOT slot`
    func countKeysInSlot(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard call.database == nil else { return reply.error(text: noClusterError) }
        guard let number = integerArgument(call.arguments[2], into: &reply) else { return }
        guard let slot = Int(exactly: number).flatMap({ HashSlot($0) }) else {
            return reply.error("ERR Invalid slot")
        }
        let isHidden = withPartition(of: slot) { $0.isHidden(slot) }
        reply.integer(isHidden ? 0 : keyCount(in: slot))
    }

    /// `CLUSTER GETKEYSINSLOT slot count`
    func getKeysInSlot(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard call.database == nil else { return reply.error(text: noClusterError) }
        guard let number = integerArgument(call.arguments[2], into: &reply),
            let limit = integerArgument(call.arguments[3], into: &reply)
        else { return }
        guard let slot = Int(exactly: number).flatMap({ HashSlot($0) }), limit >= 0 else {
            return reply.error("ERR Invalid slot or number of keys")
        }
        withPartition(of: slot) { partition in
            guard !partition.isHidden(slot) else { return reply.array(0) }
            reply.array(min(partition.keyCount(in: slot), Int(limit)))
            partition.keys(in: slot, limit: Int(limit)) { reply.bulk($0) }
        }
    }
}
