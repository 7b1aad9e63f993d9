import LuaSandbox
import RESPCodec

/// A state and its host. It knows `echo`, `raw` (the argument is the reply), `big` and `abort`.
final class TestHost: ScriptHost {
    static let killed = "ERR killed"

    let state: LuaState
    /// The script is killed at the poll after this many.
    var pollLimit = 100_000
    private(set) var pollCount = 0
    private(set) var commands: [[String]] = []
    private(set) var messages: [String] = []
    private(set) var status: ScriptOutcome.Status?

    init(memoryLimit: Int = 64 << 20) { state = LuaState(memoryLimit: memoryLimit) }

    /// The reply to `EVAL source 1 key 100 60`.
    func bytes(of source: String, version: RESPVersion = .two, limit: Int = .max) -> [UInt8] {
        let source = Array(source.utf8)
        let digest = source.withUnsafeBytes { ScriptDigest(of: $0) }
        pollCount = 0
        do {
            try source.withUnsafeBytes { try state.compile($0, as: digest, supervisor: self) }
        } catch {
            return Array("-\((error as? ScriptError)?.text ?? "")\r\n".utf8)
        }
        return reply(version, limit) { state.run(digest, $0, host: self) }
    }

    /// The reply with spaces for its line ends, and without the position of an error.
    func eval(_ source: String, version: RESPVersion = .two, limit: Int = .max) -> String {
        let text = Self.text(bytes(of: source, version: version, limit: limit))
        return text.split(separator: " script: ").first.map(String.init) ?? ""
    }

    func load(_ source: String, stepLimit: Int = 100_000) throws -> LuaLibrary {
        try Array(source.utf8).withUnsafeBytes {
            try state.loadLibrary($0, stepLimit: stepLimit, supervisor: self)
        }
    }

    func fcall(_ function: LuaFunction) -> String {
        Self.text(reply(.two, .max) { state.run(function, $0, host: self) })
    }

    private func reply(
        _ version: RESPVersion, _ limit: Int, _ run: (ScriptRequest) -> ScriptOutcome?
    ) -> [UInt8] {
        withCommandFrame(["EVAL", "", "1", "key", "100", "60"].map { Array($0.utf8) }) { frame in
            let request = ScriptRequest(frame, keyCount: 1, version: version, replyByteLimit: limit)
            let outcome = run(request)
            status = outcome?.status
            return outcome.map { Array($0.reply) } ?? []
        }
    }

    private static func text(_ reply: [UInt8]) -> String {
        String(decoding: reply, as: UTF8.self).split(separator: "\r\n").joined(separator: " ")
    }

    // MARK: ScriptHost

    func readClock() -> Double { 12.5 }

    func call(_ command: CommandFrame, reply: inout ReplyWriter) -> ScriptVerdict {
        let words = (0..<command.count).map { String(decoding: command[$0], as: UTF8.self) }
        commands.append(words)
        switch words[0] {
        case "echo": reply.bulk(command[1])
        case "raw": reply.raw(command[1])
        case "big":
            reply.array(100_000)
            for _ in 0..<100_000 where !reply.hasOverflowed { reply.bulk(command[1]) }
        case "abort": return .abort
        default: reply.error("ERR Unknown Redis command called from script")
        }
        return .proceed
    }

    func permits(_ command: CommandFrame) -> Bool? {
        ["get": true, "set": false][String(decoding: command[0], as: UTF8.self)]
    }

    func poll() -> ScriptVerdict {
        pollCount += 1
        return pollCount > pollLimit ? .fail(Self.killed) : .proceed
    }

    func log(_ level: ScriptLogLevel, _ message: UnsafeRawBufferPointer) {
        messages.append("\(level): \(String(decoding: message, as: UTF8.self))")
    }
}
