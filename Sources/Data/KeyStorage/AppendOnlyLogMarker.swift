package import DurableLog
package import EmberCluster

/// An empty file outside the directory of the append-only log, which says that the log exists.
///
/// Without the marker, a deleted directory or an unmounted volume would look like a first start,
/// and a primary would serve an empty shard. The marker is created only after the log's checkpoint
/// is on stable storage, so a crash never leaves a marker without a log.
package enum AppendOnlyLogMarker {
    private static let name = "has-keys"

    /// Makes a log that has vanished count as damaged, and creates the marker for any other log.
    /// Call this before the recovery.
    ///
    /// - Returns: Whether the log has vanished.
    package static func reconcile(
        in root: some Disk, withLogOn disk: some Disk, knowing versions: FormatVersions = .keyLog
    ) throws(AppendOnlyLogError) -> Bool {
        let names = try onDisk { () throws(DiskError) in try disk.list() }
        let segments = names.filter { KeySegment.firstNumber(ofName: $0) != nil }
        let checkpoint = try KeyCheckpoint.read(from: disk)
        let markerSize = try onDisk { () throws(DiskError) in try root.byteCount(of: name) }
        if markerSize != nil {
            guard checkpoint == nil, try !hasRecords(segments, on: disk, knowing: versions) else {
                return false
            }
            // This checkpoint proves that records are lost, also to later processes. The node may
            // have peers, so it starts. A lone primary stops when it learns its role.
            try KeyCheckpoint(flushed: 1, hasPeers: true).write(to: disk, flushing: true)
            return true
        }
        do throws(AppendOnlyLogError) {
            if segments.isEmpty {
                // A killed process may have left a checkpoint that only the kernel has.
                let first = checkpoint ?? KeyCheckpoint(flushed: 0, hasPeers: false)
                try first.write(to: disk, flushing: true)
            }
            try onDisk { () throws(DiskError) in
                try disk.flushDirectory()
                try root.create(name)
                try root.flushDirectory()
            }
        } catch {
            // A node with a full disk must still start. The next start creates the marker.
            guard error.isRetryable else { throw error }
        }
        return false
    }

    /// Whether any segment begins with an intact record. Emptied files count as missing.
    private static func hasRecords(
        _ segments: [String], on disk: some Disk, knowing versions: FormatVersions
    ) throws(AppendOnlyLogError) -> Bool {
        for name in segments {
            var reader = try KeySegmentReader(name, on: disk)
            guard try reader.hasPreamble(knowing: versions) else { continue }
            if try reader.next({ _, _ in }) { return true }
        }
        return false
    }

    /// Call this before the node gives its log up on purpose.
    package static func remove(from root: some Disk) throws(DiskError) {
        guard try root.byteCount(of: name) != nil else { return }
        try root.remove(name)
        try root.flushDirectory()
    }
}
