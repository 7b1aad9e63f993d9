import CLua
import EmberCluster
import RESPCodec

/// Passes the callbacks of the C sandbox on to the host of the current operation.
struct HostBridge: ~Copyable {
    typealias Pointer = UnsafeMutablePointer<HostBridge>

    let sandbox: OpaquePointer
    /// It is set while a script runs.
    var host: (any ScriptHost)?
    /// It may be set while a script compiles or a library loads.
    var supervisor: (any ScriptSupervisor)?
    var reply = ReplyWriter(capacity: 256)
    var registered: [LuaFunction] = []

    init(sandbox: OpaquePointer) { self.sandbox = sandbox }

    static func callbacks(to pointer: Pointer) -> ember_lua_host {
        ember_lua_host(
            context: UnsafeMutableRawPointer(pointer),
            call: { bridge($0).pointee.call(CommandFrame($1), version: $2 ? .three : .two) },
            check: { bridge($0).pointee.check(CommandFrame($1)) },
            log: { bridge($0).pointee.log(level: $1, $2.buffer) },
            poll: { bridge($0).pointee.poll() },
            clock: { bridge($0).pointee.host?.readClock() ?? 0 },
            write_double: { value, target in
                withDoubleText(value) { text in
                    target!.copyMemory(from: text.baseAddress!, byteCount: text.count)
                    return text.count
                }
            },
            flag: { Int(ScriptFlags(name: $0.text.lowercased())?.rawValue ?? 0) },
            registered: { context, name, description, flags, reference in
                let function = LuaFunction(
                    name: name.text, description: description.base == nil ? nil : description.text,
                    flags: ScriptFlags(rawValue: .init(flags)), reference: reference)
                bridge(context).pointee.registered.append(function)
            })
    }

    private mutating func call(_ command: CommandFrame, version: RESPVersion) -> ember_lua_bytes {
        guard let host else { preconditionFailure("a command outside of a script") }
        reply.removeAll()
        reply.version = version
        let available = ember_lua_available(sandbox)
        reply.byteLimit = available
        let verdict = host.call(command, reply: &reply)
        if reply.hasOverflowed {
            reply.replaceOverflow(since: 0, isOfWrite: false)
            // The host may have a lower limit than the memory of Lua.
            if case .proceed = verdict, reply.byteLimit < available {
                ember_lua_stop(
                    sandbox,
                    "ERR the script was stopped: the reply to one of its commands is too large")
            } else if case .proceed = verdict {
                ember_lua_stop_for_memory(sandbox)
            }
        }
        obey(verdict)
        return ember_lua_bytes(reply.bytes)
    }

    private func check(_ command: CommandFrame) -> Int {
        guard let isPermitted = host?.permits(command) else { return EMBER_LUA_UNKNOWN_COMMAND }
        return isPermitted ? EMBER_LUA_PERMITTED : EMBER_LUA_DENIED
    }

    private func log(level: Int, _ message: UnsafeRawBufferPointer) {
        let level = ScriptLogLevel(rawValue: level) ?? .warning
        host?.log(level, message)
        supervisor?.log(level, message)
    }

    private func poll() {
        if let host { obey(host.poll()) }
        if let supervisor { obey(supervisor.poll()) }
    }

    private func obey(_ verdict: ScriptVerdict) {
        switch verdict {
        case .proceed: break
        case .fail(let text): ember_lua_stop(sandbox, text)
        case .abort: ember_lua_stop(sandbox, nil)
        }
    }
}

private func bridge(_ context: UnsafeMutableRawPointer?) -> HostBridge.Pointer {
    HostBridge.Pointer(OpaquePointer(context.unsafelyUnwrapped))
}

extension CommandFrame {
    fileprivate init(_ command: ember_lua_command) {
        let ranges = UnsafeRawPointer(command.ranges!).assumingMemoryBound(to: ArgumentRange.self)
        self.init(base: command.base, ranges: ranges, count: command.count)
    }
}
