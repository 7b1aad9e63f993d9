import EmberCluster
import WireCodec

/// The settings that the other members have announced on their streams. They are kept only in
/// memory.
struct PeerTimings: Sendable {
    private let ownLease: Duration
    private let drift: ClockDrift
    /// Of each member's latest process.
    private var latest: [NodeID: PeerTiming] = [:]
    /// The lengths that the members have as their own now, this one included.
    private(set) var leaseLengths: ClosedRange<Duration>
    /// The longest length of a process that has no row, and until when its leases may last.
    private var unlisted = (length: Duration.zero, until: Instant.zero)

    init(settings: EngineSettings) {
        ownLease = settings.leaseLength
        drift = settings.drift
        leaseLengths = ownLease...ownLease
    }

    /// Nil until the node has spoken, and for a binary that says nothing.
    subscript(node: NodeID) -> PeerTiming? { latest[node] }

    /// The longest lease that a known process may have granted, and that may not have ended.
    func longestLease(at now: Instant) -> Duration {
        max(leaseLengths.upperBound, now < unlisted.until ? unlisted.length : .zero)
    }

    /// - Parameter nodes: Only these have a row, which bounds the table.
    mutating func heard(
        _ peer: PeerIdentity, among nodes: OrderedTable<ClusterNode>, at now: Instant
    ) {
        guard latest[peer.node] != peer.timing else { return }
        guard nodes[peer.node] != nil else {
            return outlast(peer.timing?.leaseLength ?? .zero, at: now)
        }
        latest[peer.node] = peer.timing
        keep(nodes, at: now)
    }

    /// Forgets the nodes that were removed.
    mutating func keep(_ nodes: OrderedTable<ClusterNode>, at now: Instant) {
        latest = latest.filter { nodes[$0.key] != nil }
        let lengths = nodes.compactMap { latest[$0.id]?.leaseLength }
        let longest = lengths.reduce(ownLease, max)
        if longest < leaseLengths.upperBound { outlast(leaseLengths.upperBound, at: now) }
        leaseLengths = lengths.reduce(ownLease, min)...longest
    }

    /// A lease may outlive the process that has granted it.
    private mutating func outlast(_ length: Duration, at now: Instant) {
        let end = now.advanced(by: drift.lengthened(length))
        let before = now < unlisted.until ? unlisted.length : .zero
        unlisted = (max(before, length), max(end, unlisted.until))
    }
}
