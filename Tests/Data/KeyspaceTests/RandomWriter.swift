import EmberCluster
import Keyspace
import RESPCodec

/// Sends random commands of all kinds that change keys, some of them in units, and lets time pass.
struct RandomWriter {
    private var generator: TestGenerator
    private let keyCount: Int
    private var used: Set<String> = []

    init(seed: UInt64, keyCount: Int) {
        generator = TestGenerator(seed: seed)
        self.keyCount = keyCount
    }

    /// Names of commands that change keys and were never sent.
    var unusedWrites: [String] {
        CommandTable.standard.all
            .filter { $0.flags.contains(.write) && $0.id.isExecutedByKeyspace }
            .filter { !used.contains($0.name.description) }
            .map(\.name.description)
    }

    mutating func step(_ store: inout StoreHarness) {
        switch generator.below(60) {
        case 0: store.now += Int64(generator.below(3_000))
        case 1: _ = store.keyspace.expireSome(now: store.now, limit: 3)
        case 2: _ = store.send("RANDOMKEY")
        case 3, 4, 5:
            let tag = tag()
            let commands = (0...generator.below(4)).map { _ in command(tag) }
            _ = store.unit(.slot(keySlot(tag)), commands)
        case 6:
            let commands = (0...generator.below(4)).map { _ in command(tag()) }
            let end = generator.below(9) == 0 ? [[Array("FLUSHALL".utf8)]] : []
            _ = store.unit(.allSlots, commands + end)
        case 7 where generator.below(10) == 0:
            let name = generator.below(2) == 0 ? "FLUSHALL" : "FLUSHDB"
            used.insert(name.lowercased())
            _ = store.send(name)
        default: _ = store.send(bytes: command(tag()))
        }
    }

    /// Of all keys that it writes to.
    static let slots = (0..<3).map { keySlot("t\($0)") }

    private mutating func tag() -> String { "{t\(generator.below(3))}" }

    private mutating func key(_ tag: String) -> String { tag + "\(generator.below(keyCount))" }

    private mutating func value() -> String {
        switch generator.below(3) {
        case 0: "\(generator.below(1_000) - 500)"
        case 1: String(repeating: "x", count: generator.below(100))
        default: ""
        }
    }

    private mutating func time() -> String { "\(generator.below(4_000) - 100)" }

    /// A command on keys with the tag.
    private mutating func command(_ tag: String) -> [[UInt8]] {
        let key = key(tag)
        let words: [String] =
            switch generator.below(20) {
            case 0, 1, 2: ["set", key, value()] + setOptions()
            case 3: ["setex", key, "\(1 + generator.below(5))", value()]
            case 4: ["psetex", key, time(), value()]
            case 5: ["setnx", key, value()]
            case 6: ["getset", key, value()]
            case 7: [generator.below(2) == 0 ? "getdel" : "get", key]
            case 8: ["append", key, value()]
            case 9: [generator.below(2) == 0 ? "incr" : "decr", key]
            case 10: [generator.below(2) == 0 ? "incrby" : "decrby", key, time()]
            case 11: ["mset", key, value(), self.key(tag), value()]
            case 12:
                [generator.below(2) == 0 ? "del" : "unlink", key, self.key(tag), self.key(tag)]
            case 13: ["persist", key]
            case 14: ["expire", key, "\(generator.below(6) - 1)"]
            case 15: ["pexpire", key, time()]
            case 16: ["expireat", key, "1700000\(100 + generator.below(900))"]
            case 17: ["pexpireat", key, "1700000\(100_000 + generator.below(900_000))"]
            case 18: restore(key, lifetime: generator.below(4_000))
            default: ["mget", key, self.key(tag)]
            }
        used.insert(words[0])
        return words.map { $0 == Self.payload ? payload() : Array($0.utf8) }
    }

    private func restore(_ key: String, lifetime: Int) -> [String] {
        let name = lifetime % 2 == 0 ? "restore" : "restore-asking"
        return [name, key, "\(lifetime)", Self.payload, "REPLACE"]
    }

    private mutating func setOptions() -> [String] {
        var options: [String] = []
        switch generator.below(6) {
        case 0: options += ["PX", "\(1 + generator.below(4_000))"]
        case 1: options += ["EXAT", "1700000\(100 + generator.below(900))"]
        case 2: options.append("KEEPTTL")
        default: break
        }
        if generator.below(4) == 0 { options.append(generator.below(2) == 0 ? "NX" : "XX") }
        if generator.below(4) == 0 { options.append("GET") }
        return options
    }

    /// Stands for the result of ``payload()``, which is no text.
    private static let payload = "PAYLOAD"

    private mutating func payload() -> [UInt8] {
        Array(value().utf8).withUnsafeBytes { ValuePayload.dump($0) }
    }
}
