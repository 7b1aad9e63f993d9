// The commands of a Sentinel port. `SENTINEL` has unlisted rows in the one table, so that rules,
// roles and statistics work as for any command. The other ports do not find these rows.

import ClusterEngine
import ClusterService
import EmberCluster
import Keyspace
import RESPCodec

enum SentinelCommands {
    /// It gets the requests that fit no subcommand.
    static let container = row("sentinel", -1, flags: .admin, .now(refuse))

    /// With the spellings of Redis and of Valkey.
    static let subcommands: [ServerCommand] = [
        row("get-master-addr-by-name", 3, .now(address)),
        row("get-primary-addr-by-name", 3, .now(address)),
        row("master", 3, .now(primary)), row("primary", 3, .now(primary)),
        row("masters", 2, .now(primaries)), row("primaries", 2, .now(primaries)),
        row("replicas", 3, .now(replicas)), row("slaves", 3, .now(replicas)),
        row("sentinels", 3, .now(sentinels)), row("ckquorum", 3, .now(checkQuorum)),
        row("myid", 2, .now(ClusterQueries.myID)), row("help", 2, .help("SENTINEL", sentinelHelp)),
        row("failover", -3, flags: .admin, .later(failOver, role: .operator)),
    ]

    private static func row(
        _ name: StaticString, _ arity: Int, flags: CommandFlags = [],
        _ handler: ServerCommand.Handler
    ) -> ServerCommand {
        ServerCommand(
            name, arity, flags.union([.noScript, .loading, .stale]), inTransaction: .refused,
            isListed: false, handler)
    }

    // MARK: The commands of the port

    /// The commands that answer at once, and need nothing but the view and their connection.
    fileprivate static let queries = Set(
        ids(
            """
            client|caching client|getname client|id client|no-evict client|setinfo client|setname
            client|tracking ping role
            """)
            + ServerCommand.table.all.filter { $0.isOfSentinel && !$0.flags.contains(.admin) }
            .map(\.id))

    /// No command reads keys, publishes, begins a transaction, or concerns other clients or users.
    fileprivate static let all = queries.union(
        ids(
            """
            acl acl|cat acl|genpass acl|help acl|whoami auth client client|getredir client|help
            client|info client|reply client|trackinginfo command command|count command|docs
            command|getkeys command|getkeysandflags command|help command|info command|list hello
            info psubscribe punsubscribe quit reset sentinel sentinel|failover subscribe unsubscribe
            """))

    private static func ids(_ names: String) -> [CommandID] {
        names.split(whereSeparator: \.isWhitespace).map { CommandID.named(String($0)) }
    }

    static func refusal(of id: CommandID) -> String {
        """
        ERR unknown command '\(ServerCommand.table[id].fullName)' at a Sentinel port; use SENTINEL \
        GET-MASTER-ADDR-BY-NAME to find the address of the primary
        """
    }

    /// The row of a command that has another reply at this port; nil for all others.
    static func replacement(of id: CommandID) -> ServerCommand? { replacements[id] }

    private static let replacements: [CommandID: ServerCommand] = [
        .named("role"): row("role", 1, .now(role)),
        .named("command"): row("command", -1, .now(describe)),
        .named("command|count"): row("count", 2, .now { $1.integer(topLevel.count) }),
        .named("command|info"): row("info", -2, .now(describe)),
        .named("command|list"): row("list", -2, .now(list)),
        .named("command|docs"): row("docs", -2, .now { $1.map(0) }),
        .named("command|getkeys"): row("getkeys", -4, .now(findKeys)),
        .named("command|getkeysandflags"): row("getkeysandflags", -4, .now(findKeys)),
        .named("client|tracking"): row("tracking", -3, ignore("on", or: "off")),
        .named("client|caching"): row("caching", 3, ignore("yes", or: "no")),
        .named("client|no-evict"): row("no-evict", 3, ignore("on", or: "off")),
    ]

    /// Accepts a switch of the connection, and changes nothing. Some clients send their options to
    /// every server. Real tracking would show the names of changed keys at this port, or send them
    /// to another client, and `NO-EVICT` would lift the connection's memory limit.
    private static func ignore(_ on: StaticString, or off: StaticString) -> ServerCommand.Handler {
        .now { request, reply throws(CommandError) in
            guard request.has(on, at: 2) || request.has(off, at: 2) else { throw .syntax }
            reply.ok()
        }
    }

    private static let specs = ServerCommand.table.all.filter { all.contains($0.id) }
    private static let topLevel = specs.filter { $0.container == nil }

