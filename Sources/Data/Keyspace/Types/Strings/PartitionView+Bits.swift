import CNumbers
import RESPCodec

extension PartitionView {
    /// `GETBIT key offset`
    mutating func getbit(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let offset = reply.parse(try bitOffsetArgument(call.arguments[2])),
            let lookup = find(call, 1, as: .string, into: &reply)
        else { return }
        reply.integer(Int(Bitmap(lookup.entry).field(at: offset, width: 1)))
    }

    /// `SETBIT key offset bit`
    mutating func setbit(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let offset = reply.parse(try bitOffsetArgument(call.arguments[2])) else { return }
        guard let bit = parseDecimal(call.arguments[3]), bit == 0 || bit == 1 else {
            return reply.error("ERR bit is not an integer or out of range")
        }
        guard let lookup = find(call, 1, as: .string, into: &reply) else { return }
        let grows = offset >= Bitmap(lookup.entry).count
        guard var entry = pad(lookup, to: offset / 8 + 1, call, into: &reply) else { return }
        let isFlipped = setBits(of: &entry, at: offset, width: 1, to: UInt64(bit))
        if isFlipped || grows {
            didChange(entry)
            notify(.string, "setbit", entry.key)
            propagate(call)
        }
        reply.integer(isFlipped ? 1 - bit : bit)
    }

    /// `BITCOUNT key [start end [BYTE | BIT]]`
    mutating func bitcount(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let frame = call.arguments
        let hasRange = call.arguments.count > 2
        guard frame.count != 3, frame.count <= 5 else { return reply.reject(.syntax) }
        guard let start = hasRange ? integerArgument(frame[2], into: &reply) : 0,
            let end = hasRange ? integerArgument(frame[3], into: &reply) : -1,
            let unit = reply.parse(try unitArgument(frame, 4)),
            let lookup = find(call, 1, as: .string, into: &reply)
        else { return }
        guard lookup.entry != nil, start >= 0 || end >= 0 || start <= end else {
            return reply.integer(0)
        }
        let bitmap = Bitmap(lookup.entry)
        reply.integer(bitmap.countOnes(in: bitmap.range(from: start, through: end, unit: unit)))
    }

    /// `BITPOS key bit [start [end [BYTE | BIT]]]`
    mutating func bitpos(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let frame = call.arguments
        guard let bit = integerArgument(frame[2], into: &reply) else { return }
        guard bit == 0 || bit == 1 else {
            return reply.error("ERR The bit argument must be 1 or 0.")
        }
        guard frame.count <= 6 else { return reply.reject(.syntax) }
        let hasEnd = frame.count > 4
        guard let start = frame.count > 3 ? integerArgument(frame[3], into: &reply) : 0,
            let unit = reply.parse(try unitArgument(frame, 5)),
            let end = hasEnd ? integerArgument(frame[4], into: &reply) : -1,
            let lookup = find(call, 1, as: .string, into: &reply)
        else { return }
        guard let entry = lookup.entry else { return reply.integer(-bit) }
        let bitmap = Bitmap(entry)
        let range = bitmap.range(from: start, through: end, unit: unit)
        // Without an end, the zeros behind the string count too.
        let fallback = bit == 0 && !hasEnd && !range.isEmpty ? bitmap.count : -1
        reply.integer(bitmap.first(bit == 1, in: range) ?? fallback)
    }

    /// `BITOP (AND | OR | XOR | NOT) destination key [key ...]`
    mutating func bitop(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let operation = BitOperation(call.arguments[1]) else {
            return reply.error("ERR syntax error")
        }
        guard operation != .not || call.arguments.count == 4 else {
            return reply.error("ERR BITOP NOT must be called with a single source key.")
        }
        var sources: [UnsafeRawBufferPointer] = []
        sources.reserveCapacity(call.arguments.count - 3)
        for position in 3..<call.arguments.count {
            guard let lookup = findSource(call, position, as: .string, into: &reply) else { return }
            sources.append(Bitmap(lookup.entry).bytes)
        }
        let count = sources.reduce(0) { max($0, $1.count) }
        guard admitGrowth(count, call, into: &reply) else { return }
        let old = find(call, 2).entry
        reply.integer(count)
        guard count > 0 else {
            if let old { delete(old) }
            return
        }
        operation.arrange(&sources)
        let entry = putString(count: count, of: call.arguments[2], in: call.slot) {
            operation.combine(sources, into: $0)
        }
        notify(.string, "set", entry.key)
        propagate(call)
    }
}

