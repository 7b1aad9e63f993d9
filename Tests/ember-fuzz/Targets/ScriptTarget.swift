import EmberCluster
import LuaSandbox
import RESPCodec

/// The Lua sandbox: its compiler, its pattern matcher and its decoders.
enum ScriptTarget: FuzzTarget {
    static let name = "scripts"
    static let casesPerSecond = 500.0
    static let summary = "Lua sources, patterns, JSON, MessagePack and struct formats"

    /// Gives its argument to everything that reads one. A decoded value must survive a round trip.
    private static let script = Array(
        """
        local input = ARGV[1]
        local code = loadstring(input)
        if code then pcall(code) end
        pcall(string.gsub, 'key (a 12) = [b]', input, '%1')
        pcall(struct.pack, input, 1, 'text', -3)
        pcall(struct.unpack, input, input)
        local function check(decode, encode)
            local is_valid, value = pcall(decode, input)
            if not is_valid then return true end
            local is_encoded, bytes = pcall(encode, value)
            return not is_encoded or type(value) == 'table' or encode(decode(bytes)) == bytes
        end
        return check(cjson.decode, cjson.encode) and check(cmsgpack.unpack, cmsgpack.pack)
        """.utf8)

    private static let specimens: [[UInt8]] =
        [
            #"{"a": [1, -2.5e3, true, null], "b\n": "\ud83d\ude00"}"#, #""a\u00e9\t""#,
            "^(%a+) %b() ()[=%s]*%f[%[](.-)%1?$", ">!4 b c0 i3 x s d",
            "local t = {('x'):rep(9), [[a]]} for i = 1, 3 do t[i] = #t .. i end return t",
        ].map { Array($0.utf8) } + [
            [0x82, 0xA1, 97, 0x92, 0xCD, 1, 2, 0xCA, 1, 2, 3, 4, 0xD9, 1, 98, 0xDC, 0, 1, 0xC3],
            [0xD3, 0xFF, 1, 2, 3, 4, 5, 6, 7],
        ]

    /// Ends a script that a mutation has made endless.
    private final class Host: ScriptHost {
        var pollsLeft = 0

        func call(_ command: CommandFrame, reply: inout ReplyWriter) -> ScriptVerdict { .abort }
        func permits(_ command: CommandFrame) -> Bool? { nil }
        func readClock() -> Double { 0 }
        func log(_ level: ScriptLogLevel, _ message: UnsafeRawBufferPointer) {}

        func poll() -> ScriptVerdict {
            pollsLeft -= 1
            return pollsLeft < 0 ? .abort : .proceed
        }
    }

    static func run(_ random: inout SplitMix64) throws(Flaw) {
        let state = LuaState(memoryLimit: 8 << 20)
        let host = Host()
        let digest = script.withUnsafeBytes { ScriptDigest(of: $0) }
        do {
            try script.withUnsafeBytes { try state.compile($0, as: digest) }
        } catch {
            throw Flaw("\(error)")
        }
        var mutator = Mutator(&random)
        for _ in 0..<64 {
            let input = mutator.mutate(random.pick(specimens), with: specimens)
            host.pollsLeft = 1_000
            let reply = withCommandFrame([[], [], [], input]) { frame in
                let request = ScriptRequest(frame, keyCount: 0, version: .two)
                let outcome = state.run(digest, request, host: host)
                return outcome.map { String(decoding: $0.reply, as: UTF8.self) } ?? "unknown"
            }
            let isStopped = reply.isEmpty || reply.hasPrefix("-ERR Script exceeded the memory")
            guard reply == ":1\r\n" || isStopped else { throw Flaw("\(input): \(reply)") }
        }
    }
}
