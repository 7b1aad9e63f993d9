// The rows and handlers of the commands that run, load and kill scripts. `ScriptRunner` has the
// rules for running one. The descriptions are those of Redis 7.0.15.

import DataPath
import EmberCluster
import HostSystem
import Keyspace
import LuaSandbox
import RESPCodec

enum ScriptCommands {
    private typealias Row = ServerCommand

    private static let writingNotes: StaticString =
        "We cannot tell how the keys will be used so we assume the worst, RW and UPDATE"
    private static let readingNotes: StaticString =
        "We cannot tell how the keys will be used so we assume the worst, RO and ACCESS"

    static let rows: [ServerCommand] = [
        running("eval", .source, isReadOnly: false), running("eval_ro", .source, isReadOnly: true),
        running("evalsha", .digest, isReadOnly: false),
        running("evalsha_ro", .digest, isReadOnly: true),
        running("fcall", .function, isReadOnly: false),
        running("fcall_ro", .function, isReadOnly: true),
        Row("script", -2, [], .container),
    ]

    /// The subcommands of `SCRIPT`. A transaction changes the cache in order with its scripts.
    static let subcommands: [ServerCommand] = [
        Row("debug", 3, .noScript, acl: .scripting, .now(debug)),
        Row(
            "exists", -3, .noScript, acl: .scripting, tips: [.requestAllShards, .responseAnd],
            inTransaction: .inUnit, .now(exists)),
        Row(
            "flush", -2, .noScript, acl: .scripting,
            tips: [.requestAllNodes, .responseAllSucceeded], inTransaction: .inUnit,
            .client(flush)),
        Row("help", 2, [.loading, .stale], acl: .scripting, .help("SCRIPT", scriptHelp)),
        killing(functions: false),
        Row(
            "load", 3, [.noScript, .stale], acl: .scripting,
            tips: [.requestAllNodes, .responseAllSucceeded], inTransaction: .inUnit,
            carriesData: true, .client { $1.scriptRunner.load($0.frame, $1, into: &$2) }),
    ]

    /// The subcommands of `FUNCTION` that concern running functions.
    static let functionSubcommands: [ServerCommand] = [
        killing(functions: true),
        Row(
            "stats", 2, [.noScript, .allowBusy], acl: .scripting,
            tips: [.nondeterministicOutput, .requestAllShards, .responseSpecial], .now(stats)),
    ]

    static let parameters: [ConfigParameter] = [
        .number(
            ["busy-reply-threshold", "lua-time-limit"], 0...Int.max, timeUnit: .milliseconds
        ) {
            $0.scripts.settings.busyMilliseconds
        } set: {
            $0.scripts.settings.busyMilliseconds = $1
        },
        .number(["script-time-limit"], ScriptSettings.limitRange, timeUnit: .milliseconds) {
            $0.scripts.settings.limitMilliseconds
        } set: {
            $0.scripts.settings.limitMilliseconds = $1
        },
    ]

    private static func running(
        _ name: StaticString, _ naming: ScriptNaming, isReadOnly: Bool
    ) -> ServerCommand {
        var flags: CommandFlags = [.noScript, .stale, .skipMonitor, .noMandatoryKeys]
        if isReadOnly { flags.insert(.readOnly) }
        let notes = isReadOnly ? readingNotes : writingNotes
        let keys = KeySpec.counted(
            at: 2, isReadOnly ? [.readOnly, .access] : [.readWrite, .access, .update],
            notes: naming == .digest ? nil : notes)
        return Row(
            name, -3, flags, keys: [keys], acl: .scripting, script: naming, inTransaction: .inUnit,
            carriesData: true, .client { $1.runScript($0.id, $0.frame, into: &$2) })
    }

    private static func killing(functions: Bool) -> ServerCommand {
        Row(
            "kill", 2, [.noScript, .allowBusy], acl: .scripting,
            tips: [.requestAllShards, .responseOneSucceeded],
            .now { request, reply throws(CommandError) in
                if let error = request.server.scripts.slow.kill(functions: functions) {
                    throw .line(error)
                }
                reply.ok()
            })
    }

