// What one unit may cost (see "Effects" in Keyspace/DESIGN.md). A unit is a command, a transaction
// or a script.
//
// Most commands cost about the size of their request, which is checked before they run. The others
// ask the budget when they know their need, and before they change anything. A transaction or a
// script shares one budget among its commands, and is undone when one of them is refused. The limit
// of the reply is in the `ReplyWriter` that the commands of the unit share.

package import RESPCodec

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
    /// The bytes that one command may read where its work is a product, such as members times
    /// keys. That takes a second or two. Lower: large unions must be split. Higher: longer stalls.
    static let workLimit = 1 << 30
    /// The work for an element beside its own bytes.
    static let workPerElement = 64
    /// Effects wait in memory several times over, so they follow the memory limit down to this.
    private static let smallStoreByteCount = 32 << 20
    /// The effects of a small request may be so much larger than the request.
    private static let marginByteCount = 4 << 10

    private let requestByteCount: Int
    private var diskByteLimit = Int.max
    private var memoryByteLimit: Int
    private(set) var effectByteCount = 0
    private var messageByteCount = 0
    private var growth = 0
    /// Set when a command was refused, or the unit has passed a limit.
    package internal(set) var shortage: Shortage?

    /// - Parameter requestByteCount: The request is admitted, so its own effects always fit.
    package init(requestByteCount: Int = 0, effectByteLimit: Int = UnitBudget.effectByteLimit) {
        self.requestByteCount = requestByteCount
        memoryByteLimit = effectByteLimit
    }

    /// Bytes of effects that are left. Negative if the unit has made too many.
    var effectRoom: Int { min(effectRoomInMemory, effectRoomOnDisk) }

    /// The next base of the append-only log may grow by fewer bytes than this.
    var growthRoom: Int { diskByteLimit == .max ? .max : diskByteLimit - growth }

    private var effectRoomInMemory: Int {
        memoryByteLimit + 2 * requestByteCount - effectByteCount - messageByteCount
    }

    private var effectRoomOnDisk: Int {
        max(diskByteLimit, Self.marginByteCount + 2 * requestByteCount) - effectByteCount
    }

    var effectShortage: Shortage {
        effectRoomOnDisk < effectRoomInMemory ? .disk : .effects
    }

    /// Takes the limits that hold for the next command. A full disk has more room for one that
    /// drains keys.
    ///
    /// - Parameter memoryLimit: Of the store, in bytes; `Int.max` for none.
    mutating func prepare(for call: KeyspaceCall, memoryLimit: Int) {
        diskByteLimit = call.diskByteLimit
        memoryByteLimit = min(memoryByteLimit, max(memoryLimit, Self.smallStoreByteCount))
    }

    /// Counts what a command has done, in bytes.
    ///
    /// - Parameter growth: Of a copy of the store; negative if it has shrunk.
    mutating func spend(effects: Int = 0, messages: Int = 0, growth: Int = 0) {
        effectByteCount += effects
        messageByteCount += messages
        self.growth += growth
        if effectRoom < 0, shortage == nil { shortage = effectShortage }
    }
}

extension StorePartition {
    /// The budget of the present unit. A command that runs alone has a whole one.
    func budget(of call: KeyspaceCall) -> UnitBudget {
        if let unitBudget { return unitBudget }
        var budget = UnitBudget(requestByteCount: call.arguments.byteCount)
        budget.prepare(for: call, memoryLimit: memory.limitOfStore)
        return budget
    }

    /// Writes the error, and ends the transaction or script of the command.
    mutating func refuse(for shortage: UnitBudget.Shortage, into reply: inout ReplyWriter) {
        unitBudget?.shortage = shortage
        reply.refuse(for: shortage)
    }
}

extension CommandSpec {
    /// Whether the request is a write that may be refused while it runs: its cost does not follow
    /// from its size, or its reply has data that it removes.
    package func mayExceedBudget(_ frame: CommandFrame) -> Bool {
        guard id.isKeyspaceWrite else { return false }
        return id.mayTakeLong
            || keys.contains { key in
                let access = key.finder?(frame).access ?? key.access
                // That leaves out `HINCRBY` and its kin, which answer with a number.
                return access.contains(.access)
                    && (access.contains(.delete) || categories.contains(.string)
                        || !id.mayNeedMemory)
            }
    }
}

extension ReplyWriter {
    package mutating func refuse(for shortage: UnitBudget.Shortage) {
        switch shortage {
        case .effects:
            error("ERR the request writes too much data at once; split it into smaller requests")
        case .disk: refuseForFullDisk()
        case .memory: refuseForFullMemory()
        }
    }
}

extension Entry {
    /// The work of reading the whole value, in bytes.
    func work(elementCount: Int) -> Int { byteCount + UnitBudget.workPerElement * elementCount }
}

/// Limits the work of a request that names keys more than once, and reads them each time.
struct RepeatedKeys {
    /// Takes some tenths of a second.
    private static let byteLimit = 64 << 20

    private var seen: Set<UnsafeMutableRawPointer> = []
    private var distinctByteCount = 0
    private var repeatedByteCount = 0

    /// Whether the repeats cost more than the limit, and more than the keys themselves.
    var isExcessive: Bool { repeatedByteCount > max(Self.byteLimit, distinctByteCount) }

    mutating func add(_ entry: Entry, elementCount: Int) {
        let byteCount = entry.work(elementCount: elementCount)
        if seen.insert(entry.base).inserted {
            distinctByteCount += byteCount
        } else {
            repeatedByteCount += byteCount
        }
    }
}