private enum BitOperation {
    case and, or, xor, not

    init?(_ name: UnsafeRawBufferPointer) {
        let names: [(StaticString, Self)] = [
            ("and", .and), ("or", .or), ("xor", .xor), ("not", .not),
        ]
        guard let known = names.first(where: { equalsIgnoringCase(name, $0.0) }) else { return nil }
        self = known.1
    }

    /// Shorter sources count as padded with zeros.
    ///
    /// - Parameter sources: After ``arrange(_:)``.
    func combine(_ sources: [UnsafeRawBufferPointer], into result: UnsafeMutableRawBufferPointer) {
        let target = result.baseAddress!
        // All bytes from here on are zeros.
        let end = (self == .and ? sources.last : sources.first)?.count ?? 0
        (target + end).initializeMemory(as: UInt8.self, repeating: 0, count: result.count - end)
        guard end > 0, let longest = sources[0].baseAddress else { return }
        guard self != .not else { return ember_combine_bits(code, target, longest, longest, end) }
        // The first pass reads two sources, so only the rest of the longest one is copied.
        let shared = sources.count > 1 ? min(sources[1].count, end) : 0
        (target + shared).copyMemory(from: longest + shared, byteCount: end - shared)
        var left = longest
        for source in sources.dropFirst() {
            ember_combine_bits(code, target, left, source.baseAddress, min(source.count, end))
            left = UnsafeRawPointer(target)
        }
    }

    private var code: ember_bit_operation {
        switch self {
        case .and: EMBER_AND
        case .or: EMBER_OR
        case .xor: EMBER_XOR
        case .not: EMBER_NOT
        }
    }

    /// Puts the longest source first. Leaves out repetitions, so that a short request cannot read a
    /// large value many times.
    func arrange(_ sources: inout [UnsafeRawBufferPointer]) {
        sources.sort {
            ($0.count, Int(bitPattern: $0.baseAddress)) > (
                $1.count, Int(bitPattern: $1.baseAddress)
            )
        }
        var kept = 0
        for index in sources.indices {
            if kept == 0 || sources[kept - 1].baseAddress != sources[index].baseAddress {
                sources[kept] = sources[index]
                kept += 1
            } else if self == .xor {
                kept -= 1
            }
        }
        sources.removeLast(sources.count - kept)
    }
}

extension Bitmap {
    /// - Parameter unit: The number of bits for each position.
    fileprivate func range(from start: Int64, through end: Int64, unit: Int) -> Range<Int> {
        let range = stringRange(from: start, through: end, count: count / unit)
        return range.lowerBound * unit..<range.upperBound * unit
    }
}

/// Reads the optional `BYTE` or `BIT` as a number of bits.
private func unitArgument(_ frame: CommandFrame, _ position: Int) throws(ArgumentError) -> Int {
    if position >= frame.count || equalsIgnoringCase(frame[position], "byte") { return 8 }
    if equalsIgnoringCase(frame[position], "bit") { return 1 }
    throw .syntax
}

/// Reads the position of a bit. Throws if no string can have it.
///
/// - Parameter width: Allows `#n`, which counts in fields of so many bits.
func bitOffsetArgument(
    _ text: UnsafeRawBufferPointer, width: Int? = nil
) throws(ArgumentError) -> Int {
    let scale = text.first == UInt8(ascii: "#") ? width : nil
    let digits = UnsafeRawBufferPointer(rebasing: text.dropFirst(scale == nil ? 0 : 1))
    let allowed = 0..<PartitionView.valueByteLimit * 8
    if let number = parseDecimal(digits).map({ Int($0) }), allowed.contains(number) {
        let offset = number * (scale ?? 1)
        if allowed.contains(offset) { return offset }
    }
    throw ArgumentError("ERR bit offset is not an integer or out of range")
}
