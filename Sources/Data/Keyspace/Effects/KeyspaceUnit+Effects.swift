import EmberCluster
import RESPCodec

extension KeyspaceUnit {
    private var held: UnsafeMutableBufferPointer<HeldPartition> { keyspace.partitions.held }

    /// From here on, all effects are of one unit. A unit of all slots has one output, so that its
    /// effects keep their order.
    func begin(original: UnsafeRawBufferPointer?, mayFlush: Bool = true) {
        if scope == .allSlots {
            // No generation can change once the unit has begun.
            for index in held.indices where mayFlush {
                held[index].partition!.pointee.dropMovedSlots()
            }
            let shared = held[0].partition!.pointee.effects
            for index in held.indices {
                held[index].effects = held[index].partition!.pointee.effects
                held[index].partition!.pointee.effects = shared
            }
        }
        for index in held.indices { held[index].partition?.pointee.deferServing() }
        output?.beginUnit(original: original, spansSlots: scope == .allSlots)
        beginEvents()
    }

    func end() {
        defer { endEvents() }
        for index in held.indices { held[index].partition?.pointee.resumeServing() }
        switch scope {
        case .slot(let slot):
            output?.endUnit(slot: slot, in: partition(of: slot).pointee.keyspace(of: slot))
        case .allSlots:
            output?.endUnit(slot: nil, in: .slots)
            for index in held.indices {
                held[index].partition!.pointee.effects = held[index].effects
            }
        }
    }

    /// The unit must hold it.
    func partition(of slot: HashSlot) -> UnsafeMutablePointer<StorePartition> {
        held[keyspace.layout.partition(of: slot)].partition!
    }

    private var output: EffectOutput? {
        switch scope {
        case .slot(let slot): partition(of: slot).pointee.effects
        case .allSlots: held[0].partition!.pointee.effects
        }
    }

    /// Executes a command from the effect stream of another store.
    func apply(
        _ command: CommandID, _ arguments: CommandFrame, in slot: HashSlot, database: Database?,
        isOfCopy: Bool, into reply: inout ReplyWriter
    ) {
        keyspace.withPartition(of: slot) {
            $0.apply(
                command, arguments, in: slot, database: database, isOfCopy: isOfCopy, into: &reply)
        }
    }

    /// Whether the slot's copy has come in part.
    func setPartial(_ isPartial: Bool, _ slot: HashSlot) {
        keyspace.withPartition(of: slot) { $0.partialSlot = isPartial ? slot : nil }
    }

    func apply(generation: Revision?, of slot: HashSlot, isEmptied: Bool) {
        keyspace.withPartition(of: slot) {
            $0.apply(generation: generation, of: slot, isEmptied: isEmptied)
        }
    }

    /// The unit is refused. Replicas and the disk do not get it, because it would fail there too.
    func discardOriginal() { output?.discardOriginal() }

    /// Executes the effect `FLUSHDB`, or without a database `FLUSHALL`.
    func removeAll(of database: Database?) {
        guard let database else { return keyspace.removeAll() }
        partition(of: database.slot).pointee.removeKeys(of: database, at: 0)
    }

    /// Whether all partitions take writes. The unit must hold all of them.
    var takesWrites: Bool { held.allSatisfy { $0.partition!.pointee.authority.takesWrites } }

    /// Whether a write needs a replica in sync and there is none.
    package var lacksReplicas: Bool {
        held.contains { $0.partition?.pointee.authority.lacksReplicas == true }
    }

    /// All partitions at once, so that a command over several of them finds one role.
    func take(_ role: StoreRole) {
        for index in held.indices { held[index].partition!.pointee.take(role) }
    }

    func beginLoading() -> DetachedContents {
        for index in held.indices { held[index].partition!.pointee.beginLoading() }
        return DetachedContents(held)
    }

    /// Empties all partitions and hands out what was in them. Freeing that takes time: let it end
    /// outside the unit.
    ///
    /// - Parameter time: For the mark before the unit, in Unix milliseconds.
    func detachAll(at time: Int64 = 0) -> DetachedContents {
        // The receiver of a running copy may have keys that are gone here.
        let count = held.reduce(0) {
            $0 + $1.partition!.pointee.keyCount + $1.partition!.pointee.snapshots.count
        }
        output?.flushMarkTime = nil
        if count > 0 { output?.addRemovalOfAll(at: time, revision: followedRevision) }
        guard let log = held[0].partition!.pointee.undoLog, log.flush == nil else {
            return DetachedContents(held)
        }
        let flush = SavedFlush(held)
        log.flush = flush
        return flush.contents
    }
}

/// Calls `free` once, on another thread.
package typealias LazyFree =
    @Sendable (_ keyCount: Int, _ free: @escaping @Sendable () -> Void) -> Void

/// The former content of all partitions. Frees it when it ends.
final class DetachedContents {
    private let contents: UnsafeMutableBufferPointer<PartitionContents>
    private let lazyFree: LazyFree?

    init(_ held: UnsafeMutableBufferPointer<HeldPartition>) {
        lazyFree = held[0].partition!.pointee.lazyFree
        contents = .allocate(capacity: held.count)
        for index in held.indices {
            contents.initializeElement(
                at: index, to: held[index].partition!.pointee.detachAll())
        }
    }

    /// Gives the partitions this content back, and takes their present one.
    func swap(with held: UnsafeMutableBufferPointer<HeldPartition>) {
        for index in held.indices {
            Swift.swap(&contents[index], &held[index].partition!.pointee.contents)
        }
    }

    deinit {
        // Nothing else reaches this memory.
        nonisolated(unsafe) let contents = contents
        let free: @Sendable () -> Void = {
            contents.deinitialize()
            contents.deallocate()
        }
        // So much would keep a thread from its clients or its replicas for a tenth of a second.
        let isLarge = contents.indices.reduce(0) { $0 + contents[$1].byteCount } > 64 << 20
        guard isLarge, let lazyFree else { return free() }
        lazyFree(contents.indices.reduce(0) { $0 + contents[$1].count }, free)
    }
}
