import RDBFormat
import RESPCodec

/// A reply of a server. The maps and messages of RESP3 are lists here.
package enum Reply: Hashable, Sendable {
    case status(String)
    /// Without its leading `-`.
    case error(String)
    case integer(Int64)
    case bulk([UInt8]?)
    case list([Reply])

    /// A status or a bulk string as UTF-8; nil for any other reply.
    package var text: String? {
        switch self {
        case .status(let text): text
        case .bulk(let bytes?): String(decoding: bytes, as: UTF8.self)
        case .error, .integer, .bulk(nil), .list: nil
        }
    }

    /// The elements of a list of strings; nil for any other reply.
    package var strings: [[UInt8]]? {
        guard case .list(let elements) = self else { return nil }
        var strings: [[UInt8]] = []
        for case .bulk(let bytes?) in elements { strings.append(bytes) }
        return strings.count == elements.count ? strings : nil
    }

    var errorText: String? { if case .error(let text) = self { text } else { nil } }

    var error: ImportError? { errorText.map { ImportError($0) } }
}

/// Cuts what a server answers into replies. Each byte is read once, however the bytes arrive.
package struct ReplyReader: Sendable {
    private enum Token {
        case reply(Reply)
        /// The head of a list with so many elements, at least one.
        case list(Int)
    }

    private var input = InputBytes()
    /// The lists that have begun, from the outermost one on.
    private var lists: [(count: Int, elements: [Reply])] = []
    /// Memory of these lists.
    private var heldByteCount = 0

    /// Lists in lists that a server may send; `FUNCTION LIST` has five levels.
    private static let depthLimit = 8
    /// Of all elements of a list together.
    private static let replyByteLimit = 1 << 30
    /// Lines hold numbers and errors.
    private static let lineByteLimit = 64 << 10
    /// About what an element takes beside its bytes.
    private static let elementByteCount = 64

    private let stringByteLimit: Int

    package init() { self.init(stringByteLimit: Self.replyByteLimit) }

    init(stringByteLimit: Int) { self.stringByteLimit = stringByteLimit }

    package mutating func append(_ bytes: [UInt8]) { input.append(bytes) }

    /// Nil when more bytes are needed.
    package mutating func next() throws(ImportError) -> Reply? {
        while let (token, count) = try input.read(token) {
            input.remove(count)
            switch token {
            case .list(let count):
                guard lists.count < Self.depthLimit else { throw .protocolBroken }
                lists.append((count, []))
            case .reply(let reply): if let whole = add(reply) { return whole }
            }
            heldByteCount += count + Self.elementByteCount
            guard heldByteCount <= Self.replyByteLimit else { throw .protocolBroken }
        }
        return nil
    }

    /// - Returns: The outermost reply, if this one completes it.
    private mutating func add(_ element: Reply) -> Reply? {
        var reply = element
        while let last = lists.indices.last {
            lists[last].elements.append(reply)
            guard lists[last].elements.count == lists[last].count else { return nil }
            reply = .list(lists.removeLast().elements)
        }
        heldByteCount = 0
        return reply
    }

    /// - Returns: The first token and its size; nil while it is incomplete.
    private func token(
        in bytes: UnsafeRawBufferPointer
    ) throws(ImportError) -> (Token, Int)? {
        var end = 0
        while end < bytes.count, bytes[end] != UInt8(ascii: "\r") { end &+= 1 }
        guard end <= Self.lineByteLimit else { throw .protocolBroken }
        guard end + 1 < bytes.count else { return nil }
        let rest = UnsafeRawBufferPointer(rebasing: bytes[..<end].dropFirst())
        let size = end + 2
        switch bytes[0] {
        case UInt8(ascii: "+"):
            return (.reply(.status(String(decoding: rest, as: UTF8.self))), size)
        case UInt8(ascii: "-"): return (.reply(.error(String(decoding: rest, as: UTF8.self))), size)
        case UInt8(ascii: ":"): return (.reply(.integer(try Self.number(rest))), size)
        case UInt8(ascii: "_"): return (.reply(.bulk(nil)), size)
        case UInt8(ascii: "$"), UInt8(ascii: "="):
            let count = Int(try Self.number(rest))
            guard count <= stringByteLimit else { throw .protocolBroken }
            guard count >= 0 else { return (.reply(.bulk(nil)), size) }
            guard bytes.count - size >= count + 2 else { return nil }
            return (.reply(.bulk(Array(bytes[size..<size + count]))), size + count + 2)
        case UInt8(ascii: "*"), UInt8(ascii: ">"), UInt8(ascii: "~"), UInt8(ascii: "%"):
            let number = Int(min(try Self.number(rest), .max / 2))
            let count = bytes[0] == UInt8(ascii: "%") ? max(0, number) * 2 : number
            return (count > 0 ? .list(count) : .reply(.list([])), size)
        default: throw .protocolBroken
        }
    }

    private static func number(_ text: UnsafeRawBufferPointer) throws(ImportError) -> Int64 {
        guard let number = parseDecimal(text) else { throw .protocolBroken }
        return number
    }
}

/// Writes a request as an array of bulk strings.
package func appendRequest(_ words: [[UInt8]], to bytes: inout [UInt8]) {
    appendNumber(UInt8(ascii: "*"), words.count, to: &bytes)
    for word in words { appendWord(word, to: &bytes) }
}

/// Encodes a command in RESP, as an array of bulk strings.
package func request(_ words: String...) -> [UInt8] { request(words) }

func request(_ words: [String]) -> [UInt8] {
    var bytes: [UInt8] = []
    appendRequest(words.map { Array($0.utf8) }, to: &bytes)
    return bytes
}

func appendWord(_ word: [UInt8], to bytes: inout [UInt8]) {
    appendNumber(UInt8(ascii: "$"), word.count, to: &bytes)
    bytes += word
    bytes += [13, 10]
}

private func appendNumber(_ mark: UInt8, _ number: Int, to bytes: inout [UInt8]) {
    bytes.append(mark)
    appendDigits(Int64(number), to: &bytes)
    bytes += [13, 10]
}

func appendDigits(_ number: Int64, to bytes: inout [UInt8]) {
    withUnsafeTemporaryAllocation(byteCount: decimalByteLimit, alignment: 1) { buffer in
        let count = writeDecimal(number, to: buffer.baseAddress!)
        bytes += buffer[..<count]
    }
}

extension InputBytes {
    /// Takes a line without its end; nil while its end is missing.
    mutating func line() throws(ImportError) -> String? {
        let line = try read { (rest) throws(ImportError) -> (String, Int)? in
            guard let end = rest.firstIndex(of: UInt8(ascii: "\n")) else {
                guard rest.count <= Self.lineByteLimit else { throw .protocolBroken }
                return nil
            }
            let text = rest[..<end].last == UInt8(ascii: "\r") ? rest[..<(end - 1)] : rest[..<end]
            return (String(decoding: text, as: UTF8.self), end + 1)
        }
        guard let (text, count) = line else { return nil }
        remove(count)
        return text
    }

    /// Lines hold numbers and errors.
    private static let lineByteLimit = 64 << 10
}
