// The window ends when the first shard stops archiving. In a disaster that comes in stages, the
// other shards have later data, and an operator may prefer that to one common moment (see
// "The archive checks itself" in KeyArchive/DESIGN.md).

package import EmberCluster

/// The point in time to which one shard's slots are restored.
package struct ShardMoment: Hashable, Sendable {
    package let shard: ShardID
    package let slots: SlotSet
    /// In Unix milliseconds.
    package let time: Int64
}

extension Catalog {
    /// Returns a restore in which each shard is replayed to the end of its own archived writes, and
    /// not to a common time. (A shard's cut is where its replay stops.) The result has the time of
    /// the newest shard, so that a restore takes the latest users.
    ///
    /// A migration needs no special rule: a slot is taken from its new owner only if that shard
    /// knew of the move at its cut. But a replay cannot follow a change of owners after a gap, so
    /// with such a change all shards stay at the end of the window. A shard also stays there if it
    /// has got the slots of a lost shard, and has not archived the end of that recovery.
    ///
    /// - Parameters:
    ///   - common: The reading at the end of the window, where all shards have a common time.
    ///   - intactEnds: For each damaged run of segments, the last timestamp mark before the damage.
    ///     A shard stops before a damaged run that has none.
    package func latestPerShard(
        after common: ArchiveReading, intactEnds: [ListedRun.ID: StreamCut] = [:]
    ) -> ArchiveReading {
        guard let epoch = backup(common.backup)?.base?.epoch,
            tenures.allSatisfy({ $0.epoch <= epoch })
        else { return common }
        let held = shardsWithOpenSlots(since: common.cuts)
        var cuts = streams.compactMap { stream in
            let cut = common.cuts.first { $0.shard == stream.id }
            guard !held.contains(stream.id) else { return cut }
            return stream.lastCut(after: cut, in: epoch, intactEnds)
        }
        // Each iteration moves one shard with half-restored slots back to the common time. Its
        // slots may then belong to an earlier owner, which must be checked too.
        while let shard = unfinishedReceiver(at: cuts, after: common.cuts) {
            cuts = cuts.compactMap { cut in
                cut.shard == shard ? common.cuts.first { $0.shard == shard } : cut
            }
        }
        let newest = moments(at: cuts, in: epoch).map(\.time).max() ?? common.time
        return ArchiveReading(common.backup, of: cluster, cuts: cuts, at: newest)
    }

    /// The shards of a reading from ``latestPerShard(after:intactEnds:)``, the oldest first.
    package func moments(of reading: ArchiveReading) -> [ShardMoment] {
        guard let epoch = backup(reading.backup)?.base?.epoch else { return [] }
        return moments(at: reading.cuts, in: epoch).sorted { $0.time < $1.time }
    }

    private func moments(at cuts: [StreamCut], in epoch: UInt64) -> [ShardMoment] {
        owners(at: cuts, in: epoch).filter { !$0.isImport }.compactMap { source in
            guard let cut = cuts.first(where: { $0.shard == source.shard }) else { return nil }
            let time = max(knownTime(at: cut), window.last?.end ?? .min)
            return ShardMoment(shard: cut.shard, slots: source.slots, time: time)
        }
    }

    /// Returns the latest time at which the shard's data was still the same as at this point of its
    /// replication stream. An idle shard archives no timestamp marks, but the catalog records how
    /// long nothing has changed.
    func knownTime(at cut: StreamCut) -> Int64 {
        let idle = streams[cut.shard]?.runs.last {
            $0.run.history == cut.history && $0.run.end == cut.offset
        }
        return idle?.run.knownTime ?? cut.mark.time
    }

    /// Returns a shard that was in the middle of recovering a lost shard's slots at the stream
    /// positions `cuts`, but did not have those slots yet at `common`; nil if there is none.
    private func unfinishedReceiver(at cuts: [StreamCut], after common: [StreamCut]) -> ShardID? {
        func knows(_ tenure: Tenure, at cuts: [StreamCut]) -> Bool {
            cuts.contains { $0.shard == tenure.shard && $0.mark.revision >= tenure.revision }
        }
        var rest = SlotSet.all
        for listed in tenures.reversed() where knows(listed.tenure, at: cuts) {
            let tenure = listed.tenure
            let isCurrent = !rest.intersection(tenure.slots).isEmpty
            if listed.awaitsKeys, isCurrent, !knows(tenure, at: common) { return tenure.shard }
            rest = rest.subtracting(tenure.slots)
        }
        return nil
    }

    /// Returns the source and target shards of each manual slot migration that was in progress at
    /// these stream positions, or began later.
    ///
    /// They must stay at a common time. Suppose that a key moves, and the target dies before it
    /// has archived the arrival. A later cut of the source has the removal, so the key would be
    /// on neither side.
    func shardsWithOpenSlots(since cuts: [StreamCut]) -> Set<ShardID> {
        var shards: Set<ShardID> = []
        var closed = SlotSet()
        for tenure in tenures.reversed().map(\.tenure) {
            let known = cuts.first { $0.shard == tenure.shard }?.mark.revision ?? 0
            if tenure.importer == nil {
                if known >= tenure.revision { closed = closed.union(tenure.slots) }
            } else if !tenure.slots.subtracting(closed).isEmpty {
                shards.formUnion(tenure.shards)
            }
        }
        return shards
    }
}

extension ShardStream {
    /// Returns the last timestamp mark in the shard's archived stream that a replay can reach from
    /// `cut`. A replay stops at a gap, at damage, and where the shard has restarted without keys.
    ///
    /// - Parameter cut: Nil for a shard that has begun after the end of the window.
    func lastCut(
        after cut: StreamCut?, in epoch: UInt64, _ intactEnds: [ListedRun.ID: StreamCut]
    ) -> StreamCut? {
        guard let first = cut.map(index(of:)) ?? runs.indices.first else { return cut }
        var last = cut
        for position in first..<runs.count {
            let listed = runs[position]
            let isConnected = position == first || listed.origin == .continuation
            guard isConnected, listed.epoch <= epoch else { break }
            guard listed.damage == nil else {
                let end = intactEnds[listed.id]
                return end?.mark.time ?? .min > last?.mark.time ?? .min ? end : last
            }
            let run = listed.run
            // After a failover, the new primary's segments may end earlier than the old primary's,
            // so keep whichever end is later.
            guard run.segmentCount > 0, run.last.time > last?.mark.time ?? .min else { continue }
            last = StreamCut(at: run.last, offset: run.end, in: run.history)
        }
        return last
    }
}
