import LuaSandbox
import RESPCodec
import Testing

/// Hostile scripts. Without its guard, each of them would hang, crash or change the process.
@Suite struct AttackTests {
    /// It has 30 entries. Lua finds a length by doubling an index, and so gets 167 million.
    private static let longTable =
        "{1, 1, 1, 1, " + (0...25).map { "[\(5 << $0)] = 1" }.joined(separator: ", ") + "}"

    @Test(arguments: [
        "while true do end",
        "while true do pcall(function() while true do end end) end",
        "xpcall(function() while true do end end, function() while true do end end)",
        "xpcall(error, function() while true do end end)",
        "while true do coroutine.resume(coroutine.create(function() while true do end end)) end",
        "local function f(n) for i = 1, n do coroutine.wrap(f)(n - 1) end end f(30)",
        "while true do load(function() while true do end end) end",
        "load(math.random)",
        "string.find(('a'):rep(40), ('a*'):rep(30) .. 'b')",
        "string.match(('a'):rep(40), ('a-'):rep(30) .. 'b')",
        "string.gmatch(('a'):rep(60), ('a?'):rep(60) .. 'b')()",
        "string.find(('('):rep(1e5), '%b()')",
        "string.find(('a'):rep(1e5), '[' .. ('b'):rep(1e5) .. ']')",
        "string.gsub(('a'):rep(1e5), '(b?)', ('%1'):rep(1e5))",
        "local a = ('\\0'):rep(1e6) return a < a .. 'b'",
        "local a = ('a'):rep(1e5) for i = 1, 200 do a:upper() a:reverse() end",
        "local a = ('0'):rep(1e5) for i = 1, 400 do tonumber(a) end",
        "local a = ('a'):rep(5e5) for i = 1, 400 do a:find('b', 1, true) end",
        "table.insert({}, -2 ^ 31, 1)",
        "table.remove(\(longTable), 1)",
        "table.foreachi(\(longTable), redis.debug)",
        "table.sort(\(longTable), redis.debug)",
        "table.sort(cjson.decode('[' .. ('1,'):rep(2e4) .. '1]'))",
        "local t = {} t[1], t[2] = t, t return t",
        "local t = {} t.map = {[t] = t} return t",
        "local t = {} for i = 1, 60 do t = {t, t} end cjson.encode(t)",
        "cjson.encode_sparse_array(false, 0) cjson.encode{[2 ^ 31 - 1] = 1}",
        "local t = {} for i = 1, 20 do t[i] = t end cmsgpack.pack(t)",
        "loadstring(('if ' .. ('x or '):rep(200) .. 'x then end '):rep(1e3))",
    ])
    func `every endless script is stopped`(script: String) {
        let host = TestHost()
        host.pollLimit = 300
        #expect(host.eval(script) == "-" + TestHost.killed)
        #expect(host.pollCount == 301)
        #expect(host.eval("return 1") == ":1")
    }

    @Test func `the host is polled more often while instructions can work on large values`() {
        let polls = [1, 20_000_000].map { size in
            let host = TestHost()
            _ = host.eval("local s = ('x'):rep(\(size)) for i = 1, 1e5 do end")
            return host.pollCount
        }
        #expect(polls[1] > 5 * polls[0])
    }

    @Test(arguments: [
        "local t = {} for i = 1, 1e9 do t[i] = i end",
        "local t while true do t = {t} end",
        "local s = 'x' while true do s = s .. s end",
        "return ('x'):rep(2 ^ 62):len()",
        "while true do pcall(string.rep, 'x', 1e9) end",
        "local s, t = ('x'):rep(1e5), {} for i = 1, 1e3 do t[i] = s end table.concat(t)",
        "local s, t = ('x'):rep(1e5), {} for i = 1, 1e3 do t[i] = s end cjson.encode(t)",
        "local s, t = ('x'):rep(1e5), {} for i = 1, 1e3 do t[i] = s end cmsgpack.pack(t)",
        "local s, t = ('x'):rep(1e5), {} for i = 1, 1e3 do t[i] = s end return t",
        "local s, t = ('0'):rep(1e5), {} for i = 1, 1e3 do t[i] = s end math.max(unpack(t))",
        "local s, t = ('x'):rep(1e5), {} for i = 1, 1e3 do t[i] = s end redis.call(unpack(t))",
        "redis.pcall('big', ('x'):rep(1e4))",
        "string.gsub(('x'):rep(1e4), '.+', ('%0'):rep(1e4))",
        "loadstring(('x = {} '):rep(1e5) .. ('x = function() end '):rep(3e4))",
        """
        local all = {}
        while true do
            all[#all + 1] = coroutine.wrap(function(...) coroutine.yield() end)
            all[#all](unpack({}, 1, 7000))
        end
        """,
    ])
    func `a script ends at the memory limit, and the memory comes back`(script: String) {
        let host = TestHost(memoryLimit: 4 << 20)
        #expect(host.eval(script) == "-ERR Script exceeded the memory limit of Lua")
        #expect(host.state.usedMemory <= 2 << 20)
        #expect(host.eval("return #('x'):rep(5e5)") == ":500000")
    }

