import EmberCluster
package import RESPCodec

/// The table of commands: those of the keyspace, then those that a server adds.
///
/// A name is looked up without allocation and in either case: folded into two words, hashed into
/// 1,024 buckets, confirmed by comparing the words. Immutable after its initialiser, so shared
/// freely.
package struct CommandTable: @unchecked Sendable {
    /// The commands of the keyspace, and the containers of some of them.
    package static let standard = CommandTable(
        serverCommands: [
            CommandSpec("cluster", -2, [], [.slow]), CommandSpec("memory", -2, [], [.slow]),
            CommandSpec("object", -2, [], [.slow]),
            CommandSpec("xgroup", -2, [], [.slow]), CommandSpec("xinfo", -2, [], [.slow]),
        ])

    static let keyspaceCount = Command.families.joined().count

    private static let bucketCount = 1_024
    private static let vacant: UInt16 = .max

    // Pointers only: a copy of the table, which each request may need, counts no references.

    /// All commands, in the order of their indices.
    package let all: UnsafeBufferPointer<CommandSpec>
    /// Folded names of the commands, by index; only those of top-level commands are used.
    private let names: UnsafePointer<FoldedName>
    /// Buckets of commands, or `vacant`; linear probing.
    private let buckets: UnsafePointer<UInt16>
    /// The listed subcommands of each command, by index.
    private let subcommandIDs: UnsafePointer<[CommandID]>
    /// The facts that every request needs, by index, eight to a cache line.
    let facts: UnsafePointer<CommandFacts>
    /// The functions that execute the commands of the keyspace, by index.
    let onKeys: UnsafePointer<Command.KeyHandler>
    private let onKeyspace: UnsafePointer<Command.OnKeyspace?>

    /// The memory of a table is never freed, so keep it in a global constant.
    ///
    /// - Parameter serverCommands: They must include the containers of ``standard``.
    package init(serverCommands: [CommandSpec]) {
        var commands: [Command?] = Command.families.joined().map { $0 }
        commands += serverCommands.map { _ in nil }
        let specs = (commands.compactMap { $0?.spec } + serverCommands).enumerated().map {
            $1.at(index: $0, isOfServer: $0 >= Self.keyspaceCount)
        }
        let count = specs.count
        // Subcommands take no buckets.
        let nameCount = specs.count { $0.container == nil }
        precondition(nameCount < Self.bucketCount / 2, "\(nameCount) commands need more buckets")
        all = UnsafeBufferPointer(start: Self.keep(specs), count: count)
        onKeys = Self.keep(commands.map { $0?.onKeys ?? .none })
        onKeyspace = Self.keep(commands.map { $0?.onKeyspace })
        let subcommands = specs.filter { $0.container != nil && $0.isListed }
        subcommandIDs = Self.keep(
            specs.map { spec in subcommands.filter { $0.isSubcommand(of: spec) }.map(\.id) })
        let names = UnsafeMutablePointer<FoldedName>.allocate(capacity: count)
        let buckets = UnsafeMutablePointer<UInt16>.allocate(capacity: Self.bucketCount)
        let facts = UnsafeMutablePointer<CommandFacts>.allocate(capacity: count)
        buckets.initialize(repeating: Self.vacant, count: Self.bucketCount)
        for (index, spec) in specs.enumerated() {
            (names + index).initialize(to: FoldedName())
            (facts + index).initialize(to: CommandFacts(spec, among: specs))
            guard spec.container == nil, spec.isListed else { continue }
            let name = FoldedName(spec.nameBytes)
            precondition(
                spec.nameBytes.count > FoldedName.exactLimit
                    || spec.nameBytes.allSatisfy { $0 &- 0x61 < 26 },
                "the short name \(spec.name) has more than letters")
            names[index] = name
            var bucket = name.bucket
            while buckets[bucket] != Self.vacant { bucket = (bucket + 1) % Self.bucketCount }
            buckets[bucket] = UInt16(index)
        }
        self.names = UnsafePointer(names)
        self.buckets = UnsafePointer(buckets)
        self.facts = UnsafePointer(facts)
    }

    /// The table lives as long as the process.
    private static func keep<Element>(_ elements: [Element]) -> UnsafePointer<Element> {
        let kept = UnsafeMutableBufferPointer<Element>.allocate(capacity: elements.count)
        _ = kept.initialize(fromContentsOf: elements)
        return UnsafePointer(kept.baseAddress!)
    }

    /// The id of a server's command must come from this table. The row is lent, so reading one of
    /// its fields counts no references.
    package subscript(id: CommandID) -> CommandSpec {
        unsafeAddress {
            precondition(id.index < all.count, "command \(id.index) is of another table")
            return all.baseAddress! + id.index
        }
    }

    /// Returns the function for a command of the keyspace that names no keys.
    func handler(of id: CommandID) -> Command.OnKeyspace {
        guard let execute = onKeyspace[id.index] else {
            preconditionFailure("\(id) is not executed by the keyspace")
        }
        return execute
    }

    /// The top-level command of this name, in either case.
    package func command(named name: UnsafeRawBufferPointer) -> CommandID? {
        let folded = FoldedName(name)
        var bucket = folded.bucket
        while buckets[bucket] != Self.vacant {
            let index = Int(buckets[bucket])
            if names[index] == folded,
                name.count <= FoldedName.exactLimit || equalsIgnoringCase(name, all[index].name)
            {
                return facts[index].id
            }
            bucket = (bucket &+ 1) % Self.bucketCount
        }
        return nil
    }

    /// Whether the command has subcommands.
    package func isContainer(_ id: CommandID) -> Bool { facts[id.index].isContainer }

    /// ``CommandSpec/script``, without a copy of the row.
    package func script(of id: CommandID) -> ScriptNaming? { facts[id.index].script }

    /// ``CommandSpec/flags``, without a copy of the row.
    package func flags(of id: CommandID) -> CommandFlags { all[id.index].flags }

    /// The subcommand of this name, in either case.
    package func subcommand(
        named name: UnsafeRawBufferPointer, of container: CommandID
    ) -> CommandID? {
        subcommandIDs[container.index].last { equalsIgnoringCase(name, all[$0.index].name) }
    }

    /// In the order of `COMMAND`.
    package func subcommands(of container: CommandID) -> [CommandSpec] {
        guard isContainer(container) else { return [] }
        let container = self[container]
        return listed { $0.isSubcommand(of: container) }
    }

    /// The commands that are no subcommands, in the order of `COMMAND`.
    package var topLevel: [CommandSpec] { listed { $0.container == nil } }

    private func listed(_ isIncluded: (CommandSpec) -> Bool) -> [CommandSpec] {
        let found = all.filter { $0.isListed && isIncluded($0) }
        return found.filter { !$0.id.isExecutedByKeyspace }
            + found.filter(\.id.isExecutedByKeyspace)
    }

    /// The unlisted command or subcommand that a request asks for; nil if there is none, or if the
    /// number of arguments is wrong.
    package func unlistedCommand(_ frame: CommandFrame) -> CommandSpec? {
        all.last { spec in
            !spec.isListed && facts[spec.id.index].accepts(argumentCount: frame.count)
                && equalsIgnoringCase(frame[0], spec.container ?? spec.name)
                && (spec.container == nil || equalsIgnoringCase(frame[1], spec.name))
        }
    }

    /// The command or subcommand that a request names, listed or not, whatever its arity. It is
    /// slow for subcommands and unlisted commands.
    package func command(for frame: CommandFrame) -> CommandSpec? {
        if let id = command(named: frame[0]), !isContainer(id) { return self[id] }
        let family = all.filter { equalsIgnoringCase(frame[0], $0.container ?? $0.name) }
        guard family.count > 1, frame.count > 1 else { return family.first { $0.container == nil } }
        return family.first { $0.container != nil && equalsIgnoringCase(frame[1], $0.name) }
    }

    // MARK: Requests

    /// The command (or subcommand) a request asks for. When there is none, or the number of
    /// arguments is wrong, the error is written in Redis' words and the result is nil.
    package func resolve(_ frame: CommandFrame, into reply: inout ReplyWriter) -> CommandID? {
        guard let id = command(named: frame[0]) else {
            reply.error(text: unknownCommandText(frame))
            return nil
        }
        if frame.count > 1, facts[id.index].isContainer {
            return resolveSubcommand(of: id, frame, into: &reply)
        }
        return checkingArity(of: id, frame, into: &reply)
    }

    /// The result of ``resolve(_:into:)`` if that is a script or a command on keys; else nil.
    @inline(__always)
    func keyedCommand(of frame: CommandFrame) -> CommandID? {
        guard var id = command(named: frame[0]) else { return nil }
        if frame.count > 1, facts[id.index].isContainer {
            guard subcommandIDs[id.index].contains(where: { $0.isKeyed }),
                let named = subcommand(named: frame[1], of: id)
            else { return nil }
            id = named
        }
        guard id.isKeyed || facts[id.index].script != nil else { return nil }
        return facts[id.index].accepts(argumentCount: frame.count) ? id : nil
    }

    private func resolveSubcommand(
        of container: CommandID, _ frame: CommandFrame, into reply: inout ReplyWriter
    ) -> CommandID? {
        guard let id = subcommand(named: frame[1], of: container) else {
            let got = String(decoding: frame[1].prefix(quoteLimit), as: UTF8.self)
            let name = self[container].name.description.uppercased()
            reply.error(text: "ERR unknown subcommand '\(got)'. Try \(name) HELP.")
            return nil
        }
        return checkingArity(of: id, frame, into: &reply)
    }

    @inline(__always)
    private func checkingArity(
        of id: CommandID, _ frame: CommandFrame, into reply: inout ReplyWriter
    ) -> CommandID? {
        guard facts[id.index].accepts(argumentCount: frame.count) else {
            wrongArgumentCount(id, into: &reply)
            return nil
        }
        return id
    }

    package func wrongArgumentCount(_ id: CommandID, into reply: inout ReplyWriter) {
        reply.error(text: "ERR wrong number of arguments for '\(self[id].fullName)' command")
    }
}

