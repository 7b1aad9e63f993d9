/// A timestamp that a primary writes into its shard's stream (see "The archive" in
/// KeyArchive/DESIGN.md).
package struct TimeMark: Hashable, Sendable {
    /// Why the primary has written the mark. The raw values are in streams and objects.
    package enum Kind: UInt8, Hashable, Sendable, CaseIterable {
        case periodic
        /// The next unit removes all keys.
        case flush
        /// A restore point, or the arrival of keys in an open slot.
        case point
        /// The store has no keys at all, so a replay can begin here without a base.
        case empty
    }

    /// Unix milliseconds. Each mark of a stream is later than the one before it, unless the clock
    /// was set back; see ``isSetback(from:to:)``.
    package let time: Int64
    /// The topology revision that the store had applied when the mark was written.
    package let revision: Revision
    package let kind: Kind

    /// The size in bytes of a mark in the stream, including the header of its unit.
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

/// A mark, and where it is in its stream. A restore *cuts* each stream at one of them.
package struct StreamCut: Hashable, Sendable {
    /// The history of the primary that has archived the mark.
    package let history: History
    /// The stream's offset just after the mark.
    package let offset: UInt64
    package let mark: TimeMark

    package init(at mark: TimeMark, offset: UInt64, in history: History) {
        self.history = history
        self.offset = offset
        self.mark = mark
    }

    package var shard: ShardID { history.shard }
    /// The stream's offset before the mark.
    package var start: UInt64 { offset - min(offset, TimeMark.byteCount) }
}

/// A name for one exact moment of the whole cluster.
package struct RestorePoint: Identifiable, Hashable, Sendable {
    /// Its name; see ``ArchiveState/isName(_:)``.
    package let id: String
    /// The client that created the restore point, in the form of ``Job/createdBy``.
    package let createdBy: String
    /// One cut for each shard that had keys. All were taken under one pause of writes.
    package let cuts: [StreamCut]

    package init(_ name: String, createdBy: String, cuts: [StreamCut]) {
        id = name
        self.createdBy = createdBy
        self.cuts = cuts
    }

    /// Its earliest mark, in Unix milliseconds.
    package var time: Int64 { cuts.map(\.mark.time).min() ?? 0 }
}

/// Records that one shard holds the keys of some slots from a given log entry on.
package struct Tenure: Hashable, Sendable {
    /// The shard that imports an open slot, and so holds some of its keys.
    package struct Import: Hashable, Sendable {
        package let shard: ShardID
        /// ``OpenSlot/opening``, which is the generation of the keys at the importing shard.
        package let opening: Revision

        package init(by shard: ShardID, opening: Revision) {
            self.shard = shard
            self.opening = opening
        }
    }

    /// The revision from which the tenure holds. It applies to time marks with this revision or a
    /// later one.
    package let revision: Revision
    package var slots: SlotSet
    package let shard: ShardID
    package let generation: Revision
    /// The shard that imports the slot; nil unless the slot is open.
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
