/// A timestamp that a primary writes into its shard's replication stream, so that a restore can
/// replay the stream up to a given time (see "The archive" in KeyArchive/DESIGN.md).
package struct TimeMark: Hashable, Sendable {
    /// Why the primary has written the mark. The raw values are in streams and objects.
    package enum Kind: UInt8, Hashable, Sendable, CaseIterable {
        case periodic
        /// The next write in the stream removes all keys.
        case flush
        /// A restore point was created, or keys have arrived in a key-by-key migration.
        case point
        /// The shard has no keys at this point, so a restore can replay from here without a backup.
        case empty
    }

    /// Unix milliseconds. Each mark of a stream is later than the one before it, unless the clock
    /// was set back; see ``isSetback(from:to:)``.
    package let time: Int64
    /// The topology revision that the store had applied when the mark was written.
    package let revision: Revision
    package let kind: Kind

    /// The size in bytes of a timestamp in the replication stream, including its header.
    package static let byteCount: UInt64 = 25

    package init(_ kind: Kind, at time: Int64, revision: Revision) {
        self.time = time
        self.revision = revision
        self.kind = kind
    }

    /// Whether a clock was set back, that is, whether `time` is more than a minute before a time
    /// that was recorded earlier. If the clock is less than that behind, the archive waits for it
    /// to catch up. Otherwise the archive follows the clock, and has a gap there.
    package static func isSetback(from recorded: Int64, to time: Int64) -> Bool {
        time < max(recorded, 0) - 60_000
    }
}

/// A timestamp in a shard's replication stream, with its offset. A restore replays each stream up
/// to such a point.
package struct StreamCut: Hashable, Sendable {
    /// Identifies the primary whose replication stream contains the timestamp.
    package let history: History
    /// The offset in the replication stream just after the timestamp.
    package let offset: UInt64
    package let mark: TimeMark

    package init(at mark: TimeMark, offset: UInt64, in history: History) {
        self.history = history
        self.offset = offset
        self.mark = mark
    }

    package var shard: ShardID { history.shard }
    /// The offset in the replication stream just before the timestamp.
    package var start: UInt64 { offset - min(offset, TimeMark.byteCount) }
}

/// A name for one exact moment of the whole cluster.
package struct RestorePoint: Identifiable, Hashable, Sendable {
    /// The restore point's name. It must satisfy ``ArchiveState/isName(_:)``.
    package let id: String
    /// The client that created the restore point, in the form of ``Job/createdBy``.
    package let createdBy: String
    /// The position in the replication stream of each shard that had keys. All positions were taken
    /// while writes were paused in the whole cluster.
    package let cuts: [StreamCut]

    package init(_ name: String, createdBy: String, cuts: [StreamCut]) {
        id = name
        self.createdBy = createdBy
        self.cuts = cuts
    }

    /// The time of the restore point: the earliest timestamp among its shards, in Unix
    /// milliseconds.
    package var time: Int64 { cuts.map(\.mark.time).min() ?? 0 }
}

/// Records that one shard holds the keys of some slots from a given log entry on.
package struct Tenure: Hashable, Sendable {
    /// The target shard of a key-by-key migration, which already holds some keys of the slot.
    package struct Import: Hashable, Sendable {
        package let shard: ShardID
        /// The log index at which the key-by-key migration began. The target stores it with the
        /// keys that it receives.
        package let opening: Revision

        package init(by shard: ShardID, opening: Revision) {
            self.shard = shard
            self.opening = opening
        }
    }

    /// The topology revision from which the shard holds the slots. The record applies to stream
    /// timestamps with this revision or a later one.
    package let revision: Revision
    package var slots: SlotSet
    package let shard: ShardID
    package let generation: Revision
    /// The target of a key-by-key migration of the slot; nil if there is no such migration.
    package let importer: Import?

    package init(
        of slots: SlotSet, by shard: ShardID, generation: Revision, importer: Import? = nil,
        since revision: Revision
    ) {
        self.revision = revision
        self.slots = slots
        self.shard = shard
        self.generation = generation
        self.importer = importer
    }

    /// The owner, and then the importer.
    package var shards: [ShardID] { [shard] + (importer.map { [$0.shard] } ?? []) }
}
