import EmberCluster
package import Keyspace
package import RESPCodec

/// The commands of one client between `MULTI` and `EXEC`.
///
/// The arguments are copied, because the client's input buffer does not stay. All copies lie in one
/// block of memory.
package final class Transaction {
    fileprivate struct Command {
        let id: CommandID
        let changesSlots: Bool
        /// Where the argument ranges of the command begin.
        let start: Int
        let count: Int
    }

    /// The queued commands. A client's next transaction uses the memory again.
    struct Buffers {
        fileprivate var commands: [Command] = []
        fileprivate var ranges: [ArgumentRange] = []
        fileprivate var bytes: [UInt8] = []
    }

    /// A client keeps the memory of a transaction up to this size, which no limit counts.
    private static let retainedByteLimit = 2 << 10

    private var buffers: Buffers
    /// Whether a command failed to queue. No more commands are stored, and `EXEC` returns an error.
    package private(set) var isAborted = false
    /// Whether `EXEC` was undone once to let another thread run. That is allowed only once, so that
    /// the transaction finishes.
    var hasGivenWay = false
    /// Where the keys of all kept commands are, unless ``maySelect`` holds.
    package private(set) var routing = KeyRouting.anywhere
    /// Whether a command may select another database. Only `EXEC` finds out where the keys are.
    var maySelect = false
    /// Whether a queued command is `SELECT`. A `SELECT` in a script affects only that script.
    private var hasSelect = false
    /// Whether a command reads or writes keys without naming them, as `FLUSHALL` does.
    private var touchesAllKeys = false
    private var spansDatabase = false
    /// Whether a command may change keys.
    package private(set) var hasWrites = false
    /// The greatest need for disk space among the queued writes; deletions need the least.
    private var diskUse = DiskUse.deletes
    private var flushes = false
    /// Whether a command may write keys of slots that it does not name.
    private var writesAllKeys: Bool { flushes || scriptsSpanSlots || maySelect }
    /// Whether a command may add to what the store keeps.
    package private(set) var mayNeedMemory = false
    private(set) var mayOutgrowRequest = false
    private var mayExceedBudget = false
    /// Whether a write may be refused while it runs, so that the others must be undone.
    var needsSavepoint: Bool {
        mayExceedBudget && count > 1 || hasWrites && (isHuge || maySelect && count > 1)
    }
    /// Whether the transaction is so large that even its fast commands can take seconds. The time
    /// limit then applies to them too.
    var isHuge: Bool { buffers.ranges.count > 1 << 21 || searchCount > 1 << 16 || trimCount > 16 }
    /// The number of arguments of commands on non-string values. Each may cause a linear search of
    /// a packed value.
    private var searchCount = 0
    /// The number of `XADD`s with options. Each may trim a whole stream, and `COPY` lets a client
    /// create large streams cheaply.
    private var trimCount = 0
    /// The uncompressed size of the compressed values that the commands restore.
    private(set) var uncompressedByteCount = 0

    /// Whether a command runs a script.
    private(set) var hasScripts = false
    /// Whether a command of the server runs under the locks, as scripts and `SCRIPT LOAD` do.
    private(set) var hasServerCommandsInUnit = false
    private var hasCrossSlotScripts = false
    /// Whether a script may touch keys of any slot.
    private var scriptsSpanSlots: Bool { hasCrossSlotScripts || hasScripts && routing == .anywhere }

    /// Whether a command of the keyspace reads other slots too.
    private var spansSlots = false

    /// Number of commands that visit every slot, and that `EXEC` cannot leave out.
    private var costlyCount = 0
    /// The limit for ``costlyCount``. Each such command takes up to some milliseconds.
    private static let costlyLimit = 128
    /// The maximum number of commands. A limit is needed because even a command that is skipped for
    /// lack of time or reply space costs some of both.
    private static let commandLimit = 1 << 20

    init(reusing spare: Buffers?) {
        buffers = spare ?? Buffers()
        buffers.commands.removeAll(keepingCapacity: true)
        buffers.ranges.removeAll(keepingCapacity: true)
        buffers.bytes.removeAll(keepingCapacity: true)
    }

    /// Nil if they are too large to keep.
    var reusableBuffers: Buffers? { byteCount <= Self.retainedByteLimit ? buffers : nil }

    /// Number of queued commands.
    package var count: Int { buffers.commands.count }

    /// Whether all commands change the topology. A transaction has only such commands, or none.
    package var changesSlots: Bool { buffers.commands.first?.changesSlots ?? false }

    /// The memory that the queued commands take, in bytes.
    package var byteCount: Int {
        buffers.bytes.count + buffers.ranges.count * MemoryLayout<ArgumentRange>.stride
            + buffers.commands.count * MemoryLayout<Command>.stride
    }

    /// Memory that the commands take when their values are uncompressed.
    var expandedByteCount: Int { byteCount + uncompressedByteCount }

    /// Describes the transaction for the check of whether this node may execute it.
    package func request(readsCopies: Bool) -> ServingGate.Request {
        var request = ServingGate.Request(routing, isWrite: hasWrites, readsCopies: readsCopies)
        request.touchesAllKeys = touchesAllKeys
        request.spansDatabase = spansDatabase
        request.writesAllKeys = writesAllKeys
        request.hasScripts = hasScripts
        request.selectsDatabase = maySelect && hasSelect
        guard hasWrites, !isAborted else { return request }
        request.write = WriteSize(byteCount: buffers.bytes.count + uncompressedByteCount, diskUse)
        return request
    }

    /// The slot that the writes go to; nil if that is not known.
    var writtenSlot: HashSlot? { maySelect ? nil : routing.slot }

    /// The slots that the commands touch.
    var scope: UnitScope {
        if spansSlots || scriptsSpanSlots || maySelect { return .allSlots }
        // A transaction without keys can lock any slot, so use slot 0.
        return .slot(routing.slot ?? HashSlot(0)!)
    }

    /// Why the command cannot be part of this transaction; nil if it can.
    func refusal(of spec: CommandSpec) -> String? {
        var name: String { spec.fullName.uppercased().replacing("|", with: " ") }
        if spec.flags.contains(.noMulti) { return "ERR Command not allowed inside a transaction" }
        if spec.inTransaction == .refused {
            return "ERR \(name) is not allowed inside a transaction"
        }
        if count == Self.commandLimit {
            return "ERR a transaction can contain at most \(Self.commandLimit) commands"
        }
        if spec.isCostly, costlyCount == Self.costlyLimit {
            return """
                ERR a transaction can contain at most \(Self.costlyLimit) expensive commands \
                such as \(name)
                """
        }
        guard !buffers.commands.isEmpty, spec.changesSlots != changesSlots else { return nil }
        return """
            ERR \(name) is not allowed here: CLUSTER ADDSLOTS, DELSLOTS, SETSLOT and BUMPEPOCH \
            cannot be combined with other commands in a transaction
            """
    }

    /// Copies a command whose keys are at `route`. The transaction must not be aborted.
    func append(_ spec: CommandSpec, _ frame: CommandFrame, _ route: KeyRouting) {
        precondition(!isAborted, "\(spec.fullName) is added to an aborted transaction")
        let id = spec.id
        buffers.commands.append(
            Command(
                id: id, changesSlots: spec.changesSlots, start: buffers.ranges.count,
                count: frame.count))
        for position in 0..<frame.count {
            let argument = frame[position]
            buffers.ranges.append(
                ArgumentRange(offset: UInt32(buffers.bytes.count), count: UInt32(argument.count)))
            buffers.bytes.append(contentsOf: argument)
        }
        if routing == .anywhere {
            routing = route
        } else if route != .anywhere, route != routing {
            routing = .crossSlot
        }
        touchesAllKeys = touchesAllKeys || id.touchesAllKeys
        spansDatabase = spansDatabase || !id.isKeyed && id.staysInDatabase
        if id.isKeyed, !spec.categories.contains(.string) { searchCount += frame.count }
        if spec.categories.contains(.stream), frame.mayTrimWhileAdding { trimCount += 1 }
        if spec.inTransaction == .inUnit { hasServerCommandsInUnit = true }
        if spec.isCostly { costlyCount += 1 }
        if spec.maySelect, spec.script == nil { hasSelect = true }
        flushes = flushes || id.touchesAllKeys && id.isWrite
        if id.isWrite {
            hasWrites = true
            diskUse = max(diskUse, id.diskUse)
        }
        mayNeedMemory = mayNeedMemory || id.mayNeedMemory
        mayOutgrowRequest = mayOutgrowRequest || id.mayOutgrowRequest
        mayExceedBudget = mayExceedBudget || spec.mayExceedBudget(frame)
        uncompressedByteCount += frame.uncompressedByteCount
        spansSlots = spansSlots || id.isExecutedByKeyspace && !id.isKeyed
    }

    /// Records that the last queued command runs a script with these traits.
    func noteScript(_ traits: ScriptTraits) {
        hasScripts = true
        if traits.mayWrite { mayExceedBudget = true }
        if traits.has(.allowCrossSlotKeys) { hasCrossSlotScripts = true }
        guard traits.mayWrite else { return }
        // `diskUse` stays as it is, because a script's writes are checked one by one as it runs.
        hasWrites = true
    }

    /// Marks the transaction as failed, and frees its commands. As in Redis, `EXEC` still routes by
    /// their slots, so it may answer with a redirect.
    package func abort() {
        isAborted = true
        buffers = Buffers()
    }

    package func contains(_ isWanted: (CommandID) -> Bool) -> Bool {
        buffers.commands.contains { isWanted($0.id) }
    }

    /// Calls `body` with every command, in order. The frames are valid during the call.
    package func forEach(_ body: (CommandID, CommandFrame) -> Void) {
        let buffers = buffers
        buffers.bytes.withUnsafeBytes { bytes in
            buffers.ranges.withUnsafeBufferPointer { ranges in
                for command in buffers.commands {
                    // There are bytes, because the name of a command is never empty.
                    let frame = CommandFrame(
                        base: bytes.baseAddress!, ranges: ranges.baseAddress! + command.start,
                        count: command.count)
                    body(command.id, frame)
                }
            }
        }
    }
}

extension CommandSpec {
    /// Whether it is `SELECT`, or runs a script.
    var maySelect: Bool {
        inTransaction == .inUnit && (script != nil || name.description == "select")
    }
    fileprivate var changesSlots: Bool { inTransaction == .slotChange }
    fileprivate var isCostly: Bool { changesSlots || id.touchesAllKeys && id.isWrite }
}
