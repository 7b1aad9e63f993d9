// Finds the keys to restore for a lost shard (see "An operation can close slots to clients" in
// DataPath/DESIGN.md). The window ends when the first shard stops archiving, or at a gap. A shard
// that was lost later has newer data, so its own stream is followed to its end.
//
// The result must not change when the slots get new owners, because the recovery may be repeated.

package import EmberCluster

/// Describes what to read from the archive to restore some slots to one point in time.
package struct SlotReading: Hashable, Sendable {
    package var slots: SlotSet
    package var reading: ArchiveReading

    package init(_ reading: ArchiveReading, of slots: SlotSet) {
        self.reading = reading
        self.slots = slots
    }
}

extension Catalog {
    /// Returns the restorable times from which a replay could go on to the end of the lost shard's
    /// archived writes, the latest first.
    package func startTimes(for lost: ShardRecoveryRequest.Part) -> [Int64] {
        let lastKnown = streams[lost.shard]?.runs.map(\.run.knownTime).max() ?? .max
        let limit = lost.time ?? .max
        return window.reversed().filter { $0.start <= min(lastKnown, limit) }.map { span in
            // Stop at the time when the recovery was requested. If a lost node has come back, the
            // restorable window goes on growing until the slots have new owners.
            min(span.end, limit, span.start <= lost.requestedAt ? lost.requestedAt : .max)
        }
    }

    /// Whether this restore reads all the lost slots from before the loss, and none from a shard
    /// that received them afterwards.
    package func isBeforeRecovery(
        _ reading: ArchiveReading, of lost: ShardRecoveryRequest.Part
    ) -> Bool {
        owners(of: reading).flatMap(\.shares).allSatisfy {
            $0.generation <= lost.revision || $0.slots.intersection(lost.slots).isEmpty
        }
    }

    /// Returns the restore of the lost shard's slots to the end of its own archived writes. Nil if
    /// that is no later than `common`, the restore to a time that all shards share.
    package func latest(
        of lost: ShardRecoveryRequest.Part, after common: ArchiveReading,
        intactEnds: [ListedRun.ID: StreamCut]
    ) -> SlotReading? {
        let start = common.cuts.first { $0.shard == lost.shard }
        guard let epoch = backup(common.backup)?.base?.epoch,
            !shardsWithOpenSlots(since: common.cuts).contains(lost.shard),
            let cut = streams[lost.shard]?.lastCut(after: start, in: epoch, intactEnds),
            case let time = knownTime(at: cut), time > common.time
        else { return nil }
        return own(lost, at: cut, time: time, beside: common)
    }

    /// Returns the restore that replays the lost shard's archived writes up to `cut`. It covers
    /// only those lost slots that the shard owned at that point.
    package func own(
        _ lost: ShardRecoveryRequest.Part, at cut: StreamCut, time: Int64,
        beside common: ArchiveReading
    ) -> SlotReading {
        let cuts = common.cuts.filter { $0.shard != lost.shard } + [cut]
        let reading = ArchiveReading(common.backup, of: cluster, cuts: cuts, at: time)
        let epoch = backup(common.backup)?.base?.epoch ?? 0
        // Leave out slots that have changed owners after a gap, because a replay cannot follow
        // that.
        let later = tenures.filter { $0.epoch > epoch && $0.tenure.revision <= lost.revision }
        var slots = SlotSet()
        for share in owners(of: reading).filter({ $0.shard == lost.shard }).flatMap(\.shares) {
            let moved = later.filter { $0.tenure.generation != share.generation }
            slots = slots.union(moved.reduce(share.slots) { $0.subtracting($1.tenure.slots) })
        }
        return SlotReading(reading, of: slots.intersection(lost.slots))
    }

    /// Adjusts a restore so that it reads no slots that an earlier recovery had only half restored
    /// at that time. Those slots are read from the earlier recovery's source instead.
    ///
    /// Suppose that shard B gets the slots of shard A, and is lost a second after they have opened.
    /// Its stream in the archive may end in the middle of that restore, with half of the keys.
    package func avoidingRestores(
        in found: SlotReading, of lost: ShardRecoveryRequest.Part, _ state: ClusterState
    ) -> [SlotReading] {
        var found = found
        var earlier: [SlotReading] = []
        let steps = state.jobs.filter { $0.isStepOfRecovery && $0.status == .succeeded }
        for job in steps.sorted(by: { $0.revision > $1.revision }) {
            guard let request = job.restoreRequest, request.reading.time <= lost.time ?? .max
            else { continue }
            for source in owners(of: found.reading) {
                let cut = found.reading.cuts.first { $0.shard == source.shard }
                let slots = source.slots.intersection(request.slots).intersection(found.slots)
                guard cut?.mark.revision ?? 0 < job.revision, !slots.isEmpty else { continue }
                earlier.append(SlotReading(request.reading, of: slots))
                found.slots = found.slots.subtracting(slots)
            }
        }
        return [found] + earlier
    }

    /// Returns the last complete backup, if it is newer than the time that `reading` restores. That
    /// happens if the cluster does not archive its writes continuously, or after a gap.
    package func backup(
        for lost: ShardRecoveryRequest.Part, newerThan reading: ArchiveReading?
    ) -> ArchiveReading? {
        let first = backups.firstIndex { $0.id == reading?.backup }.map { $0 + 1 } ?? 0
        let found = backups[first...].last {
            $0.isGood && $0.startedAt > reading?.time ?? .min
                && $0.startedAt == lost.time ?? $0.startedAt
        }
        return found.map { ArchiveReading($0.id, of: cluster, at: $0.startedAt) }
    }

    private func owners(of reading: ArchiveReading) -> [RestoreSource] {
        backup(reading.backup)?.base.map { owners(at: reading.cuts, in: $0.epoch) } ?? []
    }
}
