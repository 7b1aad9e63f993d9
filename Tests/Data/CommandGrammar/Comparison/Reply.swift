/// A reply in RESP2 or RESP3. Two replies are equal if their bytes are.
package struct Reply: Hashable, Sendable, CustomStringConvertible {
    /// The first byte, which names the type.
    package var marker: Unicode.Scalar
    /// The content of a string, or else the rest of the first line. Nil for the null string.
    package var bytes: [UInt8]?
    /// A map has its keys and values in turn.
    package var elements: [Reply] = []

    package var isError: Bool { marker == "-" }
    package var text: String { String(decoding: bytes ?? [], as: UTF8.self) }

    /// The contents of all bulk strings in it.
    package var strings: [[UInt8]] {
        marker == "$" ? bytes.map { [$0] } ?? [] : elements.flatMap(\.strings)
    }

    package var description: String {
        guard let bytes else { return "$-1" }
        if marker == "$" { return quoted(bytes) }
        if elements.isEmpty { return "\(marker)\(text)" }
        return "\(marker)[\(elements.map(\.description).joined(separator: " "))]"
    }
}

package struct ComparisonFailure: Error, CustomStringConvertible {
    package let description: String
}

/// Reads replies from bytes that may arrive in parts.
package struct ReplyReader {
    private var input: [UInt8]
    private var position = 0
    private let receive: () throws -> ArraySlice<UInt8>

    /// - Parameter receive: Returns more bytes, or none at the end.
    package init(_ input: [UInt8] = [], receive: @escaping () throws -> ArraySlice<UInt8> = { [] })
    {
        self.input = input
        self.receive = receive
    }

    package var isAtEnd: Bool { position == input.count }

    package mutating func next() throws -> Reply {
        var length = 0
        repeat {
            length += 1
            try fill(length + 2)
        } while input[position + length] != 0x0D
        var reply = Reply(marker: Unicode.Scalar(input[position]), bytes: nil)
        position += 1
        reply.bytes = try take(length - 1)
        guard "$=*~%>".unicodeScalars.contains(reply.marker) else { return reply }
        guard let count = Int(reply.text) else {
            throw ComparisonFailure(description: "a reply begins with \(reply.marker)\(reply.text)")
        }
        if reply.marker == "$" || reply.marker == "=" {
            reply.bytes = count < 0 ? nil : try take(count)
        } else {
            for _ in 0..<max(0, reply.marker == "%" ? 2 * count : count) {
                reply.elements.append(try next())
            }
        }
        return reply
    }

    /// Also skips the end of the line.
    private mutating func take(_ count: Int) throws -> [UInt8] {
        try fill(count + 2)
        position += count + 2
        return Array(input[position - count - 2..<position - 2])
    }

    private mutating func fill(_ count: Int) throws {
        while input.count - position < count {
            let more = try receive()
            guard !more.isEmpty else { throw ComparisonFailure(description: "a reply ends early") }
            input.removeFirst(position)
            input += more
            position = 0
        }
    }
}
