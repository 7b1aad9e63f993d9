/// Timing and limits of one core. Every member of a group should have the same timing.
public struct RaftSettings: Hashable, Sendable {
    /// The time between a leader's heartbeats. Default 100 ms, a third of the election timeout. TCP
    /// loses no messages, so that margin only guards against stalled processes. A lower value costs
    /// every node processor time while idle; a higher one lets a shorter stall start an election.
    public var heartbeatInterval: Duration = .milliseconds(100)

    /// The base election timeout, called T. A follower that hears nothing for a random time in [T,
    /// 2T) campaigns. A leader without a quorum's answers for T steps down, or one heartbeat later
    /// in an idle group. Default 300 ms: far above a LAN round trip and a slow flush. Lower reacts
    /// faster but campaigns on every stall; higher prolongs each outage.
    public var electionTimeout: Duration = .milliseconds(300)

    /// The longest that the election timeout T gets by backing off. T doubles whenever timeouts
    /// have caused three elections within 30 T, and halves after 60 T without one. Default 3 s. If
    /// lower, machines that stall for longer cannot keep a leader. If higher, a leader that dies
    /// after a back-off is replaced later. At or below ``electionTimeout``, T never changes.
    public var electionTimeoutMax: Duration = .seconds(3)

    /// The most unanswered append messages that the leader sends to one peer. Default 64, which
    /// allows 6,000 messages/s at a 10 ms round trip, and bounds what a dead connection can hold.
    public var inflightMessageLimit = 64

    /// The most unacknowledged entry bytes that the leader sends to one peer. Default 4 MiB, which
    /// fills 1 Gbit/s at a 30 ms round trip.
    public var inflightByteLimit = 4 << 20

    /// The most entry bytes in one append message, exceeded only by a single larger entry. Default
    /// 256 KiB, which takes 2 ms at 1 Gbit/s, so that a heartbeat behind it is not late.
    public var appendByteLimit = 256 << 10

    /// The most entries in one append message. Default 1,024, which bounds the work per message.
    public var appendEntryLimit = 1_024

    /// Proposed and not yet committed bytes at the leader, beyond which proposals are refused.
    /// Default 16 MiB: bounds memory when the quorum is slow.
    public var uncommittedByteLimit = 16 << 20

    /// The most bytes in one piece of a snapshot. Default 256 KiB, so that a heartbeat behind it is
    /// not late.
    public var snapshotChunkByteLimit = 256 << 10

    /// The largest snapshot accepted, because it is gathered in memory. Default 256 MiB.
    public var snapshotByteLimit = 256 << 20

    /// Creates the default settings, which suit a group within one data centre.
    public init() {}
}
