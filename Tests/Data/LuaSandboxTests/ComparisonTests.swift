import Foundation
import RESPCodec
import TestKit
import Testing

/// The same scripts run here and in redis-server.
@Suite struct ComparisonTests {
    private func expectEqualReplies(to scripts: [String], version: RESPVersion = .two) throws {
        let redis = try RedisServer(isCluster: false)
        _ = try redis.replies(to: [["HELLO", "\(version.rawValue)"].map { Array($0.utf8) }])
        let host = TestHost()
        for script in scripts {
            let request = ["EVAL", script, "1", "key", "100", "60"].map { Array($0.utf8) }
            let ours = host.bytes(of: script, version: version)
            let theirs = try redis.replies(to: [request])
            let texts = [ours, theirs].map { String(decoding: $0.prefix(300), as: UTF8.self) }
            let isEqual = ours == theirs
            #expect(isEqual, "\(script): \(texts)")
        }
    }

    @Test(arguments: [RESPVersion.two, .three])
    func `the listed scripts get the replies of redis-server`(version: RESPVersion) throws {
        let scripts = try Repository.text(of: "Tests/Data/LuaSandboxTests/scripts.txt")
            .split(separator: "\n")
            .filter { !$0.hasPrefix("--") }.map(String.init)
        #expect(scripts.count > 100)
        // Redis 8, which Debian 13 has, words these two errors differently.
        let reworded = RedisServer.isVersion70 ? [] : ["redis.log(9,'b')", "redis.set_repl()"]
        try expectEqualReplies(to: scripts.filter { !reworded.contains($0) }, version: version)
    }

    /// Both sides draw the same inputs, because `math.random` is the same. `text` joins random
    /// pieces, and `try` records the results of a call.
    private static let prelude = """
        local function show(value)
            if type(value) ~= 'table' then return tostring(value) end
            local parts = {}
            for k, v in pairs(value) do parts[#parts + 1] = show(k) .. '=' .. show(v) end
            table.sort(parts)
            return '{' .. table.concat(parts, ',') .. '}'
        end
        local function pick(list) return list[math.random(#list)] end
        local function text(pieces, most)
            local result = ''
            for _ = 1, math.random(0, most) do result = result .. pick(pieces) end
            return result
        end
        local results = {}
        local function try(...) results[#results + 1] = show{{select(2, ...)}, pcall(...)} end
        """

    @Test(arguments: [
        #"""
        local s = text({'a', 'a', 'b', '(', ')', ' ', '1', ']', '\0', 'A', '-'}, 8)
        local p = text({'a', 'b', '.', '(', ')', '*', '+', '-', '?', '^', '$', '[', ']', '%', '%a',
            '%S', '%b()', '%f[a]', '%1', '()', '[a-c]', '[^a]', '(a*)', '(.-)', '%z', '[%d-]'}, 5)
        try(string.find, s, p, math.random(-9, 9))
        try(string.gsub, s, p, text({'x', '%0', '%1', '%2', '%%'}, 2))
        try(function(s, p) local f = s:gmatch(p) return {f()}, {f()}, {s:match(p)} end, s, p)
        """#,
        #"""
        try(cjson.decode, text({'[', '[', ']', '{', '}', ',', ':', '"', ' ', '\\', '1', '-', '+',
            'e', '.', '"a":', 'true', 'null', 'Inf', '0x1', '"\\u00e9\\n"', '"\\ud83d\\ude00"',
            '"\\ud83d"', '\0', '[1,2]', '{"a":1}'}, 5))
        """#,
        #"""
        local any, kind = string.char(math.random(0, 255)), string.char(math.random(192, 223))
        try(cmsgpack.unpack, text({any, kind, '\0', '\0', '\1', '\145', '\129', '\255'}, 11))
        try(cmsgpack.pack, pick{1, -1} * 2 ^ math.random(-2, 64) + pick{-1, 0, 0.1})
        """#,
        #"""
        local f = text({'b', 'B', 'h', 'H', 'l', 'L', 'T', 'i', 'I', 'd', 'x', 'c', 's', '<', '>',
            '!', ' ', 'i3', 'I9', 'c0', 'c2', '!4', 'q'}, 4)
        try(struct.pack, f, pick{1, -2, 300.5}, pick{'12', 2 ^ 40}, 7, 8)
        try(struct.unpack, f, text({'\0', '\1', '\2', 'a', '\200'}, 24))
        try(struct.size, f)
        """#,
    ])
    func `patterns and codecs treat random input as in redis-server`(round: String) throws {
        try expectEqualReplies(
            to: (1...3).map { seed in
                """
                \(Self.prelude)
                math.randomseed(\(seed))
                for _ = 1, 300 do \(round) end
                return results
                """
            })
        #expect(TestHost().eval("\(Self.prelude) \(round) return #results > 0") == ":1")
    }
}
