package import EmberCluster
import RESPCodec

/// Why a stream of effects cannot be followed any further. Nothing of the unit was executed, unless
/// it says so.
package enum EffectError: Error, Hashable, Sendable {
    /// These bytes are no unit of effects.
    case malformed
    /// The store refused a command of the unit, with this reply: the stores differ. The unit is
    /// executed in part.
    case refused(String)
}

/// The effects that may fail without a sign that the stores differ (see SlotCopy.swift).
package enum ExpectedFailures: Hashable, Sendable {
    case never
    /// A copy has not brought the keys of this slot and of the later ones yet.
    case fromSlot(Int)

    fileprivate func include(_ slot: HashSlot) -> Bool {
        switch self {
        case .never: false
        case .fromSlot(let first): slot.index >= first
        }
    }
}

/// The effects that have failed and were skipped, because an operator wanted that.
package struct SkippedEffects: Hashable, Sendable {
    /// So many are described. A file may have millions.
    package static let descriptionLimit = 100

    package private(set) var count = 0
    /// Command, slot and error of the first ones. Keys and values may be secrets.
    package private(set) var descriptions: [String] = []

    package init() {}

    fileprivate mutating func add(_ description: @autoclosure () -> String) {
        count += 1
        if descriptions.count < Self.descriptionLimit { descriptions.append(description()) }
    }

    package mutating func merge(_ other: SkippedEffects) {
        count += other.count
        descriptions += other.descriptions.prefix(Self.descriptionLimit - descriptions.count)
    }
}

