import ClusterService
import EmberCluster
import Keyspace
import RESPCodec

/// One row of the table of commands that the server executes itself. The commands on keys have
/// their rows in the families of `Keyspace`.
///
/// It is a class, so that a request does not copy its row.
final class ServerCommand: Sendable {
    /// The kinds differ in what the handler may reach. A row takes the first one that is enough.
    enum Handler: Sendable {
        /// Answers at once.
        case now(@Sendable (Request, inout ReplyWriter) throws(CommandError) -> Void)
        /// Checks the arguments, and returns the work that ends with the reply.
        ///
        /// The service checks the role again. But a missing role comes before all other errors, and
        /// before any work on the arguments.
        case later(@Sendable (Request) throws(CommandError) -> PendingReply, role: AccessRole?)
        /// Reads or changes the state of the connection.
        case client(@Sendable (Request, Client, inout ReplyWriter) throws(CommandError) -> Void)

        /// For a command that has only subcommands. Its arity keeps requests from coming here.
        static let container = now { request, _ throws(CommandError) in throw request.arityError }

        /// For the subcommand `HELP`, in the form of Redis.
        static func help(_ command: String, _ lines: [String]) -> Self {
            .now { _, reply in
                reply.array(lines.count + 3)
                let head = "\(command) <subcommand> [<arg> [value] [opt] ...]. Subcommands are:"
                for line in [head] + lines + ["HELP", "    Prints this help."] {
                    reply.simple(text: line)
                }
            }
        }
    }

    typealias SlotChangeParser = @Sendable (Request) throws(CommandError) -> SlotChange

    /// All commands that a node answers: those of the keyspace, and ``all``.
    static let table = CommandTable(serverCommands: all.map(\.spec))

    /// Bytes of a request that carries neither keys nor values. Its arguments are turned into text,
    /// compared and quoted, which costs more per byte than storing does. The longest one that makes
    /// sense names every slot twice: 400 KB.
    private static let controlByteLimit = 1 << 20

    let spec: CommandSpec
    let handler: Handler
    let slotChange: SlotChangeParser?
    private let carriesData: Bool
    /// Whether a standalone Redis refuses it. `READONLY` and `READWRITE` do no harm, and pass.
    private let needsSlots: Bool

    /// - Parameters:
    ///   - arity: Number of arguments with the name; negative: at least that many.
    ///   - categories: Those that the flags do not imply.
    ///   - isListed: See `CommandSpec.isListed`. Unless it is `.immediate`, an unlisted command is
    ///     unknown in a transaction.
    ///   - carriesData: Whether the arguments are keys or values, which may have any size.
    ///   - slotChange: Reads the request as one step of a transaction of slot changes.
    convenience init(
        _ name: StaticString, _ arity: Int, _ flags: CommandFlags, keys: [KeySpec] = [],
        acl categories: CommandCategories = [], tips: CommandTips = [],
        channels: ChannelSpec = .none, script: ScriptNaming? = nil,
        inTransaction: TransactionRule = .queued, isListed: Bool = true, carriesData: Bool = false,
        slotChange: SlotChangeParser? = nil, _ handler: Handler
    ) {
        let categories = categories.withImplied(by: flags)
        var spec = CommandSpec(name, arity, flags, keys: keys, categories, tips: tips)
        spec.inTransaction = slotChange == nil ? inTransaction : .slotChange
        spec.isListed = isListed
        spec.channels = channels
        spec.script = script
        self.init(spec, handler, slotChange: slotChange, carriesData: carriesData)
    }

    private init(
        _ spec: CommandSpec, _ handler: Handler, slotChange: SlotChangeParser?, carriesData: Bool
    ) {
        self.spec = spec
        self.handler = handler
        self.slotChange = slotChange
        self.carriesData = carriesData
        let family = (spec.container ?? spec.name).description
        needsSlots = ["cluster", "clusterscan", "asking"].contains(family)
    }

    func asSubcommand(of container: StaticString) -> ServerCommand {
        var spec = spec
        spec.container = container
        return ServerCommand(spec, handler, slotChange: slotChange, carriesData: carriesData)
    }

    func accepts(sizeOf frame: CommandFrame) -> Bool {
        carriesData || frame.byteCount <= Self.controlByteLimit
    }

    /// Runs the handler. The table has checked the number of arguments.
    func execute(_ request: Request, for client: Client, into reply: inout ReplyWriter) {
        guard accepts(sizeOf: request.frame) else {
            return reply.error(
                text:
                    """
                    ERR the request is too large; this command accepts at most \
                    \(Self.controlByteLimit) bytes
                    """)
        }
        if needsSlots, client.database != nil {
            return reply.error(text: noClusterError)
        }
        do throws(CommandError) {
            switch handler {
            case .now(let answer): try answer(request, &reply)
            case .later(let begin, let role):
                if let role { try client.authorize(role) }
                client.answerLater(try begin(request))
            case .client(let answer): try answer(request, client, &reply)
            }
        } catch {
            error.write(into: &reply)
        }
    }
}

/// The commands that the connection itself must recognize.
extension CommandID {
    static let asking = named("asking")
    static let caching = named("client|caching")
    static let deleteUser = named("acl|deluser")
    static let exec = named("exec")
    static let flushAll = named("flushall")
    static let flushDatabase = named("flushdb")
    static let flushScripts = named("script|flush")
    static let hello = named("hello")
    static let select = named("select")
    static let setUser = named("acl|setuser")
    static let unpause = named("client|unpause")
    static let quit = named("quit")

    private static let countDistinct = named("pfcount")

    /// Whether Redis would send the command to its replicas, although it is no write.
    var mayReplicate: Bool { publishes || self == .countDistinct }

    static func named(_ name: String) -> CommandID {
        ServerCommand.table.all.first { $0.fullName == name }!.id
    }
}
