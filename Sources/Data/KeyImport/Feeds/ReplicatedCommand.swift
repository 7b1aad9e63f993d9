import EmberCluster
import Keyspace
import RDBFormat
import RESPCodec

/// The keys that a command in a replication stream may have changed. The import reads their values
/// from the source, or forwards the command if they are large.
enum ReplicatedCommand: Hashable, Sendable {
    /// These keys may have changed.
    case changes([[UInt8]])
    /// The same in the selected database, and in this other one.
    case movesBetweenDatabases([[UInt8]], to: Int)
    /// The following commands are for this database.
    case selects(Int)
    case emptiesDatabase
    case emptiesAll
    /// Each of the two databases gets the keys of the other one.
    case swaps([Int])
    /// The source removes keys of slots that it does not own, or not any more.
    case trims(SlotSet)
    /// The source removes all keys of these slots.
    case empties(SlotSet)
    case leavesOut(LeftOut)
    case changesLibraries(LibraryCommand)
    /// A command of a module or of a later server, with its first argument if it has one.
    case unknown(String, [[UInt8]])
    /// A script in place of its effects. It may change keys that it does not name.
    case script
    /// The source waits for the offset of the import. Valkey does so in each `CLUSTER SETSLOT`.
    case asksForOffset
    case nothing

    private enum Keys {
        case first
        case second
        case firstTwo
        /// Every argument, or every second one.
        case every(Int)
        /// A number, and so many pairs of a key and a value.
        case countedPairs
        /// The one behind the word `STORE` or `STOREDIST`.
        case stored
    }

    /// The commands of Redis 6.2 to 8.8 and Valkey 7.2 to 9.1 that replicas get. Servers send
    /// others, such as `BLPOP`, as one of these.
    private static let keys: [String: Keys] = {
        var keys: [String: Keys] = [
            "del": .every(1), "unlink": .every(1), "mset": .every(2), "msetnx": .every(2),
            "bitop": .second, "xgroup": .second, "pfdebug": .second, "msetex": .countedPairs,
            "rename": .firstTwo, "renamenx": .firstTwo, "smove": .firstTwo, "lmove": .firstTwo,
            "rpoplpush": .firstTwo, "brpoplpush": .firstTwo, "blmove": .firstTwo,
            "sort": .stored, "georadius": .stored, "georadiusbymember": .stored,
        ]
        let others = """
            append ardel ardelrange arinsert armset arring arseek arset bitfield decr decrby delex
            delifeq expire expireat geoadd geosearchstore getdel getex getset hdel hexpire hexpireat
            hgetdel hgetex hincrby hincrbyfloat hmset hpersist hpexpire hpexpireat hset hsetex
            hsetnx incr incrby incrbyfloat increx linsert lpop lpush lpushx lrem lset ltrim persist
            pexpire pexpireat pfadd pfcount pfmerge psetex restore restore-asking rpop rpush rpushx
            sadd sdiffstore set setbit setex setnx setrange sinterstore spop srem sunionstore vadd
            vrem vsetattr xack xackdel xadd xautoclaim xcfgset xclaim xdel xdelex xidmprecord xnack
            xsetid xtrim zadd zdiffstore zincrby zinterstore zpopmax zpopmin zrangestore zrem
            zremrangebylex zremrangebyrank zremrangebyscore zunionstore
            """
        for name in others.split(whereSeparator: \.isWhitespace) { keys[String(name)] = .first }
        return keys
    }()

    init(_ frame: CommandFrame) {
        let name = Self.word(0, in: frame)
        if let keys = Self.keys[name] {
            self = .changes(Self.arguments(Self.positions(keys, in: frame), in: frame))
        } else {
            self =
                Self.special(name, frame)
                ?? .unknown(name.uppercased(), Self.arguments([1], in: frame))
        }
    }

