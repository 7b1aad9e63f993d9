// Generated from openapi/openapi.json by openapi/generate-documents. Do not edit.

/// Options for the cutover of an import or an export. Send `{}` for the defaults, and for a
/// migration.
public struct CutoverRequestDocument: Codable, Hashable, Sendable {
    /// For an import: states that you have stopped all clients that write to the source, so the
    /// source is not paused. The result rests on this statement. The cutover is abandoned if a
    /// value changes within two seconds. A key that is created and deleted again at once looks like
    /// one that has expired, and goes unnoticed. Defaults to false.
    public var writers_stopped: Bool?
    /// Compares all values of both sides while the writers wait. The cutover is abandoned if any
    /// differ. Defaults to false.
    public var verify: Bool?

    /// Creates the document. The server validates the values.
    public init(writers_stopped: Bool? = nil, verify: Bool? = nil) {
        self.writers_stopped = writers_stopped
        self.verify = verify
    }
}

/// The slots of a migration, ascending.
public struct MigrationSlotListDocument: Codable, Hashable, Sendable {
    /// The slot ranges, which do not overlap.
    public var ranges: [MigrationSlotsDocument]
    /// Pass this as `page_token` to get the next page. Null on the last page.
    @Nullable public var next_page_token: String?

    package init(ranges: [MigrationSlotsDocument], next_page_token: String? = nil) {
        self.ranges = ranges
        self.next_page_token = next_page_token
    }
}

/// Consecutive slots that have the same source, target and migration state.
public struct MigrationSlotsDocument: Codable, Hashable, Sendable {
    /// The first slot, from 0 to 16383.
    public var start: Int
    /// The last slot, included.
    public var end: Int
    /// The migration state. During `handing_over`, commands for the slots wait briefly. `elsewhere`
    /// means that the slots belong to a third shard or are unassigned.
    public var state: String
    /// The shard that the slots move from.
    public var source_shard_id: String
    /// The shard that the slots move to.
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

/// New options for a running operation. Omitted fields keep their values.
public struct OperationChangeDocument: Codable, Hashable, Sendable {
    /// The most bytes per second that each source shard copies, or 0 for no limit. A new migration
    /// defaults to 100,000,000.
    public var bytes_per_second: UInt64?
    /// Each shard runs its highest-priority migration first. A new migration defaults to 5.
    public var priority: Int?
    /// When slots change owner after their keys are copied: immediately (`automatic`), after `POST
    /// /v1/operations/{id}/cutover` (`manual`), or at `cutover_at` (`scheduled`).
    public var cutover: String?
    /// The time of the cutover. It implies the mode `scheduled`, and cannot be combined with
    /// another mode.
    public var cutover_at: String?
    /// For a key operation: the most keys that each primary scans per second, or 0 for no limit.
    /// Requires the role `admin`, and cannot be combined with the other fields.
    public var keys_per_second: UInt64?

    /// Creates the document. The server validates the values.
    public init(
        bytes_per_second: UInt64? = nil,
        priority: Int? = nil,
        cutover: String? = nil,
        cutover_at: String? = nil,
        keys_per_second: UInt64? = nil
    ) {
        self.bytes_per_second = bytes_per_second
        self.priority = priority
        self.cutover = cutover
        self.cutover_at = cutover_at
        self.keys_per_second = keys_per_second
    }
}