    /// `COMMAND` and `COMMAND INFO [command ...]`
    private static func describe(_ request: Request, into reply: inout ReplyWriter)
        throws(CommandError)
    {
        guard request.count - 2 <= specs.count else {
            throw .line(
                """
                ERR COMMAND INFO accepts at most \(specs.count) command names on the Sentinel port
                """)
        }
        let named = (2..<max(2, request.count)).map { position in
            let name = request.text(at: position).lowercased()
            return specs.first { $0.fullName == name }
        }
        reply.array(named.isEmpty ? topLevel.count : named.count)
        for spec in named.isEmpty ? topLevel : named {
            if let spec {
                ServerCommand.table.describe(spec.id, into: &reply)
            } else {
                reply.null()
            }
        }
    }

    /// `COMMAND LIST`
    private static func list(_ request: Request, into reply: inout ReplyWriter) throws(CommandError)
    {
        guard request.count == 2 else {
            throw .line(
                "ERR COMMAND LIST does not support FILTERBY on the Sentinel port")
        }
        reply.array(specs.count)
        for spec in specs { reply.bulk(text: spec.fullName) }
    }

    /// `COMMAND GETKEYS` and `COMMAND GETKEYSANDFLAGS`. No command of this port has keys.
    private static func findKeys(_ request: Request, into _: inout ReplyWriter) throws(CommandError)
    {
        guard let spec = ServerCommand.table.command(for: request.frame.dropFirst(2)),
            all.contains(spec.id)
        else { throw .line("ERR Invalid command specified") }
        throw .line("ERR The command has no key arguments")
    }

    /// `ROLE`
    private static func role(_ request: Request, into reply: inout ReplyWriter) {
        let view = request.sentinelView
        reply.array(2)
        reply.bulk("sentinel")
        guard case .success = view.primary else { return reply.array(0) }
        reply.array(1)
        reply.bulk(text: view.name)
    }

    /// The section `sentinel` of `INFO`.
    static func write(_ view: SentinelView, to info: inout InfoText) {
        let primary = view.primary
        info.section("Sentinel")
        info.field("sentinel_masters", (try? primary.get()) == nil ? 0 : 1)
        info.field("sentinel_tilt", 0)
        info.field("sentinel_tilt_since_seconds", -1)
        info.field("sentinel_total_tilt", 0)
        info.field("sentinel_running_scripts", 0)
        info.field("sentinel_scripts_queue_length", 0)
        info.field("sentinel_simulate_failure_flags", 0)
        switch primary {
        case .success(let primary): info.field("master0", text: view.summary(of: primary))
        case .failure(let absence): info.field("ember_no_master_reason", text: absence.reason)
        }
    }

    // MARK: Queries

    /// `SENTINEL GET-MASTER-ADDR-BY-NAME name`
    private static func address(_ request: Request, into reply: inout ReplyWriter)
        throws(CommandError)
    {
        let view = request.sentinelView
        guard let primary = try view.primaryIfKnown(), request.text(at: 2) == view.name else {
            return reply.nullArray()
        }
        let address = view.address(of: primary.node)
        reply.array(2)
        reply.bulk(text: address.host)
        reply.bulk(text: "\(address.respPort)")
    }

    /// `SENTINEL MASTERS`
    private static func primaries(_ request: Request, into reply: inout ReplyWriter)
        throws(CommandError)
    {
        let view = request.sentinelView
        reply.write(try view.primaryIfKnown().map { [view.fields(of: $0)] } ?? [])
    }

    /// `SENTINEL MASTER name`
    private static func primary(_ request: Request, into reply: inout ReplyWriter)
        throws(CommandError)
    {
        let view = try request.namedView()
        reply.write(view.fields(of: try view.requiredPrimary()))
    }

    /// `SENTINEL REPLICAS name`
    private static func replicas(_ request: Request, into reply: inout ReplyWriter)
        throws(CommandError)
    {
        let view = try request.namedView()
        reply.write(view.replicas(of: try view.requiredPrimary()))
    }

    /// `SENTINEL SENTINELS name`
    private static func sentinels(_ request: Request, into reply: inout ReplyWriter)
        throws(CommandError)
    {
        let view = try request.namedView()
        _ = try view.primaryIfKnown()
        reply.write(view.sentinels)
    }

    /// `SENTINEL CKQUORUM name`. A leader has a majority of the voters, which a failover needs.
    private static func checkQuorum(_ request: Request, into reply: inout ReplyWriter)
        throws(CommandError)
    {
        let view = try request.namedView()
        let usable = "\(view.usableCount) usable Sentinels."
        if !view.hasLeader {
            throw .line(
                """
                NOQUORUM \(usable) This node sees no Raft leader, and a failover requires a leader
                """)
        }
        _ = try view.requiredPrimary()
        reply.simple(text: "OK \(usable) The cluster has a leader, which decides failovers")
    }

