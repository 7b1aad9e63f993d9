/// A member that is alive but cannot do its job (see "Impaired members" in
/// ClusterEngine/DESIGN.md). The leader decides this from the reports of the nodes and records it
/// in the log, so that all nodes give the same answer.
public struct Impairment: Identifiable, Hashable, Sendable {
    /// The kind of fault. The raw values are in the log.
    public enum Cause: UInt8, Hashable, Sendable, CaseIterable {
        /// It is a replica with keys that its primary has lost, so the primary refuses it. This
        /// cause takes precedence, because with any other cause the autopilot would replace the
        /// replica, which may have the only copy.
        case primaryLostKeys = 6
        /// Its disk has no room for keys.
        case diskFull = 0
        /// An fsync has not returned in time.
        case fsyncOverdue = 1
        /// It spends much of its time waiting for slow writes to its disk.
        case diskSlow = 2
        /// Its process does not get the processor when it needs it.
        case cpuStarved = 3
        /// It loses packets to or from its peers.
        case packetLoss = 4
        /// It is a replica that is not in sync, and does not catch up.
        case outOfSync = 5

        /// The name of the cause in the API's documents, metrics and logs.
        public var name: String {
            switch self {
            case .primaryLostKeys: "primary_lost_keys"
            case .diskFull: "disk_full"
            case .fsyncOverdue: "fsync_overdue"
            case .diskSlow: "disk_slow"
            case .cpuStarved: "cpu_starved"
            case .packetLoss: "packet_loss"
            case .outOfSync: "out_of_sync"
            }
        }

        /// The cause as the predicate of a sentence about the node, such as "has a full disk".
        package var predicate: String {
            switch self {
            case .primaryLostKeys: "has keys that its primary has lost"
            case .diskFull: "has a full disk"
            case .fsyncOverdue: "has a stalled fsync"
            case .diskSlow: "has a slow disk"
            case .cpuStarved: "is starved of CPU"
            case .packetLoss: "is losing packets"
            case .outOfSync: "cannot stay in sync"
            }
        }
    }

    /// The member. If it has several impairments, the log has the first of ``Cause``.
    public let id: NodeID
    /// The kind of fault. A later report may replace it.
    public let cause: Cause
    /// When the leader noticed the fault, in milliseconds since 1970 on its wall clock.
    public let noticedAt: Int64
    /// Whether other nodes suffer about as much from this fault, so that moving this node's work to
    /// them would not help.
    public var isWidespread = false
    /// The member's measurement when the leader noticed the cause: milliseconds for an overdue
    /// fsync, percent of the round trips for packet loss, and otherwise percent of the time.
    public var measured = 0
    /// The other ends of the links that lose packets, or the primary that a replica cannot follow.
    public var peers: [NodeID] = []

    /// Describes the fault and its measured value for a message. The text follows the node's name
    /// in a sentence.
    package var evidence: String {
        let others = peers.map { "node \($0.short)" }.joined(separator: ", ")
        let detail =
            switch cause {
            case .primaryLostKeys: "it does not replicate, because a sync would erase those keys"
            case .diskFull: "its disk had no space for writes \(measured) % of the time"
            case .fsyncOverdue: "fsync had not returned after \(measured) ms"
            case .diskSlow: "it waited for slow disk writes \(measured) % of the time"
            case .cpuStarved: "its process could not run \(measured) % of the time"
            case .packetLoss: "\(measured) % of its pings to \(others) got no response"
            case .outOfSync:
                "its replication link to \(others) made no progress \(measured) % of the time"
            }
        return "\(cause.predicate): \(detail)"
    }

    /// Creates the record of a member's impairment, without a measurement.
    public init(of node: NodeID, _ cause: Cause, noticedAt: Int64) {
        id = node
        self.cause = cause
        self.noticedAt = noticedAt
    }
}

/// A member whose wall clock differs from that of most members.
public struct ClockSkew: Identifiable, Hashable, Sendable {
    /// The member.
    public let id: NodeID
    /// How far its clock is ahead; negative if it is behind.
    public let milliseconds: Int64

    /// The largest offset that is not reported, in milliseconds. NTP keeps clocks a hundred times
    /// closer.
    package static let tolerance: Int64 = 1_000

    /// Creates the record of a member's clock offset.
    public init(of node: NodeID, milliseconds: Int64) {
        id = node
        self.milliseconds = milliseconds
    }
}
