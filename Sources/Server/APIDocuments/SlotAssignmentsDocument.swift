public import EmberCluster

/// Request: which shards get which slots.
public struct SlotAssignmentsDocument: Codable, Hashable, Sendable {
    /// At least one. All of them are made, or none.
    public var assignments: [SlotAssignmentDocument]

    /// The body of `PUT /v1/slots/assignments`.
    public init(assignments: [SlotAssignmentDocument]) {
        self.assignments = assignments
    }
}

/// The slots that one shard gets.
public struct SlotAssignmentDocument: Codable, Hashable, Sendable {
    /// The names in the JSON.
    public enum CodingKeys: String, CodingKey, Sendable {
        case shard_id
        case slots
        /// The old name of `slots`; it is still accepted.
        case ranges
        case expected_shard_epoch
    }

    /// The new owner.
    public var shard_id: ShardReference
    /// At least one range. No other shard may own them.
    public var slots: [SlotRangeInput]
    /// The shard must still have this epoch.
    public var expected_shard_epoch: UInt64?
    /// The name that the slots had in the request.
    public let slotsKey: CodingKeys

    /// An item of `assignments`.
    public init(shard: ShardID, slots: [SlotRange], expectedEpoch: UInt64? = nil) {
        shard_id = ShardReference(id: shard)
        self.slots = slots.map(SlotRangeInput.init)
        expected_shard_epoch = expectedEpoch
        slotsKey = .slots
    }

    /// Reads the slots under either name.
    public init(from decoder: any Decoder) throws {
        let fields = try decoder.container(keyedBy: CodingKeys.self)
        shard_id = try fields.decode(ShardReference.self, forKey: .shard_id)
        let isOld = fields.contains(.ranges) && !fields.contains(.slots)
        slotsKey = isOld ? .ranges : .slots
        slots = try fields.decode([SlotRangeInput].self, forKey: slotsKey)
        expected_shard_epoch = try fields.decodeIfPresent(
            UInt64.self, forKey: .expected_shard_epoch)
    }

    /// Always writes the present name, `slots`.
    public func encode(to encoder: any Encoder) throws {
        var fields = encoder.container(keyedBy: CodingKeys.self)
        try fields.encode(shard_id, forKey: .shard_id)
        try fields.encode(slots, forKey: .slots)
        try fields.encodeIfPresent(expected_shard_epoch, forKey: .expected_shard_epoch)
    }
}

/// A slot range as requests may write it: `{"start":0,"end":100}`, `"0-100"` or `"7"`.
public struct SlotRangeInput: Codable, Hashable, Sendable {
    /// Always written as text, such as `"0-100"`.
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
        } else {
            let text = try decoder.singleValueContainer().decode(String.self)
            range = text.utf8.contains(UInt8(ascii: "+")) ? nil : SlotRange(text)
        }
        guard let range else {
            throw DecodingError.dataCorrupted(
                DecodingError.Context(
                    codingPath: decoder.codingPath,
                    debugDescription: "must be slots from 0 to 16383, the start not after the end"))
        }
        self.range = range
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(range.description)
    }
}

/// A shard id in a request.
public struct ShardReference: Codable, Hashable, Sendable {
    /// 40 hexadecimal digits in the JSON.
    public var id: ShardID

    public init(id: ShardID) { self.id = id }

    /// Throws `DecodingError` unless the text has 40 hexadecimal digits.
    public init(from decoder: any Decoder) throws {
        let text = try decoder.singleValueContainer().decode(String.self)
        guard let id = ShardID(hex: text) else {
            throw DecodingError.dataCorrupted(
                DecodingError.Context(
                    codingPath: decoder.codingPath,
                    debugDescription: "must be 40 hexadecimal digits"))
        }
        self.id = id
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(id.description)
    }
}