    @Test func `memory may run out at any allocation`() {
        let script = """
            local co = coroutine.wrap(function(...)
                local text = cjson.encode{cmsgpack.unpack(cmsgpack.pack{...})}
                local source = text:gsub('[][]', {['['] = '{', [']'] = '}'})
                coroutine.yield(loadstring('return ' .. source))
            end)
            return select(2, xpcall(co(('x'):rep(300):byte(1, -1)), tostring))[1][300]
            """
        var replies: Set<String> = []
        for room in stride(from: 0, to: 120_000, by: 600) {
            let host = TestHost()
            host.state.memoryLimit = host.state.usedMemory + room
            let reply = host.eval(script)
            replies.insert(reply.hasSuffix("the memory limit of Lua") ? "full" : reply)
        }
        #expect(replies == ["full", ":120"])
    }

    @Test func `memory may run out while a coroutine overflows the C stack`() {
        // Each overflow meets a string table that is one string fuller, until the table must grow.
        let script = """
            local keep, fill = {}, {}
            for i = 1, 9000 do keep[i] = true end
            for i = 1, 7700 do keep[i] = string.char(i % 100, math.floor(i / 100), 2) end
            for i = 1, 85 do
                fill[i] = string.rep('x', 70100 - i)
                if i % 5 == 0 then collectgarbage() end
            end
            local function overflow()
                collectgarbage()
                local chain
                while collectgarbage('count') < 8192 - 135 do
                    chain = {chain, unpack(keep, 1, 500)}
                end
                for i = 7701, 8100 do
                    collectgarbage()
                    keep[i] = string.char(65 + i % 50, 65 + math.floor(i / 50) % 50, 1)
                    coroutine.resume(coroutine.create(overflow))
                end
            end
            local function descend()
                local ok, message = coroutine.resume(coroutine.create(descend))
                if ok or #message ~= 16 then return end
                message = nil
                overflow()
            end
            descend()
            """
        let host = TestHost(memoryLimit: 8 << 20)
        #expect(host.eval(script) == "-ERR Script exceeded the memory limit of Lua")
        #expect(host.eval("return 1") == ":1")
    }

    @Test func `garbage does not end a script`() {
        let host = TestHost(memoryLimit: 16 << 20)
        // Lua by itself collects when its memory has doubled, which is above the limit here.
        let script = """
            local kept = {}
            for i = 1, 150000 do kept[i] = {} end
            for i = 1, 500000 do local garbage = {} end
            return 1
            """
        #expect(host.eval(script) == ":1")
    }

    @Test func `a reply above its limit becomes an error`() {
        let reply = TestHost().eval("return {('x'):rep(600), ('y'):rep(600)}", limit: 1_000)
        #expect(reply.hasPrefix("-ERR the script was stopped: its reply exceeds"))
    }

    @Test(arguments: [
        ("local function f() return 1 + f() end f()", "stack overflow"),
        ("local function f() string.gsub('x', '.', f) end f()", "C stack overflow"),
        ("local function f() coroutine.wrap(f)() end f()", "C stack overflow"),
        ("string.find(('a'):rep(3e5), ('a?'):rep(3e5))", "pattern too complex"),
        ("return select(2, loadstring(('('):rep(1e4)))", "too many syntax levels"),
        ("cjson.decode_max_depth(2 ^ 30) cjson.decode(('['):rep(1e6))", "too many nested"),
        ("cjson.encode_max_depth(2 ^ 30) local t = {} t[1] = t cjson.encode(t)", "nesting"),
        (#"cmsgpack.unpack(('\145'):rep(1e6))"#, "stack overflow"),
        ("local t = {} t[1] = t return t", "*1 -ERR reached lua stack limit"),
    ])
    func `depth ends in an error`(script: String, error: String) {
        let hasError = TestHost().eval(script).suffix(200).contains(error)
        #expect(hasError)
    }

    @Test(arguments: [
        "x = 1", "redis = nil", "_G.pcall = nil", "redis.call = nil", "string.len = nil",
        "cjson.encode = nil", "rawset(_G, 'x', 1)", "rawset(string, 'len', 1)",
        "table.insert(math, 1)", "setmetatable(_G, nil)", "setmetatable(bit, {})",
        "getmetatable(_G).__index = {}", "getmetatable(redis).__newindex = nil",
        "getmetatable('').__index = {}", "getmetatable('').__index.len = nil",
        "rawset(getmetatable(''), '__index', {})", "rawget(_G, 'table').concat = nil",
        "select(2, pairs(_G)).x = 1", "loadstring('x = 1')()",
        "coroutine.wrap(function() x = 1 end)()",
        "for _, v in next, _G do if v == struct then v.pack = nil end end",
    ])
    func `a script cannot change what the next one sees`(script: String) {
        #expect(TestHost().eval(script).hasSuffix("Attempt to modify a readonly table"))
    }

    @Test func `settings and errors leave no traces`() {
        let host = TestHost()
        _ = host.eval("cjson.encode_number_precision(1) collectgarbage('stop') redis.setresp(3)")
        #expect(host.eval("error(_G)") == "-ERR unknown error")
        let script = """
            for i = 1, 1e5 do local t = {} end
            return {cjson.encode(123), collectgarbage('count') < 1000, false, rawget(_G, 'line')}
            """
        #expect(host.eval(script) == "*3 $3 123 :1 $-1")
    }

    @Test func `scripts see only the listed globals`() {
        let script = """
            local names = {}
            for name in pairs(_G) do names[#names + 1] = name end
            table.sort(names)
            return {ok = table.concat(names, ' ')}
            """
        #expect(
            TestHost().eval(script) == """
                +ARGV KEYS _G _VERSION assert bit cjson cmsgpack collectgarbage coroutine error \
                gcinfo getmetatable ipairs load loadstring math next os pairs pcall rawequal \
                rawget rawset redis select setmetatable string struct table tonumber tostring type \
                unpack xpcall
                """)
        let library =
            "local name, only = next(os) return {ok = name .. only() .. tostring(next(os, name))}"
        #expect(TestHost().eval(library) == "+clock12.5nil")
    }

