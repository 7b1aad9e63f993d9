import EmberCluster

/// The formulae of SWIM and Lifeguard, with n the number of members listed, the node itself
/// included.
package enum GossipFormulae {
    /// How often one node sends one rumor: `multiplier * ceil(log10(n + 1))`. One packet to one
    /// peer is one transmission. (SWIM, 4.1, with the constants of memberlist.)
    package static func transmissionLimit(multiplier: Int, memberCount: Int) -> Int {
        var digits = 0
        var power = 1
        while power < memberCount + 1 {
            power *= 10
            digits += 1
        }
        return multiplier * max(1, digits)
    }

    /// The shortest suspicion: `multiplier * max(1, log10 n) * probeInterval` (Lifeguard, IV-B),
    /// and at least `stallTolerance * min(1, log10 n - 1)`.
    ///
    /// The second bound is our addition. The length of a process's stalls does not depend on n, but
    /// the cost of a wrong verdict does. In a cluster of five, fast detection matters most; among
    /// hundreds there is always some node that is merely slow. So the bound is phased in between
    /// ten members and a hundred.
    package static func suspicionMinimum(
        multiplier: Int, memberCount: Int, probeInterval: Duration,
        stallTolerance: Duration = .zero
    ) -> Duration {
        let decades = naturalLogarithm(of: Double(max(1, memberCount))) / naturalLogarithm(of: 10)
        return max(
            scaled(probeInterval, by: Double(multiplier) * max(1, decades)),
            scaled(stallTolerance, by: min(1, max(0, decades - 1))))
    }

    /// How many other members must confirm a suspicion for its timeout to shrink to the minimum:
    /// `multiplier - 2`, or 0 if there are not that many members who could.
    package static func confirmationsWanted(multiplier: Int, confirmersPossible: Int) -> Int {
        let wanted = max(0, multiplier - 2)
        return confirmersPossible < wanted ? 0 : wanted
    }

    /// The time from the start of a suspicion until the member is declared dead, given
    /// `confirmations` (c) of the `wanted` (k) ones:
    /// `max(min, max - (max - min) * ln(c + 1) / ln(k + 1))`. It is the minimum if none are wanted.
    package static func suspicionTimeout(
        minimum: Duration, maximum: Duration, confirmations: Int, wanted: Int
    ) -> Duration {
        guard wanted > 0 else { return minimum }
        let share =
            naturalLogarithm(of: Double(confirmations + 1))
            / naturalLogarithm(of: Double(wanted + 1))
        return max(minimum, maximum - scaled(maximum - minimum, by: share))
    }

    /// The time between two probes: `interval * (score + 1)`, so a node that doubts its own health
    /// probes more slowly. The timeout of the direct ping does not grow, because waiting longer
    /// does not bring back a lost datagram. The extra time goes to the indirect and TCP pings.
    package static func probePeriod(interval: Duration, healthScore: Int) -> Duration {
        interval * (healthScore + 1)
    }

    /// The time between two full state exchanges (push/pull): `base` up to 32 members, and
    /// `base * (ceil(log2 n - log2 32) + 1)` above.
    package static func syncPeriod(base: Duration, memberCount: Int) -> Duration {
        var factor = 1
        var reach = 32
        while reach < memberCount {
            reach *= 2
            factor += 1
        }
        return base * factor
    }

    /// Multiplies a duration and rounds to the nearest nanosecond. Neither argument may be
    /// negative. (`rounded()` would need the C library.)
    static func scaled(_ duration: Duration, by factor: Double) -> Duration {
        .nanoseconds(Int64(Double(duration.wholeNanoseconds) * factor + 0.5))
    }

    /// ln x for x > 0. Written out because the standard library has none without the C library, and
    /// so that every platform computes the same bits: x = m * 2^e, and ln m = 2
    /// artanh((m-1)/(m+1)), whose series gains a decimal digit a term for m < 2.
    static func naturalLogarithm(of value: Double) -> Double {
        precondition(value > 0 && value.isFinite, "ln \(value)")
        let ln2 = 0.693_147_180_559_945_309_4
        let ratio = (value.significand - 1) / (value.significand + 1)
        let square = ratio * ratio
        var sum = 0.0
        for index in stride(from: 37, through: 1, by: -2) {
            sum = sum * square + 1 / Double(index)
        }
        return Double(value.exponent) * ln2 + 2 * ratio * sum
    }
}
