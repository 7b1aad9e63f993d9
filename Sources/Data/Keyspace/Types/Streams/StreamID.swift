import RESPCodec

/// The id of an entry of a stream, written `milliseconds-sequence`.
struct StreamID: Comparable {
    static let zero = StreamID(0, 0)
    static let max = StreamID(.max, .max)

    var milliseconds: UInt64
    var sequence: UInt64

    init(_ milliseconds: UInt64, _ sequence: UInt64) {
        self.milliseconds = milliseconds
        self.sequence = sequence
    }

    static func < (left: StreamID, right: StreamID) -> Bool {
        (left.milliseconds, left.sequence) < (right.milliseconds, right.sequence)
    }

    /// Nil for the largest id.
    var successor: StreamID? {
        if sequence < .max { return StreamID(milliseconds, sequence + 1) }
        return milliseconds < .max ? StreamID(milliseconds + 1, 0) : nil
    }

    /// Nil for `0-0`.
    var predecessor: StreamID? {
        if sequence > 0 { return StreamID(milliseconds, sequence - 1) }
        return milliseconds > 0 ? StreamID(milliseconds - 1, .max) : nil
    }

    func withText(_ body: (UnsafeRawBufferPointer) -> Void) {
        withUnsafeTemporaryAllocation(byteCount: 2 * decimalByteLimit + 1, alignment: 1) { text in
            let start = text.baseAddress!
            let dash = writeDigits(milliseconds, to: start)
            text[dash] = UInt8(ascii: "-")
            let count = dash + 1 + writeDigits(sequence, to: start + dash + 1)
            body(UnsafeRawBufferPointer(start: start, count: count))
        }
    }
}

// MARK: Arguments

extension StreamID {
    /// Redis' limit for the text of an id.
    private static let textByteLimit = 127

    /// Reads `5-3`, or `5` with a default for the sequence.
    init?(_ text: UnsafeRawBufferPointer, missingSequence: UInt64 = 0) {
        guard text.count <= Self.textByteLimit else { return nil }
        let dash = text.firstIndex(of: UInt8(ascii: "-")) ?? text.count
        guard let milliseconds = Self.number(text[..<dash]),
            let sequence = dash < text.count ? Self.number(text[(dash + 1)...]) : missingSequence
        else { return nil }
        self.init(milliseconds, sequence)
    }

    /// Redis accepts what `strtoull` accepts, except a negative number in its canonical form.
    private static func number(_ text: Slice<UnsafeRawBufferPointer>) -> UInt64? {
        let whole = UnsafeRawBufferPointer(rebasing: text)
        if let number = parseDigits(whole) { return number }
        guard parseDecimal(whole) == nil else { return nil }
        var rest = text.drop { $0 == UInt8(ascii: " ") || 9...13 ~= $0 }
        let isNegative = rest.first == UInt8(ascii: "-")
        if isNegative || rest.first == UInt8(ascii: "+") { rest = rest.dropFirst() }
        return parseDigits(UnsafeRawBufferPointer(rebasing: rest)).map { isNegative ? 0 &- $0 : $0 }
    }

    init(argument text: UnsafeRawBufferPointer, missingSequence: UInt64 = 0) throws(ArgumentError) {
        guard let id = StreamID(text, missingSequence: missingSequence) else {
            throw ArgumentError("ERR Invalid stream ID specified as stream command argument")
        }
        self = id
    }

    /// Also reads `-` and `+`, the smallest and the largest id.
    static func bound(
        _ text: UnsafeRawBufferPointer, missingSequence: UInt64 = 0
    ) throws(ArgumentError) -> StreamID {
        if equalsIgnoringCase(text, "-") { return .zero }
        if equalsIgnoringCase(text, "+") { return .max }
        return try StreamID(argument: text, missingSequence: missingSequence)
    }

    /// The first id of an interval. `(` excludes the id behind it.
    static func start(_ text: UnsafeRawBufferPointer) throws(ArgumentError) -> StreamID {
        guard let excluded = excluded(text) else { return try bound(text) }
        if let id = try Self(argument: excluded).successor { return id }
        throw ArgumentError("ERR invalid start ID for the interval")
    }

    /// The last id of an interval.
    static func end(_ text: UnsafeRawBufferPointer) throws(ArgumentError) -> StreamID {
        guard let excluded = excluded(text) else { return try bound(text, missingSequence: .max) }
        if let id = try Self(argument: excluded, missingSequence: .max).predecessor { return id }
        throw ArgumentError("ERR invalid end ID for the interval")
    }

    private static func excluded(_ text: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer? {
        text.first == UInt8(ascii: "(") ? UnsafeRawBufferPointer(rebasing: text[1...]) : nil
    }

    /// Throws unless all arguments from a position on are ids.
    static func validate(_ frame: CommandFrame, from first: Int) throws(ArgumentError) {
        for position in first..<frame.count { _ = try Self(argument: frame[position]) }
    }
}
