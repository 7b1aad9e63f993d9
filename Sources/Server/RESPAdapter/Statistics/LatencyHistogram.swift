import EmberCluster

/// Counts durations in buckets that are at most an eighth as wide as their values: eight for each
/// power of two, from 32 ns to 68 s. The first and the last bucket also take what lies beyond.
package struct LatencyHistogram: Hashable, Sendable {
    static var bucketCount: Int { 31 * 8 }
    private static var lowestExponent: Int { 5 }

    var counts = [UInt64](repeating: 0, count: bucketCount)

    package init() {}

    /// The exponent of a `Double` and the first three bits of its fraction are such a bucket.
    @inline(__always)
    static func bucket(of nanoseconds: Int64) -> Int {
        let bits = Int(truncatingIfNeeded: Double(nanoseconds).bitPattern &>> 49)
        return min(max(bits &- (1_023 &+ lowestExponent) &* 8, 0), bucketCount &- 1)
    }

    package var total: UInt64 { counts.reduce(0, +) }

    package mutating func add(_ other: LatencyHistogram) {
        for bucket in counts.indices { counts[bucket] += other.counts[bucket] }
    }

    /// The number of durations below the limit, which must be the lower bound of a bucket.
    package func count(below nanoseconds: Int64) -> UInt64 {
        counts[..<Self.bucket(of: nanoseconds)].reduce(0, +)
    }

    /// The number of durations below 2^`exponent` nanoseconds, for an exponent from 6 to 36.
    package func count(belowPowerOfTwo exponent: Int) -> UInt64 {
        counts[..<((exponent - Self.lowestExponent) * 8)].reduce(0, +)
    }

    /// The number of durations in the buckets above that of the limit.
    func count(above limit: Duration) -> UInt64 {
        counts.dropFirst(Self.bucket(of: limit.wholeNanoseconds) + 1).reduce(0, +)
    }

    /// The durations below 2^10 nanoseconds, and then those that each further power of two adds.
    /// It has no zeros at its end.
    package var countsByPowerOfTwo: [UInt64] {
        let totals = (10...36).map(count(belowPowerOfTwo:))
        var steps = zip(totals, [0] + totals).map { $0 - $1 }
        while steps.last == 0 { steps.removeLast() }
        return steps
    }

    /// The upper bound of the bucket that has this percentile, in nanoseconds.
    ///
    /// - Parameter permille: 990 for the 99th percentile.
    func percentile(permille: UInt64) -> Int64 {
        var rest = (total * permille + 999) / 1_000
        for (bucket, count) in counts.enumerated() {
            if count >= rest {
                return Int64(9 + bucket % 8) << (bucket / 8 + Self.lowestExponent - 3)
            }
            rest -= count
        }
        preconditionFailure("the percentile \(permille) is above 1000")
    }
}
