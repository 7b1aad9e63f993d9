// Finds the keys that the units of a backlog change (see EffectSink.swift for their layout).
//
// One unit can have a million keys, or a value of hundreds of megabytes, and it can lie in many
// blocks. `EffectReader` needs a whole unit in one piece. This reader skips values by their length,
// and can stop before any argument. Its cursor has all that it needs to continue.

import EmberCluster
import Keyspace

/// A position in the replication stream: before a unit (the writes of one command or transaction),
/// a command, or an argument.
struct ChangeCursor: Hashable {
    /// Which arguments of a command are keys that it may change. An argument is identified by the
    /// number of arguments from it to the end of the command, so the last one is 1.
    struct Keys: Hashable {
        /// The argument that is the next key; 0 if no key follows.
        var next = 0
        var last = 0
        /// The distance between keys; 0 for `SORT`, whose key follows the word `STORE`.
        var step = 1
    }

    var offset: UInt64
    /// Bytes from ``offset`` to the end of the unit; 0 between units.
    var bytesLeft = 0
    /// The database of the unit's next commands; nil in the keyspace `slots`.
    var database: Database?
    /// The unread arguments of the current command; 0 between commands.
    var argumentsLeft = 0
    var keys = Keys()
}

/// Parses the backlog from a cursor on, and collects the names of the changed keys. The cursor
/// comes from a client, so nothing in it is trusted.
struct ChangeReader {
    /// The backlog does not have the bytes at the cursor, or they are not what the cursor says.
    struct Lost: Error {}

    /// Limits the work done for one reply.
    struct Budget {
        /// How many units, commands and arguments may be read. A `SET` takes four steps, and the
        /// whole budget takes about a millisecond.
        var steps = 16_384
        /// How many bytes of key names may be collected. The last name may exceed the limit.
        var nameBytes = 256 << 10
    }

    /// Describes which keys a command in the replication stream changes.
    private enum Rule {
        /// A negative `last` counts from the end.
        case keys(first: Int, last: Int, step: Int)
        case sort
        case flushAll
        case flushDatabase
    }

    /// The rule of each command, by its index; nil for a command that never appears as an effect,
    /// because it propagates other commands or nothing.
    private static let rules = CommandTable.standard.all.map(rule(of:))
    /// No command has a longer name.
    private static let wordByteLimit = 32

    private(set) var cursor: ChangeCursor
    private(set) var changes = ChangedKeys()
    private var budget: Budget
    private let slice: (UInt64) -> BacklogSlice?
    /// The part of the backlog that is being parsed, which begins at the offset ``windowStart``.
    /// `owner` keeps it allocated.
    private var window = UnsafeRawBufferPointer(start: nil, count: 0)
    private var windowStart: UInt64 = 0
    private var owner: BacklogSlice?
    /// The argument that was read last, such as a command name or a key.
    private var word: [UInt8] = []

    /// - Parameter slice: Returns the bytes from an offset on, or nil if they are gone.
    init(at cursor: ChangeCursor, budget: Budget, slice: @escaping (UInt64) -> BacklogSlice?) {
        self.cursor = cursor
        self.budget = budget
        self.slice = slice
    }

    /// Reads until the budget is spent, or up to `end`, which is the end of a unit.
    mutating func read(upTo end: UInt64) throws(Lost) {
        guard cursor.offset <= end, cursor.bytesLeft <= end - cursor.offset else { throw Lost() }
        while cursor.offset < end, budget.steps > 0, budget.nameBytes > 0 {
            budget.steps -= 1
            if cursor.argumentsLeft > 0 {
                try readArgument()
            } else if cursor.bytesLeft > 0 {
                try readCommand()
            } else {
                try readHead(before: end)
            }
        }
    }

    // MARK: Effects

    private mutating func readHead(before end: UInt64) throws(Lost) {
        guard end - cursor.offset >= EffectHead.byteCount else { throw Lost() }
        cursor.bytesLeft = EffectHead.byteCount
        try copy(EffectHead.byteCount)
        guard let head = word.withUnsafeBytes({ EffectHead($0) }),
            head.bodyByteCount <= end - cursor.offset
        else { throw Lost() }
        cursor.bytesLeft = head.bodyByteCount
        cursor.database = head.database
        switch head.kind {
        case .commands: return
        case .slotEmptied: if let slot = head.slot { changes.emptied.insert(slot) }
        case .slotKept, .mark: break
        // These kinds occur only in copies, never in the stream.
        case .copyPart, .copyEnd: throw Lost()
        }
        try skip(head.bodyByteCount)
    }

    /// Reads the words that name a command, and finds out where its keys are.
    private mutating func readCommand() throws(Lost) {
        let count = try readLength(after: "*")
        cursor.argumentsLeft = count
        try readWord()
        if isWord("select") { return try readSelection() }
        switch Self.rules[try readCommandID().index] {
        case .keys(let first, let last, let step)?:
            cursor.keys = .init(
                next: max(0, count - first), last: last < 0 ? -last : max(0, count - last),
                step: step)
        case .sort?: cursor.keys = .init(step: 0)
        case .flushAll?: changes.emptied = .all
        case .flushDatabase?:
            changes.emptied =
                cursor.database.map { changes.emptied.union(SlotSet($0.slot)) } ?? .all
        case nil: throw Lost()
        }
    }

