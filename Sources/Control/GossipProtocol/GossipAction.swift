public import EmberCluster

/// Something that the owner of a ``GossipCore`` must do or know. Handle actions in the order given.
public enum GossipAction: Hashable, Sendable {
    /// Send one datagram. May be lost.
    case send(GossipPacket, to: NodeID)
    /// Send this message of a full state exchange over TCP: a request on a new connection, a reply
    /// on the one that brought the request. A failure need not be reported.
    case sync(GossipSync, with: NodeID)
    /// Ask the node over a stream whether it is there. Report success with
    /// ``GossipCore/streamPingAnswered(by:sequence:at:)``; failure needs no report.
    case streamPing(NodeID, sequence: UInt64)
    /// Another member has become alive, suspect or dead here, or has left.
    case healthChanged(MemberEvent)
    /// The member has restarted, so any state that refers to its previous process is invalid.
    case restarted(NodeID, boot: Boot, previous: Boot, at: Instant)
    /// The sender has a newer topology than this node, or a different one with the same revision,
    /// which indicates a bug or corruption. Repeated at most once a second for the same revision.
    case topologyHeard(TopologyHint, from: NodeID)
    /// The member announces another address than the listed one. The listed address stays
    /// authoritative here.
    case addressDiffers(NodeID, listed: NodeAddress, heard: NodeAddress)
    /// Datagrams to the node are blocked: in three probes in a row it has answered on a stream, but
    /// neither directly nor through helpers. Reported once, until a datagram gets through again.
    case datagramsLost(NodeID)
    /// Others know a higher boot epoch (restart counter) of this node than its own. Either it was
    /// started from an outdated disk, or a second process has its id. See
    /// ``GossipCore/adopt(boot:at:)``.
    case bootSuperseded(by: Boot)
    /// This node has announced that it leaves, or has run out of time to do so. The process may
    /// exit now.
    case leaveFinished
}

/// A member's health changed in this node's view.
public struct MemberEvent: Hashable, Sendable {
    /// The member; never this node.
    public let id: NodeID
    /// The health before the change.
    public let old: MemberHealth
    /// The health after the change; always different from ``old``.
    public let new: MemberHealth
    /// The process of the member that the new health refers to.
    public let boot: Boot
    /// The incarnation that the new health refers to.
    public let incarnation: Incarnation
    /// The accusers, as far as they are known here; empty if there is none.
    public let accusers: [NodeID]
    /// When this node learned of it, not when it happened.
    public let at: Instant

    /// Creates an event, for tests of code that handles events. ``GossipCore`` makes the real ones.
    public init(
        id: NodeID, old: MemberHealth, new: MemberHealth, boot: Boot,
        incarnation: Incarnation, accusers: [NodeID], at: Instant
    ) {
        self.id = id
        self.old = old
        self.new = new
        self.boot = boot
        self.incarnation = incarnation
        self.accusers = accusers
        self.at = at
    }
}

/// Totals since the start, for metrics. They never fall.
public struct GossipCounters: Hashable, Sendable {
    /// Probes begun. A probe that is cancelled by a stall or a removal counts as neither acked nor
    /// failed.
    public internal(set) var probesSent: UInt64 = 0
    /// Probes that were answered, by any ``ProbePath``.
    public internal(set) var probesAcked: UInt64 = 0
    /// The part of ``probesAcked`` that was answered only through another member.
    public internal(set) var probesAckedByHelper: UInt64 = 0
    /// The part of ``probesAcked`` that was answered over a stream.
    public internal(set) var probesAckedByStream: UInt64 = 0
    /// Probes without any answer. Each one accuses its target.
    public internal(set) var probesFailed: UInt64 = 0
    /// How often, in a failed probe, a member that was asked to ping the target sent no reply at
    /// all, not even a nack. This points to a problem with this node's own network.
    public internal(set) var nacksMissed: UInt64 = 0
    /// Members that became suspect here, whoever accused them.
    public internal(set) var suspicions: UInt64 = 0
    /// Members that became dead here, whoever declared it.
    public internal(set) var deaths: UInt64 = 0
    /// Deaths that this node declared itself, because its own suspicion timed out.
    public internal(set) var deathsDeclared: UInt64 = 0
    /// Independent accusations that shortened a suspicion.
    public internal(set) var confirmations: UInt64 = 0
    /// How often a suspect or dead member turned out to be alive.
    public internal(set) var recoveries: UInt64 = 0
    /// How often this node has refuted a rumor that it is suspect or dead.
    public internal(set) var refutations: UInt64 = 0
    /// How often this process stalled for so long that it cancelled its running probe and restarted
    /// the timeouts of its suspicions.
    public internal(set) var stalls: UInt64 = 0
    /// Datagrams sent, of every kind, whether they arrived or not.
    public internal(set) var packetsSent: UInt64 = 0
    /// Datagrams received, of every kind, including ignored ones.
    public internal(set) var packetsReceived: UInt64 = 0
    /// Packets that were ignored: those sent under this node's own id, pings for another target,
    /// and acks or nacks that match no probe.
    public internal(set) var packetsIgnored: UInt64 = 0
    /// Rumors in datagrams and records in push/pull exchanges, whether they were news or not.
    public internal(set) var rumorsReceived: UInt64 = 0
    /// Rumors dropped because the queue was full.
    public internal(set) var rumorsDropped: UInt64 = 0
    /// Messages sent in full state exchanges (push/pull). One exchange has two or three messages.
    public internal(set) var syncsSent: UInt64 = 0
    /// Messages received in full state exchanges (push/pull).
    public internal(set) var syncsReceived: UInt64 = 0

    /// Creates counters that are all zero.
    public init() {}
}
