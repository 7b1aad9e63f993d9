// Public where it is inlined: the compiler inlines nothing that is `package` into another module,
// not even when it is marked `@inlinable`.

/// Where one argument lies: a range of bytes counted from the frame's base.
///
/// 32 bits are enough because ``RequestLimits/requestByteLimit`` may not exceed them.
public struct ArgumentRange {
    /// Bytes from the base of the frame to the first byte of the argument.
    public let offset: UInt32
    /// Length of the argument in bytes, without the RESP framing; 0 for an empty string.
    public let count: UInt32

    /// The range is not checked: it must lie within the memory of the frame that uses it.
    @inlinable
    public init(offset: UInt32, count: UInt32) {
        self.offset = offset
        self.count = count
    }
}

/// One request: its arguments as ranges of somebody else's bytes. Argument 0 is the command's name.
///
/// Nothing is owned: a frame from a ``RequestParser`` is valid until the parser's next step and
/// only as long as the input stays where it was. Whoever keeps an argument longer copies it.
public struct CommandFrame {
    @usableFromInline let base: UnsafeRawPointer
    @usableFromInline let ranges: UnsafePointer<ArgumentRange>
    /// Number of arguments, the command's name included; at least 1.
    public let count: Int

    /// Borrows memory that must stay valid for as long as the frame is used.
    ///
    /// - Parameters:
    ///   - base: The address that the offsets of the ranges count from.
    ///   - ranges: The first of `count` ranges, in the order of the arguments.
    ///   - count: At least 1.
    @inlinable
    public init(base: UnsafeRawPointer, ranges: UnsafePointer<ArgumentRange>, count: Int) {
        self.base = base
        self.ranges = ranges
        self.count = count
    }

    /// The bytes of one argument, not copied. An index outside of `0..<count` traps.
    public subscript(index: Int) -> UnsafeRawBufferPointer {
        @inlinable @inline(__always) get {
            precondition(index >= 0 && index < count, "argument \(index) of \(count)")
            let range = ranges[index]
            return UnsafeRawBufferPointer(
                start: base + Int(range.offset), count: Int(range.count))
        }
    }
}

extension CommandFrame {
    /// From the first byte of the first argument to the last one of the last.
    package var byteCount: Int {
        let last = ranges[count &- 1]
        return Int(last.offset) &+ Int(last.count) &- Int(ranges[0].offset)
    }

    /// A frame over the same bytes that outlives the parser's next step.
    ///
    /// - Parameter room: For ``count`` ranges.
    package func copy(withRangesAt room: UnsafeMutablePointer<ArgumentRange>) -> CommandFrame {
        room.initialize(from: ranges, count: count)
        return CommandFrame(base: base, ranges: room, count: count)
    }

    /// The arguments behind the first ones, as a request of their own.
    package func dropFirst(_ dropped: Int) -> CommandFrame {
        precondition(dropped < count, "nothing is left of \(count) arguments")
        return CommandFrame(base: base, ranges: ranges + dropped, count: count - dropped)
    }

    /// The bytes of the whole request, when it came as an array of bulk strings. Its first argument
    /// then stands behind two numbers: `*3\r\n$3\r\nSET`. Nil for other frames.
    package var encoded: UnsafeRawBufferPointer? {
        let first = ranges[0]
        guard
            Int(first.offset) == 6 &+ digitCount(UInt64(count)) &+ digitCount(UInt64(first.count)),
            base.load(as: UInt8.self) == UInt8(ascii: "*")
        else { return nil }
        let last = ranges[count &- 1]
        return UnsafeRawBufferPointer(
            start: base, count: Int(last.offset) &+ Int(last.count) &+ 2)
    }
}

/// Calls `body` with a frame over copies of the arguments, for callers that did not read a request
/// from a connection (tools, tests, the HTTP API).
package func withCommandFrame<Result>(
    _ arguments: [[UInt8]], _ body: (CommandFrame) throws -> Result
) rethrows -> Result {
    precondition(!arguments.isEmpty, "a frame has at least the command's name")
    var ranges: [ArgumentRange] = []
    var bytes: [UInt8] = []
    for argument in arguments {
        ranges.append(
            ArgumentRange(offset: UInt32(bytes.count), count: UInt32(argument.count)))
        bytes += argument
    }
    bytes.append(0)  // So that there is a base address even when every argument is empty.
    return try bytes.withUnsafeBytes { raw in
        try ranges.withUnsafeBufferPointer { list in
            try body(
                CommandFrame(
                    base: raw.baseAddress!, ranges: list.baseAddress!, count: list.count))
        }
    }
}
