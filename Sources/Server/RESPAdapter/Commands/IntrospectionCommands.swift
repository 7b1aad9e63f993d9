import EmberCluster
import Keyspace
import RESPCodec

/// The subcommands of `COMMAND`.
enum IntrospectionCommands {
    private static var table: CommandTable { ServerCommand.table }

    static let topLevelCount = table.topLevel.count
    /// Each command, followed by its subcommands.
    private static let listed = table.topLevel.flatMap { [$0] + table.subcommands(of: $0.id) }
    // Many clients ask for one of these on each connection.
    private static let allInfo = ConstantReply { table.describeAll(into: &$0) }
    private static let allDocs = ConstantReply { CommandDocs.describe(table.topLevel, into: &$0) }
    private static let allNames = ConstantReply { write(namesOf: listed, into: &$0) }
    private static let infos = Dictionary(
        uniqueKeysWithValues: listed.map(\.id).map { id in
            (id, ConstantReply { table.describe(id, into: &$0) })
        })

    /// The command of a name such as `get` or `cluster|nodes`.
    private static func command(named name: UnsafeRawBufferPointer) -> CommandID? {
        guard let bar = name.firstIndex(of: UInt8(ascii: "|")) else {
            return table.command(named: name)
        }
        let container = UnsafeRawBufferPointer(rebasing: name[..<bar])
        let rest = UnsafeRawBufferPointer(rebasing: name[(bar + 1)...])
        return table.command(named: container).flatMap { table.subcommand(named: rest, of: $0) }
    }

    /// `COMMAND` and `COMMAND INFO [command ...]`
    static func info(_ request: Request, into reply: inout ReplyWriter) throws(CommandError) {
        guard request.count > 2 else { return allInfo.write(into: &reply) }
        // One name can ask for kilobytes.
        guard request.count - 2 <= 1_024 else {
            throw .line("ERR COMMAND INFO takes at most 1024 names")
        }
        reply.array(request.count - 2)
        for position in 2..<request.count {
            if let id = command(named: request.frame[position]) {
                infos[id]?.write(into: &reply) ?? table.describe(id, into: &reply)
            } else {
                reply.null()
            }
        }
    }

    /// `COMMAND DOCS [command ...]`. An unknown name is left out, and so is a repeated one.
    static func docs(_ request: Request, into reply: inout ReplyWriter) {
        guard request.count > 2 else { return allDocs.write(into: &reply) }
        var seen = Set<CommandID>()
        let named = (2..<request.count).compactMap { command(named: request.frame[$0]) }
        CommandDocs.describe(
            named.filter { seen.insert($0).inserted }.map { table[$0] }, into: &reply)
    }

    /// `COMMAND LIST [FILTERBY MODULE name | ACLCAT category | PATTERN pattern]`
    static func list(_ request: Request, into reply: inout ReplyWriter) throws(CommandError) {
        guard request.count > 2 else { return allNames.write(into: &reply) }
        let specs: [CommandSpec]
        if request.count == 5, request.has("filterby", at: 2) {
            if request.has("module", at: 3) {
                specs = []
            } else if request.has("pattern", at: 3) {
                var matcher = GlobMatcher()
                let pattern = request.frame[4]
                specs = listed.filter { spec in
                    var name = spec.fullName
                    return name.withUTF8 { matcher.matches(pattern, UnsafeRawBufferPointer($0)) }
                }
                if matcher.isExhausted { return GlobMatcher.refuse(into: &reply) }
            } else if request.has("aclcat", at: 3) {
                let category = CommandCategories(name: request.text(at: 4).lowercased())
                specs = listed.filter { category?.isSubset(of: $0.categories) == true }
            } else {
                throw .syntax
            }
        } else {
            throw .syntax
        }
        write(namesOf: specs, into: &reply)
    }

    private static func write(namesOf specs: [CommandSpec], into reply: inout ReplyWriter) {
        reply.array(specs.count)
        for spec in specs { reply.bulk(text: spec.fullName) }
    }

    /// `COMMAND GETKEYS command [arg ...]`
    static func getKeys(_ request: Request, into reply: inout ReplyWriter) throws(CommandError) {
        let inner = request.frame.dropFirst(2)
        let positions = try keys(in: inner).positions
        reply.array(positions.count)
        for position in positions { reply.bulk(inner[position]) }
    }

    /// `COMMAND GETKEYSANDFLAGS command [arg ...]`
    static func getKeysAndFlags(
        _ request: Request, into reply: inout ReplyWriter
    ) throws(CommandError) {
        let inner = request.frame.dropFirst(2)
        let (spec, positions) = try keys(in: inner)
        let accesses = spec.keyAccesses(in: inner)
        reply.array(positions.count)
        for position in positions {
            reply.array(2)
            reply.bulk(inner[position])
            table.describe(access: accesses[position] ?? [], into: &reply)
        }
    }

    private static func keys(
        in inner: CommandFrame
    ) throws(CommandError) -> (spec: CommandSpec, positions: [Int]) {
        guard let spec = table.command(for: inner), spec.isListed else {
            throw .line("ERR Invalid command specified")
        }
        guard spec.namesKeys else {
            throw .line("ERR The command has no key arguments")
        }
        let count = inner.count
        guard spec.arity < 0 ? count >= -spec.arity : count == spec.arity else {
            throw .line("ERR Invalid number of arguments specified for command")
        }
        let positions = spec.keyPositions(in: inner) ?? []
        guard !positions.isEmpty || spec.flags.contains(.noMandatoryKeys) else {
            throw .line("ERR Invalid arguments specified for command")
        }
        return (spec, positions)
    }
}

let commandHelp = [
    "(no subcommand)", "    Describes every command.",
    "COUNT", "    Counts the supported commands.",
    "DOCS [command ...]", "    Explains commands and their arguments.",
    "GETKEYS command [arg ...]", "    Lists the arguments of a command that are keys.",
    "GETKEYSANDFLAGS command [arg ...]",
    "    Like GETKEYS, but also shows how the command accesses each key.",
    "INFO [command ...]", "    Describes the given commands.",
    "LIST [FILTERBY (MODULE name|ACLCAT category|PATTERN pattern)]", "    Lists command names.",
]
