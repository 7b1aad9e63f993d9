public import EmberCluster

/// A slot range as requests may write it: `{"start":0,"end":100}`, `"0-100"`, `"7"` or `7`.
public struct SlotRangeInput: Codable, Hashable, Sendable {
    /// Always written as an object, like every other slot range in a reply.
    public var range: SlotRange

    private enum CodingKeys: String, CodingKey {
        case start
        case end
    }

    public init(_ range: SlotRange) { self.range = range }

    /// Throws `DecodingError` for slots outside 0 to 16383, and for a start after the end.
    public init(from decoder: any Decoder) throws {
        let range: SlotRange?
        if let fields = try? decoder.container(keyedBy: CodingKeys.self) {
            range = SlotRange(
                start: try fields.decode(Int.self, forKey: .start),
                end: try fields.decode(Int.self, forKey: .end))
        } else if let slot = try? decoder.singleValueContainer().decode(Int.self) {
            range = SlotRange(start: slot, end: slot)
        } else {
            let text = try decoder.singleValueContainer().decode(String.self)
            range = text.utf8.contains(UInt8(ascii: "+")) ? nil : SlotRange(text)
        }
        guard let range else {
            throw DecodingError.dataCorrupted(
                DecodingError.Context(
                    codingPath: decoder.codingPath,
                    debugDescription:
                        """
                        must be a slot range within 0 to 16383 whose start is not greater than \
                        its end
                        """))
        }
        self.range = range
    }

    public func encode(to encoder: any Encoder) throws {
        try SlotRangeDocument(range).encode(to: encoder)
    }
}