/// How much of what a client sent is quoted back in an error; Redis' own limit.
private let quoteLimit = 128

private func unknownCommandText(_ frame: CommandFrame) -> String {
    var arguments: [UInt8] = []
    for index in 1..<max(frame.count, 1) where arguments.count < quoteLimit {
        let room = quoteLimit - arguments.count
        arguments += [0x27] + frame[index].prefix(room) + [0x27, 0x20]
    }
    let name = String(decoding: frame[0].prefix(quoteLimit), as: UTF8.self)
    return "ERR unknown command '\(name)', with args beginning with: "
        + String(decoding: arguments, as: UTF8.self)
}

/// The part of a ``CommandSpec`` that is on the way of every request.
struct CommandFacts {
    let id: CommandID
    private let arity: Int8
    /// Position of the first key; 0 for commands without keys, and when they must be searched.
    let firstKey: Int8
    let lastKey: Int8
    let keyStep: Int8
    let isContainer: Bool
    let script: ScriptNaming?

    fileprivate init(_ spec: CommandSpec, among all: [CommandSpec]) {
        id = spec.id
        arity = Int8(spec.arity)
        let range = spec.hasMovableKeys ? nil : spec.keyRange
        firstKey = Int8(range?.first ?? 0)
        lastKey = Int8(range?.last ?? 0)
        keyStep = Int8(range?.step ?? 1)
        isContainer = all.contains { $0.isSubcommand(of: spec) }
        script = spec.script
    }

