import CommandGrammar
import EmberCluster

/// Hunts for work that is a product, such as arguments times elements, on a real node.
///
/// It draws requests of the grammar with one part repeated many times, and requests without keys
/// from the node's `COMMAND DOCS`. The values add nothing to the bar: they are small enough to be
/// read in no time, and their copies cost the client almost nothing.
struct WorkCase {
    private static let unitCount = 12
    /// A case tries this many requests with few repetitions, to find those that are worth more.
    private static let probeCount = 60
    private static let probeRepetitions = 5_000
    /// The largest requests that are sent. A node accepts slightly more words.
    private static let requestLimit = (words: 1_000_000, bytes: 16 << 20)
    /// For one command, beside 100 ns for each byte. A transaction or a script gets twice as much.
    private static let nanosecondLimit = 3_000_000_000
    /// The largest packed sets, hashes and HyperLogLogs at the default limits, and a large value.
    private static let elementCounts = [128, 512, 512, 1_500, 50_000]

    private let node: MeasuredProcess
    private var random: SplitMix64
    /// The keys that others are copied from.
    private var originals: Set<[UInt8]> = []

    static func run(_ program: String, seed: UInt64) throws(Flaw) {
        do {
            var work = WorkCase(node: try MeasuredProcess(program), random: SplitMix64(seed: seed))
            // A case ends at its first finding, so each kind of work has cases of its own.
            switch work.random.below(4) {
            case 0: try work.runOnCopies()
            case 1: try work.runWithoutKeys()
            default: try work.runWithManyArguments()
            }
        } catch {
            throw Flaw("\(error)")
        }
    }

    // MARK: Commands on keys

    private mutating func runOnCopies() throws {
        for _ in 0..<Self.unitCount / 2 {
            let request = drawRequest { $0.count(where: Self.isKey) }
            let count = random.chance(70) ? 50_000 : random.pick(Self.elementCounts)
            try check(request(3_000), elementCount: count, usingCopies: true)
        }
    }

    /// Few pairs of a command and a value are slow, and they pass the bar only with nearly the most
    /// arguments that a node takes. So short probes choose the requests that are sent in full.
    private mutating func runWithManyArguments() throws {
        for _ in 0..<Self.probeCount {
            let request = drawRequest { $0.count }
            let count = random.pick(Self.elementCounts)
            let probe = request(Self.probeRepetitions)
            let factor = min(
                Self.requestLimit.words / probe.count, Self.requestLimit.bytes / probe.byteCount)
            let cost = try check(probe, elementCount: count, mayRepeat: false)
            // A probe does not show work that grows faster than the request.
            guard cost.nanoseconds * factor > Self.nanosecondLimit || random.chance(5) else {
                continue
            }
            try check(request(Self.probeRepetitions * max(1, factor)), elementCount: count)
            if random.chance(30) { try check(request(1_000), elementCount: count) }
        }
    }

    /// - Parameter size: What the repetitions must add to.
    /// - Returns: One request, for any length of its repetitions.
    private mutating func drawRequest(growing size: (Request) -> Int) -> (Int) -> Request {
        var generator = CommandGenerator(seed: random.next())
        generator.mutationInterval = nil
        // The node has a real clock, and absolute times must lie in its future.
        generator.now = 4_000_000_000_000
        while true {
            let request = { [generator] (count: Int) in
                var same = generator
                same.repetitionCount = count
                return same.next()
            }
            let once = request(1)
            let fits = once.byteCount * Self.probeRepetitions < Self.requestLimit.bytes
            if fits, size(request(2)) > size(once) { return request }
            _ = generator.next()
        }
    }

    @discardableResult
    private mutating func check(
        _ request: Request, elementCount: Int, usingCopies: Bool = false, mayRepeat: Bool = true
    ) throws -> Cost {
        var request = request
        let keys = try fillKeys(of: &request, elementCount: elementCount, usingCopies: usingCopies)
        let cost = try check(request, "on values of \(elementCount) elements", mayRepeat: mayRepeat)
        try node.send([Request(words: "DEL") + keys])
        return cost
    }

    private static func isKey(_ word: [UInt8]) -> Bool { word.starts(with: LargeRequests.tag.utf8) }

    /// - Parameter usingCopies: Whether each mention of a key gets a name of its own.
    /// - Returns: The keys.
    private mutating func fillKeys(
        of request: inout Request, elementCount: Int, usingCopies: Bool
    ) throws -> Request {
        var copies: [Request] = []
        for key in Set(request).filter(Self.isKey).sorted(by: { $0.lexicographicallyPrecedes($1) })
        {
            let source = try original(LargeRequests.kind(ofKey: key), count: elementCount)
            copies.append(Request(words: "COPY") + [source, key])
            guard usingCopies else { continue }
            for position in request.indices where request[position] == key {
                request[position] += "-\(position)".utf8
                copies.append(Request(words: "COPY") + [source, request[position]])
            }
        }
        try node.send(copies)
        return copies.map { $0[2] }
    }

    private mutating func original(_ kind: String, count: Int) throws -> [UInt8] {
        let key = Array("\(LargeRequests.tag)original-\(kind)-\(count)".utf8)
        guard originals.insert(key).inserted else { return key }
        // The grammar prefers low numbers, and a search finds the last elements most slowly.
        let members = (0..<count).reversed().map { Array("m\($0)".utf8) }
        try node.send(
            LargeRequests.commands(filling: key, as: kind, with: members, delay: 3_600_000))
        return key
    }

    // MARK: Commands without keys

    /// The node has many keys, clients, channels and patterns that such commands can visit.
    private mutating func runWithoutKeys() throws {
        let docs = try node.send([Request(words: "COMMAND", "DOCS")])[0]
        var requests = DocumentedRequests(docs, seed: random.next())
        let names = (0..<10_000).map { Array("\(LargeRequests.tag)\($0)".utf8) }
        try node.send([Request(words: "MSET") + names.flatMap { [$0, $0] }])
        let clients = try (0..<200).map { _ in try node.connect() }
        defer { withExtendedLifetime(clients) {} }
        for (client, name) in zip(clients, ["SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE", "WATCH"]) {
            _ = try client.replies(to: [Request(words: name) + names])
        }
        for _ in 0..<2 * Self.unitCount {
            try check(requests.next(), "on a node with many clients")
        }
    }

    // MARK: The bar

    /// - Parameter mayRepeat: Whether a transaction or a script may repeat the request.
    @discardableResult
    private mutating func check(
        _ request: Request, _ setting: String, mayRepeat: Bool = true
    ) throws -> Cost {
        var unit = [request]
        // Lua passes at most 8,000 arguments to a command.
        let isCompound = mayRepeat && request.count < 8_000 && random.chance(50)
        if isCompound {
            unit =
                random.chance(70)
                ? AmplificationTarget.transaction(unit, 100_000)
                : [AmplificationTarget.script(unit, 100_000)]
        }
        let size = unit.count * request.byteCount
        let bar = Cost(nanoseconds: Self.nanosecondLimit * (isCompound ? 2 : 1) + 100 * size)
        let words = Request(request.prefix(8)).commandLine
        do {
            let cost = try node.measure(unit)
            try cost.check(against: bar, unit[0].name)
            return cost
        } catch {
            throw Flaw("\(error) (\(words); \(request.count) words) \(setting)")
        }
    }
}
