/// Identifies the part of a shard's replication stream that one primary wrote, like a replication
/// ID in Redis. Offsets are only comparable within one history.
package struct History: Hashable, Sendable {
    package let shard: ShardID
    /// Revision at which the shard got this primary.
    package let since: Revision
    /// The primary's process. It is part of the identity because a primary that restarts without
    /// its keys cannot continue the same history.
    package let boot: Boot

    package init(shard: ShardID, since: Revision, boot: Boot) {
        self.shard = shard
        self.since = since
        self.boot = boot
    }

    /// Redis' replication id: 40 hexadecimal digits.
    package var replicationID: String {
        // Multiplying by an odd factor is one-to-one, so different revisions give different ids.
        let factor: UInt64 = 0x9E37_79B9_7F4A_7C15
        return ShardID(
            high: shard.high ^ (since &+ 1) &* factor,
            middle: shard.middle ^ boot.rawValue &* factor,
            low: shard.low
        ).description
    }
}

/// A position in a shard's replication stream. A node at this position has the writes of this
/// primary up to the offset, and those that it inherited from earlier primaries.
package struct HistoryPosition: Hashable, Sendable {
    package let history: History
    package let offset: UInt64

    package init(history: History, offset: UInt64) {
        self.history = history
        self.offset = offset
    }
}
