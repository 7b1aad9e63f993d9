import EmberCluster
import RESPCodec
import Testing

@testable import LuaSandbox

@Suite struct LuaStateTests {
    private let host = TestHost()

    private func digest(_ source: String) -> ScriptDigest {
        Array(source.utf8).withUnsafeBytes { ScriptDigest(of: $0) }
    }

    private func refusal(_ body: () throws -> Void) -> String? {
        do { try body() } catch { return (error as? ScriptError)?.text }
        return nil
    }

    @Test func `a digest is the SHA-1 of the source, and is read in either case`() {
        let known = "a9993e364706816aba3e25717850c26c9cd0d89d"
        #expect(digest("abc").description == known)
        let read = [known.uppercased(), "abc"].map {
            Array($0.utf8).withUnsafeBytes { ScriptDigest(digits: $0) }
        }
        #expect(read == [digest("abc"), nil])
    }

    @Test(arguments: [
        ("_\\r\\n", "nil"), ("#t\\r\\n", "true"), ("*-1\\r\\n", "false"), (":-5\\r\\n", "-5"),
        (",1.5\\r\\n", #"{"double":1.5}"#), ("(12\\r\\n", #"{"big_number":"12"}"#),
        ("+OK\\r\\n", #"{"ok":"OK"}"#), ("~1\\r\\n$1\\r\\na\\r\\n", #"{"set":{"a":true}}"#),
        ("%1\\r\\n$1\\r\\na\\r\\n*2\\r\\n:1\\r\\n$-1\\r\\n", #"{"map":{"a":[1,false]}}"#),
        ("|1\\r\\n+a\\r\\n+b\\r\\n:7\\r\\n", "7"),
    ])
    func `each type of reply becomes its value in Lua`(reply: String, value: String) {
        let script = """
            local value = redis.call('raw', '\(reply)')
            return {ok = type(value) == 'table' and cjson.encode(value) or tostring(value)}
            """
        #expect(host.eval(script) == "+" + value)
    }

    @Test func `a verbatim string passes through a script`() {
        let script = #"return redis.call('raw', '=6\r\nmkd:hi\r\n')"#
        #expect(host.eval(script, version: .three) == "=6 mkd:hi")
        #expect(host.eval(script) == "$2 hi")
    }

    @Test func `the outcome tells the errors of commands from those of the script`() {
        let cases: [(String, ScriptOutcome.Status)] = [
            ("return {redis.pcall('nope')}", .value), ("return redis.pcall('nope')", .commandError),
            ("redis.call('nope')", .commandError), ("return {err = 'X y'}", .error),
            ("error('x')", .error),
        ]
        for (script, status) in cases {
            _ = host.eval(script)
            #expect(host.status == status, "\(script)")
        }
    }

    @Test func `an aborted script has no reply and sends no further command`() {
        #expect(host.eval("pcall(redis.pcall, 'abort') redis.call('echo', 1)") == "")
        #expect(host.status == .aborted)
        #expect(host.commands == [["abort"]])
        #expect(host.eval("return 1") == ":1")
    }

    @Test func `the host answers for rights and takes messages`() {
        #expect(host.eval("return redis.acl_check_cmd('get', 'a')") == ":1")
        #expect(host.eval("return redis.acl_check_cmd('set', 'a')") == "$-1")
        #expect(host.eval("redis.acl_check_cmd('nope')").hasPrefix("-ERR Invalid command passed"))
        _ = host.eval("redis.log(redis.LOG_NOTICE, 'a', {}, 1) redis.log(0, ('x'):rep(9000), 'y')")
        #expect(host.messages == ["notice: a 1", "debug: " + String(repeating: "x", count: 4_096)])
    }

    @Test func `a state forgets its scripts when they become too many`() {
        for number in 0...LuaState.scriptCountLimit { _ = host.eval("return \(number)") }
        let isKnown = [0, LuaState.scriptCountLimit].map { number in
            withCommandFrame([[], [], []]) { frame in
                let request = ScriptRequest(frame, keyCount: 0, version: .two)
                return host.state.run(digest("return \(number)"), request, host: host) != nil
            }
        }
        #expect(isKnown == [false, true])
    }

    // MARK: Shebangs and libraries

    @Test func `a shebang gives flags and keeps the line numbers`() throws {
        let flags = try [
            "return 1", "#!lua\n", "#!lua flags=\n", "#!lua flags=no-writes,allow-oom\n",
        ]
        .map { try Array($0.utf8).withUnsafeBytes { try ScriptHeader(of: $0).flags } }
        #expect(flags == [nil, ScriptFlags(), ScriptFlags(), ScriptFlags([.noWrites, .allowOOM])])
        #expect(host.eval("#!lua\nerror('x')") == "-ERR user_script:2: x")
    }

    @Test(arguments: [
        ("#!lua", "Invalid script shebang"), ("#!lua \"\n", "Invalid engine in script shebang"),
        ("#!js\n", "Unexpected engine in script shebang: #!js"),
        ("#!lua a=b\n", "Unknown lua shebang option: a=b"),
        ("#!lua flags=allow-oom,x\n", "Unexpected flag in script shebang: x"),
    ])
    func `a wrong shebang is refused`(script: String, error: String) {
        #expect(host.eval(script) == "-ERR " + error)
    }

    @Test func `a library registers functions that share its locals`() throws {
        let library = try host.load(
            """
            #!LUA name=counter
            local count = 0
            redis.register_function('add', function(keys, args) count = count + args[1] end)
            redis.register_function{
                function_name = 'get', description = 'reads', flags = {'no-writes'},
                callback = function(keys) return {count, redis.call('echo', keys[1])} end}
            redis.register_function('fail', function() return KEYS end)
            """)
        #expect(library.name == "counter")
        #expect(library.functions.map(\.name) == ["add", "get", "fail"])
        #expect(library.functions.map(\.description) == [nil, "reads", nil])
        #expect(library.functions.map(\.flags.names) == [[], ["no-writes"], []])
        #expect(host.eval("return #KEYS") == ":1")
        let replies = library.functions.map(host.fcall)
        #expect(replies[1] == "*2 :100 $3 key")
        #expect(replies[2].hasSuffix("variable 'KEYS' script: fail, on @user_function:7."))
    }

    @Test(arguments: [
        ("return 1", "Missing library metadata"), ("#!lua\n", "Library name was not given"),
        ("#!js name=a\n", "Engine 'js' not found"), ("#!lua name=a-b\n", "Library names can only"),
        ("#!lua name=a name=b\n", "multiple times"), ("#!lua name=a\n", "No functions registered"),
        ("#!lua name=a\nx x", "Error compiling function: user_function:2:"),
    ])
    func `a library with a wrong start is refused`(source: String, error: String) {
        #expect(refusal { _ = try host.load(source) }?.contains(error) == true)
    }

    @Test(arguments: [
        ("redis.call('echo', 1)", "global variable 'call'"), ("math.abs(1)", "variable 'math'"),
        ("x = 1", "Attempt to modify a readonly table"),
        ("while true do end", "Error registering functions: ERR FUNCTION LOAD timeout"),
        ("local s = ('a'):rep(40):find(('a*'):rep(30) .. 'b')", "FUNCTION LOAD timeout"),
        ("add('f', f) add('f', f)", "Function already exists in the library"),
        ("add('f g', f)", "names can only contain"), ("add('f', 1)", "must be a function"),
        ("add{function_name = 'f', callback = f, flags = {'x'}}", "unknown flag given"),
        ("add{callback = f}", "must get a function name"), ("add{x = 1}", "unknown argument"),
    ])
    func `a library that misbehaves while it loads is refused`(code: String, error: String) {
        let source = "#!lua name=a\nlocal add, f = redis.register_function, function() end \(code)"
        #expect(refusal { _ = try host.load(source) }?.contains(error) == true)
        #expect(host.eval("return math.abs(-1)") == ":1")
    }

    @Test func `an unloaded or refused library gives its memory back`() throws {
        let source = """
            #!lua name=a
            local kept = ('x'):rep(1e6)
            redis.register_function('f', function() return kept end)
            """
        host.state.unload(try host.load(source))
        #expect(refusal { _ = try host.load(source + " fail()") } != nil)
        #expect(host.eval("collectgarbage() return collectgarbage('count') < 500") == ":1")
    }
}