    @Test func `bytecode is never loaded`() {
        let host = TestHost()
        let dump = "local code = string.dump(function() end) "
        let once = "load(function() local piece = code code = nil return piece end)"
        for call in ["loadstring(code)", once] {
            #expect(host.eval(dump + "return select(2, \(call))").contains("unexpected symbol"))
        }
        #expect(host.eval("\u{1B}LuaQ").contains("unexpected symbol"))
    }

    @Test(arguments: [
        ("CVE-2020-14147", "struct.unpack('c99999999999', '')", "integral size overflow"),
        ("CVE-2020-14147", #"struct.unpack('bc0', '\255a')"#, "data string too short"),
        ("CVE-2022-0543", "package.loadlib('libc.so.6', 'system')", "variable 'package'"),
        ("CVE-2022-24834", #"cjson.encode(('\0'):rep(1e6))"#, "memory limit"),
        ("CVE-2022-24834", #"cmsgpack.unpack('\219\255\255\255\255a')"#, "Missing bytes"),
        ("CVE-2024-31449", "return bit.tohex(65535, -2 ^ 31)", "0000FFFF"),
        ("CVE-2024-31449", "return bit.tohex(65535, 2 ^ 31)", "0000FFFF"),
        ("CVE-2024-46981", "getmetatable(newproxy(true)).__gc = error", "variable 'newproxy'"),
        ("CVE-2025-46817", "unpack({1, 2, 3}, 0, 2 ^ 31 - 1)", "too many results to unpack"),
        ("CVE-2025-46817", "unpack({1}, -2 ^ 31, 2 ^ 31 - 1)", "too many results to unpack"),
        ("CVE-2025-46817", "return select('#', unpack({1}, -2 ^ 31, 1 - 2 ^ 31))", ":2"),
        ("CVE-2025-46818", "setfenv(0, {})", "variable 'setfenv'"),
        ("CVE-2025-46818", "getfenv(pcall).x = 1", "variable 'getfenv'"),
        ("CVE-2025-46819", "error(select(2, loadstring(('='):rep(2 ^ 24 + 1))))", "is longer than"),
        (
            "CVE-2025-49844",
            #"""
            local left = 50
            local f = load(function()
                collectgarbage()
                for i = 1, 50 do local reuse = ('%05d'):format(i) end
                left = left - 1
                return left > 0 and 'local function f() end ' or left == 0 and 'error("x")' or nil
            end, '=name\0rest')
            f()
            """#, "name:1: x"
        ),
    ])
    func `the published faults of Redis are harmless`(name: String, script: String, reply: String) {
        let host = TestHost(memoryLimit: name == "CVE-2025-46819" ? 48 << 20 : 4 << 20)
        #expect(host.eval(script).contains(reply), "\(name)")
        #expect(host.eval("return 1") == ":1")
    }

    /// CVE-2025-67733.
    @Test(arguments: [
        "error(text)", "error{err = text}", "error(redis.error_reply(text))", "return {err = text}",
        "return {ok = text}", "return {big_number = text}", "loadstring('error()', text)()",
    ])
    func `no text of a script starts a second reply`(script: String) {
        let reply = TestHost().bytes(of: #"local text = 'X\r\n+OK' "# + script, version: .three)
        #expect(reply.filter { $0 == 0x0D || $0 == 0x0A } == [0x0D, 0x0A])
    }
}
