// Finds the shard that has the keys of each slot at the moment of a restore. The replay of each
// shard stops at a point in its stream, its cut. A slot belongs to the last owner (tenure) that
// knew of its ownership at its cut. So the choice needs no common clock.

@_spi(Mutants) package import EmberCluster

/// What a restore reads from one shard: some slots, with the backup parts and archived writes that
/// hold their keys.
package struct RestoreSource: Sendable {
    /// Slots that have had the same owner since the same entry.
    package struct Share: Sendable {
        package let slots: SlotSet
        /// The log index from which the slots' keys are valid. If the archived stream empties a
        /// slot after it has reached this generation, that is the cleanup after a migration, and
        /// the replay skips it.
        package let generation: Revision
        /// The revision from which another shard owns the slots; `.max` if none does.
        package let until: Revision
    }

    /// The segments of a run, up to an offset of the stream.
    package struct Range: Sendable {
        package let listed: ListedRun
        package let end: UInt64
    }

    package let shard: ShardID
    /// Whether this shard was importing the slots in a manual migration, so that it has only the
    /// keys that had already moved.
    package let isImport: Bool
    package internal(set) var shares: [Share] = []
    /// The parts of the backup that this shard has written.
    package internal(set) var parts: [BackupPart] = []
    /// The stream to replay, in order. Empty for a backup alone.
    package internal(set) var ranges: [Range] = []

    package var slots: SlotSet { shares.reduce(SlotSet()) { $0.union($1.slots) } }

    /// Whether the replay begins with a store without keys, and needs no backup.
    package var beginsEmpty: Bool { ranges.first?.listed.origin == .empty }
}

extension BackupIndex {
    /// What to read to restore the backup alone, without replaying writes. Shards that were
    /// importing a slot in a manual migration come last.
    package var sources: [RestoreSource] {
        (parts.filter { $0.half != .target } + parts.filter { $0.half == .target }).map { part in
            var source = RestoreSource(shard: part.shard, isImport: part.half == .target)
            source.shares = [RestoreSource.Share(slots: part.slots, generation: 0, until: .max)]
            source.parts = [part]
            return source
        }
    }
}

extension Catalog {
    /// - Throws: ``ArchiveError/refused(_:)`` if the archive does not have it any more.
    package func backup(of reading: ArchiveReading) throws(ArchiveError) -> ListedBackup {
        guard let backup = backup(reading.backup), reading.cuts.isEmpty || backup.base != nil else {
            throw .refused(
                "backup \(reading.backup) is no longer in the archive; choose another backup")
        }
        return backup
    }

    /// Returns the runs of segments in which to search for the shard's stream position at `time`,
    /// the latest first.
    ///
    /// - Parameter start: An earlier time of the window, if `time` may be behind its end.
    package func runs(
        of stream: ShardStream, at time: Int64, after start: Int64? = nil
    ) -> [ListedRun] {
        guard let epoch = span(at: start ?? time)?.epoch else { return [] }
        return stream.runs.filter { $0.epoch <= epoch && $0.startTime <= time }.reversed()
    }

    /// Flushes within this many milliseconds of the first one count as one mistake, because a
    /// client flushes the shards one after the other.
    package static let flushSpread = FlushRound.spread

    /// If a shard was flushed at this time, returns the time of each shard's first flush within
    /// ``flushSpread`` from then. Otherwise the result is empty.
    package func flushes(following time: Int64) -> [ShardID: Int64] {
        let end = min(time + Self.flushSpread, span(at: time)?.end ?? time)
        let near = flushes.filter { time <= $0.time && $0.time <= end }
        guard near.first?.time == time else { return [:] }
        return Dictionary(near.map { ($0.shard, $0.time) }, uniquingKeysWith: min)
    }

    /// Returns what to read from each shard for this restore. Shards that were importing a slot in
    /// a manual migration come last.
    ///
    /// - Parameter index: The index of the reading's backup.
    package func sources(
        of reading: ArchiveReading, over index: BackupIndex
    ) throws(ArchiveError) -> [RestoreSource] {
        guard !reading.cuts.isEmpty, let base = try backup(of: reading).base else {
            return index.sources
        }
        var sources = owners(at: reading.cuts, in: base.epoch)
        for position in sources.indices {
            let shard = sources[position].shard
            guard let cut = reading.cuts.first(where: { $0.shard == shard }),
                let ranges = streams[shard]?.ranges(to: cut, after: base.anchor)
            else {
                throw .refused(
                    """
                    the archive no longer contains the writes of shard \(shard.short) that this \
                    restore needs; choose another time, or restore a backup
                    """)
            }
            sources[position].ranges = ranges
            guard !sources[position].beginsEmpty else { continue }
            sources[position].parts = index.parts.filter { $0.shard == shard }
        }
        return sources
    }

