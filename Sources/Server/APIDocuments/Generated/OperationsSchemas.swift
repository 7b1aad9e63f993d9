// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// Options of a migration. A request leaves those as they are that it does not name.
public struct MigrationOptionsDocument: Codable, Hashable, Sendable {
    /// Bytes of keys that each source copies at most; 0: no limit. 100,000,000 unless it is set.
    public var bytes_per_second: UInt64?
    /// A shard makes the migration with the highest priority first. 5 unless it is set.
    public var priority: Int?
    /// When slots whose keys are at the target change hands: at once, after `POST
    /// /v1/operations/{id}/cutover`, or at `cutover_at`.
    public var cutover: String?
    /// RFC 3339. It implies the cut-over `scheduled`, and goes with no other.
    public var cutover_at: String?

    /// Creates the document. The server validates the values.
    public init(
        bytes_per_second: UInt64? = nil,
        priority: Int? = nil,
        cutover: String? = nil,
        cutover_at: String? = nil
    ) {
        self.bytes_per_second = bytes_per_second
        self.priority = priority
        self.cutover = cutover
        self.cutover_at = cutover_at
    }
}

/// The slots of a migration, ascending.
public struct MigrationSlotListDocument: Codable, Hashable, Sendable {
    /// They do not overlap.
    public var ranges: [MigrationSlotsDocument]
    /// The `page_token` of the next page; null on the last one.
    @Nullable public var next_page_token: String?

    package init(ranges: [MigrationSlotsDocument], next_page_token: String? = nil) {
        self.ranges = ranges
        self.next_page_token = next_page_token
    }
}

/// Consecutive slots of one move that are equally far.
public struct MigrationSlotsDocument: Codable, Hashable, Sendable {
    /// The first slot, from 0 to 16383.
    public var start: Int
    /// The last slot, included.
    public var end: Int
    /// `handing_over`: their clients wait for a moment. `elsewhere`: a third shard has them, or
    /// none.
    public var state: String
    /// The shard that gives the slots.
    public var source_shard_id: String
    /// The shard that gets the slots.
    public var target_shard_id: String

    package init(
        start: Int,
        end: Int,
        state: String,
        source_shard_id: String,
        target_shard_id: String
    ) {
        self.start = start
        self.end = end
        self.state = state
        self.source_shard_id = source_shard_id
        self.target_shard_id = target_shard_id
    }
}
