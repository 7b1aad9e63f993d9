// These commands administer a server of Redis. Most have no use in a cluster, and are refused.

import ClusterService
import EmberCluster
import Keyspace
import Logging
import RESPCodec

enum AdminCommands {
    private typealias Row = ServerCommand

    static let rows: [ServerCommand] = [
        Row(
            "shutdown", -1, [.admin, .noScript, .loading, .stale, .noMulti, .allowBusy],
            .client(shutDown)),
        Row(
            "debug", -2, [.admin, .noScript, .loading, .stale],
            refusal("ERR DEBUG command not allowed. This server has no option that enables it.")),
        Row(
            "failover", -1, [.admin, .noScript, .stale],
            refusal(
                "ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.",
                inDatabases:
                    "ERR FAILOVER is not supported; use emberctl failover, or SENTINEL FAILOVER")),
        Row("replicaof", 3, [.admin, .noScript, .stale, .noAsyncLoading], noReplicaOf),
        Row("slaveof", 3, [.admin, .noScript, .stale, .noAsyncLoading], noReplicaOf),
        Row(
            "swapdb", 3, [.write, .fast], acl: [.keyspace, .dangerous],
            refusal(
                "ERR SWAPDB is not allowed in cluster mode",
                inDatabases:
                    """
                    ERR SWAPDB is not supported: use DUMP, SELECT and RESTORE to copy keys between \
                    databases
                    """)
        ),
        Row("lolwut", -1, [.readOnly, .fast], .now(showVersion)),
        Row("module", -2, [], .container),
    ]

    static let moduleSubcommands: [ServerCommand] = [
        Row("help", 2, [.loading, .stale], .help("MODULE", moduleHelp)),
        Row("list", 2, [.admin, .noScript], tips: [.nondeterministicOrder], .now { $1.array(0) }),
        Row("load", -3, [.admin, .noScript, .noAsyncLoading], noModules),
        Row("loadex", -3, [.admin, .noScript, .noAsyncLoading], noModules),
        Row("unload", 3, [.admin, .noScript, .noAsyncLoading], noModules),
    ]

    private static let moduleHelp = [
        "LIST",
        "    Returns an empty list, because modules are not supported.",
    ]
    private static let noReplicaOf = refusal(
        "ERR REPLICAOF not allowed in cluster mode.",
        inDatabases:
            """
            ERR REPLICAOF is not supported: the cluster assigns primaries and replicas; use \
            emberctl to change them
            """)
    private static let noModules = refusal(
        "ERR MODULE command not allowed. This server does not support modules.")

    /// - Parameter other: The line in the keyspace `databases`, if it differs.
    private static func refusal(_ line: String, inDatabases other: String? = nil)
        -> ServerCommand.Handler
    {
        .now { $1.error(text: $0.server.keyspaceKind == .slots ? line : other ?? line) }
    }

    /// `SHUTDOWN [NOSAVE|SAVE] [NOW] [FORCE]` and `SHUTDOWN ABORT`. Success has no reply.
    private static func shutDown(
        _ request: Request, _ client: Client, into _: inout ReplyWriter
    ) throws(CommandError) {
        let options = Set((1..<request.count).map { request.text(at: $0).lowercased() })
        if options == ["abort"] { throw .line("ERR No shutdown in progress.") }
        guard options.isSubset(of: ["nosave", "save", "now", "force"]),
            !options.isSuperset(of: ["nosave", "save"])
        else { throw .syntax }
        try client.authorize(.operator)
        client.recordChange("stop_node")
        let server = request.server
        let address = request.sender.address
        client.answerLater(
            PendingReply { service in
                let isSaved = options.contains("save") ? await save(service) : true
                guard isSaved || options.contains("force") else {
                    return .error("ERR Errors trying to SHUTDOWN. Check logs.")
                }
                server.logger.notice(
                    "a client requested a shutdown", metadata: ["client": "\(address)"])
                server.settings.stopNode()
                return .end
            })
    }

    private static func save(_ service: ClusterService) async -> Bool {
        (try? await service.keyFiles.save()) != nil
    }

    /// `LOLWUT [VERSION number] ...`. Redis 7.0 draws no picture either.
    private static func showVersion(
        _ request: Request, into reply: inout ReplyWriter
    ) throws(CommandError) {
        if request.count > 2, request.has("version", at: 1) { _ = try request.integer(at: 2) }
        reply.verbatim("Redis ver. \(ServerContext.redisVersion)\n")
    }

}
