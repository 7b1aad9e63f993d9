public import EmberCluster

/// Something that the owner of a ``GossipCore`` must do or know. Handle actions in the order given.
public enum GossipAction: Hashable, Sendable {
    /// Send one datagram. May be lost.
    case send(GossipPacket, to: NodeID)
    /// Send over a stream: a request on a new one, a reply on the one that brought the request. May
    /// fail without notice.
    case sync(GossipSync, with: NodeID)
    /// Ask the node over a stream whether it is there. Report success with
    /// ``GossipCore/streamPingAnswered(by:sequence:at:)``; failure needs no report.
    case streamPing(NodeID, sequence: UInt64)
    /// Another member has become alive, suspect or dead here, or has left.
    case healthChanged(MemberEvent)
    /// The member has restarted, so whatever its previous process held is void.
    case restarted(NodeID, boot: Boot, previous: Boot, at: Instant)
    /// Somebody knows a newer topology, or another one of the same revision, which is a fault.
    /// Repeated at most once a second for one hint.
    case topologyHeard(TopologyHint, from: NodeID)
    /// The member announces another address than the listed one. The listed address stays
    /// authoritative here.
    case addressDiffers(NodeID, listed: NodeAddress, heard: NodeAddress)
    /// Datagrams to the node are blocked: in three probes in a row it has answered on a stream, but
    /// neither directly nor through helpers. Reported once, until a datagram gets through again.
    case datagramsLost(NodeID)
    /// Others know a later boot epoch of this node than its own. Either its disk is older than its
    /// last process, or a second process has its id. See ``GossipCore/adopt(boot:at:)``.
    case bootSuperseded(by: Boot)
    /// The leave has been announced, or its time is over: the process may end.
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

    /// For tests of code that handles events. ``GossipCore`` makes the real ones.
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
    /// The part of ``probesAcked`` that a helper relayed.
    public internal(set) var probesAckedByHelper: UInt64 = 0
    /// The part of ``probesAcked`` that was answered over a stream.
    public internal(set) var probesAckedByStream: UInt64 = 0
    /// Probes without any answer. Each one accuses its target.
    public internal(set) var probesFailed: UInt64 = 0
    /// Nacks that helpers of failed probes owed and did not send.
    public internal(set) var nacksMissed: UInt64 = 0
    /// Members that became suspect here, whoever accused them.
    public internal(set) var suspicions: UInt64 = 0
    /// Members that became dead here, whoever declared it.
    public internal(set) var deaths: UInt64 = 0
    /// Deaths that this node declared itself, because its own suspicion timed out.
    public internal(set) var deathsDeclared: UInt64 = 0
    /// Independent accusations that shortened a suspicion.
    public internal(set) var confirmations: UInt64 = 0
    /// Suspects and dead that came back by a higher incarnation.
    public internal(set) var recoveries: UInt64 = 0
    /// Accusations of this node that it answered with a higher incarnation.
    public internal(set) var refutations: UInt64 = 0
    /// Ticks that came so late that the probe under way was cancelled and suspicions restarted.
    public internal(set) var stalls: UInt64 = 0
    /// Datagrams of every kind, whether they arrived or not.
    public internal(set) var packetsSent: UInt64 = 0
    /// Datagrams of every kind, ignored ones included.
    public internal(set) var packetsReceived: UInt64 = 0
    /// Packets that were ignored: those sent under this node's own id, pings for another target,
    /// and acks or nacks that match no probe.
    public internal(set) var packetsIgnored: UInt64 = 0
    /// Rumors in datagrams and records in push/pull exchanges, whether they were news or not.
    public internal(set) var rumorsReceived: UInt64 = 0
    /// Rumors dropped because the queue was full.
    public internal(set) var rumorsDropped: UInt64 = 0
    /// Messages of push/pull exchanges. One exchange has two or three.
    public internal(set) var syncsSent: UInt64 = 0
    /// Messages of push/pull exchanges that came from other nodes.
    public internal(set) var syncsReceived: UInt64 = 0

    /// Creates counters that are all zero.
    public init() {}
}