    @inline(__always)
    func accepts(argumentCount count: Int) -> Bool {
        arity >= 0 ? count == Int(arity) : count >= -Int(arity)
    }
}

/// The length and both ends of a name in either case, as two words that may overlap.
///
/// Setting the bit 0x20 folds the letters, and makes nothing else equal to a letter. It also folds
/// `_` and `-` onto other bytes, so equal words do not prove that such names are equal.
private struct FoldedName: Equatable {
    /// Names up to this length consist of letters. A longer name is also compared byte by byte.
    static let exactLimit = 6

    private var first: UInt64 = 0
    private var second: UInt64 = 0
    private var count = 0

    init() {}

    @inline(__always)
    init(_ name: UnsafeRawBufferPointer) {
        count = name.count
        switch count {
        case 0: break
        case 1...3:
            first =
                UInt64(name[0]) | UInt64(name[count &>> 1]) << 8
                | UInt64(name[count &- 1]) << 16
        case 4...7:
            first = UInt64(name.loadUnaligned(as: UInt32.self))
            second = UInt64(name.loadUnaligned(fromByteOffset: count &- 4, as: UInt32.self))
        default:
            first = name.loadUnaligned(as: UInt64.self)
            second = name.loadUnaligned(fromByteOffset: count &- 8, as: UInt64.self)
        }
        first |= 0x2020_2020_2020_2020
        second |= 0x2020_2020_2020_2020
    }

    @inline(__always) var bucket: Int {
        let mixed =
            (first &+ second &* 0x9E37_79B9_7F4A_7C15 &+ UInt64(truncatingIfNeeded: count))
            &* 0xD6E8_FEB8_6659_FD93
        return Int(truncatingIfNeeded: mixed &>> 54)
    }
}

extension CommandSpec {
    fileprivate func isSubcommand(of other: CommandSpec) -> Bool {
        guard let container, other.container == nil else { return false }
        return equalsIgnoringCase(other.nameBytes, container)
    }

    fileprivate var nameBytes: UnsafeRawBufferPointer {
        UnsafeRawBufferPointer(start: name.utf8Start, count: name.utf8CodeUnitCount)
    }
}

/// Whether the bytes are the lower-case word, letters in either case.
package func equalsIgnoringCase(_ bytes: UnsafeRawBufferPointer, _ word: StaticString) -> Bool {
    guard bytes.count == word.utf8CodeUnitCount else { return false }
    for index in 0..<bytes.count {
        guard bytes[index].lowercased == word.utf8Start[index] else { return false }
    }
    return true
}
