import EmberCluster

/// Limits how fast one host can guess the password of one user: ten failures, then one per second.
/// It uses the generic cell rate algorithm (GCRA), which stores only one instant per source.
struct FailureLimiter {
    struct Source: Hashable {
        let host: String
        /// The user whose password is tried; empty for bearer tokens.
        let user: String
    }

    private static let burst = 10
    private static let interval = Duration.seconds(1)
    /// The maximum number of sources that are tracked. They take about 2 MiB.
    private static let sourceLimit = 8_192

    /// For each source, the time at which all its failures are forgotten.
    private var debts: [Source: Instant] = [:]

    /// How long the source must wait before its next attempt; nil if it need not.
    func delay(of source: Source, at now: Instant) -> Duration? {
        guard let end = debts[source] else { return nil }
        let delay = now.duration(to: end) - Self.interval * (Self.burst - 1)
        return delay > .zero ? delay : nil
    }

    mutating func failed(_ source: Source, at now: Instant) {
        if debts.count >= Self.sourceLimit, debts[source] == nil {
            // The table is full. Keep the half of the sources that have failed most.
            let kept = debts.sorted { $0.value > $1.value }.prefix(Self.sourceLimit / 2)
            debts = Dictionary(uniqueKeysWithValues: kept.map { ($0.key, $0.value) })
        }
        debts[source] = max(debts[source] ?? now, now).advanced(by: Self.interval)
    }
}
