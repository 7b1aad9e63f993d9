public import EmberCluster

/// The present belief about one member. It takes only 40 bytes, because each node of a cluster of
/// 10,000 keeps that many records, and a simulation of that cluster keeps 100 million.
struct MemberRecord: Sendable {
    var boot: Boot = 0
    var incarnation = Incarnation.zero
    /// When the member last changed its health or restarted, as seen by this node.
    var since: Instant
    private var heardAt = Self.never
    /// The smoothed round-trip time, in units of 100 ns; 0 if none was measured.
    private var roundTripUnits: UInt32 = 0
    var health = MemberHealth.alive
    /// The path by which the member has last answered a probe.
    var reachedBy: ProbePath?
    /// Whether the member has announced its address since it last started.
    var hasSaidAddress = false

    private static let never = Instant(nanoseconds: .min)

    /// A new member counts as alive until a probe fails.
    init(since: Instant) {
        self.since = since
    }

    var standing: MemberStanding {
        get { MemberStanding(boot: boot, incarnation: incarnation, health: health) }
        set {
            boot = newValue.boot
            incarnation = newValue.incarnation
            health = newValue.health
        }
    }

    /// When a packet last arrived directly from the member; nil if never.
    var lastHeardAt: Instant? {
        get { heardAt == Self.never ? nil : heardAt }
        set { heardAt = newValue ?? Self.never }
    }

    var roundTrip: Duration? {
        roundTripUnits == 0 ? nil : .nanoseconds(Int64(roundTripUnits) * 100)
    }

    /// Adds a round-trip sample with a weight of one eighth, as TCP does (RFC 6298, 2.3).
    mutating func noteRoundTrip(nanoseconds: Int64) {
        let sample = max(1, min(nanoseconds / 100, Int64(UInt32.max)))
        let old = Int64(roundTripUnits)
        roundTripUnits = UInt32(old == 0 ? sample : max(1, old + (sample - old) / 8))
    }
}

/// How a probe was answered.
public enum ProbePath: UInt8, Hashable, Sendable, CaseIterable {
    /// The member answered the ping itself.
    case direct
    /// The member answered only through a helper, so packets between this node and the member are
    /// lost in at least one direction.
    case helper
    /// The member answered only over a stream, so datagrams are lost for the helpers too.
    case stream
}

/// What this node's failure detector knows about one other member.
public struct MemberReport: Identifiable, Hashable, Sendable {
    /// The member that the report is about; never the reporting node itself.
    public let id: NodeID
    /// The member's health. A listed member that has not been probed yet counts as *alive*.
    public var health: MemberHealth
    /// The member's newest known process; 0 until the member has been heard of.
    public var boot: Boot
    /// The highest incarnation number heard from the member's current process. The member raises it
    /// to refute a suspicion.
    public var incarnation: Incarnation
    /// When the member last changed its health or restarted, as seen by this node.
    public var since: Instant
    /// When a packet last arrived directly from the member; nil if never.
    public var lastHeardAt: Instant?
    /// The smoothed round-trip time of the probes that it answered directly; nil if there were
    /// none.
    public var roundTrip: Duration?
    /// The path by which it has last answered a probe; nil if it never has. If two nodes reach each
    /// other only through helpers, their link is cut in at least one direction.
    public var reachedBy: ProbePath?
    /// The address that the member has announced; nil if it has not announced one.
    public var heardAddress: NodeAddress?
    /// The accusers, earliest first. For a dead member, the node on which the suspicion timed out.
    public var accusers: [NodeID]
    /// When it will be declared dead here; nil unless suspect.
    public var suspicionDeadline: Instant?

    /// Whether the member's process is known to have crashed, because its watchdog has sent its
    /// ``GossipCore/deathNotice``. Any other dead member has merely stopped answering, and may
    /// still run.
    public var hasDied: Bool { health == .dead && accusers == [id] }

    /// Whether the member's process is known to have ended: it has announced its shutdown, or its
    /// watchdog has reported its crash.
    public var hasEnded: Bool { health == .left || hasDied }

    /// Creates a report. The defaults describe a member that is listed but has not been heard of
    /// yet.
    public init(
        id: NodeID, health: MemberHealth = .alive, boot: Boot = 0,
        incarnation: Incarnation = .zero, since: Instant, lastHeardAt: Instant? = nil,
        roundTrip: Duration? = nil, reachedBy: ProbePath? = nil,
        heardAddress: NodeAddress? = nil, accusers: [NodeID] = [],
        suspicionDeadline: Instant? = nil
    ) {
        self.id = id
        self.health = health
        self.boot = boot
        self.incarnation = incarnation
        self.since = since
        self.lastHeardAt = lastHeardAt
        self.roundTrip = roundTrip
        self.reachedBy = reachedBy
        self.heardAddress = heardAddress
        self.accusers = accusers
        self.suspicionDeadline = suspicionDeadline
    }
}
