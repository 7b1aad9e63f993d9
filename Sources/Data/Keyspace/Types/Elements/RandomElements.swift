// `HRANDFIELD`, `SRANDMEMBER` and `ZRANDMEMBER` share this code.

import RESPCodec

/// A collection that random elements are drawn from. No two of its names begin at one address.
protocol ElementSource {
    var count: Int { get }
    func forEach(_ body: (_ name: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> Void)
    func random(using generator: inout some RandomNumberGenerator) -> ElementPair
}

extension ElementTable: ElementSource {}

/// The elements of a packed value, listed for one command.
struct ListedElements: ElementSource {
    var pairs: [ElementPair] = []

    /// Has room for the usual packed value, so that the list seldom grows.
    init() { pairs.reserveCapacity(128) }

    var count: Int { pairs.count }

    func forEach(_ body: (UnsafeRawBufferPointer, UnsafeRawBufferPointer) -> Void) {
        for pair in pairs { body(pair.name, pair.value) }
    }

    func random(using generator: inout some RandomNumberGenerator) -> ElementPair {
        pairs.randomElement(using: &generator)!
    }
}

extension ElementSource {
    /// Calls `body` with this many different elements, or with all if there are no more.
    func sample(
        _ wanted: Int, using generator: inout some RandomNumberGenerator,
        _ body: (ElementPair) -> Void
    ) {
        let count = count
        guard wanted > count / 3 else {
            guard wanted > 32 else { return sampleFew(wanted, using: &generator, body) }
            var seen = Set<UnsafeRawPointer?>(minimumCapacity: wanted)
            while seen.count < wanted {
                let pair = random(using: &generator)
                if seen.insert(pair.name.baseAddress).inserted { body(pair) }
            }
            return
        }
        // Selection sampling (Knuth, TAOCP 3.4.2, algorithm S).
        var missing = wanted
        var left = count
        forEach { name, value in
            if missing >= left || Int.random(in: 0..<left, using: &generator) < missing {
                body((name, value))
                missing -= 1
            }
            left -= 1
        }
    }

    /// A search in a short list is faster than hashing, and allocates nothing.
    private func sampleFew(
        _ wanted: Int, using generator: inout some RandomNumberGenerator,
        _ body: (ElementPair) -> Void
    ) {
        withUnsafeTemporaryAllocation(of: UnsafeRawPointer?.self, capacity: wanted) { seen in
            var count = 0
            while count < wanted {
                let pair = random(using: &generator)
                guard !seen[..<count].contains(pair.name.baseAddress) else { continue }
                seen.initializeElement(at: count, to: pair.name.baseAddress)
                count += 1
                body(pair)
            }
        }
    }
}

/// The arguments `[count [WITHVALUES]]` behind the key of a request for random elements.
struct RandomRequest {
    /// The strings of a reply with repetitions. So many take up to half a second.
    private static let repeatedStringLimit = 1 << 20

    /// Nil for one element without an array around it. A negative count allows repetitions.
    private var count: Int?
    private var includesValues = false

    /// The number of elements that the client asks for.
    var drawCount: Int { abs(count ?? 1) }

    /// - Parameter option: The word that asks for values, in lower case; nil for sets.
    init(_ frame: CommandFrame, option: StaticString?) throws(ArgumentError) {
        guard frame.count > 2 else { return }
        guard option != nil || frame.count == 3 else { throw .syntax }
        let asked = try integerArgument(frame[2])
        guard asked != .min else {
            throw ArgumentError(
                "ERR value is out of range, value must between \(-Int.max) and \(Int.max)")
        }
        count = Int(asked)
        guard frame.count > 3, let option else { return }
        guard frame.count == 4, equalsIgnoringCase(frame[3], option) else { throw .syntax }
        guard abs(asked) <= Int64.max / 2 else { throw ArgumentError("ERR value is out of range") }
        includesValues = true
    }

    /// The reply for a missing key.
    func writeNothing(into reply: inout ReplyWriter) {
        if count == nil { reply.null() } else { reply.array(0) }
    }

    /// Writes the whole reply. The source must not be empty.
    ///
    /// - Parameters:
    ///   - name: Writes the name of an element.
    ///   - value: Writes its value, if the request asks for values.
    func write(
        from source: some ElementSource, using generator: inout some RandomNumberGenerator,
        into reply: inout ReplyWriter,
        name: (UnsafeRawBufferPointer, inout ReplyWriter) -> Void = { $1.bulk($0) },
        value: (UnsafeRawBufferPointer, inout ReplyWriter) -> Void = { $1.bulk($0) }
    ) {
        guard let count else { return name(source.random(using: &generator).name, &reply) }
        let total = count < 0 ? -count : min(count, source.count)
        let limit = Self.repeatedStringLimit / (includesValues ? 2 : 1)
        guard count >= -limit else {
            return reply.error(
                text: "ERR value is out of range; request at most \(limit) elements at a time")
        }
        let isNested = includesValues && reply.version == .three
        reply.array(includesValues && !isNested ? 2 * total : total)
        func write(_ pair: ElementPair, into reply: inout ReplyWriter) {
            if isNested { reply.array(2) }
            name(pair.name, &reply)
            if includesValues { value(pair.value, &reply) }
        }
        guard count < 0 else {
            return source.sample(total, using: &generator) { write($0, into: &reply) }
        }
        // In a table that has lost most of its elements, each draw may pass many empty buckets.
        var listed: [ElementPair] = []
        if total > source.count { source.forEach { listed.append(($0, $1)) } }
        for _ in 0..<total {
            let pair = listed.randomElement(using: &generator) ?? source.random(using: &generator)
            write(pair, into: &reply)
            if reply.hasOverflowed { break }
        }
    }
}
