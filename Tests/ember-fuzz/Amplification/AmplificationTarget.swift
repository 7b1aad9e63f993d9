import CommandGrammar
import EmberCluster
import Glibc
import Keyspace

/// Valid requests whose names, counts and values are large, alone and in transactions and scripts.
///
/// The *size* of a unit is its requests and the keys that they name. A unit may cost:
///
///     effects    16 times its size and 64 KiB; a transaction or script also the limit for effects
///     reply      4 times its size, and the limit for a reply
///     memory     16 times its size, or what `maxmemory` leaves
///     time       1 s and 100 ns for each byte of its size, on the thread's clock; a transaction
///                or script that for each slow command that its time limit allows
///
/// A unit that is undone leaves the keys as they were. At the end the store is copied, and its keys
/// and fields expire. Each of the two may write 256 times the memory of the keys.
///
/// If `EMBER_NODE` names a program, some cases are a ``WorkCase`` on a real node instead.
enum AmplificationTarget: FuzzTarget {
    static let name = "sizes"
    static let casesPerSecond = 0.3
    static let summary = "commands, transactions and scripts with long names, counts and values"
    static let memoryLimit = 1_024
    static let timeLimit: UInt32 = _isDebugAssertConfiguration() ? 900 : 240
    static let weight = 2
    /// A build for debugging is fifty times slower, so it runs only the beginning of a case.
    private static let unitCount = _isDebugAssertConfiguration() ? 4 : 24

    /// Executes the commands in `ARGV`, each behind its length, as often as `ARGV[1]` says.
    private static let source = """
        local reply
        for round = 1, tonumber(ARGV[1]) do
            local at = 2
            while at <= #ARGV do
                local count = tonumber(ARGV[at])
                reply = redis.pcall(unpack(ARGV, at + 1, at + count))
                at = at + count + 1
            end
        end
        return reply
        """

    static func run(_ random: inout SplitMix64) throws(Flaw) {
        if random.chance(15), let program = getenv("EMBER_NODE") {
            return try WorkCase.run(String(cString: program), seed: random.next())
        }
        let node = MeasuredNode(&random)
        var requests = LargeRequests(&random)
        for _ in 0..<unitCount {
            let form = random.below(4)
            let commands = (0...(form < 2 ? 0 : random.below(3))).map { _ in requests.next() }
            for command in commands { requests.fillKeys(of: command, in: node) }
            let rounds = random.pick([1, 2, 30, 3_000])
            switch form {
            case 2: try check(transaction(commands, rounds), of: commands, isCompound: true, node)
            case 3: try check([script(commands, rounds)], of: commands, isCompound: true, node)
            default: try check(commands, of: commands, isCompound: false, node)
            }
        }
        try checkCopy(of: node)
        try checkExpiry(of: node)
    }

    static func transaction(_ commands: [Request], _ rounds: Int) -> [Request] {
        let byteCount = commands.reduce(1) { $0 + $1.byteCount }
        let count = min(rounds, max(1, (4 << 20) / byteCount))
        return [Request(words: "MULTI")] + repeatElement(commands, count: count).joined()
            + [Request(words: "EXEC")]
    }

    static func script(_ commands: [Request], _ rounds: Int) -> Request {
        var request = Request(words: "EVAL", source, "1", LargeRequests.tag, "\(rounds)")
        for command in commands { request += Request(words: "\(command.count)") + command }
        return request
    }

    // MARK: Bars

    private static func check(
        _ unit: [Request], of commands: [Request], isCompound: Bool, _ node: MeasuredNode
    ) throws(Flaw) {
        let size = unit.reduce(0) { $0 + $1.byteCount } + node.byteCount(namedBy: commands)
        // Before the first write, a read may remove an expired key or store a count. That stays.
        _ = node.keyspace.expireSome(now: node.wallMilliseconds, limit: 100_000)
        let storesCount = commands.contains { $0.name == "pfcount" }
        let digest = isCompound && !storesCount ? node.digest : nil
        var reply = ""
        let cost = node.measure { reply = node.send(unit) }
        let limit = MeasuredNode.byteLimit
        let bars = Cost(
            effects: 16 * size + (64 << 10) + (isCompound ? limit : 0), reply: 4 * size + 2 * limit,
            memory: max(16 * size, MeasuredNode.memoryLimit),
            nanoseconds: time(for: size * (isCompound ? MeasuredNode.slowCommandLimit : 1)))
        let words = commands.map { Request($0.prefix(12)).commandLine }.joined(separator: "; ")
        let what = "\(unit[0].name) of size \(size) (\(words))"
        try cost.check(against: bars, what)
        let isUndone = reply.hasPrefix("-EXECABORT") || reply.contains("rolled back")
        if isUndone, let digest, digest != node.digest || cost.effects > 0 {
            throw Flaw("\(what) has left a trace, and answers \(reply)")
        }
    }

    private static func checkCopy(of node: MeasuredNode) throws(Flaw) {
        let size = node.keyByteCount
        let estimate = node.keyspace.copyByteCount
        let start = threadNanoseconds()
        let (byteCount, digest) = try node.copy()
        let cost = Cost(effects: byteCount, nanoseconds: threadNanoseconds() - start)
        // The disk keeps room by the estimate. It is a mean for streams, so it may be a little low.
        let bars = Cost(
            effects: min(256 * size + 1_024, 2 * estimate), nanoseconds: time(for: estimate))
        try cost.check(against: bars, "a copy of \(size) bytes")
        guard digest == node.digest else { throw Flaw("the copy differs from the store") }
    }

    private static func checkExpiry(of node: MeasuredNode) throws(Flaw) {
        let size = node.keyByteCount
        let cost = node.measure { node.expire(for: LargeRequests.lifetimeMilliseconds) }
        let bars = Cost(effects: 256 * size, memory: size, nanoseconds: time(for: 16 * size))
        try cost.check(against: bars, "the expiry of \(size) bytes")
    }

    /// The bar is many times what a busy machine takes, and far below any product of two sizes.
    private static func time(for size: Int) -> Int {
        (1_000_000_000 + 100 * size) * (_isDebugAssertConfiguration() ? 50 : 1)
    }
}

/// What a unit has taken, or may take. All but the time are in bytes.
struct Cost {
    var effects = 0
    var reply = 0
    var memory = 0
    var nanoseconds = 0

    func check(against bars: Cost, _ what: String) throws(Flaw) {
        let kinds: [(String, KeyPath<Cost, Int>)] = [
            ("bytes of effects", \.effects), ("bytes of reply", \.reply),
            ("bytes of memory", \.memory), ("ns", \.nanoseconds),
        ]
        for (unit, kind) in kinds where self[keyPath: kind] > bars[keyPath: kind] {
            throw Flaw("\(self[keyPath: kind]) \(unit), bar \(bars[keyPath: kind]): \(what)")
        }
    }
}

/// The processor time of this thread, which other processes do not change.
func threadNanoseconds() -> Int {
    var time = timespec()
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time)
    return time.tv_sec * 1_000_000_000 + time.tv_nsec
}

extension Request {
    /// About its size on the wire.
    var byteCount: Int { reduce(0) { $0 + $1.count + 8 } }
}