    // MARK: Changes

    /// `SENTINEL FAILOVER name [COORDINATED]` starts a handover. OK means accepted, as in Sentinel.
    private static func failOver(_ request: Request) throws(CommandError) -> PendingReply {
        guard request.count == 3 || request.count == 4 && request.has("coordinated", at: 3) else {
            throw .syntax
        }
        let shard = try request.namedView().requiredPrimary().shard
        let failover = FailoverRequest(shard: shard.id, mode: .graceful)
        let author = request.author
        return .ok { service throws(ClusterError) in
            do throws(ClusterError) {
                _ = try await service.startFailover(
                    failover, createdBy: author, idempotencyKey: nil)
            } catch {
                // The usual line would recommend `CLUSTER FAILOVER FORCE`.
                guard case .blocked(let blockers) = error else { throw error }
                throw .unsupported(blockers.map(\.message).joined(separator: "; "))
            }
        }
    }

    /// Sentinel uses these subcommands for its own configuration and elections.
    private static let refusedNames: Set<String> = [
        "config", "debug", "flushconfig", "info-cache", "is-master-down-by-addr",
        "is-primary-down-by-addr", "monitor", "pending-scripts", "remove", "reset", "set",
        "simulate-failure",
    ]

    private static func refuse(_ request: Request, into _: inout ReplyWriter) throws(CommandError) {
        guard request.count > 1 else { throw request.arityError }
        let word = String(decoding: request.frame[1].prefix(128), as: UTF8.self)
        let name = word.lowercased()
        if subcommands.contains(where: { $0.spec.name.description == name }) {
            throw .line("ERR wrong number of arguments for 'sentinel|\(name)' command")
        }
        guard refusedNames.contains(name) else {
            throw .line("ERR unknown subcommand '\(word)'. Try SENTINEL HELP.")
        }
        throw .line(
            """
            ERR SENTINEL \(name.uppercased()) is not supported: the cluster manages failovers \
            itself; inspect and change the cluster with emberctl
            """)
    }
}

extension CommandSpec {
    /// Whether it is `SENTINEL` or one of its subcommands.
    var isOfSentinel: Bool { !isListed && (container ?? name).description == "sentinel" }
}

extension CommandID {
    var isAtSentinelPort: Bool { SentinelCommands.all.contains(self) }
    /// Whether a Sentinel port answers it during a slow script.
    var asksSentinel: Bool { SentinelCommands.queries.contains(self) }
}

extension Request {
    fileprivate var sentinelView: SentinelView {
        guard let port = sender.sentinel else { preconditionFailure("\(name) at another port") }
        return port.view(of: view)
    }

    /// The view, if the argument behind the subcommand is the primary's name.
    fileprivate func namedView() throws(CommandError) -> SentinelView {
        let view = sentinelView
        guard text(at: 2) == view.name else { throw .line("ERR No such master with that name") }
        return view
    }
}

extension SentinelView {
    /// Nil if the view has changed since the request was admitted. More clients go on to the next
    /// sentinel after an empty reply than after an error.
    fileprivate func primaryIfKnown() throws(CommandError) -> Primary? {
        if refusal != nil { return nil }
        return try requiredPrimary()
    }

    fileprivate func requiredPrimary() throws(CommandError) -> Primary {
        do { return try primary.get() } catch { throw .line("ERR No master: \(error.reason)") }
    }
}

extension ReplyWriter {
    fileprivate mutating func write(_ fields: SentinelView.Fields) {
        map(fields.count)
        for (name, value) in fields { field(name, value) }
    }

    fileprivate mutating func write(_ list: [SentinelView.Fields]) {
        array(list.count)
        for fields in list { write(fields) }
    }
}

private let sentinelHelp = [
    "CKQUORUM name", "    Checks that the cluster has a Raft leader, which a failover requires.",
    "FAILOVER name [COORDINATED]",
    "    Starts a planned failover to a replica. No writes are lost.",
    "GET-MASTER-ADDR-BY-NAME name", "    Returns the host and port of the primary.",
    "GET-PRIMARY-ADDR-BY-NAME name", "    The same as GET-MASTER-ADDR-BY-NAME.",
    "MASTER name", "    Describes the primary.",
    "MASTERS", "    Describes the primary, as a list with one entry.",
    "MYID", "    Returns the ID of this node.",
    "PRIMARIES", "    The same as MASTERS.",
    "PRIMARY name", "    The same as MASTER.",
    "REPLICAS name", "    Describes the replicas.",
    "SENTINELS name", "    Describes the other nodes that have a Sentinel port.",
    "SLAVES name", "    The same as REPLICAS.",
]
