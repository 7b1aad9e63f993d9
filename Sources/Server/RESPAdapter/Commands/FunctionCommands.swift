import ClusterService
import DataPath
import EmberCluster
import Keyspace
import RDBFormat
import RESPCodec

/// The subcommands of `FUNCTION` that manage libraries. The libraries are in the log, so a change
/// holds for the whole cluster.
enum FunctionCommands {
    // MARK: Changes

    /// `FUNCTION LOAD [REPLACE] code`
    static func load(_ request: Request) throws(CommandError) -> PendingReply {
        try checkMemory(request)
        let last = request.count - 1
        for position in 2..<last where !request.has("replace", at: position) {
            throw .quoting("ERR Unknown option given: ", Array(request.frame[position]))
        }
        guard request.frame[last].count <= FunctionLibrary.codeByteLimit else {
            throw .line(RESPErrorTable.line(for: .libraryTooLarge))
        }
        return loading([Array(request.frame[last])], last > 2 ? .replace : .append) { .bulk($0[0]) }
    }

    /// `FUNCTION RESTORE payload [FLUSH | APPEND | REPLACE]`
    static func restore(_ request: Request) throws(CommandError) -> PendingReply {
        try checkMemory(request)
        guard request.count <= 4 else { throw request.subcommandError }
        let policy = try policy(of: request)
        let sources: [[UInt8]]
        do throws(FunctionPayload.Fault) {
            // The records of the libraries take less room than the libraries may.
            guard request.frame[2].count <= 2 * FunctionTable.byteLimit else { throw .tooLarge }
            sources = try FunctionPayload.sources(in: request.frame[2])
        } catch {
            throw .line("ERR \(error.rawValue)")
        }
        let pending = loading(sources, policy) { _ in .ok }
        return PendingReply { service throws(ClusterError) in
            do throws(ClusterError) { return try await pending.work(service) } catch {
                // Redis quotes the name only in the error of `FUNCTION LOAD`.
                guard case .libraryExists(let name) = error else { throw error }
                return .error("ERR Library \(name) already exists")
            }
        }
    }

    /// `FUNCTION DELETE name`
    static func delete(_ request: Request) -> PendingReply {
        let name = request.text(at: 2)
        return .ok { service throws(ClusterError) in
            try await service.deleteFunctions(ofLibrary: name)
        }
    }

    /// `FUNCTION FLUSH [ASYNC | SYNC]`
    static func flush(_ request: Request) throws(CommandError) -> PendingReply {
        guard request.count <= 3 else { throw request.subcommandError }
        guard request.count == 2 || request.has("async", at: 2) || request.has("sync", at: 2) else {
            throw .line("ERR FUNCTION FLUSH only supports SYNC|ASYNC option")
        }
        return .ok { service throws(ClusterError) in try await service.flushFunctions() }
    }

    /// The work leaves the I/O thread, because Lua may take half a second for a library.
    private static func loading(
        _ sources: [[UInt8]], _ policy: FunctionChange.Policy,
        reply: @escaping @Sendable (_ names: [String]) -> LateReply
    ) -> PendingReply {
        PendingReply { service throws(ClusterError) in
            try await withTaskExecutorPreference(globalConcurrentExecutor) {
                () async throws(ClusterError) -> LateReply in
                reply(try await service.loadFunctions(sources, policy))
            }
        }
    }

    private static func policy(of request: Request) throws(CommandError) -> FunctionChange.Policy {
        if request.count == 3 || request.has("append", at: 3) { return .append }
        if request.has("replace", at: 3) { return .replace }
        if request.has("flush", at: 3) { return .flush }
        throw .line(
            "ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.")
    }

    private static func checkMemory(_ request: Request) throws(CommandError) {
        guard request.server.keyspace.makeRoom(for: 0) != .exhausted else {
            throw .line("OOM command not allowed when used memory > 'maxmemory'.")
        }
    }

    // MARK: Reads

    /// `FUNCTION DUMP`
    static func dump(_ request: Request, into reply: inout ReplyWriter) throws(CommandError) {
        let sources = try table(of: request).libraries.map(\.code)
        FunctionPayload.dump(sources).withUnsafeBytes { reply.bulk($0) }
    }

    /// `FUNCTION LIST [LIBRARYNAME pattern] [WITHCODE]`
    static func list(_ request: Request, into reply: inout ReplyWriter) throws(CommandError) {
        var pattern: String?
        var showsCode = false
        var positions = (2..<request.count).makeIterator()
        while let position = positions.next() {
            if !showsCode, request.has("withcode", at: position) {
                showsCode = true
            } else if pattern == nil, request.has("libraryname", at: position) {
                guard let next = positions.next() else {
                    throw .line("ERR library name argument was not given")
                }
                pattern = request.text(at: next)
            } else {
                throw .quoting("ERR Unknown argument ", Array(request.frame[position]))
            }
        }
        let known = try table(of: request).libraries
        var matcher = GlobMatcher()
        let libraries = Array((pattern ?? "*").lowercased().utf8).withUnsafeBytes { pattern in
            known.filter { library in
                Array(library.name.lowercased().utf8).withUnsafeBytes {
                    matcher.matches(pattern, $0)
                }
            }
        }
        guard !matcher.isExhausted else { return GlobMatcher.refuse(into: &reply) }
        reply.array(libraries.count)
        for library in libraries { write(library, showingCode: showsCode, into: &reply) }
    }

    private static func table(of request: Request) throws(CommandError) -> FunctionTable {
        let index = request.server.serving.functions
        guard index.isKnown else { throw .line(FunctionIndex.loadingError) }
        try request.requireMembership()
        return index.table
    }

    private static func write(
        _ library: FunctionLibrary, showingCode: Bool, into reply: inout ReplyWriter
    ) {
        reply.map(showingCode ? 4 : 3)
        reply.field("library_name", library.name)
        reply.field("engine", "LUA")
        reply.bulk("functions")
        reply.array(library.functions.count)
        for function in library.functions {
            reply.map(3)
            reply.field("name", function.name)
            reply.bulk("description")
            if let text = function.description { reply.bulk(text: text) } else { reply.null() }
            reply.bulk("flags")
            reply.set(function.flags.names.count)
            for name in function.flags.names { reply.simple(text: name) }
        }
        guard showingCode else { return }
        reply.bulk("library_code")
        library.code.withUnsafeBytes { reply.bulk($0) }
    }

}

let functionHelp = [
    "LOAD [REPLACE] <code>",
    "    Loads a library on all nodes. Its first line is `#!lua name=<library>`.",
    "DELETE <library>",
    "    Deletes a library on all nodes.",
    "FLUSH [ASYNC|SYNC]",
    "    Deletes all libraries on all nodes. ASYNC and SYNC are equivalent.",
    "LIST [LIBRARYNAME <pattern>] [WITHCODE]",
    "    Shows the libraries and their functions.",
    "DUMP",
    "    Returns all libraries as a payload for FUNCTION RESTORE.",
    "RESTORE <payload> [APPEND|REPLACE|FLUSH]",
    "    Loads the libraries of a payload atomically. APPEND, the default, never replaces",
    "    an existing library. FLUSH deletes all existing libraries first.",
    "STATS",
    "    Shows the function that is running, and counts libraries and functions.",
    "KILL",
    "    Stops the running function, unless it has already written data.",
]
