package import EmberCluster

/// The leader's request that a member of a shard pause its data and report its position, so that
/// the leader can choose the next primary.
package struct QuiesceRequest: Hashable, Sendable {
    package let shard: ShardID
    /// Identifies the current primary, by the revision at which it became the primary
    /// (``Shard/primarySince``).
    package let primarySince: Revision
    /// The replication offset that a replica should catch up to before it pauses, if it can.
    package let target: UInt64?

    package init(shard: ShardID, primarySince: Revision, target: UInt64? = nil) {
        self.shard = shard
        self.primarySince = primarySince
        self.target = target
    }
}

/// A replica's own estimate of how recent its data is.
package struct Freshness: Hashable, Sendable {
    /// The time since the replica last had everything that its primary had.
    package let ageMilliseconds: UInt64
    /// A hash of the shard's slots and, for each, the revision at which the shard got it (its
    /// generation) according to the replica's data. It reveals a replica that has missed a
    /// migration.
    package let generationDigest: UInt64

    package init(ageMilliseconds: UInt64, generationDigest: UInt64) {
        self.ageMilliseconds = ageMilliseconds
        self.generationDigest = generationDigest
    }
}

/// A shard member's report to the leader, during a failover, of how much data it has. The member
/// stays paused afterwards: a primary executes nothing for clients, and a replica takes nothing
/// from its primary.
package struct StreamReport: Hashable, Sendable {
    /// The member's position in the replication stream; nil if it has no data of the shard.
    package let position: StreamPosition?
    /// Whether the member has finished its first full sync. A primary is always complete.
    package let isComplete: Bool
    /// The primary's replication offset, as this member last heard it.
    package let primaryOffset: UInt64
    /// Whether the data is from the member's disk only, so that others may have more.
    package let isRecovered: Bool
    /// If the data was loaded from disk: the latest earlier process of this node whose acknowledged
    /// writes are all in it. It is ``Boot/none`` if some may be missing.
    package let keptBoot: Boot
    /// How recent a replica's data is; nil for a primary, and for a replica that has never caught
    /// up.
    package var freshness: Freshness?

    /// Whether the member's files were damaged, so that it could load only their beginning. The
    /// position is that of the loaded part.
    package var isDamaged: Bool { isRecovered && !isComplete && position != nil }

    /// Whether the member keeps its keys on a disk, and has come back without them.
    package var lacksFiles: Bool { isRecovered && !isComplete && position == nil }

    /// The report of a member that has no data.
    package static let empty = StreamReport(position: nil, isComplete: false)

    package init(
        position: StreamPosition?, isComplete: Bool, primaryOffset: UInt64 = 0,
        isRecovered: Bool = false, keptBoot: Boot = .none, freshness: Freshness? = nil
    ) {
        self.position = position
        self.isComplete = isComplete
        self.primaryOffset = primaryOffset
        self.isRecovered = isRecovered
        self.keptBoot = keptBoot
        self.freshness = freshness
    }
}

/// The answer of a member to a ``QuiesceRequest``.
package struct QuiescedMember: Hashable, Sendable {
    package let request: QuiesceRequest
    /// A hash of the member's running kernel and data directory, which distinguishes a restart of
    /// the node from a copy of it that runs elsewhere.
    package let place: BootPlace
    package let report: StreamReport

    package init(request: QuiesceRequest, place: BootPlace, report: StreamReport) {
        self.request = request
        self.place = place
        self.report = report
    }
}

// The byte layouts of the leader's request to pause for a failover, and of a member's answer:
//
// QuiesceRequest  shard, varint primary since, optional varint target
// StreamReport   optional position, bool is complete, varint primary offset, bool is
//                recovered; then, if they say something, 8 bytes kept boot, and behind it varint
//                age and 8 bytes digest
// QuiescedMember  request, place, report; nothing may follow

extension QuiesceRequest: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(shard)
        writer.varint(primarySince)
        writer.optionalCounter(target)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            shard: try reader.value(), primarySince: try reader.counter("primary since"),
            target: try reader.optionalCounter("target"))
    }
}

extension StreamReport: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.optional(position)
        writer.bool(isComplete)
        writer.varint(primaryOffset)
        writer.bool(isRecovered)
        if keptBoot != .none || freshness != nil { writer.uint64(keptBoot.rawValue) }
        guard let freshness else { return }
        writer.varint(freshness.ageMilliseconds)
        writer.uint64(freshness.generationDigest)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let position: StreamPosition? = try reader.optional("position")
        let isComplete = try reader.bool("is complete")
        let primaryOffset = try reader.counter("primary offset")
        let isRecovered = try reader.bool("is recovered")
        let isLast = reader.remaining == 0
        let keptBoot = isLast ? .none : Boot(rawValue: try reader.uint64("kept boot"))
        var freshness: Freshness?
        if reader.remaining > 0 {
            freshness = Freshness(
                ageMilliseconds: try reader.counter("age"),
                generationDigest: try reader.uint64("generation digest"))
        }
        if !isLast, keptBoot == .none, freshness == nil {
            throw reader.error("kept boot", .malformed("must not be empty"))
        }
        self.init(
            position: position, isComplete: isComplete, primaryOffset: primaryOffset,
            isRecovered: isRecovered, keptBoot: keptBoot, freshness: freshness)
    }
}

extension QuiescedMember: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(request)
        writer.value(place)
        writer.value(report)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            request: try reader.value(), place: try reader.value(), report: try reader.value())
    }
}
