import CLua
package import RESPCodec

/// One Lua interpreter in its sandbox, with the scripts and libraries that it has compiled.
///
/// Scripts of different users never share a state. The guards are in the C target `CLua`.
///
/// Owner: one thread. A state runs one script at a time.
package final class LuaState {
    /// A library's code may run this many instructions when it loads: about half a second.
    package static let loadStepLimit = 50_000_000
    /// Applications have far fewer scripts, unless they put their arguments into the source.
    static let scriptCountLimit = 2_000

    private let sandbox: OpaquePointer
    private let bridge: UnsafeMutablePointer<HostBridge>
    private var scripts: [ScriptDigest: Int32] = [:]
    private var scriptByteCount = 0

    /// The most that the state holds: code, values, garbage and the reply. A script that needs more
    /// ends with an error.
    package var memoryLimit: Int {
        didSet { ember_lua_set_memory_limit(sandbox, memoryLimit) }
    }

    /// A new state takes about 40 kB.
    ///
    /// - Parameters:
    ///   - memoryLimit: In bytes.
    ///   - seed: It starts `math.random`. The default gives the numbers of a new Redis.
    package init(memoryLimit: Int, seed: UInt64 = 0x1234_ABCD_330E) {
        self.memoryLimit = memoryLimit
        bridge = .allocate(capacity: 1)
        let callbacks = HostBridge.callbacks(to: bridge)
        guard let sandbox = ember_lua_open(callbacks, memoryLimit, seed) else {
            preconditionFailure("the system has no memory for a Lua state")
        }
        self.sandbox = sandbox
        bridge.initialize(to: HostBridge(sandbox: sandbox))
    }

    deinit {
        ember_lua_close(sandbox)
        bridge.deinitialize(count: 1)
        bridge.deallocate()
    }

    /// In bytes.
    package var usedMemory: Int { ember_lua_used(sandbox) }

    // MARK: Scripts

    /// Compiles a script, with or without a shebang, and keeps it under its digest.
    ///
    /// A state forgets its scripts when they become too many, so the caller keeps the source.
    /// A hostile source compiles for minutes, unless the supervisor ends that.
    package func compile(
        _ source: UnsafeRawBufferPointer, as digest: ScriptDigest,
        supervisor: (any ScriptSupervisor)? = nil
    ) throws(ScriptError) {
        guard scripts[digest] == nil else { return }
        let header = try ScriptHeader(of: source)
        let code = ember_lua_bytes(.init(rebasing: source[header.codeOffset...]))
        if scripts.count >= Self.scriptCountLimit || scriptByteCount > memoryLimit / 16 {
            removeScripts()
        }
        let result = supervised(by: supervisor) { ember_lua_compile(sandbox, code) }
        guard result.status == EMBER_LUA_OK else { throw ScriptError(result.bytes.text) }
        scripts[digest] = result.function
        scriptByteCount += source.count
    }

    package func removeScripts() {
        for function in scripts.values { ember_lua_release(sandbox, function) }
        scripts = [:]
        scriptByteCount = 0
    }

    /// Runs a script. Returns nil if it is not compiled in this state.
    package func run(
        _ digest: ScriptDigest, _ request: ScriptRequest, host: any ScriptHost
    ) -> ScriptOutcome? {
        guard let function = scripts[digest] else { return nil }
        return digest.withDigits { run(function, named: $0, isScript: true, request, host) }
    }

    // MARK: Libraries

    /// Runs the code of a library, which starts with its shebang. The caller checks that the names
    /// are free, and calls ``unload(_:)`` when it no longer needs the library.
    package func loadLibrary(
        _ source: UnsafeRawBufferPointer, stepLimit: Int = LuaState.loadStepLimit,
        supervisor: (any ScriptSupervisor)? = nil
    ) throws(ScriptError) -> LuaLibrary {
        let header = try LibraryHeader(of: source)
        let code = ember_lua_bytes(.init(rebasing: source[header.codeOffset...]))
        let result = supervised(by: supervisor) { ember_lua_load(sandbox, code, stepLimit) }
        let library = LuaLibrary(name: header.name, functions: bridge.pointee.registered)
        bridge.pointee.registered = []
        guard result.status == EMBER_LUA_OK else {
            let error = ScriptError(result.bytes.text)
            unload(library)
            throw error
        }
        guard !library.functions.isEmpty else { throw ScriptError("No functions registered") }
        return library
    }

    /// The functions of the library must not be used afterwards.
    package func unload(_ library: LuaLibrary) {
        for function in library.functions { ember_lua_release(sandbox, function.reference) }
    }

    package func run(
        _ function: LuaFunction, _ request: ScriptRequest, host: any ScriptHost
    ) -> ScriptOutcome {
        var name = function.name
        return name.withUTF8 {
            run(function.reference, named: .init($0), isScript: false, request, host)
        }
    }

    // MARK: Steps

    private func supervised(
        by supervisor: (any ScriptSupervisor)?, _ body: () -> ember_lua_result
    ) -> ember_lua_result {
        bridge.pointee.supervisor = supervisor
        defer { bridge.pointee.supervisor = nil }
        return body()
    }

    private func run(
        _ function: Int32, named name: UnsafeRawBufferPointer, isScript: Bool,
        _ request: ScriptRequest, _ host: any ScriptHost
    ) -> ScriptOutcome {
        bridge.pointee.host = host
        defer {
            bridge.pointee.host = nil
            bridge.pointee.reply.removeAll()
        }
        let count = request.frame.count &- ScriptRequest.firstKey
        let result = withUnsafeTemporaryAllocation(of: ember_lua_bytes.self, capacity: count) {
            for index in 0..<count {
                $0[index] = ember_lua_bytes(request.frame[ScriptRequest.firstKey &+ index])
            }
            var invocation = ember_lua_invocation(
                function: function, name: ember_lua_bytes(name), is_script: isScript,
                wants_resp3: request.version == .three, arguments: $0.baseAddress,
                key_count: request.keyCount, argument_count: count &- request.keyCount,
                reply_limit: request.replyByteLimit)
            return ember_lua_run(sandbox, &invocation)
        }
        let status: ScriptOutcome.Status =
            switch result.status {
            case EMBER_LUA_OK: .value
            case EMBER_LUA_ERROR: .error
            case EMBER_LUA_COMMAND_ERROR: .commandError
            case EMBER_LUA_STOPPED: .stopped
            default: .aborted
            }
        return ScriptOutcome(status: status, reply: result.bytes.buffer)
    }
}

/// A request of the form `EVAL script numkeys key… argument…`. `EVALSHA` and `FCALL` have it too.
package struct ScriptRequest {
    static let firstKey = 3

    let frame: CommandFrame
    let keyCount: Int
    let version: RESPVersion
    let replyByteLimit: Int

    /// - Parameters:
    ///   - frame: The whole request. The script copies it before it calls the host.
    ///   - keyCount: The value of `numkeys`, which the caller has checked.
    ///   - version: The protocol of the client.
    ///   - replyByteLimit: A longer reply is replaced by an error.
    package init(
        _ frame: CommandFrame, keyCount: Int, version: RESPVersion, replyByteLimit: Int = .max
    ) {
        precondition(
            keyCount >= 0 && keyCount <= frame.count - Self.firstKey,
            "\(keyCount) keys in \(frame.count) arguments")
        self.frame = frame
        self.keyCount = keyCount
        self.version = version
        self.replyByteLimit = replyByteLimit
    }
}
