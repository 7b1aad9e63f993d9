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
            "shutdown", -1, [.admin, .noScript, .loading, .stale, .noMulti, .allowBusy], admin,
            .client(shutDown)),
        Row(
            "debug", -2, [.admin, .noScript, .loading, .stale], admin,
            refusal("ERR DEBUG command not allowed. This server has no option that enables it.")),
        Row(
            "failover", -1, [.admin, .noScript, .stale], admin,
            refusal(
                "ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.")),
        Row("replicaof", 3, [.admin, .noScript, .stale, .noAsyncLoading], admin, noReplicaOf),
        Row("slaveof", 3, [.admin, .noScript, .stale, .noAsyncLoading], admin, noReplicaOf),
        Row(
            "swapdb", 3, [.write, .fast], [.keyspace, .write, .fast, .dangerous],
            refusal("ERR SWAPDB is not allowed in cluster mode")),
        Row("lolwut", -1, [.readOnly, .fast], [.read, .fast], .now(showVersion)),
        Row("module", -2, [], .slow, .container),
    ]

    static let moduleSubcommands: [ServerCommand] = [
        Row("help", 2, [.loading, .stale], .slow, .now(moduleHelp)),
        Row(
            "list", 2, [.admin, .noScript], admin, tips: [.nondeterministicOrder],
            .now { $1.array(0) }),
        Row("load", -3, [.admin, .noScript, .noAsyncLoading], admin, noModules),
        Row("loadex", -3, [.admin, .noScript, .noAsyncLoading], admin, noModules),
        Row("unload", 3, [.admin, .noScript, .noAsyncLoading], admin, noModules),
    ]

    private static let admin: CommandCategories = [.admin, .slow, .dangerous]
    private static let noReplicaOf = refusal("ERR REPLICAOF not allowed in cluster mode.")
    private static let noModules = refusal(
        "ERR MODULE command not allowed. This server loads no modules.")

    private static func refusal(_ line: String) -> ServerCommand.Handler {
        .now { _, reply in reply.error(text: line) }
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
        let (server, address) = (request.server, request.sender.address)
        client.answerLater(
            PendingReply { service in
                let isSaved = options.contains("save") ? await save(service) : true
                guard isSaved || options.contains("force") else {
                    return .error("ERR Errors trying to SHUTDOWN. Check logs.")
                }
                server.logger.notice("a client stops the node", metadata: ["client": "\(address)"])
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

    private static func moduleHelp(_: Request, into reply: inout ReplyWriter) {
        writeHelp(of: "MODULE", ["LIST", "    Empty: this server loads no modules."], into: &reply)
    }
}
