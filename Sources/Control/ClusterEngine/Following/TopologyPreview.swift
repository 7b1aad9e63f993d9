import EmberCluster
import RaftConsensus
import WireCodec

/// Holds a newer cluster state, fetched from a peer, while this node cannot apply log entries
/// because its disk hangs or is full.
///
/// An entry is applied only when it is durable here. A former primary with such a disk would go on
/// claiming its slots, and its clients would never find the successor. So it fetches the whole
/// state from another node. It reports that state and redirects by it, but never serves by it.
struct TopologyPreview: Sendable {
    @Indirect private(set) var state: ClusterState? = nil
    /// A node that has a later revision. Gossip reports it again each second, so a failed request
    /// needs no retry timer.
    private var offer: (revision: Revision, address: NodeAddress)?
    private var request: (id: UInt64, at: Instant)?
    private var parts = StateAssembler()

    mutating func heard(of revision: Revision, at address: NodeAddress?) {
        guard let address, revision > state?.revision ?? 0, revision >= offer?.revision ?? 0
        else { return }
        offer = (revision, address)
    }

    /// The node has applied this revision.
    mutating func forget(through revision: Revision) {
        if let known = state?.revision, known <= revision { self = TopologyPreview() }
        if let offered = offer?.revision, offered <= revision { offer = nil }
    }

    /// The node to ask now, and the part to ask it for.
    ///
    /// - Parameter timeout: How long an answer may take before another node is asked.
    mutating func takeDueRequest(
        timeout: Duration, at now: Instant
    ) -> (address: NodeAddress, part: StatePosition)? {
        if let request, now < request.at.advanced(by: timeout) { return nil }
        guard let (revision, address) = offer.take() else { return nil }
        return (address, parts.nextPart ?? StatePosition(index: LogIndex(revision), offset: 0))
    }

    mutating func asked(as id: UInt64, at now: Instant) { request = (id, now) }

    func awaits(_ id: UInt64) -> Bool { request?.id == id }

    /// - Returns: The snapshot if it is complete, or else the next part to ask the same node for.
    mutating func gather(
        _ chunk: SnapshotChunk, byteLimit: Int
    ) -> (snapshot: SnapshotToInstall?, next: StatePosition?) {
        request = nil
        let byteCount = parts.byteCount
        if let snapshot = parts.gather(chunk, byteLimit: byteLimit) { return (snapshot, nil) }
        return (nil, parts.byteCount > byteCount ? parts.nextPart : nil)
    }

    mutating func adopt(_ whole: ClusterState) {
        guard whole.revision > state?.revision ?? 0 else { return }
        state = whole
        if offer?.revision ?? 0 <= whole.revision { offer = nil }
    }
}
