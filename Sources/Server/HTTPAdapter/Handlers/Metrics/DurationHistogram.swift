// The histogram of the metrics that count records of the log, which give times in milliseconds.

/// Counts durations for a histogram of Prometheus.
struct DurationHistogram {
    private let bounds: [Double]
    /// One for each bound, and one for all that is longer.
    private var counts: [UInt64]
    private var seconds = 0.0

    /// - Parameter bounds: In seconds, ascending.
    init(_ bounds: [Double]) {
        self.bounds = bounds
        counts = Array(repeating: 0, count: bounds.count + 1)
    }

    mutating func add(milliseconds: UInt64) {
        let seconds = Double(milliseconds) / 1e3
        counts[bounds.firstIndex { seconds <= $0 } ?? bounds.endIndex] += 1
        self.seconds += seconds
    }

    func write(_ labels: MetricsText.Labels, to page: inout MetricsText) {
        page.histogram(labels, bounds: bounds, counts: counts, sum: seconds)
    }
}