    // MARK: Handlers

    /// `SCRIPT DEBUG YES | SYNC | NO`
    private static func debug(
        _ request: Request, into reply: inout ReplyWriter
    ) throws(CommandError) {
        if request.has("no", at: 2) { return reply.ok() }
        guard request.has("yes", at: 2) || request.has("sync", at: 2) else {
            throw .line("ERR Use SCRIPT DEBUG YES/SYNC/NO")
        }
        throw .line("ERR script debugging is not supported; use redis.log instead")
    }

    /// `SCRIPT EXISTS sha1 [sha1 ...]`
    private static func exists(_ request: Request, into reply: inout ReplyWriter) {
        reply.array(request.count - 2)
        for position in 2..<request.count {
            let digest = ScriptDigest(digits: request.frame[position])
            reply.integer(digest.flatMap { request.server.scripts.cache[$0] } == nil ? 0 : 1)
        }
    }

    /// `SCRIPT FLUSH [ASYNC | SYNC]`
    private static func flush(
        _ request: Request, _ client: Client, into reply: inout ReplyWriter
    ) throws(CommandError) {
        let hasMode =
            request.count == 3 && (request.has("async", at: 2) || request.has("sync", at: 2))
        guard request.count == 2 || hasMode else {
            throw .line("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
        }
        client.scriptRunner.flush()
        reply.ok()
    }

    /// `FUNCTION STATS`
    private static func stats(
        _ request: Request, into reply: inout ReplyWriter
    ) throws(CommandError) {
        let scripts = request.server.scripts
        let now = NodeClock.now()
        if let busy = scripts.slow.busy(at: now, scripts.settings), !busy.isFunction {
            throw .line(busy.busyError)
        }
        reply.map(2)
        reply.bulk("running_script")
        if let running = scripts.slow.oldest, running.isFunction {
            reply.map(3)
            reply.bulk("name")
            running.command[1].withUnsafeBytes { reply.bulk($0) }
            reply.bulk("command")
            request.write(commandOfOthers: running.command, into: &reply)
            reply.field("duration_ms", running.startedAt.duration(to: now).wholeMilliseconds)
        } else {
            reply.null()
        }
        let table = request.server.serving.functions.table
        reply.bulk("engines")
        reply.map(1)
        reply.bulk("LUA")
        reply.map(2)
        reply.field("libraries_count", table.libraries.count)
        reply.field("functions_count", table.functionCount)
    }

    /// The fields of `INFO memory`.
    static func writeMemory(of server: ServerContext, to info: inout InfoText) {
        let lua = server.scripts.luaMemory
        let cache = server.scripts.cache.usage
        let table = server.serving.functions.table
        let functionBytes = table.libraries.reduce(0) { $0 + $1.byteCount }
        info.field("used_memory_lua", lua.scripts)
        info.field("used_memory_vm_eval", lua.scripts)
        info.field("used_memory_lua_human", humanBytes: lua.scripts)
        info.field("used_memory_scripts_eval", cache.byteCount)
        info.field("number_of_cached_scripts", cache.count)
        info.field("number_of_functions", table.functionCount)
        info.field("number_of_libraries", table.libraries.count)
        info.field("used_memory_vm_functions", lua.functions)
        info.field("used_memory_vm_total", lua.scripts + lua.functions)
        info.field("used_memory_vm_total_human", humanBytes: lua.scripts + lua.functions)
        info.field("used_memory_functions", functionBytes)
        info.field("used_memory_scripts", cache.byteCount + functionBytes)
        info.field("used_memory_scripts_human", humanBytes: cache.byteCount + functionBytes)
    }
}

private let scriptHelp = [
    "DEBUG NO", "    Does nothing: there is no debugger.",
    "EXISTS <sha1> [<sha1> ...]", "    Checks which of the scripts are cached on this node.",
    "FLUSH [ASYNC|SYNC]", "    Removes all scripts from this node.",
    "KILL", "    Stops a slow script, unless it has already written data.",
    "LOAD <script>", "    Compiles a script and caches it for EVALSHA.",
]
