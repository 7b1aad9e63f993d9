import RaftConsensus
import WireCodec

/// Reassembles a snapshot of the cluster state from the chunks that other nodes send.
struct StateAssembler: Sendable {
    private var incoming: SnapshotToInstall?
    private var incomingChecksum = SnapshotChecksum()

    /// The bytes that have arrived.
    var byteCount: Int { incoming?.bytes.count ?? 0 }

    /// The part to ask for; nil if no state has begun.
    var nextPart: StatePosition? {
        incoming.map { StatePosition(index: $0.point.index, offset: UInt64($0.bytes.count)) }
    }

    /// Adds a part of a whole state.
    ///
    /// - Returns: The state, when this was the last part.
    mutating func gather(_ chunk: SnapshotChunk, byteLimit: Int) -> SnapshotToInstall? {
        var bytes: [UInt8] = []
        var checksum = SnapshotChecksum()
        if let incoming, incoming.point == chunk.point {
            bytes = incoming.bytes
            checksum = incomingChecksum
        }
        incoming = nil
        guard chunk.totalByteCount <= UInt64(byteLimit), chunk.offset == UInt64(bytes.count),
            UInt64(chunk.bytes.count) <= chunk.totalByteCount - chunk.offset
        else { return nil }
        bytes += chunk.bytes
        // Each part has a checksum of all bytes so far. On a mismatch the transfer starts again.
        checksum.add(chunk.bytes[...])
        guard checksum == chunk.checksum else { return nil }
        incomingChecksum = checksum
        let snapshot = SnapshotToInstall(point: chunk.point, bytes: bytes)
        if UInt64(bytes.count) == chunk.totalByteCount { return snapshot }
        incoming = snapshot
        return nil
    }
}