/// Executes effects of another store: on a replica, from a file, at the target of a migration.
///
/// Owner: who reads the stream.
package struct EffectReader: ~Copyable {
    /// A command of a unit.
    private enum Effect {
        case onKeys(CommandID, CommandFrame, HashSlot)
        /// `SELECT`. It only changes the ``Cursor``.
        case selection
        /// The keys of a database are removed, or without one all keys.
        case flush(Database?)
    }

    /// How far the body of a unit is read.
    private struct Cursor {
        var position = 0
        /// Of the next commands.
        var database: Database?
    }

    /// A copied value has some bytes more than the largest one of a client.
    static let limits = {
        var limits = RequestLimits()
        limits.bulkByteLimit += 1 << 20
        limits.requestByteLimit = Int(UInt32.max)
        return limits
    }()

    private var parser = RequestParser(limits: Self.limits)
    private var prefetch = EffectPrefetch()
    private var reply = ReplyWriter(capacity: 256)
    /// Of the present call.
    private var expected = ExpectedFailures.never

    /// Nil if an effect that fails ends the stream.
    package private(set) var skipped: SkippedEffects?

    /// - Parameter skipsFailures: Whether to go on behind an effect that fails.
    package init(skipsFailures: Bool = false) { skipped = skipsFailures ? SkippedEffects() : nil }

    /// Executes all units that `stream` holds to their end. Those who read the keyspace see each
    /// unit whole or not at all.
    ///
    /// - Parameter arriving: The slots that another shard hands over, if the units are from there.
    ///   They must touch nothing else.
    /// - Returns: The number of bytes of these units. The rest is the beginning of the next one.
    package mutating func apply<Partitions>(
        _ stream: UnsafeRawBufferPointer, arrivingIn arriving: SlotSet? = nil,
        to keyspace: EmbeddedKeyspace<Partitions>, ignoring expected: ExpectedFailures = .never
    ) throws(EffectError) -> Int {
        self.expected = expected
        var position = 0
        var fetched = 0
        while position + EffectHead.byteCount <= stream.count {
            guard let head = EffectHead(UnsafeRawBufferPointer(rebasing: stream[position...]))
            else { throw .malformed }
            let end = position + head.unitByteCount
            guard end <= stream.count else { break }
            if position >= fetched {
                let rest = UnsafeRawBufferPointer(rebasing: stream[position...])
                fetched = position + prefetch.fetch(rest, from: keyspace.partitions)
            }
            if let arriving {
                guard head.kind == .commands, head.database == nil, let slot = head.slot,
                    arriving.contains(slot)
                else { throw .malformed }
            }
            let isArriving = arriving != nil
            try apply(
                head, UnsafeRawBufferPointer(rebasing: stream[position..<end]),
                isArriving: isArriving, to: keyspace)
            position = end
        }
        return position
    }

    private mutating func apply<Partitions>(
        _ head: EffectHead, _ unit: UnsafeRawBufferPointer, isArriving: Bool,
        to keyspace: EmbeddedKeyspace<Partitions>
    ) throws(EffectError) {
        let body = UnsafeRawBufferPointer(rebasing: unit[EffectHead.byteCount...])
        if head.kind == .commands, !isArriving, let slot = head.slot,
            try applyAlone(body, of: unit, in: slot, database: head.database, to: keyspace)
        {
            return
        }
        if head.kind == .mark {
            guard head.slot == nil, TimeMark(body: body) != nil else { throw .malformed }
            return
        }
        let hasCommands = head.kind == .commands || head.kind == .copyPart
        guard hasCommands ? isValid(body, behind: head) : [0, 8].contains(body.count)
        else { throw .malformed }
        let scope = head.slot.map(UnitScope.slot) ?? .allSlots
        var refusal: String?
        keyspace.withUnit(scope, original: unit) { held in
            if isArriving, let slot = head.slot, !held.keyspace.isArriving(slot) {
                refusal =
                    "received migrated keys for slot \(slot), which this node is not importing"
            } else if let slot = head.slot, head.kind == .copyPart || head.kind == .copyEnd {
                held.setPartial(hasCommands, slot)
                if hasCommands { refusal = execute(body, behind: head, in: held) }
            } else if let slot = head.slot, !hasCommands {
                let generation =
                    body.isEmpty ? nil : UInt64(littleEndian: body.loadUnaligned(as: UInt64.self))
                held.apply(generation: generation, of: slot, isEmptied: head.kind == .slotEmptied)
            } else {
                refusal = execute(body, behind: head, in: held)
            }
            if isArriving, refusal != nil { held.discardOriginal() }
        }
        if let refusal { throw .refused(refusal) }
    }

    /// Executes a unit of one command. Nearly all units are of this kind.
    ///
    /// - Returns: False, and nothing is done, if the unit is not exactly one command on keys.
    private mutating func applyAlone<Partitions>(
        _ body: UnsafeRawBufferPointer, of unit: UnsafeRawBufferPointer, in slot: HashSlot,
        database: Database?, to keyspace: EmbeddedKeyspace<Partitions>
    ) throws(EffectError) -> Bool {
        var cursor = Cursor(database: database)
        guard case .onKeys(let command, let frame, slot)? = next(in: body, &cursor),
            cursor.position == body.count
        else { return false }
        keyspace.partitions.withPartition(keyspace.layout.partition(of: slot)) { partition in
            partition.effects?.beginUnit(original: unit)
            partition.apply(command, frame, in: slot, database: database, into: &reply)
            partition.effects?.endUnit(slot: slot, in: partition.keyspace(of: slot))
        }
        if let refusal = refusal(of: command, in: slot) { throw .refused(refusal) }
        return true
    }

    /// The store's error reply to the last command; nil if it was executed, or may fail.
    private mutating func refusal(of command: CommandID, in slot: HashSlot) -> String? {
        guard reply.bytes.first == UInt8(ascii: "-"), !expected.include(slot) else {
            return nil
        }
        let error = String(decoding: reply.bytes.dropFirst().dropLast(2), as: UTF8.self)
        let cause = redactingKeys(inError: error)
        guard skipped != nil else { return cause }
        skipped?.add("\(CommandTable.standard[command].fullName) in slot \(slot): \(cause)")
        return nil
    }

    /// Whether all commands can be read, and are of the head's slot.
    private mutating func isValid(_ body: UnsafeRawBufferPointer, behind head: EffectHead) -> Bool {
        var cursor = Cursor(database: head.database)
        while cursor.position < body.count {
            let isValid =
                switch next(in: body, &cursor) {
                case .onKeys(_, _, let slot)?: slot == head.slot ?? slot
                case .selection?, .flush(nil)?: head.slot == nil
                case .flush?: head.kind == .commands
                case nil: false
                }
            guard isValid else { return false }
        }
        return true
    }

    /// The first refusal, if there is one.
    private mutating func execute(
        _ body: UnsafeRawBufferPointer, behind head: EffectHead, in unit: borrowing KeyspaceUnit
    ) -> String? {
        var cursor = Cursor(database: head.database)
        while let effect = next(in: body, &cursor) {
            switch effect {
            case .onKeys(let command, let frame, let slot):
                unit.apply(
                    command, frame, in: slot, database: cursor.database,
                    isOfCopy: head.kind == .copyPart, into: &reply)
                if let refusal = refusal(of: command, in: slot) { return refusal }
            case .selection: break
            case .flush(let database): unit.removeAll(of: database)
            }
        }
        return nil
    }

    /// Divides the effects of a unit over several slots into units of one slot each.
    ///
    /// - Parameter slots: Effects on other slots are left out.
    /// - Returns: Nil if the unit removes all keys.
    package mutating func divide(
        _ body: UnsafeRawBufferPointer, over slots: SlotSet
    ) -> [UInt8]? {
        let (units, removesAll) = divideAfterFlush(body, over: slots)
        return removesAll ? nil : units
    }

    /// The same, but if the unit removes all keys, only the effects after that are returned.
    package mutating func divideAfterFlush(
        _ body: UnsafeRawBufferPointer, over slots: SlotSet
    ) -> (units: [UInt8], removesAll: Bool) {
        var parts: [(slot: HashSlot, keyspace: KeyspaceKind, commands: [UInt8])] = []
        var indices: [HashSlot: Int] = [:]
        var removesAll = false
        var cursor = Cursor()
        while case let start = cursor.position, let effect = next(in: body, &cursor) {
            let slot: HashSlot
            switch effect {
            case .onKeys(_, _, let own): slot = own
            case .flush(let database?): slot = database.slot
            case .selection: continue
            case .flush(nil):
                parts = []
                indices = [:]
                removesAll = true
                continue
            }
            guard slots.contains(slot) else { continue }
            let bytes = body[start..<cursor.position]
            if let index = indices[slot] {
                parts[index].commands += bytes
            } else {
                indices[slot] = parts.count
                parts.append((slot, cursor.database == nil ? .slots : .databases, Array(bytes)))
            }
        }
        let units = parts.reduce(into: [UInt8]()) {
            $0.addUnit(.commands, in: $1.slot, of: $1.keyspace, $1.commands)
        }
        return (units, removesAll)
    }

    /// Nil at the end of the body, and for bytes that are no effect.
    @inline(__always)
    private mutating func next(in body: UnsafeRawBufferPointer, _ cursor: inout Cursor) -> Effect? {
        reply.removeAll()
        let rest = UnsafeRawBufferPointer(rebasing: body[cursor.position...])
        guard case .request(let frame, let count) = parser.next(rest) else { return nil }
        cursor.position += count
        guard let command = CommandTable.standard.resolve(frame, into: &reply) else {
            cursor.database = frame.selectedDatabase
            return cursor.database == nil ? nil : .selection
        }
        switch CommandTable.standard.routing(of: frame, for: command, in: cursor.database) {
        case .slot(let slot): return .onKeys(command, frame, slot)
        // Of the commands without keys, only the flushes write.
        case .anywhere where command.isWrite && !command.isKeyed:
            return .flush(command.staysInDatabase ? cursor.database : nil)
        case .anywhere, .crossSlot: return nil
        }
    }
}

extension CommandFrame {
    /// Nil unless this is the `SELECT` of a unit of effects.
    var selectedDatabase: Database? {
        guard count == 2, equalsIgnoringCase(self[0], "select") else { return nil }
        return parseDecimal(self[1]).flatMap { Database(Int($0)) }
    }
}
