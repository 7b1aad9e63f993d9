// Several commands under one hold: what `EXEC` needs. Nobody sees a state between two of them.
//
// Locks are taken in the order of the partitions. Everything else takes one lock at a time, so no
// two threads can wait for each other.

@_spi(Mutants) package import EmberCluster
package import RESPCodec

/// The slots that the commands of a unit touch.
package enum UnitScope: Hashable, Sendable {
    /// Keys of this slot.
    case slot(HashSlot)
    /// Keys of any slot, or all keys as `FLUSHALL` and `DBSIZE` do. Everybody else waits meanwhile.
    case allSlots
}

extension EmbeddedKeyspace {
    /// Calls `body` with a unit that holds the partitions of `scope` and of the watched keys.
    ///
    /// The body must use the unit only, and not the keyspace, which would wait for itself for ever.
    package func withUnit<Result>(
        _ scope: UnitScope, watching keys: [WatchedKey] = [],
        _ body: (borrowing KeyspaceUnit) -> Result
    ) -> Result {
        withUnit(scope, watching: keys, original: nil, body)
    }

    /// - Parameters:
    ///   - original: The effects that the unit executes, if they came from another store.
    ///   - mayFlush: False for a change of role, which must add nothing to the stream.
    func withUnit<Result>(
        _ scope: UnitScope, watching keys: [WatchedKey] = [], original: UnsafeRawBufferPointer?,
        mayFlush: Bool = true, _ body: (borrowing KeyspaceUnit) -> Result
    ) -> Result {
        var result: Result?
        withUnsafeTemporaryAllocation(
            of: HeldPartition.self, capacity: layout.partitionCount
        ) { held in
            held.initialize(repeating: HeldPartition(isWanted: scope == .allSlots))
            if case .slot(let slot) = scope { held[layout.partition(of: slot)].isWanted = true }
            for key in keys { held[layout.partition(of: key.slot)].isWanted = true }
            defer { held.deinitialize() }
            hold(held, from: 0) {
                let unit = KeyspaceUnit(scope, HeldPartitions(layout: layout, held: held))
                unit.begin(original: original, mayFlush: mayFlush)
                result = body(unit)
                unit.end()
            }
        }
        return result!
    }

    private func hold(
        _ held: UnsafeMutableBufferPointer<HeldPartition>, from start: Int, _ body: () -> Void
    ) {
        guard let index = held[start...].firstIndex(where: \.isWanted) else { return body() }
        partitions.withPartition(index) { partition in
            withUnsafeMutablePointer(to: &partition) { pointer in
                held[index].partition = pointer
                hold(held, from: index + 1, body)
            }
        }
    }

    // MARK: Watched keys

    /// Remembers the key as it is now, for ``KeyspaceUnit/isUnchanged(_:now:)``.
    ///
    /// - Parameter now: In Unix milliseconds, as in ``KeyspaceCall``.
    package func watch(
        _ key: UnsafeRawBufferPointer, in slot: HashSlot, now: Int64
    ) -> WatchedKey {
        withPartition(of: slot) { $0.watch(key, in: slot, now: now) }
    }

    /// Ends watches. While a key is watched, each write in its partition checks the watches. A
    /// watch that is dropped without a release ends by itself, but later.
    package func release(_ keys: [WatchedKey]) {
        for key in keys {
            withPartition(of: key.slot) { $0.watches.remove(key) }
        }
    }
}

/// Executes commands while it holds the partitions they need.
package struct KeyspaceUnit: ~Copyable {
    let scope: UnitScope
    let keyspace: EmbeddedKeyspace<HeldPartitions>

    init(_ scope: UnitScope, _ held: HeldPartitions) {
        self.scope = scope
        keyspace = EmbeddedKeyspace(held)
    }

    /// Executes a command of the keyspace. In a unit of one slot its keys must be in that slot, or
    /// that must be its ``KeyspaceCall/soleDatabase``. The caller has
    /// asked ``EmbeddedKeyspace/makeRoom(for:in:)`` before.
    package func execute(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        if case .slot(let slot) = scope {
            precondition(
                call.command.isKeyed ? call.slot == slot : call.soleDatabase?.slot == slot,
                "\(call.command) in slot \(call.slot), in a unit of slot \(slot)")
        }
        if call.command.isKeyed {
            // A transaction reads and moves its replies, and may take its writes back in place.
            reply.withoutLoans { keyspace.executeKeyed(call, into: &$0) }
        } else {
            keyspace.executeSpanning(call, into: &reply)
        }
    }

    /// Whether the store has a whole copy of another one that serves the slot.
    package func isCopy(of slot: HashSlot) -> Bool {
        keyspace.withPartition(of: slot) { $0.isCopy(of: slot) }
    }

    /// The same for the keys of a request. If it names none, the unit must hold all slots.
    package func isCopy(at routing: KeyRouting) -> Bool {
        if case .slot(let slot) = routing { isCopy(of: slot) } else { keyspace.isCopy }
    }

    /// Whether the key is as it was when the watch began. The unit must have been made with it.
    package func isUnchanged(_ key: WatchedKey, now: Int64) -> Bool {
        if Mutant.watchIgnored.isPlanted { return true }
        return keyspace.withPartition(of: key.slot) { $0.isUnchanged(key, now: now) }
    }
}

/// The partitions that a unit holds. Valid during the unit only.
struct HeldPartitions: PartitionAccess {
    let layout: PartitionLayout
    let held: UnsafeMutableBufferPointer<HeldPartition>

    func withPartition<Result: ~Copyable>(
        _ index: Int, _ body: (inout StorePartition) -> sending Result
    ) -> sending Result {
        guard let partition = held[index].partition else {
            preconditionFailure("partition \(index) is not held by this unit")
        }
        return body(&partition.pointee)
    }
}

struct HeldPartition {
    var isWanted: Bool
    var partition: UnsafeMutablePointer<StorePartition>?
    /// The partition's own outputs, while it shares those of the unit.
    var effects: EffectOutput?
    var events: KeyEventOutput?
}
