// The invariants of every manifest. The catalog decides what is deleted from the only copy of the
// cluster's history, so these rules are checked in release builds too. A violation does not stop
// the node: it goes on archiving, deletes nothing, and raises a finding (see
// "The archive checks itself" in KeyArchive/DESIGN.md).

import EmberCluster

extension Catalog {
    /// The text with which ``maintenanceError`` begins if there is a ``violation``.
    package static let inconsistency =
        "archive cleanup is suspended, because the catalog is inconsistent"

    /// A clause that names the first invariant that does not hold; nil if all do.
    package var violation: String? {
        violationOfWindow ?? violationOfBackups ?? streams.lazy.compactMap(\.violation).first
    }

    private var violationOfWindow: String? {
        if isSpanOpen, spans.last?.epoch != epoch {
            return "the restore window extends across a gap"
        }
        for span in recordedWindow where base(at: span.start, in: span.epoch) == nil {
            return "the restore window starting at \(span.start) has no backup"
        }
        let owned = tenures.reduce(SlotSet()) { $0.union($1.tenure.slots) }
        if !recordedWindow.isEmpty, owned != .all { return "some slots have no recorded owner" }
        return nil
    }

    private var violationOfBackups: String? {
        if Set(backups.map(\.id)).count < backups.count { return "a backup is listed twice" }
        for backup in backups where (backup.base?.anchor ?? .max) < prunedManifest {
            return "segments required by backup \(backup.id) were deleted"
        }
        for backup in running where backup.anchor < prunedManifest {
            return "segments required by the running backup \(backup.id) were deleted"
        }
        return nil
    }
}

extension ShardStream {
    fileprivate var violation: String? {
        if isOpen, runs.isEmpty { return "shard \(id.short) is being archived but has no segments" }
        for (earlier, later) in zip(runs, runs.dropFirst()) {
            if later.manifest < earlier.manifest {
                return "the segments of shard \(id.short) are out of order"
            }
            let follows =
                later.run.id == earlier.run.id && later.start == earlier.run.end
                && later.firstSegment == earlier.run.segmentCount
            if later.firstSegment > 0, !follows {
                return "segments of shard \(id.short) are missing before offset \(later.start)"
            }
        }
        return nil
    }
}
