public import RESPCodec

extension StorePartition {
    /// Executes a command whose keys are all in one of this partition's slots, and writes its reply
    /// (that of Redis, to the byte).
    public mutating func execute(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let start = reply.count
        clock.set(to: call.time)
        if isObserved {
            executeObserved(call, into: &reply)
        } else {
            dispatch(call, into: &reply)
            reply.dependOnAllWrites()
        }
        contents.tables[layout.tableIndex(of: call.slot)].countTraffic(
            received: call.receivedByteCount, sent: reply.count &- start)
    }

    @inline(__always)
    mutating func dispatch(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        let handler = handlers[call.command.index]
        withView { handler.execute(&$0, call, &reply) }
    }
}

extension KeyspaceCall {
    /// `*3\r\n$3\r\n` stands before the first argument, and `\r\n` behind the last one.
    @inline(__always)
    var receivedByteCount: Int { arguments.byteCount &+ 10 }
}

extension ReplyWriter {
    @inline(never)
    mutating func refuseWrongType() {
        error(text: ArgumentError.wrongType.line)
    }
}

/// Reads an integer argument; writes Redis' error and returns nil when it is none.
func integerArgument(
    _ text: UnsafeRawBufferPointer, into reply: inout ReplyWriter
) -> Int64? {
    guard let value = parseDecimal(text) else {
        reply.error(text: ArgumentError.notInteger.line)
        return nil
    }
    return value
}

/// Reads an integer argument.
func integerArgument(_ text: UnsafeRawBufferPointer) throws(ArgumentError) -> Int64 {
    guard let value = parseDecimal(text) else { throw .notInteger }
    return value
}

/// Redis' error for the arguments of a command. Parsers of options throw it.
struct ArgumentError: Error {
    static let syntax = Self("ERR syntax error")
    static let wrongType = Self("WRONGTYPE Operation against a key holding the wrong kind of value")
    static let notInteger = Self("ERR value is not an integer or out of range")
    static let notNegatable = Self(
        "ERR value is out of range, value must between -\(Int64.max) and \(Int64.max)")

    /// Without the leading `-`.
    let line: String
    /// Bytes of the request that end the line. They may be no text at all.
    let quoted: [UInt8]?

    init(_ line: String, quoting quoted: [UInt8]? = nil) {
        self.line = line
        self.quoted = quoted
    }
}

extension ReplyWriter {
    /// The result of a parser; nil after its error has been written.
    mutating func parse<Value>(_ parser: @autoclosure () throws(ArgumentError) -> Value) -> Value? {
        do throws(ArgumentError) {
            return try parser()
        } catch {
            reject(error)
            return nil
        }
    }

    mutating func reject(_ problem: ArgumentError) {
        guard let quoted = problem.quoted else { return error(text: problem.line) }
        (Array(problem.line.utf8) + quoted).withUnsafeBytes { error("", $0) }
    }
}

/// The unit of a time in a request.
enum TimeUnit {
    case seconds
    case milliseconds
}

/// Calls `body` with the digits of a number.
@inline(__always)
func withDecimalText(_ value: Int64, _ body: (UnsafeRawBufferPointer) -> Void) {
    withUnsafeTemporaryAllocation(byteCount: decimalByteLimit, alignment: 1) { digits in
        let count = writeDecimal(value, to: digits.baseAddress!)
        body(UnsafeRawBufferPointer(start: digits.baseAddress, count: count))
    }
}
