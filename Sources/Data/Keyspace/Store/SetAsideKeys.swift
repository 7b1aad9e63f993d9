// Keys on their way into a file that an operator may send to a live primary, days later (see
// "What is on disk" in KeyStorage/DESIGN.md). Clients have written there since. So the file has
// whole values, and its commands create a key only where there is none. They never change or remove
// one.

package import EmberCluster
import RDBFormat
import RESPCodec

/// Keys with their values, apart from their store. Any thread may turn them into commands.
struct SetAsideKeys {
    private struct Key {
        let name: [UInt8]
        let database: Database?
        let expiry: Int64?
        let value: DetachedValue
        let seed: HashSeed
    }

    /// A larger payload is written in pieces, because a request has a limit.
    private static let wholeByteLimit = 16 << 20
    /// A larger collection shares its chunks, and is dumped when no lock is held.
    private static let dumpedByteLimit = 64 << 10

    private var keys: [Key] = []
    /// Of the values that are dumped.
    private var digest = SlotDigest()
    /// About the size of the commands.
    private(set) var byteCount = 0

    mutating func add(_ entry: Entry, of partition: borrowing StorePartition) {
        let slot = HashSlot(Int(entry.slot))!
        let expiry = partition.contents.expiries.when(entry)
        let database = partition.keyspace(of: slot).database(of: slot)
        let isShared = entry.isObject && entry.byteCount > Self.dumpedByteLimit
        if !isShared { digest += SlotDigest(of: entry, expiry: expiry) }
        byteCount += entry.byteCount + 64
        keys.append(
            Key(
                name: Array(entry.key), database: database, expiry: expiry,
                value: isShared
                    ? .object(entry.object().copy()) : .dumped(ValuePayload.dump(entry)),
                seed: SlotDigest.seed(of: entry, expiry: expiry)))
    }

    /// Appends the commands. A `SELECT` stands before the keys of a database.
    ///
    /// - Returns: A checksum that does not depend on the order of the keys.
    @discardableResult
    func write(to bytes: inout [UInt8]) -> UInt64 {
        var sum = digest.sum
        var selected: Database?
        for key in keys {
            if let database = key.database, database != selected {
                var command = ReplyWriter(capacity: 32)
                command.select(database)
                bytes += command.bytes
                selected = database
            }
            if case .object(let object) = key.value {
                let hash = ValueOutput(.digest, seed: key.seed)
                hash.write(object)
                sum &+= hash.digest
            }
            let payload = key.value.payload(byteLimit: .max)
            bytes +=
                payload.count > Self.wholeByteLimit
                ? Self.pieces(of: key, payload) : Self.restore(key, payload)
        }
        return sum
    }

    private static func restore(_ key: Key, _ payload: [UInt8]) -> [UInt8] {
        let output = key.name.withUnsafeBytes { ValueOutput(.commands, key: $0) }
        output.command("RESTORE") { arguments in
            arguments.add(key.expiry ?? 0)
            payload.withUnsafeBytes { arguments.add($0) }
            arguments.add("ABSTTL")
        }
        return output.take()
    }

    private static func pieces(of key: Key, _ payload: [UInt8]) -> [UInt8] {
        let staging = StagingKey.name(in: keySlot(key.name, in: key.database), of: "set-aside")
        let output = staging.withUnsafeBytes { ValueOutput(.commands, key: $0) }
        output.command("DEL") { _ in }
        var bytes = output.take()
        do {
            var pieces = try ValuePieces(of: staging, payload: payload)
            while let commands = try pieces.next() { bytes += commands }
        } catch {
            preconditionFailure("the store cannot read its own payload: \(error)")
        }
        if let expiry = key.expiry { output.command("PEXPIREAT") { $0.add(expiry) } }
        output.command("RENAMENX") { arguments in key.name.withUnsafeBytes { arguments.add($0) } }
        output.command("DEL") { _ in }
        bytes += output.take()
        return bytes
    }
}