    /// Finds the command whose name is in ``word``, and reads its subcommand if it has one.
    private mutating func readCommandID() throws(Lost) -> CommandID {
        let table = CommandTable.standard
        guard let id = word.withUnsafeBytes({ table.command(named: $0) }) else { throw Lost() }
        guard table.isContainer(id) else { return id }
        try readWord()
        // Charge more, because finding a subcommand scans the whole table.
        budget.steps -= 64
        guard let subcommand = word.withUnsafeBytes({ table.subcommand(named: $0, of: id) }) else {
            throw Lost()
        }
        return subcommand
    }

    private mutating func readSelection() throws(Lost) {
        try readWord()
        cursor.database = Int(String(decoding: word, as: UTF8.self)).flatMap { Database($0) }
        guard cursor.database != nil, cursor.argumentsLeft == 0 else { throw Lost() }
    }

    private mutating func readArgument() throws(Lost) {
        let count = try readLength(after: "$")
        let keys = cursor.keys
        let isKey = cursor.argumentsLeft == keys.next && keys.next >= keys.last
        let mayBeStore = keys.step == 0 && count == "store".utf8.count
        if isKey || mayBeStore { try copy(count) } else { try skip(count) }
        try endArgument()
        if isKey {
            addName()
            cursor.keys.next = max(0, keys.next - keys.step)
        }
        if mayBeStore, isWord("store") { cursor.keys.next = cursor.argumentsLeft }
    }

    /// Adds the key in ``word`` to the changes, unless it repeats the previous key, as is common.
    private mutating func addName() {
        let database = cursor.database ?? .zero
        budget.nameBytes -= word.count
        guard changes.names[database]?.last != word else { return }
        changes.names[database, default: []].append(exchange(&word, with: []))
    }

    private static func rule(of spec: CommandSpec) -> Rule? {
        switch spec.fullName {
        case "sort": return .sort
        case "flushall": return .flushAll
        case "flushdb": return .flushDatabase
        default:
            let written = spec.keys.filter { !$0.access.contains(.readOnly) }
            let part = CommandSpec(spec.name, spec.arity, [], keys: written, [])
            guard !part.hasMovableKeys, let range = part.keyRange else { return nil }
            return .keys(first: range.first, last: range.last, step: range.step)
        }
    }

    // MARK: RESP

    private func isWord(_ keyword: StaticString) -> Bool {
        word.withUnsafeBytes { equalsIgnoringCase($0, keyword) }
    }

    /// Copies a short argument.
    private mutating func readWord() throws(Lost) {
        let count = try readLength(after: "$")
        guard count <= Self.wordByteLimit, cursor.argumentsLeft > 0 else { throw Lost() }
        try copy(count)
        try endArgument()
    }

    /// Skips the CRLF after an argument. Like the parser of requests, it does not check these
    /// bytes.
    private mutating func endArgument() throws(Lost) {
        try skip(2)
        cursor.argumentsLeft -= 1
    }

    /// Reads a line such as `*3` or `$12`.
    private mutating func readLength(after marker: Unicode.Scalar) throws(Lost) -> Int {
        guard try readByte() == UInt8(ascii: marker) else { throw Lost() }
        var length = 0
        // No length in a unit has more than ten digits.
        for _ in 0...10 {
            let byte = try readByte()
            if byte == UInt8(ascii: "\r") {
                try skip(1)
                return length
            }
            guard case let digit = byte &- UInt8(ascii: "0"), digit < 10 else { break }
            length = length * 10 + Int(digit)
        }
        throw Lost()
    }

    // MARK: Bytes

    private mutating func readByte() throws(Lost) -> UInt8 {
        let position = try positionInWindow()
        try skip(1)
        return window[position]
    }

    /// Reads so many bytes into ``word``.
    private mutating func copy(_ count: Int) throws(Lost) {
        guard count <= cursor.bytesLeft else { throw Lost() }
        word.removeAll(keepingCapacity: true)
        while word.count < count {
            let position = try positionInWindow()
            let part = UnsafeRawBufferPointer(
                rebasing: window[position...].prefix(count - word.count))
            word += part
            try skip(part.count)
        }
    }

    private mutating func skip(_ count: Int) throws(Lost) {
        guard count <= cursor.bytesLeft else { throw Lost() }
        cursor.offset += UInt64(count)
        cursor.bytesLeft -= count
    }

    /// Moves the window to the cursor if the cursor has left it.
    private mutating func positionInWindow() throws(Lost) -> Int {
        let position = cursor.offset - windowStart
        if position < window.count { return Int(position) }
        guard cursor.bytesLeft > 0, let next = slice(cursor.offset), next.count > 0 else {
            throw Lost()
        }
        owner = next
        window = next.withUnsafeBytes { $0 }
        windowStart = cursor.offset
        return 0
    }
}