    func owners(at cuts: [StreamCut], in epoch: UInt64) -> [RestoreSource] {
        var sources: [RestoreSource] = []
        var rest = SlotSet.all
        /// The changes of slot ownership that come after the point being restored, newest first.
        var later: [Tenure] = []
        func add(_ slots: SlotSet, of shard: ShardID, generation: Revision, isImport: Bool) {
            if !sources.contains(where: { $0.shard == shard && $0.isImport == isImport }) {
                sources.append(RestoreSource(shard: shard, isImport: isImport))
            }
            let position = sources.firstIndex { $0.shard == shard && $0.isImport == isImport } ?? 0
            var slots = slots
            for next in later.reversed() where !next.shards.contains(shard) {
                let leaving = slots.intersection(next.slots)
                guard !leaving.isEmpty else { continue }
                sources[position].shares.append(
                    RestoreSource.Share(
                        slots: leaving, generation: generation, until: next.revision))
                slots = slots.subtracting(leaving)
            }
            sources[position].shares.append(
                RestoreSource.Share(slots: slots, generation: generation, until: .max))
        }
        var earlier = tenures.filter { $0.epoch <= epoch }
        while let tenure = earlier.popLast()?.tenure {
            let slots = rest.intersection(tenure.slots)
            guard !slots.isEmpty else { continue }
            var hasBegun = tenure.hasBegun(at: cuts, after: earlier, in: epoch)
            if Mutant.newestOwnerTaken.isPlanted { hasBegun = true }
            guard hasBegun else {
                later.append(tenure)
                continue
            }
            add(slots, of: tenure.shard, generation: tenure.generation, isImport: false)
            rest = rest.subtracting(slots)
            if Mutant.importedHalfIgnored.isPlanted { continue }
            if let importer = tenure.importer {
                add(slots, of: importer.shard, generation: importer.opening, isImport: true)
            }
        }
        return sources.filter { !$0.isImport } + sources.filter(\.isImport)
    }
}

extension Tenure {
    /// Whether this slot ownership has taken effect at the stream positions `cuts`, so that its
    /// shards have the keys there. In a manual migration, the source may be at a position before
    /// the migration began, but it must already have owned the slot.
    ///
    /// - Parameter earlier: The earlier tenures, oldest first. Those of former epochs are ignored,
    ///   because they are older than every base.
    fileprivate func hasBegun(
        at cuts: [StreamCut], after earlier: [ListedTenure], in epoch: UInt64
    ) -> Bool {
        func known(by shard: ShardID) -> Revision {
            cuts.first { $0.shard == shard }?.mark.revision ?? 0
        }
        guard known(by: importer?.shard ?? shard) >= revision else { return false }
        if Mutant.earlySourceTaken.isPlanted { return true }
        guard importer != nil else { return true }
        let former = earlier.last {
            $0.epoch == epoch && !$0.tenure.slots.intersection(slots).isEmpty
        }
        return known(by: shard) >= former?.tenure.revision ?? 0
    }
}

extension ShardStream {
    /// Returns the ranges of the archived stream to replay up to `cut`. Segments listed by manifest
    /// `anchor` or earlier are left out, because they predate the backup. Nil if the archive does
    /// not contain `cut`.
    fileprivate func ranges(to cut: StreamCut, after anchor: UInt64) -> [RestoreSource.Range]? {
        guard let last = index(of: cut) else { return nil }
        var ranges: [RestoreSource.Range] = []
        var end = cut.offset
        for listed in runs[...last].reversed() {
            guard listed.manifest > anchor else { break }
            if listed.start < min(end, listed.run.end) {
                ranges.append(RestoreSource.Range(listed: listed, end: min(end, listed.run.end)))
            }
            guard listed.origin == .continuation else { break }
            end = min(end, listed.start)
            if Mutant.lostTailReplayed.isPlanted { end = .max }
        }
        return ranges.reversed()
    }
}