/// The writes of a former primary that its successor lacks.
///
/// Their effects are relative, like `LPOP`, or they remove keys. On other data they would destroy
/// newer writes, so they are kept as text for people.
package struct DivergedWrites {
    fileprivate struct Key: Hashable {
        let name: [UInt8]
        let slot: HashSlot
    }

    /// One line for each effect: the number of its unit, and its words as `MONITOR` shows them. A
    /// line with `SELECT` names the database of those that follow.
    package private(set) var text: [UInt8] = []
    /// The keys that the effects name, each once.
    fileprivate var keys: [Key] = []

    /// - Parameter units: Of the store's stream.
    package init(_ units: UnsafeRawBufferPointer) {
        var parser = RequestParser(limits: EffectReader.limits)
        var seen: Set<Key> = []
        var selected: Database?
        var number = 0
        EffectHead.forEachUnit(in: units) { head, body in
            guard head.kind == .commands else { return }
            number += 1
            if let database = head.database, database != selected {
                text += "\(number) \"SELECT\" \"\(database)\"\n".utf8
            }
            var rest = body
            var database = head.database
            while case .request(let frame, let count) = parser.next(rest) {
                addLine(for: frame, inUnit: number)
                database = frame.selectedDatabase ?? database
                selected = database ?? selected
                keys += Self.keys(of: frame).map { Key(name: $0, slot: keySlot($0, in: database)) }
                    .filter { seen.insert($0).inserted }
                rest = UnsafeRawBufferPointer(rebasing: rest[count...])
            }
        }
    }

    private mutating func addLine(for frame: CommandFrame, inUnit number: Int) {
        text += String(number).utf8
        for position in 0..<frame.count {
            text += " \"".utf8
            for byte in frame[position] { appendEscaped(byte, to: &text) }
            text += "\"".utf8
        }
        text += "\n".utf8
    }

    private static func keys(of frame: CommandFrame) -> [[UInt8]] {
        var refusal = ReplyWriter(capacity: 16)
        guard let id = CommandTable.standard.resolve(frame, into: &refusal) else { return [] }
        return (CommandTable.standard[id].keyPositions(in: frame) ?? []).map { Array(frame[$0]) }
    }
}

extension EmbeddedKeyspace {
    /// The slots that have keys, except arriving ones. Keys of a former cluster have no generation.
    package func occupiedSlots() -> [(slot: HashSlot, generation: Revision?)] {
        var found: [(slot: HashSlot, generation: Revision?)] = []
        forEachPartition { partition in
            var start = 0
            while let tableIndex = partition.contents.nextOccupied(from: start) {
                start = tableIndex + 1
                let generation = partition.keeping.records[tableIndex].generation
                guard generation != SlotKeeping.arriving,
                    partition.contents.tables[tableIndex].count > 0
                else { continue }
                let slot = layout.slot(partition: partition.index, tableIndex: tableIndex)
                found.append((slot, generation))
            }
        }
        return found
    }

    /// Produces the commands that create all keys, in pieces. Nobody may write meanwhile.
    package func writeCommandsForAllKeys(_ write: ([UInt8]) -> Void) {
        for (slot, _) in occupiedSlots() {
            var position: UInt32 = 0
            repeat {
                let piece = withPartition(of: slot) {
                    $0.keysToSetAside(at: layout.tableIndex(of: slot), from: position)
                }
                var commands: [UInt8] = []
                piece.keys.write(to: &commands)
                write(commands)
                position = piece.next
            } while position != 0
        }
    }

    /// Returns the commands that create the keys of these writes, as this store has them now.
    ///
    /// - Parameter byteLimit: A key is left out if it would take the sum beyond this. One short
    ///   write may touch a value of gigabytes.
    /// - Returns: Also whether no key was left out.
    package func commands(
        creatingKeysOf writes: DivergedWrites, byteLimit: Int
    ) -> (commands: [UInt8], hasAll: Bool) {
        var keys = SetAsideKeys()
        var hasAll = true
        for key in writes.keys {
            let name = key.name
            let slot = key.slot
            withPartition(of: slot) { partition in
                let found = name.withUnsafeBytes { partition.storedEntry(of: $0, in: slot) }
                guard let entry = found else { return }
                guard entry.byteCount <= byteLimit - keys.byteCount else {
                    hasAll = false
                    return
                }
                keys.add(entry, of: partition)
            }
        }
        var commands: [UInt8] = []
        keys.write(to: &commands)
        return (commands, hasAll)
    }
}
