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

    /// Whether the member still takes part: it is probed, and counts as somebody who could accuse.
    public var isPresent: Bool { self == .alive || self == .suspect }

    /// The order of precedence: alive, suspect, dead, left.
    public static func < (left: MemberHealth, right: MemberHealth) -> Bool {
        left.rawValue < right.rawValue
    }
}

/// How fresh a statement about a member is: compared by boot epoch, then incarnation, then health.
///
/// The boot epoch stands first so that a restart supersedes at once whatever was said about the
/// previous process, without a round trip of refutation. Boot epoch 0 means *not heard of yet*.
public struct MemberStanding: Hashable, Comparable, Sendable {
    /// The member's process. It is compared first.
    public var boot: Boot
    /// The member's incarnation. It is compared if the boots are equal.
    public var incarnation: Incarnation
    /// The member's health. It decides between statements about the same incarnation.
    public var health: MemberHealth

    /// Creates a standing, for the decoder of a transport.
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

    /// Whether both speak of the same boot and incarnation, whatever they say of its health.
    func concernsSameIncarnation(as other: MemberStanding) -> Bool {
        boot == other.boot && incarnation == other.incarnation
    }
}
