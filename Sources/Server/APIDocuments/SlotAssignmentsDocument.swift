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
    /// The new owner: its id, or a unique prefix of that.
    public var shard_id: String
    /// At least one range. No other shard may own them.
    public var slots: [SlotRangeInput]
    /// The shard must still have this epoch.
    public var expected_shard_epoch: UInt64?

    /// An item of `assignments`.
    public init(shard_id: String, slots: [SlotRangeInput], expected_shard_epoch: UInt64? = nil) {
        self.shard_id = shard_id
        self.slots = slots
        self.expected_shard_epoch = expected_shard_epoch
    }
}

/// A slot range as requests may write it: `{"start":0,"end":100}`, `"0-100"`, `"7"` or `7`.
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
                    debugDescription: "must be slots from 0 to 16383, the start not after the end"))
        }
        self.range = range
    }

    public func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        try container.encode(range.description)
    }
}

/// A page of the shards with their slots.
public struct SlotAssignmentListDocument: Codable, Hashable, Sendable {
    /// By shard id.
    public var assignments: [AssignedShardDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(assignments: [AssignedShardDocument], next_page_token: String?) {
        self.assignments = assignments
        self.next_page_token = next_page_token
    }
}