    /// Nil for a command, or a form of one, that is not known.
    private static func special(_ name: String, _ frame: CommandFrame) -> Self? {
        switch (name, word(1, in: frame)) {
        case ("replconf", "getack"): return .asksForOffset
        case ("ping", _), ("replconf", _), ("multi", _), ("exec", _), ("publish", _),
            ("spublish", _), ("script", _), ("cluster", "syncslots"), ("cluster", "setslot"):
            return .nothing
        case ("function", let subcommand): return function(subcommand, frame)
        case ("eval", _), ("evalsha", _), ("fcall", _): return .script
        case ("select", _): return number(1, in: frame).map { .selects($0) }
        case ("flushall", _): return .emptiesAll
        case ("swapdb", _):
            let numbers = [1, 2].compactMap { number($0, in: frame) }
            return numbers.count == 2 ? .swaps(numbers) : nil
        case ("flushdb", _): return .emptiesDatabase
        case ("trimslots", _): return .trims(slots(from: 3, in: frame) ?? .all)
        case ("sflush", _): return .empties(slots(from: 1, in: frame) ?? .all)
        case ("cluster", "flushslot"):
            return .empties(
                number(2, in: frame).flatMap { HashSlot($0) }.map { SlotSet($0) } ?? .all)
        case ("move", _):
            return number(2, in: frame).map {
                .movesBetweenDatabases(arguments([1], in: frame), to: $0)
            }
        case ("copy", _):
            let keys = arguments([2], in: frame)
            let option = (0..<frame.count).dropFirst(3).last { word($0, in: frame) == "db" }
            guard let option else { return .changes(keys) }
            return number(option + 1, in: frame).map { .movesBetweenDatabases(keys, to: $0) }
        default: return nil
        }
    }

    private static func function(_ subcommand: String, _ frame: CommandFrame) -> Self? {
        if subcommand == "flush" { return .changesLibraries(.load([], deletingOthers: true)) }
        guard frame.count > 2 else { return nil }
        switch subcommand {
        case "load":
            return .changesLibraries(.load([Array(frame[frame.count - 1])], deletingOthers: false))
        case "delete": return .changesLibraries(.delete(String(decoding: frame[2], as: UTF8.self)))
        case "restore":
            do throws(FunctionPayload.Fault) {
                let codes = try FunctionPayload.sources(in: frame[2])
                let isFlush = word(3, in: frame) == "flush"
                return .changesLibraries(.load(codes, deletingOthers: isFlush))
            } catch {
                return .leavesOut(LeftOut(.functions(error.rawValue)))
            }
        default: return nil
        }
    }

    private static func positions(_ keys: Keys, in frame: CommandFrame) -> [Int] {
        switch keys {
        case .first: return [1]
        case .second: return [2]
        case .firstTwo: return [1, 2]
        case .every(let step): return Array(stride(from: 1, to: frame.count, by: step))
        case .countedPairs:
            let count = min(max(0, number(1, in: frame) ?? 0), frame.count)
            return Array(stride(from: 2, to: 2 + 2 * count, by: 2))
        case .stored:
            let words = (1..<frame.count).filter {
                equalsIgnoringCase(frame[$0], "store") || equalsIgnoringCase(frame[$0], "storedist")
            }
            return words.map { $0 + 1 }
        }
    }

    /// The slots in pairs of a first and a last one; nil if the arguments are something else.
    private static func slots(from start: Int, in frame: CommandFrame) -> SlotSet? {
        var slots = SlotSet()
        for position in stride(from: start, to: frame.count - 1, by: 2) {
            guard let first = number(position, in: frame),
                let last = number(position + 1, in: frame),
                let range = SlotRange(start: first, end: last)
            else { return nil }
            slots.insert(range)
        }
        return slots.isEmpty ? nil : slots
    }

    private static func arguments(_ positions: [Int], in frame: CommandFrame) -> [[UInt8]] {
        positions.filter { $0 < frame.count }.map { Array(frame[$0]) }
    }

    /// In lower case, and cut to the length of a name; empty behind the last argument.
    private static func word(_ position: Int, in frame: CommandFrame) -> String {
        position < frame.count
            ? String(decoding: frame[position].prefix(32), as: UTF8.self).lowercased() : ""
    }

    private static func number(_ position: Int, in frame: CommandFrame) -> Int? {
        guard position < frame.count else { return nil }
        return parseDecimal(frame[position]).flatMap { Int(exactly: $0) }
    }
}
