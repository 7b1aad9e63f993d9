public import EmberCluster

/// The health of a member by gossip.
///
///     alive ──▶ suspect ──▶ dead
///       │ ◀─────── │ ◀─────── │     back only by a higher (boot epoch, incarnation)
///       └──────────┴──────────┴──▶ left
///
/// The order is that of precedence: of two statements with the same boot epoch and incarnation, the
/// greater health wins (SWIM, 4.2).
public enum MemberHealth: UInt8, Hashable, Comparable, Sendable, CaseIterable {
    /// It answers, or nobody has found out otherwise.
    case alive = 0
    /// It is accused of not answering, but remains a full member until the suspicion times out.
    case suspect = 1
    /// It did not refute a suspicion in time. It may only be cut off, so it is still pinged now and
    /// then.
    case dead = 2
    /// It has announced that it leaves, so it is neither probed nor reconnected to.
    case left = 3

    /// Whether the member is alive or only suspect. Such members are probed, and are expected to
    /// confirm suspicions of others.
    public var isPresent: Bool { self == .alive || self == .suspect }

    /// The order of precedence: alive, suspect, dead, left.
    public static func < (left: MemberHealth, right: MemberHealth) -> Bool {
        left.rawValue < right.rawValue
    }
}

/// The version of a statement about a member, which decides which of two statements is newer.
/// Versions are compared by boot epoch (the member's restart counter), then incarnation, then
/// health.
///
/// The boot epoch stands first so that a restart supersedes at once whatever was said about the
/// previous process, without a round trip of refutation. Boot epoch 0 means *not heard of yet*.
public struct MemberStanding: Hashable, Comparable, Sendable {
    /// Identifies the member's process, and increases with each restart. It is compared first.
    public var boot: Boot
    /// The number that the member raises to refute a suspicion. It is compared between statements
    /// about the same process.
    public var incarnation: Incarnation
    /// The member's health. It decides between statements about the same incarnation.
    public var health: MemberHealth

    /// Creates a value from its fields, for example when a packet is decoded.
    public init(boot: Boot, incarnation: Incarnation, health: MemberHealth) {
        self.boot = boot
        self.incarnation = incarnation
        self.health = health
    }

    /// Whether `right` supersedes `left`.
    public static func < (left: MemberStanding, right: MemberStanding) -> Bool {
        if left.boot != right.boot { return left.boot < right.boot }
        if left.incarnation != right.incarnation { return left.incarnation < right.incarnation }
        return left.health < right.health
    }

    /// Whether both are about the same process and incarnation, whatever they say of its health.
    func concernsSameIncarnation(as other: MemberStanding) -> Bool {
        boot == other.boot && incarnation == other.incarnation
    }
}
