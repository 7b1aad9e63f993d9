// The window ends when the first shard stops archiving. In a disaster that comes in stages, the
// other shards have later data, and an operator may prefer that to one common moment (DESIGN D33).

package import EmberCluster

/// The time of the keys that one shard brings to a restore.
package struct ShardMoment: Hashable, Sendable {
    package let shard: ShardID
    package let slots: SlotSet
    /// In Unix milliseconds.
    package let time: Int64
}

extension Catalog {
    /// Moves each cut on to where the data of its shard ends. The result has the time of the
    /// newest shard, so that a restore takes the latest users.
    ///
    /// A migration needs no rule here: a slot is taken from its new owner only if that shard knew
    /// of the move at its cut. But a replay follows no change of owners behind a gap. So if there
    /// is such a change, all shards stay at the end of the window.
    ///
    /// - Parameter common: The keys at the end of the window.
    package func latestPerShard(after common: ArchiveReading) -> ArchiveReading {
        guard let epoch = backup(common.backup)?.base?.epoch,
            tenures.allSatisfy({ $0.epoch <= epoch })
        else { return common }
        let held = shardsWithOpenSlots(since: common.cuts)
        let cuts = streams.compactMap { stream in
            let cut = common.cuts.first { $0.shard == stream.id }
            return held.contains(stream.id) ? cut : stream.lastCut(after: cut, in: epoch)
        }
        let newest = moments(at: cuts, in: epoch).map(\.time).max() ?? common.time
        return ArchiveReading(common.backup, of: cluster, cuts: cuts, at: newest)
    }

    /// The shards of a reading from ``latestPerShard(after:)``, the oldest first.
    package func moments(of reading: ArchiveReading) -> [ShardMoment] {
        guard let epoch = backup(reading.backup)?.base?.epoch else { return [] }
        return moments(at: reading.cuts, in: epoch).sorted { $0.time < $1.time }
    }

    private func moments(at cuts: [StreamCut], in epoch: UInt64) -> [ShardMoment] {
        owners(at: cuts, in: epoch).filter { !$0.isImport }.compactMap { source in
            guard let cut = cuts.first(where: { $0.shard == source.shard }) else { return nil }
            // An idle shard archives no marks. Its run says for how long nothing has changed.
            let idle = streams[cut.shard]?.runs.last {
                $0.run.history == cut.history && $0.run.end == cut.offset
            }
            let time = max(idle?.run.knownTime ?? cut.mark.time, window.last?.end ?? .min)
            return ShardMoment(shard: cut.shard, slots: source.slots, time: time)
        }
    }

    /// Both sides of each slot that was open at the cuts, or was opened later.
    ///
    /// They must stay at a common time. Suppose that a key moves, and the target dies before it
    /// has archived the arrival. A later cut of the source has the removal, so the key would be
    /// on neither side.
    private func shardsWithOpenSlots(since cuts: [StreamCut]) -> Set<ShardID> {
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
    /// The last mark that follows the cut without a gap or damage, and before a loss of all keys.
    ///
    /// - Parameter cut: Nil for a shard that has begun after the end of the window.
    fileprivate func lastCut(after cut: StreamCut?, in epoch: UInt64) -> StreamCut? {
        guard let first = cut.map(index(of:)) ?? runs.indices.first else { return cut }
        var last = cut
        for position in first..<runs.count {
            let listed = runs[position]
            let isConnected = position == first || listed.origin == .continuation
            guard isConnected, listed.epoch <= epoch, listed.damage == nil else { break }
            let run = listed.run
            // A successor's run may not have come as far as the run before it.
            guard run.segmentCount > 0, run.last.time > last?.mark.time ?? .min else { continue }
            last = StreamCut(at: run.last, offset: run.end, in: run.history)
        }
        return last
    }
}
