// What one unit may cost (DESIGN D27). A unit is a command, a transaction or a script.
//
// Most commands cost about the size of their request, which is checked before they run. The others
// ask the budget when they know their need, and before they change anything. A transaction or a
// script shares one budget among its commands, and is undone when one of them is refused. The limit
// of the reply is in the `ReplyWriter` that the commands of the unit share.

import RESPCodec

/// The bytes that a unit may still add to the stream of effects, and to the disk.
package struct UnitBudget: Sendable {
    /// What a unit has run out of.
    package enum Shortage: Sendable {
        case effects
        case disk
        case memory
    }

    /// Lower: scripts that fill a store must be split. Higher: more memory, and longer holds on
    /// replicas.
    package static let effectByteLimit = 256 << 20
    /// Effects wait in memory several times over, so they follow the memory limit down to this.
    private static let smallStoreByteCount = 32 << 20
    /// Effects that the reserve of a full disk takes, so that consumers can drain their queues.
    private static let drainByteCount = 256 << 10

    /// Bytes of effects that are left. Negative if the unit has made too many.
    private(set) var effectRoom: Int
    /// The next base of the key log may grow by fewer bytes than this.
    private(set) var diskRoom: Int
    /// Whether the disk has set ``effectRoom``.
    private let isBoundByDisk: Bool
    /// Set when a command was refused, or the effects have passed their limit.
    package fileprivate(set) var shortage: Shortage?

    /// - Parameters:
    ///   - requestByteCount: The request is admitted, so its own effects always fit.
    ///   - diskByteLimit: See ``KeyspaceCall/diskByteLimit``.
    ///   - memoryLimit: Of the store, in bytes; `Int.max` for none.
    init(
        requestByteCount: Int, diskByteLimit: Int, memoryLimit: Int,
        effectByteLimit: Int = Self.effectByteLimit
    ) {
        let limit = min(effectByteLimit, max(memoryLimit, Self.smallStoreByteCount))
        let onDisk = max(diskByteLimit, Self.drainByteCount)
        effectRoom = max(min(limit, onDisk), 2 * requestByteCount + min(limit, Self.drainByteCount))
        diskRoom = diskByteLimit
        isBoundByDisk = onDisk < limit
    }

    /// Counts what a command has done.
    ///
    /// - Parameter growth: Of a copy of the store, in bytes; negative if it has shrunk.
    mutating func spend(effects byteCount: Int, growth: Int = 0) {
        effectRoom -= byteCount
        if diskRoom != .max { diskRoom -= growth }
        if effectRoom < 0, shortage == nil { shortage = effectShortage }
    }

    fileprivate var effectShortage: Shortage { isBoundByDisk ? .disk : .effects }
}

extension StorePartition {
    /// The budget of the present unit. A command that runs alone has a whole one.
    func budget(of call: KeyspaceCall) -> UnitBudget {
        unitBudget
            ?? UnitBudget(
                requestByteCount: call.arguments.byteCount, diskByteLimit: call.diskByteLimit,
                memoryLimit: memory.limitOfStore)
    }

    /// Whether the unit can afford so many bytes of effects. Otherwise writes the error, and the
    /// command must end without a change.
    mutating func admitEffects(
        _ byteCount: Int, _ call: KeyspaceCall, into reply: inout ReplyWriter
    ) -> Bool {
        let budget = budget(of: call)
        if call.isEffect || byteCount <= budget.effectRoom { return true }
        refuse(for: budget.effectShortage, into: &reply)
        return false
    }

    /// Writes the error, and ends the transaction or script of the command.
    mutating func refuse(for shortage: UnitBudget.Shortage, into reply: inout ReplyWriter) {
        unitBudget?.shortage = shortage
        reply.refuse(for: shortage)
    }
}

extension ReplyWriter {
    package mutating func refuse(for shortage: UnitBudget.Shortage) {
        switch shortage {
        case .effects:
            error("ERR the request writes too much at once; split it into smaller ones")
        case .disk: refuseForFullDisk()
        case .memory: refuseForFullMemory()
        }
    }
}

/// Limits the work of a request that names keys more than once, and reads them each time.
struct RepeatedKeys {
    /// Takes some tenths of a second. An element counts as 64 bytes more than it has.
    private static let byteLimit = 64 << 20

    private var seen: Set<UnsafeMutableRawPointer> = []
    private var distinctByteCount = 0
    private var repeatedByteCount = 0

    /// Whether the repeats cost more than the limit, and more than the keys themselves.
    var isExcessive: Bool { repeatedByteCount > max(Self.byteLimit, distinctByteCount) }

    mutating func add(_ entry: Entry, elementCount: Int) {
        let byteCount = entry.byteCount + 64 * elementCount
        if seen.insert(entry.base).inserted {
            distinctByteCount += byteCount
        } else {
            repeatedByteCount += byteCount
        }
    }
}
